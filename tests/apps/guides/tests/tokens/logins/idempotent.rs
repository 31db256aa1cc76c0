//! Logins in a method with `#[idempotency_key]`, whose failure is rolled back.

use std::time::Duration;

use bookshop::dao::account;
use bookshop::domain::Account;
use doudou_rt::idempotency::Policy;
use doudou_rt::logins::{Passwords, Sessions};
use doudou_rt::{Problem, Response, Result, Route, db::Db, http::Request};

use super::{context, databases, new_account, status};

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
        let passwords: Passwords<Account> =
            Passwords::from_values(&db, account::PASSWORD_HASH, [("LOGIN_HASH_KIB", "8")]).unwrap();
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
