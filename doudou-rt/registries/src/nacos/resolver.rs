//! Lists the instances of a service in Nacos.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use doudou_rt::BoxError;
use doudou_rt::registry::discover::{InvalidEndpoint, OwnEndpoint, Resolve, Resolved};
use serde::Deserialize;
use serde_json::Value;

use super::api::{Api, PROVIDER};
use super::server::{Operation, Parameters};
use crate::listing::{self, AddressPointers};
use crate::metadata::Metadata;
use crate::selection::{Entry, Selection};

const ADDRESS_POINTERS: AddressPointers = AddressPointers { host: "/ip", port: "/port" };

/// The query of one provider. It polls, because the HTTP API has no long poll for instances.
#[derive(Clone)]
pub(super) struct Resolver {
    pub(super) api: Arc<Api>,
    pub(super) selection: Selection,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Instance {
    ip: String,
    port: i64,
    weight: f64,
    healthy: bool,
    enabled: bool,
    cluster_name: String,
    metadata: Option<Metadata>,
}

struct Listing {
    instances: Vec<Result<Instance, InvalidEndpoint>>,
    origin: Origin,
}

/// Facts about a listing by which the next one is judged.
#[derive(Default)]
pub(super) struct Origin {
    /// The index of the server that answered.
    server: Option<usize>,
    /// The parameters that select one of the instances.
    sample: Option<Parameters>,
}

impl Resolve for Resolver {
    const PROVIDER: &'static str = PROVIDER;
    // Each request has its own timeout, and a query may need one for each server.
    const TIMEOUT: Duration = Duration::MAX;
    type State = Origin;

    async fn resolve(&self, service: &str, previous: &mut Origin) -> Result<Resolved, BoxError> {
        let mut listing = self.api.list(service).await?;
        let mut may_be_incomplete = listing.instances.is_empty();
        // The list omits disabled instances. So if it is empty while an instance of the previous
        // listing still exists, Nacos has lost nothing.
        if may_be_incomplete && self.api.has_sample(previous).await {
            // That instance may also have been lost, and be the first to have registered again.
            // A second listing then shows it, and may still lack the others.
            listing = self.api.list(service).await?;
            may_be_incomplete = !listing.instances.is_empty();
        }
        // Another server may not know yet what the last one knew.
        may_be_incomplete |= listing.origin.server != previous.server;
        *previous = listing.origin;

        // Nacos has weights from 0.01, but an endpoint's is a whole number.
        let mut readable = listing.instances.iter().flatten();
        let has_fractions = readable.any(|instance| instance.weight.fract() != 0.0);
        let scale = if has_fractions { 100.0 } else { 1.0 };
        let entries = listing.instances.into_iter().map(|instance| instance?.into_entry(scale));
        let mut resolved = self.selection.apply(entries.collect());
        resolved.may_be_incomplete = may_be_incomplete;
        resolved.pause = Some(self.api.poll_interval);
        Ok(resolved)
    }
}

/// Clients quote this if they find no node, so it has all that selects an instance.
impl fmt::Debug for Resolver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Nacos({}{})", self.api, self.selection)
    }
}

impl Api {
    /// Returns the metadata with which Nacos lists the address of this server. The list lags about
    /// half a second behind a registration.
    pub(super) async fn listed_metadata(&self, own: &OwnEndpoint) -> Option<Metadata> {
        let listing = self.list(own.spellings.first()?).await.ok()?;
        let is_own = |instance: &Instance| {
            instance.ip.trim_matches(['[', ']']) == own.host
                && instance.port() == own.port
                && instance.cluster_name == self.cluster
        };
        listing.instances.into_iter().flatten().find(is_own)?.metadata
    }

    async fn list(&self, service: &str) -> Result<Listing, BoxError> {
        #[derive(Deserialize)]
        struct Body {
            /// v1 has `hosts`, and v3 has `data`.
            #[serde(alias = "data")]
            hosts: Vec<Value>,
        }

        let name = self.naming.apply(service);
        let mut query = self.service_query(&name);
        // This is an empty list of clusters, which selects all. Without it, or with an empty value,
        // the v3 of Nacos 3.0 lists only the cluster `DEFAULT`.
        query.push(("clusterName", ",".to_owned()));
        let reply = self.send(Operation::List, &query).await?;
        let Ok(Body { hosts }) = serde_json::from_slice(&reply.body) else {
            return Err(self.not_understood(&reply));
        };
        let instances = listing::read::<Instance>(&hosts, &ADDRESS_POINTERS)
            .ok_or_else(|| self.not_understood(&reply))?;
        let sample = instances.iter().flatten().next().map(|instance| {
            self.instance_query(&name, &instance.cluster_name, &instance.ip, instance.port())
        });
        Ok(Listing { instances, origin: Origin { server: Some(reply.server), sample } })
    }

    /// Whether Nacos confirms that an instance of an earlier listing exists. Version 3 tells that
    /// only to a user with write permission.
    async fn has_sample(&self, origin: &Origin) -> bool {
        let Origin { server: Some(server), sample: Some(sample) } = origin else { return false };
        self.servers[*server].send(Operation::Describe, sample).await.is_ok()
    }
}

impl Instance {
    fn port(&self) -> u16 {
        listing::as_port(self.port)
    }

    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "`as` saturates")]
    fn into_entry(self, weight_scale: f64) -> Result<Entry, InvalidEndpoint> {
        let port = self.port();
        let metadata = self.metadata.unwrap_or_default();
        let mut endpoint = metadata.endpoint(&self.ip, port, self.healthy)?;
        endpoint.weight = (self.weight * weight_scale).round() as u32;
        if endpoint.zone.is_empty() {
            endpoint.zone = self.cluster_name.into();
        }
        let has_no_weight = self.weight <= 0.0;
        Ok(Entry { endpoint, metadata, is_disabled: !self.enabled, has_no_weight })
    }
}
