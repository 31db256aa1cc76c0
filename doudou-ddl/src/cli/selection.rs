//! Selects the tables that a command may change, drop or write structs for.

use std::collections::HashMap;

use doudou_ddl::parse::{external_tables, ignored_tables};
use doudou_schema::declared::{Described, Table};
use doudou_schema::matching::{Fate, Name, Scope};
use doudou_schema::naming::Naming;
use doudou_schema::plan::{Kept, Options};

use super::arguments::Compare;
use super::domain;
use super::outcome::Failure;
use super::session::Session;

/// Returns the options that hold in both directions.
pub(crate) fn options(session: &Session<'_>) -> Options {
    let mut options = Options::default();
    options.prefix.clone_from(&session.prefix);
    options.ignored_tables = ignored_tables(&domain::target(session.common.domain.as_deref()));
    options
}

/// Fails if tables are to be dropped without the prefix that the service uses. Its own tables would
/// have no struct then.
pub(crate) fn require_prefix(session: &Session<'_>, compare: &Compare) -> Result<(), Failure> {
    match &session.unused_prefix {
        Some(prefix) if compare.prune || !compare.drop_table.is_empty() => {
            Err(Failure::new(format!(
                "DB_PREFIX is `{prefix}`, so no table is dropped without `--pre`: add `--pre` for the \
             tables with that prefix, or `--pre=` for all tables of the database"
            )))
        }
        _ => Ok(()),
    }
}

/// Returns the patterns of the tables that another program owns. Fails if `--prune` could drop one.
pub(crate) fn external(session: &Session<'_>, compare: &Compare) -> Result<Vec<String>, Failure> {
    let patterns = external_tables(&domain::target(session.common.domain.as_deref()));
    if compare.prune && !patterns.is_empty() {
        return Err(Failure::new(
            "`--prune` would drop the tables of the program that owns the `external-tables` of \
             Cargo.toml: name your own table with `--drop-table`",
        ));
    }
    Ok(patterns)
}

/// Removes the tables that get no struct: the ignored ones, and those of other installations.
pub(crate) fn leave_out(
    session: &Session<'_>,
    naming: &Naming,
    declared: &[Table],
    described: &mut Described,
) {
    let options = options(session);
    let mut structs = HashMap::new();
    for table in declared {
        for name in table.renamed_from.iter().chain([&table.name]) {
            structs.insert(name.to_lowercase(), table);
        }
    }
    let copies = described
        .tables
        .iter()
        .filter(|table| is_copy(table, &session.prefix, &structs))
        .map(|table| &*table.name);
    let scope = Scope::new(
        naming,
        &options,
        declared.iter().map(|table| Name::new(&table.name, table.renamed_from.as_ref())),
        copies,
    );

    let fate = |name: &str, full_name: &str| {
        if structs.contains_key(&name.to_lowercase()) { Fate::Kept } else { scope.fate(full_name) }
    };
    described.omitted.retain(|kept| fate(&kept.table, &kept.table) != Fate::Ignored);
    described.approximate.retain(|name| fate(name, name) == Fate::Kept);
    described.tables.retain(|table| {
        let name = table.full_name().to_string();
        let fate = fate(&table.name, &name);
        if let Fate::Foreign(prefix) = fate {
            described.omitted.push(Kept::foreign(name, prefix));
        }
        fate == Fate::Kept
    });
}

/// Whether a table without a struct is a copy of a declared table under another prefix, as another
/// installation has. `structs` has the declared tables by their present and former names, in lower
/// case.
fn is_copy(table: &Table, prefix: &str, structs: &HashMap<String, &Table>) -> bool {
    if structs.contains_key(&table.name.to_lowercase()) {
        return false;
    }

    // The other prefix is unknown, so each suffix of the name is tried.
    for (at, _) in table.name.char_indices() {
        let original_name = format!("{prefix}{}", &table.name[at..]).to_lowercase();
        let Some(original) = structs.get(&original_name) else { continue };
        // A missing struct is easy to overlook, so most of the columns must match too.
        let shared = table.columns.iter().filter(|column| original.column(&column.name).is_some());
        if 2 * shared.count() > table.columns.len() {
            return true;
        }
    }
    false
}

/// Keeps only the tables that the patterns of `--tables` name, or all if there are none. Fails if a
/// pattern names no table.
pub(crate) fn only(
    naming: &Naming,
    patterns: &[String],
    prefix: &str,
    described: &mut Described,
) -> Result<(), Failure> {
    let Described { tables, omitted, approximate } = described;
    let names = tables.iter().map(|table| table.full_name().to_string());
    let names: Vec<_> = names.chain(omitted.iter().map(|kept| kept.table.clone())).collect();
    for pattern in patterns {
        let only_this = std::slice::from_ref(pattern);
        if !names.iter().any(|name| naming.is_listed(only_this, prefix, name)) {
            return Err(Failure::new(format!("`--tables`: no table matches `{pattern}`")));
        }
    }

    tables.retain(|table| is_chosen(naming, patterns, prefix, table));
    let is_in = |name: &str| patterns.is_empty() || naming.is_listed(patterns, prefix, name);
    omitted.retain(|kept| is_in(&kept.table));
    approximate.retain(|name| is_in(name));
    Ok(())
}

/// Whether the patterns of `--tables` name a table, or there are none.
pub(crate) fn is_chosen(naming: &Naming, patterns: &[String], prefix: &str, table: &Table) -> bool {
    patterns.is_empty() || naming.is_listed(patterns, prefix, &table.full_name().to_string())
}
