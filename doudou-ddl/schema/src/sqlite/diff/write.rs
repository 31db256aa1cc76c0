//! Writes table definitions in SQLite's dialect.
//!
//! Tables are `STRICT`, and checks enforce lengths, ranges and enum members, so that SQLite
//! rejects the values that MySQL rejects. Decimals and times are text with a fixed number of
//! fractional digits; `doudou-db` writes the same forms.

use doudou_model::sqlite::expression::translate;
use doudou_text::hex;

use crate::mysql::model::{
    Column, ColumnType, DefaultValue, ForeignKey, Index, IndexKey, IndexKind, Table,
};
use crate::sqlite::error::{Error, conflict};
use crate::sqlite::tokens::{identifier, string};

/// Returns SQLite's storage class for a type.
pub(crate) fn storage(ty: &ColumnType) -> &'static str {
    use ColumnType::*;
    match ty {
        Integer { .. } | Bit(_) | Year | Time(_) => "INTEGER",
        Float { .. } => "REAL",
        Binary(_) | Varbinary(_) | Blob(_) | Geometry(_) => "BLOB",
        _ => "TEXT",
    }
}

/// Returns the comment that records a column's declared type.
pub(super) fn type_comment(ty: &ColumnType) -> String {
    match ty {
        ColumnType::Enum(_) => "/* enum */".to_owned(),
        ColumnType::Set(_) => "/* set */".to_owned(),
        _ => format!("/* {} */", ty.to_string().replace('*', "")),
    }
}

/// Returns the condition under which the expression `value` fits a type.
pub(crate) fn fits(ty: &ColumnType, value: &str) -> Option<String> {
    use ColumnType::*;
    // Comparisons and sums rely on the exact form, so raw SQL must keep to it.
    let fraction = |digits: u8| match digits {
        0 => String::new(),
        _ => format!(".{}", "?".repeat(digits.into())),
    };
    Some(match ty {
        // SQLite's integers have 64 bits and a sign, so only the lower limit can be missed.
        Integer { kind, unsigned: true, .. } if kind.bits() == 64 => format!("{value} >= 0"),
        Integer { kind, .. } if kind.bits() == 64 => return None,
        Integer { kind, unsigned, .. } => {
            let (min, max) = kind.range(*unsigned);
            format!("{value} BETWEEN {min} AND {max}")
        }
        Decimal { precision, scale, unsigned, .. } => {
            let sign =
                if *unsigned { format!(" AND {value} NOT LIKE '-%'") } else { String::new() };
            let length = precision + u8::from(*scale > 0);
            let point = if *scale == 0 { "" } else { "." };
            format!(
                "{value} GLOB '*[0-9]{}' AND ltrim({value}, '-') NOT GLOB '*[^0-9{point}]*' \
                 AND length(ltrim({value}, '-0')) <= {length}{sign}",
                fraction(*scale)
            )
        }
        Date => format!("{value} GLOB '????-??-??'"),
        DateTime(digits) | Timestamp(digits) => {
            format!("{value} GLOB '????-??-??T??:??:??{}{}'", fraction(*digits), zone(ty))
        }
        Char(length) | Varchar(length) | Binary(length) | Varbinary(length) => {
            format!("length({value}) <= {length}")
        }
        Text(size) | Blob(size) => format!("length(CAST({value} AS BLOB)) <= {}", size.max_bytes()),
        Enum(members) => {
            let members: Vec<String> = members.iter().map(|member| string(member)).collect();
            format!("{value} IN ({})", members.join(", "))
        }
        Json => format!("({value} IS NULL OR json_valid({value}))"),
        _ => return None,
    })
}

/// Returns the definitions of the columns, followed by those of the constraints.
pub(crate) fn clauses(table: &Table) -> Result<Vec<String>, Error> {
    let key: Vec<String> =
        table.primary_key.iter().flat_map(Index::columns).map(str::to_owned).collect();
    let mut clauses = Vec::new();
    for declared in &table.columns {
        if declared.auto_increment && key != [&*declared.name] {
            let message = format!(
                "SQLite supports `auto` only on a single-column primary key, not on `{}`",
                declared.name
            );
            return Err(conflict(&table.name, message));
        }
        clauses.push(column(table, declared)?);
    }
    // An `auto` column has the primary key in its own definition.
    if !key.is_empty() && !table.columns.iter().any(|column| column.auto_increment) {
        clauses.push(format!("PRIMARY KEY ({})", quoted_list(&key)));
    }

    for key in &table.foreign_keys {
        clauses.push(foreign_key(table, key)?);
    }
    for check in table.checks.iter().filter(|check| check.enforced) {
        let name = check.name.as_ref().map(|name| format!("CONSTRAINT {} ", identifier(name)));
        let condition = expression(table, &check.expression)?;
        clauses.push(format!("{}CHECK ({condition})", name.unwrap_or_default()));
    }
    Ok(clauses)
}

