//! The SQL of SQLite.
//!
//! Names get MySQL's backticks: SQLite reads an unknown name in double quotes as a text, which
//! would hide a missing column.

use std::sync::Arc;
use std::time::SystemTime;

use chrono::{DateTime, Utc};
use doudou_model::declared;
use sea_query::{
    BinOper, Expr, ExprTrait as _, Func, InsertStatement, QueryStatement, SqlWriterValues, Value,
};

use super::catalogue::{Catalogue, Stored};
use super::errors::{Fault, raise};
use super::{forms, raw_sql};
use crate::backend::lowered;
use crate::error::{Error, Result};
use crate::sql::tree::{Elements, Pattern};
use crate::sql::{
    Capabilities, Dialect, Form, Found, Lookup, NarrowColumns, Purpose, Scaled, Search, coerce,
    fill, json_path, like, write_query, write_window,
};
use crate::table::{Column, Definition, Type};
use crate::value::{Bound, FieldKind};

pub(super) const CAPABILITIES: Capabilities = Capabilities {
    name: "SQLite",
    insert_returns: true,
    update_returns: true,
    touches_rows: false,
    has_wrong_clock: false,
    locks_rows: false,
    locks_any_query: true,
    has_weak_locks: false,
    sees_conflicts: true,
    diverts_rows: false,
    ignores_case: false,
    has_local_settings: false,
    skips_locked: true,
    sorts_enums: false,
    sorts_null_first: true,
    joins_ranges: false,
    binds_limit: true,
    nests_wide_rows: true,
    ordered_join_hint: None,
    rounds_in_lookups: false,
    indexes_have_key: true,
    insert_batches: None,
    sorts_found_nulls: false,
    infers_arguments: false,
    has_zero_dates: false,
    rewrites_strings: false,
    names_foreign_keys: false,
    indexes_foreign_keys: true,
    sorted_bytes: None,
    max_arguments: 32_766,
    max_bytes: 1_000_000_000,
    integer_division: "/",
    period_starts: [
        "date(?, '-6 days', 'weekday 1')",
        "date(?, 'start of month')",
        "date(?, 'start of year')",
    ],
    union_part: "SELECT * FROM (",
    default_row: "DEFAULT VALUES",
};

pub(super) struct SqliteDialect {
    /// Without it, every column is taken to be as declared.
    catalogue: Option<Arc<Catalogue>>,
}

impl SqliteDialect {
    pub(super) fn new(catalogue: Option<Arc<Catalogue>>) -> Self {
        Self { catalogue }
    }
}

/// Makes the statement fail if integer arithmetic has overflowed into a float.
fn exact(integer: Expr, column: &Column) -> Expr {
    fill(&format!("iif(typeof(?) = 'real', {}, ?)", raise(Fault::Range, column)), integer)
}

fn inexact(column: &Column) -> Error {
    Error::Unsupported(format!(
        "SQLite cannot add the decimals of `{}` exactly; declare `#[dd(type = \"decimal(…)\")]`",
        column.name
    ))
}

/// Exact arithmetic on the decimals of a column, as integer counts of their smallest unit.
struct Units<'a> {
    column: &'a Column,
    scale: u8,
    is_text: bool,
}

impl<'a> Units<'a> {
    /// Returns `None` for a column whose numbers need no such care.
    fn of(column: &'a Column, form: &Form) -> Result<Option<Self>> {
        let is_decimal = matches!(column.field.kind, FieldKind::Decimal(_));
        let is_text = forms::is_text_decimal(form);
        match form.stored {
            Type::Decimal { scale, .. } if is_text || is_decimal => {
                Ok(Some(Self { column, scale, is_text }))
            }
            _ if is_decimal && form.stored.is_string() => Err(inexact(column)),
            _ => Ok(None),
        }
    }

    /// Converts a stored decimal to a count of units.
    fn read(&self, number: Expr) -> Expr {
        if self.is_text {
            return exact(fill("(replace(?, '.', '') + 0)", number), self.column);
        }
        // A double has 15 exact digits. A value with a finer scale than declared is an error.
        let units = format!("(? * 1e{})", self.scale);
        let sql = format!(
            "iif(abs({units}) >= 1e15 OR abs({units} - round({units})) > abs({units}) * 1e-15, {}, \
             CAST(round({units}) AS INTEGER))",
            raise(Fault::Form, self.column)
        );
        fill(&sql, number)
    }

    /// Converts a count of units to the text of a decimal.
    fn write(&self, units: Expr) -> Expr {
        let scale = self.scale;
        let digits = format!("printf('%0{}d', abs(?))", u16::from(self.scale) + 1);
        let sql = match scale {
            0 => "CAST(? AS TEXT)".to_owned(),
            _ => format!(
                "(substr('-', 1, ? < 0) || substr({digits}, -{scale}, -99) || '.' || substr({digits}, -{scale}))"
            ),
        };
        fill(&sql, units)
    }
}

impl Dialect for SqliteDialect {
    fn syntax(&self) -> crate::sql::tokens::Syntax {
        raw_sql::SYNTAX
    }

