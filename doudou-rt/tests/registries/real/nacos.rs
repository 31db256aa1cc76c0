//! The Nacos at `NACOS_URL`, and what only Nacos has.

use std::net::{SocketAddr, ToSocketAddrs};
use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;

use doudou_registries::Nacos;
use doudou_rt::client::{Client, ClientError};
use doudou_rt::http::{Method, Uri};
use doudou_rt::registry::Discover;
use doudou_rt::{Config, Error, Server};
use doudou_test_support::{ran_in_own_process, skip};
use serde_json::Value;
use tracing::Level;

use super::instance::{Instance, answering, client, count_alive, standalone};
use crate::etcd::process::Proxy;
use crate::log::Log;
use crate::registries::listed;
use crate::registry::node::Node;
use crate::registry::rollouts::system::{Stock, Traffic, findings_from, until};

/// A group of services that no other test uses.
pub(super) struct Group {
    pub(super) address: SocketAddr,
    /// The server's context path.
    path: String,
    name: String,
    user: String,
    password: String,
}

impl Group {
    pub(super) fn new_or_skip() -> Option<Self> {
        static NUMBER: AtomicU32 = AtomicU32::new(0);
        let variable = |name| std::env::var(name).unwrap_or_default();
        let Ok(url) = variable("NACOS_URL").parse::<Uri>() else {
            skip("Nacos was skipped, because NACOS_URL is not set");
            return None;
        };
        Some(Self {
            address: url.authority().unwrap().as_str().to_socket_addrs().unwrap().next().unwrap(),
            path: url.path().to_owned(),
            name: format!("test-{}-{}", std::process::id(), NUMBER.fetch_add(1, Relaxed)),
            user: variable("NACOS_USERNAME"),
            password: variable("NACOS_PASSWORD"),
        })
    }

    pub(super) fn provider_at(&self, addresses: &[SocketAddr], more: &[(&str, &str)]) -> Nacos {
        let urls: Vec<_> = addresses.iter().map(|address| self.url_at(*address)).collect();
        let urls = urls.join(",");
        let values = [
            ("GDD_NACOS_SERVER_ADDR", &*urls),
            ("GDD_NACOS_GROUP_NAME", &self.name),
            ("GDD_NACOS_USERNAME", &self.user),
            ("GDD_NACOS_PASSWORD", &self.password),
        ];
        Nacos::from_values(values.iter().chain(more).copied()).unwrap()
    }

    fn provider(&self, more: &[(&str, &str)]) -> Nacos {
        self.provider_at(&[self.address], more)
    }

    fn url_at(&self, address: SocketAddr) -> String {
        format!("http://{address}{}", self.path)
    }

    /// Removes the instances of a service behind their backs.
    pub(super) async fn forget(&self, service: &str) {
        let endpoints = listed(&mut self.provider(&[]).watch(service), |_| true).await;
        for endpoint in endpoints {
            let address = endpoint.base_url.strip_prefix("http://").unwrap().parse().unwrap();
            self.operate(Method::DELETE, service, address, &[]).await;
        }
    }

    /// Changes an instance as the console does.
    async fn operate(
        &self,
        method: Method,
        service: &str,
        instance: SocketAddr,
        changes: &[(&str, &str)],
    ) {
        let (client, path) = match self.log_in("/v3/auth/user/login").await {
            Ok(client) => (client, "/v3/admin/ns/instance"),
            Err(_) => (self.log_in("/v1/auth/users/login").await.unwrap(), "/v1/ns/instance"),
        };
        let mut request = client.request(method).literal(path).query("groupName", &self.name);
        request = request.query("serviceName", &format!("{service}_rest"));
        request = request.query("ip", &instance.ip()).query("port", &instance.port());
        for (name, value) in changes {
            request = request.query(name, value);
        }
        request.query("ephemeral", &true).send_empty::<Error>().raw().await.unwrap();
    }

    async fn create_namespace(&self, id: &str, name: &str) {
        let (client, path, parameter) = match self.log_in("/v3/auth/user/login").await {
            Ok(client) => (client, "/v3/admin/core/namespace", "namespaceId"),
            Err(_) => {
                let client = self.log_in("/v1/auth/users/login").await.unwrap();
                (client, "/v1/console/namespaces", "customNamespaceId")
            }
        };
        let request = client.request(Method::POST).literal(path).form(parameter, id);
        let request = request.form("namespaceName", name).form("namespaceDesc", "test");
        request.send_empty::<Error>().raw().await.unwrap();
    }

