//! The part of the sync's lock that holds across the nodes of a Galera cluster: a leased row.
//!
//! A change of a table stops all writes of the cluster, also those that renew the lease. So a lease
//! doesn't expire by the clock. Waiting runs count the seconds in which they could write and the
//! holder didn't, in the column `behind`.

use std::sync::{Arc, Weak};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use doudou_connect::mysql::{ConnectOptions, error};
use doudou_model::mysql::locks::create_locks;
use sqlx::Connection as _;
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};

use crate::declared::names::LOCKS;
use crate::mysql::session::Connection;
use crate::mysql::sql::string;
use crate::plan::{Error, Holder};

/// The interval of renewals, and of the attempts of a waiting run.
const RENEWAL_INTERVAL: Duration = Duration::from_millis(400);
/// The seconds without a renewal after which another run takes over.
const TAKEOVER_SECONDS: u32 = 15;
/// The time for which a drop waits until the row is gone.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(2);

const NOW: &str = "(TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(3)) DIV 1000)";
const NO_SUCH_TABLE: u16 = 1146;
const DUPLICATE: u16 = 1062;

/// Renews the lease until it is dropped. It has a thread, so that the row is deleted even if the
/// program ends right after the drop.
#[derive(Debug)]
pub(crate) struct Lease {
    /// The node's UUID and the id of the session, with a space between them.
    holder: Arc<String>,
    renewal: Option<(oneshot::Sender<()>, JoinHandle<()>)>,
}

impl Lease {
    /// Returns the means for another session to [`confirm`] the lease while it lasts.
    pub(crate) fn watch(&self) -> Weak<String> {
        Arc::downgrade(&self.holder)
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        if let Some((stop, thread)) = self.renewal.take() {
            drop(stop);
            let _ = thread.join();
        }
    }
}

/// Takes the lease. If it is still held `wait` after `start`, fails with its holder.
///
/// `has_node_lock` says that the session holds `GET_LOCK` on its own `node`. An earlier holder on
/// that node is then known to be gone, so its row is deleted at once.
pub(crate) async fn take(
    connection: &mut Connection,
    node: &str,
    has_node_lock: bool,
    start: Instant,
    wait: Duration,
) -> Result<Lease, Error> {
    let holder = format!("{node} {}", connection.session.id);
    let quoted_holder = string(&holder);
    let on_same_node = string(&format!("{node} %"));
    // Count at most one missed second, delete the row of a holder that is gone, and insert ours.
    // The insert fails as a duplicate while another run has the lease.
    let attempt = format!(
        "UPDATE {LOCKS} SET behind = behind + 1, beat = {NOW} \
         WHERE name = 'sync' AND ABS({NOW} - beat) >= 1000; \
         DELETE FROM {LOCKS} WHERE name = 'sync' \
         AND (behind >= {TAKEOVER_SECONDS} OR {has_node_lock} AND holder LIKE {on_same_node}); \
         INSERT INTO {LOCKS} VALUES ('sync', {quoted_holder}, {NOW}, 0)"
    );

    while let Some(mut failure) = connection.query(attempt.clone()).await.error {
        if error::code(&failure) == Some(NO_SUCH_TABLE) {
            let Some(refusal) = connection.query(create_locks()).await.error else { continue };
            failure = refusal;
        }
        if error::is_lost(&failure) {
            return Err(Error::server("taking the lock", &failure));
        }
        if error::is_refusal(&failure) && error::code(&failure) != Some(DUPLICATE) {
            let cause = error::describe(&failure);
            return Err(Error::LockUnavailable(format!(
                "on Galera it is a row of `{LOCKS}`: {cause}"
            )));
        }
        if start.elapsed() >= wait
            && let Some(holder) = status(connection).await
        {
            return Err(Error::Locked { holder, waited: wait });
        }
        sleep(RENEWAL_INTERVAL).await;
    }

    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|error| Error::LockUnavailable(error.to_string()))?;
    let options = connection.options.clone();
    let (stop, stopped) = oneshot::channel();
    let thread =
        std::thread::spawn(move || runtime.block_on(renew(options, quoted_holder, stopped)));
    Ok(Lease { holder: Arc::new(holder), renewal: Some((stop, thread)) })
}

/// Renews the lease of the quoted `holder` until `stopped` completes, and then deletes its row.
async fn renew(options: ConnectOptions, holder: String, stopped: oneshot::Receiver<()>) {
    let row = format!("WHERE name = 'sync' AND holder = {holder}");
    let mut connection = None;
    let renewing = async {
        loop {
            let renewal = format!("UPDATE {LOCKS} SET behind = 0, beat = {NOW} {row}");
            send(&mut connection, &options, renewal).await;
            sleep(RENEWAL_INTERVAL).await;
        }
    };
    tokio::select! {
        () = renewing => {}
        _ = stopped => {}
    }

    let release = async {
        while !send(&mut connection, &options, format!("DELETE FROM {LOCKS} {row}")).await {
            sleep(RENEWAL_INTERVAL).await;
        }
        if let Some(connection) = connection {
            let _ = connection.into_driver().0.close().await;
        }
    };
    let _ = timeout(RELEASE_TIMEOUT, release).await;
}

/// Runs a statement on the connection in `slot`, which is opened if necessary, and returns whether
/// it succeeded. A failure empties the slot, so that the next statement gets a new connection.
async fn send(slot: &mut Option<Connection>, options: &ConnectOptions, sql: String) -> bool {
    let connection = match slot.take() {
        Some(connection) => Ok(connection),
        None => Connection::open(options).await,
    };
    let Ok(mut connection) = connection else { return false };
    let has_succeeded = connection.query(sql).await.error.is_none();
    if has_succeeded {
        *slot = Some(connection);
    }
    has_succeeded
}

async fn current_holder(connection: &mut Connection) -> Option<String> {
    let query = format!("SELECT holder FROM {LOCKS} WHERE name = 'sync'");
    Some(connection.rows(query).await.first()?.text(0))
}

/// Returns the holder of the lease.
pub(super) async fn status(connection: &mut Connection) -> Option<Holder> {
    let holder = current_holder(connection).await?;
    let (node, session) = holder.split_once(' ')?;
    let host = Some(format!("the Galera node {node}"));
    Some(Holder { connection: session.parse().ok()?, user: None, host })
}

/// Fails if the run had the lease, and has lost it during a pause.
pub(super) async fn confirm(connection: &mut Connection) -> Result<(), String> {
    let Some(own) = connection.lease.upgrade() else { return Ok(()) };
    match current_holder(connection).await {
        Some(holder) if holder == *own => Ok(()),
        _ => Err("the lock was lost, and another run may have taken over; run again".to_owned()),
    }
}
