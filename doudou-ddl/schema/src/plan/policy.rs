//! Decides whether a plan may run, by the same rules on every database.

use super::wording::Cause;
use super::{Allow, ApplyOptions, Change, Error, Plan, RefusedChange, Risk, Statement};

impl Change {
    /// Whether the change is refused under the given permissions.
    ///
    /// A lossy change always needs its permission. A change that may fail is refused if rows block
    /// it, or if those rows have not been counted.
    #[must_use]
    pub fn is_refused(&self, allowed: &[Allow]) -> bool {
        let permitted = self.allow.is_some_and(|allow| allowed.contains(&allow));
        let blocked = self.at_stake.as_ref().is_some_and(|stake| stake.rows != Some(0));
        match self.risk {
            Risk::Safe | Risk::Rebuild => false,
            Risk::MayFail => blocked && !permitted,
            Risk::LosesData => !permitted,
        }
    }

    /// Returns advice for a refused change that no permission overrides.
    #[must_use]
    pub fn advice(&self) -> &'static str {
        match self.at_stake.as_ref().map(|stake| (stake.rows, Cause::of(stake))) {
            Some((None, _)) => "the rows must be counted first; fix the cause and run again",
            Some((_, Cause { is_computed: true, .. })) => {
                "change the column's type or expression, or fix the rows"
            }
            Some((_, Cause { is_new_column: true, .. })) => {
                "add the column as an `Option` without a default first, fill it, then add the rest"
            }
            Some((_, Cause { is_mentioned: true, .. })) => {
                "drop these objects, run again, and create them anew; if they don't need it, pass \
                 `--ignore-mentions`"
            }
            Some((_, Cause { is_needed: true, .. })) => {
                "drop these objects, run again, and create them anew"
            }
            Some((_, Cause { is_unalterable: true, .. })) => {
                "declare it under a new name, copy the values, then remove the old one"
            }
            Some((_, Cause { is_inconvertible: true, .. })) => {
                "fix the rows first, or add a field with another name and a `fill` that converts them"
            }
            Some((_, Cause { lacks_value: true, .. })) => {
                "say what they get with `#[dd(fill = \"…\")]`, or make the field an `Option`"
            }
            _ => "fix the rows first",
        }
    }
}

/// Returns the changes that lack their permission, or that rows block.
#[must_use]
pub fn refused(plan: &Plan, allowed: &[Allow]) -> Vec<RefusedChange> {
    changes(plan, |_, change| change.is_refused(allowed))
}

/// Checks a plan that was made under the lock, before its first statement runs.
///
/// # Errors
/// A change is [`refused`], or is riskier than what was confirmed.
pub fn admit(plan: &Plan, apply: &ApplyOptions) -> Result<(), Error> {
    let refused = refused(plan, &apply.allow);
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

/// Whether a change carries a risk that the confirmed plan did not have. A drop is
/// confirmed with all its rows, and any other loss only with those that were counted.
fn is_riskier(table: &str, change: &Change, confirmed: &Plan) -> bool {
    let rows = |change: &Change| change.at_stake.as_ref().and_then(|stake| stake.rows).unwrap_or(0);
    let known = |statement: &Statement| {
        statement.table == table
            && statement.changes.iter().any(|known| {
                known.sign == change.sign
                    && known.object == change.object
                    && known.reason == change.reason
                    && known.risk >= change.risk
                    && (rows(change) <= rows(known)
                        || rows(known) > 0 && change.allow != Some(Allow::DataLoss))
            })
    };
    change.risk > Risk::Rebuild && !confirmed.statements.iter().any(known)
}
