//! Compares the credentials, scopes and roles that an operation requires.

use std::collections::{BTreeMap, BTreeSet};

use super::document::{Document, Node};
use super::endpoint::Operation;
use super::{ChangeKind, Comparison, Impact, breaking_if};

/// Schemes that are required together, keyed by wire format, with their scopes. Empty for anonymous
/// access.
type Credentials<'a> = BTreeMap<String, BTreeSet<&'a str>>;

/// Compares the security requirements of two operations.
pub(super) fn compare<'a>(
    comparison: &mut Comparison<'a>,
    old: &Operation<'a>,
    new: &Operation<'a>,
) {
    let at = (&old.node.at, &new.node.at);
    let name = new.name();
    let was = credentials(&comparison.old, old);
    let is = credentials(&comparison.new, new);
    if !comparison.spend_product(was.len(), is.len()) {
        return;
    }
    if was != is {
        let was_words = in_words(&was);
        let is_words = in_words(&is);
        let shut_out = was.iter().any(|known| !is.iter().any(|needs| suffices(known, needs)));
        let message = format!("{name} now requires {is_words} instead of {was_words}");
        comparison.push(ChangeKind::Security, breaking_if(shut_out), at, "security", message);
        let is_new = |known| !was.iter().any(|needs| suffices(known, needs));
        comparison.note_widening(is.iter().any(is_new));
    }
    let was = texts(&comparison.old, old, "x-roles");
    let is = texts(&comparison.new, new, "x-roles");
    if was != is {
        // Any one role is sufficient. An empty list admits every caller.
        let impact = match (was.is_empty(), is.is_empty()) {
            (_, true) => Impact::Compatible,
            (true, false) => Impact::Breaking,
            (false, false) => breaking_if(!was.is_subset(&is)),
        };
        let list = |roles: &BTreeSet<&str>| match roles.len() {
            0 => "no role".to_owned(),
            _ => roles.iter().map(|role| format!("`{role}`")).collect::<Vec<_>>().join(" or "),
        };
        let message = format!("{name} now requires {} instead of {}", list(&is), list(&was));
        comparison.push(ChangeKind::Roles, impact, at, "roles", message);
        comparison.note_widening(!was.is_empty() && (is.is_empty() || !is.is_subset(&was)));
    }
    compare_callers(comparison, old, new);
    if new.node.flag("x-expose") && !old.node.flag("x-expose") {
        comparison.push_widening(at, format!("{name} is now exposed at the API gateway"));
    }
}

/// Whether an operation accepts a request without credentials.
pub(super) fn is_public<'a>(document: &Document<'a>, operation: &Operation<'a>) -> bool {
    credentials(document, operation).contains(&Credentials::new())
}

/// Compares two lists of `#[callers]`. A new or removed list is a change of the credentials.
fn compare_callers<'a>(comparison: &mut Comparison<'a>, old: &Operation<'a>, new: &Operation<'a>) {
    let was = texts(&comparison.old, old, "x-callers");
    let is = texts(&comparison.new, new, "x-callers");
    if was.is_empty() || is.is_empty() {
        return;
    }
    let name = new.name();
    let list = |callers: &BTreeSet<&str>| callers.iter().copied().collect::<Vec<_>>().join(", ");
    let (impact, message) = if old.node.text("x-audience") != new.node.text("x-audience") {
        (Impact::Breaking, format!("{name} refuses its callers' tokens, which have its old name"))
    } else if was != is {
        let message = format!("{name} now admits {} instead of {}", list(&is), list(&was));
        (breaking_if(!was.is_subset(&is)), message)
    } else {
        return;
    };
    comparison.push(ChangeKind::Security, impact, (&old.node.at, &new.node.at), "callers", message);
    comparison.note_widening(!is.is_subset(&was));
}

/// Whether the old credentials satisfy the new requirement.
fn suffices(known: &Credentials<'_>, needs: &Credentials<'_>) -> bool {
    needs.iter().all(|(scheme, scopes)| {
        known.iter().any(|(sent, granted)| accepts(scheme, sent) && scopes.is_subset(granted))
    })
}

