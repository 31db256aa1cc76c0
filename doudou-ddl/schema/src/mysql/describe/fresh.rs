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
    let canonical = normalise::canonical(table, server);
    let meant = &canonical.options;
    // Size checks assume 4 bytes per character unless the struct names a charset.
    let wide = server.charsets.widths.get(&server.charset).is_none_or(|width| *width == 4);
    let inherited = meant.collation.as_deref() == Some(&*server.collation);
    let (charset, collation) = if inherited && wide && !replaces_default_collation(server) {
        (None, None)
    } else {
        charset(meant.charset.as_deref(), meant.collation.as_deref(), server)
    };
    let more: Vec<_> =
        table.options.more.iter().map(|(name, value)| format!("{name}={value}")).collect();
    let columns = table.columns.iter().zip(&canonical.columns);
    let columns = columns.map(|(actual, canonical)| declared::Column {
        nullable: canonical.nullable,
        ..column(actual, meant, server, mapping)
    });
    let mut declared = declared::Table {
        name: table.name.clone(),
        comment: table.options.comment.clone(),
        columns: columns.collect(),
        primary_key: (table.primary_key.as_ref())
            .map(|key| declared::Index { is_named: false, ..index(key, table) }),
        indexes: table.indexes.iter().map(|key| index(key, table)).collect(),
        foreign_keys: table.foreign_keys.iter().map(|key| foreign_key(key, table)).collect(),
        checks: table.checks.iter().map(|constraint| check(constraint, table)).collect(),
        partition_by: table.partitioning.as_deref().map(values::partition_by),
        engine: meant.engine.clone().filter(|engine| *engine != server.engine),
        charset,
        collation,
        row_format: meant.row_format.clone(),
        options: (!more.is_empty()).then(|| more.join(" ")),
        has_wide_columns: mapping == Mapping::Wide,
        ..declared::Table::default()
    };
    omit_index_names(&mut declared);
    declared
}

/// Leaves out the names that indexes on fields get by default.
pub(super) fn omit_index_names(table: &mut declared::Table) {
    let first = table.first_index_on_field();
    for (at, index) in table.indexes.iter_mut().enumerate() {
        let has_default = index.columns().all(|column| index.name == format!("{column}_idx"));
        index.is_named = at < first || !has_default;
    }
}

/// Leaves out the generated names of constraints that belong to one installation.
pub(super) fn omit_installed_names(described: &mut declared::Table, table: &Table, prefix: &str) {
    if prefix.is_empty() {
        return;
    }
    for (declared, key) in described.foreign_keys.iter_mut().zip(&table.foreign_keys) {
        let is_generated = key.number(&table.name).is_some()
            || [key.default_name(), key.qualified_name(&table.name)].contains(&key.name);
        let twins = table.foreign_keys.iter().filter(|other| other.has_same_columns(key));
        declared.is_named &= !is_generated || twins.count() > 1;
    }
    for (declared, check) in described.checks.iter_mut().zip(&table.checks) {
        declared.name.take_if(|_| check.has_generated_name(&table.name));
    }
}

fn column(
    column: &Column,
    of_table: &TableOptions,
    server: &Server,
    mapping: Mapping,
) -> declared::Column {
    let ty = types::rust_type(&column.ty);
    // MySQL shows a collation without a charset when the column inherits it from the table.
    let (charset, collation) = if column.charset.is_none() && column.collation == of_table.collation
    {
        (None, None)
    } else {
        charset(column.charset.as_deref(), column.collation.as_deref(), server)
    };
    declared::Column {
        name: column.name.clone(),
        sql_type: types::stated(&column.ty, &ty, mapping, server),
        default: column.default.as_ref().map(|value| values::default(value, &ty, &column.ty)),
        ty,
        on_update: column.on_update.map(values::current_timestamp),
        auto: column.auto_increment.then_some(Auto::ByDefault),
        generated: (column.generated.clone()).map(|generated| declared::Generated {
            expression: generated.expression,
            stored: generated.stored,
        }),
        comment: column.comment.clone(),
        charset,
        collation,
        invisible: column.invisible,
        srid: column.srid,
        ..declared::Column::default()
    }
}

/// Returns the charset or the collation that fixes both. The charset alone is enough only if its
/// default collation is the same in all server versions.
fn charset(
    charset: Option<&str>,
    collation: Option<&str>,
    server: &Server,
) -> (Option<String>, Option<String>) {
    let defaults = &server.charsets.defaults;
    let Some(collation) = collation.or_else(|| defaults.get(charset?).map(String::as_str)) else {
        return (charset.map(str::to_owned), None);
    };
    match defaults.iter().find(|(_, default)| *default == collation) {
        Some((charset, _)) if !normalise::has_unstable_default(charset) => {
            (Some(charset.clone()), None)
        }
        _ => (None, Some(collation.to_owned())),
    }
}

/// The name of a column as its definition spells it.
fn spelled(table: &Table, column: &str) -> String {
    table.column(column).map_or(column, |column| &column.name).to_owned()
}

fn index(index: &Index, table: &Table) -> declared::Index {
    let condition = index.condition().map(str::to_owned);
    let parts = &index.parts[..index.parts.len() - usize::from(condition.is_some())];
    let parts = parts.iter().map(|part| declared::IndexPart {
        prefix: part.prefix,
        descending: part.descending,
        ..declared::IndexPart::new(match &part.key {
            IndexKey::Column(name) => IndexKey::Column(spelled(table, name)),
            expression @ IndexKey::Expression(_) => expression.clone(),
        })
    });
    declared::Index {
        name: index.name.clone(),
        is_named: true,
        kind: index.kind,
        parts: parts.collect(),
        condition,
        method: index.method.as_deref().map(str::to_lowercase),
        parser: index.parser.clone(),
        key_block_size: index.key_block_size,
        comment: index.comment.clone(),
        invisible: index.invisible,
        ..declared::Index::default()
    }
}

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

fn check(check: &Check, table: &Table) -> declared::Check {
    let column =
        check.column.as_deref().filter(|_| check.enforced).and_then(|name| table.column(name));
    declared::Check {
        name: check.name.clone().filter(|_| column.is_none()),
        expression: check.expression.clone(),
        column: column.map(|column| column.name.clone()),
        not_enforced: !check.enforced,
        ..declared::Check::default()
    }
}
