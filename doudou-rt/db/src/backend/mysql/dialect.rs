//! The SQL of MySQL and MariaDB.
//!
//! In a transaction, an upsert locks a conflicting row with an `ON DUPLICATE KEY UPDATE` that
//! fails. That takes an exclusive lock without changing the row, so concurrent upserts wait instead
//! of deadlocking.

use chrono::NaiveDateTime;
use doudou_connect::Zone;
use doudou_connect::mysql::Product;
use doudou_connect::mysql::zone::Clock;
use doudou_model::declared;
use sea_query::{
    BinOper, Expr, ExprTrait as _, Func, InsertStatement, OnConflict, QueryStatement,
    SqlWriterValues, Value,
};

use super::search::Tokenizer;
use super::{conversions, raw_sql, stored};
use crate::backend::lowered;
use crate::error::Result;
use crate::sql::tree::{Elements, Pattern};
use crate::sql::{
    Capabilities, Conversion, Dialect, Equality, Form, Found, InsertBatches, Lookup, NarrowColumns,
    Purpose, Search, clock_text, coerce_now, date_text, decimal, fill, json_path, like, wildcards,
    write_query, write_window,
};
use crate::table::{Column, Definition, Type, stated_charset};
use crate::value::{Bound, FieldKind};

/// Another engine would keep a part of a failed batch, and a trigger may write to such a table. If a
/// batch takes a unique value back, two sessions that have waited for it deadlock.
///
/// MariaDB lists triggers also to an account that may only insert.
const INSERT_BATCHES: InsertBatches = InsertBatches {
    no_wait: "SET STATEMENT innodb_lock_wait_timeout = 0, lock_wait_timeout = 0 FOR ",
    admits_table: "SELECT 1 FROM information_schema.tables \
        WHERE table_schema = DATABASE() AND table_name = ? AND engine = 'InnoDB' \
        AND NOT EXISTS (SELECT 1 FROM information_schema.triggers \
            WHERE event_object_schema = DATABASE() AND event_object_table = ? \
            AND event_manipulation = 'INSERT') \
        AND NOT EXISTS (SELECT 1 FROM information_schema.statistics \
            WHERE table_schema = DATABASE() AND table_name = ? AND non_unique = 0 \
            GROUP BY index_name HAVING max(column_name = ?) = 0)",
};

pub(super) struct MySqlDialect {
    can: Capabilities,
    /// Whether it is not MariaDB, which stores JSON as text.
    is_mysql: bool,
    json_equality: Equality,
    pub(super) tokenizer: Tokenizer,
    clock: Option<Clock>,
    /// Whether its SQL is only for `to_sql`, whose callers need the columns' own names and types.
    is_offline: bool,
}

impl MySqlDialect {
    /// Without a server, it is the dialect of MySQL.
    pub(super) fn new(server: Option<Product>, packet: usize, clock: Option<Clock>) -> Self {
        let is_mariadb_from =
            |major, minor| server.is_some_and(|server| server.is_mariadb_from(major, minor));
        let is_mysql = !is_mariadb_from(10, 0);
        let can = Capabilities {
            name: if is_mysql { "MySQL" } else { "MariaDB" },
            insert_returns: is_mariadb_from(10, 5),
            update_returns: false,
            touches_rows: true,
            has_wrong_clock: clock.as_ref().is_some_and(|clock| clock.is_wrong),
            locks_rows: true,
            locks_any_query: true,
            has_weak_locks: false,
            sees_conflicts: false,
            diverts_rows: false,
            ignores_case: true,
            has_local_settings: false,
            skips_locked: is_mysql || is_mariadb_from(10, 6),
            sorts_enums: true,
            sorts_null_first: true,
            joins_ranges: true,
            binds_limit: true,
            nests_wide_rows: false,
            // With a parent of a few rows, a hash join would make the server read and sort the whole
            // table. MariaDB does the same, and has no hint against it.
            ordered_join_hint: if is_mysql { Some("/*+ NO_BNL() */") } else { None },
            rounds_in_lookups: true,
            indexes_have_key: true,
            // The shortest lock timeout of MySQL is a second.
            insert_batches: is_mariadb_from(10, 6).then_some(INSERT_BATCHES),
            sorts_found_nulls: true,
            infers_arguments: false,
            has_zero_dates: true,
            rewrites_strings: true,
            names_foreign_keys: true,
            indexes_foreign_keys: true,
            sorted_bytes: Some(1024),
            max_arguments: 65_535,
            max_bytes: packet,
            integer_division: "DIV",
            period_starts: [
                "subdate(?, weekday(?))",
                "subdate(?, dayofmonth(?) - 1)",
                "subdate(?, dayofyear(?) - 1)",
            ],
            union_part: "(",
            default_row: "VALUES ()",
        };
        let json_equality = if is_mysql {
            Equality::Template("(? = CAST(? AS JSON))")
        } else if is_mariadb_from(10, 7) {
            // In a `WHERE` of MariaDB 10.11, the bare function is true for `NULL`.
            Equality::Template("(JSON_EQUALS(?, ?) = 1)")
        } else {
            Equality::Operator
        };
        Self {
            can,
            is_mysql,
            json_equality,
            tokenizer: Tokenizer::default(),
            clock,
            is_offline: server.is_none(),
        }
    }
}

