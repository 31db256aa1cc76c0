//! Builds whole statements.
//!
//! SQLite gets MySQL's backticks too: it reads an unknown name in double quotes as a text, which
//! would hide a missing column.

use doudou_ddl::model::ForeignKey;
use sea_query::{
    Expr, ExprTrait as _, JoinType, MysqlQueryBuilder, Order, Query, QueryStatementWriter,
    SelectStatement,
};
use sqlx::SqlStr;

use super::dialect::{Dialect, Statement};
use super::tree::{Change, Changes, Projection, Rows, Select};
use crate::error::{Error, Result};
use crate::table::{Kind, Shape};
use crate::value::Bound;

/// The largest limit or offset that every database accepts.
const UNLIMITED: u64 = i64::MAX.unsigned_abs();

pub(super) const RETURNING: &str = " RETURNING ";

pub(super) fn build(shape: &'static Shape, query: &impl QueryStatementWriter) -> Statement {
    let (text, values) = query.build(MysqlQueryBuilder);
    Statement::new(shape, text, values.0)
}

impl Statement {
    /// Makes an insert or update return the whole row.
    pub(crate) fn returning(self, shape: &'static Shape) -> Self {
        let text = [self.text.as_str(), RETURNING, shape.statements.columns].concat();
        Self::new(shape, text, self.values)
    }
}

impl Dialect {
    pub(crate) fn raw(&self, sql: &'static str, arguments: &[Bound]) -> Result<Statement> {
        Ok(Statement {
            text: SqlStr::from_static(sql),
            values: self.arguments(sql, arguments)?,
            shape: None,
            conflict: None,
        })
    }

    /// Selects a row by its key.
    pub(crate) fn get(&self, shape: &'static Shape, key: Vec<Bound>) -> Result<Statement> {
        self.by_key(shape, Kind::Get, None, &key)
            .unwrap_or_else(|| self.select(&Select::new(Rows::by(shape, shape.key(), key))))
    }

    pub(crate) fn select(&self, select: &Select) -> Result<Statement> {
        self.cached(select, false, || Ok(self.build_select(select, &self.windowed(select, true)?)))
    }

    /// Selects a page, with the total of all pages as the last column of each row.
    pub(crate) fn page(&self, select: &Select) -> Result<Statement> {
        self.cached(select, true, || {
            let total = self.total(select)?;
            Ok(self.build_select(select, self.windowed(select, true)?.expr(total)))
        })
    }

    fn build_select(&self, select: &Select, query: &SelectStatement) -> Statement {
        const LIMIT: &str = " LIMIT ?";
        let (mut text, values) = query.build(MysqlQueryBuilder);
        // SQLite compiles a statement again at each run if its limit is a bare parameter.
        if self.is_sqlite()
            && select.is_limited()
            && let Some(at) = text.rfind(LIMIT)
        {
            text.insert_str(at + LIMIT.len(), " + 0");
        }
        Statement::new(select.rows.shape, text, values.0)
    }

    pub(crate) fn count(&self, select: &Select) -> Result<Statement> {
        let query = match (select.limit, select.offset) {
            (None, 0) if !select.for_update => self.total(select)?,
            _ => count_of(self.windowed(select, false)?),
        };
        Ok(self.build_select(select, &query))
    }

    /// Counts the result rows, ignoring limit and offset.
    fn total(&self, select: &Select) -> Result<SelectStatement> {
        let mut query = self.source(select, false)?;
        if select.groups().is_some() {
            return Ok(count_of(query));
        }
        query.clear_selects().expr(Expr::cust("count(*)"));
        Ok(query)
    }

    fn windowed(&self, select: &Select, with_content: bool) -> Result<SelectStatement> {
        let mut query = self.source(select, with_content)?;
        let [limit, offset] = window(select);
        if let Some(limit) = limit {
            query.limit(limit);
        }
        if let Some(offset) = offset {
            query.offset(offset);
        }
        // A transaction on SQLite holds the write lock from its start.
        if select.for_update && !self.is_sqlite() {
            query.lock_exclusive();
        }
        Ok(query)
    }

