//! The names of the tables of a full-text index.

/// Occurs in the name of each table and trigger of our full-text indexes.
pub const MARK: &str = ".doudou_search(";

/// Follows the [`name`] of an index with the `ngram` parser.
pub const TRIGRAMS: &str = "_ngram";

/// Returns the name of the FTS5 table. The table with `_keys` after that name has its rowids in
/// `id`, and the primary key in `k0`, `k1` and so on.
///
/// It depends on the columns, so that each version finds its index while a column is renamed.
pub fn name<'a>(table: &str, columns: impl Iterator<Item = &'a str>) -> String {
    format!("{table}{MARK}{})", columns.collect::<Vec<_>>().join(","))
}
