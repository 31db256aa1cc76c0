//! The overview names a callee that is no member of the gossip cluster.

use doudou_rt::Server;
use doudou_rt::client::{Balance, Client};
use doudou_rt::registry::StaticList;
use doudou_test_support::ran_in_own_process;

use super::alone;
use crate::registry::node::Node;
use crate::registry::rollouts::system::*;

#[tokio::test]
async fn a_stopped_replica_whose_calls_are_retried_is_no_dead_callee() {
    // The overview has the calls of the whole process.
    if ran_in_own_process() {
        return;
    }
    let stock = start_stock("stock", alone("stock")).await;
    let stopped = format!("http://{}:1", stock.address.ip());
    let list = StaticList::new([format!("http://{}", stock.address), stopped]).unwrap();
    let client = Client::builder("Stock").discover(list).balance(Balance::RoundRobin).build();
    let orders =
        Node::run(Server::new(Orders(client.unwrap())).record(true), alone("orders")).await;
    for _ in 0..4 {
        call_node(&orders, "/price").await.unwrap();
    }
    let overview = page(&orders, "").await;
    assert!(
        overview.contains("Stock") && !overview.contains(&stock.address.to_string()),
        "{overview}"
    );
    assert_eq!(findings(&orders).await, [(); 0].map(serde_json::Value::from));
}
