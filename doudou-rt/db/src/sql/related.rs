//! Builds the parts of a query that reach other tables: joins, sort keys, and the owners of rows.

use sea_query::{BinOper, Expr, ExprTrait as _, JoinType, Query, SelectStatement};

use super::builder::{Builder, Statement};
use super::condition::balanced;
use super::scope::Scope;
use super::select::{Content, reading};
use super::tree::{Join, Owners, Path, Relation, Rows, Select, Sort};
use crate::error::{Error, Result};

// The columns of derived tables. Unlike those of a joined table, they cannot make a name in a
// raw condition ambiguous.
const KEY: &str = "doudou_key";
const VALUE: &str = "doudou_value";

/// Returns the condition that two keys are equal.
pub(super) fn equal(left: Vec<Expr>, right: Vec<Expr>) -> Expr {
    balanced(
        BinOper::And,
        left.into_iter().zip(right).map(|(left, right)| left.eq(right)).collect(),
    )
}

/// Returns the names for the columns of a key in a derived table.
pub(super) fn names(stem: &str, width: usize) -> impl Iterator<Item = String> {
    (0..width).map(move |at| if at == 0 { stem.to_owned() } else { format!("{stem}{at}") })
}

/// Selects the columns of a key under their [`names`].
pub(super) fn expose(query: &mut SelectStatement, key: Vec<Expr>, stem: &str) {
    for (name, column) in names(stem, key.len()).zip(key) {
        query.expr_as(column, name);
    }
}

/// Returns the columns of the derived table `table` that [`expose`] has named.
fn exposed(table: &str, stem: &str, width: usize) -> Vec<Expr> {
    names(stem, width).map(|name| Expr::col((table.to_owned(), name))).collect()
}

/// Returns the alias of the table that a step of a sort key's path leads to.
fn step_alias(step: usize) -> String {
    format!("step{step}")
}

/// The key of a row's owner within a query.
struct OwnerKey {
    /// Its values in the form that a result needs.
    values: Vec<Expr>,
    /// Its columns, to group by.
    columns: Vec<Expr>,
}

impl Builder {
    /// Selects the related rows of some owners. A limit applies to each owner.
    ///
    /// With a limit, each owner gets a query of its own in a union, which stops early in an index.
    /// A window function would read all rows of the owners, and MariaDB and SQLite have no lateral
    /// join. The databases append the parts of `UNION ALL` as they come, although SQL promises no
    /// order; the tests check that.
    pub(crate) fn select_related(&self, select: &Select) -> Result<Statement> {
        let owners = match select.owners.as_deref() {
            Some(owners) if select.is_limited() => owners,
            _ => return self.select(select),
        };

        let mut part = select.clone();
        let mut writer = self.writer();
        for (at, key) in owners.keys.chunks(owners.path[0].columns.len()).enumerate() {
            part.owners =
                Some(Box::new(Owners { keys: key.to_vec(), path: owners.path.clone(), ..*owners }));
            if at > 0 {
                writer = writer.text(" UNION ALL ");
            }
            let query = self.source(&part, Content::Results)?;
            writer = self.write_select(writer.text(self.can.union_part), &part, query).text(")");
        }
        Ok(reading(writer.finish(select.rows.shape), select))
    }

    /// Returns a query without columns that joins the tables on a sort key's path. `scopes` has the
    /// target of each relation.
    fn join_path(
        &self,
        relations: &[Relation],
        scopes: &[Scope<'_>],
        with_deleted: bool,
    ) -> Result<SelectStatement> {
        let mut query = Query::select();
        for (step, (relation, scope)) in relations.iter().zip(scopes).enumerate() {
            let table = self.table_ref(scope.shape);
            if step == 0 {
                query.from_as(table, step_alias(step));
            } else {
                let previous = &scopes[step - 1];
                let mut on = equal(
                    previous.columns(relation.columns),
                    scope.columns(relation.target_columns),
                );
                if let Some(same_shard) = scope.in_shard_of(previous) {
                    on = on.and(same_shard);
                }
                query.join_as(JoinType::InnerJoin, table, step_alias(step), on);
            }
            query.and_where_option(scope.visible(with_deleted)?);
        }
        Ok(query)
    }
}

impl Scope<'_> {
    /// Adds joins, and returns the columns of their rows.
    pub(super) fn join(
        &self,
        query: &mut SelectStatement,
        joins: &[Join],
        with_deleted: bool,
    ) -> Result<Vec<Expr>> {
        let mut columns = Vec::new();
        let mut previous: Option<Self> = None;
        for (at, &Join { continues, relation, outer }) in joins.iter().enumerate() {
            let alias = if at == 0 { "joined".to_owned() } else { format!("joined{}", at + 1) };
            let target = self.builder.scope(relation.target, Some(alias.clone().into()));
            let source = match &previous {
                Some(previous) if continues => previous,
                _ => self,
            };

            let mut on =
                equal(source.columns(relation.columns), target.columns(relation.target_columns));
            if let Some(visible) = target.visible(with_deleted)? {
                on = on.and(visible);
            }
            if let Some(same_shard) = target.in_shard_of(source) {
                on = on.and(same_shard);
            }

            let kind = if outer { JoinType::LeftJoin } else { JoinType::InnerJoin };
            query.join_as(kind, self.builder.table_ref(relation.target), alias, on);
            columns.extend(target.row());
            previous = Some(target);
        }
        Ok(columns)
    }

