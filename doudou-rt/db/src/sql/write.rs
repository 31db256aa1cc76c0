//! Builds `INSERT`, `UPDATE` and `DELETE` statements.

use std::mem::replace;

use doudou_model::declared::{self, TableName};
use sea_query::{Expr, Query, QueryStatement, Value};
use sqlx::SqlSafeStr as _;

use super::builder::{Builder, Effect, Statement};
use super::cache::Outline;
use super::scope::Scope;
use super::tree::{Change, Changes, Rows};
use crate::error::{Error, Index, Result};
use crate::table::{Shape, Type};
use crate::value::Bound;

tokio::task_local! {
    /// Is set while updates leave the `on_update` columns as they are.
    pub(crate) static KEEPS_TIMES: ();
}

/// The clauses of an `INSERT` after its values.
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
}

impl Builder {
    /// Inserts rows that all set the same columns in the same way. `rows` must not be empty.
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
        // The text is built from placeholders, so it needs none of the values.
        let mut template = Vec::with_capacity(rows[0].0.len());
        for &(column, ref change) in &rows[0].0 {
            let value = match change {
                Change::To(_) => Expr::Value(Value::String(None)),
                Change::Now => scope.change(column, Change::Now)?,
                Change::Computed(_) => return self.insert_computed(&scope, rows, mode),
                _ => return Err(no_old_row(name(column))),
            };
            template.push((column, value));
        }
        let references = || shape.table().foreign_keys.iter().flat_map(|key| &key.columns);
        let is_reference =
            |(at, _): &(usize, _)| references().any(|column| shape.position(column) == Some(*at));
        let imported = self.imported_id(shape, rows);
        let is_kept = |assignment: &(usize, _)| {
            scope.layout.columns[assignment.0].is_auto
                || is_reference(assignment)
                || imported == Some(assignment.0)
        };
        let columns: Vec<_> = template
            .iter()
            .map(|assignment| {
                (is_kept(assignment), scope.layout.shortcuts[assignment.0], &assignment.1)
            })
            .collect();
        let mut values = Vec::with_capacity(template.len() * rows.len());
        for row in rows.iter_mut() {
            for ((column, change), (is_kept, shortcut, expr)) in row.0.iter_mut().zip(&columns) {
                match (change, expr) {
                    (Change::To(value), _) if *is_kept => {
                        values.push(scope.store(*column, value.clone())?);
                    }
                    (Change::To(value), _) => match shortcut.take(value) {
                        Some(plain) => values.push(plain),
                        None => values.push(scope.store(*column, replace(value, Bound::Null))?),
                    },
                    (_, Expr::Value(now)) => values.push(now.clone()),
                    _ => {}
                }
            }
        }
        let key = Outline::insert_key(shape, &template, rows.len(), mode);
        let text = self.cached_text(key, || {
            let row: Vec<_> = template.iter().map(|(_, value)| value.clone()).collect();
            Ok(self.write_insert(&scope, &rows[0], vec![row; rows.len()], mode)?.text)
        })?;
        Ok(Statement { conflict: mode.lock, ..Statement::new(shape, text, values) })
    }

    /// Inserts rows with formulas, whose texts may differ from row to row.
    fn insert_computed(
        &self,
        scope: &Scope<'_>,
        rows: &[Changes],
        mode: InsertMode,
    ) -> Result<Statement> {
        let value = |(column, change): &(usize, Change)| {
            let reads_row = match change {
                Change::Computed(formula) => !scope.inputs(formula, false).is_empty(),
                other => other.reads_row(),
            };
            if reads_row {
                return Err(no_old_row(&scope.layout.columns[*column].name));
            }
            scope.change(*column, change.clone())
        };
        let values = rows.iter().map(|row| row.0.iter().map(value).collect());
        self.write_insert(scope, &rows[0], values.collect::<Result<_>>()?, mode)
    }

    /// Writes an insert of the columns that `first` sets.
    fn write_insert(
        &self,
        scope: &Scope<'_>,
        first: &Changes,
        rows: Vec<Vec<Expr>>,
        mode: InsertMode,
    ) -> Result<Statement> {
        let shape = scope.shape;
        let names: Vec<_> =
            first.0.iter().map(|(at, _)| shape.columns()[*at].name.as_str()).collect();
        let writer = if names.is_empty() {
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
            self.writer().query(&QueryStatement::Insert(query))
        };
        let writer = match mode {
            InsertMode { returning: false, .. } => writer,
            InsertMode { only_key: true, .. } => writer.returning(&scope.layout.of_key()),
            _ => writer.returning(&scope.layout),
        };
        Ok(Statement { conflict: mode.lock, ..writer.finish(shape) })
    }

    /// Inserts a row, or reports the one that it conflicts with; see `Dialect::report_conflict`.
    pub(crate) fn conflict(
        &self,
        shape: &'static Shape,
        row: Changes,
        index: &declared::Index,
    ) -> Option<Statement> {
        let layout = self.layout(shape);
        let id = match *shape.key() {
            [at] if matches!(layout.columns[at].ty, Type::Integer { .. }) => {
                Some(&*layout.columns[at].name)
            }
            _ => None,
        };
        let clause = self.dialect.report_conflict(shape.table(), index, id)?;
        let insert = self.insert(shape, &mut [row], InsertMode::default()).ok()?;
        let writer = self.writer().text(insert.text.as_str()).text(&clause);
        let writer = if self.can.update_returns { writer.returning(&layout) } else { writer };
        Some(Statement { values: insert.values, ..writer.finish(shape) })
    }

    /// See `Dialect::merge`.
    pub(crate) fn merge(&self, parts: [Statement; 3]) -> Option<Statement> {
        let text = self.dialect.merge(parts.each_ref())?;
        let merged = self.writer().text(&text).finish(parts[0].shape);
        let values = parts.into_iter().flat_map(|part| part.values).collect();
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
        let fixed = self.shard_column(rows.shape).filter(|_| !self.spans_shards(rows.shape));
        let scope = self.scope(rows.shape, None).written();
        let mut values = Vec::with_capacity(changes.0.len());
        let mut given = changes.0.iter().peekable();
        let mut keeps_times = false;
        for (at, column) in scope.layout.columns.iter().enumerate() {
            if let Some((_, change)) = given.next_if(|change| change.0 == at) {
                let value = if fixed == Some(at) {
                    scope.column(at)
                } else {
                    scope.change(at, change.clone())?
                };
                values.push((at, value));
            } else if column.is_touched {
                keeps_times = KEEPS_TIMES.try_get().is_ok();
                match (keeps_times, self.can.touches_rows) {
                    (false, true) if !self.can.has_wrong_clock => {}
                    (false, _) => values.push((at, scope.change(at, Change::Now)?)),
                    (true, true) => values.push((at, Expr::col(column.name.clone()))),
                    (true, false) => {}
                }
            }
        }
        let reads_row = changes.0.iter().any(|(_, change)| change.reads_row());
        if reads_row {
            read_before_writing(&scope, &mut values, changes)?;
        }
        let outline = Outline::update(&scope, rows, &values, returning)
            .filter(|_| !reads_row && !keeps_times);
        self.cached(outline, || {
            let mut query = Query::update();
            query.table(self.table_ref(rows.shape)).and_where_option(scope.filter(rows)?);
            for (at, value) in &values {
                query.value(rows.shape.columns()[*at].name.as_str(), value.clone());
            }
            let writer = self.writer().query(&QueryStatement::Update(query));
            Ok(if returning { writer.returning(&scope.layout) } else { writer }.finish(rows.shape))
        })
    }

    /// Returns the statements that must run before `rows` are written, so that the ids which they
    /// set are not generated later.
    pub(crate) fn skip_ids(&self, shape: &'static Shape, rows: &[Changes]) -> Vec<Statement> {
        let layout = self.layout(shape);
        let skip = |(at, _): &(usize, Change)| {
            let column = Some(&layout.columns[*at])
                .filter(|column| column.is_auto && !column.is_assigned)?;
            let ids = rows.iter().filter_map(|row| match row.value(*at)? {
                Bound::Integer(id) => i64::try_from(*id).ok(),
                _ => None,
            });
            let (text, values) =
                self.dialect.skip_ids(&self.full_name(shape), &column.name, ids.max()?)?;
            Some(Statement {
                effect: Effect::Passing,
                ..Statement::new(shape, text.into_sql_str(), values)
            })
        };
        rows.first().into_iter().flat_map(|row| &row.0).filter_map(skip).collect()
    }

    /// Deletes rows, and returns them.
    pub(crate) fn delete_returning(&self, rows: &Rows) -> Result<Statement> {
        let delete = self.delete(rows)?;
        let writer = self.writer().text(delete.text.as_str()).returning(&self.layout(rows.shape));
        Ok(Statement { values: delete.values, ..writer.finish(rows.shape) })
    }

    pub(crate) fn delete(&self, rows: &Rows) -> Result<Statement> {
        let scope = self.scope(rows.shape, None).written();
        self.cached(Outline::delete(&scope, rows), || {
            let mut query = Query::delete();
            query.from_table(self.table_ref(rows.shape)).and_where_option(scope.filter(rows)?);
            Ok(self.writer().query(&QueryStatement::Delete(query)).finish(rows.shape))
        })
    }
}

