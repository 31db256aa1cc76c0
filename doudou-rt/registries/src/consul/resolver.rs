//! Follows the instances of a service in Consul with blocking queries.

use std::time::Duration;

use doudou_rt::BoxError;
use doudou_rt::http::Method;
use doudou_rt::registry::discover::{InvalidEndpoint, Resolve, Resolved};
use serde::Deserialize;
use serde_json::Value;

use super::agent::{Agent, PROVIDER, REQUEST_TIMEOUT};
use crate::listing::{self, AddressPointers};
use crate::metadata::Metadata;
use crate::selection::Entry;

/// Time for which a query blocks. It is short, so that a frozen agent is soon noticed.
const BLOCKING_QUERY_WAIT: Duration = Duration::from_secs(5);

const ADDRESS_POINTERS: AddressPointers =
    AddressPointers { host: "/Service/Address", port: "/Service/Port" };

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Instance {
    node: Node,
    service: Service,
    /// The checks of the node and of the instance.
    checks: Option<Vec<Check>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Node {
    address: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Service {
    /// Empty if the instance has the address of its node.
    #[serde(default)]
    address: String,
    /// Consul omits a port of 0 since 1.10.
    #[serde(default)]
    port: i64,
    meta: Option<Metadata>,
    weights: Option<Weights>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Weights {
    passing: u32,
    warning: u32,
}

#[derive(Deserialize)]
struct Check {
    #[serde(rename = "CheckID")]
    id: String,
    #[serde(rename = "Status")]
    status: String,
}

impl Resolve for Agent {
    const PROVIDER: &'static str = PROVIDER;
    /// The `X-Consul-Index` of the last response, or 0.
    type State = u64;

    async fn resolve(&self, service: &str, last_index: &mut u64) -> Result<Resolved, BoxError> {
        // After a failure, the next query must not block.
        let index = std::mem::take(last_index);
        let mut request = self.request(Method::GET, "/v1/health/service/").path("service", service);
        request = request
            .query("index", &index)
            .query("wait", &format!("{}s", BLOCKING_QUERY_WAIT.as_secs()));
        for tag in &self.required_tags {
            request = request.query("tag", tag);
        }
        let answer = self.send(request.timeout(BLOCKING_QUERY_WAIT + REQUEST_TIMEOUT)).await?;

        let not_understood =
            || format!("{}: the response isn't that of Consul; check the port", self.url());
        let header = answer.headers.get("x-consul-index").and_then(|value| value.to_str().ok());
        let new_index: u64 =
            header.and_then(|text| text.parse().ok()).ok_or_else(not_understood)?;
        let values: Vec<Value> =
            serde_json::from_slice(&answer.into_bytes()).map_err(|_| not_understood())?;
        let instances =
            listing::read::<Instance>(&values, &ADDRESS_POINTERS).ok_or_else(not_understood)?;
        // With an index of 0, the next query would return at once.
        *last_index = new_index.max(1);

        let entries = instances.into_iter().map(|instance| instance?.into_entry());
        let mut resolved = self.selection.apply(entries.collect());
        // An index that goes back shows a new or restored cluster.
        resolved.may_be_incomplete = values.is_empty() || new_index < index;
        resolved.pause = Some(Duration::ZERO);
        Ok(resolved)
    }
}

impl Instance {
    fn checks(&self) -> impl Iterator<Item = &Check> {
        self.checks.iter().flatten()
    }

    fn has_check(&self, status: &str) -> bool {
        self.checks().any(|check| check.status == status)
    }

    /// Whether `consul maint` has disabled the instance or its node.
    fn is_in_maintenance(&self) -> bool {
        self.checks().any(|check| {
            check.id == "_node_maintenance" || check.id.starts_with("_service_maintenance:")
        })
    }

    fn into_entry(self) -> Result<Entry, InvalidEndpoint> {
        let is_disabled = self.is_in_maintenance();
        let is_healthy = !self.has_check("critical");
        let has_warning = self.has_check("warning");
        let Service { address, port, meta, weights } = self.service;
        let host = if address.is_empty() { self.node.address } else { address };
        let weight = match weights {
            Some(weights) if has_warning => weights.warning,
            Some(weights) => weights.passing,
            None => 1,
        };

        let metadata = meta.unwrap_or_default();
        let mut endpoint = metadata.endpoint(&host, listing::as_port(port), is_healthy)?;
        endpoint.weight = if metadata.is_fallback() { 0 } else { weight };
        Ok(Entry { endpoint, metadata, is_disabled, has_no_weight: weight == 0 })
    }
}
