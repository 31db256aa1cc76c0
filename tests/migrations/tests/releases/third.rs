//! The third release: after the second, instead of it, or on a database that has skipped it.

use doudou_db::Error;
use doudou_migration_tests::{after, before, third};
use doudou_test_support::fails;
use doudou_test_support::orm::all_urls;

use super::{expire, finish, has_column, release, tables};

const OLD: before::Base = before::Base { id: 0, seed: 5, stamp: 0, origin: 1, writer: 1 };

#[tokio::test]
async fn a_database_that_skips_a_rename_keeps_its_values_or_refuses() {
    let (urls, _guard) = all_urls().await;
    for url in &urls {
        let db = release(
            url,
            "1.0.0",
            tables![before::RenameUnique, before::RenameWiden, before::OldName],
        )
        .await
        .unwrap();
        db.insert(&before::RenameUnique { base: OLD, mail: "a".into() }).await.unwrap();
        db.insert(&before::OldName { base: OLD, code: 1, stock: 3 }).await.unwrap();
        expire(&db, "1.0.0").await;
        let cure = "rename_from = [\"copies\", \"stock\"]";
        fails!(release(url, "3.0.0", tables![third::Forgetful]), Error::Schema(_), cure);
        let lost = tables![third::Again, before::RenameWiden, third::Lost];
        fails!(release(url, "3.0.0", lost), Error::Schema(_), "`old_name` has no struct");
        release(url, "3.0.0", tables![third::Again, third::Last]).await.unwrap();
        assert_eq!(db.get::<third::Again>(1).await.unwrap().address, "a");
        assert_eq!(db.get::<third::Last>(1).await.unwrap().stock, 3);
    }
}

#[tokio::test]
async fn a_column_is_renamed_again_once_the_first_version_is_gone() {
    let (urls, _guard) = all_urls().await;
    for url in &urls {
        release(url, "1.0.0", tables![before::RenameUnique]).await.unwrap();
        let db = release(url, "2.0.0", tables![after::RenameUnique]).await.unwrap();
        db.insert(&before::RenameUnique { base: OLD, mail: "a".into() }).await.unwrap();
        fails!(release(url, "3.0.0", tables![third::Again]), Error::Schema(_), "an earlier change");
        expire(&db, "1.0.0").await;
        fails!(release(url, "3.0.0", tables![third::Again]), Error::Schema(_), "doudou ddl sync");
        finish(url, "3.0.0", tables![third::Again]).await;
        let row = db.get::<after::RenameUnique>(1).await.unwrap();
        db.update(&after::RenameUnique { email: "b".into(), ..row }).await.unwrap();
        assert_eq!(db.get::<third::Again>(1).await.unwrap().address, "b");
        assert!(!has_column(&db, "rename_unique", "mail").await);
    }
}

#[tokio::test]
async fn a_rename_that_was_rolled_back_gives_way_to_another() {
    let (urls, _guard) = all_urls().await;
    for url in &urls {
        release(url, "1.0.0", tables![before::RenameOptional]).await.unwrap();
        let db = release(url, "2.0.0", tables![after::RenameOptional]).await.unwrap();
        let row = before::RenameOptional { base: OLD, note: Some("a".into()) };
        db.insert(&row).await.unwrap();
        expire(&db, "2.0.0").await;
        finish(url, "3.0.0", tables![third::Otherwise]).await;
        db.insert(&row).await.unwrap();
        for id in [1, 2] {
            assert_eq!(db.get::<third::Otherwise>(id).await.unwrap().memo, row.note);
        }
        assert!(!has_column(&db, "rename_optional", "remark").await);
    }
}

#[tokio::test]
async fn a_corrected_fill_and_a_blocked_constraint_pass_to_the_next_release() {
    let (urls, _guard) = all_urls().await;
    for url in &urls {
        let db =
            release(url, "1.0.0", tables![before::AddFilled, before::AddUnique]).await.unwrap();
        db.insert_many(&[1, 1].map(|code| before::AddUnique { base: OLD, code })).await.unwrap();
        // This version serves without its index, because it skips the comparison at first.
        let second = || tables![after::AddFilled, after::AddUnique];
        let unchecked = super::connect(url, &[("DB_SYNC", "off")]).await;
        unchecked.release(second(), "shop", "2.0.0").await.unwrap();
        release(url, "2.0.0", second()).await.unwrap();
        let row = before::AddFilled { base: OLD, body: String::new() };
        db.insert(&row).await.unwrap();
        let new = || tables![third::Corrected, third::Inheriting];
        release(url, "3.0.0", new()).await.unwrap();
        db.insert(&row).await.unwrap();
        assert_eq!(
            db.query::<i64>("SELECT twice FROM add_filled ORDER BY id", ()).await.unwrap(),
            [10, 15]
        );
        expire(&db, "1.0.0").await;
        release(url, "4.0.0", new()).await.unwrap();
    }
}

#[tokio::test]
async fn the_old_structs_under_a_higher_number_get_no_empty_column_or_table() {
    let (urls, _guard) = all_urls().await;
    for url in &urls {
        let old = || tables![before::RenameOptional, before::OldName];
        let db = release(url, "1.0.0", old()).await.unwrap();
        expire(&db, "1.0.0").await;
        release(url, "2.0.0", tables![after::RenameOptional, after::NewName]).await.unwrap();
        // Version 1 was the last to stop.
        let sql = "UPDATE doudou_versions SET needed_until = 0, seen_at = 9 - number";
        db.execute(sql, ()).await.unwrap();
        for cure in ["rename_from = \"remark\"", "renamed to `new_name`"] {
            fails!(release(url, "3.0.0", old()), Error::Schema(_), cure);
        }
    }
}
