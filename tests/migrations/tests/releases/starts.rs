//! The tables on which a version starts, and what it leaves alone.

use std::time::Duration;

use doudou_db::{Db, Error, Tables};
use doudou_migration_tests::{after, after_dao, before, before_dao};
use doudou_test_support::fails;
use doudou_test_support::orm::all_urls;
use doudou_test_support::{mysql_server, needs, postgres_server};

use super::{connect, expire, finish, has_column, passes_check, release, tables};

const OLD: before::Base = before::Base { id: 0, seed: 0, stamp: 0, origin: 1, writer: 1 };
const NEW: after::Base = after::Base { id: 0, seed: 0, stamp: 0, origin: 2, writer: 2 };

/// Two versions whose second only makes room.
fn widening() -> [Tables; 2] {
    macro_rules! of {
        ($it:ident) => {
            tables![
                $it::AddOptional,
                $it::AddDefault,
                $it::WidenNumber,
                $it::WidenText,
                $it::MakeOptional,
                $it::AddMember
            ]
        };
    }
    [of!(before), of!(after)]
}

/// Writes the values that only the tables of version 2 hold.
async fn use_the_room(db: &Db) {
    db.insert(&after::AddOptional { base: NEW, note: Some("kept".into()) }).await.unwrap();
    db.insert(&after::WidenText { base: NEW, text: "x".repeat(300) }).await.unwrap();
    db.insert(&after::WidenNumber { base: NEW, count: i64::MAX }).await.unwrap();
    db.insert(&after::MakeOptional { base: NEW, count: None }).await.unwrap();
    db.insert(&after::AddMember { base: NEW, size: after::Size::Huge }).await.unwrap();
}

#[tokio::test]
async fn a_program_without_records_starts_on_wider_tables_and_leaves_them() {
    let (urls, _guard) = all_urls().await;
    let [old, new] = widening();
    for url in &urls {
        let db = connect(url, &[]).await;
        for tables in [old, new, old] {
            db.sync(tables).await.unwrap();
        }
        connect(url, &[("DB_SYNC", "check")]).await.sync(old).await.unwrap();
        db.insert(&before::AddDefault { base: OLD }).await.unwrap();
        use_the_room(&db).await;
        assert!(!has_column(&db, "doudou_versions", "id").await);

        // It can't tell whether it is the older one, so rows that it can't read stop it.
        fails!(db.sync(old), Error::Schema(_), "run the version that wrote them");
        db.sync(tables![after::AddRequired]).await.unwrap();
        let error = db.sync(tables![before::AddRequired]).await.unwrap_err().to_string();
        assert!(
            error.contains("run a version that has the field") && !error.contains("ddl"),
            "{error}"
        );
    }
}

#[tokio::test]
async fn an_older_version_undoes_nothing_even_after_the_newer_one_is_gone() {
    let (urls, _guard) = all_urls().await;
    let [old, new] = widening();
    for url in &urls {
        // The name alone doesn't tell the versions apart.
        release(url, "main", old).await.unwrap();
        let db = release(url, "main", new).await.unwrap();
        db.execute("UPDATE doudou_versions SET needed_until = 0", ()).await.unwrap();
        release(url, "main", old).await.unwrap();
        use_the_room(&db).await;
        release(url, "main", old).await.unwrap();
        // A version that has never run here is older by its number.
        release(url, "1.10.0", new).await.unwrap();
        db.execute("UPDATE doudou_versions SET needed_until = 0", ()).await.unwrap();
        db.execute("DELETE FROM widen_number", ()).await.unwrap();
        release(url, "1.9.0", tables![before::WidenNumber]).await.unwrap();
        use_the_room(&db).await;
    }
}

