//! Sends each request to a Nacos server that answers.

use std::fmt;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::time::Duration;

use doudou_rt::BoxError;

use super::server::{Login, Operation, Parameters, Server};
use super::settings::{NacosSettings, Naming};

pub(super) const PROVIDER: &str = "nacos";

pub(super) struct Api {
    pub(super) servers: Vec<Server>,
    /// The index of the server that gets the next request. Requests stay with one server, because
    /// the lists of two may differ for a moment.
    current: AtomicUsize,
    pub(super) naming: Naming,
    namespace: String,
    group: String,
    pub(super) cluster: String,
    pub(super) has_compared_metadata: AtomicBool,
}

/// A successful response.
pub(super) struct Reply {
    /// The index of the server that sent it.
    pub(super) server: usize,
    pub(super) body: Vec<u8>,
}

impl Api {
    pub(super) fn new(settings: NacosSettings) -> Self {
        let timeout = Duration::from_millis(settings.gdd_nacos_timeout_ms.get().into());
        let password = settings.gdd_nacos_password.unwrap_or_default();
        let login = settings.gdd_nacos_username.map(|user| Login { user, password });
        let clients = settings.gdd_nacos_server_addr.0.into_iter();
        Self {
            servers: clients.map(|client| Server::new(client, timeout, login.clone())).collect(),
            current: AtomicUsize::new(0),
            naming: settings.gdd_nacos_naming,
            namespace: settings.gdd_nacos_namespace_id,
            group: settings.gdd_nacos_group_name,
            cluster: settings.gdd_nacos_cluster_name,
            has_compared_metadata: AtomicBool::new(false),
        }
    }

    /// Returns the parameters that select a service by its name in Nacos.
    pub(super) fn service_query(&self, name: &str) -> Parameters {
        vec![
            ("namespaceId", self.namespace.clone()),
            ("groupName", self.group.clone()),
            ("serviceName", name.to_owned()),
        ]
    }

    /// Returns the parameters that select an instance.
    pub(super) fn instance_query(
        &self,
        name: &str,
        cluster: &str,
        ip: &str,
        port: u16,
    ) -> Parameters {
        let mut query = self.service_query(name);
        query.push(("clusterName", cluster.to_owned()));
        query.push(("ip", ip.to_owned()));
        query.push(("port", port.to_string()));
        query
    }

    /// Tries each server at most once. An error has the cause of each.
    pub(super) async fn send(
        &self,
        operation: Operation,
        query: &Parameters,
    ) -> Result<Reply, BoxError> {
        let first = self.current.load(Relaxed);
        let mut causes = Vec::new();
        for server in (first..self.servers.len()).chain(0..first) {
            match self.servers[server].send(operation, query).await {
                Ok(body) => {
                    self.current.store(server, Relaxed);
                    return Ok(Reply { server, body });
                }
                Err(failure) if failure.is_of_server() => causes.push(failure.message),
                Err(refusal) => return Err(refusal.message.into()),
            }
        }
        Err(causes.join("; ").into())
    }

    /// Returns the error for a response that Nacos would never send.
    pub(super) fn not_understood(&self, reply: &Reply) -> BoxError {
        let url = self.servers[reply.server].url();
        format!("{url}: the response isn't that of Nacos; check the port and the path").into()
    }
}

/// Clients quote this if they find no node, so it has all that selects a service.
impl fmt::Debug for Api {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let urls: Vec<&str> = self.servers.iter().map(Server::url).collect();
        let names = self.naming.apply("*");
        write!(f, "Nacos({names} in {}/{} at {})", self.namespace, self.group, urls.join(", "))
    }
}
