//! Settings and facts that belong to the process rather than to one [`Config`].

use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use tracing::Level;

use super::{Config, ConfigError, parse, var};

/// Whether the program has called `Registry::join`, which uses the cluster settings in any mode.
pub(crate) static USES_CLUSTER: AtomicBool = AtomicBool::new(false);

/// Whether the program has created `Sessions`, whose sessions pass every `#[scopes]`.
pub(crate) static USES_SESSIONS: AtomicBool = AtomicBool::new(false);

/// Whether the program has called `Etcd::from_config`.
pub(crate) static USES_ETCD: AtomicBool = AtomicBool::new(false);

/// [`Config::output`] of the last server that started with one.
static OUTPUT: Mutex<PathBuf> = Mutex::new(PathBuf::new());

/// The zone that clients prefer, from the last node that started with [`Config::prefer_zone`] set.
static ZONE: Mutex<Option<String>> = Mutex::new(None);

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

/// Returns the value of a variable that is a switch; `None` if it is unset or invalid.
pub(crate) fn switch(name: &str) -> Option<bool> {
    parse::switch(&non_empty(name)?)
}

/// Returns the zone that [`Config::publish_zone`] has published. An empty one means no preference.
#[cfg(feature = "client")]
pub(crate) fn published_zone() -> Option<String> {
    ZONE.lock().unwrap_or_else(PoisonError::into_inner).clone()
}

impl Config {
    /// Whether the profile is one for development. Without a profile, a debug build is.
    pub(crate) fn is_development(&self) -> bool {
        doudou_text::dotenv::is_development(&self.env)
    }

    /// Whether only this machine may connect, which is the default of a debug build in development.
    /// A release build may be an image with `GDD_ENV=test`, which must be reachable.
    pub(crate) fn is_local_only(&self) -> bool {
        self.host.is_empty() && cfg!(debug_assertions) && self.is_development()
    }

    /// Makes the field `prefer_zone`, if it is set, apply to the clients of the process.
    pub(crate) fn publish_zone(&self) {
        let Some(is_preferred) = self.prefer_zone else { return };
        let zone = if is_preferred { self.mem_zone.clone() } else { String::new() };
        *ZONE.lock().unwrap_or_else(PoisonError::into_inner) = Some(zone);
    }

    /// Returns whether a server records requests. An embedded one does so only if `record` is on.
    ///
    /// Fails if it would record by default although `GDD_RECORD` is off, because records hold
    /// users' data.
    pub(crate) fn records(&self, owns_process: bool) -> Result<bool, ConfigError> {
        if let Some(records) = self.record {
            return Ok(records);
        }
        let records = owns_process && self.manage_enable && self.is_development();
        if records && switch("GDD_RECORD") == Some(false) {
            return Err(ConfigError::Ignored { name: "GDD_RECORD" });
        }
        Ok(records)
    }

    /// Fails if `GDD_REGISTER_AS` is set and its field isn't. A server that was meant to stay apart
    /// would then get the calls for its usual names.
    pub(crate) fn check_registered_name(&self) -> Result<(), ConfigError> {
        let name = "GDD_REGISTER_AS";
        if self.register_as.is_none() && non_empty(name).is_some() {
            return Err(ConfigError::Ignored { name });
        }
        Ok(())
    }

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
