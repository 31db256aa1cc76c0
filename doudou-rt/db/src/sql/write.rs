//! Builds `INSERT`, `UPDATE` and `DELETE` statements.

use std::collections::BTreeSet;
use std::mem::replace;

use doudou_model::declared::{self, TableName};
use sea_query::{Expr, Query, QueryStatement, Value};
use sqlx::SqlSafeStr as _;

use super::builder::{Builder, Effect, Statement};
use super::cache::Outline;
use super::formula::NamedColumns;
use super::scope::Scope;
use super::shortcut::Shortcut;
use super::tree::{Change, Changes, Rows};
use crate::error::{Error, Index, Result};
use crate::table::{Shape, Type};
use crate::value::Bound;

tokio::task_local! {
    /// Is set while updates leave the `on_update` columns as they are.
    pub(crate) static KEEPS_TIMES: ();
}

/// The clauses of an `INSERT` around its values.
#[derive(Clone, Copy, Default)]
pub(crate) struct InsertMode {
    /// Whether the statement returns the whole row.
    pub(crate) returning: bool,
    /// Whether it returns only the primary key then.
    pub(crate) only_key: bool,
    /// For an upsert in a transaction: the index to report for a conflict, which can be in any.
    ///
    /// After a plain insert has failed, updating the row could deadlock or not see it.
    pub(crate) lock: Option<Index>,
    /// Whether the statement fails instead of waiting for a lock.
    pub(crate) never_waits: bool,
}

/// The way in which the values of one column of an insert become arguments.
struct InsertedColumn<'a> {
    /// Whether the values stay in their rows. Otherwise they are moved out, which saves a copy.
    keeps_values: bool,
    shortcut: Shortcut,
    /// A placeholder, or the current time.
    template: &'a Expr,
}

impl Builder {
    /// Inserts rows, of which there is at least one. Those that set the same columns must do so in the
    /// same way.
    ///
    /// Values are moved out of `rows`, except ids and those that can explain a violated foreign key.
    pub(crate) fn insert(
        &self,
        shape: &'static Shape,
        rows: &mut [Changes],
        mode: InsertMode,
    ) -> Result<Statement> {
        self.keep_ids(shape, &rows[0])?;
        let scope = self.scope(shape, None);
        let name = |column: usize| shape.columns()[column].name.as_str();

        if rows.iter().any(|row| !row.columns().eq(rows[0].columns())) {
            return self.insert_varied(&scope, rows, mode);
        }

        // The text is built from placeholders, so it needs none of the values.
        let mut template = Vec::with_capacity(rows[0].0.len());
        for &(column, ref change) in &rows[0].0 {
            let value = match change {
                Change::To(_) => Expr::Value(Value::String(None)),
                Change::Now => scope.change(column, Change::Now)?,
                Change::Computed(_) => return self.insert_varied(&scope, rows, mode),
                _ => return Err(no_old_row(name(column))),
            };
            template.push((column, value));
        }
        let values = self.take_arguments(&scope, &template, rows)?;

        let key = Outline::insert_key(shape, &template, rows.len(), mode);
        let text = self.cached_text(key, || {
            let row: Vec<_> = template.iter().map(|(_, value)| value.clone()).collect();
            Ok(self.write_insert(&scope, rows[0].columns(), vec![row; rows.len()], mode)?.text)
        })?;
        Ok(Statement { conflict: mode.lock, ..Statement::new(shape, text, values) })
    }

