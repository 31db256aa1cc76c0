//! Builds `SELECT` statements.

use doudou_model::declared::{ForeignKey, Index, IndexKey, IndexPart, Nulls};
use sea_query::{BinOper, Expr, ExprTrait as _, LockType, Query, QueryStatement, SelectStatement};

use super::builder::{Builder, Effect, Lock, Reads, Statement, Writer};
use super::cache::Outline;
use super::dialect::fill;
use super::folded::sort_name;
use super::formula::formula_name;
use super::omission::check_joins;
use super::scope::Scope;
use super::tree::{Change, Function, Node, Projection, Right, Rows, Select, Sort, Term};
use crate::error::{Error, Result};
use crate::table::Shape;
use crate::value::Bound;

/// The largest limit or offset that every database accepts.
const UNLIMITED: u64 = i64::MAX.unsigned_abs();

/// The columns of a query that is being built.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Content {
    /// No particular columns, since the rows are only counted.
    None,
    /// The columns of the projection, in the form that the driver reads.
    Results,
    /// The one value of a subquery, named `k`.
    Operand,
    /// The subquery of [`Builder::folded`]: unconverted columns, and the sort keys.
    Listed,
}

/// The arguments of `LIMIT` and `OFFSET`. There is no offset without a limit.
#[derive(Clone, Copy)]
pub(super) struct Window {
    pub(super) limit: Option<u64>,
    pub(super) offset: Option<u64>,
}

impl Builder {
    pub(crate) fn select(&self, select: &Select) -> Result<Statement> {
        self.cached(Outline::select(self, select), || {
            Ok(self.windowed(self.writer(), select, self.source(select, Content::Results)?))
        })
        .map(|statement| reading(statement, select))
    }

    /// Selects a slice of a table without a key. Within a snapshot, no two slices overlap.
    pub(crate) fn select_slice(&self, select: &Select) -> Result<Statement> {
        let shape = select.rows.shape;
        let writer =
            self.writer().query(&QueryStatement::Select(self.source(select, Content::Results)?));
        let writer = writer.text(" ORDER BY ").text(&self.dialect.row_order(shape.table()));
        Ok(reading(writer.window(window(select)).finish(shape), select))
    }

    /// Selects a page, with the total of all pages as the last column of each row.
    pub(crate) fn page(&self, select: &Select) -> Result<Statement> {
        self.cached(Outline::page(self, select), || {
            let query = self.source(select, Content::Results)?.expr(self.total(select)?).take();
            Ok(self.windowed(self.writer(), select, query))
        })
        .map(|statement| {
            let mut statement = reading(statement, select);
            // The total is a subquery.
            statement.reads.is_plain = true;
            statement
        })
    }

    /// Selects the rows in any of `ranges`, which follow each other in the order of the query.
    pub(crate) fn select_ranges(
        &self,
        select: &Select,
        mut ranges: Vec<Node>,
    ) -> Result<Statement> {
        // Each part of a union would compute the formulas again.
        let is_one_scan = self.can.joins_ranges || !select.formulas.is_empty();
        // An index that has `NULL` at its other end can still serve each of the two parts.
        if let ([Node::Absent], Some(&first)) = (&ranges[..], select.sorts.first())
            && self.moves_null(select, &first)
            && !is_one_scan
        {
            let is_null_first = first.has_null_first();
            ranges = vec![
                Node::IsNull(first.term, is_null_first),
                Node::IsNull(first.term, !is_null_first),
            ];
        }

        let within = |mut range: Node| {
            let mut select = select.clone();
            self.avoid_sorting_nulls(&mut select, &mut range);
            select.rows.node = select.rows.node.combine(BinOper::And, range);
            select
        };
        if is_one_scan || ranges.len() < 2 {
            let any = ranges.into_iter().reduce(|all, range| all.combine(BinOper::Or, range));
            return self.select(&within(any.unwrap_or(Node::Constant(false))));
        }
        let parts: Vec<Select> = ranges.into_iter().map(within).collect();
        self.cached(Outline::union(self, &parts), || self.union_of_parts(select, &parts))
            .map(|statement| reading(statement, select))
    }

