//! A private Consul agent, and what only Consul has.

use std::net::SocketAddr;
use std::process::{Child, Command, Stdio};

use doudou_registries::Consul;
use doudou_rt::client::Client;
use doudou_rt::http::Method;
use doudou_rt::registry::{Discover, EndpointState};
use doudou_rt::{Config, Error};
use doudou_test_support::program::new_ip;
use doudou_test_support::ran_in_own_process;
use serde_json::{Value, json};

use super::instance::{Instance, answering, count_alive, standalone};
use crate::registries::listed;
use crate::registry::rollouts::system::{Stock, call, findings_from, until};

const TOKEN: &str = "7f3d1c52-0b6e-4a89-9c41-5e2a8d60b713";

/// An agent in development mode, which stores nothing. It is killed when dropped.
pub(super) struct Agent {
    pub(super) address: SocketAddr,
    child: Child,
}

impl Agent {
    pub(super) async fn start() -> Self {
        let address = SocketAddr::new(new_ip().parse().unwrap(), 8500);
        let agent = Self { address, child: spawn(address) };
        agent.wait_for_leader().await;
        agent
    }

    pub(super) async fn restart(&mut self) {
        self.kill();
        self.child = spawn(self.address);
        self.wait_for_leader().await;
    }

    pub(super) fn provider_at(address: SocketAddr, more: &[(&str, &str)]) -> Consul {
        let address = address.to_string();
        let values = [("GDD_CONSUL_ADDR", &*address), ("GDD_CONSUL_TOKEN", TOKEN)];
        Consul::from_values(values.iter().chain(more).copied()).unwrap()
    }

    fn provider(&self, more: &[(&str, &str)]) -> Consul {
        Self::provider_at(self.address, more)
    }

    fn client(&self) -> Client {
        Client::new(&format!("http://{}", self.address)).unwrap().with_bearer(TOKEN)
    }

    async fn wait_for_leader(&self) {
        // The token exists only once the leader has set the ACLs up.
        let token = || self.client().request(Method::GET).literal("/v1/acl/token/self");
        until("Consul is ready", async || token().send::<Value, Error>().await.is_ok()).await;
    }

    async fn set_maintenance(&self, instance: &Instance, enable: bool) {
        let id = format!("stock-{}-6060", instance.node.address.ip());
        let request = self.client().request(Method::PUT).literal("/v1/agent/service/maintenance/");
        request.path("id", &id).query("enable", &enable).send_empty::<Error>().await.unwrap();
    }

    /// Registers an instance as another framework would.
    async fn register(&self, service: &Value) {
        let request = self.client().request(Method::PUT).literal("/v1/agent/service/register");
        request.json(service).send_empty::<Error>().await.unwrap();
    }

    fn kill(&mut self) {
        self.child.kill().unwrap();
        self.child.wait().unwrap();
    }
}

fn spawn(address: SocketAddr) -> Child {
    let ip = address.ip().to_string();
    let settings = format!(
        r#"disable_update_check = true
        acl {{ enabled = true default_policy = "deny" tokens {{ master = "{TOKEN}" agent = "{TOKEN}" }} }}"#
    );
    let mut consul = Command::new("consul");
    consul.args(["agent", "-dev", "-node=test", "-bind", &ip, "-client", &ip, "-hcl", &settings]);
    consul.stdout(Stdio::null()).spawn().expect("consul should be installed (conda-forge: consul)")
}

impl Drop for Agent {
    fn drop(&mut self) {
        self.kill();
    }
}

#[tokio::test]
async fn tags_select_instances_and_a_weight_of_zero_is_a_fallback() {
    let agent = Agent::start().await;
    let tagged = |tags| agent.provider(&[("GDD_CONSUL_TAGS", tags)]);
    let _old = Instance::stock("old", tagged("eu")).await;
    let _new = Instance::stock("new", tagged("eu, canary")).await;
    let spare = Config { weight: 0, ..standalone("spare") };
    let _spare = Instance::start(Stock::<true>("spare"), tagged("canary"), spare).await;
    let consul = agent.provider(&[]);
    let mut all = consul.watch("Stock");
    listed(&mut all, |all| count_alive(all) == 3).await;
    assert_eq!(answering(&consul).await, ["new", "old"]);
    let both = consul.tagged("canary").tagged("eu");
    assert_eq!(listed(&mut both.watch("Stock"), |_| true).await.len(), 1);
    assert_eq!(answering(&both).await, ["new"]);
}

#[tokio::test]
async fn even_the_last_instance_goes_at_once_for_maintenance() {
    let agent = Agent::start().await;
    let stock = Instance::stock("stock", agent.provider(&[])).await;
    let mut endpoints = agent.provider(&[]).watch("Stock");
    listed(&mut endpoints, |all| count_alive(all) == 1).await;
    agent.set_maintenance(&stock, true).await;
    assert_eq!(listed(&mut endpoints, |all| count_alive(all) == 0).await, []);
    agent.set_maintenance(&stock, false).await;
    listed(&mut endpoints, |all| count_alive(all) == 1).await;
}

