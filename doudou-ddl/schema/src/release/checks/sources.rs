//! Guards the sources of a backfill: the columns that its `fill` reads.

use super::{Findings, Review};
use crate::declared::names::same_name;
use crate::dialect::trigger::{Filling, Formula};
use crate::plan::{Allow, Change, Edit, Object};
use crate::release::Pass;
use crate::release::model::expression::mentions;
use crate::release::model::finding::Finding;
use crate::release::model::transition::Action;
use crate::release::tasks::count_differing;
use crate::storage::Storage as _;

/// Finds the sources that the statements would truncate or round before the backfill reads them.
pub(super) async fn truncated(Review { pass, .. }: Review<'_>) -> Findings {
    let Pass { survey, plan, .. } = pass;
    let mut findings = Vec::new();
    let is_lossy =
        |change: &Change| change.allow == Some(Allow::DataLoss) && change.is_refused(&[]);
    for (table, change) in plan.changes_by_table().filter(|(_, change)| is_lossy(change)) {
        for task in &survey.bridge.tasks {
            if let (Object::Column(source), Action::Fill(Filling { value, .. })) =
                (change.object(), &task.action)
                && same_name(&task.table.to_string(), table)
                && !same_name(&value.column, source)
                && value.inputs.iter().any(|input| same_name(input, source))
            {
                let text = format!(
                    "the `fill` of `{}` would read `{source}` after its values were truncated or \
                     rounded; make the two changes in separate syncs",
                    value.column
                );
                findings.push(Finding::of_table(&task.table, text));
            }
        }
    }
    Ok(findings)
}

/// Finds the dropped sources whose values differ from those of the new column. Either column may
/// have the newer value by now, so this can't be a refusal.
pub(super) async fn changed(Review { release, connection, pass, .. }: Review<'_>) -> Findings {
    let Pass { survey, plan, .. } = pass;
    let facts = &survey.facts;
    let mut findings = Vec::new();
    for (table, change) in plan.changes_by_table().filter(|_| !release.options.skips_drop_counts) {
        let (Object::Column(source), Edit::Drop(_)) = (change.object(), &change.edit) else {
            continue;
        };
        let own = facts.wanted.iter().find(|own| same_name(&own.full_name().to_string(), table));
        let Some((own, actual)) = own.and_then(|own| Some((own, facts.table_of(own)?))) else {
            continue;
        };
        for field in &own.columns {
            let Some(sql) = field.fill.as_ref().filter(|sql| mentions(sql, source)) else {
                continue;
            };
            // After a version has started with the new column, the source is expected to be stale.
            if survey.versions().any(|version| {
                version.table(own).is_some_and(|used| used.column(&field.name).is_some())
            }) {
                continue;
            }
            let formula = Formula {
                column: field.name.clone(),
                sql: facts.kind.stored(sql, &facts.kind.capacity(own, field)),
                inputs: Vec::new(),
                is_required: false,
                is_text: field.is_text(),
            };
            // The query fails if another source is gone already, which must not block this drop.
            let rows = match count_differing(connection, actual, &formula).await {
                Ok(0) => continue,
                Ok(rows) => rows.to_string(),
                Err(_) => "unknown".to_owned(),
            };
            let text = format!(
                "dropping `{source}` loses any write to it since the backfill; rows in which `{}` \
                 differs from its `fill`: {rows}",
                field.name
            );
            findings.push(Finding::of_table(table, text));
        }
    }
    Ok(findings)
}
