//! The canonical form of a column.

use super::charset::{self, Text};
use super::{default, types};
use crate::mysql::model::{
    Column, ColumnType, DefaultValue, IndexKey, Server, Size, Table, same_name,
};
use crate::mysql::sql::canonical_expression;

/// Normalises the type, charset, default and generation expression.
pub(super) fn normalise(column: &mut Column, inherited: Text<'_>, server: &Server) {
    // Before 10.4.3, MariaDB adds no check by which a JSON column could be told from a text.
    if column.ty == ColumnType::Json && server.is_mariadb() && !server.mariadb(10, 4, 3) {
        as_text(column);
    }
    if column.ty.has_charset() {
        charset::normalise(&mut column.charset, &mut column.collation, inherited, server);
        types::without_text(&mut column.ty, column.charset.as_deref());
    }
    // Test again, because the charset `binary` turns a text type into a binary one.
    if !column.ty.has_charset() {
        column.charset = None;
        column.collation = None;
    }
    types::normalise(&mut column.ty, server);

    if let Some(value) = column.default.take() {
        column.default = default::normalise(value, &column.ty, server);
    }
    column.on_update = column.on_update.map(|digits| default::clock(digits, &column.ty, server));

    if let Some(generated) = &mut column.generated {
        generated.expression = canonical_expression(&generated.expression);
        // MariaDB has no `NOT NULL` for generated columns.
        column.nullable |= server.is_mariadb();
        column.default = None;
        column.on_update = None;
    }
    if column.auto_increment {
        column.nullable = false;
        column.default = None;
    }
}

/// Converts a JSON column to the `LONGTEXT` that MariaDB stores.
pub(super) fn as_text(column: &mut Column) {
    column.ty = ColumnType::Text(Size::Long);
    column.charset = Some("utf8mb4".to_owned());
    column.collation = Some("utf8mb4_bin".to_owned());
}

/// Makes the primary key columns `NOT NULL`.
pub(super) fn make_primary_key_not_null(table: &mut Table) {
    let Some(key) = &table.primary_key else { return };
    for part in &key.parts {
        let IndexKey::Column(name) = &part.key else { continue };
        let column = table.columns.iter_mut().find(|column| same_name(&column.name, name));
        if let Some(column) = column {
            column.nullable = false;
        }
    }
}

/// Adds the implicit default of `NOT NULL` timestamps: the current time for the table's first one
/// unless it has `ON UPDATE`, otherwise zero. With `explicit_defaults_for_timestamp` this applies
/// only on MariaDB, to columns with `ON UPDATE`.
pub(super) fn add_timestamp_defaults(columns: &mut [Column], server: &Server) {
    let timestamps = columns.iter_mut().filter_map(|column| match column.ty {
        ColumnType::Timestamp(digits) => Some((column, digits)),
        _ => None,
    });
    for (position, (column, digits)) in timestamps.enumerate() {
        let has_on_update = column.on_update.is_some();
        let server_adds_default =
            !server.explicit_timestamps || (has_on_update && server.is_mariadb());
        let has_value = column.nullable || column.default.is_some() || column.generated.is_some();
        if !server_adds_default || has_value {
            continue;
        }

        if position == 0 && !has_on_update {
            column.default = Some(DefaultValue::CurrentTimestamp(digits));
            column.on_update = Some(digits);
            continue;
        }
        let zero = DefaultValue::Literal("0".to_owned());
        column.default = default::normalise(zero, &column.ty, server);
    }
}
