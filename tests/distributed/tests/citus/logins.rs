//! Sessions and API keys of sharded accounts, and of accounts whose key changes.

use std::future::poll_fn;
use std::time::Duration;

use doudou_context::Current;
use doudou_distributed_tests::portal::App;
use doudou_distributed_tests::portal::api::{PortalClient, PortalServer};
use doudou_distributed_tests::spread::Ticket;
use doudou_rt::db::Db;
use doudou_rt::logins::Sessions;
use doudou_rt::testing;
use doudou_test_support::orm::all_urls;

use super::migrations::assert_has;
use super::{MANIFEST, Schema, connect, project};

fn sessions(pool: &Db) -> Sessions<Ticket> {
    // One refresh token serves all checks.
    let settings = [("SESSION_REFRESH_GRACE", "1h")];
    Sessions::from_values(&pool.all_tenants(), "desk", |row: &Ticket| (row.id, ""), settings)
        .unwrap()
}

fn client(pool: &Db) -> PortalClient {
    testing::client(PortalServer::new(App(sessions(pool)), sessions(pool))).into()
}

pub(super) struct Tokens {
    session: doudou_rt::logins::Tokens,
    key: String,
}

impl Tokens {
    pub(super) async fn new(pool: &Db, org: i64, id: i64) -> Self {
        let db = pool.tenant(org);
        let session = sessions(pool).start(&db.get(id).await.unwrap()).await.unwrap();
        let key = sessions(pool).within(&db).create_key(id, "old", &[], Duration::MAX).await;
        Self { session, key: key.unwrap() }
    }

    /// Like [`Self::new`], and leaves all tokens as an earlier version has stored them.
    pub(super) async fn of_earlier_version(pool: &Db, org: i64, id: i64) -> Self {
        let tokens = Self::new(pool, org, id).await;
        pool.execute("DELETE FROM doudou_logins WHERE kind = 'tenant'", ()).await.unwrap();
        tokens
    }

    /// Calls the method with a request id, as a server does.
    pub(super) async fn post_key(&self, pool: &Db) -> String {
        let mut request = Current { id: "1".parse().ok(), ..Current::NOTHING };
        let mut call = Box::pin(async { client(pool).with_api_key(&self.key).post_key().await });
        poll_fn(|context| request.during(|| call.as_mut().poll(context))).await.unwrap()
    }

    /// Returns the tenant or the error status for the key, the access token and a renewed one.
    pub(super) async fn tenants(&self, pool: &Db) -> [Result<i64, u16>; 3] {
        let org = async |client: PortalClient| {
            client.get_org().await.map_err(|error| error.status().unwrap().as_u16())
        };
        let renewed = match sessions(pool).renew(&self.session.refresh_token).await {
            Ok(renewed) => org(client(pool).with_bearer(&renewed.access_token)).await,
            Err(error) => Err(error.status().as_u16()),
        };
        [
            org(client(pool).with_api_key(&self.key)).await,
            org(client(pool).with_bearer(&self.session.access_token)).await,
            renewed,
        ]
    }
}

/// The tenants 3 and 9 both have the accounts 19 and 20.
pub(super) async fn accounts_with_one_key_stay_apart(pool: &Db) {
    let earlier = Tokens::of_earlier_version(pool, 3, 19).await;
    assert_eq!(earlier.tenants(pool).await, [Ok(3), Err(500), Err(500)]);

    let used = Tokens::of_earlier_version(pool, 2, 15).await;
    assert_eq!(used.tenants(pool).await, [Ok(2); 3]);
    pool.all_tenants().execute("UPDATE ticket SET id = 15 WHERE id = 9", ()).await.unwrap();
    assert_eq!(used.tenants(pool).await, [Ok(2); 3]);

    let ours = Tokens::new(pool, 3, 20).await;
    let theirs = Tokens::new(pool, 9, 20).await;
    assert_eq!(theirs.tenants(pool).await, [Ok(9); 3]);
    assert_eq!(theirs.post_key(pool).await, "9 2");
    sessions(pool).within(&pool.tenant(9)).end_all(20).await.unwrap();
    assert_eq!(theirs.tenants(pool).await, [Ok(9), Err(401), Err(401)]);
    pool.tenant(9).delete::<Ticket>(20).await.unwrap();
    assert_eq!(ours.tenants(pool).await, [Ok(3); 3]);

    // No token passes to the account that remains.
    pool.all_tenants()
        .execute("UPDATE ticket SET gone = NOT gone WHERE id = 20", ())
        .await
        .unwrap();
    assert_eq!(ours.tenants(pool).await, [Err(401); 3]);
    assert_eq!(theirs.tenants(pool).await, [Err(401); 3]);
}

#[tokio::test]
async fn the_plan_warns_of_a_changed_key() {
    const WARNING: &str = "sessions and API keys stop working";
    let with = |key: &str, id: &str| {
        let structs = format!(
            "#[derive(Table)] #[dd(pk({key}))] pub struct Person {{ {id}, #[dd(tenant)] pub org: i64 }}"
        );
        project(&structs).with("Cargo.toml", &MANIFEST.replace("true", "false"))
    };
    let (urls, _guard) = all_urls().await;
    for url in urls {
        let schema = Schema { url, _database: None };
        let first = with("columns(id), across_tenants", "pub id: i32");
        let wider = with("org, id", "pub id: i32");
        schema.ddl(&first, "sync", 0).await;
        assert!(!schema.ddl(&wider, "plan", 0).await.contains(WARNING));
        let login = "INSERT INTO doudou_logins VALUES ('a', 'api-key', '', '', '1', '', 0, 0)";
        connect(&schema.url, &[]).await.unwrap().execute(login, ()).await.unwrap();
        assert_has(&schema.ddl(&wider, "plan", 0).await, WARNING);
        for (id, warns) in [("pub id: String", true), ("pub id: i64", false)] {
            let plan = schema.ddl(&with("columns(id), across_tenants", id), "plan", 0).await;
            assert_eq!(plan.contains(WARNING), warns, "{plan}");
        }
        schema.ddl(&first, "sync --records", 0).await;
        let plan = schema.ddl(&wider, "plan", 0).await;
        assert_has(&plan, WARNING);
        assert_has(&plan, "the same value in a widened key");
    }
}