#[tokio::test]
async fn a_foreign_instance_is_found_by_a_query_that_blocks() {
    let agent = Agent::start().await;
    let mut endpoints = agent.provider(&[]).watch("orderService");
    listed(&mut endpoints, <[_]>::is_empty).await;
    let is_blocking = async || {
        let request = agent.client().request(Method::GET).literal("/v1/agent/metrics");
        let metrics: Value = request.send::<Value, Error>().await.unwrap();
        let mut gauges = metrics["Gauges"].as_array().unwrap().iter();
        gauges.any(|gauge| gauge["Name"] == "consul.rpc.queries_blocking" && gauge["Value"] == 1)
    };
    until("a query blocks", is_blocking).await;

    let foreign = json!({
        "Name": "orderService", "Port": 8080, "Weights": { "Passing": 9, "Warning": 2 },
        "Check": { "TTL": "1h", "Status": "warning" },
    });
    agent.register(&foreign).await;
    let found = listed(&mut endpoints, |all| all.len() == 1 && all[0].weight == 2).await;
    assert_eq!(*found[0].base_url, format!("http://{}:8080", agent.address.ip()));
    assert_eq!(found[0].state, EndpointState::Alive);
}

#[tokio::test]
async fn a_wrong_token_is_the_first_finding_of_the_overview() {
    if ran_in_own_process() {
        return;
    }
    let agent = Agent::start().await;
    let stock = Instance::stock("stock", agent.provider(&[("GDD_CONSUL_TOKEN", "hunter2")])).await;
    let outage = findings_from(&stock.node, "discovery").await[0].to_string();
    assert!(outage.contains("GDD_CONSUL_TOKEN") && !outage.contains("hunter2"), "{outage}");
}

#[tokio::test]
async fn metadata_selects_instances() {
    let agent = Agent::start().await;
    let with = |pairs| agent.provider(&[("GDD_CONSUL_METADATA", pairs)]);
    let _old = Instance::stock("old", with("version=v1,lane=blue")).await;
    let _new = Instance::stock("new", with("version = v2, lane=blue")).await;
    let blue = agent.provider(&[]).having("lane", "blue");
    listed(&mut blue.watch("Stock"), |all| count_alive(all) == 2).await;
    assert_eq!(answering(&blue.having("version", "v2")).await, ["new"]);
    assert_eq!(listed(&mut blue.having("version", "v3").watch("Stock"), |_| true).await, []);
}

#[tokio::test]
async fn stale_foreign_entries_hide_no_instance_and_get_no_calls() {
    let agent = Agent::start().await;
    for (id, port, status) in [
        ("a", 1, "critical"),
        ("b", 1, "passing"),
        ("c", 2, "passing"),
        ("d", 2, "critical"),
        ("dead", 3, "critical"),
        ("without-port", 0, "passing"),
        ("without-weight", 4, "warning"),
    ] {
        let weights = json!({ "Passing": 1, "Warning": 0 });
        let check = json!({ "TTL": "1h", "Status": status });
        let service =
            json!({ "ID": id, "Name": "prices", "Port": port, "Weights": weights, "Check": check });
        agent.register(&service).await;
    }
    let last = json!({ "ID": "last", "Name": "prices", "Port": 5 });
    agent.register(&last).await;

    let mut endpoints = agent.provider(&[]).watch("prices");
    let found =
        listed(&mut endpoints, |all| all.iter().any(|one| one.base_url.ends_with(":5"))).await;
    let ports: Vec<_> = found.iter().map(|one| one.base_url.rsplit(':').next().unwrap()).collect();
    assert_eq!((ports, count_alive(&found)), (vec!["1", "2", "5"], 3));
}

#[tokio::test]
async fn a_missing_token_is_named_and_a_renewed_one_is_read() {
    let agent = Agent::start().await;
    let _stock = Instance::stock("stock", agent.provider(&[])).await;
    let address = agent.address.to_string();
    let anonymous = Consul::from_values([("GDD_CONSUL_ADDR", &*address)]).unwrap();
    let error = call(&Client::discover("Stock", anonymous).unwrap(), "/price").await.unwrap_err();
    assert!(error.to_string().contains("without GDD_CONSUL_TOKEN"), "{error}");

    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, "00000000-0000-4000-8000-000000000000").unwrap();
    let path = file.path().to_str().unwrap();
    let values = [("GDD_CONSUL_ADDR", &*address), ("GDD_CONSUL_TOKEN_FILE", path)];
    let mut endpoints = Consul::from_values(values).unwrap().watch("Stock");
    assert_eq!(listed(&mut endpoints, |_| true).await, []);
    std::fs::write(&file, format!("{TOKEN}\r\n")).unwrap();
    listed(&mut endpoints, |all| count_alive(all) == 1).await;
}
