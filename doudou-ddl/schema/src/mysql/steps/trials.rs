//! The results of trying a plan's statements on an empty table.

use std::collections::HashMap;

use crate::mysql::diff::Method;
use crate::plan::Wrapper;

/// The name of the empty table. Inspection ignores it.
pub(crate) const SCRATCH: &str = "_doudou_ddl_scratch";

/// The trials of a connection.
#[derive(Debug, Default)]
pub(crate) struct Trials {
    /// Whether all statements of each plan are tried. Otherwise a table is tried only when its cost
    /// is asked for.
    pub(crate) is_on: bool,
    pub(crate) wrapper: Option<Wrapper>,
    /// The result for the SQL of each statement, until a plan runs. `None` if its trial failed.
    pub(crate) findings: HashMap<String, Option<Finding>>,
}

/// The way in which the server runs a statement.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Finding {
    pub(crate) method: Method,
    pub(crate) algorithm: &'static str,
    pub(crate) is_estimate: bool,
}
