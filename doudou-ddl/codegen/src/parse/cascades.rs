//! Finds the actions of foreign keys that a soft delete doesn't cause, because it only updates.

use std::collections::HashSet;

use doudou_model::declared::Action;

use super::draft::Draft;
use super::problem::Problem;

/// Warns of each `on_delete` that changes rows, if the parent has `#[dd(deleted)]`.
pub(super) fn check(drafts: &[Draft], problems: &mut Vec<Problem>) {
    let is_soft =
        |draft: &&Draft| draft.spans.columns.iter().any(|spans| spans.get("deleted").is_some());
    let soft: HashSet<_> =
        drafts.iter().filter(is_soft).map(|draft| draft.table.full_name()).collect();
    for Draft { table, spans, .. } in drafts {
        for (key, spans) in table.foreign_keys.iter().zip(&spans.foreign_keys) {
            let acts = matches!(
                key.on_delete,
                Some(Action::Cascade | Action::SetNull | Action::SetDefault)
            );
            if acts && soft.contains(&key.parent) {
                let message = format!(
                    "a soft delete of `{}` doesn't cause this action, so the rows of `{}` stay as they are",
                    key.parent, table.name
                );
                let help = "change them in the same transaction; if the action is meant only for a \
                            hard delete, write `// doudou: keep` above this line";
                problems.push(Problem::warning(spans.of("on_delete"), message).help(help));
            }
        }
    }
}
