//! Finds the columns that were made for `wide-columns = false`, in a package without that line.
//!
//! Widening them would rebuild their tables and change their values' texts, so the package must say
//! whether it wants that.

use super::{Findings, Review};
use crate::declared::Table;
use crate::release::facts::Facts;
use crate::release::model::finding::Finding;
use crate::storage::Storage as _;

/// Maximum number of columns in the message.
const SHOWN: usize = 3;

pub(super) async fn undecided(Review { pass, .. }: Review<'_>) -> Findings {
    let facts = &pass.survey.facts;
    let mut columns = Vec::new();
    for table in facts.wanted.iter().filter(|table| table.wide_columns.is_none() && !table.is_view)
    {
        columns.extend(narrow_fields(facts, table).into_iter().map(|field| (&table.name, field)));
    }

    // One line cures them all, so one finding is enough.
    let Some(&(first_table, _)) = columns.first() else { return Ok(Vec::new()) };
    let shown = columns.iter().take(SHOWN).map(|(table, field)| format!("`{table}.{field}`"));
    let mut names = shown.collect::<Vec<_>>().join(", ");
    if columns.len() > SHOWN {
        names += &format!(" and {} more", columns.len() - SHOWN);
    }
    let text = format!(
        "some columns are narrower than the default type of their fields: {names}; add a line to \
         `[package.metadata.doudou]` in Cargo.toml: `wide-columns = false` keeps the columns, and \
         `wide-columns = true` widens them, which rebuilds their tables"
    );
    Ok(vec![Finding::of_table(first_table, text)])
}

/// Returns the names of the fields whose column has the type of `wide-columns = false`, where that
/// differs from the default.
fn narrow_fields<'a>(facts: &Facts, wide: &'a Table) -> Vec<&'a str> {
    let Some(actual) = facts.table_of(wide) else { return Vec::new() };
    let narrow = Table { wide_columns: Some(false), ..Table::default() };
    let mut names = Vec::new();
    for field in wide.columns.iter().filter(|field| field.sql_type.is_none()) {
        let former = field.renamed_from.as_deref().and_then(|name| actual.column(name));
        let Some(column) = actual.column(&field.name).or(former) else { continue };
        let stored = facts.kind.capacity(wide, column);
        if stored == facts.kind.capacity(&narrow, field)
            && stored != facts.kind.capacity(wide, field)
        {
            names.push(&*field.name);
        }
    }
    names
}