    fn capabilities(&self) -> &Capabilities {
        &CAPABILITIES
    }

    fn writer(&self) -> SqlWriterValues {
        SqlWriterValues::new("?", false)
    }

    fn write(&self, query: &QueryStatement, sql: &mut SqlWriterValues) {
        write_query(query, &lowered::SYNTAX, sql);
    }

    fn write_window(&self, limit: u64, offset: Option<u64>, sql: &mut SqlWriterValues) {
        // SQLite compiles a statement again at each run if its limit is a bare parameter.
        write_window((limit, " + 0"), offset, &lowered::SYNTAX, sql);
    }

    fn quote(&self, name: &str) -> String {
        format!("`{}`", name.replace('`', "``"))
    }

    fn columns(&self, table: &declared::Table) -> Vec<Definition> {
        lowered::columns(table, false)
    }

    fn narrow_columns(&self, name: &str, table: &declared::Table) -> Option<NarrowColumns> {
        let catalogue = self.catalogue.as_ref()?;
        let mut names = Vec::new();
        for (column, narrow) in lowered::narrow_types(table)? {
            if catalogue.column(name, column) == Some(&Stored::Own(Type::from(&narrow))) {
                names.push(column.to_owned());
            }
        }
        Some(NarrowColumns::Known(names))
    }

    fn form(&self, table: &str, column: &Column) -> Form {
        let Some(catalogue) = &self.catalogue else {
            return Form { omitted: None, ..self.own_form(column) };
        };
        // `VALUES` can't have `DEFAULT` here.
        let omitted = catalogue.defaults_to_null(table, &column.name).then_some("NULL");
        Form { omitted, ..forms::form(column, catalogue.column(table, &column.name)) }
    }

    fn own_form(&self, column: &Column) -> Form {
        forms::form(column, Some(&Stored::Own(column.ty.clone())))
    }

    fn encode(&self, value: Bound, ty: Option<&Type>, purpose: Purpose) -> Result<Value, String> {
        forms::encode(value, ty, purpose)
    }

    fn operand(&self, value: Value, _: &Type) -> Expr {
        Expr::Value(value)
    }

    /// SQLite shares the clock of this process.
    fn now(&self, ty: Option<&Type>, purpose: Purpose) -> Result<Expr, String> {
        let now = coerce(DateTime::<Utc>::from(SystemTime::now()).into(), ty, purpose)?;
        forms::encode(now, ty, purpose).map(Expr::Value)
    }

    fn comparable(&self, value: Expr, ty: &Type) -> Expr {
        match ty {
            Type::Date | Type::DateTime { .. } => fill("? COLLATE doudou_time", value),
            _ => value,
        }
    }

    fn decimal(&self, value: Expr) -> Expr {
        fill("(CAST(? AS TEXT) COLLATE decimal)", value)
    }

    fn length(&self, text: Expr) -> Expr {
        Func::cust("length").arg(text).into()
    }

    fn matches(&self, value: Expr, pattern: Pattern, text: &str) -> Expr {
        // `LIKE` ends both texts at their first NUL.
        match pattern {
            Pattern::Like => like("? LIKE ?", value, text),
            _ if text.is_empty() => like("? LIKE ?", value, "%"),
            Pattern::Contains => {
                Expr::cust_with_exprs("instr(lower(?), lower(?)) > 0", [value, text.into()])
            }
            Pattern::StartsWith => {
                Expr::cust_with_exprs("instr(lower(?), lower(?)) = 1", [value, text.into()])
            }
            Pattern::EndsWith => {
                let sql =
                    "substr(CAST('-' || lower(?) AS BLOB), max(2, octet_length(?) + 2 - ?)) = ?";
                let suffix = text.to_ascii_lowercase().into_bytes();
                let length = Expr::val(suffix.len() as u64);
                Expr::cust_with_exprs(sql, [value.clone(), value, length, suffix.into()])
            }
        }
    }

    fn search(&self, search: &Search, lookup: Lookup<'_>) -> Result<Found> {
        super::search::search(search, &lookup, self.catalogue.as_deref())
    }

    fn includes(&self, list: Expr, _: &Form, elements: &Elements) -> Expr {
        let has = "EXISTS (SELECT 1 FROM json_each(list) AS own WHERE own.value = given.value)";
        let negation = if elements.needs_all { "NOT " } else { "" };
        // Within the subqueries, a column with a name such as `value` would be hidden.
        let sql = format!(
            "(SELECT {negation}EXISTS (SELECT 1 FROM json_each(?) AS given WHERE {negation}{has}) \
             FROM (SELECT ? AS list) WHERE list IS NOT NULL)"
        );
        Expr::cust_with_exprs(sql, [elements.as_array().into(), list])
    }

    fn member(&self, document: Expr, path: &[String], value: Option<&str>) -> Expr {
        let member = Expr::cust_with_exprs("(? -> ?)", [document, json_path(path).into()]);
        match value {
            Some(value) => {
                Expr::cust_with_exprs("? IS ? COLLATE doudou_json", [member, value.into()])
            }
            None => member.is_not_null(),
        }
    }

