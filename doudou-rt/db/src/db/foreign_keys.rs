//! Runs writes, and finds the violated foreign key on a database that does not name it.

use doudou_model::declared::{Action, ForeignKey};

use super::session::Session;
use crate::driver::Outcome;
use crate::error::{Error, Result};
use crate::sql::Statement;
use crate::sql::tree::{Changes, Rows, Select};
use crate::table::Shape;
use crate::value::Bound;

impl Session<'_> {
    /// Runs a statement that writes the values `new`, or changes or deletes the rows `old`. Uses
    /// them to reserve explicit ids, and to find the name of a violated foreign key. It may leave
    /// a transaction for [`Self::end`].
    pub(super) async fn write(
        &mut self,
        statement: Statement,
        fetch: bool,
        new: &[Changes],
        old: Option<&Rows>,
    ) -> Result<Outcome> {
        if old.is_none()
            && new.iter().take(1).flat_map(|row| &row.0).any(|(_, change)| change.reads_row())
        {
            Box::pin(self.check_computed(statement.shape, new)).await?;
        }
        for skip in self.builder.skip_ids(statement.shape, new) {
            Box::pin(self.run(skip, false)).await?;
        }
        if let Some(id) = self.builder.imported_id(statement.shape, new) {
            return Box::pin(self.write_ids(statement, fetch, new, id)).await;
        }
        match (statement.shape, self.run(statement, fetch).await) {
            (shape, Err(Error::ForeignKey { constraint: None }))
                if !self.builder.can.names_foreign_keys =>
            {
                Err(Error::ForeignKey {
                    constraint: Box::pin(self.violated_key(shape, new, old)).await,
                })
            }
            (_, result) => result,
        }
    }

    async fn violated_key(
        &mut self,
        shape: &'static Shape,
        new: &[Changes],
        old: Option<&Rows>,
    ) -> Option<String> {
        let prefix = self.builder.prefix.clone();
        let name =
            |shape: &Shape, at| Some((shape.define)(&prefix).foreign_keys.swap_remove(at).name);
        for (at, key) in shape.table().foreign_keys.iter().enumerate() {
            for changes in new {
                let Some(parent) = parent(shape, key, changes) else { continue };
                if self.select(&parent).await.ok()?.is_empty() {
                    return name(shape, at);
                }
            }
        }
        for child in shape.domain.shapes {
            for (at, key) in child.table().foreign_keys.iter().enumerate() {
                let action = if new.is_empty() { key.on_delete } else { key.on_update };
                if shape.is_parent_of(key)
                    && !key.is_virtual
                    && !matches!(action, Some(Action::Cascade | Action::SetNull))
                    && !self
                        .run(self.builder.referrer(child, key, old?).ok()?, true)
                        .await
                        .ok()?
                        .rows
                        .is_empty()
                {
                    return name(child, at);
                }
            }
        }
        None
    }
}

/// Returns the query for the row that `changes` refer to, if they set the whole foreign key.
fn parent(shape: &Shape, key: &ForeignKey, changes: &Changes) -> Option<Select> {
    let target =
        shape.domain.shapes.iter().find(|target| target.is_parent_of(key) && !key.is_virtual)?;
    let value = |name: &String| {
        changes.value(shape.position(name)?).filter(|value| **value != Bound::Null).cloned()
    };
    let columns: Vec<usize> =
        key.references.iter().filter_map(|name| target.position(name)).collect();
    let values = key.columns.iter().map(value).collect::<Option<_>>()?;
    Some(Select::new(Rows::by(target, &columns, values).with_deleted()))
}