pub(super) fn quote(name: &str) -> String {
    format!("`{}`", name.replace('`', "``"))
}

pub(super) fn encode(value: Bound, ty: Option<&Type>, purpose: Purpose) -> Result<Value, String> {
    Ok(match (value, ty) {
        (Bound::Null | Bound::Invalid(_), _) => Value::String(None),
        (Bound::Bool(flag), _) => i64::from(flag).into(),
        (Bound::Integer(1..=99), Some(&Type::YEAR)) if purpose == Purpose::Store => {
            return Err("the server would add a century to it".into());
        }
        (Bound::Integer(number), _) => encode_integer(number, ty, purpose)?,
        // The servers would convert a decimal to a year first. A `double` holds every year exactly.
        (Bound::Decimal(text), Some(&Type::YEAR)) => {
            text.parse::<f64>().map_err(|_| "it is not a number")?.into()
        }
        (Bound::Decimal(text), Some(Type::Integer { .. })) => decimal::among_integers(&text).into(),
        (Bound::Float(number), _) => number.into(),
        (Bound::Text(text), Some(Type::Enum(members) | Type::Set(members)))
            if purpose == Purpose::Store
                && text.trim().parse::<u64>().is_ok()
                && !members.contains(&text) =>
        {
            return Err("it is not a member, and the server would take it for a position".into());
        }
        // The server strips trailing spaces from a `char` column, but may compare with them.
        (Bound::Text(text), Some(Type::Text { is_fixed: true, .. })) => {
            text.trim_end_matches(' ').into()
        }
        // Even strict mode cuts spaces that exceed the length.
        (Bound::Text(text), Some(&Type::Text { length: Some(length), .. }))
            if purpose == Purpose::Store
                && text.ends_with(' ')
                && text.chars().count() > length as usize =>
        {
            return Err(format!("it is longer than {length} characters"));
        }
        (Bound::Text(text) | Bound::Decimal(text), _) => text.into(),
        (Bound::Bytes(mut bytes), Some(&Type::Binary { length: Some(length), is_fixed: true })) => {
            bytes.resize(bytes.len().max(length as usize), 0);
            bytes.into()
        }
        (Bound::Bytes(bytes), _) => bytes.into(),
        (Bound::Uuid(uuid), _) => uuid.as_bytes().to_vec().into(),
        (Bound::Date(date), _) => time_text(date.into(), ty.unwrap_or(&Type::Date)).into(),
        (Bound::DateTime(at) | Bound::Timestamp(at), _) => {
            time_text(at, ty.unwrap_or(&Type::DateTime { digits: 0, is_utc: false })).into()
        }
        (Bound::Time(micros), None | Some(Type::Time(_))) => clock_text(micros).into(),
        (Bound::Time(micros), _) => micros.into(),
    })
}

