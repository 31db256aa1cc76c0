//! Reports the progress of an index build, or cancels a statement, over a second connection.

use std::convert::Infallible;
use std::time::Duration;

use doudou_connect::postgres;

use crate::plan::Stage;
use crate::postgres::inspect::list;
use crate::postgres::model::Oid;
use crate::postgres::names::string;
use crate::postgres::session::Session;

/// Polls the build on one of `tables` until the future is dropped. A failure ends the reports.
///
/// It needs its own connection: the build would wait for the end of the transaction that holds the
/// advisory lock, if it saw a query of that transaction.
pub(super) async fn watch(
    server: &postgres::Options,
    interval: Option<Duration>,
    tables: &[Oid],
    mut report: impl FnMut(&Stage),
) -> Infallible {
    // The block ends only at a failure, or at once if there is no interval.
    let poll = async {
        let interval = interval?;
        tokio::time::sleep(interval).await;
        let mut session = open(server).await?;
        let query = format!(
            "SELECT phase, coalesce(tuples_done::float8 / nullif(tuples_total, 0),
               blocks_done::float8 / nullif(blocks_total, 0)) AS fraction
             FROM pg_stat_progress_create_index WHERE datname = current_database() AND relid IN {}",
            list(tables)
        );
        loop {
            if let Some(row) = session.query(&query).await.ok()?.first() {
                let name = row.text("phase").to_owned();
                let fraction = row.text("fraction").parse().ok();
                report(&Stage { name, fraction, remaining: None });
            }
            tokio::time::sleep(interval).await;
        }
    };
    let _: Option<Infallible> = poll.await;
    std::future::pending().await
}

/// Cancels the account's session that runs `sql`. Behind a pooler, only the text identifies it, of
/// which the server keeps about 100 bytes at least. If this fails, `lock-status` still names it.
pub(super) async fn cancel(server: &postgres::Options, sql: &str) {
    let Some(mut session) = open(server).await else { return };
    let query = format!(
        "SELECT pg_cancel_backend(pid) FROM pg_stat_activity, (SELECT {}::text) AS own (sql)
         WHERE datname = current_database() AND usename = session_user AND state = 'active'
           AND (query = sql OR octet_length(query) > 95 AND starts_with(sql, query))",
        string(sql)
    );
    let _ = session.query(&query).await;
}

async fn open(server: &postgres::Options) -> Option<Session> {
    let opened = postgres::open(server).await.ok()?;
    Some(Session {
        connection: opened.connection,
        version: opened.version / 10_000,
        is_balanced: opened.is_balanced,
        is_citus: false,
    })
}
