//! The examples of the pages on the ORM.

use doudou_rt::Result;
use doudou_rt::db::Db;

pub mod citus_tables;
pub mod crud;
pub mod crud_tables;
pub mod search_tables;
pub mod tenants_tables;

doudou_rt::include_tables!(mod citus_dao, "citus_tables");
doudou_rt::include_tables!(mod crud_dao, "crud_tables");
doudou_rt::include_tables!(mod dao, "search_tables");
doudou_rt::include_tables!(mod tenants_dao, "tenants_tables");

async fn search(db: Db) -> Result<()> {
    use dao::book::search::WORDS;

    let text = r#"海獭 "sea urchin" swim* -zoo"#;
    let query = WORDS.matches(text).sort(WORDS.relevance(text).desc());
    let page = db.page(query, 1, 20).await?;
    Ok(())
}

async fn replicas(db: Db, org: u64) -> Result<()> {
    use crate::dao::{book, ticket};

    let books = db.replica().list(book::all()).await?;
    let tickets = db.tenant(org).replica().page(ticket::all(), 1, 20).await?;
    Ok(())
}

async fn tenants(db: Db, org: u64) -> Result<()> {
    use tenants_dao as dao;

    let sql = "SELECT c.text FROM ticket t JOIN comment c ON c.ticket_id = t.id WHERE t.org_id = {tenant}";
    let texts: Vec<String> = db.tenant(org).query(sql, ()).await?;

    let file = tokio::fs::File::create("acme.jsonl").await?; // or any other `AsyncWrite`
    let rows = db.export_tenant(dao::TABLES, org, file).await?;
    db.delete_tenant(dao::TABLES, org).await?;
    Ok(())
}

async fn all_tenants(db: Db) -> Result<()> {
    use tenants_dao::ticket;

    let total = db.all_tenants().count(ticket::all()).await?;
    Ok(())
}

async fn unique_address(db: Db, org: i64, email: String) -> Result<()> {
    use citus_dao::member;
    use citus_tables::Address;
    use doudou_rt::db::Tenant;

    let sign_up = async |db: Db<Tenant>| {
        db.insert(&Address { email: email.clone(), org }).await?;
        db.insert(member::New { email: email.clone() }).await
    };
    let member = db.tenant(org).transaction(sign_up).await?;
    Ok(())
}

async fn health_check(service: impl doudou_rt::Service, db: Db) -> Result<()> {
    let server = doudou_rt::Server::new(service);
    server.ready_check("database", db.ready()).run().await?;
    Ok(())
}

struct Sale {
    created_at: chrono::NaiveDateTime,
}

fn time_zone(db: &Db, row: &Sale) {
    use chrono::{DateTime, FixedOffset};

    let created_at: Option<DateTime<FixedOffset>> = db.time_zone().to_instant(row.created_at);
}
