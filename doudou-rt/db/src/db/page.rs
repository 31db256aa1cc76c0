//! Offset pagination and cursor (keyset) pagination.

use super::cursor::{SortValue, read_cursor, write_cursor};
use super::handle::Db;
use super::operation::Operation;
use super::read::Build;
use super::tenancy::{Tenancy, admit};
use crate::error::{Error, Result};
use crate::query::IntoQuery;
use crate::sql::tree::{Node, Projection, Select};
use crate::table::Keyed;
use crate::value::{Bound, Fetched, Read as _};

/// The result of [`Db::page`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Page<T> {
    /// The rows of this page.
    pub items: Vec<T>,
    /// The number of rows on all pages.
    pub total: u64,
    /// Whether a non-empty page follows.
    pub has_next: bool,
}

/// The result of [`Db::page_after`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Slice<T> {
    /// The rows of this page.
    pub items: Vec<T>,
    /// The URL-safe cursor of the next page, if there is one. It reveals the last row's sort keys.
    pub next: Option<String>,
}

impl<S: Tenancy> Db<S> {
    /// Returns the page `number`, counted from 1 (offset pagination). One statement reads both the
    /// rows and the total.
    ///
    /// A number or size of 0 is [`Error::Invalid`]. A page past the end is empty.
    ///
    /// The query may have a `join`, a `select` or aggregates. A `limit` or an `offset` is
    /// [`Error::Unsupported`]. The filter's arguments are bound twice, so they count double towards
    /// the database's limit.
    ///
    /// Neither this method nor `page_after` takes raw SQL. For raw SQL, bind `LIMIT ? OFFSET ?`
    /// yourself, and count with a second query.
    ///
    /// ```
    /// # use doudou_db::*;
    /// # async fn f<Book: Keyed<Key = u64>>(db: Db, PRICE: Column<Book, u32>) -> Result<()> {
    /// let page = db.page(PRICE.lt(1000).sort(PRICE.asc()), 1, 20).await?;
    /// let pages = page.total.div_ceil(20);
    /// # Ok(()) }
    /// ```
    #[doc(alias("pagination", "paginate", "offset pagination"))]
    pub fn page<Q: IntoQuery>(
        &self,
        query: Q,
        number: u32,
        size: u32,
    ) -> impl Future<Output = Result<Page<Q::Row>>> {
        let db = admit!(self, Q::Table);
        async move {
            let (rows, total) =
                db.page_rows(db.prepare(query), number, size, Q::Row::WIDTH).await?;
            let has_next = u64::from(number) * u64::from(size) < total;
            Ok(Page { items: rows.all()?, total, has_next })
        }
    }

    /// Returns up to `size` rows after a cursor, or the first rows for `None` (keyset pagination).
    ///
    /// Earlier pages are not read. A malformed cursor, or one of another sort order, is
    /// [`Error::Invalid`].
    ///
    /// The query must return whole rows of one table, and cannot sort by a function such as `lower`,
    /// or by `of_parent` or `of_children`. A `limit` or an `offset` is [`Error::Unsupported`].
    ///
    /// A deep page is as fast as the first one if an index matches the sort order. On SQLite, no
    /// index can be used to sort by an enum or a decimal.
    ///
    /// MySQL and MariaDB sort by only the first 1,024 bytes of a value, so a cursor could skip rows
    /// that differ only after that. On these, the call fails with [`Error::Unsupported`] if a page
    /// ends between two sort values whose first 256 characters are the same.
    ///
    /// ```
    /// # use doudou_db::*;
    /// # async fn f<Book: Keyed<Key = u64>>(db: Db, PRICE: Column<Book, u32>) -> Result<()> {
    /// let query = || PRICE.gt(0).sort(PRICE.desc());
    /// let first = db.page_after(query(), None, 20).await?;
    /// if let Some(cursor) = &first.next {
    ///     let second = db.page_after(query(), Some(cursor), 20).await?;
    /// }
    /// # Ok(()) }
    /// ```
    #[doc(alias("cursor pagination", "keyset pagination"))]
    pub fn page_after<T: Keyed>(
        &self,
        query: impl IntoQuery<Table = T, Row = T>,
        cursor: Option<&str>,
        size: u32,
    ) -> impl Future<Output = Result<Slice<T>>> {
        let db = admit!(self, T);
        async move { db.slice(Operation::PageAfter, db.prepare(query), cursor, size).await }
    }
}

impl Db {
    /// Returns the rows of a page, and the total of all pages. A row has `width` columns.
    async fn page_rows(
        &self,
        mut select: Select,
        number: u32,
        size: u32,
        width: usize,
    ) -> Result<(Fetched, u64)> {
        check_pageable(&select, size)?;
        self.break_ties_by_tenant(&mut select);
        let earlier_pages =
            number.checked_sub(1).ok_or_else(|| Error::invalid("page numbers start at 1"))?;
        select.limit = Some(size.into());
        select.offset = u64::from(earlier_pages) * u64::from(size);
        let rows = self.read(Operation::Page, &|builder| builder.page(&select)).await?;

        // The total is the last column of each row, so a page past the end needs a second query.
        let total: u64 = if !rows.is_empty() {
            rows.read(0, width)?
        } else if earlier_pages == 0 {
            0
        } else {
            let all_pages = Select { limit: None, offset: 0, ..select };
            self.count_rows(Operation::Page, &all_pages).await?
        };
        Ok((rows, total))
    }

