//! The order of a rollout. A new caller may need what only the new version of its callee has.

use crate::output;
use crate::production::service::Service;

/// Whether a service depends on the client that `doudou link` made for another.
pub(super) fn calls(caller: &Service<'_>, callee: &Service<'_>) -> bool {
    let client = format!("{}-client", callee.package.name);
    let mut dependencies = caller.package.dependencies.iter();
    caller.name != callee.name && dependencies.any(|it| it.name == client && it.kind.is_none())
}

/// Splits services, each with its work, into groups. A group calls only those before it, unless
/// services call each other.
pub(super) fn callees_first<T>(mut rest: Vec<(&Service<'_>, T)>) -> Vec<Vec<T>> {
    let mut groups = Vec::new();
    while !rest.is_empty() {
        let waiting: Vec<_> = rest.iter().map(|it| it.0).collect();
        let is_free = |it: &mut (&Service<'_>, T)| !waiting.iter().any(|other| calls(it.0, other));
        let mut group: Vec<_> = rest.extract_if(.., is_free).collect();
        if group.is_empty() {
            output::note(format_args!(
                "{} are rolled out together, because they call each other. If one needs a new \
                 method or field of another, deploy that one first, with -p",
                output::list(waiting.iter().map(|it| &it.name))
            ));
            group.append(&mut rest);
        }
        groups.push(group.into_iter().map(|it| it.1).collect());
    }
    groups
}
