//! Keeps the advertised address and host name of a node current.
//!
//! The local address is chosen again every second. A host name is resolved every minute, or every
//! 3 s while it doesn't point to this machine.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use tokio::time::{sleep, timeout};

use super::routes::Chooser;
use super::sockets::{Sockets, is_unknown_name};
use super::{Advertised, NodeConfig, TARGET};

/// Interval between checks of the routes.
pub(super) const ROUTE_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Interval between lookups of the advertised name.
pub(super) const LOOKUP_INTERVAL: Duration = Duration::from_secs(60);

/// Interval between lookups while the advertised name does not resolve to this machine. The name of
/// a new pod is missing at first, or still points to its predecessor.
const LOOKUP_RETRY_INTERVAL: Duration = Duration::from_secs(3);

/// Timeout of the first lookup of the advertised name.
const FIRST_LOOKUP_TIMEOUT: Duration = Duration::from_secs(3);

/// Maximum delay of startup for resolving the seeds.
const SEED_LOOKUP_TIMEOUT: Duration = Duration::from_millis(500);

/// Timeout of later lookups.
pub(super) const LOOKUP_TIMEOUT: Duration = Duration::from_secs(10);

/// The result of a DNS lookup.
pub(super) type Resolved = io::Result<Vec<SocketAddr>>;

/// Chooses the address and host name that a node advertises.
pub(super) struct Advertiser<S> {
    sockets: S,
    is_ipv6: bool,
    /// Chooses the local address from the routes. `None` if the settings fix that address.
    chooser: Option<Chooser>,
    /// The address that is advertised unless the name resolves to a usable one.
    local: IpAddr,
    /// The host name in `GDD_MEM_HOST`.
    name: Option<String>,
    name_exists: bool,
    /// The last usable address that the advertised name resolved to.
    resolved: Option<IpAddr>,
}

impl<S: Sockets> Advertiser<S> {
    /// Chooses the first address to advertise, and warns if other machines cannot use it.
    pub(super) async fn start(sockets: S, config: &NodeConfig, is_ipv6: bool) -> Self {
        let follows_routes =
            config.ip.is_unspecified() && !matches!(config.advertised, Advertised::Address(_));
        let chooser =
            if follows_routes { Some(Chooser::new(&config.settings, is_ipv6)) } else { None };
        let mut this = Self {
            sockets,
            is_ipv6,
            chooser,
            local: config.fallback,
            name: config.host().map(str::to_owned),
            name_exists: false,
            resolved: None,
        };

        if follows_routes {
            // Slow lookups are repeated later.
            let _ = timeout(SEED_LOOKUP_TIMEOUT, this.resolve_seeds(config)).await;
            this.review();
        }
        if let Some(name) = config.host() {
            let found = look_up(&this.sockets, name, 0, FIRST_LOOKUP_TIMEOUT).await;
            this.follow_first_look_up(name, found);
        }

        if follows_routes && this.resolved.is_none() && this.local.is_loopback() {
            doudou_text::log!(
                target: TARGET, WARN,
                "this machine has no network address yet, so only local nodes reach this one; \
                 waiting for an address, or set GDD_MEM_HOST"
            );
        }
        this
    }

    /// Applies the first lookup of the advertised name, and warns if it gave no usable address.
    fn follow_first_look_up(&mut self, name: &str, result: Resolved) {
        let first_address = match result.as_deref() {
            Ok([first, ..]) => Ok(first.ip()),
            Ok([]) => Err("no address".to_owned()),
            Err(error) => Err(error.to_string()),
        };
        self.follow_name(result);

        let ip = self.ip();
        match first_address {
            Err(error) => doudou_text::log!(
                target: TARGET, WARN, name, error,
                "GDD_MEM_HOST does not resolve yet; advertising {ip} until it does"
            ),
            Ok(first) if self.resolved.is_none() => doudou_text::log!(
                target: TARGET, WARN, name,
                "GDD_MEM_HOST resolves to {first}, where other machines cannot reach this node; \
                 advertising {ip}"
            ),
            Ok(_) => {}
        }
    }

    pub(super) fn ip(&self) -> IpAddr {
        self.resolved.unwrap_or(self.local)
    }

    /// Returns the name for clients to call, or `None` if they must use the address.
    pub(super) fn host(&self) -> Option<&str> {
        if self.name_exists { self.name.as_deref() } else { None }
    }

    /// Chooses the local address again. Without a network, the last one stays.
    pub(super) fn review(&mut self) {
        if let Some(chooser) = &mut self.chooser {
            self.local = chooser.choose(&self.sockets, Some(self.local)).unwrap_or(self.local);
        }
    }

    pub(super) async fn resolve_seeds(&mut self, config: &NodeConfig) {
        for seed in &config.settings.seeds {
            let found = look_up(&self.sockets, &seed.host, seed.port, LOOKUP_TIMEOUT).await;
            self.add_seeds(&found.unwrap_or_default());
        }
    }

