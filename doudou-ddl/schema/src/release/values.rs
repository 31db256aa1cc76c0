//! Reviews the values that existing rows get although no struct states them.

use super::difference::Verdict;
use super::pass::count;
use super::unmanaged::TableStatements;
use super::usage::{default_text, former_name};
use super::{Pass, Release};
use crate::capacity::Capacity;
use crate::declared::Table;
use crate::plan::{Edit, Error, Object};
use crate::storage::Storage as _;
use crate::{Connection, is_required};

const CURE: &str = "say what they get with `#[dd(default = …)]` or `#[dd(fill = …)]`, or make the \
                    field an `Option`";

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
                let key = (own.full_name().to_string(), column.to_owned());
                let is_enum = release.numbered_enums.contains(&key)
                    || matches!(connection.kind().capacity(own, field), Capacity::Labels(_));
                if is_enum && release.has_edition {
                    let table = connection.dialect().table(stored);
                    let add = format!("add the column `{column}`");
                    match count(connection, &format!("SELECT 1 FROM {table} LIMIT 1")).await? {
                        Some(_) => {
                            let problem = format!("the existing rows need a variant; {CURE}");
                            survey.bridge.note(own, add, Verdict::refused(problem));
                        }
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
