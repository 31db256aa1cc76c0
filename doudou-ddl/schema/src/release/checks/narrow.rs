//! Finds the columns that were made for `wide-columns = false`, in a package without that line.
//!
//! Widening them would rebuild their tables and change their values' texts, so the package must say
//! whether it wants that.

use super::{Findings, Review};
use crate::Kind;
use crate::capacity::Capacity;
use crate::declared::{Column, Table};
use crate::release::Mode;
use crate::release::facts::Facts;
use crate::release::model::finding::Finding;
use crate::release::records::store::Records;
use crate::storage::Storage as _;

/// Maximum number of columns in the message.
const SHOWN: usize = 3;

pub(super) async fn undecided(Review { release, connection, pass, .. }: Review<'_>) -> Findings {
    let facts = &pass.survey.facts;
    let mut candidates = Vec::new();
    for table in &facts.wanted {
        let depends_on_mapping =
            table.columns.iter().any(|field| narrow(facts.kind, field).is_some());
        if table.wide_columns.is_none() && !table.is_view && depends_on_mapping {
            candidates.push(table);
        }
    }

    // A shallow survey hasn't read the tables. A program that syncs nothing has the ORM's own check.
    let mut described =
        Facts::new(facts.kind, facts.naming.clone(), Records::default(), Vec::new());
    if facts.is_shallow && !candidates.is_empty() && release.settings.mode != Mode::Off {
        let tables: Vec<Table> = candidates.iter().copied().cloned().collect();
        described.set_actual(release.describe(connection, &tables).await?.tables);
    }

    let (mut columns, mut wide) = (Vec::new(), None);
    for table in candidates {
        let Some(actual) = facts.table_of(table).or(described.table_of(table)) else { continue };
        for field in &table.columns {
            let Some(narrow) = narrow(facts.kind, field) else { continue };
            match stored(facts.kind, field, actual) {
                Some(stored) if stored == narrow => columns.push((&table.name, &field.name)),
                Some(_) => wide = wide.or(Some((&table.name, &field.name))),
                None => {}
            }
        }
    }

    // One line cures them all, so one finding is enough.
    let Some(&(first_table, _)) = columns.first() else { return Ok(Vec::new()) };
    let shown = columns.iter().take(SHOWN).map(|(table, field)| format!("`{table}.{field}`"));
    let mut names = shown.collect::<Vec<_>>().join(", ");
    if columns.len() > SHOWN {
        names += &format!(" and {} more", columns.len() - SHOWN);
    }
    let cure = match wide {
        None => "add a line to `[package.metadata.doudou]` in Cargo.toml: `wide-columns = false` \
                 keeps the columns, and `wide-columns = true` widens them, which rebuilds their \
                 tables"
            .to_owned(),
        Some((table, field)) => format!(
            "keep them with `#[dd(type = \"…\")]` on their fields, or add `wide-columns = true` to \
             `[package.metadata.doudou]` in Cargo.toml, which rebuilds their tables; `false` would \
             narrow other columns, such as `{table}.{field}`"
        ),
    };
    let text =
        format!("some columns are narrower than the default type of their fields: {names}; {cure}");
    Ok(vec![Finding::of_table(first_table, text)])
}

/// Returns the capacity of a field with `wide-columns = false`, if that differs from the default.
fn narrow(kind: Kind, field: &Column) -> Option<Capacity> {
    let narrow = kind.capacity(&Table { wide_columns: Some(false), ..Table::default() }, field);
    if narrow == kind.capacity(&Table::default(), field) { None } else { Some(narrow) }
}

/// Returns the capacity of a field's column, under its present or its former name.
fn stored(kind: Kind, field: &Column, actual: &Table) -> Option<Capacity> {
    let former = field.renamed_from.as_deref().and_then(|name| actual.column(name));
    Some(kind.capacity(actual, actual.column(&field.name).or(former)?))
}