    /// Keeps the server from sorting all rows of a range in which a sort key is `NULL`.
    fn avoid_sorting_nulls(&self, select: &mut Select, range: &mut Node) {
        let is_null = |sort: &Sort| {
            sort.path.is_empty()
                && (range.requires_null(sort.term) || select.rows.node.requires_null(sort.term))
        };
        let Some(at) = select.sorts.iter().position(is_null) else { return };
        let (term, Some(next)) = (select.sorts[at].term, select.sorts.get(at + 1)) else { return };

        let shape = select.rows.shape;
        let has_both = |index: &Index| {
            let columns: Vec<_> = index.columns().map(|name| shape.position(name)).collect();
            columns.array_windows().any(|pair| *pair == [Some(term.column), Some(next.term.column)])
        };
        if self.can.sorts_found_nulls && !select.rows.node.requires_null(term) {
            // This alternative is never true, but makes the server read the index in its order.
            let never = Node::Compare(term, BinOper::SmallerThan, Right::Value(Bound::Null));
            *range = range.clone().combine(BinOper::Or, never);
        } else if self.can.sorts_found_nulls
            || !self.can.indexes_have_key && !shape.indexes().any(has_both)
        {
            select.sorts.remove(at);
        }
    }

    /// Joins queries with `UNION ALL`, and gives the whole the limit and offset of `select`.
    fn union_of_parts(&self, select: &Select, parts: &[Select]) -> Result<Statement> {
        let mut writer = self.writer();
        for (at, part) in parts.iter().enumerate() {
            if at > 0 {
                writer = writer.text(" UNION ALL ");
            }
            let query = self.source(part, Content::Results)?;
            writer = self.write_select(writer.text("SELECT * FROM ("), part, query);
            writer = writer.text(") AS part");
        }
        Ok(writer.window(window(select)).finish(select.rows.shape))
    }

    pub(crate) fn count(&self, select: &Select) -> Result<Statement> {
        self.cached(Outline::count(self, select), || {
            if !select.is_limited() && !select.for_update {
                return Ok(self.windowed(self.writer(), select, self.total(select)?));
            }
            let writer = self.writer().text("SELECT count(*) FROM (");
            let writer = self.write_select(writer, select, self.source(select, Content::None)?);
            Ok(writer.text(") AS counted").finish(select.rows.shape))
        })
        .map(|statement| reading(statement, select))
    }

    /// Adds a sort key of a query, with `NULL` in its place.
    pub(super) fn add_sort(
        &self,
        query: &mut SelectStatement,
        scope: &Scope<'_>,
        value: Expr,
        select: &Select,
        sort: &Sort,
    ) -> Result<()> {
        let moves_null = self.moves_null(select, sort);
        if moves_null && self.can.sorts_null_first {
            // A server may not see that the test follows from the groups.
            let is_group = select.groups().is_some() && !sort.term.is_aggregate();
            let test = if is_group {
                fill("min(? IS NULL)", scope.term(sort.term)?)
            } else {
                fill("(?) IS NULL", value.clone())
            };
            self.dialect.sort(query, test, sort.has_null_first(), false);
        }
        self.dialect.sort(query, value, sort.descending, moves_null && !self.can.sorts_null_first);
        Ok(())
    }

    /// Returns whether a sort key must say where `NULL` belongs. That keeps an index from serving
    /// the order, unless it declares the same place.
    fn moves_null(&self, select: &Select, sort: &Sort) -> bool {
        if sort.has_null_least() == self.can.sorts_null_first {
            return false;
        }
        if !sort.path.is_empty() {
            return true;
        }
        let term = sort.term;
        if !select.is_nullable(term.column) || term.function == Some(Function::Count) {
            return false;
        }
        if !select.rows.node.settles_null(term) {
            return true;
        }
        // The place of `NULL` can't change the result now, but it must match that of an index.
        sort.has_null_least() && is_indexed_with_null_least(select.rows.shape, term.column)
    }

    /// Counts the result rows, ignoring limit and offset.
    fn total(&self, select: &Select) -> Result<SelectStatement> {
        let mut query = self.source(select, Content::None)?;
        if select.groups().is_some() {
            query = Query::select().from_subquery(query, "counted").take();
        }
        Ok(query.clear_selects().expr(Expr::cust("count(*)")).take())
    }

