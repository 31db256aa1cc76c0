//! Helpers for statements on many rows. On databases without array parameters, batch sizes are
//! powers of 4, so that only a few distinct statements need to be prepared.

use doudou_db::{Bound, Read, Result};

use super::Store;

/// The maximum number of rows in one statement. It is a power of 4.
pub(super) const CHUNK: usize = 256;

/// Splits `items` into consecutive slices of at most `most` items, each with a length that is a
/// power of 4.
pub(super) fn runs<T>(mut items: &[T], most: usize) -> Vec<&[T]> {
    let mut runs = Vec::new();
    while !items.is_empty() {
        let longest = items.len().min(most).max(1);
        let (run, rest) = items.split_at(4_usize.pow(longest.ilog(4)));
        runs.push(run);
        items = rest;
    }
    runs
}

/// Rounds `length`, which must not be 0, up to a power of 4.
pub(super) fn padded_length(length: usize) -> usize {
    4_usize.pow((4 * length - 1).ilog(4))
}

/// Returns a statement and its arguments for each chunk of `ids`, with `(IDS)` replaced by
/// placeholders.
///
/// The ids follow the arguments `first`. Each list is padded to a power of 4 by repeating its last
/// id.
fn chunked(sql: &str, first: &[Bound], ids: &[impl AsRef<str>]) -> Vec<(String, Vec<Bound>)> {
    let statements = ids.chunks(CHUNK).map(|ids| {
        let size = padded_length(ids.len());
        let ids = (0..size).map(|at| ids[at.min(ids.len() - 1)].as_ref().into());
        let list = format!("(?{})", ",?".repeat(size - 1));
        (sql.replace("(IDS)", &list), first.iter().cloned().chain(ids).collect())
    });
    statements.collect()
}

/// Returns a statement argument that binds `texts` as an SQL array.
pub(super) fn array(texts: impl IntoIterator<Item = impl AsRef<str>>) -> Bound {
    texts.into_iter().map(|text| text.as_ref().to_owned()).collect::<Vec<_>>().into()
}

impl Store {
    /// Expands `IN (IDS)` in `sql`, and returns the statements to run with their arguments. The ids
    /// follow the arguments `first`.
    fn statements(
        &self,
        sql: &str,
        first: &[Bound],
        ids: &[impl AsRef<str>],
    ) -> Vec<(String, Vec<Bound>)> {
        if !self.dialect.has_arrays || ids.len() < 2 {
            return chunked(sql, first, ids);
        }
        vec![(
            sql.replace("IN (IDS)", "= ANY(?)"),
            first.iter().cloned().chain([array(ids)]).collect(),
        )]
    }

    /// Runs a statement with `IN (IDS)` expanded to `ids`, and returns the number of affected rows.
    pub(super) async fn execute_on(
        &self,
        sql: &str,
        first: &[Bound],
        ids: &[impl AsRef<str>],
    ) -> Result<u64> {
        let mut rows = 0;
        for (sql, arguments) in self.statements(sql, first, ids) {
            rows += self.db.execute(&sql, arguments).await?;
        }
        Ok(rows)
    }

    /// Runs a query with `IN (IDS)` expanded to `ids`, and returns its rows.
    pub(super) async fn query_on<R: Read + Send>(
        &self,
        sql: &str,
        ids: &[impl AsRef<str>],
    ) -> Result<Vec<R>> {
        let mut rows = Vec::new();
        for (sql, arguments) in self.statements(sql, &[], ids) {
            rows.extend(self.db.query::<R>(&sql, arguments).await?);
        }
        Ok(rows)
    }

    /// Locks and reads the rows with these ids, skipping rows that another transaction has locked.
    pub(super) async fn lock_rows<R: Read + Send>(
        &self,
        table: &str,
        columns: &str,
        ids: &[impl AsRef<str>],
    ) -> Result<Vec<R>> {
        let table = self.by_id(table);
        let sql =
            format!("SELECT {columns} FROM {table} WHERE id IN (IDS){}", self.dialect.skip_locked);
        self.query_on(&sql, ids).await
    }

    /// Updates the rows with these ids, using `set` as the `SET` clause.
    pub(super) async fn update_rows(
        &self,
        table: &str,
        set: &str,
        arguments: &[Bound],
        ids: &[impl AsRef<str>],
    ) -> Result<u64> {
        let sql = format!("UPDATE {} SET {set} WHERE id IN (IDS)", self.by_id(table));
        self.execute_on(&sql, arguments, ids).await
    }

    pub(super) async fn delete_rows(&self, table: &str, ids: &[impl AsRef<str>]) -> Result<u64> {
        self.execute_on(&format!("{} id IN (IDS)", self.delete(table)), &[], ids).await
    }
}
