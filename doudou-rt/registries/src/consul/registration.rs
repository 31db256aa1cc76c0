//! Lists a server in a Consul agent, with a TTL check.
//!
//! An HTTP check would also pass on another service that has taken the address.

use doudou_rt::BoxError;
use doudou_rt::http::Method;
use doudou_rt::registry::EndpointState;
use doudou_rt::registry::discover::OwnEndpoint;
use serde::Deserialize;
use serde_json::json;

use super::agent::Agent;
use crate::metadata::Metadata;

/// Consul refuses a higher weight.
const MAX_WEIGHT: u32 = 65_535;

impl Agent {
    pub(super) async fn register(&self, own: &OwnEndpoint) -> Result<(), BoxError> {
        // Consul has no weight of 0, so the metadata marks a fallback.
        let weight = own.weight.clamp(1, MAX_WEIGHT);
        let service = json!({
            "ID": service_id(own),
            "Name": own.service,
            "Tags": self.own_tags,
            "Address": own.host,
            "Port": own.port,
            "Meta": self.own_metadata.with_server(own),
            "Weights": { "Passing": weight, "Warning": 1 },
            "Check": {
                "CheckID": check_id(own),
                "Name": "Readiness",
                "TTL": "15s",
                "Status": status(own),
                "DeregisterCriticalServiceAfter": "1m",
            },
        });
        self.send(self.request(Method::PUT, "/v1/agent/service/register").json(&service)).await?;
        // A check that already exists keeps its old status.
        self.update_check(own).await
    }

    pub(super) async fn renew(&self, own: &OwnEndpoint) -> Result<(), BoxError> {
        // The status for an unknown check differs between versions.
        match self.update_check(own).await {
            Ok(()) => Ok(()),
            Err(_) => self.register(own).await,
        }
    }

    pub(super) async fn deregister(&self, own: &OwnEndpoint) -> Result<(), BoxError> {
        let request = self.request(Method::PUT, "/v1/agent/service/deregister/");
        self.send(request.path("id", &service_id(own))).await.map(drop)
    }

    pub(super) async fn is_replaced(&self, own: &OwnEndpoint) -> bool {
        #[derive(Deserialize)]
        struct Service {
            #[serde(rename = "Meta")]
            metadata: Metadata,
        }

        let request = self.request(Method::GET, "/v1/agent/service/").path("id", &service_id(own));
        let Ok(answer) = self.send(request).await else { return false };
        let service = serde_json::from_slice::<Service>(&answer.into_bytes());
        service.is_ok_and(|service| service.metadata.is_newer_than(own))
    }

    async fn update_check(&self, own: &OwnEndpoint) -> Result<(), BoxError> {
        let output = match own.state {
            EndpointState::Alive => "the server is ready",
            EndpointState::Draining => "the server is shutting down",
            _ => "a readiness check fails",
        };
        let request =
            self.request(Method::PUT, "/v1/agent/check/update/").path("id", &check_id(own));
        self.send(request.json(&json!({ "Status": status(own), "Output": output }))).await.map(drop)
    }
}

/// A restarted server has the same id, and so replaces its old entry.
fn service_id(own: &OwnEndpoint) -> String {
    format!("{}-{}-{}", own.service, own.host, own.port)
}

fn check_id(own: &OwnEndpoint) -> String {
    format!("service:{}", service_id(own))
}

fn status(own: &OwnEndpoint) -> &'static str {
    if own.state == EndpointState::Alive { "passing" } else { "critical" }
}
