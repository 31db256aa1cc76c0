//! Builds `SELECT` statements.

use doudou_schema::mysql::model::ForeignKey;
use sea_query::{
    BinOper, Expr, ExprTrait as _, JoinType, Order, Query, QueryStatement, SelectStatement,
};

use super::builder::{Builder, Statement, Writer};
use super::cache::Outline;
use super::tree::{Change, Node, Projection, Rows, Select, Term};
use crate::error::{Error, Result};
use crate::table::Shape;

/// The largest limit or offset that every database accepts.
const UNLIMITED: u64 = i64::MAX.unsigned_abs();

impl Builder {
    pub(crate) fn select(&self, select: &Select) -> Result<Statement> {
        self.cached(Outline::select(self, select, false), || {
            Ok(self.windowed(self.writer(), select, self.source(select, true)?))
        })
    }

    /// Selects a page, with the total of all pages as the last column of each row.
    pub(crate) fn page(&self, select: &Select) -> Result<Statement> {
        self.cached(Outline::select(self, select, true), || {
            let query = self.source(select, true)?.expr(self.total(select)?).take();
            Ok(self.windowed(self.writer(), select, query))
        })
    }

    /// Selects the rows in any of `ranges`, which follow each other in the order of the query.
    pub(crate) fn select_ranges(&self, select: &Select, ranges: Vec<Node>) -> Result<Statement> {
        let within = |range| {
            let mut select = select.clone();
            select.rows.node = select.rows.node.combine(BinOper::And, range);
            select
        };
        if self.can.joins_ranges || ranges.len() < 2 {
            let any = ranges.into_iter().reduce(|all, range| all.combine(BinOper::Or, range));
            return self.select(&within(any.unwrap_or(Node::Constant(false))));
        }
        let parts: Vec<Select> = ranges.into_iter().map(within).collect();
        self.cached(Outline::union(self, &parts), || {
            let mut writer = self.writer();
            for (at, part) in parts.iter().enumerate() {
                writer = writer.text(if at == 0 { "" } else { " UNION ALL " });
                let query = self.source(part, true)?;
                writer = self.write_select(writer.text("SELECT * FROM ("), part, query).text(")");
            }
            Ok(writer.window(window(select)).finish(select.rows.shape))
        })
    }

    pub(crate) fn count(&self, select: &Select) -> Result<Statement> {
        if !select.is_limited() && !select.for_update {
            return Ok(self.windowed(self.writer(), select, self.total(select)?));
        }
        let writer = self.writer().text("SELECT count(*) FROM (");
        let writer = self.write_select(writer, select, self.source(select, false)?);
        Ok(writer.text(") AS counted").finish(select.rows.shape))
    }

    /// Counts the result rows, ignoring limit and offset.
    fn total(&self, select: &Select) -> Result<SelectStatement> {
        let mut query = self.source(select, false)?;
        if select.groups().is_some() {
            query = Query::select().from_subquery(query, "counted").take();
        }
        Ok(query.clear_selects().expr(Expr::cust("count(*)")).take())
    }

    fn windowed(&self, writer: Writer<'_>, select: &Select, query: SelectStatement) -> Statement {
        self.write_select(writer, select, query).finish(select.rows.shape)
    }

    /// Writes a query with the limit and the lock of `select`.
    fn write_select<'a>(
        &self,
        writer: Writer<'a>,
        select: &Select,
        query: SelectStatement,
    ) -> Writer<'a> {
        let lock = if select.for_update && self.can.locks_rows { " FOR UPDATE" } else { "" };
        writer.query(&QueryStatement::Select(query)).window(window(select)).text(lock)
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
            scope.qualifier = Some(table.into());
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
        for term in groups.iter().flatten() {
            query.add_group_by([scope.term(*term)?]);
        }
        if !with_content {
            query.expr(Expr::cust(if groups.is_some() { "count(*)" } else { "1" }));
            return Ok(query);
        }
        if let Projection::Terms(terms) = &select.projection {
            for &term in terms {
                query.expr(match term {
                    Term { column, function: None } if groups.is_none() => scope.column(column),
                    _ => scope.term(term)?,
                });
            }
        } else {
            query.exprs(scope.columns().chain(related));
        }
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
            if !sort.breaks_ties {
                scope.check_order(sort.term)?;
            }
            let direction = if sort.descending { Order::Desc } else { Order::Asc };
            query.order_by_expr(scope.sorted(sort.term, groups.is_some())?, direction);
        }
        Ok(query)
    }

    /// Locks rows, and selects the different values that a change would give a column in them.
    pub(crate) fn preview(&self, rows: &Rows, column: usize, change: Change) -> Result<Statement> {
        let scope = self.scope(rows.shape, None);
        let mut query = Query::select();
        query.distinct().expr(scope.change(column, change)?).from(self.table(rows.shape));
        query.and_where_option(scope.filter(rows)?);
        let select =
            Select { for_update: true, ..Select::new(Rows::new(rows.shape, Node::Absent)) };
        Ok(self.windowed(self.writer(), &select, query))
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
        let mut query = Query::select();
        query.expr(Expr::cust("1")).from(self.table(child)).limit(1);
        query.and_where(Expr::tuple(columns(&key.columns)).in_subquery(referenced));
        Ok(self.writer().query(&QueryStatement::Select(query)).finish(child))
    }
}

/// Returns the arguments of `LIMIT` and `OFFSET`.
pub(super) fn window(select: &Select) -> [Option<u64>; 2] {
    let limit = Ord::min(select.limit.unwrap_or(UNLIMITED), UNLIMITED);
    let offset = Ord::min(select.offset, UNLIMITED);
    [select.is_limited().then_some(limit), (offset > 0).then_some(offset)]
}
