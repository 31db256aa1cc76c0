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

    // `may_break` is any risk for unmanaged code. `is_grave` leaves out mere additions, and adds the
    // work that fires or replaces triggers: tasks, updates and online schema change tools.
    let mut may_break = false;
    let mut is_grave = !pass.survey.has_only_statements();
    for changed_table in changed_tables {
        for &at in &changed_table.statement_indexes {
            let statement = &pass.plan.statements[at];
            let is_wrapped = connection.cost(statement).is_some_and(|cost| cost.is_wrapped);
            is_grave |= statement.is_update() || is_wrapped;
        }
        for change in changed_table.changes(&pass.plan) {
            let is_risky = changed_table.breakage(change, connection.kind()).is_some();
            // A narrower type may lack a label that code quotes.
            let narrows_type = matches!(change.edit, Edit::Type { .. }) && change.allow.is_some();
            may_break |= is_risky;
            is_grave |= is_risky && change.sign() != Sign::Add || narrows_type;
        }
    }

    // Code that is known to exist gets a warning at any risk. A missing privilege only means that
    // code may exist, so it gets one only at a grave risk.
    let mut texts = Vec::new();
    if may_break || is_grave {
        texts.extend(hidden_code(connection).await?);
    }
    if is_grave {
        texts.extend(missing_rights(connection, release.settings.is_review).await);
    }
    Ok(texts.into_iter().map(Finding::of_sync).collect())
}
