//! The three-node walkthrough of docs/guides/cluster.md.

use super::process::Example;

fn node(name: &str, seed: &str) -> Example {
    Example::start_with(&[("GDD_MODE", "micro"), ("GDD_MEM_NAME", name), ("GDD_MEM_SEED", seed)])
}

fn gossip_address(node: &mut Example) -> String {
    node.wait_for_log(" seeds=");
    let log = node.log();
    let (_, rest) = log.split_once("gossip address is ").unwrap();
    rest.split_whitespace().next().unwrap().to_owned()
}

#[test]
fn no_call_fails_when_one_of_three_nodes_is_killed() {
    let mut first = node("node-1", "");
    let seed = gossip_address(&mut first);
    let nodes = [node("node-2", &seed), node("node-3", &seed)];
    first.wait_for_log("a node joined member=\"node-2\"");
    first.wait_for_log("a node joined member=\"node-3\"");

    let variables = [("GDD_MEM_NAME", "caller"), ("GDD_MEM_SEED", &seed)];
    let mut caller = Example::spawn_caller(600, &variables);
    caller.wait_for_log("calls in a second");
    nodes[1].signal("KILL");
    first.wait_for_log("a node was declared dead member=\"node-3\"");

    caller.signal("INT");
    let status = caller.wait();
    let log = caller.log();
    assert!(status.success() && log.contains(", 0 failed\n"), "{status}: {log}");
    first.wait_for_log("a node left member=\"caller\"");
}
