//! The lock of a sync that takes several transactions. It is on a file beside the database, because
//! SQLite's own lock would stop all writers.

use std::fs::{File, TryLockError};
use std::time::{Duration, Instant};

use crate::plan::{Error, Holder};

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Locks `<database>-lock`, which is created if necessary and never removed.
pub(crate) async fn lock(database: &str, wait: Duration) -> Result<File, Error> {
    let path = format!("{database}-lock");
    let start = Instant::now();
    let failed = |error| Error::LockUnavailable(format!("{path}: {error}"));
    // Windows can't lock a file that is open only for appending.
    let file = File::options().create(true).read(true).append(true).open(&path).map_err(failed)?;
    loop {
        match file.try_lock() {
            Ok(()) => return Ok(file),
            Err(TryLockError::Error(error)) => return Err(failed(error)),
            Err(TryLockError::WouldBlock) if start.elapsed() >= wait => {
                let holder = Holder { connection: 0, user: None, host: None };
                return Err(Error::Locked { holder, waited: wait });
            }
            Err(TryLockError::WouldBlock) => tokio::time::sleep(POLL_INTERVAL).await,
        }
    }
}
