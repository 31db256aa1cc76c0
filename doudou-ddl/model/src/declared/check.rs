//! Finds the mistakes that no database accepts.

use std::collections::HashMap;

use super::{Column, DefaultValue, Finding, IndexKey, IndexKind, Part, Place, Table, Type};
use crate::parallel;

/// Checks the tables. `fold` gives the form in which the database compares the names in a table.
pub(crate) fn check(tables: &[Table], fold: fn(&str) -> String) -> Vec<Finding> {
    let mut found = Vec::new();
    check_table_names(tables, &mut found);

    let placed: Vec<_> =
        tables.iter().enumerate().map(|(at, table)| (table, Place::table(at))).collect();
    let found_by_table = parallel::map(&placed, |&(table, place)| check_table(table, place, fold));
    found.extend(found_by_table.into_iter().flatten());
    found
}

fn check_table(table: &Table, place: Place, fold: fn(&str) -> String) -> Vec<Finding> {
    let mut found = Vec::new();
    check_column_names(table, place, fold, &mut found);
    check_key_names(table, place, fold, &mut found);
    for (at, column) in table.columns.iter().enumerate() {
        check_values(table, column, place.of(Part::Column(at)), &mut found);
    }
    check_primary_key(table, place, &mut found);
    found
}

/// Checks that no two tables share a name or a previous name.
fn check_table_names(tables: &[Table], found: &mut Vec<Finding>) {
    let mut names = HashMap::new();
    let mut renamed = HashMap::new();
    for (at, table) in tables.iter().enumerate() {
        let place = Place::table(at).at("name");
        let name = &table.name;
        let first = *names.entry((&table.namespace, name)).or_insert(place);
        if first != place {
            found.push(
                twice(place, first, format!("two structs declare the table `{name}`"))
                    .help("rename one of them, or give it a table with `#[dd(name = \"…\")]`"),
            );
        }

        let Some(from) = &table.renamed_from else { continue };
        let place = place.at("rename_from");
        if let Some(first) = renamed.insert((&table.namespace, from), place) {
            let message = format!("two tables can't both be renamed from `{from}`");
            found.push(Finding::error(place, message).also(first, "the first"));
        }
        if from == name {
            found.push(renamed_to_itself(place, from));
        }
    }
}

/// Checks that no two columns of a table share a name or a previous name.
fn check_column_names(
    table: &Table,
    place: Place,
    fold: fn(&str) -> String,
    found: &mut Vec<Finding>,
) {
    let mut names = HashMap::with_capacity(table.columns.len());
    let mut renamed = HashMap::new();
    for (at, Column { name, renamed_from, .. }) in table.columns.iter().enumerate() {
        let place = place.of(Part::Column(at));
        if let Some((first, spelling)) = names.insert(fold(name), (place, name)) {
            let help = if spelling == name {
                "rename one of them"
            } else {
                "column names are case-insensitive: rename one of them"
            };
            found.push(
                twice(place, first, format!("two fields declare the column `{name}`")).help(help),
            );
        }

        let Some(from) = renamed_from else { continue };
        let place = place.at("rename_from");
        if from == name {
            found.push(renamed_to_itself(place, from));
        }
        if let Some(first) = renamed.insert(fold(from), place) {
            let message = format!("two columns can't both be renamed from `{from}`");
            found.push(Finding::error(place, message).also(first, "the first"));
        }
    }
}

/// Checks that no two indexes, no two foreign keys and no two checks of a table share a name.
fn check_key_names(
    table: &Table,
    place: Place,
    fold: fn(&str) -> String,
    found: &mut Vec<Finding>,
) {
    let mut names = HashMap::new();
    let mut claim_name = |what: &'static str, part: Part, name: &str| {
        let place = place.of(part).at("name");
        let first = *names.entry((what, fold(name))).or_insert(place);
        if first != place {
            let message = format!("two {what} of a table are called `{name}`");
            found.push(twice(place, first, message).help("rename one of them"));
        }
    };

    for (at, index) in table.keys().enumerate() {
        if index.kind != IndexKind::Primary {
            claim_name("indexes", Part::Index(at), &index.name);
        }
    }
    for (at, key) in table.foreign_keys.iter().enumerate() {
        claim_name("foreign keys", Part::ForeignKey(at), &key.name);
    }
    for (at, check) in table.checks.iter().enumerate() {
        if let Some(name) = &check.name {
            claim_name("checks", Part::Check(at), name);
        }
    }
}

