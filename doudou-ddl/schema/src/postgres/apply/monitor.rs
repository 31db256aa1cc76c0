//! Reports the progress of an index build.

use std::convert::Infallible;
use std::time::Duration;

use doudou_connect::postgres;

use crate::plan::Stage;
use crate::postgres::inspect::list;
use crate::postgres::model::Oid;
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
    let poll = async {
        let interval = interval?;
        tokio::time::sleep(interval).await;
        let opened = postgres::open(server).await.ok()?;
        let mut session = Session {
            connection: opened.connection,
            version: opened.version / 10_000,
            is_balanced: opened.is_balanced,
            is_citus: false,
        };
        let query = format!(
            "SELECT phase, coalesce(tuples_done::float8 / nullif(tuples_total, 0),
               blocks_done::float8 / nullif(blocks_total, 0)) AS fraction
             FROM pg_stat_progress_create_index WHERE datname = current_database() AND relid IN {}",
            list(tables)
        );
        loop {
            if let Some(row) = session.query(&query).await.ok()?.first() {
                let (name, fraction) =
                    (row.text("phase").to_owned(), row.text("fraction").parse().ok());
                report(&Stage { name, fraction, remaining: None });
            }
            tokio::time::sleep(interval).await;
        }
    };
    let _: Option<Infallible> = poll.await;
    std::future::pending().await
}
