//! Hashes, and the limits on guessing.

use std::net::SocketAddr;

use argon2::{Algorithm, Argon2, Params, PasswordHash, PasswordHasher, PasswordVerifier, Version};
use bookshop::apps::{self, api::AppsClient};
use bookshop::dao::{self, account};
use bookshop::{accounts, domain::Account};
use doudou_rt::logins::Passwords;
use doudou_rt::{Peer, db::Db, http::Request, testing};
use futures_util::FutureExt;
use futures_util::future::join_all;

use super::{context, databases, let_pass, new_account, status};
use crate::tokens::assert_has;
use crate::tokens::hooks::statuses;

const RIGHT: &str = "correct-horse";

fn replica(db: &Db) -> Passwords<Account> {
    Passwords::from_values(db, account::PASSWORD_HASH, [("LOGIN_HASH_KIB", "8")]).unwrap()
}

async fn log_in(passwords: &Passwords<Account>, ip: &str, name: &str, password: &str) -> u16 {
    let call = context(Request::post("/").extension(Peer(SocketAddr::new(ip.parse().unwrap(), 1))));
    status(passwords.verify(&call, account::NAME.eq(name), password).await)
}

#[tokio::test]
async fn an_outdated_hash_is_replaced_at_the_login() {
    let old =
        Argon2::new(Algorithm::Argon2i, Version::V0x10, Params::new(32, 1, 2, Some(16)).unwrap());
    let old = old.hash_password(RIGHT.as_bytes()).unwrap().to_string();
    for db in databases().await {
        let passwords = replica(&db);
        let id = new_account(&db, "ada", &old).await;
        let stored = async || db.get::<Account>(id).await.unwrap().password_hash;
        assert_eq!(log_in(&passwords, "192.0.2.1", "ada", "wrong").await, 401);
        assert_eq!(stored().await, old);
        let logins = (0..8).map(|_| log_in(&passwords, "192.0.2.1", "ada", RIGHT));
        assert_eq!(join_all(logins).await, [200; 8]);
        let new = stored().await;
        assert_has(&new, &["$argon2id$v=19$m=8,t=2,p=1$"]);
        Argon2::default()
            .verify_password(RIGHT.as_bytes(), &PasswordHash::new(&new).unwrap())
            .unwrap();
        assert_eq!(log_in(&passwords, "192.0.2.1", "ada", RIGHT).await, 200);
        assert_eq!(stored().await, new);

        for (name, hash) in [("guest", ""), ("huge", &old.replace("m=32", "m=4000000000"))] {
            new_account(&db, name, hash).await;
            assert_eq!(log_in(&passwords, "192.0.2.1", name, "").await, 401);
        }
        let nullable = doudou_rt::db::Column::<Account, Option<String>>::new(2);
        let nullable = Passwords::from_values(&db, nullable, [("LOGIN_HASH_KIB", "8")]).unwrap();
        let call = context(Request::post("/"));
        assert_eq!(nullable.verify(&call, account::ID.eq(id), RIGHT).await.unwrap().name, "ada");
        for (length, expected) in [(7, 422), (8, 200), (1024, 200), (1025, 422)] {
            assert_eq!(status(passwords.hash(&"é".repeat(length)).await), expected);
        }
    }
}

#[tokio::test]
async fn replicas_share_the_limit_of_a_guesser_and_admit_the_owner() {
    for db in databases().await {
        let replicas = [replica(&db), replica(&db)];
        new_account(&db, "ada", &replicas[0].hash(RIGHT).await.unwrap()).await;
        for name in ["ada", "unknown"] {
            let guess = async |turn: usize| {
                log_in(&replicas[turn % 2], &format!("2001:db8::{turn}"), name, "wrong").await
            };
            let answers = join_all((0..30).map(guess)).await;
            // Three other threads may be at work during the fifth failure.
            let tried = answers.iter().filter(|status| **status == 401).count();
            assert!((5..=8).contains(&tried), "{name}: {answers:?}");
            assert_eq!(log_in(&replicas[0], "2001:db8::1", name, RIGHT).await, 429);
        }
        assert_eq!(log_in(&replicas[0], "2001:db8::1", "other", RIGHT).await, 401);
        assert_eq!(log_in(&replicas[1], "192.0.2.1", "ada", RIGHT).await, 200);
        let_pass(&db, 10).await;
        assert_eq!(log_in(&replicas[1], "2001:db8::1", "ada", RIGHT).await, 200);
    }
}

#[tokio::test]
async fn many_addresses_or_many_names_are_slowed_down_too() {
    let db = Db::test(dao::TABLES).await;
    let passwords = replica(&db);
    new_account(&db, "ada", &passwords.hash(RIGHT).await.unwrap()).await;
    assert_eq!(log_in(&passwords, "192.0.2.1", "ada", RIGHT).await, 200);
    let mut answers = Vec::new();
    for subnet in 0..30 {
        answers.push(log_in(&passwords, &format!("2001:db8:0:{subnet}::1"), "ada", "wrong").await);
    }
    assert!(answers[..21] == [401; 21] && answers.contains(&429), "{answers:?}");
    assert_eq!(log_in(&passwords, "198.51.100.1", "ada", RIGHT).await, 200);

    let mut names = 0;
    while log_in(&passwords, "192.0.2.1", &format!("user{names}"), "wrong").await == 401 {
        names += 1;
        assert!(names < 150);
    }
    assert!(names >= 100);
    assert_eq!(log_in(&passwords, "192.0.2.1", "ada", RIGHT).await, 200);
}

