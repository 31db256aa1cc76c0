//! Table changes on PostgreSQL.

mod changes;
mod deployments;
mod neighbours;
mod online;
mod repeated;
mod reverse;

use doudou_schema::declared::Table;
use doudou_schema::plan::{Allow, ApplyOptions, Error, Options, Plan, Report};
use doudou_schema::postgres::Connection;
use sqlx::{AssertSqlSafe, Executor as _, PgConnection, Row as _};

/// Parses structs. Each one gets the derive.
fn tables(structs: &str) -> Vec<Table> {
    let folder = tempfile::tempdir().unwrap();
    let source = structs.replace("pub struct", "#[derive(Table)] pub struct");
    std::fs::write(folder.path().join("mod.rs"), format!("use doudou_ddl::Table;\n{source}"))
        .unwrap();
    declared(folder.path())
}

fn declared(folder: &std::path::Path) -> Vec<Table> {
    let parsed = doudou_ddl::parse::declare(folder, "", doudou_schema::Kind::Postgres).unwrap();
    let found: Vec<_> =
        parsed.diagnostics.iter().map(|diagnostic| parsed.diagnostics.render(diagnostic)).collect();
    assert!(!parsed.diagnostics.has_errors(), "{}", found.join("\n"));
    parsed.schema.tables
}

async fn connect(url: &str) -> Connection {
    Connection::open(&url.parse().unwrap()).await.unwrap()
}

/// Returns the first column of a query. A login costs more than most cases, so they share a client.
async fn column(client: &mut PgConnection, sql: &str) -> Vec<String> {
    let rows = client.fetch_all(AssertSqlSafe(sql)).await.expect(sql);
    rows.iter().map(|row| row.get_unchecked(0)).collect()
}

async fn plan(connection: &mut Connection, tables: &[Table]) -> Plan {
    connection.plan(tables, &Options::default()).await.unwrap()
}

async fn apply(
    connection: &mut Connection,
    tables: &[Table],
    allow: &[Allow],
) -> Result<Report, Error> {
    let apply = ApplyOptions { allow: allow.to_vec(), ..ApplyOptions::default() };
    connection.apply(tables, &Options::default(), &apply, &mut ()).await
}

/// Applies the tables without permissions, and checks that the next plan is empty.
async fn sync(connection: &mut Connection, tables: &[Table]) -> Report {
    let report = apply(connection, tables, &[]).await.unwrap();
    assert_eq!(report.failed, None);
    assert_eq!(plan(connection, tables).await.statements, []);
    report
}
