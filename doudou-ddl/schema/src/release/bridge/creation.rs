//! Decides on creating the table of a struct that matches no existing table.

use super::{Bridge, Situation};
use crate::declared::Table;
use crate::release::facts::Facts;
use crate::release::model::difference::Verdict;
use crate::release::model::usage::TableUse;

/// Plans a new table for the struct `own`. That is refused if its rows seem to be in a table with
/// another name, because of a rename that the struct doesn't declare.
pub(super) fn create(situation: &Situation<'_>, own: &Table) -> Bridge {
    let verdict = if let Some(new) = renamed_table(situation, own) {
        Verdict::refused(format!(
            "it was renamed to `{}`; to rename it back, give the struct a `rename_from` with that name",
            new.name
        ))
    } else if let Some(old) = possible_former_name(situation, own) {
        Verdict::refused(format!(
            "no table has a name in its `rename_from`, and `{old}` has no struct; if that is an \
             earlier name, add it to the list; otherwise remove `rename_from`"
        ))
    } else {
        Verdict::Now
    };

    let mut bridge = Bridge { tables: vec![own.clone()], ..Bridge::default() };
    let difference = bridge.note(own, "create the table".to_owned(), verdict);
    difference.states("the table is missing".to_owned());
    difference.is_needed = true;
    difference.caution = own.foreign_keys.iter().find_map(|key| situation.parent_caution(key));
    bridge
}

/// Returns the table to which a recorded version has renamed that of `own`, if it has no struct.
fn renamed_table<'a>(situation: &'a Situation<'_>, own: &Table) -> Option<&'a TableUse> {
    let Facts { naming, records, .. } = situation.facts;
    let key = naming.of(own);
    let renamed = records
        .versions
        .iter()
        .filter_map(|version| version.tables.renamed_from(&key))
        .find(|used| !has_struct(situation.facts, used))?;

    // Treat the table as renamed only if the previous version uses the new name. An older rename
    // may have been rolled back, or its table dropped.
    let new_key = naming.parse(&renamed.name);
    let is_in_use = situation.previous.iter().any(|version| version.tables.has(&new_key));
    if is_in_use { Some(renamed) } else { None }
}

/// Returns the name of a table of the previous version that has no struct, if `own` has a
/// `rename_from`. That attribute matches no existing table, so the database may have skipped an
/// earlier rename.
fn possible_former_name<'a>(situation: &'a Situation<'_>, own: &Table) -> Option<&'a str> {
    let mut previous_tables = situation.previous.iter().flat_map(|version| version.tables.all());
    if own.renamed_from.is_some()
        && let Some(used) = previous_tables.find(|used| !has_struct(situation.facts, used))
    {
        return Some(used.name.as_str());
    }
    None
}

/// Whether a struct has the name of a recorded table, as its own or as its previous name.
fn has_struct(facts: &Facts, used: &TableUse) -> bool {
    let naming = &facts.naming;
    let key = naming.parse(&used.name);
    facts
        .wanted
        .iter()
        .any(|table| naming.of(table) == key || naming.former(table).next().as_ref() == Some(&key))
}