#[tokio::test]
async fn an_older_version_is_refused_once_its_column_is_gone() {
    let (urls, _guard) = all_urls().await;
    for url in &urls {
        let db = release(url, "1.0.0", tables![before::RenameUnique]).await.unwrap();
        db.insert(&before::RenameUnique { base: OLD, mail: "a".into() }).await.unwrap();
        expire(&db, "1.0.0").await;
        release(url, "2.0.0", tables![after::RenameUnique]).await.unwrap();
        fails!(
            release(url, "1.0.0", tables![before::RenameUnique]),
            Error::Schema(_),
            "later version shop 2.0.0"
        );
        assert!(!has_column(&db, "rename_unique", "mail").await);
        assert_eq!(db.get::<after::RenameUnique>(1).await.unwrap().email, "a");
    }
}

#[tokio::test]
async fn both_names_of_a_column_report_duplicates_and_have_their_default() {
    let (urls, _guard) = all_urls().await;
    for url in &urls {
        release(
            url,
            "1.0.0",
            tables![before::RenameUnique, before::RenameWiden, before::AddFilled],
        )
        .await
        .unwrap();
        let db = release(
            url,
            "2.0.0",
            tables![after::RenameUnique, after::RenameWiden, after::AddFilled],
        )
        .await
        .unwrap();
        let old = before::RenameUnique { base: OLD, mail: "a".into() };
        let new = after::RenameUnique { base: NEW, email: "a".into() };
        db.insert(&old).await.unwrap();
        fails!(db.insert(&old), Error::Duplicate(before_dao::rename_unique::unique::MAIL_IDX));
        fails!(db.insert(&new), Error::Duplicate(after_dao::rename_unique::unique::EMAIL_IDX));
        assert_eq!(
            db.upsert(&new, after_dao::rename_unique::unique::EMAIL_IDX).await.unwrap().base.id,
            1
        );

        let row = after_dao::rename_widen::New { seed: 0, stamp: 0, origin: 2, writer: 2 };
        assert_eq!(db.insert(row).await.unwrap().copies, 7);
        assert_eq!(db.get::<before::RenameWiden>(1).await.unwrap().stock, 7);
        let row = after_dao::add_filled::New {
            seed: 1,
            stamp: 0,
            origin: 2,
            writer: 2,
            body: String::new(),
        };
        assert_eq!(db.insert(row).await.unwrap().twice, 7);
    }
}

#[tokio::test]
async fn the_first_recorded_version_waits_for_the_program_before_it() {
    let (urls, _guard) = all_urls().await;
    for url in &urls {
        let db = connect(url, &[]).await;
        db.sync(tables![before::AddRequired]).await.unwrap();
        release(url, "2.0.0", tables![after::AddRequired]).await.unwrap();
        release(url, "2.0.0", tables![after::AddRequired]).await.unwrap();
        db.insert(&before::AddRequired { base: OLD }).await.unwrap();
        expire(&db, "unrecorded").await;
        release(url, "2.0.0", tables![after::AddRequired]).await.unwrap();
        fails!(db.insert(&before::AddRequired { base: OLD }), Error::Schema(_));
    }
}

