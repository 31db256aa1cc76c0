//! Connects to change tables, and makes test databases.

use std::sync::Arc;

use doudou_connect::mysql::ConnectOptions;
use doudou_schema::Connection;
use futures_util::future::BoxFuture;
use sqlx::{AssertSqlSafe, Executor as _};

use crate::backend::admin::{Admin, separate};
use crate::driver::Pool;
use crate::error::{Error, Result};
use crate::options::Target;

impl Admin for ConnectOptions {
    fn connect<'a>(&'a self, _: &'a Arc<Pool>) -> BoxFuture<'a, Result<Connection>> {
        Box::pin(separate(Target::MySql(Box::new(self.clone()))))
    }

    fn as_replicas(&self) -> Result<Vec<(String, Target)>> {
        let hosts = self.hosts().map_err(|error| Error::Config(format!("DB_REPLICAS: {error}")))?;
        Ok(hosts.into_iter().map(|host| (host.address(), Target::MySql(Box::new(host)))).collect())
    }

    fn create<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Target>> {
        Box::pin(async move {
            run(self, format!("CREATE DATABASE {name} CHARACTER SET utf8mb4")).await?;
            Ok(Target::MySql(Box::new(Self { schema: name.to_owned(), ..self.clone() })))
        })
    }

    fn remove<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<()>> {
        Box::pin(run(self, format!("DROP DATABASE {name}")))
    }
}

/// Runs a statement on the server of `target`, whose own database may not exist.
async fn run(target: &ConnectOptions, sql: String) -> Result<()> {
    let server = ConnectOptions { schema: "information_schema".to_owned(), ..target.clone() };
    let (mut physical, _) = super::connect(&server).await?.into_driver();
    physical.execute(AssertSqlSafe(sql)).await.map(drop).map_err(|error| Error::Other(error.into()))
}
