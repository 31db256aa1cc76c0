//! The trait for the SQL of a database, and the description of its abilities.

use std::fmt::Write as _;

use doudou_model::declared::{self, TableName};
use sea_query::{
    BinOper, Expr, Func, InsertStatement, Order, QueryBuilder, QueryStatement, SelectStatement,
    SqlWriterValues, Value,
};

use super::arithmetic::Scaled;
use super::builder::Statement;
use super::coerce::Purpose;
use super::search::{Found, Lookup, Search};
use super::tree::{Elements, Pattern};
use super::widths::NarrowColumns;
use crate::error::{Error, Result};
use crate::table::{Column, Definition, Type};
use crate::value::Bound;

/// The abilities and limits of a database that decide how an operation runs.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Capabilities {
    /// The name of the database, for messages.
    pub(crate) name: &'static str,
    /// Whether `INSERT … RETURNING` is available.
    pub(crate) insert_returns: bool,
    /// Whether `UPDATE … RETURNING` is available.
    pub(crate) update_returns: bool,
    /// Whether the database itself sets `on_update` columns.
    pub(crate) touches_rows: bool,
    /// Whether the database's own `on_update` would write the time of another zone.
    pub(crate) has_wrong_clock: bool,
    /// Whether transactions run concurrently and lock rows. Otherwise each locks the database.
    pub(crate) locks_rows: bool,
    /// Whether `FOR UPDATE` works with groups, `DISTINCT` and outer joins.
    pub(crate) locks_any_query: bool,
    /// Whether `FOR NO KEY UPDATE` is available.
    pub(crate) has_weak_locks: bool,
    /// Whether a query without a lock sees every row that a write of its transaction has met.
    pub(crate) sees_conflicts: bool,
    /// Whether a trigger can skip the update of a row, or store a new row in a child table.
    pub(crate) diverts_rows: bool,
    /// Whether text without a stated collation is compared regardless of its case.
    pub(crate) ignores_case: bool,
    /// Whether a transaction can have a role and settings of its own.
    pub(crate) has_local_settings: bool,
    /// Whether a query can omit locked rows. That is so, too, where no row is ever locked.
    pub(crate) skips_locked: bool,
    /// Whether `NULL` sorts before all values unless a query says otherwise.
    pub(crate) sorts_null_first: bool,
    /// Whether an enum column sorts in declaration order.
    pub(crate) sorts_enums: bool,
    /// Whether one ordered scan of an index can serve several ranges that `OR` joins.
    pub(crate) joins_ranges: bool,
    /// Whether a limit is an argument. Otherwise it is in the text, where the planner sees it.
    pub(crate) binds_limit: bool,
    /// Whether a limited subquery with long values stays in memory.
    pub(crate) nests_wide_rows: bool,
    /// The hint with which a join keeps the order of its first table, if such a join is cheaper
    /// than a subquery.
    pub(crate) ordered_join_hint: Option<&'static str>,
    /// Whether a lookup in the index of an integer column can round the value that it looks for.
    pub(crate) rounds_in_lookups: bool,
    /// Whether every index ends with the primary key, and so has ties in its order.
    pub(crate) indexes_have_key: bool,
    /// The means to insert the rows of several callers together, if that is safe.
    pub(crate) insert_batches: Option<InsertBatches>,
    /// Whether the server sorts the rows that `IS NULL` has found by that column again, although an
    /// index has their order.
    pub(crate) sorts_found_nulls: bool,
    /// Whether an argument gets its type from the expression around it.
    pub(crate) infers_arguments: bool,
    /// Whether existing rows get `0000-00-00` in a new, required date column.
    pub(crate) has_zero_dates: bool,
    /// Whether a fixed binary column pads its values, and a set takes a number for its members.
    pub(crate) rewrites_strings: bool,
    /// Whether the error for a violated foreign key names it.
    pub(crate) names_foreign_keys: bool,
    /// Whether every foreign key has an index.
    pub(crate) indexes_foreign_keys: bool,
    /// The number of leading bytes by which values are sorted, if the others are ignored.
    pub(crate) sorted_bytes: Option<usize>,
    /// The maximum number of arguments of a statement.
    pub(crate) max_arguments: usize,
    /// The maximum size of a statement with its arguments, in bytes.
    pub(crate) max_bytes: usize,
    /// The operator that divides integers and drops the remainder.
    pub(crate) integer_division: &'static str,
    /// Templates for the first day of a date's week, month and year.
    pub(crate) period_starts: [&'static str; 3],
    /// The start of a query with a limit in a union. A parenthesis ends it.
    pub(crate) union_part: &'static str,
    /// The end of an `INSERT` that sets no column.
    pub(crate) default_row: &'static str,
}

