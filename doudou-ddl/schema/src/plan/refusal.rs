//! The rules for a refused change that the typed plan and its released form share.

use super::{Cause, Risk};

/// Whether a change with this risk is refused unless it has a permission.
///
/// `is_blocked` says that rows are at stake, or that they have not been counted.
pub(super) fn needs_permission(risk: Risk, is_blocked: bool) -> bool {
    match risk {
        Risk::Safe | Risk::Rebuild => false,
        Risk::MayFail => is_blocked,
        Risk::LosesData => true,
    }
}

/// The advice for a refused change if no cause suggests a better one.
pub(super) const FIX_ROWS: &str = "fix the rows first";

/// Returns the advice for the rows that block a change. `rows` is `None` if they are uncounted.
pub(super) fn advice(rows: Option<u64>, cause: &Cause) -> &'static str {
    if rows.is_none() {
        return "the rows must be counted first; fix the cause and run again";
    }
    match cause {
        Cause::Computed => "change the column's type or expression, or fix the rows",
        Cause::NewColumn(inner, _) if **inner == Cause::Computed => advice(rows, inner),
        Cause::NewColumn(..) => {
            "add the column as an `Option` without a default first, fill it, then add the rest"
        }
        Cause::Mentions(_) => {
            "drop these objects, run again, and create them anew; if they don't need it, pass \
             `--ignore-mentions`"
        }
        Cause::Dependents(_) => "drop these objects, run again, and create them anew",
        Cause::Unalterable => {
            "declare it under a new name, copy the values, then remove the old one"
        }
        Cause::Inconvertible => {
            "fix the rows first, or add a field with another name and a `fill` that converts them"
        }
        Cause::NoValue => {
            "say what they get with `#[dd(fill = \"…\")]`, or make the field an `Option`"
        }
        Cause::Values(_) => FIX_ROWS,
    }
}
