//! Checks of declared tables that need no server.

mod columns;
mod defaults;
mod foreign_keys;
mod indexes;
mod names;
mod sizes;

#[cfg(feature = "mysql")]
pub(crate) use foreign_keys::is_compatible;

use super::problem::Problem;
use super::table::Draft;

/// Checks each table and the relations between tables.
pub(super) fn check(drafts: &[Draft], problems: &mut Vec<Problem>) {
    names::across(drafts, problems);
    for draft in drafts {
        names::within(draft, problems);
        columns::check(draft, problems);
        defaults::check(draft, problems);
        indexes::check(draft, problems);
        sizes::check(draft, problems);
    }
    foreign_keys::check(drafts, problems);
}
