//! Builds whole statements.
//!
//! SQLite gets MySQL's backticks too: it reads an unknown name in double quotes as a text, which
//! would hide a missing column.

use doudou_ddl::model::{ColumnType, ForeignKey};
use doudou_ddl::sql::identifier;
use sea_query::{
    Expr, ExprTrait as _, JoinType, MysqlQueryBuilder, Order, Query, QueryStatementWriter,
    SelectStatement,
};
use sqlx::SqlStr;

use super::dialect::{Dialect, Statement};
use super::encode::Purpose;
use super::tree::{Change, Changes, Projection, Rows, Select};
use crate::error::{Error, Result};
use crate::table::Shape;
use crate::value::Bound;

/// The largest limit or offset that every database accepts.
const UNLIMITED: u64 = i64::MAX.unsigned_abs();

fn build(shape: &'static Shape, query: &impl QueryStatementWriter) -> Statement {
    let (text, values) = query.build(MysqlQueryBuilder);
    Statement::new(shape, text, values.0)
}

impl Statement {
    /// Makes an insert or update return the whole row.
    pub(crate) fn returning(self, shape: &'static Shape) -> Self {
        let columns: Vec<String> =
            shape.columns().iter().map(|column| identifier(&column.name)).collect();
        Self::new(
            shape,
            format!("{} RETURNING {}", self.text.as_str(), columns.join(", ")),
            self.values,
        )
    }
}

impl Dialect {
    pub(crate) fn raw(&self, sql: &'static str, arguments: &[Bound]) -> Result<Statement> {
        Ok(Statement {
            text: SqlStr::from_static(sql),
            values: self.arguments(sql, arguments)?,
            shape: None,
        })
    }

    /// Selects a row by its key. The text is built once per table.
    pub(crate) fn get(&self, shape: &'static Shape, key: Vec<Bound>) -> Result<Statement> {
        let columns = || shape.key().iter().map(|column| &shape.columns()[*column]);
        if let Some((_, text)) = shape.get.get().filter(|(prefix, _)| *prefix == self.prefix) {
            let values = key.iter().zip(columns());
            let values =
                values.map(|(value, column)| self.encode(value, Some(column), Purpose::Compare));
            let values = values.collect::<Result<_>>()?;
            return Ok(Statement { text: SqlStr::from_static(text), values, shape: Some(shape) });
        }
        let statement = self.select(&Select::new(Rows::by(shape, shape.key(), key)))?;
        // The text for a decimal depends on the database and on the value.
        if !columns().any(|column| matches!(column.ty, ColumnType::Decimal { .. })) {
            shape.get.get_or_init(|| (self.prefix.clone(), statement.text.as_str().to_owned()));
        }
        Ok(statement)
    }

    pub(crate) fn select(&self, select: &Select) -> Result<Statement> {
        Ok(build(select.rows.shape, &self.windowed(select, true)?))
    }

    /// Selects a page, with the total of all pages as the last column of each row.
    pub(crate) fn page(&self, select: &Select) -> Result<Statement> {
        let total = self.total(select)?;
        Ok(build(select.rows.shape, self.windowed(select, true)?.expr(total)))
    }

    pub(crate) fn count(&self, select: &Select) -> Result<Statement> {
        let query = match (select.limit, select.offset) {
            (None, 0) if !select.for_update => self.total(select)?,
            _ => count_of(self.windowed(select, false)?),
        };
        Ok(build(select.rows.shape, &query))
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
        if select.limit.is_some() || select.offset > 0 {
            query.limit(Ord::min(select.limit.unwrap_or(UNLIMITED), UNLIMITED));
        }
        if select.offset > 0 {
            query.offset(Ord::min(select.offset, UNLIMITED));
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

    /// Inserts rows that all set the same columns in the same way. `rows` must not be empty.
    pub(crate) fn insert(&self, shape: &'static Shape, rows: &[Changes]) -> Result<Statement> {
        let scope = self.scope(shape, None);
        let first = &rows[0].0;
        let name = |column: usize| shape.columns()[column].name.as_str();
        if let Some((column, _)) = first.iter().find(|(_, change)| matches!(change, Change::By(..)))
        {
            let name = name(*column);
            return Err(Error::Unsupported(format!(
                "a new row has no `{name}` to increase or decrease; use `set`"
            )));
        }
        if first.is_empty() {
            let values = if self.is_sqlite() { "DEFAULT VALUES" } else { "VALUES ()" };
            let table = identifier(&self.table(shape).to_string());
            return Ok(Statement::new(shape, format!("INSERT INTO {table} {values}"), Vec::new()));
        }
        let exprs = first.iter().map(|(column, change)| scope.change(*column, change));
        let (mut text, values) = Query::insert()
            .into_table(self.table(shape))
            .columns(first.iter().map(|(column, _)| name(*column)))
            .values(exprs.collect::<Result<Vec<_>>>()?)
            .map_err(|error| Error::Other(error.into()))?
            .build(MysqlQueryBuilder);
        // Further rows repeat the placeholders of the first, which is cheaper than building them.
        let placeholders = text.rfind(" (").unwrap_or_default()..text.len();
        let mut values = values.0;
        values.reserve(values.len() * (rows.len() - 1));
        for row in &rows[1..] {
            text.push(',');
            text.extend_from_within(placeholders.clone());
            for (column, change) in &row.0 {
                if let Expr::Value(value) = scope.change(*column, change)? {
                    values.push(value);
                }
            }
        }
        Ok(Statement::new(shape, text, values))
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

fn count_of(query: SelectStatement) -> SelectStatement {
    Query::select().expr(Expr::cust("count(*)")).from_subquery(query, "counted").take()
}
