//! Reviews the values that existing rows get although no struct states them.

use std::collections::BTreeSet;

use super::difference::Verdict;
use super::pass::count;
use super::unmanaged::TableStatements;
use super::usage::{default_text, former_name};
use super::{Pass, Release};
use crate::capacity::Capacity;
use crate::declared::{Column, Table};
use crate::plan::{Edit, Error, Object};
use crate::storage::Storage as _;
use crate::{Connection, Kind, is_required};

const CURE: &str = "say what they get with `#[dd(default = …)]` or `#[dd(fill = …)]`, or make the \
                    field an `Option`";

/// Whether a field is an enum, which is stored as a label or is among the `numbered` ones.
pub(super) fn is_enum(
    kind: Kind,
    numbered: &BTreeSet<(String, String)>,
    table: &Table,
    field: &Column,
) -> bool {
    numbered.contains(&(table.full_name().to_string(), field.name.clone()))
        || matches!(kind.capacity(table, field), Capacity::Labels(_))
}

/// Returns the edition's refusal of a new enum column in a table that has rows.
pub(super) fn missing_variant() -> Verdict {
    Verdict::refused(format!("the existing rows need a variant; {CURE}"))
}

/// Lists the invented values in the survey. With the edition, it refuses one for a new enum column,
/// because the first variant means something, unlike a zero.
pub(super) async fn review(
    release: &Release,
    connection: &mut Connection,
    Pass { plan, survey, .. }: &mut Pass,
    subjects: &[TableStatements],
) -> Result<(), Error> {
    for TableStatements { stored, planned, statements } in subjects {
        let Some(planned) = planned else { continue };
        let name = planned.full_name();
        let is_own = |own: &&Table| {
            own.full_name() == name || former_name(own).is_some_and(|former| former == name)
        };
        for change in statements.iter().flat_map(|at| &plan.statements[*at].changes) {
            let mut invention = change.invention();
            if let (Object::Column(column), Edit::Add(_)) = (change.object(), &change.edit)
                && let Some(own) = survey.facts.wanted.iter().find(is_own)
                && let Some(field) = own.column(column)
                && is_required(field)
                && field.fill.is_none()
                && let Some(added) = planned.column(column).filter(|added| !added.nullable)
            {
                // The column has a temporary default while a running version omits it.
                let temporary = added.default.as_ref().map(default_text);
                invention = temporary.map(|it| format!("existing rows get {it}")).or(invention);
                if release.has_edition
                    && is_enum(connection.kind(), &release.numbered_enums, own, field)
                {
                    let table = connection.dialect().table(stored);
                    let add = format!("add the column `{column}`");
                    match count(connection, &format!("SELECT 1 FROM {table} LIMIT 1")).await? {
                        Some(_) => _ = survey.bridge.note(own, add, missing_variant()),
                        None => survey.notes.push(format!(
                            "{name}: {add}: this is refused where the table has rows; {CURE}"
                        )),
                    }
                }
            }
            survey
                .invented
                .extend(invention.map(|it| format!("{name}: {}: {it}", change.object())));
        }
    }
    Ok(())
}
