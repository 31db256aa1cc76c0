//! Decides on creating the table of a struct that matches no existing table.

use super::{Bridge, Situation};
use crate::declared::Table;
use crate::release::facts::Facts;
use crate::release::model::difference::Verdict;
use crate::release::model::usage::TableUse;

/// Plans a new table for the struct `own`. That is refused if its rows seem to be in a table with
/// another name, because of a rename that the struct doesn't declare.
pub(super) fn create(situation: &Situation<'_>, own: &Table) -> Bridge {
    let Facts { naming, wanted, records, .. } = situation.facts;
    let is_declared = |used: &TableUse| {
        let key = naming.parse(&used.name);
        wanted.iter().any(|table| {
            naming.of(table) == key || naming.former(table).next() == Some(key.clone())
        })
    };
    // The table has a `rename_from`, but no existing table matches it. Look for a table of the
    // previous version without a struct, because the database may have skipped an earlier rename.
    let previous = situation.previous.iter().filter(|_| own.renamed_from.is_some());
    let without_struct =
        previous.flat_map(|version| version.tables.all()).find(|used| !is_declared(used));

    let key = naming.of(own);
    let mut renamed =
        records.versions.iter().filter_map(|version| version.tables.renamed_from(&key));
    // Treat the table as renamed only if the previous version uses the new name. An older rename
    // may have been rolled back, or its table dropped.
    let renamed = renamed.find(|used| !is_declared(used)).filter(|used| {
        situation.previous.iter().any(|last| last.tables.has(&naming.parse(&used.name)))
    });
    let verdict = match (renamed, without_struct.map(|used| &used.name)) {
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
