//! Row-level security and settings on PostgreSQL, directly and behind a pooler.

use doudou_db::{Condition, Db, Error};
use doudou_jobs::Job;
use doudou_test_support::postgres_server::servers;
use doudou_test_support::{fails, needs};
use doudou_test_tables::tenants::dao::{TABLES, ticket};
use doudou_test_tables::tenants::desk::Ticket;
use sqlx::PgConnection;

use super::{add_tickets, new_ticket};

/// Only row-level security can limit the function.
const LEAK: &str = "SELECT count(*) FROM tickets() WHERE org = {tenant} AND gone OR score = 0";
const STATE: &str = "SELECT current_user || ' ' || coalesce(current_setting('app.user', true), '')";

async fn start(url: &str, role: &str, mode: &str) -> doudou_db::Result<Db> {
    let variables =
        [("DATABASE_URL", url), ("DB_POOL_SIZE", "1"), ("DB_TENANT_ROLE", role), ("DB_SYNC", mode)];
    let db = Db::connect_with(doudou_test_support::orm::options(&variables)?).await?;
    db.sync(TABLES.with_jobs()).await.map(|()| db)
}

async fn state(db: &Db) -> String {
    db.query(STATE, ()).await.unwrap().remove(0)
}

#[tokio::test]
async fn a_role_and_settings_hold_for_their_handle_only() {
    needs!(Postgres);
    let server = &servers()[0];
    let pooler = server.pooler("");
    server
        .run("CREATE ROLE walled; CREATE ROLE second; CREATE ROLE unwalled BYPASSRLS")
        .await
        .unwrap();
    for address in [server.address().to_owned(), format!("127.0.0.1:{}", pooler.port)] {
        let database = server.database("walls").await;
        // `"$user"` in the search path finds this schema, and would change with the role.
        database.run("CREATE SCHEMA doudou").await.unwrap();
        let url = database.url.replace(server.address(), &address);
        fails!(start(&url, "missing", "apply"), Error::Schema(_), "CREATE ROLE");
        fails!(start(&url, "walled", "check"), Error::Schema(_), "CREATE POLICY");
        fails!(start(&url, "unwalled", "apply"), Error::Schema(_), "BYPASSRLS");
        start(&url, "walled", "apply").await.unwrap();
        fails!(start(&url, "second", "off"), Error::Schema(_), "CREATE POLICY");
        // Another role leaves the policy of the first one alone.
        start(&url, "second", "apply").await.unwrap();
        let pool = start(&url, "walled", "check").await.unwrap();
        add_tickets(&pool).await;
        database
            .run("CREATE FUNCTION tickets() RETURNS SETOF ticket LANGUAGE sql AS 'TABLE ticket'")
            .await
            .unwrap();
        handwritten_sql_is_walled(&pool).await;
        settings_stay_with_their_handle(&pool).await;
    }
}

async fn handwritten_sql_is_walled(pool: &Db) {
    let db = pool.tenant(1);
    assert_eq!(db.query::<i64>(LEAK, ()).await.unwrap(), [2]);
    assert!(db.exists(Condition::<Ticket>::raw(&format!("({LEAK}) = 2"), ())).await.unwrap());
    fails!(db.execute("UPDATE ticket SET org = 3 WHERE org = {tenant}", ()), Error::Denied { .. });
    fails!(db.sqlx::<PgConnection>(), Error::Unsupported(_), "transaction");
    let lent_count = async |db: &Db| {
        let mut lent = db.sqlx::<PgConnection>().await.unwrap();
        sqlx::query_scalar::<_, i64>("SELECT count(*) FROM ticket")
            .persistent(false)
            .fetch_one(lent.connection())
            .await
            .unwrap()
    };
    let work = db.transaction(async |db| {
        assert_eq!(lent_count(&db).await, 2);
        assert_eq!(lent_count(&db.all_tenants()).await, 4);
        assert_eq!(db.tenant(3).query::<i64>(LEAK, ()).await?, [0]);
        Job::new("report", &()).later(&db).await
    });
    work.await.unwrap();
    assert_eq!(pool.all_tenants().count(ticket::all()).await.unwrap(), 4);
}

async fn settings_stay_with_their_handle(pool: &Db) {
    let as_user = |db: &Db| db.with_setting("app.user", "o'\\hara").with_setting("role", "walled");
    let alternate = async |db: &Db| {
        assert_eq!(state(&as_user(db)).await, "walled o'\\hara");
        assert_eq!(state(db).await, "doudou ");
    };
    alternate(pool).await;
    fails!(pool.with_setting("role", "missing").ping(), _, "missing");
    assert_eq!(as_user(pool).all_tenants().count(ticket::all()).await.unwrap(), 0);
    let work = pool.transaction(async |db| {
        alternate(&db).await;
        // Each of these rollbacks restores the settings of another handle.
        state(&as_user(&db)).await;
        fails!(db.tenant(1).insert(new_ticket(1)), Error::Duplicate(_));
        assert_eq!(state(&db).await, "doudou ");
        let undone = db.transaction(async |db| {
            state(&as_user(&db)).await;
            Err::<(), _>(Error::Aborted)
        });
        fails!(undone, Error::Aborted);
        alternate(&db).await;
        as_user(&db).ping().await
    });
    work.await.unwrap();
    assert_eq!(state(pool).await, "doudou ");
}
