//! Finds the changes that would break the responses that `#[idempotency_key]` has recorded.

use doudou_build::ChangeKind::{Enum, FieldAdded, FieldRequired, Null, VariantRemoved};
use doudou_build::{Change, tooling};
use serde_json::{Map, Value, json};

use crate::outcome::{Context, Result};
use crate::project::Declared;

/// Reports a renamed trait, whose name is a part of each recorded key.
pub(super) fn rename(old: &Declared, new: &Declared) -> Option<String> {
    let document = serde_json::from_str(&old.document).ok()?;
    let is_renamed = old.model.name != new.model.name;
    let has_keys = keyed(&document).next().is_some();
    if !is_renamed || !has_keys {
        return None;
    }
    Some(format!(
        "the trait `{}` is `{}` now, so its idempotency keys would be forgotten and a repeated \
         call would run again; keep the name",
        old.model.name, new.model.name
    ))
}

/// Reports the results of which a new client couldn't read the recorded form.
pub(super) fn changes(old: &str, new: &Declared) -> Result<Vec<String>> {
    let mut changes = doudou_build::compat(&as_requests(old), &as_requests(&new.document))
        .context("can't compare the recorded answers")?;
    // The comparison of the APIs has reported the other kinds.
    changes.retain(|change| match change.kind {
        FieldAdded | FieldRequired => !may_be_absent(new, change),
        kind => matches!(kind, Enum | Null | VariantRemoved),
    });
    let messages = tooling::summarise_stored(&changes).into_iter().map(|message| {
        format!("answers that `#[idempotency_key]` has recorded would fail to decode: {message}")
    });
    Ok(messages.collect())
}

/// Whether the changed field is an `Option` or has a default. The schema of a response
/// doesn't say so, because it requires each field that is always written.
fn may_be_absent(service: &Declared, change: &Change) -> bool {
    let Some(owner) = change.new.strip_prefix("/components/schemas/") else { return false };

    // A flattened field is shown under another type, and a schema's name may have a suffix. So
    // every field with this name is a candidate.
    let mut candidates = Vec::new();
    for ty in &service.model.types {
        let prefix_length = if owner.starts_with(&ty.name) { ty.name.len() } else { 0 };
        for field in ty.kind.fields() {
            if field.wire == change.subject {
                candidates.push((prefix_length, field.required));
            }
        }
    }
    // The type whose name is the longest prefix of the schema's wins. In a tie, a required field
    // does.
    candidates.into_iter().max().is_some_and(|(_, is_required)| !is_required)
}

fn members(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}

/// Returns the route and the description of each operation that takes a key.
fn keyed(document: &Value) -> impl Iterator<Item = (String, &Value)> {
    let operations = members(&document["paths"]).flat_map(|(path, item)| {
        members(item).map(move |(method, operation)| (format!("/{method}{path}"), operation))
    });
    operations.filter(|(_, operation)| {
        let mut parameters = operation["parameters"].as_array().into_iter().flatten();
        parameters.any(|parameter| parameter["name"] == "Idempotency-Key")
    })
}

/// Returns a document with a request for each recorded result. Like a request, that is written by the
/// old version and read by the new one.
fn as_requests(document: &str) -> String {
    let mut document: Value = serde_json::from_str(document).unwrap_or_default();
    let mut paths = Map::new();
    for (route, operation) in keyed(&document) {
        for (status, response) in members(&operation["responses"]) {
            if status.starts_with(['2', '3']) && response["content"].is_object() {
                let request = json!({
                    "operationId": operation["operationId"],
                    "requestBody": { "content": response["content"] },
                    "responses": { "204": { "description": "" } },
                });
                paths.insert(format!("/{status}{route}"), json!({ "post": request }));
            }
        }
    }
    document["paths"] = paths.into();
    document.to_string()
}
