//! The order in which a server leaves its registries and stops.

use std::future::pending;

use doudou_rt::Server;
use doudou_rt::registry::discover::OwnEndpoint;
use doudou_rt::registry::{Announce, EndpointState};
use tokio::sync::{mpsc, watch};

use super::alone;
use crate::registry::node::{Node, Ping};

/// Reports each state, and then `None`. Its deregistration never ends.
struct Hanging(mpsc::UnboundedSender<Option<EndpointState>>);

impl Announce for Hanging {
    async fn announce(&self, mut own: watch::Receiver<Vec<OwnEndpoint>>, _: watch::Sender<bool>) {
        own.mark_changed();
        while own.changed().await.is_ok() {
            self.0.send(Some(own.borrow()[0].state)).unwrap();
        }
        self.0.send(None).unwrap();
        pending::<()>().await;
    }
}

#[tokio::test]
async fn a_server_serves_while_it_deregisters_but_does_not_wait_forever() {
    let (sender, mut states) = mpsc::unbounded_channel();
    let node = Node::run(Server::new(Ping).announce(Hanging(sender)), alone("ping")).await;
    assert_eq!(states.recv().await.unwrap(), Some(EndpointState::Alive));
    node.handle.shutdown();
    assert_eq!(states.recv().await.unwrap(), Some(EndpointState::Draining));
    assert_eq!(states.recv().await.unwrap(), None);
    assert!(node.answers().await);
    node.stop().await;
}
