//! `--token-header`: turns the header that carries a token from a parameter into `#[security]`.

use std::path::Path;

use doudou_build::syntax::package_settings;
use doudou_ddl::parse::IMPORT_TOKEN_HEADER;
use doudou_rt::http::HeaderName;
use serde_json::{Value, json};

use super::document::{items, members, members_mut, resolve, text};
use super::model::Notes;
use super::read::VERBS;
use crate::outcome::{Result, failure};
use crate::template::{fill, quoted, template};

const SECURED: &str = "needs the token, even if the document calls it optional; for a public \
    operation, such as the login, write `#[security(none)]`, and for one of administrators `#[roles]`";

const PUBLIC: &str = "needs no token, because the document names the header only for other \
    operations; if a filter of the old service guards this one, give it `#[security]`";

/// Requires the token in the operations that have its header as a parameter. If the document never
/// mentions the header, requires it in all.
pub(super) fn apply(document: &mut Value, header: &str) -> Result<()> {
    if header.parse::<HeaderName>().is_err() {
        return Err(failure!("--token-header: `{header}` is no name of a header")
            .help("write only the name, such as `token` or `Authorization`"));
    }
    let original = document.clone();
    let token = Token { document: &original, header };
    let is_mentioned = operations(&original).any(|(item, operation)| {
        token.is_parameter_of(item, operation) || token.secures(operation)
    });

    for (_, item) in members_mut(document, "paths") {
        // A path's parameters apply to all its operations.
        let shared = item.clone();
        for verb in VERBS {
            let Some(operation) = item.get_mut(verb).filter(|node| node.is_object()) else {
                continue;
            };
            if is_mentioned && !token.is_parameter_of(&shared, operation) {
                continue;
            }
            token.secure(operation);
        }
        token.remove_parameter(item);
    }
    let scheme = json!({"type": "apiKey", "in": "header", "name": header});
    document["components"]["securitySchemes"][SCHEME] = scheme;
    Ok(())
}

/// The name of the scheme in the corrected document.
const SCHEME: &str = "tokenHeader";

/// Notes the operations that [`apply`] has secured, and those that need no credentials.
pub(super) fn note(document: &Value, notes: &mut Notes) {
    for (path, item) in members(&document["paths"]) {
        for verb in VERBS {
            let Some(operation) = item.get(verb) else { continue };
            let origin = format!("{} {path}", verb.to_uppercase());
            let requirements = items(operation.get("security").unwrap_or(&document["security"]));
            if requirements.iter().any(|requirement| requirement.get(SCHEME).is_some()) {
                notes.add(&origin, SECURED);
            } else if requirements.is_empty() || requirements.contains(&json!({})) {
                notes.add(&origin, PUBLIC);
            }
        }
    }
}

/// Lists the operations, each with its path item.
fn operations(document: &Value) -> impl Iterator<Item = (&Value, &Value)> {
    members(&document["paths"])
        .flat_map(|(_, item)| VERBS.iter().filter_map(move |verb| Some((item, item.get(verb)?))))
}

struct Token<'a> {
    document: &'a Value,
    header: &'a str,
}

impl Token<'_> {
    /// Whether a parameter or a security scheme is the header.
    fn is(&self, node: &Value) -> bool {
        resolve(self.document, node).is_ok_and(|node| {
            let is_http_scheme = ["http", "oauth2", "openIdConnect"].contains(&text(&node["type"]));
            let name = if is_http_scheme { "authorization" } else { text(&node["name"]) };
            (is_http_scheme || node["in"] == "header") && name.eq_ignore_ascii_case(self.header)
        })
    }

    fn is_parameter_of(&self, item: &Value, operation: &Value) -> bool {
        let mut parameters =
            items(&item["parameters"]).iter().chain(items(&operation["parameters"]));
        parameters.any(|parameter| self.is(parameter))
    }

    fn requirements<'v>(&'v self, operation: &'v Value) -> &'v [Value] {
        items(operation.get("security").unwrap_or(&self.document["security"]))
    }

    /// Whether an operation's own requirements name the header already.
    fn secures(&self, operation: &Value) -> bool {
        let schemes = &self.document["components"]["securitySchemes"];
        let mut names = self.requirements(operation).iter().flat_map(members);
        names.any(|(name, _)| self.is(&schemes[name]))
    }

    /// Replaces the parameter with a requirement, which joins those that the operation has.
    fn secure(&self, operation: &mut Value) {
        self.remove_parameter(operation);
        // An empty requirement would let callers without a token in.
        let mut requirements = self.requirements(operation).to_vec();
        requirements.retain(|requirement| members(requirement).next().is_some());
        if !self.secures(operation) {
            if requirements.is_empty() {
                requirements.push(json!({}));
            }
            for requirement in &mut requirements {
                requirement[SCHEME] = json!([]);
            }
        }
        operation["security"] = requirements.into();
    }

    fn remove_parameter(&self, owner: &mut Value) {
        if let Some(parameters) = owner.get_mut("parameters").and_then(Value::as_array_mut) {
            parameters.retain(|parameter| !self.is(parameter));
        }
    }
}

/// Returns the text of `src/auth.rs`, for the token in a header or for any credentials.
pub(super) fn authenticator(header: Option<&str>) -> String {
    let body = match header {
        Some(header) => fill(template!("document/token.rs.in"), &[("header", header)]),
        None => "        let _ = credentials;\n".to_owned(),
    };
    fill(template!("document/auth.rs.in"), &[("body", &body)])
}

/// Returns the line of `[package.metadata.doudou]` that keeps the header for `doudou import`.
pub(super) fn metadata(header: &str) -> String {
    format!("{IMPORT_TOKEN_HEADER} = {} # for `doudou import`", quoted(header))
}

/// Returns the header that [`metadata`] has kept in a package.
pub(super) fn remembered(folder: &Path) -> Option<String> {
    let mut settings = package_settings(folder).into_iter();
    settings.find(|(key, _)| key == IMPORT_TOKEN_HEADER).map(|(_, header)| header)
}
