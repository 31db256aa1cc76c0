//! Converts the `GDD_MEM_*` settings into a node configuration.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::time::Duration;

use doudou_cluster::TARGET;
use doudou_cluster::node::{Advertised, NodeConfig, initial_ip};
use doudou_cluster::syntax::is_host_name;
use doudou_cluster::{AddressFilter, OnConflict, Seed, Settings, Timing};

use super::reach;
use crate::Config;
use crate::config::process::non_empty;
use crate::config::{ConfigError, MemProfile, Mode, WrongValue, host_name, secret_keys};

/// The longest name of a node, in bytes.
const NAME: usize = 63;

/// Builds the node configuration. `service` is the address that the services listen on, if any.
pub(crate) fn node_config(
    config: &Config,
    service: Option<IpAddr>,
) -> Result<NodeConfig, ConfigError> {
    config.check_cluster()?;
    let gossips = config.mode == Mode::Micro;
    let is_local_by_default = config.is_local_only() && service.is_some_and(|ip| ip.is_loopback());
    if is_local_by_default {
        reach::require_one_machine(config, if gossips { &config.mem_seed } else { &[] })?;
    }
    let allows_ipv6 = service.is_none_or(|ip| ip.is_ipv6());
    let service = service.filter(|ip| !ip.is_unspecified());
    let advertised = advertised_host(config, service)?;
    let settings = settings(config);

    let fallback = match (&advertised, service) {
        (&Advertised::Address(ip), _) | (_, Some(ip)) => ip,
        _ => initial_ip(&settings, allows_ipv6).unwrap_or(Ipv4Addr::LOCALHOST.into()),
    };
    // Without a network, the IP version is not known yet. Windows has no dual stack by default.
    let needs_ipv6 = fallback.is_ipv6() || (fallback.is_loopback() && allows_ipv6 && cfg!(unix));
    let listen_ip = match (&advertised, service) {
        (Advertised::Automatic, _) if !needs_ipv6 => Ipv4Addr::UNSPECIFIED.into(),
        (Advertised::Address(ip), _) if ip.is_loopback() => *ip,
        (Advertised::Name(_), Some(service)) => service,
        (_, Some(service)) if config.mem_host.is_empty() => service,
        (Advertised::Address(IpAddr::V4(_)), _) => Ipv4Addr::UNSPECIFIED.into(),
        // A dual-stack socket also accepts IPv4.
        _ => Ipv6Addr::UNSPECIFIED.into(),
    };

    if matches!(config.mem_host.parse(), Ok(IpAddr::V6(ip)) if ip.is_unicast_link_local()) {
        doudou_text::log!(
            target: TARGET, WARN,
            "GDD_MEM_HOST is a link-local address, which other nodes can't reach without a zone; \
             set another address, or leave it empty"
        );
    }
    let node = NodeConfig {
        settings,
        advertised,
        fallback,
        ip: listen_ip,
        port: config.mem_port,
        expects_joins: !listen_ip.is_loopback()
            || is_local_by_default && config.mem_host.is_empty(),
        published_port: None,
        weight_interval: weight_interval(config),
        snapshot: Some(config.mem_snapshot.clone()).filter(|path| !path.as_os_str().is_empty()),
        is_quiet: config.mem_log_disable,
    };
    if gossips {
        reach::require_key(config, &node)?;
    }
    Ok(node)
}

/// Returns the host to advertise: `GDD_MEM_HOST`, or else the address of the services.
fn advertised_host(config: &Config, service: Option<IpAddr>) -> Result<Advertised, ConfigError> {
    let host = config.mem_host.as_str();
    if host.is_empty() {
        return Ok(service.map_or(Advertised::Automatic, Advertised::Address));
    }
    if let Ok(ip) = host.parse() {
        return Ok(Advertised::Address(ip));
    }
    let name =
        if host.starts_with('.') { format!("{}{host}", host_name()) } else { host.to_owned() };
    if !is_host_name(&name) {
        return Err(ConfigError::Values(vec![WrongValue::of("GDD_MEM_HOST", &name)]));
    }
    Ok(Advertised::Name(name))
}

