//! Describes a table with the fewest attributes.

use super::{types, values};
use crate::declared::{self, Auto, TableName};
use crate::mysql::model::{
    Check, Column, ForeignKey, Index, IndexKey, Mapping, Server, Table, TableOptions,
};
use crate::mysql::normalise;
use crate::mysql::normalise::implied::replaces_default_collation;

/// Returns the declaration of a table. It keeps the order of columns, keys and checks.
pub(crate) fn table(table: &Table, server: &Server, mapping: Mapping) -> declared::Table {
    // The canonical form also has the settings that the definition leaves implicit.
    let canonical = normalise::canonical(table, server);
    let options = &canonical.options;
    let CharsetAttributes { charset, collation } = CharsetAttributes::of_table(options, server);
    let other_options: Vec<_> =
        table.options.more.iter().map(|(name, value)| format!("{name}={value}")).collect();

    let mut columns = Vec::new();
    for (actual, canonical_column) in table.columns.iter().zip(&canonical.columns) {
        let described = column(actual, options, server, mapping);
        columns.push(declared::Column { nullable: canonical_column.nullable, ..described });
    }
    let primary_key = table
        .primary_key
        .as_ref()
        .map(|key| declared::Index { is_named: false, ..index(key, table) });

    let mut declared = declared::Table {
        name: table.name.clone(),
        comment: table.options.comment.clone(),
        columns,
        primary_key,
        indexes: table.indexes.iter().map(|key| index(key, table)).collect(),
        foreign_keys: table.foreign_keys.iter().map(|key| foreign_key(key, table)).collect(),
        checks: table.checks.iter().map(|constraint| check(constraint, table)).collect(),
        partition_by: table.partitioning.as_deref().map(values::partition_by),
        engine: options.engine.clone().filter(|engine| *engine != server.engine),
        charset,
        collation,
        row_format: options.row_format.clone(),
        options: if other_options.is_empty() { None } else { Some(other_options.join(" ")) },
        wide_columns: Some(mapping == Mapping::Wide),
        ..declared::Table::default()
    };
    omit_index_names(&mut declared);
    declared
}

/// Leaves out the names that indexes on fields get by default.
pub(super) fn omit_index_names(table: &mut declared::Table) {
    let first_on_field = table.first_index_on_field();
    for (at, index) in table.indexes.iter_mut().enumerate() {
        let is_on_field = at >= first_on_field;
        let has_default_name = index.columns().all(|column| index.name == format!("{column}_idx"));
        index.is_named = !(is_on_field && has_default_name);
    }
}

/// Leaves out the generated names of constraints if the tables have a prefix. Such names contain a
/// table's name with that prefix, so they belong to one installation.
///
/// `described` is the declaration of `table`, with its constraints in the same order.
pub(super) fn omit_installed_names(described: &mut declared::Table, table: &Table, prefix: &str) {
    if prefix.is_empty() {
        return;
    }

    for (declared, key) in described.foreign_keys.iter_mut().zip(&table.foreign_keys) {
        let is_named_by_server = key.number(&table.name).is_some();
        let is_generated = is_named_by_server
            || key.name == key.default_name()
            || key.name == key.qualified_name(&table.name);
        // Only their names tell keys on the same columns apart.
        let on_same_columns =
            table.foreign_keys.iter().filter(|other| other.has_same_columns(key)).count();
        if is_generated && on_same_columns <= 1 {
            declared.is_named = false;
        }
    }

    for (declared, check) in described.checks.iter_mut().zip(&table.checks) {
        if check.has_generated_name(&table.name) {
            declared.name = None;
        }
    }
}

/// Returns the declaration of a column, without its nullability: the caller takes that from the
/// canonical form. `table_options` are the canonical options of its table.
fn column(
    column: &Column,
    table_options: &TableOptions,
    server: &Server,
    mapping: Mapping,
) -> declared::Column {
    let ty = types::rust_type(&column.ty);
    let CharsetAttributes { charset, collation } =
        CharsetAttributes::of_column(column, table_options, server);
    let generated = column.generated.as_ref().map(|generated| declared::Generated {
        expression: generated.expression.clone(),
        stored: generated.stored,
    });
    declared::Column {
        name: column.name.clone(),
        sql_type: types::stated(&column.ty, &ty, mapping, server),
        default: column.default.as_ref().map(|value| values::default(value, &ty, &column.ty)),
        ty,
        on_update: column.on_update.map(values::current_timestamp),
        auto: if column.auto_increment { Some(Auto::ByDefault) } else { None },
        generated,
        comment: column.comment.clone(),
        charset,
        collation,
        invisible: column.invisible,
        srid: column.srid,
        ..declared::Column::default()
    }
}

