//! Passwords and sessions, on every database.

mod idempotent;
mod owners;
mod passwords;
mod proof;
mod quotas;
mod recipes;
mod sessions;
mod small_pool;

use bookshop::dao::{self, account};
use doudou_rt::db::Db;
use doudou_rt::http::request::Builder;
use doudou_rt::{Context, Result, Route};
use doudou_test_support::{mysql_server, postgres_server};

/// Returns a new database on each server.
async fn databases() -> Vec<Db> {
    let mysql = mysql_server::servers().map(|server| format!("{}mysql", server.url));
    let postgres =
        postgres_server::servers().iter().map(|server| format!("{}postgres", server.url));
    let mut all = vec![Db::test(dao::TABLES).await];
    for url in mysql.chain(postgres) {
        all.push(Db::test_on(&url, dao::TABLES).await);
    }
    all
}

async fn new_account(db: &Db, name: &str, hash: &str) -> u64 {
    db.insert(account::New { name: name.into(), password_hash: hash.into() }).await.unwrap().id
}

/// Makes all rows older. It may collide with the removal of expired rows.
async fn let_pass(db: &Db, minutes: i64) {
    let sql = "UPDATE doudou_logins SET created_at = created_at - ?, expires_at = expires_at - ?";
    while let Err(error) = db.execute(sql, (minutes * 60_000, minutes * 60_000)).await {
        assert!(matches!(error, doudou_rt::db::Error::Deadlock), "{error}");
    }
}

fn context(request: Builder) -> Context {
    static ROUTE: Route = Route::new("login", "POST", "/");
    Context::new(&ROUTE, &mut request.body(()).unwrap().into_parts().0, ())
}

fn status<T>(result: Result<T>) -> u16 {
    let Err(error) = result else { return 200 };
    assert_ne!(error.status(), 500, "{error:?}");
    error.status().into()
}
