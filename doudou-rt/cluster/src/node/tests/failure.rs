use std::time::Duration;

use tokio::time::timeout;

use super::super::actor::Command;
use super::super::{Node, RunningNode};
use crate::{MemberState, Record, Registry};

async fn start(name: &str, seeds: &[String]) -> RunningNode {
    Node::bind(super::config(name, seeds), Record::default()).await.unwrap().start(Registry::new())
}

#[tokio::test]
async fn a_node_restarts_after_a_panic() {
    let a = start("a", &[]).await;
    let b = start("b", &[a.local_addr().to_string()]).await;
    let patience = Duration::from_secs(30);
    timeout(patience, a.joined()).await.unwrap();
    timeout(patience, b.joined()).await.unwrap();
    let generation = a.registry().members().get("b").unwrap().generation;
    b.commands.send(Command::Panic).await.unwrap();
    let mut members = a.registry().watch_members();
    let is_back = members.wait_for(|members| {
        let b = members.get("b");
        b.is_some_and(|b| b.state == MemberState::Alive && b.generation > generation)
    });
    timeout(patience, is_back).await.unwrap().unwrap();
    timeout(patience, b.joined()).await.unwrap();
    timeout(patience, b.leave()).await.unwrap();
}
