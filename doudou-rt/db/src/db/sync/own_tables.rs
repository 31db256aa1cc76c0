//! Creates the tables of jobs, logins and topics, or requires them where no table may be changed.

use doudou_model::own_tables::Feature;
use doudou_schema::release::protection;
use doudou_schema::{Connection, own_tables};

use super::failed;
use super::messages::command;
use crate::db::handle::Db;
use crate::error::{Error, Result};
use crate::options::{Options, SyncMode};
use crate::table::Tables;

const TARGET: &str = "doudou_db::db::own_tables";

impl Db {
    /// Creates the tables of a feature where a [`release`](Self::release) would, or else requires them.
    #[doc(hidden)]
    pub async fn prepare_for(&self, feature: Feature) -> Result<()> {
        let db = self.pool();
        // A task of its own returns the connection in order, even if the caller is cancelled.
        let task = tokio::spawn(async move {
            let options = &db.0.shared.options;
            let mut connection = db.admin().await?;
            let applies = options.is_sync_unset || options.sync == SyncMode::Apply;
            let mut result = require(feature, &mut connection, options, applies).await;
            if result.is_ok() {
                result = db.check_placement(&mut connection, &[]).await;
            }
            connection.close().await.map_err(failed).and(result)
        });
        task.await.map_err(failed)?
    }
}

/// Provides the tables for the features of a program.
pub(super) async fn sync(
    connection: &mut Connection,
    tables: Tables,
    options: &Options,
    applies: bool,
) -> Result<()> {
    for feature in tables.features() {
        match require(feature, connection, options, applies).await {
            // The program may have no jobs, so only the start of a worker requires their tables.
            Err(problem) if feature == Feature::Jobs => {
                tracing::warn!(target: TARGET, "jobs and idempotency keys are unavailable: {problem}");
            }
            other => other?,
        }
    }
    Ok(())
}

async fn require(
    feature: Feature,
    connection: &mut Connection,
    options: &Options,
    applies: bool,
) -> Result<()> {
    let missing =
        own_tables::missing(feature, connection, &options.prefix).await.map_err(failed)?;
    let command = command(options);
    let is_protected =
        !missing.is_empty() && protection::is_on(connection).await.map_err(failed)?;
    let cure = if is_protected {
        protection::refusal(&[], &options.prefix)
    } else {
        format!("run {command}, or start with DB_SYNC=apply")
    };
    let provided = match missing.first() {
        Some(table) if !applies || is_protected => Err(Error::Schema(format!(
            "{} need the table `{}`, which is missing or may not be read; {cure}",
            feature.name(),
            table.name
        ))),
        _ => own_tables::create(connection, &missing)
            .await
            .map_err(|error| failed(format!("{error}; run {command} with an account that may"))),
    };
    match provided {
        Err(error) if !missing.iter().any(|table| table.is_essential) => {
            tracing::warn!(target: TARGET, "jobs with a key can't be stored: {error}");
            Ok(())
        }
        other => other,
    }
}
