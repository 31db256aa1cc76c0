//! Sends each request to a Nacos server that answers.

use std::fmt;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::time::Duration;

use doudou_rt::registry::discover::AccessDenied;
use doudou_rt::{BoxError, ConfigError};

use super::server::{Failure, Login, Operation, Parameters, Server};
use super::settings::{NacosSettings, Naming};
use crate::metadata::Metadata;
use crate::source::Source;

pub(super) const PROVIDER: &str = "nacos";

pub(super) struct Api {
    pub(super) servers: Vec<Server>,
    /// The index of the server that gets the next request. Requests stay with one server, because
    /// the lists of two may differ for a moment.
    current: AtomicUsize,
    pub(super) naming: Naming,
    pub(super) namespace: String,
    group: String,
    pub(super) cluster: String,
    pub(super) poll_interval: Duration,
    /// The user's pairs with which a server is registered.
    pub(super) own_metadata: Metadata,
    /// Whether the first heartbeat has looked for mistakes that Nacos accepts silently.
    pub(super) has_checked_entry: AtomicBool,
}

/// A successful response.
pub(super) struct Reply {
    /// The index of the server that sent it.
    pub(super) server: usize,
    pub(super) body: Vec<u8>,
}

impl Api {
    pub(super) fn new(source: &Source) -> Result<Self, ConfigError> {
        let settings: NacosSettings = source.read()?;
        let timeout = Duration::from_millis(settings.gdd_nacos_timeout_ms.get().into());
        let login = Login::new(&settings, source);
        let clients = settings.clients()?.into_iter();
        let servers: Vec<_> =
            clients.map(|client| Server::new(client, timeout, login.clone())).collect();
        Ok(Self {
            // Otherwise all processes would load the first server.
            current: AtomicUsize::new(random_below(servers.len())),
            servers,
            poll_interval: settings.poll_interval()?,
            own_metadata: settings.metadata()?,
            naming: settings.gdd_nacos_naming,
            namespace: settings.gdd_nacos_namespace_id,
            group: settings.gdd_nacos_group_name,
            cluster: settings.gdd_nacos_cluster_name,
            has_checked_entry: AtomicBool::new(false),
        })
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

    pub(super) fn current_server(&self) -> &Server {
        &self.servers[self.current.load(Relaxed)]
    }

    /// Tries each server at most once. An error has the cause of each.
    pub(super) async fn send(
        &self,
        operation: Operation,
        query: &Parameters,
    ) -> Result<Reply, BoxError> {
        let first = self.current.load(Relaxed);
        let mut failures = Vec::new();
        for server in (first..self.servers.len()).chain(0..first) {
            match self.servers[server].send(operation, query).await {
                Ok(body) => {
                    self.current.store(server, Relaxed);
                    return Ok(Reply { server, body });
                }
                // A refusal may also be the fault of one server, or of a proxy in front of it.
                Err(failure) => failures.push(failure),
            }
        }

        let causes: Vec<&str> = failures.iter().map(|failure| &*failure.message).collect();
        let causes = causes.join("; ");
        if failures.iter().all(Failure::is_denial) {
            return Err(AccessDenied::new(causes).into());
        }
        Err(causes.into())
    }

    /// Returns the error for a response that Nacos would never send. The next request goes to
    /// another server.
    pub(super) fn not_understood(&self, reply: &Reply) -> BoxError {
        self.current.store((reply.server + 1) % self.servers.len(), Relaxed);
        let url = self.servers[reply.server].url();
        format!("{url}: the response isn't that of Nacos; check the port and the path").into()
    }
}

/// Writes all that selects a service.
impl fmt::Display for Api {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let urls: Vec<&str> = self.servers.iter().map(Server::url).collect();
        let names = self.naming.apply("*");
        write!(f, "{names} in {}/{} at {}", self.namespace, self.group, urls.join(", "))
    }
}

#[expect(clippy::cast_possible_truncation, reason = "any part of the bits will do")]
fn random_below(limit: usize) -> usize {
    doudou_text::random::number() as usize % limit
}