fn encode_integer(number: i128, ty: Option<&Type>, purpose: Purpose) -> Result<Value, String> {
    if let Ok(signed) = i64::try_from(number) {
        return Ok(signed.into());
    }

    let is_beyond_column = ty != Some(&Type::YEAR)
        && matches!(ty, Some(&Type::Integer { min, max }) if !(min..=max).contains(&number));
    if purpose == Purpose::Compare && is_beyond_column {
        // The server would prepare the statement again for another sign, and keep a `double` for
        // all later calls. `operand` casts the text.
        return Ok(decimal::among_integers(&number.to_string()).into());
    }

    match u64::try_from(number) {
        Ok(unsigned) => Ok(unsigned.into()),
        Err(_) if purpose == Purpose::Compare => Ok((number as f64).into()),
        Err(_) => Err("it has more than 64 bits".into()),
    }
}

/// Writes a time with the precision of `ty`, or with microseconds if that would lose digits.
fn time_text(time: NaiveDateTime, ty: &Type) -> String {
    let (text, is_finer) = date_text(time, ' ', ty);
    if is_finer { date_text(time, ' ', &Type::MICROSECONDS).0 } else { text }
}

impl Dialect for MySqlDialect {
    fn syntax(&self) -> crate::sql::tokens::Syntax {
        raw_sql::SYNTAX
    }

    fn capabilities(&self) -> &Capabilities {
        &self.can
    }

    fn writer(&self) -> SqlWriterValues {
        SqlWriterValues::new("?", false)
    }

    fn write(&self, query: &QueryStatement, sql: &mut SqlWriterValues) {
        write_query(query, &lowered::SYNTAX, sql);
    }

    fn write_window(&self, limit: u64, offset: Option<u64>, sql: &mut SqlWriterValues) {
        write_window((limit, ""), offset, &lowered::SYNTAX, sql);
    }

    fn quote(&self, name: &str) -> String {
        quote(name)
    }

    fn columns(&self, table: &declared::Table) -> Vec<Definition> {
        lowered::columns(table, self.can.has_wrong_clock)
    }

    fn narrow_columns(&self, name: &str, table: &declared::Table) -> Option<NarrowColumns> {
        let (query, arguments) = stored::columns_with_types(name, &lowered::narrow_types(table)?);
        Some(NarrowColumns::Query(query, arguments))
    }

    fn form(&self, _: &str, column: &Column) -> Form {
        use FieldKind::{Bool, Date, DateTime, Decimal, Double, Integer, Single, Time};
        let ty = &column.ty;
        let plain = Form::plain(column.ty.clone());
        // This makes text of an enum, a set, JSON or bytes.
        let text = "CONVERT(? USING utf8mb4)";
        let exact_text = format!("({text} COLLATE utf8mb4_bin)");
        let cast = |to| format!("CAST({} AS {to})", if ty.is_string() { text } else { "?" });
        match column.field.kind {
            kind if matches!(ty, Type::Time(_)) && !matches!(kind, Time | FieldKind::Other) => {
                Form { refusal: Some("a `time` needs a `NaiveTime` or a `TimeDelta`"), ..plain }
            }
            _ if column.is_json() => {
                let view = match ty {
                    Type::Json => "?".to_owned(),
                    _ if self.is_mysql => cast("JSON"),
                    _ => exact_text,
                };
                Form { equality: self.json_equality, ..plain.viewed(view, Type::TEXT) }
            }
            Bool if ty.is_string() => plain.viewed(format!("({text} + 0 <> 0)"), Type::INTEGER),
            Bool if !column.is_indexed => plain.flag(),
            Single if *ty != (Type::Float { is_single: true }) => {
                plain.viewed(cast("FLOAT"), Type::DOUBLE)
            }
            Double if ty.is_string() => plain.viewed(format!("({text} + 0e0)"), Type::DOUBLE),
            Integer { .. } | Decimal(_) | Time if ty.is_string() => {
                plain.viewed(cast("DECIMAL(65, 30)"), Type::DIGITS)
            }
            Date if *ty != Type::Date => plain.viewed(cast("DATE"), Type::Date),
            DateTime if ty.is_string() => plain.viewed(cast("DATETIME(6)"), Type::MICROSECONDS),
            // A set sorts by its bits and JSON by its type, but their fields compare as text.
            _ if matches!(ty, Type::Set(_)) => plain.viewed("CONCAT(?)", Type::TEXT),
            _ if matches!(ty, Type::Enum(_)) && column.members().is_none() => {
                plain.viewed("CONCAT(?)", Type::TEXT)
            }
            _ if *ty == Type::Json && self.is_mysql => plain.viewed(exact_text, Type::TEXT),
            // In MySQL 8.4, `IN` with arguments finds no `time` unless it uses an index.
            _ if matches!(ty, Type::Time(_)) && self.is_mysql => {
                Form { equality: Equality::Template("(? = ?)"), ..plain }
            }
            // MariaDB's `min` and `max` return the digits of a `bit` as its bytes.
            _ if column.is_bits => Form { order: Some("(? + 0)"), ..plain },
            _ => plain,
        }
    }