fn quoted_list(names: &[String]) -> String {
    names.iter().map(|name| identifier(name)).collect::<Vec<_>>().join(", ")
}

fn foreign_key(table: &Table, key: &ForeignKey) -> Result<String, Error> {
    if key.database.is_some() {
        let message = format!("SQLite cannot refer to another database, as `{}` does", key.name);
        return Err(conflict(&table.name, message));
    }
    let mut clause = format!(
        "CONSTRAINT {} FOREIGN KEY ({}) REFERENCES {} ({})",
        identifier(&key.name),
        quoted_list(&key.columns),
        identifier(&key.table),
        quoted_list(&key.references)
    );
    for (event, action) in [("DELETE", key.on_delete), ("UPDATE", key.on_update)] {
        if let Some(action) = action {
            clause += &format!(" ON {event} {}", action.as_sql());
        }
    }
    Ok(clause)
}

pub(crate) fn create_table(name: &str, clauses: &[String], has_rowids: bool) -> String {
    let options = if has_rowids { "STRICT" } else { "WITHOUT ROWID, STRICT" };
    format!("CREATE TABLE {} (\n  {}\n) {options}", identifier(name), clauses.join(",\n  "))
}

fn column(table: &Table, column: &Column) -> Result<String, Error> {
    let name = identifier(&column.name);
    let ty = &column.ty;
    if matches!(ty, ColumnType::Geometry(_)) {
        let message = format!("SQLite has no type `{ty}` for the column `{}`", column.name);
        return Err(conflict(&table.name, message));
    }

    let mut sql = format!("{name} {} {}", storage(ty), type_comment(ty));
    if column.auto_increment {
        sql += " PRIMARY KEY AUTOINCREMENT";
    } else if !column.nullable {
        sql += " NOT NULL";
    }
    sql += collation(table, column);
    if let Some(generated) = &column.generated {
        let kind = if generated.stored { "STORED" } else { "VIRTUAL" };
        sql +=
            &format!(" AS ({}) {kind}", computed(ty, &expression(table, &generated.expression)?));
    } else if let Some(default) = &column.default {
        sql += &format!(" DEFAULT {}", default_value(table, ty, default)?);
    }
    if let Some(condition) = fits(ty, &name) {
        sql += &format!(" CHECK ({condition})");
    }
    Ok(sql)
}

/// Writes a default in the stored form of a type.
fn default_value(table: &Table, ty: &ColumnType, default: &DefaultValue) -> Result<String, Error> {
    Ok(match default {
        DefaultValue::Literal(text) => literal(ty, text),
        DefaultValue::Bits(bits) => bits.to_string(),
        DefaultValue::Bytes(bytes) if storage(ty) == "INTEGER" => {
            format!("0x0{}", hex::encode(bytes))
        }
        DefaultValue::Bytes(bytes) => {
            format!("(CAST(x'{}' AS {}))", hex::encode(bytes), storage(ty))
        }
        DefaultValue::CurrentTimestamp(_) => format!("({})", computed(ty, "'now'")),
        DefaultValue::Expression(sql) => format!("({})", computed(ty, &expression(table, sql)?)),
    })
}

/// Returns the clause that makes a column ignore case, or an empty text.
pub(crate) fn collation(table: &Table, column: &Column) -> &'static str {
    let name = column.collation.as_ref().or(table.options.collation.as_ref());
    let name = name.map_or_default(|name| name.to_lowercase());
    let ignores_case = name == "nocase" || name.ends_with("_ci");
    if column.ty.has_charset() && ignores_case { " COLLATE NOCASE" } else { "" }
}

/// Writes the start of a column as a key. The result of a function has no collation by itself.
pub(crate) fn prefix(table: &Table, name: &str, length: u32) -> String {
    let collation = table.column(name).map_or("", |column| collation(table, column));
    format!("substr({}, 1, {length}){collation}", identifier(name))
}

/// Returns the suffix of stored times: a `timestamp` is in UTC, a `datetime` has no zone.
pub(super) fn zone(ty: &ColumnType) -> &'static str {
    if matches!(ty, ColumnType::Timestamp(_)) { "Z" } else { "" }
}