    /// Returns the arguments of [`Self::insert`], row after row. `template` has the position of each
    /// column that the rows set, with a placeholder or the current time.
    fn take_arguments(
        &self,
        scope: &Scope<'_>,
        template: &[(usize, Expr)],
        rows: &mut [Changes],
    ) -> Result<Vec<Value>> {
        let imported_id = self.imported_id(scope.shape, rows);
        let mut columns = Vec::with_capacity(template.len());
        for &(at, ref expr) in template {
            // The caller needs these to reserve explicit ids, and to name a violated foreign key.
            let keeps_values = scope.layout.columns[at].is_auto
                || is_in_foreign_key(scope.shape, at)
                || imported_id == Some(at);
            let shortcut = scope.layout.shortcuts[at];
            columns.push(InsertedColumn { keeps_values, shortcut, template: expr });
        }

        let mut arguments = Vec::with_capacity(template.len() * rows.len());
        for row in rows {
            for ((at, change), column) in row.0.iter_mut().zip(&columns) {
                let Change::To(value) = change else {
                    // The current time is an argument if it comes from the clock of this process.
                    if let Expr::Value(now) = column.template {
                        arguments.push(now.clone());
                    }
                    continue;
                };
                if column.keeps_values {
                    arguments.push(scope.store(*at, value.clone())?);
                } else if let Some(plain) = column.shortcut.take(value) {
                    arguments.push(plain);
                } else {
                    arguments.push(scope.store(*at, replace(value, Bound::Null))?);
                }
            }
        }
        Ok(arguments)
    }

    /// Inserts rows whose texts may differ, because they have formulas or set different columns.
    fn insert_varied(
        &self,
        scope: &Scope<'_>,
        rows: &[Changes],
        mode: InsertMode,
    ) -> Result<Statement> {
        let columns: BTreeSet<_> = rows.iter().flat_map(Changes::columns).collect();
        let mut columns = Vec::from_iter(columns);
        // On MySQL, a default that the struct doesn't declare may read the columns before it.
        columns.sort_by_cached_key(|column| rows.iter().any(|row| row.get(*column).is_none()));
        let mut written_rows = Vec::with_capacity(rows.len());
        for row in rows {
            let mut values = Vec::with_capacity(columns.len());
            for column in &columns {
                let Some(change) = row.get(*column) else {
                    values
                        .push(Expr::cust(scope.layout.forms[*column].omitted.unwrap_or("DEFAULT")));
                    continue;
                };
                // A formula without columns as inputs needs no old row.
                let reads_row = match change {
                    Change::Computed(formula) => {
                        !scope.inputs(formula, NamedColumns::Ignored).is_empty()
                    }
                    other => other.reads_row(),
                };
                if reads_row {
                    return Err(no_old_row(&scope.layout.columns[*column].name));
                }
                values.push(scope.change(*column, change.clone())?);
            }
            written_rows.push(values);
        }
        self.write_insert(scope, columns.into_iter(), written_rows, mode)
    }

    /// Writes an insert of rows that each have a value for these `columns`.
    fn write_insert(
        &self,
        scope: &Scope<'_>,
        columns: impl Iterator<Item = usize>,
        rows: Vec<Vec<Expr>>,
        mode: InsertMode,
    ) -> Result<Statement> {
        let shape = scope.shape;
        let names: Vec<_> = columns.map(|at| shape.columns()[at].name.as_str()).collect();

        let writer = if names.is_empty() {
            // The row gets all defaults, for which the databases differ in syntax.
            self.note_table(shape);
            let TableName { namespace, name } = self.full_name(shape);
            let parts = namespace.iter().chain([&name]).map(|part| self.dialect.quote(part));
            let table = parts.collect::<Vec<_>>().join(".");
            self.writer().text(&format!("INSERT INTO {table} {}", self.can.default_row))
        } else {
            let mut query = Query::insert();
            query.into_table(self.table_ref(shape)).columns(names.iter().copied());
            for row in rows {
                query.values(row).map_err(|error| Error::Other(error.into()))?;
            }
            if mode.lock.is_some() {
                self.dialect.lock_conflict(&mut query, shape.table(), names[0]);
            }
            let batches = self.can.insert_batches.filter(|_| mode.never_waits);
            let start = batches.map_or("", |batches| batches.no_wait);
            self.writer().text(start).query(&QueryStatement::Insert(query))
        };

        let writer = match mode {
            InsertMode { returning: false, .. } => writer,
            InsertMode { only_key: true, .. } => writer.returning(&scope.layout.of_key()),
            _ => writer.returning(&scope.layout),
        };
        Ok(Statement { conflict: mode.lock, ..writer.finish(shape) })
    }

