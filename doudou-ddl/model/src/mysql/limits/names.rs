//! Checks for names that MySQL refuses.

use std::collections::HashMap;

use super::Draft;
use crate::declared::names::LONGEST;
use crate::declared::{Finding, IndexKind, Part, Place};
use crate::mysql::model::same_name;

/// Checks that no two tables give a foreign key the same name.
pub(super) fn across(drafts: &[Draft<'_>], found: &mut Vec<Finding>) {
    let mut names = HashMap::new();
    for draft in drafts {
        let keys = draft.foreign_keys().zip(&draft.declared.foreign_keys);
        for ((key, place), _) in keys.filter(|(_, declared)| declared.is_named) {
            let place = place.at("name");
            let first = names.insert(key.name.to_lowercase(), place);
            let Some(first) = first.filter(|first| first.table != place.table) else { continue };
            let mut help = format!(
                "foreign key names are unique per database: rename one with `name = \"fk_{}_{}\"`",
                draft.table.name,
                key.columns.join("_")
            );
            let is_original = |other: &Draft<'_>| {
                other.place.table == first.table
                    && other.declared.key_columns().eq(draft.declared.key_columns())
                    && other
                        .table
                        .foreign_key(&key.name)
                        .is_some_and(|own| own.columns == key.columns)
            };
            if drafts.iter().any(is_original) {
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

/// Checks the names that a struct states.
pub(super) fn within(draft: &Draft<'_>, found: &mut Vec<Finding>) {
    legal("table", &draft.table.name, draft.place.at("name"), found);
    for (column, place) in draft.columns() {
        legal("column", &column.name, place, found);
    }
    for (index, (at, declared)) in
        draft.keys().filter(|(index, _)| index.kind != IndexKind::Primary)
    {
        let place = draft.place.of(Part::Index(at)).at("name");
        if declared.is_named {
            legal("index", &index.name, place, found);
        }
        if same_name(&index.name, "PRIMARY") || same_name(&index.name, "GEN_CLUST_INDEX") {
            let message = format!("`{}` is the name of the primary key", index.name);
            found.push(Finding::error(place, message).help("give the index another name"));
        }
    }
    let keys = draft.foreign_keys().zip(&draft.declared.foreign_keys);
    for ((key, place), _) in keys.filter(|(_, declared)| declared.is_named) {
        legal("foreign key", &key.name, place.at("name"), found);
    }
    for (at, check) in draft.declared.checks.iter().enumerate() {
        let Some(name) = &check.name else { continue };
        legal("check", name, draft.place.of(Part::Check(at)), found);
    }
}

/// Checks that a name is a valid identifier.
fn legal(what: &str, name: &str, place: Place, found: &mut Vec<Finding>) {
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
