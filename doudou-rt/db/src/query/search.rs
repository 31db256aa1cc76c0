//! Full-text search.

use std::marker::PhantomData;

use super::Marker;
use super::computed::Computed;
use super::filter::{Condition, Filter};
use super::operand::Maybe;
use crate::sql::tree::Node;
use crate::sql::{Computation, Search};
use crate::table::Table;

/// A full-text index of `T`. The table's module has one in `search` for each `#[dd(fulltext)]`.
///
#[doc = include_str!("search.md")]
pub struct FullText<T>(usize, Marker<T>);
wrapper!(FullText<T>: Copy);

impl<T: Table> FullText<T> {
    #[doc(hidden)]
    pub const fn new(index: usize) -> Self {
        Self(index, PhantomData)
    }

    /// Matches the rows that have all words and `"phrases"` of a text, and none of those after a `-`.
    /// `cal*` matches the words that start with `cal`. Chinese and Japanese texts need an index with
    /// `parser = "ngram"`.
    ///
    /// Every text is valid, and only its first 256 characters count. Without a word to find, it
    /// matches no row.
    ///
    /// ```
    /// # use doudou_db::{Db, FullText, Result, Table};
    /// # async fn f<Book: Table>(db: Db, SEARCH: FullText<Book>) -> Result<()> {
    /// let books = db.list(SEARCH.matches("whale -captain").limit(20)).await?;
    /// # Ok(()) }
    /// ```
    #[doc(alias("full-text search"))]
    pub fn matches(&self, text: impl AsRef<str>) -> Condition<T> {
        Filter::new(Node::Search(Box::new(Search::new(self.0, text.as_ref()))))
    }

    /// Like [`matches`](Self::matches), but `None` or a blank text omits the condition.
    pub fn matches_some(&self, text: impl Maybe<Item: AsRef<str>>) -> Filter<T> {
        let text = text.into_iter().find(|text| !text.as_ref().trim().is_empty());
        text.map(|text| self.matches(text)).into()
    }

    /// How well a row [`matches`](Self::matches) a text; more is better.
    ///
    /// It only compares the matches of one search. Each database has its own scale.
    ///
    /// Sorting by it computes the rank of every matching row, so it is slower if many rows match.
    pub fn relevance(&self, text: impl AsRef<str>) -> Computed<T, f64> {
        Computed::new(Computation::Relevance(Search::new(self.0, text.as_ref())))
    }
}