    async fn log_in(&self, path: &str) -> Result<Client, ClientError> {
        let client = Client::new(&self.url_at(self.address))?;
        let request = client.request(Method::POST).literal(path);
        let request = request.form("username", &self.user).form("password", &self.password);
        let session: Value = request.send().await?;
        Ok(client.with_bearer(session["accessToken"].as_str().unwrap()))
    }
}

#[tokio::test]
async fn the_namespace_the_group_and_the_naming_select_a_service() {
    let Some(group) = Group::new_or_skip() else { return };
    let other_group = format!("{}-other", group.name);
    let choices = [
        ("default", ("GDD_NACOS_CLUSTER_NAME", "hangzhou")),
        ("namespace", ("GDD_NACOS_NAMESPACE_ID", "staging")),
        ("group", ("GDD_NACOS_GROUP_NAME", &other_group)),
        ("spring", ("GDD_NACOS_NAMING", "spring")),
    ];
    let mut instances = Vec::new();
    for (name, setting) in choices {
        instances.push(Instance::stock(name, group.provider(&[setting])).await);
        listed(&mut group.provider(&[setting]).watch("Stock"), |all| count_alive(all) > 0).await;
    }
    for (name, setting) in choices {
        assert_eq!(answering(&group.provider(&[setting])).await, [name]);
    }
    let with_suffix = listed(&mut group.provider(&[]).watch("Stock_rest"), |_| true).await;
    assert_eq!(&*with_suffix[0].zone, "hangzhou");
}

#[tokio::test]
async fn the_console_sets_weights_and_disables_even_the_last_instance() {
    let Some(group) = Group::new_or_skip() else { return };
    let a = Instance::stock("a", group.provider(&[])).await;
    let heavy = Config { weight: u32::MAX, ..standalone("b") };
    let b = Instance::start(Stock::<true>("b"), group.provider(&[]), heavy).await;
    let nacos = group.provider(&[]);
    let mut endpoints = nacos.watch("Stock");
    listed(&mut endpoints, |all| count_alive(all) == 2).await;

    group.operate(Method::PUT, "Stock", a.node.address, &[("weight", "0.5")]).await;
    let found =
        listed(&mut endpoints, |all| all.iter().any(|endpoint| endpoint.weight == 50)).await;
    assert!(found.iter().any(|endpoint| endpoint.weight == 1_000_000), "{found:?}");

    // An instance that the console has edited still follows its readiness.
    a.is_ready.send_replace(false);
    listed(&mut endpoints, |all| count_alive(all) == 1).await;
    a.is_ready.send_replace(true);
    listed(&mut endpoints, |all| count_alive(all) == 2).await;

    group.operate(Method::PUT, "Stock", b.node.address, &[("enabled", "false")]).await;
    assert_eq!(listed(&mut endpoints, |all| count_alive(all) == 1).await.len(), 1);
    assert_eq!(answering(&nacos).await, ["a"]);
    group.operate(Method::PUT, "Stock", a.node.address, &[("enabled", "false")]).await;
    assert_eq!(listed(&mut endpoints, |all| count_alive(all) == 0).await, []);
}

