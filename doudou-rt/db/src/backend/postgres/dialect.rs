//! The SQL dialect of PostgreSQL.
//!
//! `NULL` sorts first, as on the other databases, although PostgreSQL's indexes put it last. Keyset
//! pagination therefore queries the `NULL` and non-`NULL` rows separately, so that an ordinary
//! index can still be used.
//!
//! `LIMIT` is written as a literal. With a parameter, the generic plan would scan the table in sort
//! order instead of using the filter's index.
//!
//! Before a row with an explicit id is inserted, the sequence is advanced past that id. In the
//! opposite order, a cancellation between the two steps could leave a sequence that later generates
//! the same id.

use std::fmt::Write as _;

use chrono::FixedOffset;
use doudou_connect::Zone;
use doudou_model::declared::{self, Deferral, IndexKey, IndexPart, TableName};
use doudou_model::postgres::names::{clip, identifier, qualified};
use sea_query::{
    BinOper, Expr, ExprTrait as _, Func, InsertStatement, OnConflict, Order, QueryBuilder as _,
    QueryStatement, SelectStatement, SqlWriterValues, Value,
};

use super::forms::{self, EXACT_TEXT};
use super::syntax::Syntax;
use super::{merge, raw_sql};
use crate::error::Result;
use crate::sql::tree::{Elements, Pattern};
use crate::sql::{
    Capabilities, Dialect, Form, Found, Lookup, Purpose, Search, Statement, coerce_now, fill, like,
    wildcards, write_query,
};
use crate::table::{Column, Definition, Type};
use crate::value::{Bound, FieldKind};

pub(super) const CAPABILITIES: Capabilities = Capabilities {
    name: "PostgreSQL",
    insert_returns: true,
    update_returns: true,
    touches_rows: false,
    has_wrong_clock: false,
    locks_rows: true,
    locks_any_query: false,
    has_weak_locks: true,
    sees_conflicts: true,
    diverts_rows: true,
    ignores_case: false,
    has_local_settings: true,
    skips_locked: true,
    sorts_enums: true,
    sorts_null_first: false,
    joins_ranges: false,
    binds_limit: false,
    nests_wide_rows: true,
    ordered_join_hint: None,
    rounds_in_lookups: false,
    indexes_have_key: false,
    insert_batches: None,
    sorts_found_nulls: false,
    infers_arguments: true,
    has_zero_dates: false,
    rewrites_strings: false,
    names_foreign_keys: true,
    indexes_foreign_keys: false,
    sorted_bytes: None,
    max_arguments: 65_535,
    max_bytes: 1_000_000_000,
    integer_division: "/",
    period_starts: [
        "date(date_trunc('week', CAST(? AS timestamp)))",
        "date(date_trunc('month', CAST(? AS timestamp)))",
        "date(date_trunc('year', CAST(? AS timestamp)))",
    ],
    union_part: "(",
    default_row: "DEFAULT VALUES",
};

/// Advances the sequence of column `$2` of table `$1` past the id `$3`. It never moves it back.
///
/// An advisory lock serializes these statements, but ordinary inserts may still call `nextval`
/// between our reading and setting of the position. So a gap of up to 1,000 ids is closed by
/// calling `nextval` repeatedly, and only a larger one with `setval`.
const SKIP_IDS: &str = "\
    WITH locked AS MATERIALIZED (\
        SELECT seqrelid AS s, seqincrement AS step, pg_advisory_xact_lock(2224, seqrelid::int) \
        FROM pg_sequence WHERE seqrelid = pg_get_serial_sequence($1, $2)::regclass \
        AND seqincrement > 0 AND $3::int8 BETWEEN seqmin AND seqmax), \
    known AS MATERIALIZED (\
        SELECT s, step, coalesce(pg_sequence_last_value(s), nextval(s)) AS at FROM locked) \
    SELECT CASE WHEN ($3 - at) / step > 1000 THEN setval(s, $3 - ($3 - at) % step) \
        ELSE (SELECT max(id) FROM (\
            SELECT nextval(s) AS id FROM generate_series(1, ($3 - at) / step)) AS drawn) END \
    FROM known";

pub(super) struct PostgresDialect {
    pub(super) is_citus: bool,
    /// The declared time zone, unless it is UTC.
    pub(super) zone: Option<Zone>,
}

impl Dialect for PostgresDialect {
    fn syntax(&self) -> crate::sql::tokens::Syntax {
        raw_sql::PLAIN
    }

    fn capabilities(&self) -> &Capabilities {
        &CAPABILITIES
    }

