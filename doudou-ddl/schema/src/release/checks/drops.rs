//! Finds the permitted drops that may take away more than the user means.

use super::{Findings, Review};
use crate::plan::options::Revision;
use crate::plan::{Allow, Edit, Object};
use crate::release::model::finding::Finding;
use crate::release::model::likeness::Renames;
use crate::release::model::removal::Removal;

/// Finds the undeclared collations that end without a permission.
pub(super) async fn collations(
    Review { release, pass, changed_tables, .. }: Review<'_>,
) -> Findings {
    let mut findings = Vec::new();
    // The reviewer of such a plan has seen the loss as a warning.
    if release.options.saved_revision.is_some_and(Revision::drops_collations) {
        return Ok(findings);
    }
    for changed_table in changed_tables {
        let (Some(actual), Some(planned)) = (&changed_table.actual, &changed_table.planned) else {
            continue;
        };
        for change in changed_table.changes(&pass.plan) {
            if let Some(Removal::Collation(name)) = Removal::of(change)
                && change.allow != Some(Allow::Drop)
                && pass.survey.facts.has_undeclared_collation(planned, actual, name)
            {
                let text = format!(
                    "`{name}` would lose its collation, which changes how its texts compare; give \
                     its field the `collation` that it has, or the one that it should get"
                );
                findings.push(Finding::of_table(&planned.name, text));
            }
        }
    }
    findings.dedup();
    Ok(findings)
}

/// Finds the dropped columns that look like an added one. A refused drop has that hint itself, and
/// so has the added column if `bridge` has compared the tables.
pub(super) async fn renamed(Review { pass, changed_tables, .. }: Review<'_>) -> Findings {
    let mut findings = Vec::new();
    let facts = &pass.survey.facts;
    if !facts.is_shallow {
        return Ok(findings);
    }

    for changed_table in changed_tables {
        let (Some(actual), Some(planned)) = (&changed_table.actual, &changed_table.planned) else {
            continue;
        };
        let renames =
            Renames::among(facts.kind, [actual, planned], changed_table.changes(&pass.plan));
        for change in changed_table.changes(&pass.plan) {
            if let (Object::Column(old), Edit::Drop(_)) = (change.object(), &change.edit)
                && !change.is_refused(&pass.allow)
                && let Some(advice) = renames.drop_advice(old)
            {
                let change = format!("drop the column `{old}`");
                findings.push(Finding::of_change(&planned.name, change, advice));
            }
        }
    }
    Ok(findings)
}