/// The attributes `charset` and `collation` of a struct or a field. At most one is set, since each
/// fixes the other. Neither is set if the inherited ones are right.
#[derive(Default)]
struct CharsetAttributes {
    charset: Option<String>,
    collation: Option<String>,
}

impl CharsetAttributes {
    /// Returns the attributes for a table with these canonical options. It needs none if a new
    /// table would get the same collation from the database.
    fn of_table(options: &TableOptions, server: &Server) -> Self {
        let has_database_collation = options.collation.as_deref() == Some(&*server.collation);
        // Size checks assume 4 bytes per character unless the struct names a charset.
        let has_assumed_width =
            server.charsets.widths.get(&server.charset).is_none_or(|width| *width == 4);
        if has_database_collation && has_assumed_width && !replaces_default_collation(server) {
            return Self::default();
        }
        Self::stating(options.charset.as_deref(), options.collation.as_deref(), server)
    }

    /// Returns the attributes for a column. It needs none if it has the collation of its table.
    fn of_column(column: &Column, table_options: &TableOptions, server: &Server) -> Self {
        // MySQL shows a collation without a charset when the column inherits it from the table.
        if column.charset.is_none() && column.collation == table_options.collation {
            return Self::default();
        }
        Self::stating(column.charset.as_deref(), column.collation.as_deref(), server)
    }

    /// Returns the one attribute that fixes both. The charset alone is enough only if the collation
    /// is its default, and that default is the same in all server versions.
    fn stating(charset: Option<&str>, collation: Option<&str>, server: &Server) -> Self {
        let default_collations = &server.charsets.defaults;
        let implied_collation =
            charset.and_then(|charset| default_collations.get(charset)).map(String::as_str);
        let Some(collation) = collation.or(implied_collation) else {
            return Self { charset: charset.map(str::to_owned), collation: None };
        };

        match default_collations.iter().find(|(_, default)| *default == collation) {
            Some((charset, _)) if !normalise::has_unstable_default(charset) => {
                Self { charset: Some(charset.clone()), collation: None }
            }
            _ => Self { charset: None, collation: Some(collation.to_owned()) },
        }
    }
}

/// Returns the name of a column as its definition spells it. A key may have it in another case.
fn spelled(table: &Table, column: &str) -> String {
    table.column(column).map_or(column, |column| &column.name).to_owned()
}

/// Returns the declaration of an index of `table`, with its name stated.
fn index(index: &Index, table: &Table) -> declared::Index {
    // The model keeps the condition of a partial index in an extra last part.
    let condition = index.condition().map(str::to_owned);
    let part_count = if condition.is_some() { index.parts.len() - 1 } else { index.parts.len() };

    let mut parts = Vec::new();
    for part in &index.parts[..part_count] {
        let key = match &part.key {
            IndexKey::Column(name) => IndexKey::Column(spelled(table, name)),
            expression @ IndexKey::Expression(_) => expression.clone(),
        };
        parts.push(declared::IndexPart {
            prefix: part.prefix,
            descending: part.descending,
            ..declared::IndexPart::new(key)
        });
    }

    declared::Index {
        name: index.name.clone(),
        is_named: true,
        kind: index.kind,
        parts,
        condition,
        method: index.method.as_deref().map(str::to_lowercase),
        parser: index.parser.clone(),
        key_block_size: index.key_block_size,
        comment: index.comment.clone(),
        invisible: index.invisible,
        ..declared::Index::default()
    }
}

/// Returns the declaration of a foreign key of `table`. Its name is stated unless it has one column
/// and the default name.
fn foreign_key(key: &ForeignKey, table: &Table) -> declared::ForeignKey {
    declared::ForeignKey {
        name: key.name.clone(),
        is_named: key.columns.len() > 1 || key.name != key.default_name(),
        columns: key.columns.iter().map(|column| spelled(table, column)).collect(),
        parent: TableName { namespace: key.database.clone(), name: key.table.clone() },
        references: key.references.clone(),
        on_delete: key.on_delete,
        on_update: key.on_update,
        ..declared::ForeignKey::default()
    }
}

/// Returns the declaration of a check of `table`. An enforced check that is part of a column is
/// declared on its field, without a name. Any other is declared on the struct.
fn check(check: &Check, table: &Table) -> declared::Check {
    let column = match &check.column {
        Some(name) if check.enforced => table.column(name),
        _ => None,
    };
    declared::Check {
        name: if column.is_some() { None } else { check.name.clone() },
        expression: check.expression.clone(),
        column: column.map(|column| column.name.clone()),
        not_enforced: !check.enforced,
        ..declared::Check::default()
    }
}
