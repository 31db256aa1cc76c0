//! The advisory lock that serialises the runs on one database.
//!
//! It belongs to a transaction, so it holds behind a pooler too. It is polled, because a session
//! that waits for it has a snapshot, for which the holder's concurrent index build would wait.
//! A plan of several transactions keeps that transaction idle, and works on a second connection.

use std::time::{Duration, Instant};

use crate::plan::{Error, Holder};
use crate::postgres::session::{Fault, Session};

/// The two keys of the lock: "doud" and "-ddl" in ASCII. They must stay the same across versions.
const KEYS: (i32, i32) = (0x646f_7564, 0x2d64_646c);

const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Begins a transaction that holds the lock.
pub(crate) async fn begin(session: &mut Session, wait: Duration) -> Result<(), Error> {
    let failed = |fault: Fault| fault.during("taking the advisory lock");
    let start = Instant::now();
    let query = format!("SELECT pg_try_advisory_xact_lock{KEYS:?}");
    loop {
        session.begin("READ COMMITTED").await.map_err(failed)?;
        if session.value(&query).await.map_err(failed)? == "t" {
            return Ok(());
        }
        session.query("ROLLBACK").await.map_err(failed)?;
        if start.elapsed() >= wait
            && let Some(holder) = holder(session).await.map_err(failed)?
        {
            return Err(Error::Locked { holder, waited: wait });
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

pub(crate) async fn holder(session: &mut Session) -> Result<Option<Holder>, Fault> {
    let query = format!(
        "SELECT pid, usename, host(client_addr) || ':' || client_port AS host
         FROM pg_locks LEFT JOIN pg_stat_activity USING (pid)
         WHERE locktype = 'advisory' AND granted AND objsubid = 2 AND (classid, objid) = {KEYS:?}
           AND database = (SELECT oid FROM pg_database WHERE datname = current_database())"
    );
    Ok(session.query(&query).await?.first().map(|row| Holder {
        connection: row.number("pid"),
        user: row.optional("usename").map(str::to_owned),
        host: row.optional("host").map(str::to_owned),
    }))
}
