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
        let impact = breaking_if(!credentials_admit_all(&is, &was));
        let message = format!("{name} now requires {is_words} instead of {was_words}");
        comparison.push(ChangeKind::Security, impact, at, "security", message);
        if !credentials_admit_all(&was, &is) {
            comparison.note_widening();
        }
    }

    compare_roles(comparison, old, new);
    compare_callers(comparison, old, new);
    if new.node.flag("x-expose") && !old.node.flag("x-expose") {
        comparison.push_widening(at, format!("{name} is now exposed at the API gateway"));
    }
}

/// Whether an operation accepts a request without credentials.
pub(super) fn is_public<'a>(document: &Document<'a>, operation: &Operation<'a>) -> bool {
    credentials(document, operation).contains(&Credentials::new())
}

fn compare_roles<'a>(comparison: &mut Comparison<'a>, old: &Operation<'a>, new: &Operation<'a>) {
    let was = texts(&comparison.old, old, "x-roles");
    let is = texts(&comparison.new, new, "x-roles");
    if was == is {
        return;
    }

    let was_words = roles_in_words(&was);
    let is_words = roles_in_words(&is);
    let impact = breaking_if(!roles_admit_all(&is, &was));
    let message = format!("{} now requires {is_words} instead of {was_words}", new.name());
    comparison.push(ChangeKind::Roles, impact, (&old.node.at, &new.node.at), "roles", message);
    if !roles_admit_all(&was, &is) {
        comparison.note_widening();
    }
}

/// Whether `roles` admit every caller that `others` admit. Any one role is sufficient, and an empty
/// list admits every caller.
fn roles_admit_all<'a>(roles: &BTreeSet<&'a str>, others: &BTreeSet<&'a str>) -> bool {
    roles.is_empty() || (!others.is_empty() && others.is_subset(roles))
}

fn roles_in_words(roles: &BTreeSet<&str>) -> String {
    if roles.is_empty() {
        return "no role".to_owned();
    }
    roles.iter().map(|role| format!("`{role}`")).collect::<Vec<_>>().join(" or ")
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
    if !is.is_subset(&was) {
        comparison.note_widening();
    }
}

/// Whether the alternative requirements `required` admit every caller that `others` admit.
fn credentials_admit_all(
    required: &BTreeSet<Credentials<'_>>,
    others: &BTreeSet<Credentials<'_>>,
) -> bool {
    others.iter().all(|held| required.iter().any(|needs| suffices(held, needs)))
}

/// Whether the credentials that a caller holds satisfy a requirement.
fn suffices(held: &Credentials<'_>, needs: &Credentials<'_>) -> bool {
    needs.iter().all(|(scheme, scopes)| {
        held.iter().any(|(sent, granted)| accepts(scheme, sent) && scopes.is_subset(granted))
    })
}

/// Whether a scheme accepts the credentials of another. A key in the `Authorization` header says
/// nothing about its prefix.
fn accepts(scheme: &str, sent: &str) -> bool {
    const KEY: &str = "the header authorization";
    let has_prefix =
        |scheme: &str| scheme.strip_prefix(KEY).is_some_and(|rest| rest.starts_with(':'));
    scheme == sent
        || (scheme == KEY && (has_prefix(sent) || sent == "bearer"))
        || (sent == KEY && has_prefix(scheme))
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
    let extra_scopes = texts(document, operation, "x-scopes");
    let mut alternatives = BTreeSet::new();
    for requirement in security.iter().flat_map(Node::items) {
        let mut credentials = Credentials::new();
        for (name, listed) in requirement.members() {
            let mut scopes = extra_scopes.clone();
            scopes.extend(listed.items().filter_map(|scope| scope.value.as_str()));
            credentials.insert(scheme(document, name), scopes);
        }
        alternatives.insert(credentials);
    }
    if alternatives.is_empty() {
        alternatives.insert(Credentials::new());
    }
    alternatives
}

/// Identifies a scheme by its wire format, because its name in the document may change.
fn scheme(document: &Document<'_>, name: &str) -> String {
    let components = document.root.get("components");
    let schemes = components.and_then(|components| components.get("securitySchemes"));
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
    alternatives.iter().map(credentials_in_words).collect::<Vec<_>>().join(" or ")
}

fn credentials_in_words(credentials: &Credentials<'_>) -> String {
    if credentials.is_empty() {
        return "nothing".to_owned();
    }
    let mut schemes = Vec::new();
    for (scheme, scopes) in credentials {
        if scopes.is_empty() {
            schemes.push(format!("`{scheme}`"));
        } else {
            let scopes: Vec<&str> = scopes.iter().copied().collect();
            schemes.push(format!("`{scheme}` with {}", scopes.join(", ")));
        }
    }
    schemes.join(" and ")
}

/// Returns the strings of a setting that is a list.
fn texts<'a>(document: &Document<'a>, operation: &Operation<'a>, name: &str) -> BTreeSet<&'a str> {
    let list = setting(document, operation, name);
    list.iter().flat_map(Node::items).filter_map(|item| item.value.as_str()).collect()
}
