//! The SQL of PostgreSQL on which migrations and queries must agree: types, names and expressions.

pub mod cursor;
pub mod expression;
pub mod lex;
pub mod names;
pub mod search;
pub mod types;

/// A statement without rows that keeps the search path as it is for the rest of the transaction.
/// Its `"$user"` would otherwise change with the role.
pub const KEEP_PATH: &str = "SELECT 1 WHERE set_config('search_path', array_to_string(array(\
    SELECT quote_ident(name) FROM unnest(current_schemas(false)) AS name), ','), true) IS NULL";

/// A query that has a row if the database has Citus.
pub const HAS_CITUS: &str = "SELECT FROM pg_catalog.pg_extension WHERE extname = 'citus'";

/// A query that has a row if the server is a worker. It needs Citus.
pub const IS_CITUS_WORKER: &str = "SELECT FROM pg_catalog.pg_dist_local_group WHERE groupid <> 0";
