//! Imports an OpenAPI document, for `doudou new --from` and `doudou client`.
//!
//! `document` loads it, `read` translates it to the `model`, `overlap` completes unions, `names`
//! assigns identifiers, `write` produces the source, and `verify` simplifies what the generator refuses.

mod client;
mod client_forms;
mod client_methods;
mod document;
mod model;
mod modules;
mod names;
mod overlap;
mod project;
mod read;
mod report;
mod selection;
mod usage;
mod verify;
mod write;

use std::path::Path;

use doudou_build::Builder;
use serde_json::Value;

use crate::outcome::{Result, failure};
pub(crate) use client::client;
use model::{Api, Target};
pub(crate) use project::{Project, project};
use usage::Usage;
use verify::Verified;
use write::mentions;

/// Crates that the code may need, each with the text that shows a use.
const DEPENDENCIES: &[(&str, &str)] = &[
    ("bytes::", r#"bytes = "1""#),
    (
        "chrono::",
        r#"chrono = { version = "0.4", default-features = false, features = ["now", "serde"] }"#,
    ),
    ("serde::", r#"serde = { version = "1", features = ["derive"] }"#),
    ("serde_json::", r#"serde_json = "1""#),
    ("serde_repr::", r#"serde_repr = "0.1""#),
    ("thiserror::", r#"thiserror = "2""#),
    ("uuid::", r#"uuid = { version = "1", features = ["serde"] }"#),
];

const REGEX: &str = r#"regex = "1""#;

/// Loads a document, with only the operations that `only` names, if it names any.
fn load(path: &Path, only: &[String]) -> Result<Value> {
    let mut document = document::load(path)?;
    selection::select(&mut document, only)?;
    Ok(document)
}

/// Translates a document to a trait called `name`. The product is the generated document for a
/// service, and the generated code for a client.
fn import(
    document: &Value,
    name: &str,
    target: Target,
    builder: Builder,
) -> Result<(Api, Verified)> {
    let mut api = read::api(document, &names::service(name), target);
    overlap::keep_values(&mut api);
    let used = Usage::of(&api).used;
    names::assign(&mut api, &used);
    usage::add_boxes(&mut api.types);
    let product = if target == Target::Service { "svc.openapi.json" } else { "svc.rs" };
    let verified = verify::verify(&mut api, builder, product)?;
    if api.methods.is_empty() {
        let reason = api.notes.0.keys().next().map_or("its `paths` is empty", String::as_str);
        return Err(failure!(
            "the document has no operation to import: {}",
            report::one_line(reason)
        ));
    }
    Ok((api, verified))
}

/// Returns the sorted lines of `[dependencies]`: those given, and those that the code needs.
fn dependencies(code: &Verified, mut lines: Vec<String>) -> String {
    let code = format!("{}{}", code.service, code.types);
    lines.extend(DEPENDENCIES.iter().filter(|it| mentions(&code, it.0)).map(|it| it.1.to_owned()));
    let rules: String = code
        .split("#[garde(")
        .skip(1)
        .filter_map(|it| it.split(")]\n").next()?.lines().next())
        .flat_map(|it| [it, "\n"])
        .collect();
    if !rules.is_empty() {
        let features = [("email", "email"), ("pattern(", "regex"), ("url", "url")];
        let features = features.iter().filter(|it| mentions(&rules, it.0)).map(|it| it.1);
        let features = Vec::from_iter(["derive"].into_iter().chain(features));
        // garde leaves out the Unicode tables of `regex`.
        lines.extend(features.contains(&"regex").then(|| REGEX.to_owned()));
        lines.push(format!("garde = {{ version = \"0.23\", features = {features:?} }}"));
    }
    lines.sort();
    lines.join("\n")
}
