//! Reads a list together with the relations that have one value for each row.

use std::sync::{Arc, OnceLock};

use doudou_model::declared::{Index, IndexKind};

use super::fetch::{Fetch, Gather, Yield};
use crate::db::handle::Db;
use crate::db::operation::Operation;
use crate::error::Result;
use crate::sql::tree::{Fold, Node, Projection, Relation, Rows, Select, Term};
use crate::sql::{Builder, Omission};
use crate::table::Shape;
use crate::value::{Bound, Fetched, Read};

/// The most columns of a statement with folds. PostgreSQL allows 1,664, and SQLite 2,000.
const MAX_WIDTH: usize = 1000;

/// A query, and the relations that it reads too.
#[derive(Debug)]
pub struct List {
    select: Select,
    may_fold: bool,
    folds: Vec<Fold>,
    /// The number of columns so far.
    width: usize,
    keys: Vec<KeyColumn>,
    /// The parents for whose deletion the filter doesn't provide.
    omissions: Vec<Omission>,
    result: Arc<OnceLock<Fetched>>,
}

/// A column that a [`List`] selects only because a relation starts at it.
#[derive(Debug)]
struct KeyColumn {
    in_table: usize,
    in_result: usize,
}

/// The columns of one relation in the result of a [`List`].
pub(super) struct Columns {
    result: Arc<OnceLock<Fetched>>,
    first: usize,
    /// A column that is `NULL` only if the parent is missing.
    parent_key: Option<usize>,
}

impl List {
    fn new(select: Select) -> Self {
        let width = match &select.projection {
            Projection::Terms(terms) => terms.len(),
            _ => select.rows.shape.columns().len(),
        };
        // A lock would reach the related rows too.
        let may_fold = !select.for_update
            && !select.rows.shape.key().is_empty()
            && select.having.is_none()
            && select.plain_columns().is_some();
        Self {
            select,
            may_fold,
            folds: Vec::new(),
            width,
            keys: Vec::new(),
            omissions: Vec::new(),
            result: Arc::default(),
        }
    }

    /// Like [`new`](Self::new). On shards, each relation gets a statement of its own, because a
    /// join with the list would reach all workers.
    pub(super) fn on(db: &Db, select: Select) -> Self {
        let shape = select.rows.shape;
        let mut list = Self::new(select);
        list.may_fold &= !db.0.shared.pool.source.builder().is_spread(shape);
        // `Fetch::keep_tenants_apart` adds this column to the key of each relation.
        if let Some(tenant) = shape.tenant()
            && db.spans_shards(shape)
        {
            list.add_keys(&[tenant]);
        }
        list
    }

    /// Returns a list that is never run, and only collects the omissions that `filter` doesn't state.
    pub(super) fn of_filter(shape: &'static Shape, filter: Option<&Rows>) -> Self {
        let rows = filter.cloned().unwrap_or_else(|| Rows::new(shape, Node::Absent));
        Self { may_fold: false, ..Self::new(Select::new(rows)) }
    }

    /// Notes the required parents of a relation that may be deleted.
    pub(super) fn add_omissions(&mut self, omissions: Vec<Omission>) {
        let filter = &self.select.rows.node;
        self.omissions.extend(omissions.into_iter().filter(|one| !one.is_stated_by(filter)));
    }

    pub(super) fn into_omissions(self) -> Vec<Omission> {
        self.omissions
    }

    /// Adds a relation, unless it needs a statement of its own.
    pub(super) fn add(&mut self, fetch: &Fetch) -> Option<Columns> {
        if !self.may_fold {
            return None;
        }
        let fold = fold_of(fetch)?;
        if self.width + fold.width() > MAX_WIDTH {
            return None;
        }

        let first = self.width;
        let parent_key = match &fold {
            Fold::Parent { relation, columns, .. } => columns
                .iter()
                .position(|column| *column == relation.target_columns[0])
                .map(|at| first + at),
            Fold::Count(..) | Fold::Key(_) => None,
        };
        self.width += fold.width();
        self.folds.push(fold);
        Some(Columns { result: Arc::clone(&self.result), first, parent_key })
    }

