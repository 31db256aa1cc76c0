//! Checks of declared tables that need no server.

mod columns;
mod defaults;
mod foreign_keys;
mod indexes;
mod names;
mod sizes;

use super::problem::Problem;
use super::table::Draft;
use doudou_schema::parallel;

/// Checks each table and the relations between tables.
pub(super) fn check(drafts: &[Draft], problems: &mut Vec<Problem>) {
    names::across(drafts, problems);
    let found = parallel::map(drafts, |draft| {
        let mut problems = Vec::new();
        for check in [names::within, columns::check, defaults::check, indexes::check, sizes::check]
        {
            check(draft, &mut problems);
        }
        problems
    });
    problems.extend(found.into_iter().flatten());
    foreign_keys::check(drafts, problems);
}
