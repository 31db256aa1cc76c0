//! Servers that can crash, and the calls that show which of them are used.

use std::collections::BTreeSet;
use std::iter::once;

use doudou_rt::client::{Balance, Client};
use doudou_rt::http::{Method, Request};
use doudou_rt::registry::{Announce, Discover, Endpoint, EndpointState};
use doudou_rt::{Body, Config, Description, Problem, Response, Server, Service};
use doudou_test_support::program::new_ip;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::watch;

use crate::registries::alone;
use crate::registry::node::Node;
use crate::registry::readiness::with_switch;
use crate::registry::rollouts::system::{Stock, call, is_ready, until};

/// Another service, which fails every call that it gets.
#[derive(Clone)]
pub(super) struct Users;

impl Service for Users {
    fn descriptions() -> impl Iterator<Item = Description> {
        once(Description { name: "Users", routes: &[], openapi: None, peer: false })
    }

    fn route(_: &Method, _: &str) -> Option<usize> {
        None
    }

    async fn call(self, _: Request<Body>) -> Response {
        Problem::new(500).with_detail("the call has reached the wrong service").into_response()
    }
}

/// A server on a runtime of its own. Dropping it is a crash.
pub(super) struct Instance {
    runtime: Option<Runtime>,
    pub(super) node: Node,
    pub(super) is_ready: watch::Sender<bool>,
}

/// Returns the settings of a standalone server at an address of its own.
pub(super) fn standalone(name: &str) -> Config {
    Config { host: new_ip(), port: 6060, mem_drain: Config::default().mem_drain, ..alone(name) }
}

impl Instance {
    /// Starts a server, and waits until its readiness probe passes.
    pub(super) async fn start(
        service: impl Service,
        registry: impl Announce,
        config: Config,
    ) -> Self {
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
        let (server, switch) = with_switch(Server::new(service).announce(registry));
        switch.send_replace(true);
        let node = runtime.spawn(Node::run(server, config)).await.unwrap();
        let this = Self { runtime: Some(runtime), node, is_ready: switch };
        until("the server is ready", async || is_ready(&this.node).await).await;
        this
    }

    /// Starts a `Stock` that answers with its name.
    pub(super) async fn stock(name: &'static str, registry: impl Announce) -> Self {
        Self::start(Stock::<true>(name), registry, standalone(name)).await
    }

    pub(super) async fn stop(self) {
        self.node.handle.shutdown();
        self.node.handle.ended().await;
    }

    /// Ends the server without a shutdown, and waits until its port is free.
    pub(super) async fn crash(mut self) {
        let runtime = self.runtime.take().unwrap();
        tokio::task::spawn_blocking(move || drop(runtime)).await.unwrap();
    }

    /// Returns the state in which a list has this server.
    pub(super) fn state_in(&self, endpoints: &[Endpoint]) -> Option<EndpointState> {
        let url = format!("http://{}", self.node.address);
        endpoints.iter().find(|endpoint| endpoint.base_url.starts_with(&url)).map(|own| own.state)
    }
}

impl Drop for Instance {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

pub(super) fn count_alive(endpoints: &[Endpoint]) -> usize {
    endpoints.iter().filter(|endpoint| endpoint.state == EndpointState::Alive).count()
}

/// Returns a client that uses all nodes in turn.
pub(super) fn client(provider: &(impl Discover + Clone)) -> Client {
    Client::builder("Stock")
        .discover(provider.clone())
        .balance(Balance::RoundRobin)
        .build()
        .unwrap()
}

/// Returns the names of the nodes that answer a round of calls from a new client.
pub(super) async fn answering(provider: &(impl Discover + Clone)) -> Vec<String> {
    let client = client(provider);
    let mut names = BTreeSet::new();
    for _ in 0..20 {
        names.insert(call(&client, "/price").await.unwrap());
    }
    names.into_iter().collect()
}
