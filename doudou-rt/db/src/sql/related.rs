//! Builds the parts of a query that reach other tables: joins, sort keys, and the owners of rows.

use sea_query::{BinOper, Expr, ExprTrait as _, JoinType, Query, SelectStatement};

use super::builder::{Builder, Statement};
use super::condition::balanced;
use super::scope::Scope;
use super::select::{Content, reading};
use super::tree::{Join, Owners, Path, Rows, Select, Sort};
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

fn exposed(table: &str, stem: &str, width: usize) -> Vec<Expr> {
    names(stem, width).map(|name| Expr::col((table.to_owned(), name))).collect()
}

impl Builder {
    /// Selects the related rows of some owners. A limit applies to each owner.
    ///
    /// Each then gets a query of its own in a union, which stops early in an index. A window function
    /// would read all rows of the owners, and MariaDB and SQLite have no lateral join. The databases append the
    /// parts of `UNION ALL` as they come, although SQL promises no order; the tests check that.
    pub(crate) fn select_related(&self, select: &Select) -> Result<Statement> {
        let Some(owners) = select.owners.as_deref().filter(|_| select.is_limited()) else {
            return self.select(select);
        };
        let mut part = select.clone();
        let mut writer = self.writer();
        for (at, key) in owners.keys.chunks(owners.path[0].columns.len()).enumerate() {
            part.owners =
                Some(Box::new(Owners { keys: key.to_vec(), path: owners.path.clone(), ..*owners }));
            writer =
                writer.text(if at == 0 { "" } else { " UNION ALL " }).text(self.can.union_part);
            writer =
                self.write_select(writer, &part, self.source(&part, Content::Results)?).text(")");
        }
        Ok(reading(writer.finish(select.rows.shape), select))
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
        let mut previous = None;
        for (at, &Join { continues, relation, outer }) in joins.iter().enumerate() {
            let alias = if at == 0 { "joined".to_owned() } else { format!("joined{}", at + 1) };
            let target = self.builder.scope(relation.target, Some(alias.clone().into()));
            let source = previous.as_ref().filter(|_| continues).unwrap_or(self);
            let on =
                equal(source.columns(relation.columns), target.columns(relation.target_columns));
            let on = target
                .visible(with_deleted)?
                .into_iter()
                .chain(target.in_shard_of(source))
                .fold(on, Expr::and);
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
        // Selects from the table of `scope`, and returns the owner's key and its columns.
        let belong = |scope: &Scope<'_>, query: &mut SelectStatement, columns: &[usize], before| {
            let Some(before) = before else {
                query.and_where(scope.node(&Rows::among(scope.shape, columns, &owners.keys).node)?);
                let key = columns.iter().map(|column| scope.read(*column)).collect();
                return Ok::<_, Error>((key, scope.columns(columns)));
            };
            let on = equal(scope.columns(columns), exposed("owners", KEY, columns.len()));
            query.join_subquery(JoinType::InnerJoin, before, "owners", on);
            let key = exposed("owners", VALUE, owners.path[0].columns.len());
            Ok((key.clone(), key))
        };
        let mut shape = owners.shape;
        let mut entry = owners.path[0].columns;
        let mut before = None;
        for (at, relation) in owners.path.iter().enumerate() {
            if at > 0 || owners.is_joined {
                let scope = self.builder.scope(shape, None);
                let mut part = Query::select();
                part.from(self.builder.table_ref(shape));
                let (owner, _) = belong(&scope, &mut part, entry, before.take())?;
                expose(&mut part, owner, VALUE);
                expose(&mut part, scope.columns(relation.columns), KEY);
                part.and_where_option(scope.visible(at == 0)?);
                before = Some(part);
            }
            shape = relation.target;
            entry = relation.target_columns;
        }
        let (owner, columns) = belong(self, query, entry, before)?;
        query.add_group_by(columns.into_iter().filter(|_| is_grouped));
        Ok(owner)
    }

    /// Returns the value of a sort key in another table. `at` is the position of the key.
    pub(super) fn related_value(
        &self,
        query: &mut SelectStatement,
        (at, sort): (usize, &Sort),
        with_deleted: bool,
    ) -> Result<Expr> {
        let mut relations = sort.path.relations().ok_or_else(|| {
            let most = Path::MAX_STEPS;
            Error::Unsupported(format!("a sort key can follow at most {most} references"))
        })?;
        relations[0] = self.builder.exact(self.shape, relations[0]);
        let alias = |step: usize| format!("step{step}");
        let scopes: Vec<_> = (relations.iter().enumerate())
            .map(|(step, relation)| self.builder.scope(relation.target, Some(alias(step).into())))
            .collect();
        let mut inner = Query::select();
        for (step, (relation, scope)) in relations.iter().zip(&scopes).enumerate() {
            let table = self.builder.table_ref(scope.shape);
            match step.checked_sub(1) {
                None => inner.from_as(table, alias(step)),
                Some(previous) => {
                    let from = scopes[previous].columns(relation.columns);
                    let on = equal(from, scope.columns(relation.target_columns));
                    let on = scope.in_shard_of(&scopes[previous]).into_iter().fold(on, Expr::and);
                    inner.join_as(JoinType::InnerJoin, table, alias(step), on)
                }
            };
            let skips_deleted = sort.path.branches || !with_deleted;
            inner.and_where_option(scope.visible(!skips_deleted)?);
        }
        let own = self.qualified(relations[0].columns);
        let last = &scopes[scopes.len() - 1];
        let key = scopes[0].columns(relations[0].target_columns);
        last.check_order(sort.term)?;
        if sort.path.branches {
            inner.expr(last.term(sort.term)?).and_where(equal(key, own));
            inner.and_where_option(scopes[0].in_shard_of(self));
            return Ok(last.by_number(sort.term, inner.into()));
        }
        // Unlike a subquery, a join keeps the collation of the value.
        expose(&mut inner, key, KEY);
        inner.expr_as(last.ordered(sort.term)?, VALUE);
        let name = format!("sorted{at}");
        let on = equal(own, exposed(&name, KEY, relations[0].columns.len()));
        query.join_subquery(JoinType::LeftJoin, inner, name.clone(), on);
        Ok(Expr::col((name, VALUE)))
    }
}