    /// Selects the columns at which a relation starts, unless the result has whole rows.
    pub(super) fn add_keys(&mut self, columns: &[usize]) {
        if !matches!(self.select.projection, Projection::Terms(_)) {
            return;
        }
        for &column in columns {
            if self.keys.iter().any(|key| key.in_table == column) {
                continue;
            }
            // The folds follow the selected terms, so a further term would shift their columns.
            if self.folds.is_empty() {
                self.select.show(Term::column(column));
            } else {
                self.folds.push(Fold::Key(column));
            }
            self.keys.push(KeyColumn { in_table: column, in_result: self.width });
            self.width += 1;
        }
    }

    /// Returns a row's value in a column of [`Self::add_keys`].
    pub(super) fn key(&self, rows: &Fetched, row: usize, column: usize) -> Result<Bound> {
        let added = self.keys.iter().find(|key| key.in_table == column);
        let at = added.expect("each relation has added its keys").in_result;
        if rows.0.is_null(row, at) {
            return Ok(Bound::Null);
        }
        rows.rebind(row, at, self.select.rows.shape.field(column))
    }

    /// Runs the statement. Its [`Columns`] can be read afterwards.
    pub(super) async fn run(&self, db: &Db) -> Result<&Fetched> {
        if let Some(omission) = self.omissions.first() {
            return Err(omission.error());
        }
        let build = |builder: &Builder| match &self.folds[..] {
            [] => builder.select(&self.select),
            folds => builder.folded(&self.select, folds),
        };
        let rows = db.read(Operation::List, &build).await?;
        Ok(self.result.get_or_init(|| rows))
    }
}

impl Columns {
    /// Returns the value for each row of the list.
    pub(super) fn read<R: Read, V: Gather<R>>(&self) -> Result<Vec<Option<V>>> {
        let rows = self.result.get().expect("the list runs before its relations");
        let mut values = Vec::with_capacity(rows.len());
        for row in 0..rows.len() {
            let mut value = V::default();
            let lacks_parent = self.parent_key.is_some_and(|key| rows.0.is_null(row, key));
            if !lacks_parent {
                value.add(rows.read(row, self.first)?);
            }
            values.push(Some(value));
        }
        Ok(values)
    }
}

/// Returns a relation as a fold, if one lookup in an index finds its value for a row.
fn fold_of(fetch: &Fetch) -> Option<Fold> {
    let [relation] = fetch.path[..] else { return None };
    let rows = &fetch.select.rows;
    match fetch.yields {
        Yield::Parent if is_plain_lookup(fetch, relation) => {
            let mut columns = fetch.select.plain_columns()?;
            // This column shows whether the parent exists.
            if !columns.contains(&relation.target_columns[0]) {
                columns.push(relation.target_columns[0]);
            }
            Some(Fold::Parent { relation, columns, with_deleted: rows.with_deleted })
        }
        // A count that can match nothing needs no statement anyway.
        Yield::Count if is_indexed(relation) && !rows.node.matches_nothing() => {
            Some(Fold::Count(relation, rows.clone()))
        }
        _ => None,
    }
}

/// Whether a parent is found by its primary key, without a filter or a formula. If the parent has a
/// tenant, its child must have one too.
fn is_plain_lookup(fetch: &Fetch, relation: Relation) -> bool {
    let parents = &fetch.select.rows;
    matches!(parents.node, Node::Absent)
        && fetch.select.formulas.is_empty()
        && (fetch.owner.tenant().is_some() || parents.shape.tenant().is_none())
        && parents.shape.key() == relation.target_columns
}

/// Returns whether an ordinary index of all rows starts with the target column.
fn is_indexed(Relation { target, target_columns, .. }: Relation) -> bool {
    let &[target_column] = target_columns else { return false };
    let name = &target.columns()[target_column].name;
    let serves = |index: &Index| {
        matches!(index.kind, IndexKind::Primary | IndexKind::Unique | IndexKind::Plain)
            && index.method.as_ref().is_none_or(|method| method == "btree")
            && index.condition.is_none()
            && target.leads(index, name)
    };
    target.indexes().any(serves)
}
