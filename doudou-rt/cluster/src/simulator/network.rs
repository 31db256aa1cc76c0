//! Packet loss, latency and partitions.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use rand::RngExt as _;
use rand::rngs::StdRng;

/// The simulated network. By default it is lossless, with data-centre latency.
pub(super) struct Network {
    /// The share of packets that are lost.
    pub(super) loss: f64,
    /// The share of datagrams that arrive twice.
    pub(super) duplicates: f64,
    /// The share of datagrams that are late, by up to 50 ms.
    pub(super) late: f64,
    /// Whether TCP is blocked.
    pub(super) without_tcp: bool,
    /// DNS entries. An empty list means that the name does not resolve.
    pub(super) names: BTreeMap<String, Vec<IpAddr>>,
    /// Loss rates of individual directed links, overriding `loss`.
    links: BTreeMap<(usize, usize), f64>,
    /// Partition number of each machine. Unlisted machines are in partition 0.
    sides: Vec<usize>,
}

impl Network {
    pub(super) fn new() -> Self {
        Self {
            loss: 0.0,
            duplicates: 0.0,
            late: 0.0,
            without_tcp: false,
            names: BTreeMap::new(),
            links: BTreeMap::new(),
            sides: Vec::new(),
        }
    }

    /// Sets the loss rate of one directed link.
    pub(super) fn set_link(&mut self, from: usize, to: usize, loss: f64) {
        self.links.insert((from, to), loss);
    }

    /// Partitions the network. Machines with the same number stay connected.
    pub(super) fn part(&mut self, sides: Vec<usize>) {
        self.sides = sides;
    }

    /// Removes all partitions and link overrides.
    pub(super) fn heal(&mut self) {
        self.links.clear();
        self.sides.clear();
    }

    /// Whether a packet is lost.
    pub(super) fn loses(&self, rng: &mut StdRng, from: usize, to: usize) -> bool {
        let side = |machine| self.sides.get(machine).copied().unwrap_or(0);
        if side(from) != side(to) {
            return true;
        }
        let link = if self.links.is_empty() { None } else { self.links.get(&(from, to)) };
        let loss = link.copied().unwrap_or(self.loss);
        loss > 0.0 && rng.random_bool(loss)
    }

    /// Samples a latency: 0.25 ms plus an exponential delay with the same mean.
    pub(super) fn latency(rng: &mut StdRng) -> Duration {
        const LEAST: f64 = 0.000_25;
        let chance: f64 = rng.random();
        Duration::from_secs_f64(LEAST - LEAST * (1.0 - chance).ln())
    }

    /// Returns the delays of a datagram and its duplicate. Both are `None` if it is lost.
    pub(super) fn arrivals(
        &self,
        rng: &mut StdRng,
        from: usize,
        to: usize,
    ) -> [Option<Duration>; 2] {
        if self.loses(rng, from, to) {
            return [None; 2];
        }
        let mut first = Self::latency(rng);
        if self.late > 0.0 && rng.random_bool(self.late) {
            first += Duration::from_micros(rng.random_range(0..50_000));
        }
        let twice = self.duplicates > 0.0 && rng.random_bool(self.duplicates);
        [Some(first), twice.then(|| first + Self::latency(rng))]
    }
}