    fn writer(&self) -> SqlWriterValues {
        SqlWriterValues::new("$", true)
    }

    fn write(&self, query: &QueryStatement, sql: &mut SqlWriterValues) {
        write_query(query, &Syntax, sql);
    }

    /// Writes `LIMIT` as a literal, and `OFFSET` as a parameter.
    ///
    /// For a parameter as the limit, the planner would expect to fetch a tenth of the rows, and
    /// scan in sort order instead of using the filter's index.
    fn write_window(&self, limit: u64, offset: Option<u64>, sql: &mut SqlWriterValues) {
        let _ = write!(sql, " LIMIT {limit}");
        if let Some(offset) = offset {
            let _ = sql.write_str(" OFFSET ");
            Syntax.prepare_value(offset.into(), sql);
        }
    }

    fn quote(&self, name: &str) -> String {
        identifier(name)
    }

    fn columns(&self, table: &declared::Table) -> Vec<Definition> {
        table.columns.iter().map(|column| forms::definition(table, column)).collect()
    }

    fn form(&self, _: &str, column: &Column) -> Form {
        forms::form(column)
    }

    fn zone(&self, ty: Option<&Type>) -> Option<&Zone> {
        let is_local = !matches!(ty?, Type::DateTime { is_utc: true, .. } | Type::Native);
        if is_local { self.zone.as_ref() } else { None }
    }

    fn encode(&self, value: Bound, ty: Option<&Type>, purpose: Purpose) -> Result<Value, String> {
        // A domain may be based on either type of time, and an external table may have a
        // `timestamp` for an instant. The offset counts for one type, and is ignored for the other.
        if let (Bound::Timestamp(time), Some(Type::Native))
        | (Bound::DateTime(time), Some(Type::DateTime { is_utc: true, .. })) = (&value, ty)
            && let Some(zone) = &self.zone
            && let Some(offset) = FixedOffset::east_opt(zone.offset_at(time.and_utc().timestamp()))
        {
            let local = time.and_utc().with_timezone(&offset);
            return Ok(local.format("%F %T%.6f%::z").to_string().into());
        }
        forms::encode(value, ty, purpose)
    }

    /// Returns a value as the operand for a column of type `ty`. The server gives the parameter the
    /// column's type, so a value that this type can't hold is cast to a wider one.
    fn operand(&self, value: Value, ty: &Type) -> Expr {
        let wider = match (&value, ty) {
            (Value::BigInt(Some(number)), Type::Integer { min, max })
                if (*min..=*max).contains(&(*number).into()) =>
            {
                None
            }
            (_, Type::Integer { .. }) => Some("CAST(? AS numeric)"),
            (Value::Double(Some(number)), Type::Float { is_single: true })
                if f64::from(*number as f32).to_bits() != number.to_bits() =>
            {
                Some("CAST(? AS float8)")
            }
            (Value::String(Some(text)), Type::Date) if text.ends_with('Z') => {
                Some("CAST(? AS timestamp)")
            }
            _ => None,
        };
        match wider {
            Some(cast) => fill(cast, Expr::Value(value)),
            None => Expr::Value(value),
        }
    }

    /// Returns the current time as `statement_timestamp()`. `now()` would give the start of the
    /// transaction instead.
    fn now(&self, ty: Option<&Type>, purpose: Purpose) -> Result<Expr, String> {
        if let Some(ty) = ty {
            coerce_now(ty)?;
        }
        let stored_as = if purpose == Purpose::Store { ty } else { None };
        let template = match stored_as {
            // Truncate the time to the column's precision. The server would round it, possibly into
            // the future.
            Some(Type::DateTime { digits: digits @ ..6, .. }) => {
                format!("date_bin('{} us', ?, 'epoch')", 10_u32.pow(6 - u32::from(*digits)))
            }
            Some(Type::Text { .. }) => "CAST(? AS timestamp)".to_owned(),
            Some(Type::Binary { .. }) => "convert_to(?::timestamp::text, 'UTF8')".to_owned(),
            _ => "?".to_owned(),
        };
        Ok(fill(&template, Func::cust("statement_timestamp").into()))
    }

    fn length(&self, text: Expr) -> Expr {
        Func::cust("char_length").arg(text).into()
    }

    fn matches(&self, value: Expr, pattern: Pattern, text: &str) -> Expr {
        like("CAST(? AS text) ILIKE ?", value, &wildcards(pattern, text))
    }

    fn search(&self, search: &Search, lookup: Lookup<'_>) -> Result<Found> {
        super::search::search(search, &lookup)
    }

