//! Administrative operations on PostgreSQL: opens connections for schema migrations, and creates
//! and drops test databases.

mod tenant_role;

use std::sync::Arc;

use doudou_connect::postgres::{self, Options};
use doudou_model::declared::Table;
use doudou_model::postgres::names::identifier;
use doudou_schema::Connection;
use futures_util::future::BoxFuture;
use sqlx::{AssertSqlSafe, Executor as _};

use crate::backend::admin::{Admin, separate};
use crate::driver::Pool;
use crate::error::{Error, Result};
use crate::options::{self, Target};
use crate::sql::Settings;

const INSUFFICIENT_PRIVILEGE: &str = "42501";

impl Admin for Options {
    fn check_placement<'a>(
        &self,
        connection: &'a mut Connection,
        tables: &'a [Table],
        options: &'a options::Options,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(check_placement(connection, tables, options))
    }

    fn tenant_settings(&self, role: &str, id: &str) -> Result<Settings> {
        Ok(tenant_role::settings(role, id))
    }

    fn limit_role<'a>(
        &self,
        connection: &'a mut Connection,
        tables: &'a [Table],
        role: &'a str,
        applies: bool,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(tenant_role::limit(connection, tables, role, applies))
    }

    fn connect<'a>(&'a self, _: &'a Arc<Pool>) -> BoxFuture<'a, Result<Connection>> {
        Box::pin(separate(Target::Postgres(Box::new(self.clone()))))
    }

    fn as_replicas(&self) -> Result<Vec<(String, Target)>> {
        Ok(self.standbys().map(|(name, host)| (name, Target::Postgres(Box::new(host)))).collect())
    }

    fn create<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Target>> {
        Box::pin(async move {
            run(self, format!("CREATE DATABASE {name}")).await?;
            Ok(Target::Postgres(Box::new(beside(self, name))))
        })
    }

    fn remove<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<()>> {
        Box::pin(run(self, format!("DROP DATABASE {name} WITH (FORCE)")))
    }

    fn listen<'a>(
        &'a self,
        channel: &'a str,
        receive: &'a (dyn Fn(&str) + Sync),
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(super::listen::listen(self, channel, receive))
    }
}

async fn check_placement(
    connection: &mut Connection,
    tables: &[Table],
    options: &options::Options,
) -> Result<()> {
    #[allow(irrefutable_let_patterns, reason = "PostgreSQL may be the only database")]
    let Connection::Postgres(connection) = connection else { return Ok(()) };
    let found = connection.hazards(tables, &options.prefix, options.tenant_role.is_some()).await;
    let hazards = found.map_err(|error| Error::Schema(error.to_string()))?;

    let mut refusals = Vec::new();
    for (problem, cure) in &hazards {
        if let Err(refusal) = super::citus::refuse(options, problem, cure) {
            refusals.push(refusal);
        }
    }
    if refusals.is_empty() { Ok(()) } else { Err(Error::Schema(refusals.join("\n"))) }
}

/// Returns the options for another database on the same server, with that database's default
/// schema.
fn beside(target: &Options, database: &str) -> Options {
    let mut other = target.clone();
    other.database = database.to_owned();
    other.schema = None;
    other
}

/// Runs a statement such as `CREATE DATABASE` on the server of `target`. It tries the database
/// `postgres` first, because the target's own database may not exist.
async fn run(target: &Options, sql: String) -> Result<()> {
    let mut opened = match postgres::open(&beside(target, "postgres")).await {
        Ok(opened) => opened,
        Err(_) => {
            postgres::open(target).await.map_err(|error| Error::Connection(error.to_string()))?
        }
    };
    let result = opened.connection.execute(AssertSqlSafe(sql)).await;
    result.map(drop).map_err(|error| match error.as_database_error() {
        Some(refusal) if refusal.code().as_deref() == Some(INSUFFICIENT_PRIVILEGE) => {
            Error::Config(format!(
                "{}; run `ALTER ROLE {} CREATEDB`",
                refusal.message(),
                identifier(&target.user)
            ))
        }
        _ => Error::Other(super::server_error::reworded(error).into()),
    })
}
