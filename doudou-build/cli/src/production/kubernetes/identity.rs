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

/// A service with the places that hold its keys.
struct Holder<'s, 'a> {
    service: &'s Service<'a>,
    kubectl: Kubectl,
    /// The deployment or stateful set in its manifest, or null.
    workload: Value,
    /// The secret `NAME`, which may have values that only a colleague's files have.
    own: Secret,
    keys: Secret,
}

/// No service has a dot in its name, so this is never a service's own secret.
pub(super) fn secret_name(service: &Service<'_>) -> String {
    format!("{}.keys", service.name)
}

impl<'s, 'a> Identities<'s, 'a> {
    /// Reads the keys, and plans the missing ones. With `shifts`, each service gets its next key.
    pub(super) fn plan(system: &'s System<'a>, shifts: bool) -> Result<Self> {
        let services = keys::are_used(system.workspace).then_some(&system.services);
        let mut holders =
            services.into_iter().flatten().map(Holder::read).collect::<Result<Vec<_>>>()?;
        if !keys::are_generated(
            holders.iter().map(|holder| (&*holder.service.name, holder.has_own_key())),
        )? {
            holders.clear();
        }
        let rings = holders
            .iter_mut()
            .map(|holder| Ok((holder.service.package.name.clone(), holder.plan_ring(shifts)?)));
        let rings = Rings(rings.collect::<Result<_>>()?);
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
        let saved = self.0.into_iter().map(|Holder { service, kubectl, keys, .. }| {
            kubectl.create_namespace()?;
            Ok((service.name.clone(), keys.save(&kubectl)?))
        });
        saved.collect()
    }
}

impl<'s, 'a> Holder<'s, 'a> {
    fn read(service: &'s Service<'a>) -> Result<Self> {
        let path = service.kind().path(service.package);
        let mut documents = if path.exists() { documents::read(&path)? } else { Vec::new() };
        let position = workload::position(&documents, &service.name);
        let workload = position.map(|position| documents.remove(position)).unwrap_or_default();
        let kubectl = Kubectl::new(&service.settings.destination).of(&workload);
        let own = Secret::read(&kubectl, &service.name)?;
        let keys = Secret::read(&kubectl, &secret_name(service))?;
        Ok(Self { service, kubectl, workload, own, keys })
    }

    /// Returns the value that the user gives to a variable.
    fn given(&self, name: &str) -> Option<&str> {
        let settings = &self.service.settings;
        let kept = self.own.values.get(name).filter(|_| !settings.secret.contains_key(name));
        kept.map(String::as_str).or(settings.value(name))
    }

    fn has_own_key(&self) -> bool {
        self.given(OWN_KEY).is_some() || sets_key(&self.workload)
    }

    fn plan_ring(&mut self, shifts: bool) -> Result<String> {
        if self.keys.is_unknown() {
            return Err(failure!("this account can't read the secret {}", self.keys.name).help(
                format!("allow it, or give each manifest {OWN_KEY} and {PUBLIC_KEYS} in `env`"),
            ));
        }
        let ring = match self.keys.values.get(RING) {
            Some(ring) if shifts => keys::shift(ring)?,
            Some(ring) => ring.clone(),
            None => keys::new_ring()?,
        };
        self.keys.values.insert(RING.to_owned(), ring.clone());
        Ok(ring)
    }

    fn plan_variables(&mut self, rings: &Rings, is_chosen: bool) -> Result<()> {
        let Service { name, package, .. } = self.service;
        let variables =
            Variables::from_iter(rings.variables(&package.name, self.given(PUBLIC_KEYS))?);
        let lists = [&self.keys.values, &variables]
            .map(|values| values.get(PUBLIC_KEYS).cloned().unwrap_or_default());
        if !is_chosen {
            if lists[0] != lists[1] {
                output::warning(format_args!(
                    "{name} lacks current keys until it is deployed; `doudou deploy --all` does that"
                ));
            }
            return Ok(());
        }
        let [before, after] = lists.each_ref().map(|list| {
            list.split(',')
                .filter_map(|entry| Some(entry.split_once(':')?.0))
                .collect::<BTreeSet<_>>()
        });
        for gone in before.difference(&after) {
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