    /// Keeps the rows that belong to some owners, and returns the key of each row's owner.
    pub(super) fn restrict_to(
        &self,
        query: &mut SelectStatement,
        owners: &Owners,
        is_grouped: bool,
    ) -> Result<Vec<Expr>> {
        // Each table before this one becomes a subquery that maps the key of the next relation to
        // the owner's key. `entry_columns` are those at which the path enters `shape`.
        let mut shape = owners.shape;
        let mut entry_columns = owners.path[0].columns;
        let mut previous = None;
        for (at, relation) in owners.path.iter().enumerate() {
            let is_owners_table = at == 0;
            if !is_owners_table || owners.is_joined {
                let scope = self.builder.scope(shape, None);
                let mut subquery = Query::select();
                subquery.from(self.builder.table_ref(shape));
                let owner =
                    scope.keep_owned(&mut subquery, entry_columns, owners, previous.take())?;
                expose(&mut subquery, owner.values, VALUE);
                expose(&mut subquery, scope.columns(relation.columns), KEY);
                let with_deleted = is_owners_table;
                subquery.and_where_option(scope.visible(with_deleted)?);
                previous = Some(subquery);
            }
            shape = relation.target;
            entry_columns = relation.target_columns;
        }

        let owner = self.keep_owned(query, entry_columns, owners, previous)?;
        if is_grouped {
            query.add_group_by(owner.columns);
        }
        Ok(owner.values)
    }

    /// Keeps the rows whose `columns` have a key from the `previous` subquery on the path from the
    /// owners. Without such a subquery, they must have one of the owners' keys.
    fn keep_owned(
        &self,
        query: &mut SelectStatement,
        columns: &[usize],
        owners: &Owners,
        previous: Option<SelectStatement>,
    ) -> Result<OwnerKey> {
        let Some(previous) = previous else {
            query.and_where(self.node(&Rows::among(self.shape, columns, &owners.keys).node)?);
            let values = columns.iter().map(|column| self.read(*column)).collect();
            return Ok(OwnerKey { values, columns: self.columns(columns) });
        };

        let on = equal(self.columns(columns), exposed("owners", KEY, columns.len()));
        query.join_subquery(JoinType::InnerJoin, previous, "owners", on);
        let key = exposed("owners", VALUE, owners.path[0].columns.len());
        Ok(OwnerKey { values: key.clone(), columns: key })
    }

    /// Returns the value of a sort key in another table. `at` is the position of the key.
    pub(super) fn related_value(
        &self,
        query: &mut SelectStatement,
        at: usize,
        sort: &Sort,
        with_deleted: bool,
    ) -> Result<Expr> {
        let mut relations = sort.path.relations().ok_or_else(|| {
            let most = Path::MAX_STEPS;
            Error::Unsupported(format!("a sort key can follow at most {most} references"))
        })?;
        relations[0] = self.builder.exact(self.shape, relations[0]);

        let mut scopes = Vec::with_capacity(relations.len());
        for (step, relation) in relations.iter().enumerate() {
            scopes.push(self.builder.scope(relation.target, Some(step_alias(step).into())));
        }
        // An aggregate of children never includes soft-deleted rows.
        let with_deleted = with_deleted && !sort.path.branches;
        let mut inner = self.builder.join_path(&relations, &scopes, with_deleted)?;

        let outer_key = self.qualified(relations[0].columns);
        let inner_key = scopes[0].columns(relations[0].target_columns);
        let last = &scopes[scopes.len() - 1];
        last.check_order(sort.term)?;
        if sort.path.branches {
            inner.expr(last.term(sort.term)?).and_where(equal(inner_key, outer_key));
            inner.and_where_option(scopes[0].in_shard_of(self));
            return Ok(last.by_number(sort.term, inner.into()));
        }

        // Unlike a subquery, a join keeps the collation of the value.
        expose(&mut inner, inner_key, KEY);
        inner.expr_as(last.ordered(sort.term)?, VALUE);
        let name = format!("sorted{at}");
        let on = equal(outer_key, exposed(&name, KEY, relations[0].columns.len()));
        query.join_subquery(JoinType::LeftJoin, inner, name.clone(), on);
        Ok(Expr::col((name, VALUE)))
    }
}
