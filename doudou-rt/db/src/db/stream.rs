//! Reads the rows of a query in batches.
//!
//! A batch continues after the last row of the one before, if an index can do that. Otherwise each
//! batch would sort all rows again, so the keys are read once, and a batch looks up its own.

use doudou_model::declared::{Index, IndexKey, IndexKind};
use futures_util::{Stream, TryStreamExt as _, stream};
use sea_query::BinOper;

use super::handle::Db;
use super::operation::Operation;
use super::page::{Slice, check_sliceable};
use super::tenancy::{Tenancy, admit};
use crate::error::{Error, Result};
use crate::query::IntoQuery;
use crate::sql::tree::{Node, Projection, Right, Rows, Select, Sort, Term};
use crate::table::{Keyed, Type};
use crate::value::Bound;

/// The number of rows that [`Db::stream`] reads at a time.
const BATCH_SIZE: u32 = 500;

/// The rows that a stream has yet to read.
enum Rest {
    All(Select),
    AfterCursor(Select, Option<String>),
    Listed(Listed),
}

/// The keys of the remaining rows, in their order.
struct Listed {
    /// The query without its long lists.
    select: Select,
    /// Its condition with them.
    whole: Node,
    /// The columns that identify a row.
    key: Vec<usize>,
    /// The columns that the long lists have tested. A batch first tests only for the same values.
    tested: Vec<usize>,
    /// The values of each row in `key` and then in `tested`.
    values: std::vec::IntoIter<Bound>,
}

/// The next rows of a [`Listed`].
struct Batch {
    count: usize,
    /// The condition for their keys.
    keys: Node,
    /// The query's condition, with their own values in place of the long lists.
    unchanged: Node,
}

impl<S: Tenancy> Db<S> {
    /// Streams the rows of a query, reading 500 at a time.
    ///
    /// No connection is held between batches, and nothing is borrowed. So a function can return the
    /// stream, and other queries can run meanwhile. The limits of [`page_after`](Self::page_after)
    /// apply. To stream raw SQL, use [`Db::sqlx`].
    ///
    /// Outside a transaction, each batch sees the present values, and omits the rows that no longer
    /// match. It finds its rows in one of two ways:
    ///
    /// - If a declared index has the order of the query, a batch continues after the last row. The
    ///   stream's memory is constant, and a row that moves ahead is read again. On PostgreSQL, the
    ///   index must be unique or include the key.
    /// - With any other order, or with an `is_in` of more than 500 values, the stream first reads the
    ///   keys of all rows, and holds them. It then omits the rows that are added later.
    ///
    /// ```
    /// # use doudou_db::*;
    /// # async fn f<Book: Keyed<Key = u64>>(db: Db, PRICE: Column<Book, u32>) -> Result<()> {
    /// use futures_util::TryStreamExt;
    ///
    /// let mut books = std::pin::pin!(db.stream(PRICE.gt(0)));
    /// while let Some(book) = books.try_next().await? {
    ///     // Process one book.
    /// }
    /// # Ok(()) }
    /// ```
    pub fn stream<T: Keyed, Q: IntoQuery<Table = T, Row = T>>(
        &self,
        query: Q,
    ) -> impl Stream<Item = Result<T>> + Send + Unpin + use<S, T, Q> {
        let db = admit!(self, T);
        let start = (db.clone(), Some(Rest::All(db.prepare(query))));
        let batches = stream::try_unfold(start, |(db, rest)| async move {
            let Some(rest) = rest else { return Ok::<_, Error>(None) };
            let (rows, rest) = db.next_batch::<T>(rest).await?;
            Ok(Some((stream::iter(rows.into_iter().map(Ok)), (db, rest))))
        });
        Box::pin(batches.try_flatten())
    }
}

impl Db {
    /// Takes one step of a stream, which may yield no row.
    async fn next_batch<T: Keyed>(&self, rest: Rest) -> Result<(Vec<T>, Option<Rest>)> {
        match rest {
            Rest::All(select) => Ok((Vec::new(), Some(self.start_stream(select).await?))),
            Rest::AfterCursor(select, cursor) => {
                let Slice { items, next } = self
                    .slice(Operation::Stream, select.clone(), cursor.as_deref(), BATCH_SIZE)
                    .await?;
                Ok((items, next.map(|cursor| Rest::AfterCursor(select, Some(cursor)))))
            }
            Rest::Listed(mut listed) => {
                let Some(Batch { count, keys, unchanged }) = listed.take_batch() else {
                    return Ok((Vec::new(), None));
                };
                let quick = listed.query(keys.clone().combine(BinOper::And, unchanged));
                let mut rows = self.select(Operation::Stream, &quick).await?.all()?;
                // A missing row may have got another value of a list.
                if rows.len() < count && !listed.tested.is_empty() {
                    let whole = listed.whole.clone().combine(BinOper::And, keys);
                    rows = self.select(Operation::Stream, &listed.query(whole)).await?.all()?;
                }
                Ok((rows, Some(Rest::Listed(listed))))
            }
        }
    }