    fn conversion(&self, column: &Column) -> Option<Conversion> {
        if self.is_offline { None } else { conversions::of(column, self.clock.as_ref()) }
    }

    fn zone(&self, ty: Option<&Type>) -> Option<&Zone> {
        let is_timestamp = matches!(ty, Some(Type::DateTime { is_utc: true, .. }));
        self.clock.as_ref().map(|clock| clock.zone_of(is_timestamp))
    }

    fn encode(&self, value: Bound, ty: Option<&Type>, purpose: Purpose) -> Result<Value, String> {
        // MariaDB keeps no argument's type, and would use no index with a cast.
        if !self.is_mysql
            && let (Bound::Integer(number), Purpose::Compare) = (&value, purpose)
            && i64::try_from(*number).is_err()
            && let Ok(unsigned) = u64::try_from(*number)
        {
            return Ok(unsigned.into());
        }
        encode(value, ty, purpose)
    }

    fn operand(&self, value: Value, ty: &Type) -> Expr {
        match (value, ty) {
            // With a text operand, the server would compute in floating point.
            (
                Value::String(Some(text)),
                Type::Integer { .. } | Type::Decimal { .. } | Type::Numeric,
            ) => {
                let scale = Ord::min(decimal::scale(&text), 30);
                Expr::cust_with_values(format!("CAST(? AS DECIMAL(65, {scale}))"), [text])
            }
            (value, _) => Expr::Value(value),
        }
    }

    fn now(&self, ty: Option<&Type>, purpose: Purpose) -> Result<Expr, String> {
        let digits = match (purpose, ty) {
            (Purpose::Store, Some(Type::Date)) => return Ok(Func::cust("curdate").into()),
            (Purpose::Store, Some(Type::DateTime { digits, .. })) => *digits,
            // The server would store the digits of the date as a number.
            (_, Some(ty)) => {
                coerce_now(ty)?;
                6
            }
            (_, None) => 6,
        };
        Ok(Func::cust("now").arg(Expr::Constant(digits.into())).into())
    }

    fn length(&self, text: Expr) -> Expr {
        Func::cust("char_length").arg(text).into()
    }

    fn matches(&self, value: Expr, pattern: Pattern, text: &str) -> Expr {
        // Without `lower`, an index can serve.
        let test = match pattern {
            Pattern::Like | Pattern::StartsWith => "? LIKE ?",
            Pattern::Contains | Pattern::EndsWith => "lower(?) LIKE lower(?)",
        };
        like(test, value, &wildcards(pattern, text))
    }

    fn search(&self, search: &Search, lookup: Lookup<'_>) -> Result<Found> {
        Ok(self.tokenizer.search(search, &lookup, self.is_mysql))
    }

    fn includes(&self, list: Expr, _: &Form, elements: &Elements) -> Expr {
        elements.by_containment(|array| {
            Expr::cust_with_exprs("JSON_CONTAINS(?, ?) = 1", [list.clone(), array.into()])
        })
    }

