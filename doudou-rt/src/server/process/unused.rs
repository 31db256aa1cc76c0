//! Finds the settings that have no effect on a server.

use std::sync::atomic::Ordering::Relaxed;

use tracing::Level;

use crate::Config;
use crate::body::tee::BODIES;
use crate::config::process::{USES_CLUSTER, USES_ETCD};
use crate::config::{self, Mode};
use crate::layer::Defaults;
use crate::server::pipeline::ACCESS;

/// The parts of a server that the settings depend on.
#[derive(Clone, Copy, Default)]
pub(crate) struct Usage {
    pub(crate) defaults: Defaults,
    pub(crate) has_registry: bool,
    /// Whether `Server::announce` was called.
    pub(crate) is_announced: bool,
    pub(crate) has_checks: bool,
    pub(crate) has_tools: bool,
    pub(crate) has_fallback: bool,
    pub(crate) serves_health: bool,
}

/// Returns a warning for each setting that differs from its default and has no effect.
pub(crate) fn warnings(config: &Config, usage: Usage) -> impl Iterator<Item = String> {
    config::changed_variables(config).filter_map(move |name| {
        let short = name.strip_prefix("GDD_")?;
        let reason = server_reason(short, config, usage)
            .or_else(|| cluster_reason(short, config, usage))
            .or_else(|| etcd_reason(short, config))?;
        Some(format!("{name} has no effect{reason}"))
    })
}

/// Returns why a setting of the server has no effect, worded to follow "has no effect". `name` is
/// that of the variable, without `GDD_`.
fn server_reason(name: &str, config: &Config, usage: Usage) -> Option<&'static str> {
    const STEP_IS_OFF: &str = ": `Server::bare` or `Server::defaults` turns its step off";
    Some(match name {
        "BANNER_TEXT" if !config.banner => " with GDD_BANNER=off",
        "ACCESS_LOG" | "LOG_BODIES" if !usage.defaults.access_log => STEP_IS_OFF,
        "TRUSTED_PROXIES" if !usage.defaults.forwarded => STEP_IS_OFF,
        "METRICS_BUCKETS" if !usage.defaults.metrics => STEP_IS_OFF,
        "ACCESS_LOG" if !tracing::enabled!(target: ACCESS, Level::INFO) => {
            " without GDD_LOG_LEVEL=info, or a log filter with doudou_rt::access=info"
        }
        "LOG_BODIES" if !tracing::enabled!(target: BODIES, Level::DEBUG) => {
            " without GDD_LOG_LEVEL=debug, or a log filter with doudou_rt::bodies=debug"
        }
        "MANAGE_PORT" if !config.manage_enable && usage.serves_health => {
            " without GDD_MANAGE_ENABLE=on; the health checks are on the service's port"
        }
        "MANAGE_PORT" | "MANAGE_USER" | "MANAGE_PASS" | "METRICS_BUCKETS"
            if !config.manage_enable =>
        {
            " without GDD_MANAGE_ENABLE=on"
        }
        "MCP_URL" | "MCP_LIMIT" if !usage.has_tools => ": no method has `#[tool]`",
        "READY_TIMEOUT" if !usage.has_checks => ": the program adds no `Server::ready_check`",
        "READY_TIMEOUT" | "MEM_JOIN_WAIT" if !usage.serves_health && !config.manage_enable => {
            " with GDD_HEALTH_ENABLE=off"
        }
        _ => return None,
    })
}

/// Like [`server_reason`], for the settings of the cluster.
fn cluster_reason(name: &str, config: &Config, usage: Usage) -> Option<&'static str> {
    const STANDALONE: &str = ": with GDD_MODE=mono there is no cluster";
    let gossips = config.mode == Mode::Micro || USES_CLUSTER.load(Relaxed);
    // A standalone server publishes its record to its registry, and through that to external ones.
    let has_record = gossips || usage.has_registry;
    let sets_all_timings = config.mem_probe_interval.is_some()
        && config.mem_probe_timeout.is_some()
        && config.mem_suspicion_mult.is_some()
        && config.mem_gossip_nodes.is_some()
        && config.mem_gossip_interval.is_some()
        && config.mem_tcp_timeout.is_some();
    let has_seeds = !config.mem_seed.is_empty() || !config.mem_snapshot.as_os_str().is_empty();
    match name {
        "SERVICE_NAME" | "REGISTER_AS" if config.manage_enable => None,
        "WEIGHT" if config.mem_weight.is_some() => Some(": GDD_MEM_WEIGHT overrides it"),
        "SERVICE_NAME" | "REGISTER_AS" | "PUBLISHED_PORTS" | "WEIGHT" | "MEM_WEIGHT"
        | "MEM_NAME" | "MEM_HOST" | "MEM_ZONE" => {
            if has_record {
                None
            } else {
                Some(STANDALONE)
            }
        }
        "MEM_CLUSTER" if USES_ETCD.load(Relaxed) => None,
        "MEM_CLUSTER" | "MEM_DRAIN" | "MEM_JOIN_WAIT" if usage.is_announced => None,
        _ if name.starts_with("MEM_") && !gossips => Some(STANDALONE),
        "MEM_UNENCRYPTED" if !config.mem_secret_key.expose().is_empty() => {
            Some(" with GDD_MEM_SECRET_KEY")
        }
        "MEM_JOIN_WAIT" if config.mode == Mode::Mono => Some(" without GDD_MODE=micro"),
        "MEM_JOIN_WAIT" if !has_seeds => Some(" without GDD_MEM_SEED or GDD_MEM_SNAPSHOT"),
        "MEM_PROFILE" if sets_all_timings => Some(": all of its timings are set separately"),
        _ => None,
    }
}