#[tokio::test]
async fn a_server_warns_if_the_console_has_pinned_an_old_root_path() {
    let Some(group) = Group::new_or_skip() else { return };
    let log = Log::collect(Level::WARN);
    let config = standalone("stock");
    let old = Instance::start(Stock::<true>("old"), group.provider(&[]), config.clone()).await;
    listed(&mut group.provider(&[]).watch("Stock"), |all| count_alive(all) == 1).await;
    group
        .operate(Method::PUT, "Stock", old.node.address, &[("metadata", r#"{"rootPath":""}"#)])
        .await;
    old.crash().await;
    let moved = Config { route_root_path: "/v2".parse().unwrap(), ..config };
    let _new =
        Node::run(Server::new(Stock::<true>("new")).announce(group.provider(&[])), moved).await;
    until("the warning", async || log.text().contains("another `rootPath`")).await;
}

#[tokio::test]
async fn requests_go_to_the_next_server_when_one_is_down_or_hangs() {
    let Some(group) = Group::new_or_skip() else { return };
    let down = Proxy::to(group.address).await;
    // It accepts no connection, so requests get no answer.
    let hanging = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let servers = [down.address, hanging.local_addr().unwrap(), group.address];
    // Each provider begins with a random server. Only the last one answers after the cut.
    let old = Instance::stock("old", group.provider_at(&servers, &[])).await;
    let nacos = group.provider_at(&servers, &[]);
    let mut endpoints = nacos.watch("Stock");
    listed(&mut endpoints, |all| count_alive(all) == 1).await;
    let mut traffic = Traffic::start(client(&nacos), "/price");

    down.cut();
    let _new = Instance::stock("new", group.provider_at(&servers, &[])).await;
    listed(&mut endpoints, |all| count_alive(all) == 2).await;
    old.stop().await;
    traffic.assert_flows().await;
    assert_eq!(answering(&nacos).await, ["new"]);
}

#[tokio::test]
async fn a_wrong_password_is_the_first_finding_of_the_overview() {
    let Some(group) = Group::new_or_skip() else { return };
    if ran_in_own_process() {
        return;
    }
    let stock =
        Instance::stock("stock", group.provider(&[("GDD_NACOS_PASSWORD", "hunter2")])).await;
    let outage = findings_from(&stock.node, "discovery").await[0].to_string();
    assert!(outage.contains("GDD_NACOS_PASSWORD") && !outage.contains("hunter2"), "{outage}");
}

#[tokio::test]
async fn metadata_selects_instances_and_a_weight_of_zero_from_the_console_stops_calls() {
    let Some(group) = Group::new_or_skip() else { return };
    let with = |pairs| group.provider(&[("GDD_NACOS_METADATA", pairs)]);
    let _old = Instance::stock("old", with("version=v1")).await;
    let new = Instance::stock("new", with("version=v2,team.name=书店 & co")).await;
    let nacos = group.provider(&[]);
    listed(&mut nacos.watch("Stock"), |all| count_alive(all) == 2).await;
    let canaries = nacos.having("version", "v2").having("team.name", "书店 & co");
    assert_eq!(answering(&canaries).await, ["new"]);

    let mut endpoints = canaries.watch("Stock");
    listed(&mut endpoints, |all| count_alive(all) == 1).await;
    group.operate(Method::PUT, "Stock", new.node.address, &[("weight", "0")]).await;
    assert_eq!(listed(&mut endpoints, |all| count_alive(all) == 0).await, []);
}

#[tokio::test]
async fn a_server_warns_of_the_name_of_a_namespace() {
    let Some(group) = Group::new_or_skip() else { return };
    let id = format!("{}-id", group.name);
    group.create_namespace(&id, &group.name).await;
    let log = Log::collect(Level::WARN);
    let provider = group.provider(&[("GDD_NACOS_NAMESPACE_ID", &group.name)]);
    let server = Server::new(Stock::<true>("stock")).announce(provider);
    let _stock = Node::run(server, standalone("stock")).await;
    until("the warning", async || log.text().contains(&id)).await;
}

#[tokio::test]
async fn a_renewed_password_file_is_read() {
    let Some(group) = Group::new_or_skip() else { return };
    let _stock = Instance::stock("stock", group.provider(&[])).await;
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, "expired").unwrap();
    let path = file.path().to_str().unwrap();
    let nacos = group.provider(&[("GDD_NACOS_PASSWORD", ""), ("GDD_NACOS_PASSWORD_FILE", path)]);
    let mut endpoints = nacos.watch("Stock");
    assert_eq!(listed(&mut endpoints, |_| true).await, []);
    std::fs::write(&file, &group.password).unwrap();
    listed(&mut endpoints, |all| count_alive(all) == 1).await;
}

#[tokio::test]
async fn calls_do_not_wait_after_the_login_of_an_unknown_user() {
    let Some(group) = Group::new_or_skip() else { return };
    let mut endpoints = group.provider(&[("GDD_NACOS_USERNAME", "nobody")]).watch("Stock");
    assert_eq!(listed(&mut endpoints, |_| true).await, []);
}