    fn widen(&self, number: Expr, ty: &Type) -> Expr {
        match ty {
            Type::Integer { .. } => fill("CAST(? AS INTEGER)", number),
            Type::Float { .. } => fill("CAST(? AS REAL)", number),
            _ => number,
        }
    }

    fn scaled(&self, view: Expr, column: &Column, form: &Form) -> Result<Scaled> {
        match (Units::of(column, form)?, &form.stored) {
            (Some(units), _) => Ok(Scaled { value: units.read(view), scale: units.scale }),
            (None, Type::Integer { .. }) => Ok(Scaled::plain(view)),
            (None, Type::Numeric) => Err(Error::Unsupported(
                "SQLite computes `sql` in floating point; write the whole expression in it".into(),
            )),
            (None, _) => Err(inexact(column)),
        }
    }

    fn unscaled(&self, number: Scaled, column: &Column, form: &Form) -> Result<Expr> {
        let units = Units::of(column, form)?.ok_or_else(|| inexact(column))?;
        Ok(units.write(exact(number.at(units.scale), column)))
    }

    fn fit(&self, value: Expr, ty: &Type) -> Expr {
        let template = match *ty {
            Type::Date => "coalesce(date(?), ?)".to_owned(),
            // A text is a stored decimal, whose digits a float might lose.
            Type::Decimal { scale, .. } => format!(
                "iif(typeof(?) IN ('text', 'null'), ?, printf('%.{scale}f', round(?, {scale})))"
            ),
            // SQLite's own functions write a space before the time.
            Type::DateTime { digits, is_utc } => format!(
                "iif(? LIKE '% %', substr(replace(?, ' ', 'T') || iif(? LIKE '%.%', '', '.') \
                 || '000000', 1, {}) || '{}', ?)",
                19 + digits + u8::from(digits > 0),
                if is_utc { "Z" } else { "" }
            ),
            _ => return value,
        };
        fill(&template, value)
    }

    fn sum(&self, view: Expr, column: &Column, form: &Form) -> Result<Expr> {
        let sum = |values| fill("coalesce(sum(?), 0)", values);
        Ok(match Units::of(column, form)? {
            Some(units) => units.write(sum(units.read(view))),
            None => sum(view),
        })
    }

    fn step(
        &self,
        view: Expr,
        step: (BinOper, Expr),
        column: &Column,
        form: &Form,
    ) -> Result<Expr> {
        let (operator, amount) = step;

        // The column itself is given, not its view, unless it is foreign or holds text.
        let given_view = if form.stored.is_string() { form.view.clone() } else { None };
        let given_form = Form { view: given_view, ..form.clone() };
        if let Some(units) = Units::of(column, &given_form)? {
            let new = units.read(view).binary(operator, units.read(amount));
            return Ok(units.write(exact(new, column)));
        }

        let new = view.binary(operator, amount);
        let store = |new| match form.stored {
            Type::Binary { .. } => fill("CAST(? AS BLOB)", new),
            _ => new,
        };
        let limit = match (&form.stored, column.field.kind) {
            (Type::Float { is_single: true }, _) | (_, FieldKind::Single) => f32::MAX.into(),
            (Type::Float { .. }, _) | (_, FieldKind::Double) => f64::MAX,
            (_, FieldKind::Decimal(_)) if form.is_foreign => return Ok(new),
            _ => return Ok(store(exact(new, column))),
        };

        let is_single = form.stored == Type::Float { is_single: true };
        let rounded = if is_single { forms::to_single("(?)") } else { "?".to_owned() };
        let sql = format!("iif(abs(?) > {limit:e}, {}, {rounded})", raise(Fault::Range, column));
        Ok(store(fill(&sql, new)))
    }

    /// A transaction holds the lock of the whole database, so no conflict can arise after a read.
    fn lock_conflict(&self, _: &mut InsertStatement, _: &declared::Table, _: &str) {}

    fn declared(&self, table: &declared::Table, sql: &str) -> String {
        let table = doudou_model::mysql::lower::lenient(table);
        doudou_model::sqlite::expression::translate(&table, sql).unwrap_or_else(|_| sql.to_owned())
    }

    fn word_purges(&self) -> Option<&'static str> {
        Some(
            "SELECT printf('INSERT INTO \"%w\" (\"%w\") VALUES (''optimize'')', name, name) \
             FROM sqlite_master WHERE sql LIKE 'CREATE VIRTUAL TABLE % USING fts5(%'",
        )
    }

    fn views(&self) -> &'static str {
        "SELECT name, sql FROM sqlite_schema WHERE type = 'view'"
    }

    fn view_columns(&self) -> &'static str {
        "SELECT name FROM pragma_table_info(?)"
    }

    fn row_order(&self, _: &declared::Table) -> String {
        "_rowid_".to_owned()
    }

    fn condition(&self, sql: &str, arguments: &[Bound], table: &str) -> Result<Expr> {
        let empty = Catalogue::default();
        raw_sql::condition(sql, arguments, self.catalogue.as_deref().unwrap_or(&empty), table)
    }
}