    fn includes(&self, list: Expr, form: &Form, elements: &Elements) -> Expr {
        let test = |operator, list, json: String| {
            Expr::cust_with_exprs(format!("? {operator} ?"), [list, json.into()])
        };
        match form.stored {
            Type::Native if !elements.needs_all => test("&&", list, elements.as_array()),
            _ => elements.by_containment(|array| test("@>", list.clone(), array)),
        }
    }

    fn member(&self, document: Expr, path: &[String], value: Option<&str>) -> Expr {
        let document = fill("CAST(? AS jsonb)", document);
        let member = path.iter().fold(document.clone(), |object, key| {
            Expr::cust_with_exprs("(? -> CAST(? AS text))", [object, key.into()])
        });
        let Some(value) = value else { return member.is_not_null() };
        // Add a containment test (`@>`) to the equality test, because only containment can use an
        // index on the document.
        let nest = |inner, key: &String| format!("{{{}:{inner}}}", serde_json::json!(key));
        let part = path.iter().rfold(value.to_owned(), nest);
        let parts = [document, part.into(), member, value.into()];
        Expr::cust_with_exprs("? @> ? AND coalesce(? = ?, false)", parts)
    }

    fn extreme(&self, function: &'static str, value: Expr, column: &Column, form: &Form) -> Expr {
        // PostgreSQL has no `min` and `max` for most of these types, and orders enums by the
        // position of their labels. So aggregate an integer or text form instead.
        let template = match (column.field.kind, &form.compared) {
            (FieldKind::Bool, _) | (_, Type::Bool) => format!("{function}(CAST(? AS integer))"),
            (FieldKind::Bytes, Type::Native) | (_, Type::Binary { .. }) => {
                format!("decode({function}(encode(?, 'hex') COLLATE \"C\"), 'hex')")
            }
            (FieldKind::Enum(_) | FieldKind::Uuid, Type::Native)
            | (_, Type::Enum(_) | Type::Uuid) => format!("{function}({EXACT_TEXT})"),
            _ => format!("{function}(?)"),
        };
        fill(&template, value)
    }

    fn widen(&self, number: Expr, ty: &Type) -> Expr {
        match ty {
            Type::Integer { .. } => fill("CAST(? AS bigint)", number),
            Type::Float { .. } => fill("CAST(? AS float8)", number),
            _ => fill("CAST(? AS numeric)", number),
        }
    }

    fn sum(&self, view: Expr, _: &Column, form: &Form) -> Result<Expr> {
        Ok(match form.compared {
            // Sum in double precision. The sum of `real` values would itself be only a `real`.
            Type::Float { .. } => fill("coalesce(sum(CAST(? AS float8)), 0)", view),
            _ => fill("coalesce(sum(?), 0)", view),
        })
    }

    fn step(&self, view: Expr, step: (BinOper, Expr), _: &Column, form: &Form) -> Result<Expr> {
        let (operator, amount) = step;
        let new = view.binary(operator, amount);
        Ok(match form.stored {
            Type::Text { .. } => fill("CAST(? AS text)", new),
            Type::Binary { .. } => fill("convert_to(CAST(? AS text), 'UTF8')", new),
            Type::Json => fill("to_jsonb(?)", new),
            // Round the result to `real` here, because it is checked against the field's limits
            // before it is stored.
            Type::Float { is_single: true } => fill("CAST(? AS real)", new),
            _ => new,
        })
    }

    fn sort(&self, query: &mut SelectStatement, value: Expr, descending: bool, moves_null: bool) {
        let template = match (descending, moves_null) {
            (false, false) => "? ASC",
            (false, true) => "? ASC NULLS FIRST",
            (true, false) => "? DESC",
            (true, true) => "? DESC NULLS LAST",
        };
        query.order_by_expr(fill(template, value), Order::Asc);
    }

    /// Adds `ON CONFLICT DO NOTHING` to an insert.
    ///
    /// If the conflicting row is invisible to the transaction's snapshot, the server then raises a
    /// serialization failure, and the transaction can be retried.
    ///
    /// The clause is omitted for a table with an exclusion constraint or a deferrable key. The
    /// server rejects it for a deferrable one.
    fn lock_conflict(&self, insert: &mut InsertStatement, table: &declared::Table, _: &str) {
        let defers = table.keys().any(|index| index.deferral != Deferral::Never);
        if !defers && table.exclusions.is_empty() {
            insert.on_conflict(OnConflict::new().do_nothing().to_owned());
        }
    }

