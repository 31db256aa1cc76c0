//! Refuses a node that strangers could join, or that its peers couldn't reach.

use std::net::IpAddr;

use doudou_cluster::TARGET;
use doudou_cluster::node::NodeConfig;

use crate::Config;
use crate::config::ConfigError;

/// Fails outside development if other machines can reach a node that has no key.
pub(super) fn require_key(config: &Config, node: &NodeConfig) -> Result<(), ConfigError> {
    if !node.settings.keys.is_empty() || node.ip.is_loopback() || config.mem_unencrypted {
        return Ok(());
    }
    if !config.is_development() {
        return Err(ConfigError::MissingGossipKey);
    }
    doudou_text::log!(target: TARGET, WARN, "gossip is not encrypted: {}", ConfigError::MissingGossipKey);
    Ok(())
}

/// Fails if the advertised host or one of `seeds` isn't a loopback address. It is for a node that
/// listens on loopback only because it is a debug build.
pub(super) fn require_one_machine(config: &Config, seeds: &[String]) -> Result<(), ConfigError> {
    let seeds = seeds.iter().map(|seed| ("GDD_MEM_SEED", seed));
    for (name, host) in seeds.chain([("GDD_MEM_HOST", &config.mem_host)]) {
        if !host.is_empty() && !is_loopback(host) {
            return Err(ConfigError::OnlyLoopback { name, host: host.clone() });
        }
    }
    Ok(())
}

/// Whether a host with an optional port is a loopback address, or a name for one (RFC 6761).
fn is_loopback(address: &str) -> bool {
    let host = match address.rsplit_once(':') {
        Some((host, _)) if address.parse::<IpAddr>().is_err() && !address.ends_with(']') => host,
        _ => address,
    };
    match host.trim_matches(['[', ']']).parse::<IpAddr>() {
        Ok(ip) => ip.is_loopback(),
        Err(_) => {
            host.rsplit('.').next().is_some_and(|last| last.eq_ignore_ascii_case("localhost"))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loopback_is_recognised_in_every_form_of_a_seed() {
        for host in
            ["localhost", "a.Localhost:1", "127.0.0.2", "127.0.0.1:1", "::1", "[::1]", "[::1]:1"]
        {
            assert!(is_loopback(host), "{host}");
        }
        for host in
            ["node-1", "localhost.example:1", "10.0.0.1:1", "fd00::1", "[fd00::1]:1", ".svc"]
        {
            assert!(!is_loopback(host), "{host}");
        }
    }
}
