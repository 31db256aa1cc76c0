//! The advisory lock that serialises runs on one database.

use std::hash::Hasher as _;
use std::time::{Duration, Instant};

use doudou_connect::mysql::error;

use super::cluster_lock::{self, Lease};
use crate::mysql::session::Connection;
use crate::mysql::sql;
use crate::plan::{Error, Holder};

/// Returns the holder of the lock that [`apply`](super::apply()) takes, or `None` if it is free.
///
/// # Errors
/// Fails if the query fails.
pub async fn lock_status(connection: &mut Connection) -> Result<Option<Holder>, Error> {
    match node_holder(connection).await? {
        None if connection.session.node.galera.is_some() => {
            Ok(Box::pin(cluster_lock::status(connection)).await)
        }
        holder => Ok(holder),
    }
}

/// Returns the session that holds the advisory lock on this node.
async fn node_holder(connection: &mut Connection) -> Result<Option<Holder>, Error> {
    let doing = "reading the lock status";
    let name = name(connection);
    let sets = connection
        .query(format!("SELECT IS_USED_LOCK({name}); SHOW PROCESSLIST"))
        .await
        .complete(doing)?;
    let [used, processes] = &*sets else { return Ok(None) };
    let Some(id) = used.first().and_then(|row| row.number(0)) else { return Ok(None) };
    let process = processes.iter().find(|row| row.number(0) == Some(id));
    let cell = |n| process.map(|row| row.text(n)).filter(|text| !text.is_empty());
    Ok(Some(Holder { connection: id, user: cell(1), host: cell(2) }))
}

/// Takes the lock, or fails with its holder after `wait`. On Galera, `GET_LOCK` holds only on one
/// node or is refused, so the lock includes a lease.
pub(crate) async fn lock(
    connection: &mut Connection,
    wait: Duration,
) -> Result<Option<Lease>, Error> {
    // The lock would stay with a session of the proxy's pool, and block all later syncs.
    if connection.is_pooled().await? {
        let admitted = connection.require_own_session().await;
        return match admitted {
            Ok(()) => Ok(None),
            Err(error) => Err(Error::LockUnavailable(error.to_string())),
        };
    }

    let start = Instant::now();
    let taken = lock_node(connection, wait).await;
    let Some(galera) = connection.session.node.galera.clone() else { return taken.map(|()| None) };

    let has_node_lock = match taken {
        Ok(()) => true,
        Err(Error::LockUnavailable(_)) => false,
        Err(error) => return Err(error),
    };
    let lease = cluster_lock::take(connection, &galera.id, has_node_lock, start, wait).await;
    if lease.is_err() {
        unlock(connection).await;
    }
    lease.map(Some)
}

async fn lock_node(connection: &mut Connection, wait: Duration) -> Result<(), Error> {
    let query = format!("SELECT GET_LOCK({}, {})", name(connection), wait.as_secs());
    // The holder may release the lock between the timeout and the status query.
    for _ in 0..3 {
        let answer = connection.query(query.clone()).await;
        match &answer.error {
            Some(error) if error::is_lost(error) => {
                return Err(Error::server("taking the lock", error));
            }
            Some(error) => return Err(Error::LockUnavailable(error::describe(error))),
            None if answer.sets.iter().flatten().any(|row| row.number(0) == Some(1)) => {
                return Ok(());
            }
            None => {}
        }
        if let Some(holder) = node_holder(connection).await? {
            return Err(Error::Locked { holder, waited: wait });
        }
    }
    Err(Error::LockUnavailable("GET_LOCK fails although the lock is free".to_owned()))
}

/// Releases the lock. Errors are ignored: a lost connection releases it too.
pub(super) async fn unlock(connection: &mut Connection) {
    let name = name(connection);
    connection.query(format!("SELECT RELEASE_LOCK({name})")).await;
}

/// Returns the quoted lock name. The database name is hashed (FNV-1a) to fit MySQL's limit of 64
/// characters. The hash must stay the same across versions.
fn name(connection: &Connection) -> String {
    name_for(connection, "doudou-ddl")
}

pub(crate) fn name_for(connection: &Connection, purpose: &str) -> String {
    let database = connection.server().table_key(connection.database());
    let mut hasher = fnv::FnvHasher::default();
    hasher.write(database.as_bytes());
    let hash = hasher.finish();
    sql::string(&format!("{purpose}:{hash:016x}"))
}