    fn is_distributed(&self) -> bool {
        self.is_citus
    }

    fn merge(&self, parts: [&Statement; 3]) -> Option<String> {
        merge::merge(parts)
    }

    fn report_conflict(
        &self,
        table: &declared::Table,
        index: &declared::Index,
        _: Option<&str>,
    ) -> Option<String> {
        // `ON CONFLICT` rejects a deferrable index.
        if index.deferral != Deferral::Never {
            return None;
        }

        // The update must set some column, and a generated one can't be set.
        let others = table.columns.iter().filter(|column| {
            column.auto.is_none() && !table.key_columns().any(|key| key == column.name)
        });
        let mut candidates = index.columns().filter_map(|name| table.column(name)).chain(others);
        let assigned = identifier(&candidates.find(|column| column.generated.is_none())?.name);

        let enclosed = |sql: &str| format!("({}\n)", self.declared(table, sql));
        let part = |part: &IndexPart| match &part.key {
            IndexKey::Column(name) => identifier(name),
            IndexKey::Expression(sql) => enclosed(sql),
        };
        let columns: Vec<_> = index.parts.iter().map(part).collect();
        let condition = index.condition.as_deref().map(|sql| format!(" WHERE {}", enclosed(sql)));
        Some(format!(
            " ON CONFLICT ({}){} DO UPDATE SET {assigned} = excluded.{assigned}",
            columns.join(", "),
            condition.unwrap_or_default()
        ))
    }

    fn last_id(&self, table: &TableName, column: &str) -> Option<(&'static str, Vec<Value>)> {
        let sql = "SELECT currval(s) FROM pg_get_serial_sequence($1, $2) AS s \
                   WHERE has_sequence_privilege(s, 'USAGE, SELECT')";
        Some((sql, vec![qualified(table).into(), clip(column).into()]))
    }

    fn skip_ids(
        &self,
        table: &TableName,
        column: &str,
        id: i64,
    ) -> Option<(&'static str, Vec<Value>)> {
        Some((SKIP_IDS, vec![qualified(table).into(), clip(column).into(), id.into()]))
    }

    fn lock_ids(&self, table: &TableName) -> Option<(&'static str, Vec<Value>)> {
        // After a parallel search of the shards, Citus would refuse writes to a shared table.
        let sql = "SELECT pg_advisory_xact_lock(2224, $1::text::regclass::int), \
                   set_config('citus.multi_shard_modify_mode', 'sequential', true) \
                   WHERE current_setting('transaction_isolation') LIKE 'read %'";
        Some((sql, vec![qualified(table).into()]))
    }

    fn empty_row(&self) -> Option<&'static str> {
        Some("(SELECT)")
    }

    fn declared(&self, table: &declared::Table, sql: &str) -> String {
        doudou_model::postgres::expression::translate(table, sql).unwrap_or_else(|_| sql.to_owned())
    }

    fn views(&self) -> &'static str {
        // A view that the account can't read matters only inside another view.
        "SELECT DISTINCT v.relname::text, 'FROM ' || quote_ident(t.relname) FROM pg_catalog.pg_class v \
         JOIN pg_catalog.pg_rewrite r ON ev_class = v.oid \
         JOIN pg_catalog.pg_depend ON (classid, objid) = (r.tableoid, r.oid) \
         JOIN pg_catalog.pg_class t ON (refclassid, refobjid) = (t.tableoid, t.oid) \
         WHERE v.relkind IN ('v', 'm') AND v.oid >= 16384 \
         AND (has_any_column_privilege(v.oid, 'SELECT') OR EXISTS (\
         SELECT FROM pg_catalog.pg_depend d JOIN pg_catalog.pg_rewrite o \
         ON (d.classid, d.objid) = (o.tableoid, o.oid) \
         WHERE (d.refclassid, d.refobjid) = (v.tableoid, v.oid) AND o.ev_class <> v.oid))"
    }

    fn view_columns(&self) -> &'static str {
        "SELECT attname::text FROM pg_catalog.pg_attribute JOIN pg_catalog.pg_class v ON v.oid = attrelid \
         WHERE v.relkind IN ('v', 'm') AND v.relname::text = ? \
         AND has_any_column_privilege(v.oid, 'SELECT')"
    }

    fn row_order(&self, _: &declared::Table) -> String {
        "tableoid, ctid".to_owned()
    }

    fn condition(&self, sql: &str, arguments: &[Bound], _: &str) -> Result<Expr> {
        raw_sql::condition(sql, arguments)
    }
}
