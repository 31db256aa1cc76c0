//! Keeps the keys of each service in its secret `NAME.keys`.
//!
//! Pods refer to that secret by a fixed name, so a rollback gets the current keys.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::documents::{self, items};
use super::kubectl::Kubectl;
use super::secret::Secret;
use super::{template, workload};
use crate::keys::{self, OWN_KEY, PUBLIC_KEYS, RING, Rings};
use crate::outcome::{Result, failure};
use crate::output;
use crate::production::service::{Service, System, Variables};

/// The secrets of all services, before they are saved.
pub(super) struct Identities<'s, 'a>(Vec<Holder<'s, 'a>>);

/// The change that a deployment makes to existing keys.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Rotation {
    Keep,
    /// Each service signs with its next key from now on. See [`keys::shift`].
    Shift,
}

/// A service with the places that hold its keys.
struct Holder<'s, 'a> {
    service: &'s Service<'a>,
    kubectl: Kubectl,
    /// The deployment or stateful set in its manifest, or null.
    workload: Value,
    /// The secret `NAME`, which may have values that only a colleague's files have.
    service_secret: Secret,
    /// The secret `NAME.keys`.
    keys: Secret,
}

/// No service has a dot in its name, so this is never a service's own secret.
pub(super) fn secret_name(service: &Service<'_>) -> String {
    format!("{}.keys", service.name)
}

impl<'s, 'a> Identities<'s, 'a> {
    /// Reads the keys, and plans the missing ones. The result is empty if the services need no keys
    /// or have their own.
    pub(super) fn plan(system: &'s System<'a>, rotation: Rotation) -> Result<Self> {
        if !keys::are_used(system.workspace) {
            return Ok(Self(Vec::new()));
        }
        let mut holders = system.services.iter().map(Holder::read).collect::<Result<Vec<_>>>()?;
        let has_own_key =
            holders.iter().map(|holder| (&*holder.service.name, holder.has_own_key()));
        if !keys::are_generated(has_own_key)? {
            return Ok(Self(Vec::new()));
        }

        // Each service gets the public keys of all, so all rings must be known first.
        let mut rings = Rings::default();
        for holder in &mut holders {
            let ring = holder.plan_ring(rotation)?;
            rings.0.insert(holder.service.package.name.clone(), ring);
        }
        for holder in &mut holders {
            let is_chosen = system.chosen().any(|chosen| chosen.name == holder.service.name);
            holder.plan_variables(&rings, is_chosen)?;
        }
        Ok(Self(holders))
    }

    /// Refuses new keys unless a rollout gives them to every pod.
    pub(super) fn check_replaceable(&self) -> Result<()> {
        if self.0.is_empty() {
            return Err(failure!("--new-keys: this command provides no keys of services here")
                .help(format!("that needs the feature `identity`, and no {OWN_KEY} of your own")));
        }
        for Holder { service, workload, .. } in &self.0 {
            let partition = &workload["spec"]["updateStrategy"]["rollingUpdate"]["partition"];
            if !workload::has_rollout(workload) || partition.as_u64() > Some(0) {
                return Err(failure!(
                    "--new-keys: a deployment doesn't replace all pods of {}",
                    service.name
                )
                .help("use a deployment, or a stateful set without `OnDelete` and `partition`"));
            }
        }
        Ok(())
    }

    /// Saves the secrets. Returns their versions by the names of the services.
    pub(super) fn save(self) -> Result<Variables> {
        let mut versions = Variables::new();
        for Holder { service, kubectl, keys, .. } in self.0 {
            kubectl.create_namespace()?;
            versions.insert(service.name.clone(), keys.save(&kubectl)?);
        }
        Ok(versions)
    }
}

