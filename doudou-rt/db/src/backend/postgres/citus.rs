//! Recognizes Citus, and refuses the setups in which it would break a guarantee.

use doudou_connect::postgres;
use doudou_connect::topology::refuse_or_warn;
use doudou_model::postgres::{HAS_CITUS, IS_CITUS_WORKER};
use sqlx::{Executor as _, PgConnection};

use crate::error::{Error, Result};
use crate::options::Options;

/// Returns whether the database has Citus. Fails on a worker.
pub(super) async fn detect(physical: &mut PgConnection, options: &Options) -> Result<bool> {
    let mut holds = async |query: &'static str| match physical.fetch_all(query).await {
        Ok(rows) => Ok(!rows.is_empty()),
        // The role may not read the catalogue.
        Err(sqlx::Error::Database(_)) => Ok(false),
        Err(error) => Err(Error::Connection(postgres::describe(&error))),
    };
    let is_installed = holds(HAS_CITUS).await?;
    if is_installed && holds(IS_CITUS_WORKER).await? {
        let problem = "this server is a worker of Citus, which would get its own tables of jobs, \
                       idempotency keys and versions";
        refuse(options, problem, "connect to the coordinator").map_err(Error::Config)?;
    }
    Ok(is_installed)
}

/// Fails with a problem, or logs it if the deployment has accepted such risks.
pub(super) fn refuse(options: &Options, problem: &str, way_out: &str) -> Result<(), String> {
    let warning = refuse_or_warn(options.allow_unsafe_topology, problem, way_out);
    let warning = warning.map_err(|error| error.to_string())?;
    doudou_text::log!(WARN, "{warning}");
    Ok(())
}
