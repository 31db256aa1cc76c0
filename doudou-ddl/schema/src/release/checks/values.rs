//! Reviews the values that existing rows get although no struct states them.

use super::{Findings, Review};
use crate::declared::{Column, Table};
use crate::fills::fills;
use crate::is_required;
use crate::plan::{Change, Edit, Object};
use crate::release::Survey;
use crate::release::model::finding::Finding;
use crate::release::model::usage::default_text;

pub(super) async fn invented(Review { pass, changed_tables, .. }: Review<'_>) -> Findings {
    let mut findings = Vec::new();
    for changed_table in changed_tables {
        let Some(planned) = &changed_table.planned else { continue };
        for change in changed_table.changes(&pass.plan) {
            // The column has a temporary default while a running version omits it.
            let temporary = without_value(&pass.survey, planned, change)
                .and_then(|(_, field)| planned.column(&field.name)?.default.as_ref())
                .map(|value| format!("existing rows get {}", default_text(value)));
            if let Some(invention) = temporary.or_else(|| change.invention()) {
                let text = format!("{}: {invention}", change.object());
                findings.push(Finding::of_table(planned.full_name(), text));
            }
        }
    }
    Ok(findings)
}

/// Finds the new columns whose zero the field may not read. An empty table isn't refused, but the
/// next database may have rows.
pub(super) async fn unreadable(Review { release, connection, pass, .. }: Review<'_>) -> Findings {
    let mut added = fills(pass.survey.naming(), &pass.plan, release.tables());
    added.retain(|fill| !fill.is_readable(connection.kind(), &release.options.reads_zero));
    Ok(added.iter().map(|fill| Finding::of_sync(fill.to_string())).collect())
}

/// Returns the struct and the field of a change that adds a required column to `planned`, if the
/// field states no value for the existing rows.
pub(super) fn without_value<'a>(
    survey: &'a Survey,
    planned: &Table,
    change: &Change,
) -> Option<(&'a Table, &'a Column)> {
    let (Object::Column(column), Edit::Add(_)) = (change.object(), &change.edit) else {
        return None;
    };
    let naming = survey.naming();
    let key = naming.of(planned);
    let is_own =
        |own: &&Table| naming.of(own) == key || naming.former(own).next().as_ref() == Some(&key);
    let own = survey.facts.wanted.iter().find(is_own)?;
    let field = own.column(column)?;
    let lacks_value =
        is_required(field) && field.fill.is_none() && !planned.column(column)?.nullable;
    lacks_value.then_some((own, field))
}
