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
    match hosts.get_mut(host) {
        Some(last_attempt) if last_attempt.elapsed() > PROBE_INTERVAL => {
            // The new time keeps other callers from probing it too.
            *last_attempt = Instant::now();
            true
        }
        _ => false,
    }
}

/// Runs a login. The host counts as silent if that fails or is dropped after a long wait.
pub(super) async fn watch<T, E>(
    host: String,
    login: impl Future<Output = Result<T, E>>,
) -> Result<T, E> {
    let mut wait = Wait { host, start: Instant::now(), has_answer: false };
    let result = login.await;
    wait.finish(result.is_ok());
    result
}

/// The wait for a login. It records the outcome when it is dropped, so that a cancelled login
/// counts too.
struct Wait {
    host: String,
    start: Instant,
    has_answer: bool,
}

impl Wait {
    /// Notes that the login has ended. A quick failure, such as a refusal, is an answer too.
    fn finish(&mut self, has_succeeded: bool) {
        self.has_answer = has_succeeded || self.start.elapsed() < NO_ANSWER_THRESHOLD;
    }
}

impl Drop for Wait {
    fn drop(&mut self) {
        // A login that is cancelled early shows nothing about its host, and matches neither case.
        if self.has_answer {
            silent().remove(&self.host);
        } else if self.start.elapsed() >= NO_ANSWER_THRESHOLD {
            silent().insert(std::mem::take(&mut self.host), Instant::now());
        }
    }
}
