//! Tenants from adoption to deletion, on SQLite, MariaDB, MySQL and PostgreSQL.

mod access;
mod lifecycle;
mod raw_sql;

use std::sync::OnceLock;

use doudou_calls_tests::tenants::after::Account;
use doudou_calls_tests::tenants::dao::{TABLES, account, org};
use doudou_calls_tests::tenants::office::App;
use doudou_calls_tests::tenants::office::api::{OfficeClient, OfficeServer};
use doudou_rt::db::{Db, Options};
use doudou_rt::logins::Sessions;
use doudou_rt::testing;

use crate::{production, server};

/// Returns the URL of an empty database of each kind, and a guard that removes them.
async fn urls() -> (Vec<String>, impl Sized) {
    static MYSQL: OnceLock<Option<server::TestServer>> = OnceLock::new();
    let mysql = MYSQL.get_or_init(|| server::private_mysql("-tenants", &[]));
    if mysql.is_none() {
        crate::skip::skip(server::NO_MYSQL);
    }
    let folder = tempfile::tempdir().unwrap();
    let postgres = production::servers()[0].database("tenants").await;
    let mut urls =
        vec![format!("sqlite://{}/a.db?mode=rwc", folder.path().display()), postgres.url.clone()];
    let mut schemas = Vec::new();
    for server in server::servers().iter().chain(mysql) {
        urls.push(schemas.push_mut(server.database("tenants").await).url.clone());
    }
    (urls, (folder, postgres, schemas))
}

async fn connect(url: &str) -> Db {
    let variables = [("DATABASE_URL", url), ("GDD_ENV", "prod"), ("DB_SYNC", "apply")];
    let variable =
        |name: &str| variables.iter().find(|pair| pair.0 == name).map(|pair| pair.1.to_owned());
    Db::connect_with(Options::from_variables(variable).unwrap()).await.unwrap()
}

/// Creates the tables, and the tenants 1 and 2.
async fn with_tenants(url: &str) -> Db {
    let db = connect(url).await;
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
