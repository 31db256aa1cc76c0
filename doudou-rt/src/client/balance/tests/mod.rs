//! Balancer tests with virtual time and seeded randomness.

mod choosing;
mod ejection;
mod sets;
mod shares;
mod simulation;
mod threads;

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use tokio::sync::watch;

use super::environment::{Environment, xorshift};
use super::{Balance, BalanceOptions, Balancer, NoNode, NodeId, Outcome, Pick, PickRequest};
use crate::registry::{Endpoint, EndpointState, Endpoints};

const FAILED: Outcome = Outcome::Failed { retry_after: None };

/// A manual clock and a seeded random number generator.
#[derive(Debug, Clone)]
struct Virtual {
    now: Arc<AtomicU64>,
    state: Arc<AtomicU64>,
}

impl Virtual {
    fn new(seed: u64) -> Self {
        let state = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1;
        Self { now: Arc::new(AtomicU64::new(1)), state: Arc::new(AtomicU64::new(state)) }
    }

    fn pass(&self, time: Duration) {
        self.now.fetch_add(time.as_nanos() as u64, Ordering::Relaxed);
    }
}

impl Environment for Virtual {
    fn now(&self) -> u64 {
        self.now.load(Ordering::Relaxed)
    }

    fn at(&self, _moment: Instant) -> u64 {
        self.now()
    }

    fn random(&self) -> u64 {
        let next = |state| Some(xorshift(state));
        let state = self.state.try_update(Ordering::Relaxed, Ordering::Relaxed, next);
        state.unwrap().wrapping_mul(0x2545_f491_4f6c_dd1d)
    }
}

/// A balancer and the sender of its endpoints.
struct Cluster {
    env: Virtual,
    provider: watch::Sender<Endpoints>,
    balancer: Balancer<Virtual>,
}

impl Cluster {
    fn new(balance: Balance, endpoints: &[Endpoint]) -> Self {
        Self::with(BalanceOptions { balance, ..BalanceOptions::default() }, endpoints)
    }

    fn with(options: BalanceOptions, endpoints: &[Endpoint]) -> Self {
        let env = Virtual::new(7);
        let (provider, receiver) = watch::channel(Endpoints::Known(endpoints.into()));
        let balancer = Balancer::within(receiver, options, env.clone());
        Self { env, provider, balancer }
    }

    fn know(&self, endpoints: &[Endpoint]) {
        self.provider.send_replace(Endpoints::Known(endpoints.into()));
    }

    fn pick(&self) -> Pick<Virtual> {
        self.balancer.pick(&PickRequest::default()).unwrap()
    }

    fn pick_key(&self, key: u64) -> Pick<Virtual> {
        self.balancer.pick(&PickRequest { key: Some(key), ..PickRequest::default() }).unwrap()
    }

    fn pick_but(&self, avoid: &[NodeId]) -> Pick<Virtual> {
        self.balancer.pick(&PickRequest { avoid, ..PickRequest::default() }).unwrap()
    }

    /// Simulates a 1 ms request and returns the node's name.
    fn request(&self, outcome: impl Fn(&str) -> Outcome) -> String {
        let pick = self.pick();
        let name = name(&pick);
        self.env.pass(Duration::from_millis(1));
        pick.finish(outcome(&name));
        name
    }

    fn succeed(&self) -> String {
        self.request(|_| Outcome::Success)
    }

    /// Counts successful requests per node.
    fn shares(&self, requests: usize) -> HashMap<String, usize> {
        count((0..requests).map(|_| self.succeed()))
    }

    /// Fails requests to `victim` until it is ejected.
    fn eject(&self, victim: &str) {
        while self.request(|node| if node == victim { FAILED } else { Outcome::Success }) != victim
            || !self.is_ejected(victim)
        {}
    }

    fn is_ejected(&self, name: &str) -> bool {
        self.balancer
            .0
            .snapshot
            .load()
            .nodes()
            .any(|node| node.is_ejected() && *node.base_url == *url(name))
    }

    fn out(&self) -> usize {
        self.balancer.0.snapshot.load().nodes().filter(|node| node.is_ejected()).count()
    }
}

fn url(name: &str) -> String {
    format!("http://{name}:6060")
}

fn endpoint(name: &str) -> Endpoint {
    Endpoint::new(&url(name))
}

fn weighing(name: &str, weight: u32) -> Endpoint {
    let mut endpoint = endpoint(name);
    endpoint.weight = weight;
    endpoint
}

fn in_state(name: &str, state: EndpointState) -> Endpoint {
    let mut endpoint = endpoint(name);
    endpoint.state = state;
    endpoint
}

fn in_zone(name: &str, zone: &str) -> Endpoint {
    let mut endpoint = endpoint(name);
    endpoint.zone = zone.into();
    endpoint
}

fn numbered(count: usize) -> Vec<Endpoint> {
    (0..count).map(|number| endpoint(&format!("n{number}"))).collect()
}

fn name(pick: &Pick<Virtual>) -> String {
    pick.base_url().trim_start_matches("http://").trim_end_matches(":6060").to_owned()
}

fn count(names: impl Iterator<Item = String>) -> HashMap<String, usize> {
    let mut counts = HashMap::new();
    for name in names {
        *counts.entry(name).or_default() += 1;
    }
    counts
}

const ALL: [Balance; 4] = [
    Balance::LeastLatency,
    Balance::RoundRobin,
    Balance::WeightedRoundRobin,
    Balance::ConsistentHash,
];