    fn windowed(&self, writer: Writer<'_>, select: &Select, query: SelectStatement) -> Statement {
        self.write_select(writer, select, query).finish(select.rows.shape)
    }

    /// Writes a query with the limit and the lock of `select`.
    pub(super) fn write_select<'a>(
        &self,
        writer: Writer<'a>,
        select: &Select,
        query: SelectStatement,
    ) -> Writer<'a> {
        let writer = writer.query(&QueryStatement::Select(query)).window(window(select));
        if select.for_share {
            return writer.text(" LOCK IN SHARE MODE");
        }
        if !select.for_update || !self.can.locks_rows || self.locks_apart(select) {
            return writer;
        }
        let is_weak = select.keeps_keys && self.can.has_weak_locks;
        let mut writer = writer.text(if is_weak { " FOR NO KEY UPDATE" } else { " FOR UPDATE" });
        if !self.can.locks_any_query && has_outer_join(select) {
            writer = writer.text(" OF ").text(&self.dialect.quote(&self.table(select.rows.shape)));
        }
        writer.text(if select.skips_locked { " SKIP LOCKED" } else { "" })
    }

    /// Returns whether the rows of a query must be locked by a subquery.
    fn locks_apart(&self, select: &Select) -> bool {
        select.for_update && !self.can.locks_any_query && select.groups().is_some()
    }

    /// Returns a query without columns on the matching rows. A subquery takes the `lock`.
    fn matching(
        &self,
        scope: &Scope<'_>,
        rows: &Rows,
        lock: Option<LockType>,
    ) -> Result<SelectStatement> {
        let mut query = Query::select();
        query.from(self.table_ref(rows.shape)).and_where_option(scope.filter(rows)?);
        if let Some(lock) = lock {
            query.expr(Expr::cust("*")).lock(lock);
            query = Query::select().from_subquery(query, self.table(rows.shape)).take();
        }
        Ok(query)
    }

    /// Moves the formulas that form the groups into a subquery. A server would not recognise them in
    /// the result, where their arguments have other placeholders.
    fn name_groups(
        &self,
        mut query: SelectStatement,
        scope: &mut Scope<'_>,
        select: &Select,
    ) -> SelectStatement {
        let width = scope.shape.columns().len();
        let groups = select.groups().unwrap_or_default();
        let is_group = |at: &usize| groups.contains(&Term::column(width + at));
        let named: Vec<_> = (0..select.formulas.len()).filter(is_group).collect();
        if named.is_empty() {
            return query;
        }
        query.exprs((0..width).map(|column| scope.column(column)));
        for at in named {
            let value = std::mem::replace(&mut scope.computed[at], Expr::col(formula_name(at)));
            query.expr_as(value, formula_name(at));
        }
        if select.for_update && self.can.locks_rows {
            query.lock(LockType::Update);
        }
        Query::select().from_subquery(query, self.table(scope.shape)).take()
    }

    /// Fails if the parts of a query do not fit together, or need another database.
    fn check_query(&self, select: &Select) -> Result<()> {
        if select.skips_locked && !self.can.skips_locked {
            let name = self.can.name;
            return Err(Error::Unsupported(format!(
                "this version of {name} has no `SKIP LOCKED`; upgrade it, or use `for_update`"
            )));
        }
        if select.skips_locked && select.groups().is_some() {
            let message =
                "`skip_locked` selects rows, not groups; remove the aggregate or `distinct`";
            return Err(Error::Unsupported(message.into()));
        }
        if select.having.is_some() && select.groups().is_none() {
            let message =
                "`having` and `distinct` need `select`, which names the columns of the groups";
            return Err(Error::Unsupported(message.into()));
        }
        Ok(())
    }

    /// Builds a query without its limit.
    pub(super) fn source(&self, select: &Select, content: Content) -> Result<SelectStatement> {
        self.check_query(select)?;

        let shape = select.rows.shape;
        let table = self.table(shape);
        let joins = match &select.projection {
            Projection::Joined(joins) => &joins[..],
            _ => &[],
        };
        check_joins(&select.rows, joins)?;
        let qualifier = if joins.is_empty() { None } else { Some(table.clone().into()) };
        let mut scope = self.scope(shape, qualifier).computing(&select.formulas)?;
        let lock = if self.locks_apart(select) { Some(LockType::Update) } else { None };
        let mut query = self.matching(&scope, &select.rows, lock)?;
        // The columns of joined rows and the owner's key follow those of the projection.
        let mut last_columns = scope.join(&mut query, joins, select.rows.with_deleted)?;

        let groups = select.groups();
        let is_grouped = groups.is_some();
        query = self.name_groups(query, &mut scope, select);
        for term in groups.iter().flatten() {
            query.add_group_by([scope.term(*term)?]);
        }
        if let Some(owners) = &select.owners {
            last_columns.extend(scope.restrict_to(&mut query, owners, is_grouped)?);
        }
        // `distinct` makes groups without a condition on them.
        if let Some(having) = select.having.as_deref()
            && !matches!(having, Node::Absent)
        {
            query.and_having(scope.having(having)?);
        }

        if content == Content::None {
            query.expr(Expr::cust(if is_grouped { "count(*)" } else { "1" }));
            return Ok(query);
        }
        add_projection(&mut query, &scope, select, content, is_grouped)?;
        query.exprs(last_columns);

        // The order of a subquery matters only for its limit.
        if content == Content::Operand && !select.is_limited() {
            return Ok(query);
        }
        // A bare name would mean the converted value in the result.
        if content == Content::Operand || scope.layout.forms.iter().any(|form| form.read.is_some())
        {
            scope.qualifier = Some(table.into());
        }
        self.add_sorts(&mut query, &scope, select, content, groups.as_deref())?;
        Ok(query)
    }

    /// Checks and adds all sort keys of a query.
    fn add_sorts(
        &self,
        query: &mut SelectStatement,
        scope: &Scope<'_>,
        select: &Select,
        content: Content,
        groups: Option<&[Term]>,
    ) -> Result<()> {
        for (at, sort) in select.sorts.iter().enumerate() {
            check_sort(sort, groups)?;
            let mut value = if sort.path.is_empty() {
                if !sort.breaks_ties {
                    scope.check_order(sort.term)?;
                }
                scope.sorted(sort.term, groups.is_some())?
            } else {
                scope.related_value(query, at, sort, select.rows.with_deleted)?
            };
            if content == Content::Listed {
                // The query around this one sorts by the same values.
                query.expr_as(value, sort_name(at));
                value = Expr::col(sort_name(at));
            }
            self.add_sort(query, scope, value, select, sort)?;
        }
        Ok(())
    }

    /// Locks rows, and selects the different values that a change would give a column in them.
    pub(crate) fn preview(&self, rows: &Rows, column: usize, change: Change) -> Result<Statement> {
        let scope = self.scope(rows.shape, None);
        // If a query with `DISTINCT` can't take the lock, a subquery takes it.
        let locks_itself = self.can.locks_any_query;
        let subquery_lock = if locks_itself { None } else { Some(LockType::NoKeyUpdate) };
        let query = self
            .matching(&scope, rows, subquery_lock)?
            .distinct()
            .expr(scope.change(column, change)?)
            .take();
        let select =
            Select { for_update: locks_itself, ..Select::new(Rows::new(rows.shape, Node::Absent)) };
        Ok(self.windowed(self.writer(), &select, query))
    }

    /// Selects the value that a change would give a column in a new row.
    pub(crate) fn preview_new(
        &self,
        shape: &'static Shape,
        column: usize,
        change: Change,
    ) -> Result<Statement> {
        let query = Query::select().expr(self.scope(shape, None).change(column, change)?).take();
        Ok(self.writer().query(&QueryStatement::Select(query)).finish(shape))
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
        referenced.exprs(columns(&key.references)).from(self.table_ref(parents.shape));
        referenced.and_where_option(self.scope(parents.shape, None).filter(parents)?);
        let mut query = Query::select();
        query.expr(Expr::cust("1")).from(self.table_ref(child)).limit(1);
        query.and_where(Expr::tuple(columns(&key.columns)).in_subquery(referenced));
        Ok(self.writer().query(&QueryStatement::Select(query)).finish(child))
    }
}

