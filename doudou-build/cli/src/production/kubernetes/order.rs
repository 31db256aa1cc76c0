//! The order of a rollout. A new caller may need what only the new version of its callee has.

use regex::Regex;

use crate::production::service::Service;
use crate::{files, keys, output};

/// Whether a service uses the client that `doudou link` made for another.
pub(super) fn calls(caller: &Service<'_>, callee: &Service<'_>) -> bool {
    if caller.name == callee.name {
        return false;
    }
    let client = format!("{}-client", callee.package.name);
    let mut dependencies = caller.package.dependencies.iter();
    let dependency =
        dependencies.find(|dependency| dependency.name == client && dependency.kind.is_none());
    let Some(dependency) = dependency else { return false };
    // With identity, a service may want the crate only for the type of the claims.
    !keys::are_used_by(callee.package) || may_name_client(caller, &dependency.identifier())
}

/// Whether a service's source takes a client or everything from a crate, or renames the crate.
fn may_name_client(service: &Service<'_>, library: &str) -> bool {
    let Ok(pattern) = Regex::new(&format!(r"\b{library}\b[^;]*(Client\b|\*|\bas\b)")) else {
        return false;
    };
    let sources = files::rust_files(&service.package.folder().join("src"));
    let mut texts = sources.iter().flat_map(std::fs::read_to_string);
    texts.any(|text| pattern.is_match(&text))
}

/// Splits services, each with its work, into groups. A group calls only those before it, unless
/// services call each other.
pub(super) fn callees_first<T>(mut rest: Vec<(&Service<'_>, T)>) -> Vec<Vec<T>> {
    let mut groups = Vec::new();
    while !rest.is_empty() {
        let waiting: Vec<_> = rest.iter().map(|(service, _)| *service).collect();
        let calls_waiting =
            |service: &Service<'_>| waiting.iter().any(|other| calls(service, other));
        let mut group: Vec<_> =
            rest.extract_if(.., |(service, _)| !calls_waiting(service)).collect();
        if group.is_empty() {
            output::note(format_args!(
                "{} are rolled out together, because they call each other. If one needs a new \
                 method or field of another, deploy that one first, with -p",
                output::list(waiting.iter().map(|service| &service.name))
            ));
            group.append(&mut rest);
        }
        groups.push(group.into_iter().map(|(_, work)| work).collect());
    }
    groups
}
