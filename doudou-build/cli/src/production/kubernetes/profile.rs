//! Adapts the manifest of a service to a profile. This needs no cluster.
//!
//! The settings become an immutable `ConfigMap` that is named by its content. So a change replaces
//! the pods, and a failed release can't harm the old ones.

use serde_json::{Value, json};

use super::documents::{SERVICE, digest, id, items, name, set};
use super::loaded::Manifest;
use super::manifest;
use super::variables::{check_root, check_seeds, warn_of_hidden};
use super::{template, workload};
use crate::outcome::{Result, failure};
use crate::production::service::{Kind, Service, System, Variables};
use crate::production::settings;

/// The parts of an adapted manifest that further checks need.
pub(super) struct Adapted {
    /// A copy of the container that runs the service.
    pub(super) container: Value,
    /// The variables that aren't secret.
    pub(super) variables: Variables,
    /// The `ConfigMap` with these variables, which is now the first document.
    pub(super) settings: Option<Value>,
}

/// Gives all workloads of a manifest the settings of the profile. `routes` are the public routes.
pub(super) fn adapt<'a>(
    system: &System<'a>,
    service: &Service<'a>,
    kind: Kind,
    manifest: &mut Manifest,
    routes: &[Value],
) -> Result<Adapted> {
    let has_generated = !service.has_plain_manifest(kind);
    // A manifest without generated settings has its defaults in `env`, and gets only the profile.
    let variables = if has_generated {
        manifest::settings(system, service, kind)
    } else {
        settings::values(&service.settings.public).collect()
    };
    let settings = if variables.is_empty() {
        None
    } else {
        Some(config_map(service, &variables, manifest.own_kubectl().namespace()))
    };
    if let Some(settings) = &settings {
        if has_generated {
            replace_generated_settings(service, manifest, name(settings), &variables);
        }
        manifest.documents.insert(0, settings.clone());
        manifest.position += 1;
    }

    let file = &manifest.file;
    let workload = &mut manifest.documents[manifest.position];
    if has_generated {
        extend_grace_period(workload, service.termination_seconds());
    }
    set(workload, &["metadata", "annotations", workload::PROFILE], &*system.profile);

    let no_container = failure!("{file}: {} has no container", id(workload))
        .help("delete the file, and `doudou push` writes it again");
    let container = template::own_container(workload, &service.name).ok_or(no_container)?;
    if kind == Kind::StatefulSet {
        check_seeds(system, service, file, container)?;
    }
    if let Some(settings) = &settings {
        refer_to(container, name(settings));
    }
    if !routes.is_empty() {
        check_root(service, file, container)?;
    }
    warn_of_hidden(service, kind, file, container, has_generated);
    Ok(Adapted { container: container.clone(), variables, settings })
}

/// Makes all pods read the `ConfigMap` `new_name` instead of the manifest's generated one, which is
/// then removed unless another resource reads it.
fn replace_generated_settings(
    service: &Service<'_>,
    manifest: &mut Manifest,
    new_name: &str,
    variables: &Variables,
) {
    let plain_name = service.settings_name();
    for document in &mut manifest.documents {
        template::rename(document, template::CONFIG_MAP, &plain_name, new_name);
    }

    // A custom resource may read the settings under their plain name.
    let reference = json!({"name": plain_name}).to_string();
    let is_still_read =
        manifest.documents.iter().any(|document| document["spec"].to_string().contains(&reference));
    let is_generated = |document: &Value| id(document) == format!("configmap/{plain_name}");
    if let Some(generated) = manifest.documents.iter_mut().find(|document| is_generated(document)) {
        generated["data"] = json!(variables);
    }
    if !is_still_read {
        manifest.retain(|document| !is_generated(document));
    }
}

/// Raises a workload's `terminationGracePeriodSeconds` to `minimum`, if it sets a lower one.
fn extend_grace_period(workload: &mut Value, minimum: u64) {
    let key = "terminationGracePeriodSeconds";
    let written = workload["spec"]["template"]["spec"][key].as_u64();
    if written.is_some_and(|seconds| seconds < minimum) {
        set(workload, &["spec", "template", "spec", key], minimum);
    }
}

/// Returns a `ConfigMap` whose name follows from its data. Pods of the previous release keep theirs.
fn config_map(service: &Service<'_>, variables: &Variables, namespace: Option<&str>) -> Value {
    let name = format!("{}-{}", service.settings_name(), digest(&json!(variables)));
    let mut metadata = json!({"name": name, "labels": {SERVICE: service.name}});
    if let Some(namespace) = namespace {
        metadata["namespace"] = namespace.into();
    }
    json!({
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": metadata,
        "immutable": true,
        "data": variables,
    })
}

/// Makes a container read a `ConfigMap` before all other sources, unless it reads it already.
fn refer_to(container: &mut Value, config_map: &str) {
    if items(&container["envFrom"]).all(|source| source["configMapRef"]["name"] != config_map) {
        let first = json!({"configMapRef": {"name": config_map}});
        container["envFrom"] =
            [&first].into_iter().chain(items(&container["envFrom"])).cloned().collect();
    }
}