/// Returns the interval at which the weight is computed, or `None` if the weight is fixed.
fn weight_interval(config: &Config) -> Option<Duration> {
    if config.mem_weight_interval.is_zero() {
        return None;
    }
    if weight(config) != 0 {
        doudou_text::log!(
            target: TARGET, WARN,
            "GDD_MEM_WEIGHT_INTERVAL has no effect: the weight is computed only if GDD_WEIGHT is 0"
        );
        return None;
    }
    Some(config.mem_weight_interval)
}

/// Returns the configured weight.
pub(crate) fn weight(config: &Config) -> u32 {
    config.mem_weight.unwrap_or(config.weight)
}

/// Builds the protocol settings from an already validated configuration.
fn settings(config: &Config) -> Settings {
    let has_default_name = config.mem_name.is_empty();
    let name =
        if has_default_name { cut(&host_name(), NAME).to_owned() } else { config.mem_name.clone() };
    // All nodes of a machine start with the same default name.
    let on_conflict = if has_default_name && non_empty("GDD_MEM_ON_CONFLICT").is_none() {
        OnConflict::Suffix
    } else {
        config.mem_on_conflict
    };
    let gossip = secret_keys(config.mem_secret_key.expose()).expect("the keys have been checked");
    let networks = config.mem_cidrs_allowed.clone();
    Settings {
        name: name.into(),
        has_default_name,
        cluster: config.mem_cluster.clone(),
        keys: gossip.keys,
        plaintext: gossip.plaintext,
        allowed: AddressFilter::new(move |ip| {
            networks.is_empty() || networks.iter().any(|network| network.contains(ip))
        }),
        seeds: seeds(config),
        on_conflict,
        timing: timing(config),
        datagram: usize::try_from(config.mem_udp_buffer).unwrap_or(usize::MAX),
        max_members: config.mem_max_members as usize,
    }
}

/// Returns the hosts used to choose the advertised address: the gossip seeds, or the etcd endpoints
/// for a standalone node.
fn seeds(config: &Config) -> Vec<Seed> {
    let hosts = if config.mode == Mode::Mono { &config.etcd_endpoints } else { &config.mem_seed };
    hosts.iter().filter_map(|text| parse_seed(text)).collect()
}

/// Parses a host with an optional port. It skips the scheme that an etcd endpoint may have.
fn parse_seed(text: &str) -> Option<Seed> {
    let host = text.trim_end_matches('/').rsplit('/').next()?;
    host.parse().ok()
}

fn timing(config: &Config) -> Timing {
    let of_profile = match config.mem_profile {
        MemProfile::Lan => Timing::LAN,
        MemProfile::Wan => Timing::WAN,
    };
    let probe_interval = config.mem_probe_interval.unwrap_or(of_profile.probe_interval);
    let mut probe_timeout = config.mem_probe_timeout.unwrap_or(of_profile.probe_timeout);
    if probe_timeout >= probe_interval {
        let shortened = probe_interval / 2;
        if config.mem_probe_timeout.is_some() {
            doudou_text::log!(
                target: TARGET, WARN,
                "GDD_MEM_PROBE_TIMEOUT is {probe_timeout:?}, which isn't below \
                 GDD_MEM_PROBE_INTERVAL; using {shortened:?}"
            );
        }
        probe_timeout = shortened;
    }
    Timing {
        probe_interval,
        probe_timeout,
        indirect_checks: config.mem_indirect_checks as usize,
        suspicion_mult: config.mem_suspicion_mult.unwrap_or(of_profile.suspicion_mult),
        retransmit_mult: config.mem_retransmit_mult,
        gossip_nodes: config
            .mem_gossip_nodes
            .map_or(of_profile.gossip_nodes, |nodes| nodes as usize),
        gossip_interval: config.mem_gossip_interval.unwrap_or(of_profile.gossip_interval),
        sync_interval: config.mem_sync_interval,
        dead_timeout: config.mem_dead_timeout,
        reclaim_timeout: config.mem_reclaim_timeout,
        tcp_timeout: config.mem_tcp_timeout.unwrap_or(of_profile.tcp_timeout),
        drain: config.mem_drain,
    }
}

