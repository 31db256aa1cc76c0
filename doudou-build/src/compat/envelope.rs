//! Compares the codes of envelopes, which `x-envelope` lists. Their keys and data are in the schemas.

use serde_json::Value;

use super::endpoint::Operation;
use super::{ChangeKind, Comparison, Impact};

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
}
