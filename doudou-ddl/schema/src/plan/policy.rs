//! Decides whether a plan may run.

use super::{ApplyOptions, Change, Error, Plan, RefusedChange, Risk, Statement};

/// Fails if a change lacks its permission, rows block it, or it is riskier than what was confirmed.
pub(crate) fn admit(plan: &Plan, apply: &ApplyOptions) -> Result<(), Error> {
    let refused = changes(plan, |_, change| change.is_refused(&apply.allow));
    if !refused.is_empty() {
        return Err(Error::Refused(refused));
    }
    let Some(confirmed) = &apply.confirmed else { return Ok(()) };
    let riskier = changes(plan, |table, change| is_riskier(table, change, confirmed));
    if riskier.is_empty() { Ok(()) } else { Err(Error::Graver(riskier)) }
}

fn changes(plan: &Plan, is: impl Fn(&str, &Change) -> bool) -> Vec<RefusedChange> {
    plan.statements
        .iter()
        .flat_map(|statement| statement.changes.iter().map(move |change| (statement, change)))
        .filter(|(statement, change)| is(&statement.table, change))
        .map(|(statement, change)| RefusedChange {
            table: statement.table.clone(),
            change: change.clone(),
        })
        .collect()
}

/// Whether a change carries a risk that the confirmed plan did not have.
fn is_riskier(table: &str, change: &Change, confirmed: &Plan) -> bool {
    let rows = |change: &Change| change.at_stake.as_ref().and_then(|stake| stake.rows).unwrap_or(0);
    let known = |statement: &Statement| {
        statement.table == table
            && statement.changes.iter().any(|known| {
                known.sign == change.sign
                    && known.object == change.object
                    && known.reason == change.reason
                    && known.risk >= change.risk
                    && (rows(known) > 0 || rows(change) == 0)
            })
    };
    change.risk > Risk::Rebuild && !confirmed.statements.iter().any(known)
}
