//! The choices that shape a plan, and the problems that prevent one.

/// Options for comparing schemas.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct Options {
    /// The name prefix of the managed tables. Empty means all tables.
    pub prefix: String,
    /// Whether to ignore the order of columns.
    pub ignore_order: bool,
    /// Whether to drop managed tables that no struct declares.
    pub prune: bool,
    /// Whether to leave indexes, checks and foreign keys that no struct declares. They are listed
    /// in [`Plan::kept`](super::Plan::kept).
    pub keep_undeclared: bool,
}

/// A problem that prevents planning.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("table `{table}`: {message}")]
pub struct Conflict {
    /// The table.
    pub table: String,
    /// The problem and a suggested fix.
    pub message: String,
}
