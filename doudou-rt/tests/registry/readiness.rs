//! Gossip announces the result of the readiness checks.

use doudou_rt::Server;
use doudou_rt::registry::{Discover, EndpointState, Endpoints};
use doudou_rt::server::Stack;
use tokio::sync::watch;
use tokio::time::timeout;

use crate::registry::node::{Node, Ping, WAIT_TIMEOUT, config};

/// Adds a check that fails until the returned switch is on.
pub(crate) fn with_switch<S: Stack>(server: Server<S>) -> (Server<S>, watch::Sender<bool>) {
    let (switch, is_on) = watch::channel(false);
    let check = move || std::future::ready(if *is_on.borrow() { Ok(()) } else { Err("loading") });
    (server.ready_check("switch", check), switch)
}

/// Asserts that the node `late` is unready from its first sighting, and then follows its switch.
pub(crate) async fn assert_follows(
    switch: &watch::Sender<bool>,
    mut endpoints: watch::Receiver<Endpoints>,
) {
    let state_in = |endpoints: &Endpoints| {
        let Endpoints::Known(known) = endpoints else { return None };
        known.iter().find(|endpoint| endpoint.id.starts_with("late")).map(|endpoint| endpoint.state)
    };
    let first =
        timeout(WAIT_TIMEOUT, endpoints.wait_for(|endpoints| state_in(endpoints).is_some())).await;
    assert_eq!(state_in(&first.unwrap().unwrap()), Some(EndpointState::Unready));
    for state in [EndpointState::Alive, EndpointState::Unready, EndpointState::Alive] {
        switch.send_replace(state == EndpointState::Alive);
        let seen = endpoints.wait_for(|endpoints| state_in(endpoints) == Some(state));
        timeout(WAIT_TIMEOUT, seen).await.unwrap().unwrap();
    }
}

#[tokio::test]
async fn peers_follow_the_readiness_of_a_node_that_nobody_probes() {
    let caller = Node::start(config("caller", &[])).await;
    let (server, switch) = with_switch(Server::new(Ping));
    let _late = Node::run(server, config("late", &[caller.gossip().await])).await;
    assert_follows(&switch, caller.registry.watch("Ping")).await;
}
