//! Logins in a method with `#[idempotency_key]`, whose failure is rolled back.

use std::time::Duration;

use bookshop::dao::account;
use bookshop::domain::Account;
use doudou_rt::idempotency::Policy;
use doudou_rt::logins::{Passwords, Sessions};
use doudou_rt::{Problem, Response, Result, Route, db::Db, http::Request};
use doudou_test_support::{mysql_server, orm::connect};
use futures_util::future::join_all;

use super::{context, databases, new_account, status};
use crate::tokens::until;

/// Runs `method` as generated code does, and returns the status.
pub(super) async fn keyed<T>(
    db: &Db,
    key: &str,
    method: impl Future<Output = Result<T>> + Send,
) -> u16 {
    static ROUTE: Route = Route::new("login", "POST", "/");
    let policy = Policy {
        service: "shop",
        route: &ROUTE,
        required: true,
        keep: Duration::from_hours(1),
        headers: &[],
        cookies: &[],
        envelope: None,
    };
    let request = Request::post("/").header("idempotency-key", key).body(()).unwrap();
    let keyed = policy.read(None, &request.into_parts().0, b"").unwrap();
    let work = async {
        match status(method.await) {
            200 => Ok(Response::default()),
            refusal => Err(Problem::new(refusal).into()),
        }
    };
    let service = Box::new(db.clone());
    keyed.run(&service, Box::pin(work)).await.unwrap().status().as_u16()
}

#[tokio::test]
async fn wrong_passwords_are_refused_and_counted() {
    for db in databases().await {
        let passwords = passwords(&db, "8");
        new_account(&db, "ada", &passwords.hash("correct-horse").await.unwrap()).await;
        let call = context(Request::post("/"));
        let log_in =
            |password: &'static str| passwords.verify(&call, account::NAME.eq("ada"), password);
        assert_eq!(keyed(&db, "a", log_in("wrong")).await, 401);
        assert_eq!(keyed(&db, "a", log_in("correct-horse")).await, 200);
        for expected in [401, 401, 401, 401, 401, 429] {
            assert_eq!(keyed(&db, "b", log_in("wrong")).await, expected);
        }
    }
}

fn passwords(db: &Db, memory: &'static str) -> Passwords<Account> {
    Passwords::from_values(db, account::PASSWORD_HASH, [("LOGIN_HASH_KIB", memory)]).unwrap()
}

#[tokio::test]
async fn simultaneous_logins_all_pass_while_they_replace_an_outdated_hash() {
    for db in databases().await {
        let outdated = passwords(&db, "8").hash("correct-horse").await.unwrap();
        let passwords =
            passwords(&db, "256").with_legacy_verifier(|password, hash| password == hash);
        let call = context(Request::post("/"));
        for (name, hash) in [("ada", outdated.as_str()), ("bo", "correct-horse")] {
            new_account(&db, name, hash).await;
            let logins = (0..3).map(async |number| {
                let log_in = passwords.verify(&call, account::NAME.eq(name), "correct-horse");
                keyed(&db, &format!("{name}{number}"), log_in).await
            });
            assert_eq!(join_all(logins).await, [200; 3], "{name} on {:?}", db.backend());
        }
    }
}

#[tokio::test]
async fn all_logins_share_one_further_connection_and_can_do_without_it() {
    for server in mysql_server::servers() {
        let database = server.database("side").await;
        let owner = Db::connect(&database.url).await.unwrap();
        owner.sync(bookshop::dao::TABLES).await.unwrap();
        new_account(&owner, "ada", &passwords(&owner, "8").hash("correct-horse").await.unwrap())
            .await;
        let account = database.account("GRANT ALL ON * TO {}").await;
        let db = connect(&account.url, &[("DB_POOL_SIZE", "1"), ("DB_SYNC", "off")]).await;
        let user: String = db.query("SELECT current_user()", ()).await.unwrap().remove(0);
        let (user, host) = user.split_once('@').unwrap();
        let sessions = async || {
            let sql = "SELECT id FROM information_schema.processlist WHERE user = ? ORDER BY id";
            owner.query::<u64>(sql, (user,)).await.unwrap()
        };
        let call = context(Request::post("/"));
        let log_in = async |key: &str, password: &str| {
            let passwords = passwords(&db, "8");
            keyed(&db, key, passwords.verify(&call, account::NAME.eq("ada"), password)).await
        };

        assert_eq!(log_in("a", "correct-horse").await, 200);
        let both = sessions().await;
        assert_eq!(log_in("b", "correct-horse").await, 200);
        assert_eq!((both.len(), &sessions().await), (2, &both));

        let limit =
            |count| format!("ALTER USER '{user}'@'{host}' WITH MAX_USER_CONNECTIONS {count}");
        database.run(&format!("{}; KILL {}", limit(1), both[1])).await.unwrap();
        until(async || sessions().await.len() == 1).await;
        assert_eq!(log_in("c", "correct-horse").await, 200);
        for expected in [401, 401, 401, 401, 401, 429] {
            assert_eq!(log_in("d", "wrong").await, expected);
        }

        database.run(&limit(0)).await.unwrap();
        assert_eq!(log_in("e", "wrong").await, 429);
        db.close().await;
        until(async || sessions().await.is_empty()).await;
    }
}

#[tokio::test]
async fn a_reused_refresh_token_ends_its_session() {
    for db in databases().await {
        let values = [("SESSION_REFRESH_GRACE", "0s")];
        let sessions: Sessions<Account> = Sessions::from_values(
            &db,
            "shop",
            |row: &Account| (row.id, &row.password_hash),
            values,
        )
        .unwrap();
        let ada: Account = db.get(new_account(&db, "ada", "").await).await.unwrap();
        let old = sessions.start(&ada).await.unwrap().refresh_token;
        let new = sessions.renew(&old).await.unwrap().refresh_token;
        assert_eq!(keyed(&db, "a", sessions.renew(&old)).await, 401);
        assert_eq!(status(sessions.renew(&new).await), 401);
    }
}
