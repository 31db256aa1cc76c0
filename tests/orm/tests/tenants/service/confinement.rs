//! Every function that gets the handle of tenant 1 stays there, whatever it is given of tenant 2.

use std::time::Duration;

use doudou_orm_tests::after::Account;
use doudou_orm_tests::dao::{TABLES, account};
use doudou_orm_tests::office::NEWS;
use doudou_orm_tests::sites::{Site, Template};
use doudou_orm_tests::sites_dao::{self, article};
use doudou_rt::client::{Client, outbox};
use doudou_rt::db::Db;
use doudou_rt::http::{Method, Request};
use doudou_rt::jobs::{self, Job, Running, Worker};
use doudou_rt::logins::{Passwords, Sessions, Tokens};
use doudou_rt::{Context, Error, Result, Route};
use doudou_test_support::orm::connect;
use futures_util::StreamExt as _;
use futures_util::future::LocalBoxFuture;

use super::{ada, all_urls, sessions, with_tenants};
use crate::warnings::logged_at;

const HOUR: Duration = Duration::from_hours(1);
const PASSWORD: &str = "correct-horse";
const CRON: &str = "0 9 * * *";

/// The things of tenant 2.
struct Theirs {
    account: Account,
    tokens: Tokens,
    link: String,
    key_id: String,
    job: String,
    /// The position of the topic before their event.
    position: String,
}

fn passwords(db: &Db) -> Passwords<Account> {
    Passwords::from_values(db, account::HASH, [("LOGIN_HASH_KIB", "8")]).unwrap()
}

fn context() -> Context {
    static ROUTE: Route = Route::new("login", "POST", "/");
    Context::new(&ROUTE, &mut Request::new(()).into_parts().0, ())
}

fn mail() -> Job {
    Job::new("mail", &())
}

/// Stores a call with the unique key `once`, and returns its id unless it is a duplicate.
async fn store_call(db: &Db) -> Result<Option<String>> {
    let (client, _): (Client, _) = outbox("billing", Client::new("http://127.0.0.1:1")?);
    let call = client.request(Method::POST).literal("/bills").send_empty::<Error>();
    Ok(call.later(db).unique("once").await?)
}

impl Theirs {
    async fn new(pool: &Db) -> Result<Self> {
        let db = pool.tenant(2);
        let hash = passwords(&db).hash(PASSWORD).await?;
        let account = db.insert(account::New { hash, ..ada() }).await?;
        let sessions = sessions(pool);
        sessions.create_key(account.id, "payroll", &[], HOUR).await?;
        mail().schedule(&db, "daily", CRON).await?;
        store_call(&db).await?;
        let position = NEWS.position(&db).await?;
        NEWS.publish(&db, "all", &"theirs".to_owned()).await?;
        Ok(Self {
            tokens: sessions.start(&account).await?,
            link: sessions.single_use(account.id, "reset", HOUR).await?,
            key_id: sessions.keys(account.id).await?.remove(0).id,
            job: mail().later(&db).unique("once").delay(HOUR).await?.unwrap(),
            position,
            account,
        })
    }
}

/// A call on the handle of tenant 1. It returns whether it has reached anything of tenant 2.
type Call =
    for<'a> fn(&'a Db, &'a Sessions<Account>, &'a Theirs) -> LocalBoxFuture<'a, Result<bool>>;

/// Returns whether a call has succeeded. It may fail only as for something that is missing.
fn succeeded<T>(result: Result<T>) -> bool {
    let Err(error) = result else { return true };
    assert!(matches!(error.status().as_u16(), 401 | 404), "{error:?}");
    false
}

macro_rules! calls {
    (|$db:ident, $own:ident, $theirs:ident| $($name:literal => $reaches:expr,)*) => {
        &[$(($name, |$db, $own, $theirs| Box::pin(async move {
            let _ = ($db, $own, $theirs);
            Ok($reaches)
        })),)*]
    };
}

/// The test itself notices the calls that only delete.
const CALLS: &[(&str, Call)] = calls! { |db, own, theirs|
    "start" => succeeded(own.start(&theirs.account).await),
    "start_in_browser" => succeeded(own.start_in_browser(&context(), &theirs.account).await),
    "renew" => succeeded(own.renew(&theirs.tokens.refresh_token).await),
    "end, access token" => own.end(&theirs.tokens.access_token).await.map(|()| false)?,
    "end, refresh token" => own.end(&theirs.tokens.refresh_token).await.map(|()| false)?,
    "end_all" => own.end_all(theirs.account.id).await.map(|()| false)?,
    "single_use" => succeeded(own.single_use(theirs.account.id, "reset", HOUR).await),
    "redeem" => succeeded(own.redeem(&theirs.link, "reset").await),
    "create_key" => succeeded(own.create_key(theirs.account.id, "mine", &[], HOUR).await),
    "keys" => !own.keys(theirs.account.id).await?.is_empty(),
    "revoke_key" => succeeded(own.revoke_key(theirs.account.id, &theirs.key_id).await),
    "verify" => succeeded(passwords(db).verify(&context(), account::ID.eq(theirs.account.id), PASSWORD).await),
    "cancel" => jobs::cancel(db, &theirs.job).await?,
    "unique" => mail().later(db).unique("once").await?.is_none(),
    "debounce" => mail().later(db).debounce("once").await.map(|_| false)?,
    "store_all" => jobs::store_all([mail().later(db).unique("once")]).await?[0].is_none(),
    "schedule" => mail().schedule(db, "daily", "0 1 * * *").await.map(|()| false)?,
    "unschedule" => mail().unschedule(db, "daily").await?,
    "outbox" => store_call(db).await?.is_none(),
    "stream" => {
        NEWS.publish(db, "all", &"ours".to_owned()).await?;
        let mut news = NEWS.stream(db, "all", Some(theirs.position.clone())).await?;
        news.next().await.unwrap().unwrap() != "ours"
    },
    "stream_all" => NEWS.stream_all(db, None).await.is_ok(),
};

