//! Chooses the local address at which other machines most likely reach this one.

use std::collections::{BTreeMap, VecDeque};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, UdpSocket};

use super::System;
use crate::{AddressFilter, Settings};

/// Maximum number of seed addresses considered.
const MAX_SEEDS: usize = 16;

/// Destinations used to find the default routes. They are reserved for documentation, so no real
/// host has them.
const DEFAULT_ROUTE_TARGETS: [IpAddr; 2] = [
    IpAddr::V4(Ipv4Addr::new(192, 0, 2, 1)),
    IpAddr::V6(Ipv6Addr::new(0x2001, 0xdb8, 0, 0, 0, 0, 0, 1)),
];

/// The routing table and interfaces of a machine.
pub trait Routes {
    /// Returns the source address for packets to `to`, or `None` without a route. Sends nothing.
    fn source(&self, to: IpAddr) -> Option<IpAddr>;

    /// Returns the addresses of the interfaces, those that are up first.
    fn interfaces(&self) -> Vec<IpAddr>;
}

impl Routes for System {
    fn source(&self, to: IpAddr) -> Option<IpAddr> {
        let any: IpAddr =
            if to.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
        let socket = UdpSocket::bind((any, 0)).ok()?;
        // Connecting a UDP socket only selects a route, so the port doesn't matter.
        socket.connect((to, 9)).ok()?;
        Some(socket.local_addr().ok()?.ip().to_canonical())
    }

    fn interfaces(&self) -> Vec<IpAddr> {
        let mut interfaces = if_addrs::get_if_addrs().unwrap_or_default();
        interfaces.sort_by_key(|interface| !interface.is_oper_up());
        interfaces.iter().map(if_addrs::Interface::ip).collect()
    }
}

/// Returns the address to advertise before any name is resolved, or `None` without a network.
#[must_use]
pub fn initial_ip(settings: &Settings, allows_ipv6: bool) -> Option<IpAddr> {
    Chooser::new(settings, allows_ipv6).choose(&System::default(), None)
}

/// Known addresses of seeds and peers, whose routes decide the choice.
pub(super) struct Chooser {
    allowed: AddressFilter,
    allows_ipv6: bool,
    seeds: VecDeque<IpAddr>,
    /// Maps a local address to a peer on another machine that is reached from that address.
    peers: BTreeMap<IpAddr, IpAddr>,
}

/// The local addresses at which the routes to each kind of destination start.
struct Sources {
    to_peers: Vec<IpAddr>,
    to_seeds: Vec<IpAddr>,
    of_default_routes: Vec<IpAddr>,
}

/// The merits of a local address. An earlier field outweighs all later ones.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    is_allowed: bool,
    /// Peers are configured to contact this node at the address.
    is_seed: bool,
    leads_to_peer: bool,
    leads_to_seed: bool,
    is_ipv4: bool,
    has_default_route: bool,
    is_current: bool,
}

impl Chooser {
    pub(super) fn new(settings: &Settings, allows_ipv6: bool) -> Self {
        let seeds = settings.seeds.iter().filter_map(|seed| seed.host.parse().ok());
        let seeds = seeds.take(MAX_SEEDS).collect();
        Self { allowed: settings.allowed.clone(), allows_ipv6, seeds, peers: BTreeMap::new() }
    }

    pub(super) fn add_seed(&mut self, seed: IpAddr) {
        if !self.seeds.contains(&seed) {
            self.seeds.truncate(MAX_SEEDS - 1);
            self.seeds.push_front(seed);
        }
    }

    /// Records a connection with a peer. Returns whether it is the first on its network.
    pub(super) fn add_peer(
        &mut self,
        routes: &impl Routes,
        peer: IpAddr,
        is_authentic: impl FnOnce() -> bool,
    ) -> bool {
        let Some(source) = routes.source(peer) else { return false };
        let is_on_this_machine = source == peer;
        let is_known_network = self.peers.contains_key(&source);
        if is_on_this_machine || is_known_network || !self.is_usable(source) || !is_authentic() {
            return false;
        }
        self.peers.insert(source, peer);
        true
    }

    fn is_usable(&self, ip: IpAddr) -> bool {
        if ip.is_loopback() || ip.is_unspecified() {
            return false;
        }
        match ip {
            IpAddr::V4(_) => true,
            IpAddr::V6(ip) => self.allows_ipv6 && !ip.is_unicast_link_local(),
        }
    }

    /// Returns the best local address. Among equally good ones, `current` stays.
    pub(super) fn choose(
        &mut self,
        routes: &impl Routes,
        current: Option<IpAddr>,
    ) -> Option<IpAddr> {
        let source_of = |destination: &IpAddr| routes.source(*destination);
        let sources = Sources {
            to_peers: self.update_peer_sources(routes),
            to_seeds: self.seeds.iter().filter_map(source_of).collect(),
            of_default_routes: DEFAULT_ROUTE_TARGETS.iter().filter_map(source_of).collect(),
        };

        let routed =
            [&sources.to_peers[..], &sources.to_seeds, &sources.of_default_routes].concat();
        let best_routed = self.best(&routed, &sources, current);
        if best_routed.is_some_and(|ip| self.allowed.allows(ip)) {
            return best_routed;
        }

        // No route starts at a usable and allowed address, so consider every interface.
        let best_interface = self.best(&routes.interfaces(), &sources, current);
        best_interface.or(best_routed)
    }

