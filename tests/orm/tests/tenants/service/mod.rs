//! Tenants from adoption to deletion, on SQLite, MariaDB, MySQL and PostgreSQL.

mod access;
mod as_written;
mod confinement;
mod lifecycle;
mod raw_sql;

use doudou_orm_tests::after::Account;
use doudou_orm_tests::dao::{TABLES, account, org};
use doudou_orm_tests::office::App;
use doudou_orm_tests::office::api::{OfficeClient, OfficeServer};
use doudou_rt::db::Db;
use doudou_rt::logins::Sessions;
use doudou_rt::testing;
use doudou_test_support::orm::all_urls;
use doudou_test_support::orm::connect;

/// Creates the tables, and the tenants 1 and 2.
async fn with_tenants(url: &str) -> Db {
    let db = connect(url, &[]).await;
    db.sync(TABLES).await.unwrap();
    for name in ["one", "two"] {
        db.all_tenants().insert(org::New { name: name.into() }).await.unwrap();
    }
    db
}

fn ada() -> account::New {
    account::New { name: "ada".into(), hash: String::new() }
}

fn sessions(db: &Db) -> Sessions<Account> {
    Sessions::from_values(&db.all_tenants(), "office", |row: &Account| (row.id, &row.hash), [])
        .unwrap()
}

fn client(db: &Db) -> OfficeClient {
    testing::client(OfficeServer::new(App(db.clone()), sessions(db))).into()
}
