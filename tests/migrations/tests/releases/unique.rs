//! A unique index that ignores deleted rows.

use doudou_connect::Target;
use doudou_db::{Db, Error};
use doudou_migration_tests::after_dao::login::{self, unique::NAME_IDX};
use doudou_migration_tests::{after, before, third};
use doudou_schema::connection::{Connection, Waits};
use doudou_schema::mysql::model::Mapping;
use doudou_schema::plan::{ApplyOptions, Options};
use doudou_test_support::fails;
use doudou_test_support::orm::all_urls;

use super::{connect, expire, finish, passes_check, release, tables};

fn named(name: &str) -> login::New {
    login::New { name: name.into() }
}

/// Leaves the name `a` on a deleted row, and `b` on another.
async fn fill(db: &Db) {
    db.insert_many(["a", "b"].map(named)).await.unwrap();
    db.delete::<before::Login>(1).await.unwrap();
    fails!(db.insert(named("a")), Error::Duplicate(NAME_IDX));
}

#[tokio::test]
async fn it_replaces_a_plain_one_on_a_table_with_rows_and_gives_way_again() {
    let (urls, _guard) = all_urls().await;
    for url in &urls {
        let db = connect(url, &[]).await;
        db.sync(tables![before::Login]).await.unwrap();
        fill(&db).await;
        db.sync(tables![after::Login]).await.unwrap();
        connect(url, &[("DB_SYNC", "check")]).await.sync(tables![after::Login]).await.unwrap();
        fails!(db.insert(named("b")), Error::Duplicate(NAME_IDX));
        let second = db.upsert(named("a"), NAME_IDX).await.unwrap();
        assert_eq!(db.upsert(named("a"), NAME_IDX).await.unwrap(), second);
        assert_eq!(db.insert_or_ignore(named("a")).await.unwrap(), None);
        db.delete::<after::Login>(second.id).await.unwrap();
        let rows = db.upsert_many(["a", "b"].map(named), NAME_IDX).await.unwrap();
        assert!(rows[0].id > second.id && rows[1].id == 2, "{rows:?}");
        let all: Vec<after::Login> = db.query("SELECT * FROM login", ()).await.unwrap();
        assert_eq!(all.iter().filter(|row| row.name == "a").count(), 3);
        let restored = db.update_where(login::ID.eq(1).with_deleted(), login::GONE.set(false));
        fails!(restored, Error::Duplicate(NAME_IDX));

        fails!(db.sync(tables![before::Login]), Error::Schema(_), "duplicate");
        db.purge_where(login::GONE.eq(true)).await.unwrap();
        db.sync(tables![before::Login]).await.unwrap();
        db.delete::<before::Login>(2).await.unwrap();
        fails!(db.insert(named("b")), Error::Duplicate(NAME_IDX));
    }
}

#[tokio::test]
async fn each_version_keeps_its_index_while_it_may_run() {
    let (urls, _guard) = all_urls().await;
    for url in &urls {
        fill(&release(url, "1.0.0", tables![before::Login]).await.unwrap()).await;
        let db = release(url, "2.0.0", tables![after::Login]).await.unwrap();
        fails!(db.insert(named("a")), Error::Duplicate(NAME_IDX));
        fails!(db.upsert(named("a"), NAME_IDX), Error::Duplicate(NAME_IDX));
        expire(&db, "1.0.0").await;
        release(url, "2.0.0", tables![after::Login]).await.unwrap();
        assert!(passes_check(url, "2.0.0", tables![after::Login]).await);
        db.insert(named("a")).await.unwrap();

        // A version with the plain index needs distinct rows, although that index has to wait. It
        // must not leave the running version without any.
        fails!(release(url, "3.0.0", tables![before::Login]), Error::Schema(_), "duplicate");
        db.purge_where(login::GONE.eq(true)).await.unwrap();
        release(url, "3.0.0", tables![before::Login]).await.unwrap();
        fails!(db.insert(named("b")), Error::Duplicate(NAME_IDX));
        db.delete::<after::Login>(2).await.unwrap();
        db.insert(named("b")).await.unwrap();
    }
}

#[tokio::test]
async fn it_is_described_with_its_condition() {
    let (urls, _guard) = all_urls().await;
    for url in &urls {
        connect(url, &[]).await.sync(tables![after::Login]).await.unwrap();
        let target = Target::parse(url).unwrap().0;
        let mut connection = Connection::open(&target, Waits::default()).await.unwrap();
        let tables = connection.describe(&[], "", Mapping::Narrow).await.unwrap().tables;
        let ([table], options) = (&tables[..], Options::default()) else { panic!("{tables:?}") };
        assert!(
            table.columns.iter().map(|column| &column.name).eq(["id", "name", "gone"]),
            "{table:?}"
        );
        let index = &table.indexes[0];
        assert!(index.parts.len() == 1 && index.condition.is_some(), "{index:?}");
        assert!(connection.plan(&tables, &options).await.unwrap().is_empty());

        // The index can be renamed and dropped, and leaves nothing behind.
        let mut renamed = table.clone();
        let mut bare = table.clone();
        renamed.indexes[0].name = "other".into();
        renamed.indexes[0].is_named = true;
        bare.indexes.clear();
        for tables in [[renamed], [bare]] {
            connection.apply(&tables, &options, &ApplyOptions::default(), &mut ()).await.unwrap();
            assert!(connection.plan(&tables, &options).await.unwrap().is_empty());
        }
        assert!(!connection.definitions("").await.unwrap().0.contains("doudou_where"));
    }
}

#[tokio::test]
async fn it_comes_with_its_marker_and_follows_a_rename_of_that() {
    for is_release in [false, true] {
        let (urls, _guard) = all_urls().await;
        for url in &urls {
            let db = connect(url, &[]).await;
            let start = async |version, tables, previous: Option<&str>| {
                if !is_release {
                    return db.sync(tables).await.unwrap();
                }
                release(url, version, tables).await.unwrap();
                let Some(previous) = previous else { return };
                let again = before::Account { id: 0, name: "a".into() };
                fails!(db.insert(&again), Error::Duplicate(_));
                expire(&db, previous).await;
                finish(url, version, tables).await;
            };
            start("1.0.0", tables![before::Account], None).await;
            db.insert(&before::Account { id: 0, name: "a".into() }).await.unwrap();

            start("2.0.0", tables![after::Account], Some("1.0.0")).await;
            db.delete::<after::Account>(1).await.unwrap();
            let row = after::Account { id: 0, name: "a".into(), deleted_at: None };
            let id = db.insert(&row).await.unwrap().id;

            start("3.0.0", tables![third::Account], Some("2.0.0")).await;
            let row = third::Account { id: 0, name: "a".into(), closed_at: None, note: None };
            fails!(db.insert(&row), Error::Duplicate(_));
            db.delete::<third::Account>(id).await.unwrap();
            db.insert(&row).await.unwrap();
            assert_eq!(db.query::<u8>("SELECT count(*) FROM account", ()).await.unwrap(), [3]);
        }
    }
}