    /// Builds a query without its limit. Columns and order are added only `with_content`.
    fn source(&self, select: &Select, with_content: bool) -> Result<SelectStatement> {
        let (shape, table) = (select.rows.shape, self.table(select.rows.shape));
        let mut query = Query::select();
        query.from(table.clone());
        let mut scope = self.scope(shape, None);
        let mut related = Vec::new();
        if let Projection::Joined { relation, .. } | Projection::Child(relation) =
            &select.projection
        {
            scope.qualifier = Some(table);
            let target = self.scope(relation.target, Some("joined".into()));
            let mut on = scope.column(relation.column).eq(target.column(relation.target_column));
            let mut kind = JoinType::InnerJoin;
            if let Projection::Joined { outer, .. } = select.projection {
                kind = if outer { JoinType::LeftJoin } else { kind };
                on = target
                    .not_deleted()
                    .filter(|_| !select.rows.with_deleted)
                    .into_iter()
                    .fold(on, Expr::and);
                related.extend(target.columns());
            } else {
                related.push(target.column(relation.target_column));
            }
            query.join_as(kind, self.table(relation.target), "joined", on);
        }
        query.and_where_option(scope.filter(&select.rows)?);
        let groups = select.groups();
        query.add_group_by(groups.iter().flatten().map(|term| scope.term(*term)));
        if !with_content {
            query.expr(Expr::cust(if groups.is_some() { "count(*)" } else { "1" }));
            return Ok(query);
        }
        match &select.projection {
            Projection::Terms(terms) => query.exprs(terms.iter().map(|term| scope.term(*term))),
            Projection::Row => query.expr(Expr::cust(shape.statements.columns)),
            _ => query.exprs(scope.columns().chain(related)),
        };
        for sort in &select.sorts {
            let fits = match &groups {
                Some(groups) => sort.term.is_aggregate() || groups.contains(&sort.term),
                None => !sort.term.is_aggregate(),
            };
            if !fits {
                let message = "a query sorts by aggregates and selected columns if it selects an \
                               aggregate, and by columns only if it does not";
                return Err(Error::Unsupported(message.to_owned()));
            }
            let direction = if sort.descending { Order::Desc } else { Order::Asc };
            query.order_by_expr(scope.ordered(sort.term), direction);
        }
        Ok(query)
    }

    /// Updates rows. `changes` must not be empty.
    pub(crate) fn update(&self, rows: &Rows, changes: &Changes) -> Result<Statement> {
        let scope = self.scope(rows.shape, None);
        let mut query = Query::update();
        query.table(self.table(rows.shape)).and_where_option(scope.filter(rows)?);
        for (position, column) in rows.shape.columns().iter().enumerate() {
            // SQLite has no `ON UPDATE CURRENT_TIMESTAMP`.
            let touched = (self.is_sqlite() && column.on_update.is_some()).then_some(&Change::Now);
            if let Some(change) = changes.get(position).or(touched) {
                query.value(column.name.as_str(), scope.change(position, change)?);
            }
        }
        Ok(build(rows.shape, &query))
    }

    pub(crate) fn delete(&self, rows: &Rows) -> Result<Statement> {
        let filter = self.scope(rows.shape, None).filter(rows)?;
        Ok(build(
            rows.shape,
            Query::delete().from_table(self.table(rows.shape)).and_where_option(filter),
        ))
    }

    /// Selects one row of `child` that refers to any of `parents` through `key`.
    pub(crate) fn referrer(
        &self,
        child: &'static Shape,
        key: &'static ForeignKey,
        parents: &Rows,
    ) -> Result<Statement> {
        let columns = |names: &'static [String]| names.iter().map(|name| Expr::col(name.as_str()));
        let mut referenced = Query::select();
        referenced.exprs(columns(&key.references)).from(self.table(parents.shape));
        referenced.and_where_option(self.scope(parents.shape, None).filter(parents)?);
        let refers = Expr::tuple(columns(&key.columns)).in_subquery(referenced);
        Ok(build(
            child,
            Query::select()
                .expr(Expr::cust("1"))
                .from(self.table(child))
                .and_where(refers)
                .limit(1),
        ))
    }
}

/// Returns the arguments of `LIMIT` and `OFFSET`.
pub(super) fn window(select: &Select) -> [Option<u64>; 2] {
    let limit = Ord::min(select.limit.unwrap_or(UNLIMITED), UNLIMITED);
    let offset = Ord::min(select.offset, UNLIMITED);
    [select.is_limited().then_some(limit), (offset > 0).then_some(offset)]
}

fn count_of(query: SelectStatement) -> SelectStatement {
    Query::select().expr(Expr::cust("count(*)")).from_subquery(query, "counted").take()
}
