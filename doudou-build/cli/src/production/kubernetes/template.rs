//! Reads and changes the pod template of any kind of workload.

use serde_json::Value;

use super::documents::{items, set, text};

/// The kinds that have a pod template.
pub(super) const KINDS: [&str; 5] = ["Deployment", "StatefulSet", "DaemonSet", "CronJob", "Job"];
/// The keys under which pods refer to a `ConfigMap`.
pub(super) const CONFIG_MAP: [&str; 3] = ["configMapRef", "configMapKeyRef", "configMap"];
/// The keys under which pods refer to a secret.
pub(super) const SECRET: [&str; 3] = ["secretRef", "secretKeyRef", "secret"];

/// Whether a document has a pod template.
pub(super) fn exists(document: &Value) -> bool {
    KINDS.contains(&text(&document["kind"]))
}

fn of(document: &mut Value) -> Option<&mut Value> {
    let is_scheduled = document["kind"] == "CronJob";
    let path = if is_scheduled { "/spec/jobTemplate/spec/template" } else { "/spec/template" };
    if exists(document) { document.pointer_mut(path) } else { None }
}

/// Calls `visit` with each key of a document's pod template, at any depth, and its value.
fn walk(document: &mut Value, visit: &mut dyn FnMut(&str, &mut Value)) {
    let mut pending: Vec<_> = of(document).into_iter().collect();
    while let Some(value) = pending.pop() {
        match value {
            Value::Array(items) => pending.extend(items),
            Value::Object(members) => {
                members.iter_mut().for_each(|(key, member)| visit(key, member));
                pending.extend(members.values_mut());
            }
            _ => {}
        }
    }
}

/// Makes the pods refer to `new` in place of `old`. Returns whether they referred to `old`.
pub(super) fn rename(document: &mut Value, keys: [&str; 3], old: &str, new: &str) -> bool {
    let mut is_found = false;
    walk(document, &mut |key, reference| {
        for field in ["name", "secretName"] {
            if keys.contains(&key) && reference[field] == old {
                reference[field] = new.into();
                is_found = true;
            }
        }
    });
    is_found
}

pub(super) fn reads_secret(document: &Value, name: &str) -> bool {
    // Renaming the secret to itself, in a copy, only searches for it.
    rename(&mut document.clone(), SECRET, name, name)
}

pub(super) fn replace_image(document: &mut Value, old: &str, new: &str) {
    walk(document, &mut |key, image| {
        if key == "image" && *image == old {
            *image = new.into();
        }
    });
}

pub(super) fn annotate(document: &mut Value, key: &str, value: &str) {
    if let Some(template) = of(document) {
        set(template, &["metadata", "annotations", key], value);
    }
}

/// Returns the container that runs a service: by its name, by its image, or else the first.
pub(super) fn own_container<'a>(workload: &'a mut Value, service: &str) -> Option<&'a mut Value> {
    let containers = &workload["spec"]["template"]["spec"]["containers"];
    let named = items(containers).position(|container| container["name"] == service);
    let tagged = format!("{service}:");
    let by_image =
        || items(containers).position(|container| text(&container["image"]).contains(&tagged));
    let position = named.or_else(by_image).unwrap_or_default();
    let container = workload.pointer_mut(&format!("/spec/template/spec/containers/{position}"));
    container.filter(|container| container.is_object())
}

/// Returns the image of the container that runs a service.
pub(super) fn own_image(workload: &Value, service: &str) -> Option<String> {
    own_container(&mut workload.clone(), service)?["image"].as_str().map(str::to_owned)
}
