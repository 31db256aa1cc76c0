//! No call holds a connection while it waits for another, so a pool of one serves any crowd.

use std::time::Duration;

use bookshop::chores::ChoresJobs;
use bookshop::dao::{self, account};
use bookshop::domain::Account;
use doudou_rt::db::Db;
use doudou_rt::http::Request;
use doudou_rt::layer::{Quota, Rate};
use doudou_rt::logins::{Passwords, Sessions};
use doudou_rt::topics::Topic;
use doudou_rt::{Result, jobs};
use doudou_test_support::orm::{all_urls, connect};
use doudou_test_support::{mysql_server, postgres_server};
use futures_util::future::{join, join_all};
use tokio::sync::Barrier;

use super::idempotent::keyed;
use super::{context, new_account, status};

const CALLERS: usize = 6;
const HOUR: Duration = Duration::from_hours(1);
const NEWS: Topic<u64> = Topic::new("shop.news");

struct Shop {
    db: Db,
    passwords: Passwords<Account>,
    sessions: Sessions<Account>,
    quota: Quota,
}

impl Shop {
    async fn open(url: &str, pool_size: &str) -> Self {
        let db = connect(url, &[("DB_POOL_SIZE", pool_size)]).await;
        db.sync(dao::TABLES).await.unwrap();
        let values = [("LOGIN_HASH_KIB", "8")];
        Self {
            passwords: Passwords::from_values(&db, account::PASSWORD_HASH, values).unwrap(),
            sessions: Sessions::from_values(
                &db,
                "shop",
                |row: &Account| (row.id, &row.password_hash),
                [],
            )
            .unwrap(),
            quota: Quota::new(&db, "calls", Rate::per_minute(6000).burst(6000)),
            db,
        }
    }

    /// Calls each function of logins, jobs, topics and quotas for a new account.
    async fn use_everything(&self, name: &str) -> Result<()> {
        let Self { db, passwords, sessions, quota } = self;
        let call = context(Request::post("/"));
        let id = new_account(db, name, &passwords.hash("correct-horse").await?).await;
        assert_eq!(status(passwords.verify(&call, account::ID.eq(id), "wrong").await), 401);
        let account = passwords.verify(&call, account::ID.eq(id), "correct-horse").await?;

        let tokens = sessions.renew(&sessions.start(&account).await?.refresh_token).await?;
        sessions.end(&tokens.access_token).await?;
        sessions.redeem(&sessions.single_use(id, "reset", HOUR).await?, "reset").await?;
        sessions.create_key(id, "script", &[], HOUR).await?;
        sessions.revoke_key(id, &sessions.keys(id).await?[0].id).await?;
        sessions.end_all(id).await?;

        let job = || ChoresJobs::send_welcome(id);
        jobs::cancel(db, &job().later(db).unique(id).key(id).await?.unwrap()).await?;
        job().later(db).debounce(id).await?;
        job().schedule(db, id, "0 9 * * *").await?;
        job().unschedule(db, id).await?;
        NEWS.publish(&db.all_tenants(), id, &id).await?;
        NEWS.position(&db.all_tenants()).await?;
        quota.check(id).await?;
        quota.reset(id).await?;
        db.delete::<Account>(id).await?;
        Ok(())
    }
}

#[tokio::test]
async fn one_connection_serves_a_crowd_with_and_without_idempotency_keys() {
    let (urls, _guard) = all_urls().await;
    for url in urls {
        let shop = &Shop::open(&url, "1").await;
        let plain =
            (0..CALLERS).map(async |number| shop.use_everything(&format!("plain {number}")).await);
        let with_key = (0..CALLERS).map(async |number| {
            let name = format!("keyed-{number}");
            keyed(&shop.db, &name, shop.use_everything(&name)).await
        });
        let (plain, with_key) = join(join_all(plain), join_all(with_key)).await;
        plain.into_iter().collect::<Result<Vec<()>>>().expect(&url);
        assert_eq!(with_key, [200; CALLERS], "{url}");
    }
}

/// On a stalled machine, the further connection would time out, and the failures would count late.
#[tokio::test]
async fn timed_simultaneous_wrong_passwords_under_idempotency_keys_keep_to_the_limit() {
    for pool_size in ["1", "3", "20"] {
        let (urls, _guard) = all_urls().await;
        for url in urls {
            let Shop { db, passwords, .. } = &Shop::open(&url, pool_size).await;
            new_account(db, "ada", &passwords.hash("correct-horse").await.unwrap()).await;
            let call = &context(Request::post("/"));
            let guesses = (0..40).map(async |number| {
                let guess = passwords.verify(call, account::NAME.eq("ada"), "wrong");
                keyed(db, &number.to_string(), guess).await
            });
            let statuses = join_all(guesses).await;
            let count = |wanted| statuses.iter().filter(|status| **status == wanted).count();
            // Each of the two hashing threads may add one attempt.
            assert!((5..=7).contains(&count(401)), "{url}, {pool_size}: {statuses:?}");
            assert_eq!(count(401) + count(429), 40, "{url}, {pool_size}: {statuses:?}");
        }
    }
}

#[tokio::test]
async fn simultaneous_first_failures_are_all_counted_without_a_further_connection() {
    for server in mysql_server::servers() {
        let database = server.database("first_failures").await;
        let owner = Shop::open(&database.url, "1").await;
        // Slow inserts make the transactions overlap.
        let delay =
            "CREATE TRIGGER slow BEFORE INSERT ON doudou_logins FOR EACH ROW DO SLEEP(0.05)";
        database.run(delay).await.unwrap();
        let grants = "GRANT ALL ON * TO {}; ALTER USER {} WITH MAX_USER_CONNECTIONS 4";
        let account = database.account(grants).await;
        fail_on_four_connections(&owner, &account.url).await;
    }
    for server in postgres_server::servers() {
        let database = server.database("first_failures").await;
        let owner = Shop::open(&database.url, "1").await;
        let grants = "GRANT pg_read_all_data, pg_write_all_data TO {}; \
                      ALTER ROLE {} CONNECTION LIMIT 4";
        fail_on_four_connections(&owner, &database.account(grants).await).await;
    }
}

/// Lets four requests record a failure at the same time, each in its own transaction, because the
/// account of `limited_url` gets no fifth connection.
async fn fail_on_four_connections(owner: &Shop, limited_url: &str) {
    new_account(&owner.db, "ada", &owner.passwords.hash("correct-horse").await.unwrap()).await;
    let db = &connect(limited_url, &[("DB_POOL_SIZE", "4"), ("DB_SYNC", "off")]).await;
    let values = [("LOGIN_HASH_KIB", "8")];
    let passwords = Passwords::from_values(db, account::PASSWORD_HASH, values).unwrap();
    let call = context(Request::post("/"));

    let all_four = Barrier::new(4);
    let guesses = ["a", "b", "c", "d"].map(|key| {
        keyed(db, key, async {
            all_four.wait().await;
            let result = passwords.verify(&call, account::NAME.eq("ada"), "wrong").await;
            all_four.wait().await;
            result
        })
    });
    assert_eq!(join_all(guesses).await, [401; 4], "{limited_url}");

    // The limit is five failures, so exactly one attempt is left.
    for expected in [401, 429] {
        let guess = owner.passwords.verify(&call, account::NAME.eq("ada"), "wrong").await;
        assert_eq!(status(guess), expected, "{limited_url}");
    }
}
