//! Switches encryption on in a running cluster.

use doudou_rt::Config;
use doudou_rt::client::Client;
use doudou_rt::registry::MemberState;

use super::system::*;

const KEY: &str = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=";

#[tokio::test]
async fn three_rollouts_switch_encryption_on_without_a_failed_call() {
    let mut orders = start_orders(config("orders-0", &[])).await;
    let mut stock = start_stock("stock", config("stock-0", &[orders.gossip().await])).await;
    orders.sees_alive(&["orders-0", "stock-0"]).await;
    let mut traffic = Traffic::from(&orders, "/price");

    for (step, keys) in (1..).zip([format!("none,{KEY}"), format!("{KEY},none"), KEY.to_owned()]) {
        let next = |name: &str, seed| Config {
            mem_secret_key: keys.as_str().into(),
            ..config(&format!("{name}-{step}"), &[seed])
        };
        // First a new caller uses the old callee, and then the old caller uses a new one.
        let new_orders = start_orders(next("orders", stock.gossip().await)).await;
        until("the new caller is ready", async || is_ready(&new_orders).await).await;
        let direct = Client::new(&format!("http://{}", new_orders.address)).unwrap();
        let mut new_traffic = Traffic::start(direct, "/price");
        new_traffic.assert_flows().await;

        let new_stock = start_stock("stock", next("stock", orders.gossip().await)).await;
        for caller in [&orders, &new_orders] {
            caller
                .sees(|all| all.get(&new_stock.name).is_some_and(|member| member.record.is_some()))
                .await;
        }
        let old_name = stock.name.clone();
        std::mem::replace(&mut stock, new_stock).stop().await;
        orders.sees_as(&old_name, MemberState::Left).await;
        traffic.assert_flows().await;
        new_traffic.assert_flows().await;

        traffic = new_traffic;
        std::mem::replace(&mut orders, new_orders).stop().await;
        let is_noted = findings(&orders).await.iter().any(|finding| finding["kind"] == "plaintext");
        assert_eq!(is_noted, step < 3);
    }

    let _plain = start_stock("plain", config("plain", &[orders.gossip().await])).await;
    let is_rejected = async || page(&orders, "registry").await.contains("authentication failed");
    until("a node without the key is rejected", is_rejected).await;
    traffic.assert_flows().await;
}

#[tokio::test]
async fn a_node_that_accepts_plain_gossip_answers_no_plain_question() {
    let guarded = Config {
        mem_secret_key: format!("none,{KEY}").as_str().into(),
        manage_pass: "secret".into(),
        ..config("guarded", &[])
    };
    let guarded = start_stock("guarded", guarded).await;
    let plain = start_stock("plain", config("plain", &[guarded.gossip().await])).await;
    plain.sees_alive(&["guarded", "plain"]).await;
    assert!(page(&plain, "status.json").await.contains("answers only members with a key"));
}
