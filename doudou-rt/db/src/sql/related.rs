//! Builds the parts of a query that reach other tables: joins, sort keys, and the owners of rows.

use sea_query::{Expr, ExprTrait as _, JoinType, Query, SelectStatement};

use super::scope::Scope;
use super::tree::{Join, Node, Owners, Path, Right, Sort, Term};
use crate::error::{Error, Result};

// The columns of derived tables. Unlike those of a joined table, they cannot make a name in a
// handwritten condition ambiguous.
const KEY: &str = "doudou_key";
const VALUE: &str = "doudou_value";

impl Scope<'_> {
    /// Adds joins, and returns the columns of their rows.
    pub(super) fn join(
        &self,
        query: &mut SelectStatement,
        joins: &[Join],
        with_deleted: bool,
    ) -> Result<Vec<Expr>> {
        let (mut columns, mut previous) = (Vec::new(), None);
        for (at, &Join { continues, relation, outer }) in joins.iter().enumerate() {
            let alias = if at == 0 { "joined".to_owned() } else { format!("joined{}", at + 1) };
            let target = self.builder.scope(relation.target, Some(alias.clone().into()));
            let source = previous.as_ref().filter(|_| continues).unwrap_or(self);
            let on = source.column(relation.column).eq(target.column(relation.target_column));
            let on = target.visible(with_deleted)?.into_iter().fold(on, Expr::and);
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
    ) -> Result<Expr> {
        let is_listed = |scope: &Scope<'_>, column| {
            let keys = owners.keys.iter().cloned().map(Right::Value).collect();
            scope.node(&Node::In(Term::column(column), keys))
        };
        // Selects from the table of `scope`, and returns the owner's key and its column.
        let belong = |scope: &Scope<'_>, query: &mut SelectStatement, column, before| {
            let Some(before) = before else {
                query.and_where(is_listed(scope, column)?);
                return Ok::<_, Error>((scope.read(column), scope.column(column)));
            };
            let on = scope.column(column).eq(Expr::col(("owners", KEY)));
            query.join_subquery(JoinType::InnerJoin, before, "owners", on);
            Ok((Expr::col(("owners", VALUE)), Expr::col(("owners", VALUE))))
        };
        let (mut shape, mut entry, mut before) = (owners.shape, owners.path[0].column, None);
        for (at, relation) in owners.path.iter().enumerate() {
            if at > 0 || owners.is_joined {
                let (scope, mut part) = (self.builder.scope(shape, None), Query::select());
                part.from(self.builder.table_ref(shape));
                let (owner, _) = belong(&scope, &mut part, entry, before.take())?;
                part.expr_as(owner, VALUE).expr_as(scope.column(relation.column), KEY);
                part.and_where_option(scope.visible(at == 0)?);
                before = Some(part);
            }
            (shape, entry) = (relation.target, relation.target_column);
        }
        let (owner, column) = belong(self, query, entry, before)?;
        query.add_group_by(is_grouped.then_some(column));
        Ok(owner)
    }

    /// Returns the value of a sort key in another table. `at` is the position of the key.
    pub(super) fn related_value(
        &self,
        query: &mut SelectStatement,
        (at, sort): (usize, &Sort),
        with_deleted: bool,
    ) -> Result<Expr> {
        let relations = sort.path.relations().ok_or_else(|| {
            let most = Path::MAX_STEPS;
            Error::Unsupported(format!("a sort key can follow at most {most} references"))
        })?;
        let alias = |step: usize| format!("step{step}");
        let scopes: Vec<_> = (relations.iter().enumerate())
            .map(|(step, it)| self.builder.scope(it.target, Some(alias(step).into())))
            .collect();
        let mut inner = Query::select();
        for (step, (relation, scope)) in relations.iter().zip(&scopes).enumerate() {
            let table = self.builder.table_ref(scope.shape);
            match step.checked_sub(1) {
                None => inner.from_as(table, alias(step)),
                Some(previous) => {
                    let from = scopes[previous].column(relation.column);
                    let on = from.eq(scope.column(relation.target_column));
                    inner.join_as(JoinType::InnerJoin, table, alias(step), on)
                }
            };
            let skips_deleted = sort.path.branches || !with_deleted;
            inner.and_where_option(scope.visible(!skips_deleted)?);
        }
        let (own, last) = (self.qualified(relations[0].column), &scopes[scopes.len() - 1]);
        let key = scopes[0].column(relations[0].target_column);
        last.check_order(sort.term)?;
        if sort.path.branches {
            inner.expr(last.term(sort.term)?).and_where(key.eq(own));
            return Ok(last.by_number(sort.term, inner.into()));
        }
        // Unlike a subquery, a join keeps the collation of the value.
        inner.expr_as(key, KEY).expr_as(last.ordered(sort.term)?, VALUE);
        let name = format!("sorted{at}");
        let on = own.eq(Expr::col((name.clone(), KEY)));
        query.join_subquery(JoinType::LeftJoin, inner, name.clone(), on);
        Ok(Expr::col((name, VALUE)))
    }
}