fn no_old_row(column: &str) -> Error {
    Error::Unsupported(format!(
        "a new row has no `{column}` to increase or decrease, and no value to copy; use `set`"
    ))
}

/// Puts each assignment before that of the column which it copies. Some servers assign from left to
/// right, and would copy the new value.
fn read_before_writing(
    scope: &Scope<'_>,
    values: &mut [(usize, Expr)],
    changes: &Changes,
) -> Result<()> {
    let mut reads = Vec::new();
    for (reader, change) in &changes.0 {
        let columns = match change {
            Change::From(term) => vec![term.column],
            Change::Computed(formula) => scope.inputs(formula, true),
            _ => continue,
        };
        reads.extend(columns.into_iter().map(|column| (*reader, column)));
    }
    let copies =
        |reader: usize, column: usize| reader != column && reads.contains(&(reader, column));
    for done in 0..values.len() {
        let rest = &mut values[done..];
        let is_unread =
            |assignment: &(usize, Expr)| !rest.iter().any(|other| copies(other.0, assignment.0));
        let next = rest.iter().position(is_unread).ok_or_else(|| {
            Error::Unsupported(
                "columns cannot be set from each other in one update; read the row `for_update` \
                 and `set` them"
                    .into(),
            )
        })?;
        rest[..=next].rotate_right(1);
    }
    Ok(())
}
