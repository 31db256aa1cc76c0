//! Benchmark access to the balancer. Not part of the stable API.

use std::time::Instant;

use tokio::sync::watch;

use super::{Balance, BalanceOptions, Balancer, Outcome, PickRequest};
use crate::registry::{Endpoint, Endpoints};

/// A balancer over synthetic nodes.
#[derive(Debug)]
pub struct Balanced {
    balancer: Balancer,
    /// Keeps the channel open, as a real provider does.
    _provider: watch::Sender<Endpoints>,
}

impl Balanced {
    /// Creates a balancer over `nodes` identical nodes.
    #[must_use]
    pub fn new(balance: Balance, nodes: usize) -> Self {
        let node = |node| Endpoint::new(&format!("http://10.0.{}.{}:6060", node / 250, node % 250));
        let endpoints = Endpoints::Known((0..nodes).map(node).collect());
        let (provider, receiver) = watch::channel(endpoints);
        let options = BalanceOptions { balance, ..BalanceOptions::default() };
        Self { balancer: Balancer::new(receiver, options), _provider: provider }
    }

    /// Picks a node using the caller's clock reading, as a client does. Dropping the result
    /// cancels.
    pub fn pick(&self, key: u64, now: Instant) -> impl Sized + use<> {
        self.balancer
            .pick(&PickRequest { key: Some(key), now: Some(now), ..PickRequest::default() })
            .ok()
    }

    /// Picks a node and reports a success. Returns whether a node was available.
    pub fn request(&self, key: u64) -> bool {
        let request =
            PickRequest { key: Some(key), now: Some(Instant::now()), ..PickRequest::default() };
        let picked = self.balancer.pick(&request);
        picked.map(|pick| pick.finish(Outcome::Success)).is_ok()
    }
}