    /// Inserts a row, or reports the one that it conflicts with; see `Dialect::report_conflict`.
    /// Returns `None` if the database can't report that, or the row is invalid.
    pub(crate) fn conflict(
        &self,
        shape: &'static Shape,
        row: Changes,
        index: &declared::Index,
    ) -> Option<Statement> {
        let layout = self.layout(shape);
        let integer_key = match *shape.key() {
            [at] if matches!(layout.columns[at].ty, Type::Integer { .. }) => {
                Some(&*layout.columns[at].name)
            }
            _ => None,
        };
        let clause = self.dialect.report_conflict(shape.table(), index, integer_key)?;

        let insert = self.insert(shape, &mut [row], InsertMode::default()).ok()?;
        let mut writer = self.writer().text(insert.text.as_str()).text(&clause);
        if self.can.update_returns {
            writer = writer.returning(&layout);
        }
        Some(Statement { values: insert.values, ..writer.finish(shape) })
    }

    /// Joins the three statements of an upsert into one, if the database can; see `Dialect::merge`.
    pub(crate) fn merge(
        &self,
        find: Statement,
        update: Statement,
        insert: Statement,
    ) -> Option<Statement> {
        let text = self.dialect.merge([&find, &update, &insert])?;
        let merged = self.writer().text(&text).finish(find.shape);
        let values = [find, update, insert].into_iter().flat_map(|part| part.values).collect();
        Some(Statement { values, is_tentative: true, ..merged })
    }

    /// Selects the id that the session last generated for a column.
    pub(crate) fn last_id(&self, shape: &'static Shape, column: usize) -> Option<Statement> {
        let (text, values) =
            self.dialect.last_id(&self.full_name(shape), &shape.columns()[column].name)?;
        Some(Statement {
            effect: Effect::None,
            ..Statement::new(shape, text.into_sql_str(), values)
        })
    }

    /// Updates rows, and returns them if `returning` is set. `changes` must not be empty.
    pub(crate) fn update(
        &self,
        rows: &Rows,
        changes: &Changes,
        returning: bool,
    ) -> Result<Statement> {
        self.keep_tenant(rows.shape, changes)?;
        self.keep_ids(rows.shape, changes)?;
        // A shard's column can't be set to an argument, even if that is its present value.
        let shard_column =
            if self.spans_shards(rows.shape) { None } else { self.shard_column(rows.shape) };
        let scope = self.scope(rows.shape, None).written();

        // The changes are ordered by position, so one pass adds the `on_update` columns among them.
        let mut assignments = Vec::with_capacity(changes.0.len());
        let mut given = changes.0.iter().peekable();
        let mut keeps_times = false;
        for (at, column) in scope.layout.columns.iter().enumerate() {
            if let Some((_, change)) = given.next_if(|(position, _)| *position == at) {
                let value = if shard_column == Some(at) {
                    scope.column(at)
                } else {
                    scope.change(at, change.clone())?
                };
                assignments.push((at, value));
            } else if column.is_touched {
                keeps_times = KEEPS_TIMES.try_get().is_ok();
                if keeps_times {
                    // Assigning the column to itself keeps the database from setting it.
                    if self.can.touches_rows {
                        assignments.push((at, Expr::col(column.name.clone())));
                    }
                } else if !self.can.touches_rows || self.can.has_wrong_clock {
                    assignments.push((at, scope.change(at, Change::Now)?));
                }
            }
        }

        let reads_row = changes.0.iter().any(|(_, change)| change.reads_row());
        if reads_row {
            order_reads_first(&scope, &mut assignments, changes)?;
        }

        // An outline describes only assignments of an argument or of the database's clock.
        let is_cacheable = !reads_row && !keeps_times;
        let outline = if is_cacheable {
            Outline::update(&scope, rows, &assignments, returning)
        } else {
            None
        };
        self.cached(outline, || {
            let mut query = Query::update();
            query.table(self.table_ref(rows.shape)).and_where_option(scope.filter(rows)?);
            for (at, value) in &assignments {
                query.value(rows.shape.columns()[*at].name.as_str(), value.clone());
            }

            let mut writer = self.writer().query(&QueryStatement::Update(query));
            if returning {
                writer = writer.returning(&scope.layout);
            }
            Ok(writer.finish(rows.shape))
        })
    }