/// Returns the rows of tenant 2 in doudou's tables.
async fn their_rows(pool: &Db) -> Vec<String> {
    let logins = "SELECT id FROM doudou_logins WHERE account <> '' ORDER BY id";
    let jobs = r#"SELECT context FROM doudou_jobs WHERE context LIKE '%"tenant":"2"%' ORDER BY id"#;
    let db = pool.all_tenants();
    [db.query::<String>(logins, ()).await.unwrap(), db.query(jobs, ()).await.unwrap()].concat()
}

#[tokio::test]
async fn nothing_reaches_another_tenant() {
    let (urls, _guard) = all_urls().await;
    let mut escapes = Vec::new();
    for url in urls {
        let pool = with_tenants(&url).await;
        let db = pool.tenant(1);
        for (name, call) in CALLS {
            let theirs = Theirs::new(&pool).await.unwrap();
            let before = their_rows(&pool).await;
            assert_eq!(before.len(), 7, "{before:?}");
            let has_reached = call(&db, &sessions(&pool).within(&db), &theirs).await.expect(name);
            if has_reached || their_rows(&pool).await != before {
                escapes.push(format!("{name} on {:?}", pool.backend()));
            }
            pool.tenant(2).purge_where(account::ID.gt(0).with_deleted()).await.unwrap();
            pool.execute("DELETE FROM doudou_jobs", ()).await.unwrap();
        }
    }
    assert!(escapes.is_empty(), "{escapes:#?}");
}

#[tokio::test]
async fn a_search_finds_no_row_of_another_tenant() {
    let (urls, _guard) = all_urls().await;
    for url in urls {
        let pool = connect(&url, &[]).await;
        pool.sync(sites_dao::TABLES).await.unwrap();
        for id in ["one", "two"] {
            pool.all_tenants().insert(&Site { id: id.into() }).await.unwrap();
        }
        pool.insert(&Template { id: 1, author: "two".into() }).await.unwrap();
        let new = article::New { template_id: 1, text: "quarterly salaries".into() };
        pool.tenant("two").insert(new).await.unwrap();
        for (tenant, count) in [("one", 0), ("two", 1)] {
            let by_relevance = article::search::TEXT_IDX.relevance("salaries").desc();
            let found = article::search::TEXT_IDX.matches("salaries").sort(by_relevance);
            assert_eq!(pool.tenant(tenant).list(found).await.unwrap().len(), count);
        }
    }
}

#[tokio::test]
async fn a_tenant_still_manages_its_own_accounts_and_deleted_ones() {
    let (urls, _guard) = all_urls().await;
    for url in urls {
        let pool = with_tenants(&url).await;
        let Theirs { account, tokens, key_id, .. } = Theirs::new(&pool).await.unwrap();
        let own = sessions(&pool).within(&pool.tenant(2));
        own.start(&account).await.unwrap();
        own.end(&tokens.access_token).await.unwrap();
        assert!(!succeeded(own.renew(&tokens.refresh_token).await));
        own.create_key(account.id, "second", &[], HOUR).await.unwrap();

        // A plain transaction doesn't widen the reach of a tenant's sessions.
        let first = sessions(&pool).within(&pool.tenant(1));
        let keys = async |own: &Sessions<Account>| {
            pool.transaction(async |db| own.within(&db).keys(account.id).await).await.unwrap().len()
        };
        assert_eq!([keys(&first).await, keys(&own).await, keys(&sessions(&pool)).await], [0, 2, 2]);

        pool.all_tenants().execute("DELETE FROM account", ()).await.unwrap();
        own.revoke_key(account.id, &key_id).await.unwrap();
        assert_eq!(own.keys(account.id).await.unwrap().len(), 1);
    }
}

#[tokio::test]
async fn a_free_id_gets_no_key() {
    let (urls, _guard) = all_urls().await;
    for url in urls {
        let pool = with_tenants(&url).await;
        for sessions in [sessions(&pool), sessions(&pool).within(&pool.tenant(1))] {
            let refusal = sessions.create_key(70, "early", &[], HOUR).await.unwrap_err();
            assert_eq!(refusal.status(), 404);
        }
    }
}

#[tokio::test]
async fn a_handle_that_doesnt_suit_sessions_or_a_worker_is_warned_of() {
    let pool = Db::test_on("sqlite::memory:", TABLES).await;
    let log = logged_at(tracing::Level::WARN, async {
        for (name, db) in
            [("all", &*pool.all_tenants()), ("one", &pool.tenant(1)), ("plain", &pool)]
        {
            Sessions::from_values(db, name, |row: &Account| (row.id, &row.hash), []).unwrap();
        }
        Running::prepare(Worker::default(), &pool.tenant(1)).await
    })
    .await;
    assert_eq!(log.matches("create it with `db.all_tenants()`").count(), 1, "{log}");
    assert!(log.contains("named `plain`") && log.contains("runs the jobs of all tenants"), "{log}");
}
