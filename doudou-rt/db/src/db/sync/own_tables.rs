//! Creates the tables of jobs, logins and topics, or requires them where no table may be changed.

use doudou_model::own_tables::Feature;
use doudou_schema::release::{Mode, protection};
use doudou_schema::{Connection, own_tables};

use super::failed;
use super::messages::command;
use crate::db::handle::Db;
use crate::error::{Error, Result};
use crate::options::{Options, SyncMode};
use crate::table::Tables;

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
            let mode = if applies { Mode::Apply } else { Mode::Check };

            let mut result = provide(feature, &mut connection, options, mode).await;
            if result.is_ok() {
                // No structs are known here, so the list of declared tables is empty.
                result = db.check_placement(&mut connection, &[]).await;
            }

            // The connection is closed after a failure too.
            connection.close().await.map_err(failed)?;
            result
        });
        task.await.map_err(failed)?
    }
}

/// Provides the tables for the features of a program. Only [`Mode::Apply`] creates them.
pub(super) async fn sync(
    connection: &mut Connection,
    tables: Tables,
    options: &Options,
    mode: Mode,
) -> Result<()> {
    for feature in tables.features() {
        match provide(feature, connection, options, mode).await {
            Ok(()) => {}
            // The program may have no jobs, so only the start of a worker requires their tables.
            Err(problem) if feature == Feature::Jobs => {
                tracing::warn!("jobs and idempotency keys are unavailable: {problem}");
            }
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

/// Creates the missing tables of a feature. Fails instead if the mode isn't [`Mode::Apply`], or if
/// the database is protected.
///
/// If only tables for jobs with a key remain missing, that is a warning, because other jobs work.
async fn provide(
    feature: Feature,
    connection: &mut Connection,
    options: &Options,
    mode: Mode,
) -> Result<()> {
    let missing =
        own_tables::missing(feature, connection, &options.prefix).await.map_err(failed)?;
    let is_protected =
        !missing.is_empty() && protection::is_on(connection).await.map_err(failed)?;
    let may_create = mode == Mode::Apply && !is_protected;
    let command = command(options);

    let result = if let Some(table) = missing.first()
        && !may_create
    {
        let cure = if is_protected {
            protection::refusal(&[], &options.prefix)
        } else {
            format!("run {command}, or start with DB_SYNC=apply")
        };
        Err(Error::Schema(format!(
            "{} need the table `{}`, which is missing or may not be read; {cure}",
            feature.name(),
            table.name
        )))
    } else {
        own_tables::create(connection, &missing)
            .await
            .map_err(|error| failed(format!("{error}; run {command} with an account that may")))
    };

    let Err(error) = result else { return Ok(()) };
    if missing.iter().any(|table| table.is_essential) {
        return Err(error);
    }
    tracing::warn!("jobs with a key can't be stored: {error}");
    Ok(())
}