#[tokio::test]
async fn a_change_waits_for_another_service_and_is_made_when_that_has_stopped() {
    let (urls, _guard) = all_urls().await;
    let on = async |url: &String| {
        let reports = connect(url, &[("DB_ROLLBACK_WINDOW", "1s")]).await;
        reports.release(tables![before::AddFilled], "reports", "7.0.0").await.unwrap();
        reports.execute("UPDATE doudou_versions SET seen_at = 0", ()).await.unwrap();
        let seen = async || {
            reports.query::<i64>("SELECT seen_at FROM doudou_versions", ()).await.unwrap()[0]
        };
        while seen().await == 0 {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        reports.close().await;

        let db = connect(url, &[("DB_ROLLBACK_WINDOW", "1s")]).await;
        let now = "UPDATE doudou_versions SET needed_until = seen_at + 4000";
        db.execute(now, ()).await.unwrap();
        db.release(tables![after::AddFilled], "shop", "2.0.0").await.unwrap();
        let old = "SELECT count(*) FROM doudou_steps WHERE kind <> 'zone'";
        while db.query::<i64>(old, ()).await.unwrap() != [0] {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        db.insert(&before::AddFilled { base: OLD, body: String::new() }).await.unwrap();
        let filled = db.query::<i64>("SELECT count(*) FROM add_filled WHERE twice = 0", ());
        assert_eq!(filled.await.unwrap(), [0]);
    };
    let all = futures_util::future::join_all(urls.iter().map(on));
    tokio::time::timeout(Duration::from_mins(10), all).await.unwrap();
}

#[tokio::test]
async fn a_closed_pool_sends_no_heartbeat_while_its_tables_are_compared() {
    let (urls, _guard) = all_urls().await;
    let on = async |url: &String| {
        let start = async |service| {
            let db = connect(url, &[("DB_ROLLBACK_WINDOW", "1s")]).await;
            db.release(tables![before::AddFilled], service, "1.0.0").await.unwrap();
            db
        };
        let [running, closed] = [start("running").await, start("closed").await];
        let mut comparison = Box::pin(doudou_db::__private::surveys(Some("closed")));
        assert!(futures_util::FutureExt::now_or_never(&mut comparison).is_none());
        closed.close().await;
        let seen = async || {
            let sql = "SELECT service FROM doudou_versions WHERE seen_at > 0";
            running.query::<String>(sql, ()).await.unwrap()
        };
        running.execute("UPDATE doudou_versions SET seen_at = 0", ()).await.unwrap();
        // The heartbeats of the other service are the clock.
        for _ in 0..4 {
            while seen().await.is_empty() {
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
            assert_eq!(seen().await, ["running"], "{url}");
            let sql = "UPDATE doudou_versions SET seen_at = 0 WHERE service = 'running'";
            running.execute(sql, ()).await.unwrap();
        }
        comparison.await;
        running.close().await;
    };
    for url in &urls {
        on(url).await;
    }
}

#[tokio::test]
async fn a_constraint_that_rows_violate_stops_only_a_first_start() {
    let (urls, _guard) = all_urls().await;
    for url in &urls {
        let db = release(url, "1.0.0", tables![before::AddUnique]).await.unwrap();
        db.insert_many(&[1, 1].map(|code| before::AddUnique { base: OLD, code })).await.unwrap();
        let first_start = release(url, "2.0.0", tables![after::AddUnique]);
        fails!(first_start, Error::Schema(_), "find them with: SELECT");

        // A version that skips the comparison serves without the index.
        let unchecked = connect(url, &[("DB_SYNC", "off")]).await;
        unchecked.release(tables![after::AddUnique], "shop", "2.0.0").await.unwrap();
        assert!(passes_check(url, "2.0.0", tables![after::AddUnique]).await);
        release(url, "2.0.0", tables![after::AddUnique]).await.unwrap();
        expire(&db, "1.0.0").await;
        release(url, "2.0.0", tables![after::AddUnique]).await.unwrap();
        db.delete::<after::AddUnique>(2).await.unwrap();
        release(url, "2.0.0", tables![after::AddUnique]).await.unwrap();
        fails!(db.insert(&after::AddUnique { base: NEW, code: 1 }), Error::Duplicate(_));
    }
}

#[tokio::test]
async fn a_start_that_only_checks_accepts_what_the_command_has_postponed() {
    let (urls, _guard) = all_urls().await;
    let old = || tables![before::Owner, before::RenameUnique, before::AddUnique];
    let new = || tables![after::Owner, after::RenameUnique, after::AddUnique];
    for url in &urls {
        release(url, "1.0.0", old()).await.unwrap();
        assert!(!passes_check(url, "2.0.0", new()).await);
        assert_eq!(
            super::command::sync(url, &["rename_unique".into(), "add_unique".into()]).await.len(),
            1
        );
        assert!(passes_check(url, "2.0.0", new()).await && passes_check(url, "1.0.0", old()).await);
    }
}

#[tokio::test]
async fn in_development_the_tables_follow_the_branch() {
    let (urls, _guard) = all_urls().await;
    let old = || {
        tables![
            before::AddRequired,
            before::AddRequiredTime,
            before::RenameOptional,
            before::OldName
        ]
    };
    let new = || {
        tables![after::AddRequired, after::AddRequiredTime, after::RenameOptional, after::NewName]
    };
    for url in &urls {
        let db = connect(url, &[("GDD_ENV", "dev")]).await;
        for round in 1..=2 {
            db.release(old(), "shop", "0.1.0").await.unwrap();
            db.insert(&before::AddRequired { base: OLD }).await.unwrap();
            db.insert(&before::RenameOptional { base: OLD, note: Some("kept".into()) })
                .await
                .unwrap();
            db.insert(&before::OldName { base: OLD, code: round as i64, stock: 3 }).await.unwrap();
            db.release(new(), "shop", "0.1.0").await.unwrap();
            assert_eq!(db.get::<after::AddRequired>(round).await.unwrap().stock, 0);
            assert_eq!(db.get::<after::RenameOptional>(1).await.unwrap().remark.unwrap(), "kept");
            assert_eq!(db.get::<after::NewName>(1).await.unwrap().copies, 3);
            assert!(!has_column(&db, "rename_optional", "note").await);
        }
    }
}

#[tokio::test]
async fn an_account_that_cannot_record_its_version_breaks_no_other() {
    needs!(MariaDb, Postgres);
    let mysql = mysql_server::mariadb().database("cautious").await;
    let postgres = postgres_server::servers()[0].database("cautious").await;
    for url in [&mysql.url, &postgres.url] {
        connect(url, &[])
            .await
            .sync(tables![before::AddRequired, before::AddUnique])
            .await
            .unwrap();
    }
    let grants = "GRANT ALL ON add_required TO {}; GRANT ALL ON add_unique TO {}";
    let account = mysql.account(grants).await;
    let owner = postgres
        .account("ALTER TABLE add_required OWNER TO {}; ALTER TABLE add_unique OWNER TO {}")
        .await;
    postgres
        .run(&format!(
            "GRANT CREATE ON SCHEMA public TO \"{}\"; CREATE TABLE doudou_versions ()",
            postgres.name
        ))
        .await
        .unwrap();
    for url in [&account.url, &owner] {
        for _ in 0..2 {
            let db =
                release(url, "2.0.0", tables![after::AddRequired, after::AddUnique]).await.unwrap();
            db.insert(&before::AddRequired { base: OLD }).await.unwrap();
            db.insert(&before::AddUnique { base: OLD, code: 1 }).await.unwrap();
            let step = db
                .release(tables![after::AddRequired], "shop", "2.0.0")
                .once("a", async |_| Ok(()));
            fails!(step, Error::Schema(_), "a record that it has run");
        }
    }
}

#[tokio::test]
async fn a_postponed_change_that_fails_does_not_stop_a_restart() {
    let (urls, _guard) = all_urls().await;
    for url in &urls {
        release(url, "1.0.0", tables![before::RenameOptional]).await.unwrap();
        let db = release(url, "2.0.0", tables![after::RenameOptional]).await.unwrap();
        db.execute("CREATE VIEW notes AS SELECT note FROM rename_optional", ()).await.unwrap();
        expire(&db, "1.0.0").await;
        for _ in 0..2 {
            finish(url, "2.0.0", tables![after::RenameOptional]).await;
        }
        db.insert(&after::RenameOptional { base: NEW, remark: Some("a".into()) }).await.unwrap();
        assert_eq!(db.query::<String>("SELECT note FROM notes", ()).await.unwrap(), ["a"]);
        db.execute("DROP VIEW notes", ()).await.unwrap();
        finish(url, "2.0.0", tables![after::RenameOptional]).await;
        assert!(!has_column(&db, "rename_optional", "note").await);
    }
}
