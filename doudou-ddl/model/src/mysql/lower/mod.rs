//! Converts declared tables to MySQL's model: chooses their types and reads their SQL.

mod column;
mod fragments;
mod keys;

use column::Merger;
pub use column::column_type;
pub(crate) use column::{extra_gives_value, is_refused};
use fragments::Fragment;
pub use keys::is_held;

use super::model::{Check, Mapping, Schema, Table, TableOptions};
use crate::declared::{self, Conflict, Finding, IndexKind, Part, Place};
use crate::parallel;

/// Converts the tables.
///
/// # Errors
/// Returns the SQL that can't be read, and the attributes that the model has no place for.
pub fn schema(declared: &[declared::Table]) -> Result<Schema, Vec<Conflict>> {
    let (tables, found): (Vec<_>, Vec<_>) = all(declared).into_iter().unzip();
    let findings = found.into_iter().flatten();
    let conflicts: Vec<_> = findings.map(|finding| to_conflict(finding, declared)).collect();
    if conflicts.is_empty() { Ok(Schema { tables, views: Vec::new() }) } else { Err(conflicts) }
}

/// Converts a finding about one of `tables`. A conflict has no place, so its text names the column.
fn to_conflict(finding: Finding, tables: &[declared::Table]) -> Conflict {
    let Finding { place, message, label, help, .. } = finding;
    let table = &tables[place.table];
    let column = match place.part {
        Part::Column(at) => format!("column `{}`", table.columns[at].name),
        _ => String::new(),
    };
    let mut parts = vec![column, message, label, help.unwrap_or_default()];
    parts.retain(|part| !part.is_empty());
    Conflict { table: table.name.clone(), message: parts.join(": ") }
}

/// Converts a table as far as that is possible.
#[must_use]
pub fn lenient(declared: &declared::Table) -> Table {
    table(declared, Place::table(0), &mut Vec::new())
}

/// Returns the type of one column.
pub fn type_of(table: &declared::Table, column: &declared::Column) -> super::model::ColumnType {
    let (column, _) = column::column(column, mapping(table), Place::table(0), &mut Vec::new());
    column.ty
}

/// Returns the type that a field has with `wide-columns = false`, if that differs from its type in
/// `table`.
#[must_use]
pub fn narrow_type(
    table: &declared::Table,
    column: &declared::Column,
) -> Option<super::model::ColumnType> {
    let (narrow, _) = column::column(column, Mapping::Narrow, Place::table(0), &mut Vec::new());
    if narrow.ty == type_of(table, column) { None } else { Some(narrow.ty) }
}

fn mapping(table: &declared::Table) -> Mapping {
    if table.has_wide_columns() { Mapping::Wide } else { Mapping::Narrow }
}

/// Returns each table with the findings about the parts that could not be converted.
pub(crate) fn all(declared: &[declared::Table]) -> Vec<(Table, Vec<Finding>)> {
    let numbered: Vec<_> = declared.iter().enumerate().collect();
    parallel::map(&numbered, |(at, declared)| {
        let mut found = Vec::new();
        let table = table(declared, Place::table(*at), &mut found);
        (table, found)
    })
}

fn table(declared: &declared::Table, place: Place, found: &mut Vec<Finding>) -> Table {
    let attributes = [
        ("schema", declared.namespace.is_some()),
        ("partition_of", declared.partition_of.is_some()),
        ("inherits", !declared.inherits.is_empty()),
        ("exclude", !declared.exclusions.is_empty()),
    ];
    refuse_unsupported(attributes, place, found);

    let mut table = Table {
        name: declared.name.clone(),
        renamed_from: declared.renamed_from.clone(),
        options: options(declared, place.at("options"), found),
        ..Table::default()
    };
    if let Some(sql) = &declared.partition_by {
        let fragment = Fragment { sql, place: place.at("partition_by") };
        table.partitioning = fragments::partitioning(fragment, found);
    }
    add_columns_and_checks(&mut table, declared, place, found);

    for (at, index) in declared.keys().enumerate().filter(|(_, index)| is_held(index)) {
        let index = keys::index(at, index, place, found);
        if index.kind == IndexKind::Primary {
            table.primary_key = Some(index);
        } else {
            table.indexes.push(index);
        }
    }
    for (at, key) in declared.foreign_keys.iter().enumerate() {
        table.foreign_keys.push(keys::foreign_key(key, place.of(Part::ForeignKey(at)), found));
    }
    table
}

/// Converts the columns and the checks together, because the `extra` of a column may hold a check.
/// The checks of the struct come first, then those of the fields in order.
fn add_columns_and_checks(
    table: &mut Table,
    declared: &declared::Table,
    place: Place,
    found: &mut Vec<Finding>,
) {
    let mut field_checks = Vec::new();
    for (at, check) in declared.checks.iter().enumerate() {
        let Some(check) = keys::check(check, place.of(Part::Check(at)), found) else { continue };
        if check.column.is_some() {
            field_checks.push(check);
        } else {
            table.checks.push(check);
        }
    }

    for (at, field) in declared.columns.iter().enumerate() {
        let place = place.of(Part::Column(at));
        refuse_unsupported([("sequence", field.sequence.is_some())], place, found);
        let (column, extra_condition) = column::column(field, mapping(declared), place, found);
        table.columns.push(column);

        // A column has at most one check, from either `check` or `extra`.
        let position =
            field_checks.iter().position(|check| check.column.as_ref() == Some(&field.name));
        let mut check = position.map(|position| field_checks.remove(position));
        let extra_check = extra_condition.map(|expression| Check {
            name: None,
            expression,
            enforced: true,
            column: Some(field.name.clone()),
        });
        Merger { place: place.at("extra"), found }.merge("check", &mut check, extra_check);
        table.checks.extend(check);
    }
}

fn options(declared: &declared::Table, place: Place, found: &mut Vec<Finding>) -> TableOptions {
    let mut options = TableOptions {
        engine: declared.engine.clone(),
        charset: declared.charset.clone(),
        collation: declared.collation.clone(),
        comment: declared.comment.clone(),
        row_format: declared.row_format.as_deref().map(str::to_ascii_uppercase),
        more: Vec::new(),
    };
    let Some(sql) = &declared.options else { return options };
    let Some(added) = fragments::options(Fragment { sql, place }, found) else { return options };

    let mut merger = Merger { place, found };
    merger.merge("engine", &mut options.engine, added.engine);
    merger.merge("charset", &mut options.charset, added.charset);
    merger.merge("collation", &mut options.collation, added.collation);
    merger.merge("row_format", &mut options.row_format, added.row_format);
    if !added.comment.is_empty() {
        options.comment = added.comment;
    }
    TableOptions { more: added.more, ..options }
}

/// Reports the attributes that are set, although only PostgreSQL has them. Each attribute is given
/// as its name and whether it is set.
fn refuse_unsupported(
    attributes: impl IntoIterator<Item = (&'static str, bool)>,
    place: Place,
    found: &mut Vec<Finding>,
) {
    for (attribute, _) in attributes.into_iter().filter(|(_, is_set)| *is_set) {
        found.push(
            Finding::error(place.at(attribute), format!("`{attribute}` needs PostgreSQL")).help(
                "remove it, or use PostgreSQL: enable the feature `db-postgres` of doudou-rt, and \
                 set DATABASE_URL, and DB_TEST_URL for tests",
            ),
        );
    }
}
