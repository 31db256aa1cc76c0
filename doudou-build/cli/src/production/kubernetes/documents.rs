//! Reads the documents of manifests, and parts of Kubernetes objects.

use std::hash::Hasher;
use std::path::{Path, PathBuf};

use fnv::FnvHasher;
use serde_json::{Deserializer, Value};

use super::kubectl::Kubectl;
use crate::files::{self, TextFile};
use crate::outcome::{Context, Result, failure};

/// The label of the objects that exist only for a service. Its value is the service's name.
pub(super) const SERVICE: &str = "doudou/service";

/// Reads a manifest, or a folder of them.
pub(super) fn read(path: &Path) -> Result<Vec<Value>> {
    let name = files::shown(path);
    if !path.exists() {
        return Err(
            failure!("{name} doesn't exist").help("`doudou push -r REGISTRY` writes the manifests")
        );
    }
    let mut parsed = Vec::new();
    for file in manifests(path) {
        let documents = doudou_build::tooling::yaml_documents(&TextFile::read(&file)?.text)
            .context(format_args!("{} is not valid YAML", files::shown(&file)))?;
        parsed.extend(documents);
    }

    // kubectl's own reading counts, because it follows YAML 1.1: `0644` is octal, and `yes` is true.
    // Removing an annotation that doesn't exist prints the documents without a server.
    let print = ["annotate", "--local", "-f", &name, "-o", "json", "doudou/none-"];
    let printed = Kubectl::default().capture(&print)?;
    let printed = Deserializer::from_str(&printed).into_iter().collect::<Result<Vec<Value>, _>>();
    let documents = match printed {
        Ok(printed) if !printed.is_empty() => printed,
        _ => parsed,
    };

    // A list is replaced by its items.
    let items = documents.into_iter().flat_map(|document| {
        document["items"].as_array().cloned().unwrap_or_else(|| vec![document])
    });
    Ok(items.filter(Value::is_object).collect())
}

/// Lists the files that `kubectl -f` reads for a file or a folder.
fn manifests(path: &Path) -> Vec<PathBuf> {
    let Ok(entries) = path.read_dir() else { return vec![path.to_owned()] };
    let mut paths: Vec<_> = entries.flatten().map(|entry| entry.path()).collect();
    paths.retain(|path| path.is_file() && files::has_extension(path, &["json", "yaml", "yml"]));
    paths.sort();
    paths
}

/// Returns a string; anything else is empty.
pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Returns the items of an array; anything else has none.
pub(super) fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

pub(super) fn name(object: &Value) -> &str {
    text(&object["metadata"]["name"])
}

/// Returns `kind/name`, as kubectl takes it.
pub(super) fn id(object: &Value) -> String {
    format!("{}/{}", text(&object["kind"]).to_lowercase(), name(object))
}

pub(super) fn annotation<'a>(object: &'a Value, key: &str) -> Option<&'a str> {
    object["metadata"]["annotations"][key].as_str()
}

/// Whether deleting or reverting an object could lose data. Any custom resource could, because its
/// operator may own a database or a secret.
pub(super) fn may_hold_data(object: &Value) -> bool {
    let kinds = [
        "CustomResourceDefinition",
        "Namespace",
        "PersistentVolume",
        "PersistentVolumeClaim",
        "Secret",
    ];
    let group = text(&object["apiVersion"]).split('/').next().unwrap_or_default();
    let is_custom = group.contains('.') && !group.ends_with(".k8s.io");
    kinds.contains(&text(&object["kind"]))
        || is_custom
        || group.ends_with("snapshot.storage.k8s.io")
}

/// Returns a hash that is the same in every version. The value must not be secret.
pub(super) fn digest(value: &Value) -> String {
    let mut hasher = FnvHasher::default();
    hasher.write(value.to_string().as_bytes());
    format!("{:016x}", hasher.finish())
}

/// Sets a value below nested maps, and creates those that are missing. If the path leads through
/// another type, nothing changes: the server will report that mistake.
pub(super) fn set(object: &mut Value, path: &[&str], value: impl Into<Value>) {
    let mut place = object;
    for key in path {
        if !place.is_object() && !place.is_null() {
            return;
        }
        place = &mut place[*key];
    }
    *place = value.into();
}