impl Capabilities {
    /// Fails if a statement exceeds a limit. A server would close the connection for some.
    pub(crate) fn check_size(&self, text: &str, values: &[Value]) -> Result<()> {
        let Self { name, max_arguments, max_bytes, .. } = *self;
        if values.len() > max_arguments {
            return Err(Error::invalid(format!(
                "the statement has {} arguments, but {name} accepts {max_arguments}; split the \
                 list, and mind that `page` binds its filter twice",
                values.len()
            )));
        }
        let size = |value: &Value| match value {
            Value::String(Some(text)) => text.len() + 3,
            Value::Bytes(Some(bytes)) => bytes.len() + 3,
            _ => 10,
        };
        let bytes = Ord::max(text.len(), values.iter().map(size).sum()) + 32;
        if bytes > max_bytes {
            return Err(Error::invalid(format!(
                "the statement has {bytes} bytes, but {name} accepts {max_bytes}; send less at \
                 once, or raise the server's limit"
            )));
        }
        Ok(())
    }
}

/// The rules for writing and comparing a column, so that the database agrees with its field.
///
/// Templates are SQL in which each `?` stands for the column.
#[derive(Debug, Clone)]
pub(crate) struct Form {
    /// The type in which values are written.
    pub(crate) stored: Type,
    /// The type in which the arguments of comparisons are written.
    pub(crate) compared: Type,
    /// A template for the value as the field reads it, if the column compares differently.
    pub(crate) view: Option<String>,
    /// A template for the value in a result, if the field cannot read the column itself.
    pub(crate) read: Option<&'static str>,
    /// A template that is applied to the view for `<`, `>` and sorting.
    pub(crate) order: Option<&'static str>,
    pub(crate) equality: Equality,
    /// Whether another tool made the column, so that it may hold values of any form.
    pub(crate) is_foreign: bool,
    /// The reason why the field cannot write or compare the column, if it cannot.
    pub(crate) refusal: Option<&'static str>,
    /// The SQL that a row of an insert has in place of omitting the column, if there is such SQL.
    pub(crate) omitted: Option<&'static str>,
}

impl Form {
    /// Returns the form of a column that compares as its field does.
    pub(crate) fn plain(ty: Type) -> Self {
        let compared = ty.clone();
        let equality = Equality::Operator;
        Self {
            stored: ty,
            compared,
            view: None,
            read: None,
            order: None,
            equality,
            is_foreign: false,
            refusal: None,
            omitted: Some("DEFAULT"),
        }
    }

    /// Compares `view` with arguments of the type `compared`.
    pub(crate) fn viewed(self, view: impl Into<String>, compared: Type) -> Self {
        Self { view: Some(view.into()), compared, ..self }
    }

    /// Treats every number but 0 as true, as a `bool` field does.
    pub(crate) fn flag(self) -> Self {
        Self { equality: Equality::Flag, ..self.viewed("(? <> 0)", Type::INTEGER) }
    }
}

/// A conversion of a column in a final result, which the driver undoes. Unlike [`Form::read`], it is
/// never a part of another expression.
pub(crate) struct Conversion {
    /// SQL in which `?` stands for the value.
    pub(crate) template: &'static str,
    pub(crate) alias: String,
}

/// The test for whether a column equals a value.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Equality {
    /// `=` and `IN` on the view.
    Operator,
    /// The column itself is compared with 0, so that an index can serve.
    Flag,
    /// The column itself is compared with each spelling of the value, so that an index can serve.
    AnyOf(fn(&Bound) -> Vec<Value>),
    /// A template with one `?` for the view and one for the value. `IN` is not available.
    Template(&'static str),
}

/// The SQL of one database.
pub(crate) trait Dialect: Send + Sync {
    fn capabilities(&self) -> &Capabilities;

    /// Returns the lexical rules of raw SQL.
    fn syntax(&self) -> super::tokens::Syntax;

    /// Returns an empty statement with this database's placeholders.
    fn writer(&self) -> SqlWriterValues;

    fn write(&self, query: &QueryStatement, sql: &mut SqlWriterValues);

    fn write_window(&self, limit: u64, offset: Option<u64>, sql: &mut SqlWriterValues);

    fn quote(&self, name: &str) -> String;

    /// Returns the columns that this database gives a table.
    fn columns(&self, table: &declared::Table) -> Vec<Definition>;