impl<'s, 'a> Holder<'s, 'a> {
    fn read(service: &'s Service<'a>) -> Result<Self> {
        let path = service.kind().path(service.package);
        let mut documents = if path.exists() { documents::read(&path)? } else { Vec::new() };
        let position = workload::position(&documents, &service.name);
        let workload = position.map_or_default(|position| documents.remove(position));
        let kubectl = Kubectl::new(&service.settings.destination).of(&workload);
        let service_secret = Secret::read(&kubectl, &service.name)?;
        let keys = Secret::read(&kubectl, &secret_name(service))?;
        Ok(Self { service, kubectl, workload, service_secret, keys })
    }

    /// Returns the value that the user gives to a variable.
    fn given(&self, name: &str) -> Option<&str> {
        let settings = &self.service.settings;
        // The secret keeps its value unless the files have a secret entry with this name.
        if !settings.secret.contains_key(name)
            && let Some(stored) = self.service_secret.values.get(name)
        {
            return Some(stored.as_str());
        }
        settings.value(name)
    }

    fn has_own_key(&self) -> bool {
        self.given(OWN_KEY).is_some() || sets_key(&self.workload)
    }

    /// Plans the service's three private keys, and returns them.
    fn plan_ring(&mut self, rotation: Rotation) -> Result<String> {
        if self.keys.is_unknown() {
            return Err(failure!("this account can't read the secret {}", self.keys.name).help(
                format!("allow it, or give each manifest {OWN_KEY} and {PUBLIC_KEYS} in `env`"),
            ));
        }
        let ring = match self.keys.values.get(RING) {
            Some(ring) if rotation == Rotation::Shift => keys::shift(ring)?,
            Some(ring) => ring.clone(),
            None => keys::new_ring()?,
        };
        self.keys.values.insert(RING.to_owned(), ring.clone());
        Ok(ring)
    }

    /// Plans the variables that the pods read. A service that isn't chosen keeps its present ones.
    fn plan_variables(&mut self, rings: &Rings, is_chosen: bool) -> Result<()> {
        let Service { name, package, .. } = self.service;
        let variables =
            Variables::from_iter(rings.variables(&package.name, self.given(PUBLIC_KEYS))?);
        let stored_keys = self.keys.values.get(PUBLIC_KEYS).map_or("", String::as_str);
        let planned_keys = variables.get(PUBLIC_KEYS).map_or("", String::as_str);
        if !is_chosen {
            if stored_keys != planned_keys {
                output::warning(format_args!(
                    "{name} lacks current keys until it is deployed; `doudou deploy --all` does that"
                ));
            }
            return Ok(());
        }

        let trusted_before = key_owners(stored_keys);
        let trusted_after = key_owners(planned_keys);
        for gone in trusted_before.difference(&trusted_after) {
            output::warning(format_args!(
                "{name} no longer trusts {gone}, which isn't in this workspace; to keep it, copy \
                 its public keys from its own secret to {PUBLIC_KEYS} of the profile"
            ));
        }
        if self.workload.is_null() {
            output::warning(format_args!(
                "the manifest of {name} must take {OWN_KEY} and {PUBLIC_KEYS} from the secret {}",
                self.keys.name
            ));
        }
        self.keys.values.extend(variables);
        Ok(())
    }
}

/// Returns the names in a list of public keys, whose entries are `NAME:KEY`.
fn key_owners(list: &str) -> BTreeSet<&str> {
    list.split(',').filter_map(|entry| entry.split_once(':')).map(|(owner, _)| owner).collect()
}

/// Whether a workload sets the service's own key in `env`.
pub(super) fn sets_key(workload: &Value) -> bool {
    let mut variables =
        workload::containers(workload).flat_map(|container| items(&container["env"]));
    variables.any(|variable| variable["name"] == OWN_KEY)
}

/// Gives a service's container its two variables, and nothing else of the secret.
pub(super) fn refer(service: &Service<'_>, workload: &mut Value) {
    let Some(container) = template::own_container(workload, &service.name) else { return };
    let reference = |key| {
        let source = json!({"secretKeyRef": {"name": secret_name(service), "key": key}});
        json!({"name": key, "valueFrom": source})
    };
    container["env"] =
        items(&container["env"]).cloned().chain([OWN_KEY, PUBLIC_KEYS].map(reference)).collect();
}
