//! Reads and changes MySQL and MariaDB databases.
//!
//! [`inspect()`] reads the database of a [`Connection`], [`plan()`] compares it with the structs,
//! and [`apply()`] executes the plan. Queries are batched over the text protocol to keep the number
//! of round trips low.
//!
//! # Changes of type
//!
//! These values are counted as a loss, and need `--allow-data-loss`:
//!
//! - longer text or bytes, missing characters, fractions, finer times, numbers out of range, and
//!   spellings such as `007`
//! - a `float` that shows more digits as a `double`, and text whose keys or numbers MySQL rewrites
//!   as JSON
//! - a change from or to `timestamp`, unless the server is in UTC: the time stays the same only for
//!   UTC sessions, such as the ORM's
//! - a generated value that changes with a column that it reads
//!
//! These are refused:
//!
//! - text that is no number, date or member, and a value that the field can't read
//! - a value too long for a `text` or `blob`, or a number too long for any text
//! - UUID text to `binary(16)`, numbers from or to enums, times to numbers, and any other pair
//!   without a known conversion
//!
//! If no value would change, the table isn't locked beforehand: a row that is written after the
//! count then fails the statement if it is too long or too large, and is rounded if it is too fine.
//!
//! # Foreign keys
//!
//! A new foreign key first holds for new writes. The existing rows are then checked again, and the
//! key is dropped if one has lost its parent since the plan's count. A sync that is killed during
//! this check leaves the key, and such a row stays. A script from `plan --format sql` copies the
//! table instead. A key on a new column that is `NULL` in every row needs neither. Nor does one
//! that only gets a new default name, because its column or a table is renamed.
//!
//! A foreign key is dropped while its action or the type of its columns changes. All tables that
//! the plan changes meanwhile stay locked until the key is back. After a failure it is added again
//! if its two sides still match; otherwise the error names it. After a kill, it is missing until
//! the next sync.
//!
//! # Privileges
//!
//! - `SELECT`: for reading definitions, counting rows. If missing: changes that rows could block,
//!   or that could change values, are refused.
//! - `CREATE TEMPORARY TABLES`: for validating definitions in advance, reading emoji in defaults
//!   and enums. If missing: a warning; expressions are compared through `EXPLAIN`.
//! - `CREATE`, `ALTER`, `INSERT`, `DROP`, `REFERENCES`: for `sync`. If missing: the statement fails
//!   and names the privilege; a plan that would drop a foreign key for a while is refused.
//! - `LOCK TABLES`: for keeping writers out while values are cut, or while a foreign key is
//!   dropped. If missing: a warning.
//!
//! # Time zones of generated values
//!
//! When MySQL or MariaDB copies a table, it computes a column such as `date(sold_at)` again, in the
//! time zone of the session. The sync uses UTC or the server's zone, whichever gives the stored
//! values, and the plan shows a `SET time_zone` for the latter. Values that would change in both
//! are counted as a loss.
//!
//! `--time-zone +08:00` names the zone instead. An index on such a virtual column or expression
//! needs it unless the server is in UTC, because no query shows in which zone an index was built.
//!
//! An update computes the values again too. So a `fill` is refused on a table whose generated
//! values are from another zone than UTC.
//!
//! # Servers and their settings
//!
//! - `lower_case_table_names` 1 or 2: table names and the prefix are compared ignoring case.
//! - Encryption, `TABLESPACE`, `AUTOEXTEND_SIZE`: kept unless the struct sets them:
//!   `options = "ENCRYPTION='N'"` decrypts a table.
//! - `sql_generate_invisible_primary_key`: `my_row_id` is ignored until a declared primary key
//!   replaces it.
//! - `sql_require_primary_key`: a new table without a primary key is refused in advance.
//! - MySQL 8.4+: a foreign key to a non-unique index is refused in advance.
//! - MySQL with a binary log: a new column with a default such as `uuid()` is refused in advance:
//!   add it, fill it, then set the default.
//! - `max_execution_time`, `max_statement_time`, `max_join_size`: lifted for the session.
//! - An upgrade changes the default collation: `charset` alone keeps an existing `…_general_ci`.
//!   `sync --reverse` writes `collation` for Unicode charsets.
//! - `utf8`: means `utf8mb3` or `utf8mb4`, as the server defines it.
//! - Galera: the lock is also a row of `doudou_locks`, and costs are estimates.
//! - No `GET_LOCK` on another server: use `sync --no-advisory-lock`, one run at a time.
//! - A proxy that gives each statement to another session: planning works, applying is refused.
//! - Vitess: optional session variables that it rejects are skipped with a warning.
//! - TiDB: tables with `AUTO_RANDOM`, `TTL` or other TiDB-only clauses are reported as unsupported.
//!
//! These parameters of a URL have no effect, and cause a warning: an unknown one,
//! `statement-cache-capacity`, `collation`, a `charset` other than UTF-8 and a `timezone` other
//! than UTC.
//!
//! # Validation and progress
//!
//! Temporary tables can't have partitions, full-text indexes or most table options. `sync`
//! validates these by creating and dropping the empty table `_doudou_ddl_scratch`, or warns if the
//! account can't. `plan` and `check` miss some of these mistakes.
//!
//! A long statement shows its stage, percentage and estimated remaining time, read over a second
//! connection. MySQL reports them only if the account can read `performance_schema` and
//! `events_stages_current` is enabled in its `setup_consumers`.
//!
//! # Limits
//!
//! - The servers store emoji in comments as `?`. This is not reported as drift.
//! - These problems show only when their statement runs: a missing privilege, an unsupported
//!   `--algorithm` or `--lock`, a foreign key between databases, rows that are invalid already, and
//!   rows that break a multi-valued index or an index expression. The same holds for conversions
//!   that the server rejects only when it writes, such as a check that compares text with a number.
//! - Counting a conversion from or to `float` needs MySQL 8.0.17 or MariaDB 10.4.5. Older servers
//!   refuse it.
//! - Random defaults such as `uuid()` are assumed to be unique, and `nextval()` is not evaluated.

mod options;

pub use doudou_connect::mysql::session::STRICT;
pub use options::{ConnectOptions, Tls};

pub use super::apply::lock::lock_status;
pub use super::apply::{apply, apply_without_lock};
pub use super::diff::live::trial::ask;
pub use super::diff::live::{Planned, plan};
pub use super::inspect::reverse::{describe_declared, inspect_for_structs, server_spelling};
pub use super::inspect::{Inspected, inspect};
pub use super::session::Connection;
pub use crate::plan::{
    Algorithm, ApplyOptions, Done, Error, Failed, Holder, Lock, Progress, Refusal, RefusedChange,
    Report, Stage,
};
