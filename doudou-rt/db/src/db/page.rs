//! Pagination by offset and by key.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use futures_util::{Stream, TryStreamExt as _, stream};
use sea_query::BinOper::{And, Equal, GreaterThan, Or, SmallerThan};

use super::handle::Db;
use crate::error::{Error, Result};
use crate::query::IntoQuery;
use crate::sql::tree::{Node, Right, Select, Sort};
use crate::table::Keyed;
use crate::value::{Bound, Read as _, Row};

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

impl Db {
    /// Returns the page `number`, counted from 1. One statement reads both rows and total.
    ///
    /// A number or size of 0 is [`Error::Invalid`]. A page past the end is empty.
    pub async fn page<Q: IntoQuery>(
        &self,
        query: Q,
        number: u32,
        size: u32,
    ) -> Result<Page<Q::Row>> {
        let (rows, total) =
            self.page_rows(self.prepare(query), number, size, Q::Row::WIDTH).await?;
        let has_next = u64::from(number) * u64::from(size) < total;
        Ok(Page { items: Row::read_all(rows)?, total, has_next })
    }

    async fn page_rows(
        &self,
        mut select: Select,
        number: u32,
        size: u32,
        width: usize,
    ) -> Result<(Vec<Row>, u64)> {
        check_pageable(&select, size)?;
        let before =
            number.checked_sub(1).ok_or_else(|| Error::invalid("page numbers start at 1"))?;
        (select.limit, select.offset) = (Some(size.into()), u64::from(before) * u64::from(size));
        let rows = self.fetch("page", self.dialect().page(&select)?).await?;
        let total = match rows.first() {
            Some(row) => row.read(width)?,
            None if before == 0 => 0,
            None => self.count_rows("page", &Select { limit: None, offset: 0, ..select }).await?,
        };
        Ok((rows, total))
    }

    /// Returns up to `size` rows after a cursor, or the first rows for `None`.
    ///
    /// Earlier pages are not read. A malformed cursor, or one of another sort order, is
    /// [`Error::Invalid`].
    pub async fn page_after<T: Keyed>(
        &self,
        query: impl IntoQuery<Table = T, Row = T>,
        cursor: Option<&str>,
        size: u32,
    ) -> Result<Slice<T>> {
        self.slice("page_after", self.prepare(query), cursor, size).await
    }

    /// Streams the rows of a query, reading 500 at a time by key.
    ///
    /// No connection is held between batches. Outside a transaction, batches see later changes.
    pub fn stream<T: Keyed, Q: IntoQuery<Table = T, Row = T>>(
        &self,
        query: Q,
    ) -> impl Stream<Item = Result<T>> + Send + Unpin + use<T, Q> {
        let start = Some((self.clone(), self.prepare(query), None::<String>));
        let batches = stream::try_unfold(start, |state| async move {
            let Some((db, select, cursor)) = state else { return Ok::<_, Error>(None) };
            let Slice { items, next } =
                db.slice("stream", select.clone(), cursor.as_deref(), 500).await?;
            Ok(Some((
                stream::iter(items.into_iter().map(Ok)),
                next.map(|next| (db, select, Some(next))),
            )))
        });
        Box::pin(batches.try_flatten())
    }

    async fn slice<T: Keyed>(
        &self,
        operation: &'static str,
        select: Select,
        cursor: Option<&str>,
        size: u32,
    ) -> Result<Slice<T>> {
        let select = continue_at(select, cursor, size)?;
        let mut items: Vec<T> = Row::read_all(self.select(operation, &select).await?)?;
        let following = if items.len() > size as usize { items.pop() } else { None };
        let Some((last, following)) = items.last().zip(following) else {
            return Ok(Slice { items, next: None });
        };
        let next = Some(write_cursor(&select, &|column| last.bind_column(column)));
        let is_tied = |sort: &Sort| {
            share_sorted_prefix(
                last.bind_column(sort.term.column),
                following.bind_column(sort.term.column),
            )
        };
        if next.as_deref() == cursor
            || !self.dialect().is_sqlite() && select.sorts.iter().any(is_tied)
        {
            return Err(Error::Unsupported(format!(
                "cannot page `{}` by key: a sort value is too long or inexact; use `page`",
                T::shape().name()
            )));
        }
        Ok(Slice { items, next })
    }
}

/// Returns whether two values share a prefix so long that MySQL may sort them as equal. It sorts by
/// the first 1,024 bytes only, but compares whole values, so a cursor could skip rows.
fn share_sorted_prefix(one: Bound, other: Bound) -> bool {
    match (one, other) {
        (Bound::Text(a), Bound::Text(b)) => {
            a.chars().zip(b.chars()).take_while(|(a, b)| a == b).count() > 255
        }
        (Bound::Bytes(a), Bound::Bytes(b)) => a.len() > 1020 && a.get(..1020) == b.get(..1020),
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

/// Identifies a sort key within a cursor.
fn label(select: &Select, sort: Sort) -> String {
    let name = &select.rows.shape.columns()[sort.term.column].name;
    format!("{name}{}", if sort.descending { '<' } else { '>' })
}

fn write_cursor(select: &Select, value: &dyn Fn(usize) -> Bound) -> String {
    let parts =
        select.sorts.iter().map(|sort| label(select, *sort) + &value(sort.term.column).to_tagged());
    URL_SAFE_NO_PAD.encode(serde_json::Value::from_iter(parts).to_string())
}

/// Returns the condition for the rows after a cursor. `NULL` sorts before every value.
fn read_cursor(select: &Select, cursor: &str) -> Option<Node> {
    let parts: Vec<String> = serde_json::from_slice(&URL_SAFE_NO_PAD.decode(cursor).ok()?).ok()?;
    let mut later: Option<Node> = None;
    for (&sort, part) in select.sorts.iter().zip(&parts).rev() {
        let value = Bound::from_tagged(part.strip_prefix(&label(select, sort))?)?;
        let compare = |operator| Node::Compare(sort.term, operator, Right::Value(value.clone()));
        let null = Node::IsNull(sort.term, true);
        let nullable = select.rows.shape.columns()[sort.term.column].nullable;
        let (beyond, equal) = match (&value, sort.descending) {
            (Bound::Null, false) => (Node::IsNull(sort.term, false), null),
            (Bound::Null, true) => (Node::Constant(false), null),
            (_, false) => (compare(GreaterThan), compare(Equal)),
            (_, true) if nullable => (compare(SmallerThan).combine(Or, null), compare(Equal)),
            (_, true) => (compare(SmallerThan), compare(Equal)),
        };
        later =
            Some(beyond.combine(Or, later.map_or(Node::Absent, |later| equal.combine(And, later))));
    }
    later.filter(|_| parts.len() == select.sorts.len())
}

/// Restricts a query to the page after a cursor, plus one row that shows whether more follow.
fn continue_at(mut select: Select, cursor: Option<&str>, size: u32) -> Result<Select> {
    check_pageable(&select, size)?;
    if select.sorts.iter().any(|sort| sort.term.function.is_some()) {
        return Err(Error::Unsupported(
            "pages by key cannot be sorted by a function; use `page`".into(),
        ));
    }
    if let Some(cursor) = cursor.filter(|cursor| !cursor.is_empty()) {
        let invalid = || Error::invalid("the cursor is malformed or belongs to another sort order");
        let later = read_cursor(&select, cursor).ok_or_else(invalid)?;
        select.rows.node = select.rows.node.combine(And, later);
    }
    Ok(Select { limit: Some(u64::from(size) + 1), ..select })
}
