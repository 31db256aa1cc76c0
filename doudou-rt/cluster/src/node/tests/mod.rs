//! Runs the node task on turmoil's simulated network, with packet loss and partitions.

mod failure;
mod sockets;
mod storms;

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use sockets::{Simulated, World};
use turmoil::Sim;

use super::{Advertised, Node, NodeConfig};
use crate::{MemberState, Members, Record, Registry, Settings};

/// The port of all nodes.
const PORT: u16 = 7946;

/// Returns the configuration of a node on a free loopback port.
fn config(name: &str, seeds: &[String]) -> NodeConfig {
    let ip = IpAddr::from([127, 0, 0, 1]);
    let seeds = seeds.iter().map(|seed| seed.parse().unwrap()).collect();
    NodeConfig {
        settings: Settings::for_test(name, "", seeds),
        advertised: Advertised::Address(ip),
        fallback: ip,
        ip,
        port: 0,
        expects_joins: false,
        published_port: None,
        weight_interval: None,
        snapshot: None,
        is_quiet: false,
    }
}

/// A simulated network and the registries of its nodes.
struct Network<'a> {
    sim: Sim<'a>,
    world: Arc<World>,
    registries: Vec<(String, Registry)>,
}

impl Network<'_> {
    fn new(seed: u64) -> Self {
        let mut builder = turmoil::Builder::new();
        let sim = builder
            .rng_seed(seed)
            .enable_random_order()
            .simulation_duration(Duration::from_secs(3_600))
            .tick_duration(Duration::from_millis(5))
            .min_message_latency(Duration::from_millis(1))
            .max_message_latency(Duration::from_millis(5))
            .build();
        Self { sim, world: Arc::default(), registries: Vec::new() }
    }

    /// Adds a host that runs the node `name` and advertises its host name.
    fn host(&mut self, host: &str, name: &str, seeds: &[&str]) {
        let registry = Registry::new();
        self.registries.push((host.to_owned(), registry.clone()));
        let seeds: Vec<_> = seeds.iter().map(|seed| format!("{seed}:{PORT}")).collect();
        let config = NodeConfig {
            advertised: Advertised::Name(host.to_owned()),
            port: PORT,
            ..config(name, &seeds)
        };
        let sockets = Simulated(self.world.clone());
        self.sim.host(host, move || {
            let config = config.clone();
            let registry = registry.clone();
            let sockets = sockets.clone();
            async move {
                let node = Node::bind_to(config, Record::default(), sockets).await?;
                let _membership = node.start(registry);
                std::future::pending().await
            }
        });
    }

    /// Points a DNS name at a host. `None` removes the name.
    fn name(&self, name: &str, host: Option<&str>) {
        self.world.set(name, host.map(|host| self.ip(host)));
    }

    fn ip(&self, host: &str) -> IpAddr {
        self.sim.lookup(host)
    }

    fn registry(&self, host: &str) -> &Registry {
        let (_, registry) = self.registries.iter().find(|(name, _)| name == host).unwrap();
        registry
    }

    /// Runs until the member list of every host satisfies `fits`. Returns the elapsed time.
    #[track_caller]
    fn until(
        &mut self,
        hosts: &[&str],
        limit: Duration,
        fits: impl Fn(&Members) -> bool,
    ) -> Duration {
        let start = self.sim.elapsed();
        loop {
            let passed = self.sim.elapsed() - start;
            let late = hosts.iter().find(|host| !fits(&self.registry(host).members()));
            let Some(late) = late else { return passed };
            let members = self.registry(late).members();
            assert!(passed < limit, "after {passed:?} {late} sees {:#?}", members.all);
            self.run(Duration::from_millis(50));
        }
    }

    fn run(&mut self, time: Duration) {
        let end = self.sim.elapsed() + time;
        while self.sim.elapsed() < end {
            self.sim.step().unwrap();
        }
    }
}

/// Returns whether exactly the named members are alive and have records.
fn are_alive(members: &Members, names: &[&str]) -> bool {
    let alive = members.all.iter().filter(|member| member.state == MemberState::Alive);
    let alive = alive.filter(|member| member.record.is_some());
    alive.map(|member| &*member.name).eq(names.iter().copied())
}
