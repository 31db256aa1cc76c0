//! Decides on creating the table of a struct that matches no existing table.

use super::{Bridge, Situation};
use crate::declared::Table;
use crate::release::model::difference::Verdict;
use crate::release::model::usage::former_name;

/// Plans a new table for the struct `own`. That is refused if its rows seem to be in a table with
/// another name, because of a rename that the struct doesn't declare.
pub(super) fn create(situation: &Situation<'_>, own: &Table) -> Bridge {
    let is_declared = |name: &&String| {
        let mut names = situation
            .facts
            .wanted
            .iter()
            .flat_map(|table| [Some(table.full_name()), former_name(table)])
            .flatten();
        names.any(|other| other.to_string() == **name)
    };
    // The table has a `rename_from`, but no existing table matches it. Look for a table of the
    // previous version without a struct, because the database may have skipped an earlier rename.
    let mut used = situation
        .previous
        .iter()
        .filter(|_| own.renamed_from.is_some())
        .flat_map(|version| version.tables.keys());
    let name = own.full_name().to_string();
    let mut known =
        situation.facts.records.versions.iter().flat_map(|version| version.tables.values());
    let renamed = known.find(|used| used.was_called(&name) && !is_declared(&&used.name));
    // Treat the table as renamed only if the previous version uses the new name. An older rename
    // may have been rolled back, or its table dropped.
    let renamed = renamed
        .filter(|used| situation.previous.iter().any(|last| last.tables.contains_key(&used.name)));
    let verdict = match (renamed, used.find(|name| !is_declared(name))) {
        (Some(new), _) => Verdict::refused(format!(
            "it was renamed to `{}`; to rename it back, give the struct a `rename_from` with that name",
            new.name
        )),
        (_, Some(old)) => Verdict::refused(format!(
            "no table has a name in its `rename_from`, and `{old}` has no struct; if that is an \
             earlier name, add it to the list; otherwise remove `rename_from`"
        )),
        (None, None) => Verdict::Now,
    };
    let mut bridge = Bridge { tables: vec![own.clone()], ..Bridge::default() };
    let difference = bridge.note(own, "create the table".to_owned(), verdict);
    difference.states("the table is missing".to_owned()).is_needed = true;
    difference.caution = own.foreign_keys.iter().find_map(|key| situation.parent_caution(key));
    bridge
}
