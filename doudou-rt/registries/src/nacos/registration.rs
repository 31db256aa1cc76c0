//! Lists a server in Nacos as an ephemeral instance.

use std::sync::atomic::Ordering::Relaxed;

use doudou_rt::BoxError;
use doudou_rt::registry::EndpointState;
use doudou_rt::registry::discover::OwnEndpoint;
use serde::Deserialize;

use super::api::Api;
use super::server::{Operation, Parameters};

/// Nacos refuses a higher weight.
const MAX_WEIGHT: u32 = 10_000;

/// The codes of success in v3, and of a heartbeat in v1.
const SUCCESS_CODES: [i64; 2] = [0, 10200];

/// The result of a request that the server has understood.
#[derive(PartialEq, Eq)]
enum Outcome {
    Done,
    /// A heartbeat gets this if the instance is unknown.
    Refused {
        code: i64,
    },
}

impl Api {
    pub(super) async fn register(&self, own: &OwnEndpoint) -> Result<(), BoxError> {
        for mut query in self.own_queries(own) {
            query.push(("weight", own.weight.min(MAX_WEIGHT).to_string()));
            // `enabled` belongs to the operator: once it is set in the console, ours is ignored.
            query.push(("healthy", (own.state == EndpointState::Alive).to_string()));
            query.push(("metadata", serde_json::to_string(&self.own_metadata.with_server(own))?));
            self.write(Operation::Register, &query).await?.into_result()?;
        }
        Ok(())
    }

    pub(super) async fn renew(&self, own: &OwnEndpoint) -> Result<(), BoxError> {
        // A heartbeat would make the instance healthy.
        if own.state != EndpointState::Alive {
            return self.register(own).await;
        }
        for mut query in self.own_queries(own) {
            query.push(("heartBeat", "true".to_owned()));
            if self.write(Operation::Heartbeat, &query).await? != Outcome::Done {
                return self.register(own).await;
            }
        }
        // By the first heartbeat, the list shows the registration.
        if !self.has_checked_entry.swap(true, Relaxed) {
            self.warn_of_old_metadata(own).await;
            self.warn_of_namespace_name().await;
        }
        Ok(())
    }

    /// After an edit in the console, Nacos keeps the metadata of an address for later processes.
    async fn warn_of_old_metadata(&self, own: &OwnEndpoint) {
        let listed = self.listed_metadata(own).await;
        if let Some(key) = listed.and_then(|listed| listed.misleading_key(own)) {
            tracing::warn!(
                service = own.service,
                "Nacos lists this server with another `{key}` than it has registered, so calls to \
                 it fail; remove the instance's metadata in the console, or stop the server for \
                 two minutes"
            );
        }
    }

    /// Nacos registers a server under any namespace id, also if that is the name of a namespace.
    /// Nothing is logged for a user who may not list the namespaces.
    async fn warn_of_namespace_name(&self) {
        #[derive(Deserialize)]
        struct Body {
            data: Vec<Namespace>,
        }

        #[derive(Deserialize)]
        struct Namespace {
            #[serde(rename = "namespace")]
            id: String,
            #[serde(rename = "namespaceShowName")]
            name: String,
        }

        // Nacos 2 lists the namespace `public` with an empty id.
        if self.namespace == "public" {
            return;
        }
        let server = self.current_server();
        let Ok(body) = server.send(Operation::Namespaces, &Parameters::new()).await else { return };
        let Ok(Body { data: namespaces }) = serde_json::from_slice(&body) else { return };
        if namespaces.iter().any(|namespace| namespace.id == self.namespace) {
            return;
        }
        if let Some(meant) = namespaces.iter().find(|namespace| namespace.name == self.namespace) {
            tracing::warn!(
                id = meant.id,
                "GDD_NACOS_NAMESPACE_ID is the name of a namespace, so that namespace doesn't list \
                 this server; set it to the id"
            );
        }
    }

    pub(super) async fn is_replaced(&self, own: &OwnEndpoint) -> bool {
        self.listed_metadata(own).await.is_some_and(|listed| listed.is_newer_than(own))
    }

    pub(super) async fn deregister(&self, own: &OwnEndpoint) -> Result<(), BoxError> {
        for query in self.own_queries(own) {
            self.write(Operation::Deregister, &query).await?.into_result()?;
        }
        Ok(())
    }

    /// Returns the parameters that select the instance, once for each spelling of its service.
    fn own_queries(&self, own: &OwnEndpoint) -> Vec<Parameters> {
        // Other clients put the address into a URL as it is.
        let ip = if own.host.contains(':') { format!("[{}]", own.host) } else { own.host.clone() };
        let queries = own.spellings.iter().map(|name| {
            let mut query =
                self.instance_query(&self.naming.apply(name), &self.cluster, &ip, own.port);
            query.push(("ephemeral", "true".to_owned()));
            query
        });
        queries.collect()
    }

    async fn write(&self, operation: Operation, query: &Parameters) -> Result<Outcome, BoxError> {
        #[derive(Deserialize)]
        struct Body {
            code: i64,
        }

        let reply = self.send(operation, query).await?;
        // v1 answers in JSON only to a heartbeat.
        if reply.body.trim_ascii() == b"ok" {
            return Ok(Outcome::Done);
        }
        match serde_json::from_slice(&reply.body) {
            Ok(Body { code }) if SUCCESS_CODES.contains(&code) => Ok(Outcome::Done),
            Ok(Body { code }) => Ok(Outcome::Refused { code }),
            Err(_) => Err(self.not_understood(&reply)),
        }
    }
}

impl Outcome {
    fn into_result(self) -> Result<(), BoxError> {
        match self {
            Self::Done => Ok(()),
            Self::Refused { code } => {
                Err(format!("Nacos answered with the error code {code}").into())
            }
        }
    }
}
