//! The column type of a declared column, and the Rust type of a column type.

use super::lex::{Token, tokens};
use super::names;
use crate::declared::{Column, Table, TableName, Type};

/// The type of a column.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ColumnType {
    /// The type as SQL, valid in a column definition and in a cast: `varchar(64)`, `"mood"[]`.
    pub sql: String,
    /// The name and labels of the enum type, if the tool manages it. The column may be an array.
    pub enumeration: Option<(TableName, Vec<String>)>,
    /// The least number that a generated check allows.
    pub least: Option<i64>,
    /// The greatest number that a generated check allows.
    pub greatest: Option<i64>,
    /// Whether the type was stated as `serial`, `smallserial` or `bigserial`.
    pub is_serial: bool,
}

/// Returns the type of a column.
///
/// Without `type = "…"`, the column holds all values of its Rust type, except that `u64` ends at
/// `i64::MAX`. A stated type is kept as written, unless only MySQL has that spelling.
#[must_use]
pub fn column_type(table: &Table, column: &Column) -> ColumnType {
    let mut ty = match &column.sql_type {
        Some(sql) => stated(table, column, sql.trim()),
        None => derived(&column.ty, column.unsigned),
    };
    // PostgreSQL has no unsigned types, so a check keeps negative numbers out.
    if is_unsigned_field(column) && is_number(&ty.sql) {
        ty.least = Some(0);
    }
    ty
}

fn is_number(sql: &str) -> bool {
    use Type::{BigDecimal, Decimal, Double, Float, Int};
    matches!(rust_type(sql), Int { .. } | Float | Double | Decimal | BigDecimal)
}

/// Returns the Rust type that holds the values of a built-in type, in any of its spellings.
/// Returns [`Type::Native`] for other types and their arrays.
#[must_use]
pub fn rust_type(sql: &str) -> Type {
    let Spelling { name, arguments, is_array, .. } = Spelling::of(sql);
    let int = |bits| Type::Int { bits, unsigned: false };
    let size = arguments.first().and_then(|argument| argument.parse::<u32>().ok());
    let ty = match &*name {
        "boolean" | "bool" => Type::Bool,
        "smallint" | "int2" => int(16),
        "integer" | "int" | "int4" => int(32),
        "bigint" | "int8" => int(64),
        "real" | "float4" => Type::Float,
        "float" if size.is_some_and(|bits| bits <= 24) => Type::Float,
        "double precision" | "float8" | "float" => Type::Double,
        "numeric" | "decimal" | "dec" if size.is_some_and(|precision| precision > 28) => {
            Type::BigDecimal
        }
        "numeric" | "decimal" | "dec" => Type::Decimal,
        "text" | "varchar" | "character varying" | "char" | "character" | "bpchar" => Type::Text,
        "bytea" => Type::Bytes,
        "uuid" => Type::Uuid,
        "date" => Type::Date,
        "time" | "time without time zone" => Type::Time,
        "timestamp" | "timestamp without time zone" => Type::DateTime,
        "timestamptz" | "timestamp with time zone" => Type::Instant,
        "json" | "jsonb" => Type::Json,
        "inet" => Type::Address,
        _ if name.split(' ').next() == Some("interval") => Type::Duration,
        _ => return Type::Native,
    };
    if is_array { Type::List(Box::new(ty)) } else { ty }
}

fn named(sql: impl Into<String>) -> ColumnType {
    ColumnType { sql: sql.into(), ..ColumnType::default() }
}

/// Returns the column type of a field without `type = "…"`.
fn derived(ty: &Type, is_unsigned: bool) -> ColumnType {
    named(match ty {
        Type::Int { bits, unsigned } => return integer(*bits, *unsigned || is_unsigned),
        Type::Enum { name, labels } => return enumeration(name.clone(), labels.clone()),
        Type::List(element) => {
            let element = derived(element, is_unsigned);
            return ColumnType { sql: format!("{}[]", element.sql), ..element };
        }
        Type::Bool => "boolean",
        Type::Float => "real",
        Type::Double => "double precision",
        Type::Decimal | Type::BigDecimal => "numeric",
        Type::Char => "character(1)",
        Type::Text | Type::Native => "text",
        Type::Bytes => "bytea",
        Type::Uuid => "uuid",
        Type::Date => "date",
        Type::Time => "time",
        Type::Duration => "interval",
        Type::DateTime => "timestamp",
        Type::Instant => "timestamptz",
        Type::Json => "jsonb",
        Type::Address => "inet",
    })
}

/// Returns the smallest type that holds an integer, with the bounds that the type doesn't have.
fn integer(bits: u8, is_unsigned: bool) -> ColumnType {
    let value_bits = if is_unsigned { bits } else { bits - 1 };
    let sql = match value_bits {
        ..=15 => "smallint",
        16..=31 => "integer",
        _ => "bigint",
    };

    // An integer that fills its type needs no limit. `u64` even exceeds `bigint`.
    let fills_type = matches!(value_bits, 15 | 31 | 63 | 64);
    let limit = if fills_type { None } else { Some(1_i64 << value_bits) };
    ColumnType {
        least: if is_unsigned { Some(0) } else { limit.map(|limit| -limit) },
        greatest: limit.map(|limit| limit - 1),
        ..named(sql)
    }
}

fn enumeration(name: TableName, labels: Vec<String>) -> ColumnType {
    let sql = names::qualified(&name);
    ColumnType { enumeration: Some((name, labels)), ..named(sql) }
}

