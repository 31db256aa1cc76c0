//! Compares the codes of envelopes, which `x-envelope` lists. Their keys and data are in the schemas.

use serde_json::Value;

use super::document::{Document, Node};
use super::endpoint::Operation;
use super::{ChangeKind, Comparison, Impact};

/// Returns the code of success of a document's envelope, if it has one.
pub(super) fn success_code<'a>(document: &Document<'a>) -> Option<&'a Value> {
    let paths = document.root.value["paths"].as_object()?.values();
    let mut operations = paths.filter_map(Value::as_object).flat_map(|item| item.values());
    operations.find_map(|operation| operation["x-envelope"].get("success"))
}

pub(super) fn compare<'a>(
    comparison: &mut Comparison<'a>,
    old: &Operation<'a>,
    new: &Operation<'a>,
) {
    let Some((was, is)) = old.node.get("x-envelope").zip(new.node.get("x-envelope")) else {
        return;
    };
    let name = new.name();
    let mut report = |subject: &str, message: String| {
        comparison.push(
            ChangeKind::Envelope,
            Impact::Breaking,
            (&was.at, &is.at),
            subject,
            message,
        );
    };
    let old_success = &was.value["success"];
    let new_success = &is.value["success"];
    if old_success != new_success {
        report(
            "success",
            format!("{name} succeeds with the code {new_success} instead of {old_success}"),
        );
    }
    if was.value["errorStatus"] != is.value["errorStatus"] {
        let now =
            if is.value["errorStatus"].is_null() { "their own statuses" } else { "status 200" };
        report("errorStatus", format!("the errors of {name} now have {now}"));
    } else if was.value["keptStatuses"] != is.value["keptStatuses"] {
        report("keptStatuses", format!("other errors of {name} now have status 200"));
    }
    let new_codes: Vec<&Value> = is.members_of("errors").map(|(_, code)| code.value).collect();
    for (error, old_code) in was.members_of("errors") {
        let old_code = old_code.value;
        match is.value["errors"].get(error) {
            Some(new_code) if new_code != old_code => report(
                error,
                format!(
                    "the error `{error}` of {name} has the code {new_code} instead of {old_code}"
                ),
            ),
            // The name of a variant isn't sent, so it may change.
            None if !new_codes.contains(&old_code) => {
                report(error, format!("{name} no longer returns the code {old_code}"));
            }
            _ => {}
        }
    }
    warn_of_statuses(comparison, &was, &is);
}

/// Warns of the variants that keep their code but have another status. doudou's clients recognise a
/// variant by both. Other callers may not notice, so the change counts as compatible.
fn warn_of_statuses(comparison: &mut Comparison<'_>, was: &Node<'_>, is: &Node<'_>) {
    let new_variants = variants(is);
    for old in variants(was) {
        let same_code: Vec<_> = new_variants.iter().filter(|new| new.code == old.code).collect();
        let Some(new) = same_code.first() else { continue };
        if same_code.iter().any(|new| new.status == old.status) {
            continue;
        }
        // Without the operation's name, the warnings of all operations are equal, and count once.
        let message = format!(
            "the error `{}` with the code {} has the status {} instead of {}, so older Rust and \
             TypeScript clients no longer recognise it",
            new.name, new.code, new.status, old.status
        );
        let at = (&was.at, &is.at);
        let change = comparison.push_with_help(
            ChangeKind::Envelope,
            Impact::Compatible,
            at,
            new.name,
            message,
            None,
        );
        change.is_risky = true;
    }
}

/// An error variant as `x-envelope` lists it.
struct Variant<'a> {
    name: &'a str,
    code: &'a Value,
    status: &'a str,
}

fn variants<'a>(extension: &Node<'a>) -> Vec<Variant<'a>> {
    let mut variants = Vec::new();
    for (name, status) in extension.members_of("statuses") {
        let code = &extension.value["errors"][name];
        variants.push(Variant { name, code, status: status.value.as_str().unwrap_or_default() });
    }
    variants
}
