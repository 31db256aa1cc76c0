//! Compares structs with tables, without a connection.

use doudou_schema::mysql::{diff, lower};

use crate::model::{self, Server};
use crate::{Conflict, Options, Plan, Schema};

/// Returns the statements that turn the tables `actual` of a MySQL or MariaDB server into those of
/// the structs.
///
/// The plan is empty if both are equivalent on this server. No rows are read: a change that depends
/// on rows carries a query that counts them ([`AtStake`](crate::AtStake)). Unlike
/// [`database::plan`](crate::database::plan), it runs none of the checks of a sync, and knows nothing
/// of running versions, backfills or external tables.
///
/// # Errors
/// Returns all conflicts that prevent planning.
pub fn diff(
    desired: &Schema,
    actual: &model::Schema,
    server: &Server,
    options: &Options,
) -> Result<Plan, Vec<Conflict>> {
    let mut options = options.clone();
    options.add_declarations(desired);
    diff::diff(&lower::schema(&desired.tables)?, actual, server, &options)
}