/// Adds the columns of a query's projection, in the form that `content` needs.
fn add_projection(
    query: &mut SelectStatement,
    scope: &Scope<'_>,
    select: &Select,
    content: Content,
    is_grouped: bool,
) -> Result<()> {
    match (content, &select.projection) {
        (Content::Listed, _) => {
            query.exprs(select.plain_columns().into_iter().flatten().map(|at| scope.column(at)));
        }
        (Content::Operand, Projection::Terms(terms)) => {
            query.expr_as(scope.operand(terms[0], is_grouped)?, "k");
        }
        (_, Projection::Terms(terms)) => {
            for &term in terms {
                query.expr(match term.function {
                    None if !is_grouped => scope.output(term.column),
                    None | Some(Function::Min | Function::Max) => scope.grouped_output(term)?,
                    _ => scope.term(term)?,
                });
            }
        }
        (_, Projection::Numbered(nodes)) => {
            let numbers = (0_i64..).map(|number| Ok(Expr::Constant(number.into())));
            query.exprs(scope.row()).expr(scope.cases(nodes.iter().zip(numbers), None)?);
        }
        (_, Projection::Extended) => {
            query.exprs((0..scope.layout.columns.len()).map(|column| scope.output(column)));
        }
        (_, Projection::Row | Projection::Joined(_)) => {
            query.exprs(scope.row());
        }
    }
    Ok(())
}