    pub(super) fn add_seeds(&mut self, seeds: &[SocketAddr]) {
        if let Some(chooser) = &mut self.chooser {
            seeds.iter().for_each(|seed| chooser.add_seed(seed.ip().to_canonical()));
            self.review();
        }
    }

    /// Records a connection with a peer. `is_authentic` is called only if it affects the choice.
    pub(super) fn add_peer(&mut self, peer: IpAddr, is_authentic: impl FnOnce() -> bool) {
        if let Some(chooser) = &mut self.chooser
            && chooser.add_peer(&self.sockets, peer, is_authentic)
        {
            self.review();
        }
    }

    /// Waits for the lookup interval, then resolves the advertised name. Never completes if the
    /// node advertises no name.
    pub(super) fn next_look_up(&self) -> impl Future<Output = Resolved> + Send + use<S> {
        let name = self.name.clone();
        let sockets = self.sockets.clone();
        let ip = self.ip();
        // Only an address of this machine is the source of its own route.
        let points_here = self.name_exists && sockets.source(ip) == Some(ip);
        async move {
            let Some(name) = name else { return std::future::pending().await };
            sleep(if points_here { LOOKUP_INTERVAL } else { LOOKUP_RETRY_INTERVAL }).await;
            look_up(&sockets, &name, 0, LOOKUP_TIMEOUT).await
        }
    }

    /// Applies the result of resolving the advertised name. A resolver outage changes nothing.
    pub(super) fn follow_name(&mut self, result: Resolved) {
        match result {
            Ok(addresses) => {
                // Debian and Vagrant map a machine's own name to a loopback address.
                let allows_loopback = self.is_local_only();
                let usable = addresses
                    .iter()
                    .map(SocketAddr::ip)
                    .filter(|ip| self.is_ipv6 || ip.is_ipv4())
                    .filter(|ip| allows_loopback || !ip.is_loopback());
                self.resolved = pick(usable, self.ip());
                self.name_exists = true;
            }
            Err(error) => {
                tracing::debug!(target: TARGET, %error, "GDD_MEM_HOST does not resolve");
                if is_unknown_name(&error) {
                    self.name_exists = false;
                    self.resolved = None;
                }
            }
        }
    }

    /// Returns whether the settings ask for a loopback address: the name ends in `localhost`, or
    /// the local address is fixed to a loopback address.
    fn is_local_only(&self) -> bool {
        let name = self.name.as_deref().unwrap_or_default().to_ascii_lowercase();
        let is_localhost = name.trim_end_matches('.').ends_with("localhost");
        let is_fixed = self.chooser.is_none();
        is_localhost || (is_fixed && self.local.is_loopback())
    }
}

/// Resolves a name within `limit`.
pub(super) async fn look_up(
    sockets: &impl Sockets,
    name: &str,
    port: u16,
    limit: Duration,
) -> Resolved {
    let found = timeout(limit, sockets.look_up(name, port)).await;
    found.unwrap_or_else(|_| Err(io::Error::other(format!("no response within {limit:?}"))))
}

/// Picks one of the resolved addresses. Prefers `current`, then IPv4, which most peers can reach.
fn pick(found: impl Iterator<Item = IpAddr>, current: IpAddr) -> Option<IpAddr> {
    found.min_by_key(|ip| (*ip != current, ip.is_ipv6()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::System;

    #[test]
    fn a_name_is_advertised_with_its_best_usable_address() {
        for (name, is_ipv6, found, expected) in [
            ("a", true, "fd00::1 10.0.0.1 10.0.0.2", "10.0.0.1"),
            ("a", true, "10.0.0.1 10.0.0.9", "10.0.0.9"),
            ("a", true, "fd00::1", "fd00::1"),
            ("a", false, "fd00::1", "10.0.0.9"),
            ("a", true, "127.0.1.1", "10.0.0.9"),
            ("a", true, "127.0.1.1 10.0.0.1", "10.0.0.1"),
            ("localhost", true, "::1 127.0.0.1", "127.0.0.1"),
        ] {
            let local = [10, 0, 0, 9].into();
            let mut advertiser = Advertiser {
                sockets: System::default(),
                is_ipv6,
                chooser: None,
                local,
                name: Some(name.to_owned()),
                name_exists: false,
                resolved: None,
            };
            let addresses = found.split(' ').map(|ip| SocketAddr::new(ip.parse().unwrap(), 0));
            advertiser.follow_name(Ok(addresses.collect()));
            advertiser.follow_name(Err(io::Error::other("Temporary failure in name resolution")));
            assert_eq!(
                (&*advertiser.ip().to_string(), advertiser.host()),
                (expected, Some(name)),
                "{found}"
            );
            advertiser.follow_name(Err(io::Error::other("Name or service not known")));
            assert_eq!((advertiser.ip(), advertiser.host()), (local, None));
        }
    }
}
