//! Finds the backfills that would fire an unmanaged trigger which doesn't test doudou's marker.

use super::{Findings, Review};
use crate::Program;
use crate::release::model::finding::Finding;
use crate::release::model::transition::Action;

pub(super) async fn by_backfills(Review { release, connection, pass, .. }: Review<'_>) -> Findings {
    let mut findings = Vec::new();
    if pass.has_refusals() {
        return Ok(findings);
    }
    let survey = &pass.survey;
    let dialect = connection.dialect();
    for task in &survey.bridge.tasks {
        if !matches!(task.action, Action::Copy | Action::Fill(_)) {
            continue;
        }
        let Some(planned) = survey.planned(&task.key) else { continue };
        let Some(actual) = survey.facts.table_of(planned) else { continue };

        let table = actual.full_name();
        let column = &task.transition.target;
        let triggers = release.fired(connection, &table, column).await?;
        let problem = if !triggers.is_empty() {
            format!(
                "{} would run for every row; {}",
                triggers.into_iter().collect::<Vec<_>>().join(" and "),
                dialect.skip_backfill()
            )
        } else if task.transition.is_fill()
            && release.may_miss_triggers(connection, &table.name).await
        {
            "it may fire triggers that the account can't see; grant it TRIGGER".to_owned()
        } else {
            continue;
        };

        // No trigger fires if the backfill has no row to update.
        let has_values = task.transition.is_fill() && actual.column(column).is_some();
        let condition = if has_values { task.unfilled(dialect) } else { "1 = 1".to_owned() };
        let any_row = format!("SELECT 1 FROM {} WHERE {condition} LIMIT 1", dialect.table(&table));
        if !connection.query("counting rows", &any_row).await?.is_empty() {
            let text = format!("{problem}, or let it run with `{Program} sync --ignore-mentions`");
            findings.push(Finding::of_change(&table, format!("backfill `{column}`"), text));
        }
    }
    Ok(findings)
}