    /// Decides how a stream finds its rows, and reads their keys if it needs them.
    async fn start_stream(&self, mut select: Select) -> Result<Rest> {
        check_sliceable(&select, BATCH_SIZE)?;
        let tested: Vec<_> =
            conjuncts(&select.rows.node).into_iter().filter_map(long_list).collect();
        let shape = select.rows.shape;
        let layout = self.0.shared.pool.source.builder().layout(shape);
        // A locking stream locks only the rows that it has reached. And another tool may have stored a
        // key in a spelling that no lookup finds.
        let needs_cursor = select.for_update
            || shape.key().iter().any(|at| {
                layout.forms[*at].is_foreign
                    && !matches!(layout.columns[*at].ty, Type::Integer { .. })
            });
        if needs_cursor || tested.is_empty() && self.is_in_index_order(&select) {
            return Ok(Rest::AfterCursor(select, None));
        }

        let mut key = shape.key().to_vec();
        key.extend(shape.tenant().filter(|at| self.spans_shards(shape) && !key.contains(at)));
        self.break_ties_by_tenant(&mut select);
        let tested: Vec<_> = tested.into_iter().filter(|at| !key.contains(at)).collect();
        let columns = [&key[..], &tested].concat();

        let projection = Projection::Terms(columns.iter().copied().map(Term::column).collect());
        let found =
            self.select(Operation::Stream, &Select { projection, ..select.clone() }).await?;
        let mut values = Vec::with_capacity(found.len() * columns.len());
        for row in 0..found.len() {
            for (position, column) in columns.iter().enumerate() {
                values.push(found.rebind(row, position, shape.field(*column))?);
            }
        }

        let others =
            conjuncts(&select.rows.node).into_iter().filter(|node| long_list(node).is_none());
        let others =
            others.cloned().fold(Node::Absent, |all, node| all.combine(BinOper::And, node));
        let whole = std::mem::replace(&mut select.rows.node, others);
        Ok(Rest::Listed(Listed { select, whole, key, tested, values: values.into_iter() }))
    }

    /// Whether an index has the matching rows in the order of a query, with few ties.
    fn is_in_index_order(&self, select: &Select) -> bool {
        let shape = select.rows.shape;
        let builder = self.0.shared.pool.source.builder();
        let layout = builder.layout(shape);
        let is_fixed = |column: usize| {
            let fixes = |node: &Node| {
                matches!(node, Node::Compare(term, BinOper::Equal, Right::Value(_))
                    if *term == Term::column(column))
            };
            shape.tenant() == Some(column) || conjuncts(&select.rows.node).into_iter().any(fixes)
        };

        let stated = select.sorts.iter().filter(|sort| !sort.breaks_ties);
        let sorts: Vec<&Sort> = stated.filter(|sort| !is_fixed(sort.term.column)).collect();
        // The rows with one of a few values would be sorted by their keys again and again.
        let has_many_ties = |sort: &&Sort| {
            let column = layout.columns.get(sort.term.column);
            column.is_none_or(|column| matches!(column.ty, Type::Bool | Type::Enum(_)))
        };
        if sorts.iter().any(has_many_ties) {
            return false;
        }

        let has_order = |index: &Index| {
            let parts = index.parts.iter().map(|part| match &part.key {
                IndexKey::Column(name) if part.prefix.is_none() => {
                    (shape.position(name), part.descending)
                }
                _ => (None, false),
            });
            // Without the key, each batch would sort all rows that tie with its first one.
            let is_key =
                |name: &str| shape.position(name).is_some_and(|at| shape.key().contains(&at));
            let is_required =
                |name: &str| shape.position(name).is_some_and(|at| !select.is_nullable(at));
            let is_unique = index.kind == IndexKind::Unique && index.columns().all(is_required);
            let orders_ties =
                builder.can.indexes_have_key || is_unique || index.columns().any(is_key);

            let key = shape.key().iter().map(|at| (Some(*at), false));
            let mut parts = parts.chain(key).filter(|(at, _)| !at.is_some_and(is_fixed));

            let mut direction = None;
            orders_ties
                && sorts.iter().all(|sort| {
                    parts.next().is_some_and(|(at, descending)| {
                        let is_backwards = descending != sort.descending;
                        at == Some(sort.term.column)
                            && *direction.get_or_insert(is_backwards) == is_backwards
                    })
                })
        };
        let is_ordered = |index: &&Index| {
            !matches!(index.kind, IndexKind::Fulltext | IndexKind::Spatial)
                && index.method.as_ref().is_none_or(|method| method.eq_ignore_ascii_case("btree"))
        };
        sorts.is_empty() || shape.indexes().filter(is_ordered).any(has_order)
    }
}

impl Listed {
    /// Removes the keys of the next batch, unless none are left.
    fn take_batch(&mut self) -> Option<Batch> {
        let width = self.key.len() + self.tested.len();
        let values: Vec<_> = self.values.by_ref().take(BATCH_SIZE as usize * width).collect();
        if values.is_empty() {
            return None;
        }

        let shape = self.select.rows.shape;
        let among = |columns: &[usize], start: usize| {
            let parts = values.chunks(width).flat_map(|row| &row[start..start + columns.len()]);
            Rows::among(shape, columns, &parts.cloned().collect::<Vec<_>>()).node
        };
        let mut unchanged = self.select.rows.node.clone();
        for (position, column) in self.tested.iter().enumerate() {
            let same = among(&[*column], self.key.len() + position);
            unchanged = unchanged.combine(BinOper::And, same);
        }
        Some(Batch { count: values.len() / width, keys: among(&self.key, 0), unchanged })
    }

    /// Returns the query with another condition.
    fn query(&self, node: Node) -> Select {
        Select { rows: Rows { node, ..self.select.rows }, ..self.select.clone() }
    }
}

/// Returns the conditions that must all hold.
fn conjuncts(node: &Node) -> Vec<&Node> {
    match node {
        Node::List(BinOper::And, nodes) => nodes.iter().flat_map(conjuncts).collect(),
        node => vec![node],
    }
}

/// Returns the column that a condition looks for in a list which is longer than a batch.
fn long_list(node: &Node) -> Option<usize> {
    match node {
        Node::In(Term { column, function: None }, values) if values.len() > BATCH_SIZE as usize => {
            Some(*column)
        }
        _ => None,
    }
}
