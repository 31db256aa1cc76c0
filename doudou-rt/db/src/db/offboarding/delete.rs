//! Deletes the rows of a tenant, children first.
//!
//! Each batch commits by itself and no progress is stored, so a repeated call deletes the remaining rows.

use doudou_model::declared::{Action, ForeignKey, IndexKind, Type};
use sea_query::BinOper;

use super::{Batches, all_rows};
use crate::db::handle::Db;
use crate::db::operation::Operation;
use crate::error::{Error, Result};
use crate::sql::tree::{Change, Changes, Node, Relation, Right, Rows, Select, Term};
use crate::table::{Shape, Tables};
use crate::value::Bound;

const OPERATION: Operation = Operation::DeleteTenant;

impl Db {
    /// Permanently deletes a tenant: its rows in `tables`, also soft-deleted ones, and its jobs,
    /// schedules, events, recorded responses, sessions and API keys.
    ///
    /// It works in short transactions, and deletes the row in the table of tenants last. After an
    /// error or a crash, call it again. Stop the tenant's requests first, or they may add rows.
    ///
    /// It fails with [`Error::Unsupported`], and deletes nothing, in a transaction, if `id` doesn't
    /// have the type of each tenant column, or if the deletion would remove or orphan a row of
    /// another tenant.
    ///
    /// A shared row that references one of the tenant's rows makes it fail too, unless its foreign
    /// key has `cascade` and no table references its table; it is then deleted. A foreign key with
    /// `set null`, in a shared row or another tenant's, is set to `NULL`.
    ///
    /// The call reads all rows of doudou's own tables, including those of other tenants, and
    /// deletes:
    ///
    /// - the jobs and events that were stored through the tenant's handle. An event stays as a row
    ///   without content until it expires, so that other readers keep their positions in the topic;
    /// - a recorded response, if `caller_tenant` named the tenant or its method used the tenant's
    ///   handle;
    /// - sessions, only if the program has created its `Sessions` on the same connection pool.
    ///   Without that, an API key is still deleted if its account belonged to the tenant when the
    ///   key was created.
    ///
    /// On SQLite, it also merges each full-text index, to remove the words of the deleted rows. It
    /// skips views, and does not touch backups, logs or other tables.
    ///
    /// ```
    /// # use doudou_db::*;
    /// # async fn f(db: Db, TABLES: Tables) -> Result<()> {
    /// db.delete_tenant(TABLES, 7_u64).await?;
    /// # Ok(()) }
    /// ```
    pub async fn delete_tenant(&self, tables: Tables, id: impl Into<Bound>) -> Result<()> {
        let id = id.into();
        Box::pin(self.tenant(id.clone()).erase(tables, id)).await
    }

    /// Runs [`Self::delete_tenant`] on the handle of the tenant `id`.
    async fn erase(&self, tables: Tables, id: Bound) -> Result<()> {
        let shapes = children_first(self.tables_of_tenant(OPERATION, tables).await?);
        for OutsideReference { rows, parent } in outside_references(tables, &shapes, &id) {
            let child = rows.shape.name();
            if self.all_tenants().count_rows(OPERATION, &Select::new(rows)).await? > 0 {
                return Err(Error::Unsupported(format!(
                    "cannot delete the tenant: rows of `{child}` that aren't its own refer to its rows in `{parent}`; change or delete those first"
                )));
            }
        }

        let own_tables = self.own_tables(tables).await?;
        // One of the running jobs may be this deletion, which must survive a crash.
        self.delete_waiting_jobs(&own_tables).await?;
        // The first pass spares the tables at the end that have one row per tenant, so that the
        // row in the table of tenants is deleted last.
        let first_pass_count =
            shapes.iter().rposition(|shape| !has_row_per_tenant(shape)).map_or(0, |at| at + 1);
        self.delete_tables(&shapes, first_pass_count).await?;
        self.delete_own_rows(&own_tables).await?;
        // Running jobs may have added rows until now.
        self.delete_tables(&shapes, shapes.len()).await?;
        if shapes.iter().any(|shape| has_fulltext_index(shape)) {
            self.purge_words().await?;
        }

        for shape in shapes {
            if self.count_rows(OPERATION, &Select::new(all_rows(shape))).await? > 0 {
                let problem = format!(
                    "`{}` still has rows of the tenant; stop the requests or triggers that write them, and call `delete_tenant` again",
                    shape.name()
                );
                return Err(Error::Other(problem.into()));
            }
        }
        Ok(())
    }

