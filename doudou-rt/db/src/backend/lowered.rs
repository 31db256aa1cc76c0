//! The columns of MySQL's model, which SQLite's tables follow too.

use doudou_model::declared;
use doudou_model::mysql::lower;
use doudou_model::mysql::model::{self, ColumnType, DefaultValue};

use crate::table::{Definition, Initial, Tables, Type};

/// SQLite reads MySQL's quotes and placeholders, so one builder writes the statements of both.
pub(super) const SYNTAX: sea_query::MysqlQueryBuilder = sea_query::MysqlQueryBuilder;

impl Tables {
    /// Returns the table definitions and the package's `external-tables`, for use with `doudou_ddl`
    /// as a library.
    pub fn schema(self, prefix: &str) -> declared::Schema {
        let (tables, views) = self.declared(prefix);
        let external_tables = self.external_patterns.iter().map(ToString::to_string).collect();
        declared::Schema { tables, views, external_tables, ..declared::Schema::default() }
    }
}

/// Returns the definitions of a table's columns. The SQL in `extra` can also make a column `auto`,
/// generated or touched.
pub(super) fn columns(table: &declared::Table, has_wrong_clock: bool) -> Vec<Definition> {
    let columns = lower::lenient(table).columns.into_iter();
    columns.map(|column| definition(column, has_wrong_clock)).collect()
}

/// Returns the names of the columns whose types differ with `wide-columns = false`, each with that
/// type. It is `None` if there are none.
pub(super) fn narrow_types(table: &declared::Table) -> Option<Vec<(&str, ColumnType)>> {
    let mut types = Vec::new();
    for column in &table.columns {
        if let Some(ty) = lower::narrow_type(table, column) {
            types.push((column.name.as_str(), ty));
        }
    }
    if types.is_empty() { None } else { Some(types) }
}

fn definition(column: model::Column, has_wrong_clock: bool) -> Definition {
    Definition {
        ty: Type::from(&column.ty),
        is_nullable: column.nullable,
        is_auto: column.auto_increment,
        is_generated: column.generated.is_some(),
        is_touched: column.on_update.is_some(),
        is_bits: matches!(column.ty, ColumnType::Bit(_)),
        is_unchecked: matches!(column.ty, ColumnType::Bit(_) | ColumnType::Year),
        default: column.default.map(|default| match default {
            DefaultValue::Literal(text) => Initial::Literal(text),
            DefaultValue::CurrentTimestamp(_) if has_wrong_clock => Initial::Now,
            DefaultValue::Expression(sql) if has_wrong_clock && is_today(&sql) => Initial::Now,
            _ => Initial::Computed,
        }),
    }
}

/// Whether an expression is just the current date.
fn is_today(sql: &str) -> bool {
    let name = sql.trim_matches(['(', ')', ' ']);
    ["curdate", "current_date"].iter().any(|function| function.eq_ignore_ascii_case(name))
}

impl From<&ColumnType> for Type {
    fn from(ty: &ColumnType) -> Self {
        match *ty {
            ColumnType::Integer { kind, unsigned, zerofill, .. } => {
                let (min, max) = kind.range(unsigned || zerofill);
                Self::Integer { min, max }
            }
            ColumnType::Bit(bits) => Self::Integer { min: 0, max: (1 << bits) - 1 },
            ColumnType::Year => Self::YEAR,
            ColumnType::Decimal { precision, scale, .. } => Self::Decimal { precision, scale },
            ColumnType::Float { double, .. } => Self::Float { is_single: !double },
            ColumnType::Char(length) => Self::Text { length: Some(length), is_fixed: true },
            ColumnType::Varchar(length) => Self::Text { length: Some(length), is_fixed: false },
            ColumnType::Binary(length) => Self::Binary { length: Some(length), is_fixed: true },
            ColumnType::Varbinary(length) => Self::Binary { length: Some(length), is_fixed: false },
            ColumnType::Text(_) => Self::TEXT,
            ColumnType::Blob(_) | ColumnType::Geometry(_) => Self::BYTES,
            ColumnType::Date => Self::Date,
            ColumnType::Time(digits) => Self::Time(digits),
            ColumnType::DateTime(digits) => Self::DateTime { digits, is_utc: false },
            ColumnType::Timestamp(digits) => Self::DateTime { digits, is_utc: true },
            ColumnType::Enum(ref members) => Self::Enum(members.clone()),
            ColumnType::Set(ref members) => Self::Set(members.clone()),
            ColumnType::Json => Self::Json,
            ColumnType::Other(_) => Self::Native,
        }
    }
}