/// Returns the column type for `type = "…"`. MySQL's spellings are translated, and the field's Rust
/// type decides if one has several meanings.
fn stated(table: &Table, column: &Column, sql: &str) -> ColumnType {
    let Spelling { name, arguments, is_array, is_unsigned } = Spelling::of(sql);
    let size =
        if arguments.is_empty() { String::new() } else { format!("({})", arguments.join(",")) };
    let serial = |sql| ColumnType { is_serial: true, ..named(sql) };
    let ty = match (&*name, &column.ty) {
        _ if is_array => named(sql),
        // A domain or an extension may have one of MySQL's names.
        (_, Type::Native) if !is_unsigned && !name.ends_with("serial") => named(sql),
        ("tinyint" | "bit", Type::Bool) => named("boolean"),
        ("bit", Type::Int { .. }) => integer(64, true),
        ("tinyint", _) => integer(8, is_unsigned || is_unsigned_field(column)),
        ("mediumint", _) => integer(24, is_unsigned || is_unsigned_field(column)),
        ("smallint", _) => integer(16, is_unsigned),
        ("int" | "integer", _) => integer(32, is_unsigned),
        ("bigint", _) => integer(64, is_unsigned),
        ("year", _) => named("smallint"),
        ("smallserial" | "serial2", _) => serial("smallint"),
        ("serial" | "serial4", _) => serial("integer"),
        ("bigserial" | "serial8", _) => serial("bigint"),
        ("float", Type::Float) if arguments.len() != 1 => named("real"),
        ("double" | "double precision", _) => named("double precision"),
        ("datetime" | "timestamp", Type::Instant) => named(format!("timestamptz{size}")),
        ("datetime", _) => named(format!("timestamp{size}")),
        ("time", Type::Duration) => named(format!("interval{size}")),
        ("tinytext" | "mediumtext" | "longtext" | "set", _) => named("text"),
        ("binary", Type::Uuid) => named("uuid"),
        ("binary" | "varbinary" | "tinyblob" | "blob" | "mediumblob" | "longblob", _) => {
            named("bytea")
        }
        ("enum", _) if !arguments.is_empty() => {
            let name = names::conventional(&table.name, &column.name, "enum");
            enumeration(TableName { namespace: table.namespace.clone(), name }, arguments)
        }
        // Write the type again without `unsigned` and `zerofill`.
        _ if is_unsigned => named(format!("{name}{size}")),
        _ => named(sql),
    };
    ColumnType { least: if is_unsigned { Some(0) } else { ty.least }, ..ty }
}

/// Whether the field has the attribute `unsigned` or an unsigned Rust type.
fn is_unsigned_field(column: &Column) -> bool {
    column.unsigned || matches!(column.ty, Type::Int { unsigned: true, .. })
}

/// The parts of a type's text.
#[derive(Debug)]
pub struct Spelling {
    /// The lower-case words outside the brackets. Quoted names keep their quotes.
    pub name: String,
    /// The numbers or labels in the brackets.
    pub arguments: Vec<String>,
    /// Whether it is an array of that type.
    pub is_array: bool,
    is_unsigned: bool,
}

impl Spelling {
    /// Splits a type into its parts.
    #[must_use]
    pub fn of(sql: &str) -> Self {
        let mut words = Vec::new();
        let mut arguments = Vec::new();
        let mut is_inside = false;
        let mut is_array = false;
        let mut is_unsigned = false;
        for spanned in tokens(sql) {
            match spanned.token {
                Token::Symbol(bracket @ ('(' | ')')) => is_inside = bracket == '(',
                Token::Symbol('[') => is_array = true,
                Token::Text(label) => arguments.push(label),
                Token::Word(number) if is_inside => {
                    let sign = if sql[..spanned.start].ends_with('-') { "-" } else { "" };
                    arguments.push(format!("{sign}{number}"));
                }
                // Skip the commas and signs of the arguments, and the dimensions of an array.
                _ if is_inside || is_array => {}
                _ => match &*sql[spanned.start..spanned.end].to_ascii_lowercase() {
                    "unsigned" | "zerofill" => is_unsigned = true,
                    "array" => is_array = true,
                    "signed" => {}
                    word => words.push(word.to_owned()),
                },
            }
        }
        Self { name: words.join(" "), arguments, is_array, is_unsigned }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_hold_their_fields() {
        let int = |bits, unsigned| Type::Int { bits, unsigned };
        for (ty, stated, expected) in [
            (int(8, false), None, ("smallint", Some(-128), Some(127))),
            (int(16, true), None, ("integer", Some(0), Some(65535))),
            (int(32, false), None, ("integer", None, None)),
            (int(64, true), None, ("bigint", Some(0), None)),
            (Type::List(int(32, true).into()), None, ("bigint[]", Some(0), Some(4_294_967_295))),
            (int(8, true), Some("int"), ("integer", Some(0), None)),
            (int(64, false), Some("INT(11) UNSIGNED"), ("bigint", Some(0), Some(4_294_967_295))),
            (Type::Decimal, Some("decimal(6, 2) unsigned"), ("decimal(6,2)", Some(0), None)),
            (Type::Bool, Some("tinyint(1)"), ("boolean", None, None)),
            (Type::Instant, Some("timestamp(3)"), ("timestamptz(3)", None, None)),
            (Type::DateTime, Some("datetime(6)"), ("timestamp(6)", None, None)),
            (Type::Duration, Some("time(6)"), ("interval(6)", None, None)),
            (Type::Text, Some("enum('a','b')"), ("\"t_c_enum\"", None, None)),
            (Type::Text, Some("bit(3)"), ("bit(3)", None, None)),
            (int(32, false), Some("public.year"), ("public.year", None, None)),
        ] {
            let table = Table { name: "t".into(), ..Table::default() };
            let sql_type = stated.map(str::to_owned);
            let column = Column { name: "c".into(), ty, sql_type, ..Column::default() };
            let found = column_type(&table, &column);
            assert_eq!((&*found.sql, found.least, found.greatest), expected, "{column:?}");
        }
    }
}