/// Brings the result of an expression into the stored form of a type.
pub(crate) fn computed(ty: &ColumnType, sql: &str) -> String {
    match ty {
        ColumnType::Decimal { scale, .. } => {
            format!("iif(({sql}) IS NULL, NULL, printf('%.{scale}f', {sql}))")
        }
        ColumnType::Date => format!("date({sql})"),
        ColumnType::DateTime(0) | ColumnType::Timestamp(0) => {
            format!("strftime('%Y-%m-%dT%H:%M:%S{}', {sql})", zone(ty))
        }
        ColumnType::DateTime(digits) | ColumnType::Timestamp(digits) => {
            // `%f` has three fractional digits, and 20 characters precede them.
            let length = 20 + digits;
            format!(
                "substr(strftime('%Y-%m-%dT%H:%M:%f000', {sql}), 1, {length}) || '{}'",
                zone(ty)
            )
        }
        _ => sql.to_owned(),
    }
}

/// Writes a MySQL literal in the stored form of a type.
pub(crate) fn literal(ty: &ColumnType, text: &str) -> String {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    // The fraction with its point, cut or padded to a number of digits.
    let fraction = |digits: u8| match usize::from(digits) {
        0 => String::new(),
        digits => format!(".{fraction:0<digits$.digits$}"),
    };
    match ty {
        ColumnType::Decimal { scale, .. } => {
            let sign = if whole.starts_with('-') { "-" } else { "" };
            let whole = whole.trim_start_matches(['-', '+', '0']);
            string(&format!("{sign}{whole:0>1}{}", fraction(*scale)))
        }
        ColumnType::DateTime(digits) | ColumnType::Timestamp(digits) => {
            // A text that ends early, such as a date, is completed with zeros.
            let rest = "0000-00-00T00:00:00".get(whole.len()..).unwrap_or_default();
            string(&format!("{}{rest}{}{}", whole.replace(' ', "T"), fraction(*digits), zone(ty)))
        }
        ColumnType::Time(_) => {
            // A time is stored in microseconds.
            let number = |text: &str| text.trim_matches(['-', '.']).parse::<i64>().unwrap_or(0);
            let parts = whole.split(':').zip([3600, 60, 1]);
            let seconds: i64 = parts.map(|(part, unit)| number(part) * unit).sum();
            let sign = if whole.starts_with('-') { -1 } else { 1 };
            (sign * (seconds * 1_000_000 + number(&fraction(6)))).to_string()
        }
        ColumnType::Float { double: false, .. } => {
            text.parse::<f32>().map_or_else(|_| string(text), |n| format!("{:e}", f64::from(n)))
        }
        _ => match storage(ty) {
            "BLOB" => format!("x'{}'", hex::encode(text)),
            "INTEGER" | "REAL" if text.parse().is_ok_and(f64::is_finite) => text.to_owned(),
            _ => string(text),
        },
    }
}

/// Translates an expression from MySQL's spellings.
pub(crate) fn expression(table: &Table, sql: &str) -> Result<String, Error> {
    translate(table, sql).map_err(|message| conflict(&table.name, message))
}

/// Returns the indexes to create. As in MySQL, every foreign key gets one.
pub(crate) fn indexes(table: &Table) -> Vec<Index> {
    let mut indexes = table.indexes.clone();
    indexes.retain(|index| matches!(index.kind, IndexKind::Plain | IndexKind::Unique));
    for key in &table.foreign_keys {
        let columns = || key.columns.iter().map(String::as_str);
        let covers = |index: &Index| index.columns().take(key.columns.len()).eq(columns());
        if !indexes.iter().chain(&table.primary_key).any(covers) {
            indexes.push(Index::new(&key.name, IndexKind::Plain, columns()));
        }
    }
    indexes
}

/// Writes `CREATE INDEX`. The name is `table.index`, since all tables share one namespace.
pub(crate) fn create_index(table: &Table, index: &Index) -> Result<String, Error> {
    let unique = index.kind == IndexKind::Unique;
    let mut parts = Vec::new();
    for part in &index.parts {
        let key = match (&part.key, part.prefix) {
            (IndexKey::Column(name), Some(length)) if unique => prefix(table, name, length),
            (IndexKey::Column(name), _) => identifier(name),
            (IndexKey::Expression(sql), _) => format!("({})", expression(table, sql)?),
        };
        parts.push(if part.descending { key + " DESC" } else { key });
    }
    Ok(format!(
        "CREATE {}INDEX {} ON {} ({})",
        if unique { "UNIQUE " } else { "" },
        identifier(&format!("{}.{}", table.name, index.name)),
        identifier(&table.name),
        parts.join(", ")
    ))
}
