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
    let conflicts =
        found.into_iter().flatten().map(|Finding { place, message, label, help, .. }| {
            let table = &declared[place.table];
            let column = match place.part {
                Part::Column(at) => format!("column `{}`", table.columns[at].name),
                _ => String::new(),
            };
            let mut parts = vec![column, message, label, help.unwrap_or_default()];
            parts.retain(|part| !part.is_empty());
            Conflict { table: table.name.clone(), message: parts.join(": ") }
        });
    let conflicts: Vec<_> = conflicts.collect();
    if conflicts.is_empty() { Ok(Schema { tables, views: Vec::new() }) } else { Err(conflicts) }
}

/// Converts a table as far as that is possible.
#[must_use]
pub fn lenient(declared: &declared::Table) -> Table {
    table(declared, Place::table(0), &mut Vec::new())
}

/// Returns the type of one column.
pub fn type_of(table: &declared::Table, column: &declared::Column) -> super::model::ColumnType {
    let mapping = if table.has_wide_columns { Mapping::Wide } else { Mapping::Narrow };
    column::column(column, mapping, Place::table(0), &mut Vec::new()).0.ty
}

/// Returns each table with what could not be converted.
pub(crate) fn all(declared: &[declared::Table]) -> Vec<(Table, Vec<Finding>)> {
    parallel::map(&declared.iter().enumerate().collect::<Vec<_>>(), |(at, declared)| {
        let mut found = Vec::new();
        (table(declared, Place::table(*at), &mut found), found)
    })
}

fn table(declared: &declared::Table, place: Place, found: &mut Vec<Finding>) -> Table {
    let unknown = [
        ("schema", declared.namespace.is_some()),
        ("partition_of", declared.partition_of.is_some()),
        ("inherits", !declared.inherits.is_empty()),
        ("exclude", !declared.exclusions.is_empty()),
    ];
    lacking(unknown, place, found);
    let partitions = |sql| Fragment { sql, place: place.at("partition_by") };
    let partitions = declared.partition_by.as_deref().map(partitions);
    let mut table = Table {
        name: declared.name.clone(),
        renamed_from: declared.renamed_from.clone(),
        options: options(declared, place.at("options"), found),
        partitioning: partitions.and_then(|sql| fragments::partitioning(sql, found)),
        ..Table::default()
    };
    let checks = declared.checks.iter().enumerate();
    let checks =
        checks.filter_map(|(at, check)| keys::check(check, place.of(Part::Check(at)), found));
    let (mut of_fields, of_struct): (Vec<_>, _) = checks.partition(|check| check.column.is_some());
    table.checks = of_struct;
    let mapping = if declared.has_wide_columns { Mapping::Wide } else { Mapping::Narrow };
    for (at, field) in declared.columns.iter().enumerate() {
        let place = place.of(Part::Column(at));
        lacking([("sequence", field.sequence.is_some())], place, found);
        let (column, extra) = column::column(field, mapping, place, found);
        let name = || Some(field.name.clone());
        let extra = extra.map(|expression| Check {
            name: None,
            expression,
            enforced: true,
            column: name(),
        });
        let own = of_fields.iter().position(|check| check.column.as_ref() == Some(&field.name));
        let mut check = own.map(|at| of_fields.remove(at));
        Merger { place: place.at("extra"), found }.merge("check", &mut check, extra);
        table.checks.extend(check);
        table.columns.push(column);
    }
    for index in declared.keys().enumerate().filter(|(_, index)| is_held(index)) {
        match keys::index(index, place, found) {
            key if key.kind == IndexKind::Primary => table.primary_key = Some(key),
            index => table.indexes.push(index),
        }
    }
    for (at, key) in declared.foreign_keys.iter().enumerate() {
        table.foreign_keys.push(keys::foreign_key(key, place.of(Part::ForeignKey(at)), found));
    }
    table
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
    let sql = declared.options.as_deref().map(|sql| Fragment { sql, place });
    let Some(added) = sql.and_then(|sql| fragments::options(sql, found)) else { return options };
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

/// Reports the attributes that are set, although the model has no place for them.
fn lacking(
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
