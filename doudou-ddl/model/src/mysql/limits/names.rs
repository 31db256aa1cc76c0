//! Checks for names that MySQL refuses.

use std::collections::HashMap;

use super::Draft;
use crate::declared::names::LONGEST;
use crate::declared::{Finding, IndexKind, Part, Place};
use crate::mysql::model::{ForeignKey, same_name};

/// Checks that no two tables give a foreign key the same name.
pub(super) fn check_across_tables(drafts: &[Draft<'_>], found: &mut Vec<Finding>) {
    let mut names = HashMap::new();
    for draft in drafts {
        for (key, place) in draft.named_foreign_keys() {
            let place = place.at("name");
            let Some(first) = names.insert(key.name.to_lowercase(), place) else { continue };
            // `declared::check` reports a name that is repeated within one table.
            if first.table == place.table {
                continue;
            }

            let mut help = format!(
                "foreign key names are unique per database: rename one with `name = \"fk_{}_{}\"`",
                draft.table.name,
                key.columns.join("_")
            );
            let first_table = drafts.iter().find(|other| other.place.table == first.table);
            if first_table.is_some_and(|other| seem_same_table(draft, other, key)) {
                help.insert_str(0, "if the table was renamed in SQL, delete the struct with its old name; otherwise, ");
            }
            found.push(
                Finding::error(place, format!("two foreign keys are called `{}`", key.name))
                    .also(first, "the first")
                    .help(help),
            );
        }
    }
}

/// Whether two structs seem to describe one table: `other` has the same primary key as `draft`, and
/// has its foreign key `key` on the same columns.
fn seem_same_table(draft: &Draft<'_>, other: &Draft<'_>, key: &ForeignKey) -> bool {
    let other_key = other.table.foreign_key(&key.name);
    other.declared.key_columns().eq(draft.declared.key_columns())
        && other_key.is_some_and(|other_key| other_key.columns == key.columns)
}

/// Checks the names that a struct states.
pub(super) fn check(draft: &Draft<'_>, found: &mut Vec<Finding>) {
    check_identifier("table", &draft.table.name, draft.place.at("name"), found);
    for (column, place) in draft.columns() {
        check_identifier("column", &column.name, place, found);
    }
    for (index, (at, declared)) in draft.keys() {
        if index.kind == IndexKind::Primary {
            continue;
        }
        let place = draft.place.of(Part::Index(at)).at("name");
        if declared.is_named {
            check_identifier("index", &index.name, place, found);
        }
        if same_name(&index.name, "PRIMARY") || same_name(&index.name, "GEN_CLUST_INDEX") {
            let message = format!("`{}` is the name of the primary key", index.name);
            found.push(Finding::error(place, message).help("give the index another name"));
        }
    }
    for (key, place) in draft.named_foreign_keys() {
        check_identifier("foreign key", &key.name, place.at("name"), found);
    }
    for (at, check) in draft.declared.checks.iter().enumerate() {
        let Some(name) = &check.name else { continue };
        check_identifier("check", name, draft.place.of(Part::Check(at)), found);
    }
}

/// Checks that a name is a valid identifier.
fn check_identifier(what: &str, name: &str, place: Place, found: &mut Vec<Finding>) {
    let length = name.chars().count();
    let (message, help) = if name.is_empty() {
        (format!("a {what} has no name"), "give it one".to_owned())
    } else if length > LONGEST {
        (
            format!("the name of this {what} has {length} characters"),
            format!("`{name}` is too long: the limit is {LONGEST} characters"),
        )
    } else if name.ends_with(' ') {
        (format!("the name of this {what} ends in a space"), "remove the space".to_owned())
    } else if name.chars().any(|c| c == '\0' || c > '\u{ffff}') {
        (
            format!("the name of this {what} has an unsupported character"),
            "names have characters up to U+FFFF".to_owned(),
        )
    } else {
        return;
    };
    found.push(Finding::error(place, message).help(help));
}
