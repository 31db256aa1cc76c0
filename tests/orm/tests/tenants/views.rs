//! Views without a struct.

use doudou_db::{Backend, Condition, Db, Error};
use doudou_test_support::orm::{all_urls, connect};
use doudou_test_support::{fails, needs, postgres_server};
use doudou_test_tables::tenants::dao::{TABLES, ticket};
use doudou_test_tables::tenants::desk::Ticket;

use super::add_tickets;

async fn with_views(url: &str) -> Db {
    let pool = connect(url, &[("DB_SYNC", "apply")]).await;
    pool.sync(TABLES).await.unwrap();
    add_tickets(&pool).await;
    for statement in [
        "CREATE VIEW numbers AS SELECT id FROM ticket",
        "CREATE VIEW nested AS SELECT id FROM numbers",
        "CREATE VIEW marked AS SELECT 7 AS id, 2 AS org",
        "CREATE VIEW codes AS SELECT code FROM plan",
    ] {
        pool.all_tenants().execute(statement, ()).await.unwrap();
    }
    pool
}

#[tokio::test]
async fn a_tenant_cannot_read_a_view_with_the_rows_of_all() {
    let (urls, _guard) = all_urls().await;
    for url in urls {
        let pool = with_views(&url).await;
        let db = pool.tenant(1);
        for (view, sign) in [
            ("numbers", "reads `ticket`"),
            ("nested", "reads `ticket`"),
            ("marked", "column `org`"),
        ] {
            let sql = format!("SELECT id FROM {view}");
            // The first use reads the catalogue, here in a transaction.
            let in_transaction = db.transaction(async |db| db.query::<i64>(&sql, ()).await);
            fails!(in_transaction, Error::Unsupported(_), sign);
            fails!(db.query::<i64>(&sql, ()), Error::Unsupported(_), "#[dd(view)]");
            let condition = Condition::<Ticket>::raw(&format!("id IN ({sql})"), ());
            fails!(db.count(condition), Error::Unsupported(_), sign);
        }
        assert_eq!(db.query::<String>("SELECT code FROM codes", ()).await.unwrap().len(), 0);
        assert_eq!(
            db.all_tenants().query::<i64>("SELECT id FROM nested", ()).await.unwrap().len(),
            4
        );

        if db.backend() == Backend::Sqlite {
            fails!(db.count(Condition::<Ticket>::raw("id IN numbers", ())), Error::Unsupported(_));
        }

        // A search mode is no subquery, so a column may have the name of a tenant table.
        let search = Condition::<Ticket>::raw("MATCH(comment) AGAINST ('a' IN BOOLEAN MODE)", ());
        assert!(!db.count(search).await.unwrap_err().to_string().contains("without its tenant"));

        let typed = || db.count(Condition::<Ticket>::raw("id IN (SELECT id FROM later)", ()));
        db.query::<i64>("SELECT id FROM later", ()).await.unwrap_err();
        typed().await.unwrap_err();
        let other_program = Db::connect(&url).await.unwrap();
        other_program.execute("CREATE VIEW later AS SELECT id FROM ticket", ()).await.unwrap();
        fails!(
            db.query::<i64>("SELECT id FROM later", ()),
            Error::Unsupported(_),
            "reads `ticket`"
        );
    }
}

#[tokio::test]
async fn a_view_counts_although_the_account_cannot_read_the_one_inside_on_postgres() {
    needs!(Postgres);
    let server = &postgres_server::servers()[0];
    let database = server.database("views").await;
    with_views(&database.url).await;
    let namesakes = "CREATE TABLE totals (n bigint); CREATE SCHEMA reporting; \
                     CREATE VIEW reporting.totals AS SELECT org FROM ticket";
    database.run(namesakes).await.unwrap();
    let account = database.account("GRANT SELECT ON nested, ticket, totals TO {}").await;
    let db = connect(&account, &[]).await.tenant(1);
    assert_eq!(db.count(ticket::all()).await.unwrap(), 2);
    db.query::<i64>("SELECT n FROM totals", ()).await.unwrap();
    fails!(db.query::<i64>("SELECT id FROM nested", ()), Error::Unsupported(_), "reads `ticket`");
}
