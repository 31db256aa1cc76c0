//! The PostgreSQL backend, with its pipeline.
//!
//! # Design
//!
//! sqlx waits for the response to each statement before it sends the next, so `BEGIN`, a savepoint
//! and a query would cost a network round trip each. With the feature `pipeline`, this module
//! writes the messages of the extended query protocol itself, and sends them together. sqlx still
//! logs in, constructs errors and serves `Db::sqlx`, on the same session: the two take turns on one
//! `SharedSocket`. Without the pipeline, `plain` sends the statements through sqlx.
//!
//! # Example
//!
//! A transaction inserts two rows, with a statement that is already prepared. The second row
//! violates a unique index, and the caller commits anyway. "Run" stands for `Bind` and `Execute`,
//! after a `Parse` if the statement isn't prepared.
//!
//! ```text
//! the caller     sent to the server                    result
//! begin          nothing                               BEGIN and the guard are deferred
//! insert row 1   Run BEGIN                             round trip 1
//!                Run SAVEPOINT doudou_0
//!                Run INSERT, Sync
//! insert row 2   Run RELEASE doudou_0                  round trip 2: the guard moves past row 1,
//!                Run SAVEPOINT doudou_0                then the INSERT gets an ErrorResponse,
//!                Run INSERT, Sync                      which is replayed to sqlx
//!                Run ROLLBACK TO doudou_0, Sync        round trip 3: the caller gets Duplicate
//! commit         Run RELEASE doudou_0                  round trip 4: row 1 is committed
//!                Run COMMIT, Sync
//! ```
//!
//! # Terms
//!
//! | term | meaning |
//! |---|---|
//! | driver | sqlx |
//! | physical connection | one socket and session with its state (`physical`) |
//! | command | an internal statement, deferred until the next round trip (`exchange`) |
//! | work | the main request of a round trip, which follows the commands |
//! | trip | the progress and the results of the latest round trip |
//! | guard | the savepoint `doudou_0`, to which a failed statement is rolled back |
//! | replay | passing server messages to sqlx, so that it builds its own error (`pipeline`) |
//! | description | the parameter and column types that the server reports (`statements`) |
//! | kept | cached on the server as a named prepared statement |
//! | pooler | an external connection pooler, such as PgBouncer; `is_pooled` means behind one |
//! | identity | the server process of a session, needed to cancel its statement (`server`) |
//! | lent | used directly by the application, through `Db::sqlx` |
//! | fence | a query which proves that a lent connection has no unread responses |

// Some fields, imports and variables of the round trip code are used only with the feature
// `pipeline`.
#![cfg_attr(
    not(feature = "pipeline"),
    allow(dead_code, unused_imports, unused_mut, unused_variables)
)]

mod admin;
mod arguments;
mod casts;
mod citus;
mod dialect;
mod errors;
mod exchange;
mod execute;
mod fields;
mod forms;
mod listen;
mod local;
mod merge;
#[cfg(feature = "pipeline")]
mod messages;
mod multiranges;
mod physical;
#[cfg(feature = "pipeline")]
mod pipeline;
mod plain;
mod position;
mod raw_sql;
mod request;
#[cfg(feature = "pipeline")]
mod responses;
mod rows;
mod search;
mod server;
mod server_error;
mod settings;
mod shard_errors;
mod state;
mod statements;
mod stored;
mod syntax;
mod types;
mod wire;

use std::sync::Arc;

use doudou_connect::postgres;
use doudou_connect::topology::refuse_or_warn;

use self::dialect::PostgresDialect;
use self::server::Server;
use crate::driver::Pool;
use crate::driver::remote::Remote;
use crate::error::{Error, Result};
use crate::options::Options;
use crate::sql::Builder;

pub(super) fn offline_builder() -> Builder {
    Builder::new(PostgresDialect { is_citus: false, zone: None }, "")
}

/// Creates the connection pool. It first opens one trial connection, to check that the server is
/// reachable and to learn whether it accepts writes.
pub(super) async fn open(target: &postgres::Options, options: &Options) -> Result<Arc<Pool>> {
    if options.pipeline && !cfg!(feature = "pipeline") {
        let cure = "DB_PIPELINE needs a feature; run `cargo add doudou-rt --features db-pipeline`";
        return Err(Error::Config(cure.into()));
    }

    let mut target = target.clone();
    target.wants_shared_socket = options.pipeline;
    #[cfg(feature = "pipeline")]
    if options.pipeline
        && let Err(reason) = postgres::verify_driver().await
    {
        doudou_text::log!(
            WARN,
            "the PostgreSQL pipeline is off, because sqlx failed its self-test: {reason}; queries \
             use plain sqlx and take more round trips. Remove any `[patch]` of sqlx from \
             Cargo.toml, or set DB_PIPELINE=false"
        );
        target.wants_shared_socket = false;
    }
    target.may_tunnel = options.keepalives;

    let mut first =
        postgres::open(&target).await.map_err(|error| Error::Connection(error.to_string()))?;
    if first.is_balanced && (options.is_replica || !target.wants_replica()) {
        let problem = "Pgpool-II sends reads to standbys, which may miss the latest logouts, events \
                       and rows";
        let way_out = "set its `load_balance_mode = off`, or list the servers in the URL with \
                       `target_session_attrs=read-write`";
        let warning = refuse_or_warn(options.allow_unsafe_topology, problem, way_out);
        first.warnings.push(warning.map_err(|error| Error::Config(error.to_string()))?);
    }
    let session_warnings =
        settings::check(&mut first.connection, &target, options.checks_zone()).await;
    let session_warnings =
        session_warnings.map_err(|error| Error::Connection(postgres::describe(&error)))?;
    for warning in first.warnings.iter().chain(&session_warnings) {
        doudou_text::log!(WARN, "{warning}");
    }

    // An error is returned only after the connection is closed.
    let is_citus = citus::detect(&mut first.connection, options).await;
    physical::close(first.connection, first.shared_socket).await;
    let is_citus = is_citus?;

    let zone = target.zone().filter(|zone| !zone.is_utc());
    let dialect = PostgresDialect { is_citus, zone: zone.clone() };
    let builder = Builder::new(dialect, &options.prefix);
    let mut remote = Remote::new(target.to_string(), builder, !first.is_read_only);
    remote.is_replica = options.is_replica;
    remote.has_peers = target.follows_roles();
    let server = Server::new(remote, target, zone, first.is_pooled, options.wait);
    Ok(Pool::new(Box::new(Arc::new(server)), options.pool_size, options))
}
