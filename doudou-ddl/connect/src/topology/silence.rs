//! Remembers the hosts that gave no answer, so that each costs a process only one wait.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// The shortest wait that counts as silence. The caller's limit may be below `connect_timeout`.
const NO_ANSWER_THRESHOLD: Duration = Duration::from_millis(800);
/// The interval at which a silent host is probed.
const PROBE_INTERVAL: Duration = Duration::from_secs(30);

/// Returns the silent hosts, each with the time of its last attempt.
fn silent() -> MutexGuard<'static, BTreeMap<String, Instant>> {
    static SILENT: Mutex<BTreeMap<String, Instant>> = Mutex::new(BTreeMap::new());
    SILENT.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns the time of the last attempt at a host, if that got no answer.
pub(super) fn since(host: &str) -> Option<Instant> {
    silent().get(host).copied()
}

/// Returns whether the caller should probe a silent host now.
pub(super) fn claim_probe(host: &str) -> bool {
    let mut hosts = silent();
    let due = hosts.get_mut(host).filter(|since| since.elapsed() > PROBE_INTERVAL);
    due.map(|since| *since = Instant::now()).is_some()
}

/// Runs a login. The host counts as silent if that fails or is dropped after a long wait.
pub(super) async fn watch<T, E>(
    host: String,
    login: impl Future<Output = Result<T, E>>,
) -> Result<T, E> {
    let mut wait = Wait { host, start: Some(Instant::now()) };
    let answer = login.await;
    wait.start.take_if(|start| answer.is_ok() || start.elapsed() < NO_ANSWER_THRESHOLD);
    answer
}

struct Wait {
    host: String,
    /// `None` once the host has answered.
    start: Option<Instant>,
}

impl Drop for Wait {
    fn drop(&mut self) {
        match self.start {
            None => _ = silent().remove(&self.host),
            Some(start) if start.elapsed() < NO_ANSWER_THRESHOLD => {}
            Some(_) => _ = silent().insert(std::mem::take(&mut self.host), Instant::now()),
        }
    }
}