    fn member(&self, document: Expr, path: &[String], value: Option<&str>) -> Expr {
        let member =
            Expr::cust_with_exprs("JSON_EXTRACT(?, ?)", [document, json_path(path).into()]);
        let Some(value) = value else { return member.is_not_null() };
        let equal = match self.json_equality {
            Equality::Template(template) => Expr::cust_with_exprs(template, [member, value.into()]),
            _ => member.eq(value),
        };
        fill("coalesce(?, 0)", equal)
    }

    fn widen(&self, number: Expr, ty: &Type) -> Expr {
        match ty {
            // `SIGNED` would wrap a large unsigned value around.
            Type::Integer { .. } => fill("CAST(? AS DECIMAL(65))", number),
            Type::Float { .. } => fill("(? + 0e0)", number),
            _ => number,
        }
    }

    fn in_charset(&self, text: Expr, table: &declared::Table, column: &declared::Column) -> Expr {
        let (charset, stated) = stated_charset(table, column);
        if charset.starts_with("utf8") {
            return text;
        }
        let mut target = format!("USING {})", self.quote(charset));
        // The conversion has the default collation, which would clash with another one.
        if stated != charset {
            target = format!("{target} COLLATE {}", self.quote(stated));
        }
        Expr::cust_with_exprs("CONVERT(? ?", [text, Expr::cust(target)])
    }

    fn sum(&self, view: Expr, _: &Column, _: &Form) -> Result<Expr> {
        Ok(fill("coalesce(sum(?), 0)", view))
    }

    fn step(
        &self,
        view: Expr,
        step: (BinOper, Expr),
        column: &Column,
        form: &Form,
    ) -> Result<Expr> {
        let (operator, amount) = step;
        let new = view.binary(operator, amount);
        let is_string = column.ty.is_string();
        Ok(if is_string && form.compared == Type::DIGITS {
            // The decimal has 30 digits after its point.
            fill("TRIM(TRAILING '.' FROM TRIM(TRAILING '0' FROM ?))", new)
        } else if is_string {
            fill("CONCAT(?)", new)
        } else if form.stored == (Type::Float { is_single: true }) && !column.is_always_readable {
            // The sum is checked for its field before it is stored, so it must be rounded already.
            fill("CAST(? AS FLOAT)", new)
        } else {
            new
        })
    }

    fn lock_conflict(&self, insert: &mut InsertStatement, _: &declared::Table, column: &str) {
        // The subquery has two rows, so the update fails before it changes a row or fires a trigger.
        let rows = fill("(SELECT ? UNION ALL SELECT NULL)", Expr::col(column.to_owned()));
        insert.on_conflict(OnConflict::new().value(column.to_owned(), rows).to_owned());
    }

    fn is_denial(&self, error: &crate::Error) -> bool {
        super::errors::is_denial(error)
    }

    fn report_conflict(
        &self,
        _: &declared::Table,
        _: &declared::Index,
        id: Option<&str>,
    ) -> Option<String> {
        Some(format!(" ON DUPLICATE KEY UPDATE {0} = LAST_INSERT_ID({0})", self.quote(id?)))
    }

    fn views(&self) -> &'static str {
        "SELECT table_name, coalesce(view_definition, '') FROM information_schema.views \
         WHERE table_schema = DATABASE()"
    }

    fn view_columns(&self) -> &'static str {
        "SELECT column_name FROM information_schema.columns \
         WHERE table_schema = DATABASE() AND table_name = ?"
    }

    fn row_order(&self, table: &declared::Table) -> String {
        // A sort of the values would ignore their letter case and their ends.
        let digests =
            table.columns.iter().map(|column| format!("sha2({}, 224)", self.quote(&column.name)));
        digests.collect::<Vec<_>>().join(", ")
    }

    fn condition(&self, sql: &str, arguments: &[Bound], _: &str) -> Result<Expr> {
        raw_sql::condition(sql, arguments, self.zone(None))
    }
}
