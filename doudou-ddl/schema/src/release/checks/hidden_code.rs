//! Finds a pass that may break or fire code which the account can't read.

use super::{Findings, Review};
use crate::plan::{Edit, Sign};
use crate::release::facts::visibility::{hidden_code, missing_rights};
use crate::release::model::finding::Finding;

pub(super) async fn at_risk(
    Review { release, connection, pass, changed_tables }: Review<'_>,
) -> Findings {
    if release.settings.ignores_mentions {
        return Ok(Vec::new());
    }
    let mut may_break = false;
    let mut loses_names = !pass.survey.has_only_statements();
    for changed_table in changed_tables {
        for statement in changed_table.statement_indexes.iter().map(|at| &pass.plan.statements[*at])
        {
            loses_names |= statement.is_update()
                || connection.cost(statement).is_some_and(|cost| cost.is_wrapped);
        }
        for change in changed_table.changes(&pass.plan) {
            let is_risky = changed_table.breakage(change, connection.kind()).is_some();
            may_break |= is_risky;
            // A narrower type may lack a label that code quotes.
            loses_names |= is_risky && change.sign() != Sign::Add
                || matches!(change.edit, Edit::Type { .. }) && change.allow.is_some();
        }
    }
    let mut texts = Vec::new();
    if may_break || loses_names {
        texts.extend(hidden_code(connection).await?);
    }
    if loses_names {
        texts.extend(missing_rights(connection, release.settings.is_review).await);
    }
    Ok(texts.into_iter().map(Finding::of_sync).collect())
}