#[tokio::test]
async fn an_error_enum_keeps_the_responses_of_the_helpers() {
    let db = Db::test(dao::TABLES).await;
    let app = accounts::App { passwords: replica(&db), ..accounts::app(&db).unwrap() };
    let client = AppsClient::from(testing::client(apps::server(app)));
    let log_in = async || client.post_tokens("ada".into(), RIGHT.into()).await.unwrap_err();
    for _ in 0..5 {
        assert_has(&log_in().await.to_string(), &["check your name"]);
    }
    assert_has(&log_in().await.to_string(), &["429", "try again in"]);
    db.execute("DROP TABLE doudou_logins", ()).await.unwrap();
    let hidden = log_in().await.to_string();
    assert!(hidden.contains("500") && !hidden.contains("doudou_logins"), "{hidden}");
}

#[tokio::test]
async fn a_session_survives_new_parameters_but_no_new_password() {
    let db = Db::test(dao::TABLES).await;
    let accounts::App { passwords, sessions, .. } = accounts::app(&db).unwrap();
    let id = new_account(&db, "ada", &replica(&db).hash(RIGHT).await.unwrap()).await;
    let verified: Account = db.get(id).await.unwrap();
    let early = sessions.start(&verified).await.unwrap();
    assert_eq!(log_in(&passwords, "192.0.2.1", "ada", RIGHT).await, 200);
    assert_ne!(db.get::<Account>(id).await.unwrap().password_hash, verified.password_hash);
    assert_eq!(statuses(&sessions, &early.access_token).await[0], 200);

    let hash = replica(&db).hash("another-horse").await.unwrap();
    db.patch(id, account::PASSWORD_HASH.set(hash)).await.unwrap();
    // The second login has verified the old password just before the change.
    for tokens in [early, sessions.start(&verified).await.unwrap()] {
        assert_eq!(statuses(&sessions, &tokens.access_token).await[0], 401);
        assert_eq!(status(sessions.renew(&tokens.refresh_token).await), 401);
    }
}

#[tokio::test]
async fn neither_a_foreign_page_nor_waiting_sign_ups_keep_the_owner_out() {
    let db = Db::test(dao::TABLES).await;
    let passwords = replica(&db);
    new_account(&db, "ada", &passwords.hash(RIGHT).await.unwrap()).await;
    let request = Request::post("/").extension(Peer("192.0.2.1:1".parse().unwrap()));
    let foreign = context(request.header("sec-fetch-site", "cross-site"));
    for expected in [401, 401, 401, 401, 401, 429] {
        assert_eq!(
            status(passwords.verify(&foreign, account::NAME.eq("ada"), "wrong").await),
            expected
        );
    }
    // Each is polled once, and so keeps its place in the queue.
    let mut sign_ups: Vec<_> = (0..20).map(|_| Box::pin(passwords.hash(RIGHT))).collect();
    sign_ups.retain_mut(|sign_up| sign_up.now_or_never().is_none());
    assert_eq!(log_in(&passwords, "192.0.2.1", "ada", RIGHT).await, 200);
}

#[tokio::test]
async fn an_imported_hash_is_upgraded_and_an_ambiguous_lookup_fails() {
    let imported = format!("$2b$12${RIGHT}");
    for db in databases().await {
        let passwords =
            replica(&db).with_legacy_verifier(|password, hash| hash.ends_with(password));
        let id = new_account(&db, "ada", &imported).await;
        new_account(&db, "guest", "").await;
        assert_eq!(log_in(&replica(&db), "192.0.2.1", "ada", RIGHT).await, 401);
        assert_eq!(log_in(&passwords, "192.0.2.1", "guest", "").await, 401);
        assert_eq!(log_in(&passwords, "192.0.2.1", "ada", "wrong").await, 401);
        assert_eq!(db.get::<Account>(id).await.unwrap().password_hash, imported);
        let logins = (0..4).map(|_| log_in(&passwords, "192.0.2.1", "ada", RIGHT));
        assert_eq!(join_all(logins).await, [200; 4]);
        assert_eq!(log_in(&replica(&db), "192.0.2.1", "ada", RIGHT).await, 200);

        let long = "x".repeat(72);
        let kept = new_account(&db, "long", &format!("$2b$12${long}")).await;
        assert_eq!(log_in(&passwords, "192.0.2.1", "long", &long).await, 200);
        assert_has(&db.get::<Account>(kept).await.unwrap().password_hash, &["$2b$"]);

        let both = passwords.verify(&context(Request::post("/")), account::ID.ge(id), RIGHT).await;
        assert_has(&format!("{:?}", both.err()), &["several accounts"]);
    }
}