    /// Looks for the narrow columns of the table with this full name. Returns `None` if
    /// `wide-columns` changes the type of none of its fields.
    fn narrow_columns(&self, _name: &str, _table: &declared::Table) -> Option<NarrowColumns> {
        None
    }

    /// Returns the form of a column of the table with this full name.
    fn form(&self, table: &str, column: &Column) -> Form;

    /// Returns the form of a value that the ORM's own SQL has computed.
    fn own_form(&self, column: &Column) -> Form {
        self.form("", column)
    }

    /// Returns the conversion of a table's column for its way to the driver, if it has one.
    fn conversion(&self, _column: &Column) -> Option<Conversion> {
        None
    }

    /// Returns the zone in which a column of this type holds an instant. `None` is UTC.
    fn zone(&self, _: Option<&Type>) -> Option<&doudou_connect::Zone> {
        None
    }

    /// Encodes a value that was coerced to `ty`, or one of unknown type. The error is a reason.
    fn encode(&self, value: Bound, ty: Option<&Type>, purpose: Purpose) -> Result<Value, String>;

    /// Returns an encoded value as the operand of a comparison or a sum.
    fn operand(&self, value: Value, ty: &Type) -> Expr;

    /// Returns the current time for a column of this type: a value or a function of the database.
    fn now(&self, ty: Option<&Type>, purpose: Purpose) -> Result<Expr, String>;

    /// Returns a value of this type in a form that compares with one of another precision.
    fn comparable(&self, value: Expr, _: &Type) -> Expr {
        value
    }

    /// Returns a computed decimal in a form that compares as a number.
    fn decimal(&self, value: Expr) -> Expr {
        value
    }

    /// Returns the number of characters of a text.
    fn length(&self, text: Expr) -> Expr;

    fn matches(&self, value: Expr, pattern: Pattern, text: &str) -> Expr;

    /// Searches a full-text index for at least one phrase.
    fn search(&self, search: &Search, lookup: Lookup<'_>) -> Result<Found>;

    /// Tests the view of a column that holds a `Vec`. The result is `NULL` for `NULL`.
    fn includes(&self, list: Expr, form: &Form, elements: &Elements) -> Expr;

    /// Tests whether a JSON document has a member, which equals `value` if that is given. The
    /// result is never `NULL`.
    fn member(&self, document: Expr, path: &[String], value: Option<&str>) -> Expr;

    /// Returns `min` or `max` of a column's values.
    fn extreme(&self, function: &'static str, value: Expr, _: &Column, _: &Form) -> Expr {
        Func::cust(function).arg(value).into()
    }

    /// Adds a sort key. `moves_null` is set only without [`Capabilities::sorts_null_first`], for a
    /// key whose `NULL` must be made the least value.
    fn sort(&self, query: &mut SelectStatement, value: Expr, descending: bool, _moves_null: bool) {
        query.order_by_expr(value, if descending { Order::Desc } else { Order::Asc });
    }

    /// Converts a number to the widest integer, float or decimal, as `ty` says.
    fn widen(&self, number: Expr, ty: &Type) -> Expr;

    /// Returns the view of a decimal in a form that the database adds and multiplies exactly.
    fn scaled(&self, view: Expr, _: &Column, _: &Form) -> Result<Scaled> {
        Ok(Scaled::plain(view))
    }

    /// Returns a decimal in the form that a column stores.
    fn unscaled(&self, number: Scaled, _: &Column, _: &Form) -> Result<Expr> {
        Ok(number.value)
    }

    /// Rounds or spells the result of an expression as a column of this type stores it.
    fn fit(&self, value: Expr, ty: &Type) -> Expr {
        match ty {
            Type::Date => fill("CAST(? AS date)", value),
            Type::Decimal { scale, .. } => {
                fill(&format!("round(?, {scale})"), self.widen(value, ty))
            }
            _ => value,
        }
    }

    /// Converts a text to the character set of a column.
    fn in_charset(&self, text: Expr, _: &declared::Table, _: &declared::Column) -> Expr {
        text
    }

    /// Returns the sum of a column's view, or 0.
    fn sum(&self, view: Expr, column: &Column, form: &Form) -> Result<Expr>;

    /// Returns a column's view plus or minus an amount, in the form that the column stores.
    fn step(&self, view: Expr, step: (BinOper, Expr), column: &Column, form: &Form)
    -> Result<Expr>;

    /// Makes the insert of an upsert fail as a duplicate in a way that lets its transaction update
    /// the conflicting row, or else repeat. `column` is one that the insert sets.
    fn lock_conflict(&self, insert: &mut InsertStatement, table: &declared::Table, column: &str);

    /// Whether a statement has failed for a missing privilege, which has left its transaction open.
    fn is_denial(&self, _error: &Error) -> bool {
        false
    }

    /// Whether the database can spread its tables over several servers.
    fn is_distributed(&self) -> bool {
        false
    }

    /// Joins a query for a row, its update, and its insert for the case that it is missing. The one
    /// result has the stored row and two values: the first is `NULL` if no row was returned, and the
    /// second if the row was missing.
    fn merge(&self, _parts: [&Statement; 3]) -> Option<String> {
        None
    }

    /// Returns a clause that makes an insert report the row with which it conflicts in `index`: as
    /// its returned row where updates return rows, and otherwise as its id. `id` is the primary
    /// key, if that is one integer.
    fn report_conflict(
        &self,
        _: &declared::Table,
        _index: &declared::Index,
        _id: Option<&str>,
    ) -> Option<String> {
        None
    }

    /// Returns a query for the id that the session last generated for an `auto` column.
    fn last_id(&self, _: &TableName, _column: &str) -> Option<(&'static str, Vec<Value>)> {
        None
    }

    /// Returns a statement that keeps an `auto` column from generating `id` or a smaller one, unless
    /// the database sees to that when the id is stored.
    fn skip_ids(
        &self,
        _: &TableName,
        _column: &str,
        _id: i64,
    ) -> Option<(&'static str, Vec<Value>)> {
        None
    }

    /// Returns a statement that makes the transactions which set ids in a sharded table take turns.
    /// It returns no row if the isolation level would hide the ids of the earlier ones.
    fn lock_ids(&self, _: &TableName) -> Option<(&'static str, Vec<Value>)> {
        None
    }

    /// Returns the sort keys that give the rows of a table without a key one order within a snapshot.
    fn row_order(&self, table: &declared::Table) -> String;

    /// Returns a query for the statements that remove deleted words from full-text indexes, if those
    /// are tables.
    fn word_purges(&self) -> Option<&'static str> {
        None
    }

