//! Settings and facts that belong to the process rather than to one [`Config`].

use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use tracing::Level;

use super::{Config, parse, var};

/// Whether the program has called `Registry::join`, which uses the cluster settings in any mode.
pub(crate) static USES_CLUSTER: AtomicBool = AtomicBool::new(false);

/// Whether the program has created `Sessions`, whose sessions pass every `#[scopes]`.
pub(crate) static USES_SESSIONS: AtomicBool = AtomicBool::new(false);

/// Whether the program has called `Etcd::from_config`.
pub(crate) static USES_ETCD: AtomicBool = AtomicBool::new(false);

/// [`Config::output`] of the last server that started with one.
static OUTPUT: Mutex<PathBuf> = Mutex::new(PathBuf::new());

/// Returns the trimmed value of a variable, unless it is empty.
pub(crate) fn non_empty(name: &str) -> Option<String> {
    var(name).map(|value| value.trim().to_owned()).filter(|value| !value.is_empty())
}

/// Returns the directory for downloads.
pub(crate) fn output() -> PathBuf {
    match non_empty("GDD_OUTPUT") {
        Some(directory) => PathBuf::from(directory),
        None => OUTPUT.lock().unwrap_or_else(PoisonError::into_inner).clone(),
    }
}

impl Config {
    /// Makes the field `output`, if it is set, the process-wide default directory for downloads.
    pub(crate) fn publish_output(&self) {
        if !self.output.as_os_str().is_empty() {
            OUTPUT.lock().unwrap_or_else(PoisonError::into_inner).clone_from(&self.output);
        }
    }

    /// Returns `GDD_MEM_JOIN_WAIT` if it is set. Its field is also zero for an unset variable.
    pub(crate) fn given_join_wait(&self) -> Option<Duration> {
        let is_set = !self.mem_join_wait.is_zero() || non_empty("GDD_MEM_JOIN_WAIT").is_some();
        if is_set { Some(self.mem_join_wait) } else { None }
    }

    /// Whether `GDD_LOG_LEVEL=disabled` applies, which a [`Level`] can't express.
    pub(crate) fn is_log_disabled(&self) -> bool {
        self.log_level == Level::ERROR
            && non_empty("GDD_LOG_LEVEL").is_some_and(|level| parse::is_disabled(&level))
    }
}