    /// Looks up the source address for each peer again, because routes change, and returns those
    /// addresses. A peer without a route adds none, but stays stored under its previous source.
    fn update_peer_sources(&mut self, routes: &impl Routes) -> Vec<IpAddr> {
        let mut sources = Vec::new();
        for (previous_source, peer) in std::mem::take(&mut self.peers) {
            let source = routes.source(peer);
            self.peers.insert(source.unwrap_or(previous_source), peer);
            sources.extend(source);
        }
        sources
    }

    /// Returns the usable candidate with the highest [`Rank`], or the first of several such.
    fn best(
        &self,
        candidates: &[IpAddr],
        sources: &Sources,
        current: Option<IpAddr>,
    ) -> Option<IpAddr> {
        let usable = candidates.iter().copied().filter(|ip| self.is_usable(*ip));
        // Reversed, because `max_by_key` returns the last maximum.
        usable.rev().max_by_key(|ip| Rank {
            is_allowed: self.allowed.allows(*ip),
            is_seed: self.seeds.contains(ip),
            leads_to_peer: sources.to_peers.contains(ip),
            leads_to_seed: sources.to_seeds.contains(ip),
            is_ipv4: ip.is_ipv4(),
            has_default_route: sources.of_default_routes.contains(ip),
            is_current: Some(*ip) == current,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Interface addresses, each on a network of its own. A trailing `*` marks a default route.
    struct Machine(&'static str);

    fn ips(text: &str) -> Vec<IpAddr> {
        text.split_whitespace().map(|ip| ip.trim_end_matches('*').parse().unwrap()).collect()
    }

    impl Routes for Machine {
        fn source(&self, to: IpAddr) -> Option<IpAddr> {
            let network = |ip: IpAddr| ip.to_string().trim_end_matches(char::is_numeric).to_owned();
            let direct = self.interfaces().into_iter().filter(|ip| network(*ip) == network(to));
            let default = self.0.split(' ').filter(|ip| ip.ends_with('*')).flat_map(ips);
            direct.chain(default).find(|ip| ip.is_ipv4() == to.is_ipv4())
        }

        fn interfaces(&self) -> Vec<IpAddr> {
            ips(&format!("127.0.1.1 fe80::1 {}", self.0))
        }
    }

    const VAGRANT: &str = "10.0.2.15* 10.0.0.2";

    fn chooser(seeds: &str) -> Chooser {
        let seeds = seeds.split_whitespace().map(|seed| seed.parse().unwrap()).collect();
        Chooser::new(&Settings::for_test("a", "", seeds), true)
    }

    #[test]
    fn the_address_leads_to_peers_or_seeds() {
        for (case, machine, seeds, peers, expected) in [
            ("Vagrant", VAGRANT, "10.0.0.1", "", "10.0.0.2"),
            ("first node", VAGRANT, "", "", "10.0.2.15"),
            ("first node, contacted", VAGRANT, "", "10.0.0.1", "10.0.0.2"),
            ("own seed", VAGRANT, "10.7.7.7 10.0.0.2", "", "10.0.0.2"),
            ("stale seed", VAGRANT, "10.7.7.7 10.0.0.1", "10.0.0.1", "10.0.0.2"),
            ("local peer", VAGRANT, "10.0.0.1", "10.0.2.15", "10.0.0.2"),
            ("stray peer", VAGRANT, "10.0.0.1", "10.0.0.1 10.0.2.2", "10.0.0.2"),
            ("Docker", "172.17.0.3*", "172.17.0.2", "", "172.17.0.3"),
            ("Docker host", "172.17.0.1 10.0.0.2*", "", "172.17.0.2 10.0.0.1", "10.0.0.2"),
            ("internal", "172.18.0.3", "172.18.0.2", "", "172.18.0.3"),
            ("internal, first node", "172.18.0.3", "", "", "172.18.0.3"),
            ("Debian's own name", "10.0.0.2*", "127.0.1.1", "", "10.0.0.2"),
            ("Kubernetes", "10.244.1.5*", "10.244.2.7", "", "10.244.1.5"),
            ("IPv6 seed", "10.0.0.2* fd00::2", "fd00::1", "", "fd00::2"),
            ("dual stack", "10.0.0.2 fd00::2*", "fd00::1 10.0.0.1", "", "10.0.0.2"),
            ("no network", "", "10.0.0.1", "", ""),
        ] {
            let machine = Machine(machine);
            let mut chooser = chooser(seeds);
            for peer in ips(peers) {
                chooser.add_peer(&machine, peer, || true);
            }
            assert_eq!(chooser.choose(&machine, None), ips(expected).pop(), "{case}");
        }
    }

    #[test]
    fn only_an_authentic_peer_counts_and_its_route_is_followed() {
        let mut chooser = chooser("");
        let peer = ips("10.0.0.1")[0];
        assert!(!chooser.add_peer(&Machine(VAGRANT), peer, || false));
        assert!(chooser.add_peer(&Machine(VAGRANT), peer, || true));
        let old = ips("10.0.0.2").pop();
        assert_eq!(chooser.choose(&Machine(""), old), None);
        assert_eq!(chooser.choose(&Machine("10.0.2.15* 10.0.0.22"), old), ips("10.0.0.22").pop());
    }

    #[test]
    fn allowed_networks_and_the_current_address_are_preferred() {
        let mut chooser = chooser("");
        let second = ips("10.0.0.2").pop();
        assert_eq!(chooser.choose(&Machine("10.0.2.15 10.0.0.2"), second), second);
        chooser.allowed = AddressFilter::new(move |ip| Some(ip) == second);
        assert_eq!(chooser.choose(&Machine(VAGRANT), None), second);
    }
}