/// Whether an index declares that `NULL` is the least value of a column.
fn is_indexed_with_null_least(shape: &Shape, column: usize) -> bool {
    let has_null_least = |part: &IndexPart| {
        let least = if part.descending { Nulls::Last } else { Nulls::First };
        matches!(&part.key, IndexKey::Column(name) if shape.position(name) == Some(column))
            && part.nulls == Some(least)
    };
    shape.indexes().any(|index| index.parts.iter().any(has_null_least))
}

/// Whether a query may have an outer join, for its result or for a sort key in another table.
fn has_outer_join(select: &Select) -> bool {
    if select.sorts.iter().any(|sort| !sort.path.is_empty()) {
        return true;
    }
    matches!(&select.projection, Projection::Joined(joins) if joins.iter().any(|join| join.outer))
}

/// Fails if a sort key doesn't fit the groups of its query, or its lack of groups.
fn check_sort(sort: &Sort, groups: Option<&[Term]>) -> Result<()> {
    let message = match groups {
        Some(groups)
            if !sort.path.is_empty()
                || !sort.term.is_aggregate() && !groups.contains(&sort.term) =>
        {
            "a query with groups sorts by its aggregates and selected columns only"
        }
        None if sort.path.branches && !sort.term.is_aggregate() => {
            "`of_children` needs an aggregate such as `count()` or `max()`"
        }
        None if sort.term.is_aggregate() && !sort.path.branches => {
            "a query without groups sorts by columns only; select an aggregate, or use \
             `of_children`"
        }
        _ => return Ok(()),
    };
    Err(Error::Unsupported(message.into()))
}

/// Marks a query's statement as one that only reads, and notes how it does that.
pub(super) fn reading(statement: Statement, select: &Select) -> Statement {
    let lock = if select.for_update && !select.keeps_keys {
        Lock::ForUpdate
    } else if select.for_update || select.for_share {
        Lock::Other
    } else {
        Lock::None
    };
    // The lock of a query doesn't extend to its subqueries.
    let is_plain = lock == Lock::None || select.has_subquery();
    let may_call = select.may_call();
    let effect = if select.for_update || may_call { Effect::Locking } else { Effect::None };
    Statement { effect, reads: Reads { is_plain, lock, may_call }, ..statement }
}

/// Returns the arguments of `LIMIT` and `OFFSET`.
pub(super) fn window(select: &Select) -> Window {
    let limit = Ord::min(select.limit.unwrap_or(UNLIMITED), UNLIMITED);
    let offset = Ord::min(select.offset, UNLIMITED);
    Window {
        limit: if select.is_limited() { Some(limit) } else { None },
        offset: if offset > 0 { Some(offset) } else { None },
    }
}