/// Truncates `text` to at most `length` bytes at a character boundary.
fn cut(text: &str, length: usize) -> &str {
    text.get(..text.floor_char_boundary(length)).unwrap_or(text)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn node(mem_host: &str, service: Option<&str>) -> (Advertised, IpAddr) {
        let host = service.unwrap_or_default().to_owned();
        let config = Config { host, mem_host: mem_host.to_owned(), ..Config::default() };
        let node = node_config(&config, service.map(|ip| ip.parse().unwrap())).unwrap();
        (node.advertised, node.ip)
    }

    #[test]
    fn the_bind_address_follows_the_advertised_and_service_hosts() {
        let at = |ip: &str| Advertised::Address(ip.parse().unwrap());
        let ip = |ip: &str| ip.parse::<IpAddr>().unwrap();
        for (mem_host, service, advertised, listens) in [
            ("127.0.0.3", None, at("127.0.0.3"), ip("127.0.0.3")),
            ("127.0.0.3", Some("0.0.0.0"), at("127.0.0.3"), ip("127.0.0.3")),
            ("", Some("127.0.0.1"), at("127.0.0.1"), ip("127.0.0.1")),
            ("", Some("10.0.0.1"), at("10.0.0.1"), ip("10.0.0.1")),
            ("10.0.0.1", Some("127.0.0.1"), at("10.0.0.1"), ip("0.0.0.0")),
            ("10.0.0.1", Some("172.17.0.2"), at("10.0.0.1"), ip("0.0.0.0")),
            ("2001:db8::1", Some("::"), at("2001:db8::1"), ip("::")),
            ("node-1", Some("::"), Advertised::Name("node-1".to_owned()), ip("::")),
            ("node-1", Some("127.0.0.1"), Advertised::Name("node-1".to_owned()), ip("127.0.0.1")),
        ] {
            assert_eq!(node(mem_host, service), (advertised, listens), "{mem_host} {service:?}");
        }
        assert_eq!(node("", Some("0.0.0.0")), (Advertised::Automatic, ip("0.0.0.0")));
    }

    #[test]
    fn a_leading_dot_prepends_the_host_name() {
        let name = format!("{}.nodes.svc", host_name());
        assert_eq!(node(".nodes.svc", None).0, Advertised::Name(name));
    }

    #[test]
    fn the_profile_gives_the_times_that_are_not_set() {
        let lan = timing(&Config::default());
        assert_eq!(lan, Timing::LAN);
        let wan = Config { mem_profile: MemProfile::Wan, ..Config::default() };
        assert_eq!(timing(&wan), Timing::WAN);
        let own = Config {
            mem_probe_interval: Some(Duration::from_millis(200)),
            mem_suspicion_mult: Some(2),
            mem_gossip_nodes: Some(7),
            mem_gossip_interval: Some(Duration::from_millis(50)),
            mem_tcp_timeout: Some(Duration::from_secs(1)),
            ..wan
        };
        assert_eq!(
            timing(&own),
            Timing {
                probe_interval: Duration::from_millis(200),
                // The profile's timeout would exceed the interval.
                probe_timeout: Duration::from_millis(100),
                suspicion_mult: 2,
                gossip_nodes: 7,
                gossip_interval: Duration::from_millis(50),
                tcp_timeout: Duration::from_secs(1),
                ..Timing::WAN
            }
        );
        for profile in [MemProfile::Lan, MemProfile::Wan] {
            let timing = timing(&Config { mem_profile: profile, ..Config::default() });
            let seconds = [timing.dead_timeout, timing.sync_interval, timing.reclaim_timeout];
            assert_eq!(seconds.map(|duration| duration.as_secs()), [30, 5, 3]);
        }
    }

    #[test]
    fn the_name_of_the_host_is_cut_where_a_character_ends() {
        assert_eq!(cut("größe", 3), "gr");
        assert_eq!(cut("größe", 9), "größe");
        let node = node_config(&Config::default(), None).unwrap();
        assert!((1..=NAME).contains(&node.settings.name.len()));
    }

    #[test]
    fn the_older_name_of_the_weight_wins() {
        let config = Config { weight: 3, ..Config::default() };
        assert_eq!(weight(&config), 3);
        assert_eq!(weight(&Config { mem_weight: Some(5), ..config }), 5);
    }

    #[test]
    fn a_weight_is_computed_only_when_it_is_0_and_there_is_an_interval() {
        let second = Duration::from_secs(1);
        for (weight, interval, expected) in
            [(0, second, Some(second)), (1, second, None), (0, Duration::ZERO, None)]
        {
            let config = Config { weight, mem_weight_interval: interval, ..Config::default() };
            assert_eq!(node_config(&config, None).unwrap().weight_interval, expected);
        }
    }
}
