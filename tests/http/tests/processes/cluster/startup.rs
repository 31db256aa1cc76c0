use crate::cluster::process::{Node, new_ip};

#[test]
fn a_node_alone_ends_without_waiting_for_anybody() {
    let mut a = Node::start("a", &[], &[("GDD_MEM_DRAIN", "1h")]);
    a.sees_alive(&["a"]);
    a.signal("TERM");
    assert_eq!(a.exit_code(), Some(0));
}

#[test]
fn a_key_of_another_length_ends_the_start_and_is_not_shown() {
    let mut node = Node::spawn(&new_ip(), "a", "", &[("GDD_MEM_SECRET_KEY", "aHVudGVyMg==")]);
    assert_eq!(node.exit_code(), Some(1));
    let error = node.output("stderr");
    assert!(error.contains("openssl rand -base64 32"), "{error}");
    assert!(!error.contains("aHVudGVyMg"), "{error}");
}

#[test]
fn a_port_that_is_taken_ends_the_start_and_is_named() {
    let a = Node::start("a", &[], &[]);
    let mut node = Node::spawn(&a.ip, "b", "", &[]);
    assert_eq!(node.exit_code(), Some(1));
    let error = node.output("stderr");
    assert!(error.contains(&format!("{}:7946", a.ip)), "{error}");
    assert!(error.contains("GDD_MEM_PORT"), "{error}");
}

#[test]
fn joins_and_leaves_are_logged_unless_disabled() {
    let mut a = Node::start("a", &[], &[]);
    let quiet = Node::start("quiet", &[&a], &[("GDD_MEM_LOG_DISABLE", "true")]);
    let mut b = Node::start("b", &[&a], &[]);
    for node in [&a, &quiet, &b] {
        node.sees_alive(&["a", "b", "quiet"]);
    }
    b.signal("TERM");
    assert_eq!(b.exit_code(), Some(0));
    for node in [&a, &quiet] {
        node.sees_as("b", "left");
    }
    a.wait_for_log("a node joined");
    a.wait_for_log("a node left");
    let silent = quiet.log();
    assert!(!silent.contains("doudou_rt::registry"), "{silent}");
}

#[test]
fn in_development_an_exposed_node_without_a_key_logs_a_warning() {
    let open = [("GDD_HOST", "0.0.0.0"), ("GDD_MEM_PORT", "")];
    let warned = Node::spawn(&new_ip(), "a", "", &open);
    let key =
        [open[0], open[1], ("GDD_MEM_SECRET_KEY", "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=")];
    let keyed = Node::spawn(&new_ip(), "b", "", &key);
    let here = Node::start("c", &[], &[]);
    // The warning precedes this line.
    let wait = |mut node: Node| {
        node.wait_for_log("gossip address is");
        node.log()
    };
    let warning = "set GDD_MEM_SECRET_KEY";
    assert!(wait(warned).contains(warning));
    assert!(!wait(keyed).contains(warning));
    assert!(!wait(here).contains(warning));
}

#[test]
fn log_filters_select_the_cluster_by_its_target() {
    let filter = ("RUST_LOG", "doudou_rt::registry=warn");
    let ip = new_ip();
    let mut node = Node::spawn(&ip, "a", &format!("{ip}:7947"), &[filter]);
    node.wait_for_log("couldn't join");
    assert!(!node.log().contains("gossip address is"));
}

#[test]
fn keys_are_never_logged() {
    let keys = [
        "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=",
        "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWc=",
    ];
    let variables = |key| [("GDD_MEM_SECRET_KEY", key), ("RUST_LOG", "trace")];
    let mut a = Node::start("a", &[], &variables(keys[0]));
    let mut b = Node::start("b", &[&a], &variables(keys[1]));
    a.wait_for_log("authentication failed");
    b.wait_for_log("couldn't join");
    let log = a.log() + &b.log();
    for form in ["MDEyMzQ1", "0123456789abcdef", "48, 49, 50"] {
        assert!(!log.contains(form), "{log}");
    }
}
