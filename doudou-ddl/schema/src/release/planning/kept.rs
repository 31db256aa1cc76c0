//! Keeps columns that no struct declares, by planning as if one did.

use crate::Connection;
use crate::plan::Error;
use crate::release::Release;
use crate::release::model::rule::Rule;

impl Release {
    /// Leaves these columns as they are, with their indexes and constraints. Each is `table.column`.
    ///
    /// # Errors
    /// A column doesn't exist, or a query fails.
    pub async fn keep_columns(
        &mut self,
        connection: &mut Connection,
        paths: &[String],
    ) -> Result<(), Error> {
        if paths.is_empty() {
            return Ok(());
        }
        let existing = self.describe(connection, &self.tables).await?.tables;
        let naming = connection.naming();
        let existing = naming.index(&existing);
        for path in paths {
            let found = self.tables.iter().enumerate().find_map(|(position, own)| {
                let key = naming.of(own);
                let actual =
                    *existing.get(&key).or_else(|| existing.get(&naming.former(own).next()?))?;
                let at = actual.columns.iter().position(|column| {
                    self.is_path(&naming, path, &key, &format!(".{}", column.name))
                })?;
                Some((position, actual, at))
            });
            let Some((position, actual, at)) = found else {
                return Err(Error::Options(format!(
                    "`{path}` can't be kept: no declared table has such a column; write `table.column`"
                )));
            };
            let own = &mut self.tables[position];
            let column = &actual.columns[at];
            if own.column(&column.name).is_some() {
                continue;
            }
            let before = actual.columns[..at]
                .iter()
                .rev()
                .find_map(|old| own.columns.iter().position(|field| field.name == old.name));
            self.kept_columns.insert((naming.of(own), column.name.clone()));
            own.columns.insert(before.map_or(0, |at| at + 1), column.clone());
            for rule in Rule::all(actual).filter(|rule| rule.uses(&column.name)) {
                if actual
                    .columns
                    .iter()
                    .all(|old| !rule.uses(&old.name) || own.column(&old.name).is_some())
                {
                    rule.add_to(own);
                }
            }
        }
        Ok(())
    }
}
