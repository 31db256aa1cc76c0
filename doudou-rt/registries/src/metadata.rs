//! The metadata of an instance. The keys are those of go-doudou and Spring Cloud where these have
//! one.

use std::collections::BTreeMap;

use doudou_rt::ConfigError;
use doudou_rt::registry::discover::{InvalidEndpoint, OwnEndpoint};
use doudou_rt::registry::{Endpoint, EndpointState};
use serde::{Deserialize, Serialize};

use crate::source::wrong_value;

const ROOT_PATH: &str = "rootPath";
const WEIGHT: &str = "weight";
const SECURE: &str = "secure";
const ZONE: &str = "zone";
const CALLEE: &str = "doudouCallee";
const STARTED_AT: &str = "doudouStartedAt";
const DRAINING: &str = "doudouDraining";
/// go-doudou's start time.
const REGISTER_AT: &str = "registerAt";

/// Both registries have only texts as values, but Java's client may register a null.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Metadata(BTreeMap<String, Option<String>>);

impl Metadata {
    /// Parses the items `key=value` of a variable.
    pub(crate) fn parse(variable: &'static str, items: &[String]) -> Result<Self, ConfigError> {
        let mut metadata = Self::default();
        for item in items {
            let (key, value) = item.split_once('=').unwrap_or_default();
            let key = key.trim();
            // An error quotes no value, which may be confidential.
            if key.is_empty() {
                return Err(wrong_value(variable, "…", "pairs like `version=v2,lane=blue`"));
            }
            if is_reserved(key) {
                let accepts = "pairs without doudou's own keys: `rootPath`, `weight`, `secure`, \
                               `zone`, `registerAt`, and those that begin with `doudou`";
                return Err(wrong_value(variable, &format!("{key}=…"), accepts));
            }
            if metadata.get(key).is_some() {
                return Err(wrong_value(
                    variable,
                    &format!("{key}=…"),
                    "pairs with different keys",
                ));
            }
            metadata.set(key, &value.trim());
        }
        Ok(metadata)
    }

    pub(crate) fn pairs(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(key, value)| (key.as_str(), value.as_deref().unwrap_or_default()))
    }

    /// Returns these pairs together with doudou's own for a server.
    pub(crate) fn with_server(&self, own: &OwnEndpoint) -> Self {
        let mut metadata = self.clone();
        metadata.set(ROOT_PATH, &own.root_path);
        metadata.set(WEIGHT, &own.weight);
        metadata.set(SECURE, &(own.scheme == "https"));
        metadata.set(STARTED_AT, &own.started_at);
        if !own.zone.is_empty() {
            metadata.set(ZONE, &own.zone);
        }
        if let Some(callee) = own.callee {
            metadata.set(CALLEE, &callee);
        }
        // An edit in Nacos's console pins the keys that exist then, so `false` is never written.
        if own.state == EndpointState::Draining {
            metadata.set(DRAINING, &true);
        }
        metadata
    }

    /// Returns the endpoint of an instance with this metadata. The caller sets its weight.
    pub(crate) fn endpoint(
        &self,
        host: &str,
        port: u16,
        is_healthy: bool,
    ) -> Result<Endpoint, InvalidEndpoint> {
        let scheme = if self.is_true(SECURE) { "https" } else { "http" };
        let mut endpoint =
            Endpoint::at(scheme, host, port, self.get(ROOT_PATH).unwrap_or_default())?;
        if let Some(start) = self.get(STARTED_AT).or_else(|| self.get(REGISTER_AT)) {
            endpoint.id = format!("{host}:{port}#{start}").into();
        }
        endpoint.zone = self.get(ZONE).unwrap_or_default().into();
        endpoint.callee = self.get(CALLEE).and_then(|callee| callee.parse().ok());
        if self.is_true(DRAINING) {
            endpoint.state = EndpointState::Draining;
        } else if !is_healthy {
            endpoint.state = EndpointState::Unready;
        }
        Ok(endpoint)
    }

    /// Whether a doudou server has registered the instance.
    pub(crate) fn is_of_doudou(&self) -> bool {
        self.get(STARTED_AT).is_some()
    }

    /// Whether the instance has `GDD_WEIGHT=0`.
    pub(crate) fn is_fallback(&self) -> bool {
        self.get(WEIGHT) == Some("0")
    }

    /// Whether the instance is a doudou server that has started after this one.
    pub(crate) fn is_newer_than(&self, own: &OwnEndpoint) -> bool {
        let Some(started_at) = self.get(STARTED_AT) else { return false };
        started_at.parse::<u64>().is_ok_and(|started_at| started_at > own.started_at)
    }

    /// Returns a key whose value keeps the calls of clients from reaching this server.
    pub(crate) fn misleading_key(&self, own: &OwnEndpoint) -> Option<&'static str> {
        let registered = Self::default().with_server(own);
        [ROOT_PATH, SECURE, CALLEE].into_iter().find(|key| self.get(key) != registered.get(key))
    }

    fn set(&mut self, key: &str, value: &impl ToString) {
        self.0.insert(key.to_owned(), Some(value.to_string()));
    }

    pub(crate) fn get(&self, key: &str) -> Option<&str> {
        self.0.get(key)?.as_deref()
    }

    fn is_true(&self, key: &str) -> bool {
        self.get(key).is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }
}

/// Whether doudou's clients read a key. Another letter case is refused too, as a likely mistake.
fn is_reserved(key: &str) -> bool {
    let is_key = |reserved: &&str| reserved.eq_ignore_ascii_case(key);
    [ROOT_PATH, WEIGHT, SECURE, ZONE, REGISTER_AT].iter().any(is_key)
        || key.to_ascii_lowercase().starts_with("doudou")
}