    /// Returns the statements that must run before `rows` are written, so that the ids which they
    /// set are not generated later. The rows all set the same columns.
    pub(crate) fn skip_ids(&self, shape: &'static Shape, rows: &[Changes]) -> Vec<Statement> {
        let layout = self.layout(shape);
        let Some(first) = rows.first() else { return Vec::new() };

        let mut statements = Vec::new();
        for (at, _) in &first.0 {
            let column = &layout.columns[*at];
            if column.is_auto
                && !column.is_assigned
                && let Some(id) = largest_id(rows, *at)
                && let Some((text, values)) =
                    self.dialect.skip_ids(&self.full_name(shape), &column.name, id)
            {
                let statement = Statement::new(shape, text.into_sql_str(), values);
                statements.push(Statement { effect: Effect::Passing, ..statement });
            }
        }
        statements
    }

    /// Deletes rows, and returns them.
    pub(crate) fn delete_returning(&self, rows: &Rows) -> Result<Statement> {
        let delete = self.delete(rows)?;
        let writer = self.writer().text(delete.text.as_str()).returning(&self.layout(rows.shape));
        Ok(Statement { values: delete.values, ..writer.finish(rows.shape) })
    }

    /// Removes rows. A soft delete is an [`update`](Self::update) instead.
    pub(crate) fn delete(&self, rows: &Rows) -> Result<Statement> {
        let scope = self.scope(rows.shape, None).written();
        self.cached(Outline::delete(&scope, rows), || {
            let mut query = Query::delete();
            query.from_table(self.table_ref(rows.shape)).and_where_option(scope.filter(rows)?);
            Ok(self.writer().query(&QueryStatement::Delete(query)).finish(rows.shape))
        })
    }
}

/// Whether the column at a position is a part of one of its table's foreign keys.
fn is_in_foreign_key(shape: &Shape, at: usize) -> bool {
    let mut names = shape.table().foreign_keys.iter().flat_map(|key| &key.columns);
    names.any(|name| shape.position(name) == Some(at))
}

/// Returns the largest integer that rows set in the column at a position, among those that fit `i64`.
fn largest_id(rows: &[Changes], at: usize) -> Option<i64> {
    let ids = rows.iter().filter_map(|row| match row.value(at)? {
        Bound::Integer(id) => i64::try_from(*id).ok(),
        _ => None,
    });
    ids.max()
}

/// Returns the error for an insert whose value for a column would be computed from an existing row.
fn no_old_row(column: &str) -> Error {
    Error::Unsupported(format!(
        "a new row has no `{column}` to increase or decrease, and no value to copy; use `set`"
    ))
}

/// Puts each assignment before those of the columns that it reads. Some servers assign from left to
/// right, and would read the new value. Fails if columns read each other in a cycle.
fn order_reads_first(
    scope: &Scope<'_>,
    assignments: &mut [(usize, Expr)],
    changes: &Changes,
) -> Result<()> {
    // Each pair is an assigned column, and a column that its new value reads.
    let mut reads = Vec::new();
    for (reader, change) in &changes.0 {
        let columns = match change {
            Change::From(term) => vec![term.column],
            Change::Computed(formula) => scope.inputs(formula, NamedColumns::Included),
            _ => continue,
        };
        reads.extend(columns.into_iter().map(|column| (*reader, column)));
    }
    let reads_other =
        |reader: usize, column: usize| reader != column && reads.contains(&(reader, column));

    // The next assignment is always the first of those whose column no remaining one reads.
    for placed in 0..assignments.len() {
        let remaining = &mut assignments[placed..];
        let is_unread = |(column, _): &(usize, Expr)| {
            !remaining.iter().any(|(reader, _)| reads_other(*reader, *column))
        };
        let Some(next) = remaining.iter().position(is_unread) else {
            return Err(Error::Unsupported(
                "columns cannot be set from each other in one update; read the row `for_update` \
                 and `set` them"
                    .into(),
            ));
        };
        // This moves it to the front, and keeps the order of the others.
        remaining[..=next].rotate_right(1);
    }
    Ok(())
}