/// Whether a scheme accepts the credentials of another. A key in the `Authorization` header says
/// nothing about its prefix.
fn accepts(scheme: &str, sent: &str) -> bool {
    const KEY: &str = "the header authorization";
    let has_prefix =
        |scheme: &str| scheme.strip_prefix(KEY).is_some_and(|rest| rest.starts_with(':'));
    scheme == sent
        || scheme == KEY && (has_prefix(sent) || sent == "bearer")
        || sent == KEY && has_prefix(scheme)
}

/// Returns a setting of the operation, or else of the document.
fn setting<'a>(document: &Document<'a>, operation: &Operation<'a>, name: &str) -> Option<Node<'a>> {
    operation.node.get(name).or_else(|| document.root.get(name))
}

/// Lists the alternative requirements. The default is anonymous access.
fn credentials<'a>(
    document: &Document<'a>,
    operation: &Operation<'a>,
) -> BTreeSet<Credentials<'a>> {
    let security = setting(document, operation, "security");
    let own_scopes = texts(document, operation, "x-scopes");
    let mut found: BTreeSet<Credentials<'a>> = security
        .iter()
        .flat_map(Node::items)
        .map(|alternative| {
            let schemes = alternative.members().map(|(name, scopes)| {
                let scopes = scopes.items().filter_map(|scope| scope.value.as_str());
                (scheme(document, name), scopes.chain(own_scopes.iter().copied()).collect())
            });
            schemes.collect()
        })
        .collect();
    if found.is_empty() {
        found.insert(Credentials::new());
    }
    found
}

/// Identifies a scheme by its wire format, because its name in the document may change.
fn scheme(document: &Document<'_>, name: &str) -> String {
    let schemes = document.root.get("components").and_then(|all| all.get("securitySchemes"));
    let Some(scheme) = schemes.and_then(|schemes| document.member(&schemes, name)) else {
        return name.to_owned();
    };
    let text = |member| scheme.text(member).unwrap_or_default();
    let is_authorization =
        text("in") == "header" && text("name").eq_ignore_ascii_case("authorization");
    let prefix = text("x-prefix").to_lowercase();
    // Swagger 2 has no bearer scheme, so documents name it in prose.
    let says_bearer = [name, text("description")].concat().to_lowercase().contains("bearer");
    match text("type") {
        "oauth2" | "openIdConnect" => "bearer".to_owned(),
        "apiKey" if is_authorization && !prefix.is_empty() => {
            format!("the header authorization: {prefix}")
        }
        "apiKey" if is_authorization && says_bearer => "bearer".to_owned(),
        "http" => text("scheme").to_lowercase(),
        "apiKey" if text("in") == "header" => format!("the header {}", text("name").to_lowercase()),
        "apiKey" => format!("the {} {}", text("in"), text("name")),
        other => other.to_owned(),
    }
}

fn in_words(alternatives: &BTreeSet<Credentials<'_>>) -> String {
    let alternatives = alternatives.iter().map(|credentials| {
        let schemes = credentials.iter().map(|(scheme, scopes)| match scopes.len() {
            0 => format!("`{scheme}`"),
            _ => {
                let scopes: Vec<&str> = scopes.iter().copied().collect();
                format!("`{scheme}` with {}", scopes.join(", "))
            }
        });
        let schemes: Vec<String> = schemes.collect();
        if schemes.is_empty() { "nothing".to_owned() } else { schemes.join(" and ") }
    });
    alternatives.collect::<Vec<_>>().join(" or ")
}

/// Returns the strings of a setting that is a list.
fn texts<'a>(document: &Document<'a>, operation: &Operation<'a>, name: &str) -> BTreeSet<&'a str> {
    let list = setting(document, operation, name);
    list.iter().flat_map(Node::items).filter_map(|item| item.value.as_str()).collect()
}
