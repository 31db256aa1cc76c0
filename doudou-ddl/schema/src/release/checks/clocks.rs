//! Finds the fills whose times depend on another zone than the declared one.

use super::{Findings, Review};
use crate::declared::Type;
use crate::dialect::trigger::Formula;
use crate::lexer::{self, Syntax};
use crate::release::Survey;
use crate::release::model::finding::Finding;
use crate::release::model::transition::{Action, Task};

/// The functions whose results follow the zone of the session.
const ZONED: &str = "NOW SYSDATE CURDATE CURTIME CURRENT_TIMESTAMP CURRENT_DATE CURRENT_TIME \
                     LOCALTIME LOCALTIMESTAMP FROM_UNIXTIME TO_TIMESTAMP";

/// Finds each `fill` and `down` that would be wrong for all rows.
pub(super) async fn wrong_zone(Review { connection, pass, .. }: Review<'_>) -> Findings {
    let findings = formulas(&pass.survey).filter_map(|(task, formula)| {
        let problem = connection.wrong_conversion(&formula.sql)?;
        Some(Finding::of_change(&task.table, format!("fill `{}`", formula.column), problem))
    });
    Ok(findings.collect())
}

/// Finds the formulas that convert a clock which is already replaced by that of the declared zone.
pub(super) async fn double_shift(Review { connection, pass, .. }: Review<'_>) -> Findings {
    let findings = formulas(&pass.survey).filter_map(|(task, Formula { column, sql, .. })| {
        let text = format!("fill `{column}`: {}", connection.double_shift(sql)?);
        Some(Finding::of_table(&task.table, text))
    });
    Ok(findings.collect())
}

/// Finds the formulas that are wrong for the rows of a writer in another zone.
pub(super) async fn writers_zone(Review { connection, pass, .. }: Review<'_>) -> Findings {
    let mut findings = Vec::new();
    for (task, Formula { column, sql, .. }) in formulas(&pass.survey) {
        let field = pass.survey.planned(&task.key).and_then(|table| table.column(column));
        let is_instant = field.is_some_and(|field| field.ty == Type::Instant);
        // A wrong conversion has its own finding, from `wrong_zone`.
        if task.transition.has_trigger
            && connection.wrong_conversion(sql).is_none()
            && connection.follows_writers_zone(is_instant)
            && lexer::code(sql, Syntax::BACKTICKS).any(|token| token.is(ZONED))
        {
            let text = format!(
                "fill `{column}`: its trigger computes local times in the zone of each writer's \
                 session, so all running versions must declare the same time zone"
            );
            findings.push(Finding::of_table(&task.table, text));
        }
    }
    Ok(findings)
}

/// Returns the `down` and `fill` expressions of the backfills.
fn formulas(survey: &Survey) -> impl Iterator<Item = (&Task, &Formula)> {
    let fills = survey.bridge.tasks.iter().filter_map(|task| match &task.action {
        Action::Fill(filling) => Some((task, filling)),
        _ => None,
    });
    fills.flat_map(|(task, filling)| {
        filling.down.iter().chain([&filling.value]).map(move |formula| (task, formula))
    })
}