/// Like [`server_reason`], for the settings of etcd.
fn etcd_reason(name: &str, config: &Config) -> Option<&'static str> {
    match name.strip_prefix("ETCD_")? {
        _ if cfg!(not(feature = "etcd")) => Some(" without the feature `etcd` of doudou-rt"),
        _ if config.etcd_endpoints.is_empty() => Some(" without GDD_ETCD_ENDPOINTS"),
        "PASS" if config.etcd_user.is_empty() => Some(" without GDD_ETCD_USER"),
        _ if !USES_ETCD.load(Relaxed) => Some(" until the program calls `Etcd::from_config`"),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exactly_the_unused_settings_are_reported() {
        let plain = Usage { serves_health: true, ..Usage::default() };
        let full = Usage { has_registry: true, has_checks: true, ..plain };
        let bare = Usage { defaults: Defaults::NOTHING, ..plain };
        let record = "SERVICE_NAME=a WEIGHT=5 MEM_NAME=n MEM_HOST=::1 MEM_ZONE=z";
        let pages = "MANAGE_USER=a MANAGE_PASS=b MANAGE_PORT=1 METRICS_BUCKETS=1";
        let timings = "MODE=micro MEM_PROBE_INTERVAL=2 MEM_PROBE_TIMEOUT=1 MEM_SUSPICION_MULT=1 \
                       MEM_GOSSIP_NODES=1 MEM_GOSSIP_INTERVAL=1 MEM_TCP_TIMEOUT=1";
        for (usage, used, unused) in [
            (plain, "", record),
            (full, record, "MEM_SEED=a MEM_PORT=1"),
            (
                Usage { is_announced: true, ..full },
                "MEM_CLUSTER=a MEM_DRAIN=9 MEM_JOIN_WAIT=1",
                "MEM_SEED=a",
            ),
            (plain, "", pages),
            (plain, "", "REGISTER_AS=a MCP_LIMIT=2MiB PUBLISHED_PORTS=1:2 ETCD_FORMAT=go-doudou"),
            (plain, &format!("MANAGE_ENABLE=on SERVICE_NAME=a {pages}"), ""),
            (plain, "BANNER=off TRUSTED_PROXIES=::1", "BANNER_TEXT=a READY_TIMEOUT=2"),
            (full, "BANNER_TEXT=a READY_TIMEOUT=2", "ETCD_PASS=a ETCD_LEASE=9"),
            (Usage { serves_health: false, ..full }, "", "READY_TIMEOUT=2"),
            (bare, "MANAGE_ENABLE=on", "ACCESS_LOG=on TRUSTED_PROXIES=::1 METRICS_BUCKETS=1"),
            (plain, "MODE=micro MEM_WEIGHT=2 MEM_PROFILE=wan", "WEIGHT=3 MEM_JOIN_WAIT=1"),
            (plain, "MODE=micro MEM_SEED=a MEM_JOIN_WAIT=1", ""),
            (plain, timings, "MEM_PROFILE=wan"),
        ] {
            let config = Config::from_lookup(|name| {
                let mut all = used.split(' ').chain(unused.split(' '));
                all.find_map(|assignment| {
                    Some(assignment.strip_prefix(&name[4..])?.strip_prefix('=')?.to_owned())
                })
            });
            let found: Vec<_> = warnings(&config.unwrap(), usage).collect();
            let names = found.iter().map(|warning| warning[4..].split(' ').next());
            let expected = unused.split_whitespace().map(|assignment| assignment.split('=').next());
            assert!(names.eq(expected), "{used}: {found:?}");
        }
    }
}