    /// Returns a query for the names of views, each with SQL that names the tables which it reads.
    /// That SQL is empty if the account may not see it.
    fn views(&self) -> &'static str;

    /// Returns a query for the names of the columns of the view whose name is its argument.
    fn view_columns(&self) -> &'static str;

    /// Returns a subquery with one row and no columns, if the database has one.
    fn empty_row(&self) -> Option<&'static str> {
        None
    }

    /// Returns the SQL of an attribute as the table has it.
    fn declared(&self, _: &declared::Table, sql: &str) -> String {
        sql.to_owned()
    }

    /// Returns a raw SQL condition on the table with this full name.
    fn condition(&self, sql: &str, arguments: &[Bound], table: &str) -> Result<Expr>;
}

/// Replaces each `?` of a template with an expression.
pub(crate) fn fill(template: &str, expr: Expr) -> Expr {
    Expr::cust_with_exprs(template.to_owned(), vec![expr; template.matches('?').count()])
}

/// Implements [`Dialect::write`] with a builder of sea-query.
pub(crate) fn write_query(
    query: &QueryStatement,
    by: &impl QueryBuilder,
    sql: &mut SqlWriterValues,
) {
    match query {
        QueryStatement::Select(query) => by.prepare_select_statement(query, sql),
        QueryStatement::Insert(query) => by.prepare_insert_statement(query, sql),
        QueryStatement::Update(query) => by.prepare_update_statement(query, sql),
        QueryStatement::Delete(query) => by.prepare_delete_statement(query, sql),
    }
}

/// Implements [`Dialect::write_window`]. The limit comes with a text that follows it.
pub(crate) fn write_window(
    (limit, suffix): (u64, &str),
    offset: Option<u64>,
    by: &impl QueryBuilder,
    sql: &mut SqlWriterValues,
) {
    let _ = sql.write_str(" LIMIT ");
    by.prepare_value(limit.into(), sql);
    let _ = sql.write_str(suffix);
    if let Some(offset) = offset {
        let _ = sql.write_str(" OFFSET ");
        by.prepare_value(offset.into(), sql);
    }
}

/// The SQL for the inserts of several callers in one statement.
#[derive(Debug, Clone, Copy)]
#[cfg_attr(not(feature = "mysql"), expect(dead_code, reason = "no insert is batched"))]
pub(crate) struct InsertBatches {
    /// Makes the statement after it fail instead of waiting for any lock.
    pub(crate) no_wait: &'static str,
    /// A query that has a row if a failed insert into a table can be repeated without harm. Its
    /// arguments are the name of the table, three times, and that of its `auto` column.
    pub(crate) admits_table: &'static str,
}