    /// Deletes the tenant's rows in the first `count` tables. Before that, it breaks the cycles of
    /// references in all tables, by setting optional columns to `NULL`.
    async fn delete_tables(&self, shapes: &[&'static Shape], count: usize) -> Result<()> {
        for (shape, columns) in backward_references(shapes) {
            let rows = Rows::new(shape, Node::IsNull(Term::column(columns[0]), false));
            let mut changes = Changes::default();
            for column in columns {
                changes.set(column, Change::To(Bound::Null));
            }
            match self.change_in_batches(rows.with_deleted(), Some(changes)).await {
                // A constraint needs the reference. Deleting the newest rows first may still work.
                Err(Error::Invalid { .. } | Error::Duplicate(_)) => {}
                other => other?,
            }
        }

        for shape in &shapes[..count] {
            self.change_in_batches(all_rows(shape), None).await?;
        }
        Ok(())
    }

    /// Updates rows, or deletes them if `changes` is `None`, from the highest key down.
    async fn change_in_batches(&self, rows: Rows, changes: Option<Changes>) -> Result<()> {
        let shape = rows.shape;
        let key_columns = batch_key(shape);
        let change = |keys: &[Bound]| {
            let batch = Rows::among(shape, &key_columns, keys).with_deleted();
            self.change_rows(OPERATION, batch, changes.clone())
        };

        let descending = true;
        let mut batches = Batches::new(rows, &key_columns, &key_columns, descending);
        while batches.has_more() {
            let keys = batches.next(&mut self.session(OPERATION).await?).await?;
            if keys.is_empty() {
                break;
            }
            match change(&keys.concat()).await {
                Ok(_) => {}
                // Some databases check a reference within the table after each row, so the rows
                // are changed one by one, in the order of the batch.
                Err(Error::ForeignKey { .. } | Error::Deadlock) => {
                    for key in &keys {
                        change(key).await.map_err(|error| explained(shape, error))?;
                    }
                }
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }
}

/// Adds advice to the error for a violated foreign key. Returns any other error unchanged.
fn explained(shape: &Shape, error: Error) -> Error {
    let Error::ForeignKey { .. } = error else { return error };
    let table = shape.name();
    Error::Other(format!("cannot delete the tenant's rows in `{table}`: {error}; delete the rows that refer to them, and call `delete_tenant` again").into())
}

/// Returns the primary key, or else some columns that can be sorted and compared exactly.
fn batch_key(shape: &Shape) -> Vec<usize> {
    let is_exact = |at: &usize| {
        let column = &shape.columns()[*at];
        let has_exact_type = matches!(
            column.ty,
            Type::Int { .. } | Type::Uuid | Type::Date | Type::DateTime | Type::Instant
        );
        column.is_tenant || has_exact_type && !column.nullable
    };
    match shape.key() {
        [] => (0..shape.columns().len()).filter(is_exact).take(4).collect(),
        key => key.to_vec(),
    }
}

fn has_fulltext_index(shape: &Shape) -> bool {
    shape.indexes().any(|index| index.kind == IndexKind::Fulltext)
}

/// Whether the primary key is the tenant column alone, as in the table of tenants.
fn has_row_per_tenant(shape: &Shape) -> bool {
    shape.key() == shape.tenant().as_slice()
}

/// Returns the foreign keys of a table, except those that are only relations of the ORM.
fn references(shape: &Shape) -> impl Iterator<Item = &ForeignKey> {
    shape.table().foreign_keys.iter().filter(|key| !key.is_virtual)
}

fn optional_columns(shape: &Shape, key: &ForeignKey) -> Vec<usize> {
    let columns = key.columns.iter().filter_map(|name| shape.position(name));
    columns.filter(|at| shape.columns()[*at].nullable).collect()
}

/// The reasons to delete from a table later than from others. The gravest comes first, because the
/// fields are compared in their order.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    /// Whether another table refers to it through a key that can't be set to `NULL`.
    has_required_reference: bool,
    has_row_per_tenant: bool,
    /// Whether another table refers to it at all.
    has_reference: bool,
}

/// Ranks a table among those that aren't ordered yet.
fn rank(parent: &Shape, rest: &[&'static Shape]) -> Rank {
    let mut has_reference = false;
    let mut has_required_reference = false;
    for &child in rest {
        if std::ptr::eq(child, parent) {
            continue;
        }
        for key in references(child).filter(|key| parent.is_parent_of(key)) {
            has_reference = true;
            has_required_reference |= optional_columns(child, key).is_empty();
        }
    }
    Rank { has_required_reference, has_row_per_tenant: has_row_per_tenant(parent), has_reference }
}

/// Orders tables before those that they refer to. A cycle is cut at an optional reference.
fn children_first(mut rest: Vec<&'static Shape>) -> Vec<&'static Shape> {
    let mut ordered = Vec::new();
    while let Some(next) = (0..rest.len()).min_by_key(|at| rank(rest[*at], &rest)) {
        ordered.push(rest.remove(next));
    }
    ordered
}

/// Returns the optional columns that refer to their own table or to an earlier one.
fn backward_references(shapes: &[&'static Shape]) -> Vec<(&'static Shape, Vec<usize>)> {
    let mut backward = Vec::new();
    for (at, &shape) in shapes.iter().enumerate() {
        for key in references(shape) {
            let is_backward = shapes[..=at].iter().any(|parent| parent.is_parent_of(key));
            if !is_backward {
                continue;
            }
            let columns = optional_columns(shape, key);
            if !columns.is_empty() {
                backward.push((shape, columns));
            }
        }
    }
    backward
}

/// Shared rows, or rows of other tenants, that refer to the tenant's rows through one foreign key.
struct OutsideReference {
    rows: Rows,
    /// The name of the table that they refer to.
    parent: &'static str,
}

/// Returns the outside rows that would stop the deletion of the tenant `id` halfway, or that it
/// would take from another tenant. `parents` are the tables that it deletes from.
fn outside_references(
    tables: Tables,
    parents: &[&'static Shape],
    id: &Bound,
) -> Vec<OutsideReference> {
    let mut outside = Vec::new();
    for &child in tables.shapes {
        for key in references(child) {
            let Some(&parent) = parents.iter().find(|parent| parent.is_parent_of(key)) else {
                continue;
            };
            let Some(column) = key.columns.last().and_then(|name| child.position(name)) else {
                continue;
            };
            let Some(reference) = child.reference(column, parent) else { continue };
            if is_harmless(tables, child, key, parent) {
                continue;
            }

            let deleted_rows =
                Rows::by(parent, parent.tenant().as_slice(), vec![id.clone()]).with_deleted();
            let mut node = deleted_rows.related_through(Relation {
                columns: &reference.columns,
                target: parent,
                target_columns: &reference.target_columns,
            });
            if let Some(tenant) = child.tenant() {
                let has_other_tenant = Node::Compare(
                    Term::column(tenant),
                    BinOper::NotEqual,
                    Right::Value(id.clone()),
                );
                node = node.combine(BinOper::And, has_other_tenant);
            }
            let rows = Rows::new(child, node).with_deleted();
            outside.push(OutsideReference { rows, parent: parent.name() });
        }
    }
    outside
}

/// Whether a foreign key of `child` can neither stop the deletion of a tenant's rows in `parent`,
/// nor extend it to the rows of another tenant.
fn is_harmless(tables: Tables, child: &Shape, key: &ForeignKey, parent: &Shape) -> bool {
    match key.on_delete {
        Some(Action::SetNull | Action::SetDefault) => true,
        // The cascade must not continue from the shared table to other rows.
        Some(Action::Cascade) if child.tenant().is_none() => {
            let all_keys = tables.shapes.iter().flat_map(|shape| references(shape));
            let mut keys_to_child = all_keys.filter(|next| child.is_parent_of(next));
            keys_to_child.all(|next| next.on_delete == Some(Action::SetNull))
        }
        _ => child.stays_within_tenant(key, parent),
    }
}
