//! Tells the changes that break the public API from those between services.

use doudou_build::{Change, compat_all};
use serde_json::Value;

use crate::outcome::{Context, Result};

const MARK: &str = "x-expose";

/// Whether a document has an operation with `#[expose]`.
pub(super) fn exists_in(document: &str) -> bool {
    operations(document).iter().any(|operation| operation.is_public)
}

/// Breaking changes, by the callers that they affect.
pub(super) struct Split {
    pub(super) public: Vec<Change>,
    pub(super) internal: Vec<Change>,
}

/// Splits changes into those that concern the public operations of `old`, and the others.
pub(super) fn split(old: &str, new: &str, mut changes: Vec<Change>) -> Result<Split> {
    if !exists_in(old) {
        return Ok(Split { public: Vec::new(), internal: changes });
    }
    let mut public = compat_all(&public_part(old), new).context("can't compare the documents")?;
    public.retain(|change| change.impact == doudou_build::Impact::Breaking);

    let key = |change: &Change| (change.old.clone(), change.kind, change.subject.clone());
    let public_keys: Vec<_> = public.iter().map(key).collect();
    changes.retain(|change| !public_keys.contains(&key(change)));
    Ok(Split { public, internal: changes })
}

/// Returns a document without the operations that lack `#[expose]`.
fn public_part(document: &str) -> String {
    let mut document: Value = document.parse().unwrap_or_default();
    if let Some(paths) = document["paths"].as_object_mut() {
        paths.retain(|_, item| {
            let Some(operations) = item.as_object_mut() else { return false };
            operations.retain(|_, operation| operation[MARK] == true);
            !operations.is_empty()
        });
    }
    document.to_string()
}

/// Describes the operations that still exist, but have lost `#[expose]`.
pub(super) fn withdrawn(old: &str, new: &str) -> Vec<String> {
    let new = operations(new);
    let is_private = |shape: &str| new.iter().any(|now| now.shape == shape && !now.is_public);
    let lost = operations(old).into_iter().filter(|was| was.is_public && is_private(&was.shape));
    lost.map(|was| format!("`{}` is no longer exposed", was.route)).collect()
}

struct Operation {
    route: String,
    /// The route without the names of its parameters.
    shape: String,
    is_public: bool,
}

fn operations(document: &str) -> Vec<Operation> {
    let document: Value = document.parse().unwrap_or_default();
    let mut all = Vec::new();
    for (path, item) in document["paths"].as_object().into_iter().flatten() {
        for (verb, operation) in item.as_object().into_iter().flatten() {
            let route = format!("{} {path}", verb.to_uppercase());
            let shape = route.split(['{', '}']).step_by(2).collect::<Vec<_>>().join("{}");
            all.push(Operation { route, shape, is_public: operation[MARK] == true });
        }
    }
    all
}
