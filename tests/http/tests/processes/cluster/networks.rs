//! Nodes on machines with common network layouts.

use crate::cluster::machine::{Machine, find};

// Scripts that set up machine number `$N`.
const INTERNAL: &str = "ip addr add 10.0.0.$N/24 dev eth0";
const DOCKER: &str = "ip addr add 10.0.0.$N/24 dev eth0; ip route add default via 10.0.0.254";
const VAGRANT: &str = "ip addr add 10.0.0.$N/24 dev eth0
    ip link add nat0 up type veth peer name nat1; ip link set nat1 up
    ip addr add 10.0.2.15/24 dev nat0; ip route add default via 10.0.2.2";
const POD: &str = "ip addr add 10.0.0.$N/32 dev eth0; ip route add default dev eth0";

/// Debian's installer and Vagrant map the machine's own name to a loopback address.
const OWN_NAME: &str = "echo 127.0.1.1 m$N >> hosts; echo 10.0.0.$((3 - N)) m$((3 - N)) >> hosts";

const BOTH: [&str; 2] = ["10.0.0.1", "10.0.0.2"];

fn set_up(machines: &[Machine; 2], script: &str) {
    for (machine, number) in machines.iter().zip(1..) {
        machine.run(&format!("N={number}; {script}"));
    }
}

fn machines(script: &str) -> Option<[Machine; 2]> {
    Machine::pair(["m1", "m2"]).inspect(|machines| set_up(machines, script))
}

#[test]
fn two_nodes_with_default_settings_find_each_other() {
    for layout in [INTERNAL, DOCKER, VAGRANT, POD] {
        let Some([a, b]) = machines(&format!("{layout}; {OWN_NAME}")) else { return };
        for seeds in [["10.0.0.1,10.0.0.2"; 2], ["", "10.0.0.1"], ["m1,m2"; 2], ["m1"; 2]] {
            let [first, second] = seeds.map(|seeds| format!("GDD_MEM_SEED={seeds}"));
            find(&[a.node(&first), b.node(&second)], &BOTH);
        }
    }
}

#[test]
fn nodes_find_each_other_over_ipv6() {
    let Some(machines) = machines(VAGRANT) else { return };
    if std::net::UdpSocket::bind("[::]:0").is_ok() {
        set_up(&machines, "ip addr add fd00::$N/64 dev eth0 nodad");
        let nodes = machines.each_ref().map(|machine| machine.node("GDD_MEM_SEED=fd00::1"));
        find(&nodes, &["[fd00::1]", "[fd00::2]"]);
    }
}

#[test]
fn a_host_name_that_resolves_to_loopback_is_not_used_for_gossip() {
    let Some([a, b]) = machines(&format!("{DOCKER}; {OWN_NAME}")) else { return };
    let mut nodes = [a.node("GDD_MEM_HOST=m1"), b.node("GDD_MEM_HOST=m2 GDD_MEM_SEED=m1")];
    find(&nodes, &["m1", "m2"]);
    nodes[0].wait_for_log("GDD_MEM_HOST resolves to 127.0.1.1");
    nodes[0].wait_for_log("advertising 10.0.0.1");
    nodes[1].signal("TERM");
    nodes[0].wait_for_log("a node left");
}

#[test]
fn nodes_follow_a_network_that_comes_up_late_and_changes() {
    let Some(machines) = machines("") else { return };
    let mut nodes = machines.each_ref().map(|machine| machine.node("GDD_MEM_SEED=10.0.0.1"));
    nodes[1].wait_for_log("waiting for an address, or set GDD_MEM_HOST");
    set_up(&machines, INTERNAL);
    find(&nodes, &BOTH);
    machines[1].run(&format!("ip addr flush dev eth0; N=22; {INTERNAL}"));
    find(&nodes, &["10.0.0.1", "10.0.0.22"]);
    // The seed moves too.
    machines[0].run(&format!("ip addr flush dev eth0; N=11; {INTERNAL}"));
    find(&nodes, &["10.0.0.11", "10.0.0.22"]);
}

#[test]
fn a_standalone_node_advertises_the_address_that_leads_to_etcd() {
    let Some([a, _b]) = machines(&format!("{VAGRANT}; {OWN_NAME}")) else { return };
    let node = [a.node("GDD_MODE=mono GDD_ETCD_ENDPOINTS=http://m2:2379 GDD_MEM_HOST=missing")];
    find(&node, &["10.0.0.1"]);
    a.run(&format!("ip addr flush dev eth0; N=11; {INTERNAL}"));
    find(&node, &["10.0.0.11"]);
}