fn twice(second: Place, first: Place, message: String) -> Finding {
    Finding::error(second, message).label("the second").also(first, "the first")
}

fn renamed_to_itself(place: Place, name: &str) -> Finding {
    Finding::error(place, format!("`{name}` is already the current name"))
        .help("remove `rename_from`")
}

/// Checks the attributes that give a column its values.
fn check_values(table: &Table, column: &Column, place: Place, found: &mut Vec<Finding>) {
    let name = &column.name;
    let is_auto = column.auto.is_some();
    let has_default = column.has_default();
    let is_generated = column.generated.is_some();
    let mut refuse = |attribute, what: &str, help: &str| {
        found.push(Finding::error(place.at(attribute), format!("`{name}` {what}")).help(help));
    };
    if is_generated && has_default {
        refuse("default", "is generated and can't have a default", "keep `generated` or `default`");
    }
    if is_auto && has_default {
        refuse("default", "is `auto` and can't have a default", "keep `auto` or `default`");
    }
    if is_auto && is_generated {
        refuse("auto", "is `auto` and can't be generated", "keep `auto` or `generated`");
    }
    if !is_auto && column.sequence.is_some() {
        refuse("sequence", "has no sequence", "write `auto` beside it");
    }
    if is_auto
        && column.sql_type.is_none()
        && !matches!(column.ty, Type::Int { .. } | Type::Bool | Type::Native)
    {
        found.push(Finding::auto_needs_integer(name, place));
    }
    if let Some(DefaultValue::Sql(sql)) = &column.default
        && is_bare_word(sql.trim(), table)
    {
        let word = sql.trim();
        found.push(
            Finding::error(
                place.at("default"),
                format!("`{word}` is neither a value nor a function"),
            )
            .help(format!("a string needs SQL quotes: `default = \"'{word}'\"`")),
        );
    }
}

impl Finding {
    pub(crate) fn auto_needs_integer(column: &str, place: Place) -> Self {
        Self::error(place.at("auto"), format!("`{column}` is not an integer and can't be `auto`"))
            .also(place.at("type"), "its type")
            .help("write an integer such as `u64`, or remove `auto`")
    }
}

/// Whether SQL is a single word that is neither a value, a function nor a column.
fn is_bare_word(sql: &str, table: &Table) -> bool {
    const KEYWORDS: [&str; 7] =
        ["null", "true", "false", "user", "session_user", "localtime", "localtimestamp"];
    let word = sql.to_lowercase();
    let is_one_word = word.starts_with(char::is_alphabetic)
        && word.chars().all(|c| c.is_alphanumeric() || c == '_');
    let is_keyword =
        KEYWORDS.contains(&&*word) || word.starts_with("current_") || word.starts_with("utc_");
    is_one_word
        && !is_keyword
        && table.columns.iter().all(|column| column.name.to_lowercase() != word)
}

/// Checks that no column of the primary key is nullable.
fn check_primary_key(table: &Table, place: Place, found: &mut Vec<Finding>) {
    for (at, part) in table.primary_key.iter().flat_map(|key| &key.parts).enumerate() {
        if let IndexKey::Column(name) = &part.key
            && table.column(name).is_some_and(|column| column.nullable)
        {
            let message = format!("`{name}` is nullable and can't be in a primary key");
            let place = place.of(Part::KeyPart(0, at));
            found.push(Finding::error(place, message).help("write the type without `Option`"));
        }
    }
}