    /// Returns up to `size` rows after a cursor; see [`Self::page_after`].
    pub(super) async fn slice<T: Keyed>(
        &self,
        operation: Operation,
        mut select: Select,
        cursor: Option<&str>,
        size: u32,
    ) -> Result<Slice<T>> {
        // Every cursor has these sort keys. The tenant, which may follow them, is optional.
        let required = select.sorts.len();
        self.break_ties_by_tenant(&mut select);
        let has_zero_dates = self.0.shared.pool.source.builder().can.has_zero_dates;
        let (select, ranges) = continue_at(select, required, cursor, size, has_zero_dates)?;
        let build: Build<'_> = &|builder| builder.select_ranges(&select, ranges.clone());
        let rows = self.read_like(Some(&select), operation, build).await?;
        let sorted_bytes = self.0.shared.pool.source.builder().can.sorted_bytes;

        // A row beyond the page size shows that another page follows.
        let mut items: Vec<T> = rows.all()?;
        let following = if items.len() > size as usize { items.pop() } else { None };
        let Some((last, following)) = items.last().zip(following) else {
            return Ok(Slice { items, next: None });
        };

        let last_values = sort_values(&select, &rows, items.len() - 1, &|at| last.bind_column(at))?;
        // A cursor has the tenant only between two rows with one key, so other versions can read it.
        let is_repeated = |at: &usize| last.bind_column(*at) == following.bind_column(*at);
        let has_tenant = last_values.len() > required && T::shape().key().iter().all(is_repeated);
        let next = write_cursor(&select, &last_values[..required + usize::from(has_tenant)]);

        let following_values =
            sort_values(&select, &rows, items.len(), &|at| following.bind_column(at))?;
        let mut pairs = last_values.into_iter().zip(following_values);
        let may_skip_rows = sorted_bytes
            .is_some_and(|bytes| pairs.any(|(one, other)| share_prefix(one, other, bytes)));
        let is_stuck = cursor == Some(next.as_str());
        if is_stuck || may_skip_rows {
            return Err(Error::Unsupported(format!(
                "cannot page `{}` by key: a sort value is too long or inexact; use `page`",
                T::shape().name()
            )));
        }
        Ok(Slice { items, next: Some(next) })
    }
}

/// Returns the value of each sort key in a row of the result. `field_value` returns a column of the
/// row's struct, which lacks the formulas.
fn sort_values(
    select: &Select,
    rows: &Fetched,
    row: usize,
    field_value: &dyn Fn(usize) -> Bound,
) -> Result<Vec<SortValue>> {
    let mut values = Vec::with_capacity(select.sorts.len());
    for sort in &select.sorts {
        let column = sort.term.column;
        if rows.0.is_zero_date(row, column) {
            values.push(SortValue::ZeroDate);
            continue;
        }
        let value = match select.formula(column) {
            Some(_) if rows.0.is_null(row, column) => Bound::Null,
            Some(formula) => rows.rebind(row, column, formula.field)?,
            None => field_value(column),
        };
        values.push(SortValue::Read(value));
    }
    Ok(values)
}

/// Returns whether two values may share the leading bytes by which a server sorts them. A cursor
/// could then skip rows, because its condition compares whole values.
fn share_prefix(one: SortValue, other: SortValue, bytes: usize) -> bool {
    let (SortValue::Read(one), SortValue::Read(other)) = (one, other) else { return false };
    // Up to four of the bytes hold the length.
    let bytes = bytes - 4;
    match (one, other) {
        (Bound::Text(a), Bound::Text(b)) => {
            let shared_characters = a.chars().zip(b.chars()).take_while(|(a, b)| a == b).count();
            // A character takes up to four bytes.
            shared_characters > bytes / 4
        }
        (Bound::Bytes(a), Bound::Bytes(b)) => a.len() > bytes && a.get(..bytes) == b.get(..bytes),
        _ => false,
    }
}

fn check_pageable(select: &Select, size: u32) -> Result<()> {
    if select.is_limited() {
        return Err(Error::Unsupported(
            "a paged or streamed query cannot have its own limit or offset".into(),
        ));
    }
    if size == 0 { Err(Error::invalid("the page size must be at least 1")) } else { Ok(()) }
}

/// Fails unless a query can be read in parts of this `size`, each after the last row of another.
pub(super) fn check_sliceable(select: &Select, size: u32) -> Result<()> {
    check_pageable(select, size)?;
    if select.sorts.iter().any(|sort| sort.term.function.is_some() || !sort.path.is_empty()) {
        return Err(Error::Unsupported(
            "pages by key cannot be sorted by a function or by another table; use `page`".into(),
        ));
    }
    Ok(())
}

/// Returns the query for a page plus one row that shows whether more follow, and the conditions for
/// the rows after the cursor; see [`read_cursor`].
fn continue_at(
    mut select: Select,
    required: usize,
    cursor: Option<&str>,
    size: u32,
    has_zero_dates: bool,
) -> Result<(Select, Vec<Node>)> {
    check_sliceable(&select, size)?;
    for formula in &mut select.formulas {
        // Raw SQL may give `NULL` although its type denies it, and no row may be skipped.
        formula.is_nullable = true;
        select.projection = Projection::Extended;
    }
    let invalid = || Error::invalid("the cursor is malformed or belongs to another sort order");
    let ranges = match cursor.filter(|cursor| !cursor.is_empty()) {
        Some(cursor) => {
            read_cursor(&select, required, cursor, has_zero_dates).ok_or_else(invalid)?
        }
        None => vec![Node::Absent],
    };
    Ok((Select { limit: Some(u64::from(size) + 1), ..select }, ranges))
}