#[test]
fn the_documented_kubernetes_manifest_forms_a_cluster_before_pod_names_resolve() {
    let page = include_str!("../../../../../docs/guides/cluster.md");
    assert!(page.contains("publishNotReadyAddresses: true"));
    let setting = |line: &str| {
        let (name, rest) = line.split_once("name: ")?.1.split_once(", value: \"")?;
        Some(format!("{name}={} ", rest.split_once('"')?.0))
    };
    let settings: String = page.lines().filter_map(setting).collect();
    let Some(pods) = Machine::pair(["users-0", "users-1"]) else { return };
    set_up(&pods, &format!("{POD}; echo 10.0.0.1 users >> hosts"));
    let mut nodes = pods.each_ref().map(|pod| pod.node(&settings));
    find(&nodes, &BOTH);
    set_up(&pods, "echo 10.0.0.$N $(hostname).users.default.svc.cluster.local >> hosts");
    let names = [0, 1].map(|pod| format!("users-{pod}.users.default.svc.cluster.local"));
    find(&nodes, &[&names[0], &names[1]]);
    nodes[0].signal("TERM");
    nodes[0].wait_for_log("still accepting for 5s");
}

#[test]
fn nodes_on_one_machine_meet_at_the_default_seed_port() {
    let Some([a, _b]) = machines("") else { return };
    let settings = "GDD_HOST=127.0.0.1 GDD_PORT= GDD_MEM_SEED=localhost GDD_MEM_NAME";
    for node in &mut ["a", "b"].map(|name| a.node(&format!("{settings}={name}"))) {
        node.wait_for_log("a node joined");
    }
}

#[test]
fn a_node_configured_with_the_default_seed_port_may_start_last() {
    let Some([a, b]) = machines(DOCKER) else { return };
    for first in ["GDD_MEM_SEED=localhost", "GDD_HOST=10.0.0.1 GDD_MEM_SEED=10.0.0.1:56199"] {
        let mut nodes = [a.node(first), b.node("GDD_MEM_SEED=10.0.0.1")];
        find(&nodes, &BOTH);
        let _seed = a.node("GDD_MEM_NAME=seed GDD_PORT=56200 GDD_MEM_PORT=56199");
        nodes[0].wait_for_log("moving to port");
        for node in &mut nodes {
            node.wait_for_log("http://10.0.0.1:6060 http://10.0.0.2:6060 http://10.0.0.1:56200");
        }
    }
    let mut seedless = a.node("GDD_MEM_CLUSTER=other");
    let _seed = a.node("GDD_HOST=127.0.0.1 GDD_PORT=56200 GDD_MEM_PORT=56199");
    seedless.wait_for_log("moving to port");
}

#[test]
fn a_wrong_advertised_address_is_reported_on_both_sides() {
    let Some([a, b]) = machines(DOCKER) else { return };
    let fast = "GDD_MEM_PROBE_INTERVAL=300ms GDD_MEM_SYNC_INTERVAL=1s GDD_MEM_SEED=10.0.0.1";
    let mut a = a.node(fast);
    let mut b = b.node(&format!("{fast} GDD_MEM_HOST=10.0.0.9"));
    a.wait_for_log("address 10.0.0.9:56199, but connects from 10.0.0.2; check GDD_MEM_HOST");
    b.wait_for_log("nothing arrives at its advertised address; set GDD_MEM_HOST");
    assert!(!b.log().contains("UDP"));
}

#[test]
fn a_failed_join_reports_the_error_of_the_system() {
    let Some([a, b]) = machines(INTERNAL) else { return };
    a.run("ip route add unreachable 10.2.0.0/16");
    let _other = b.node("GDD_MEM_CLUSTER=other GDD_MEM_PORT=7000");
    let mut node = a.node("GDD_MEM_SEED=10.1.0.9,10.2.0.9,10.0.0.2,10.0.0.2:7000");
    for warning in [
        "Network is unreachable",
        "No route to host",
        "a seed without a port; start that node, or add its GDD_MEM_PORT",
        "compare GDD_MEM_SECRET_KEY and GDD_MEM_CLUSTER",
    ] {
        node.wait_for_log(warning);
    }
}

#[test]
fn a_name_that_is_gone_has_no_endpoints_and_a_resolver_outage_keeps_them() {
    let Some([a, b]) = machines("echo 10.0.0.7 users >> hosts") else { return };
    // No name server listens on this machine.
    b.run("echo hosts: files dns > nsswitch.conf");
    let mut nodes =
        [&a, &b].map(|machine| machine.node("GDD_MODE=mono NODE_DNS=http://users:6060"));
    find(&nodes, &["10.0.0.7"]);
    a.run(": > hosts");
    b.run(": > hosts");
    find(&nodes[..1], &[]);
    nodes[1].wait_for_log("keeping the last endpoints");
    find(&nodes[1..], &["10.0.0.7"]);
}

#[test]
fn a_link_local_host_is_refused_with_the_right_advice() {
    let Some([a, _b]) = machines("ip addr add fe80::$N/64 dev eth0 nodad") else { return };
    for (host, advice) in [("fe80::1%eth0", "a node can't use a link-local"), ("fe80::1", "zone")] {
        let mut node = a.spawn(&format!("GDD_HOST={host}"));
        assert_eq!(node.exit_code(), Some(1));
        let error = node.output("stderr");
        assert!(error.contains(advice) && !error.contains("is free"), "{error}");
    }
}
