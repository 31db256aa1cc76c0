//! Runs writes, and finds a violated foreign key and its field where the database names neither.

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
        let shape = statement.shape;
        // The rows of one insert all compute the same columns.
        if old.is_none()
            && let Some(first) = new.first()
            && first.0.iter().any(|(_, change)| change.reads_row())
        {
            Box::pin(self.check_computed(shape, new)).await?;
        }
        for skip in self.builder.skip_ids(shape, new) {
            Box::pin(self.run(skip, false)).await?;
        }
        if let Some(id) = self.builder.imported_id(shape, new) {
            return Box::pin(self.write_ids(statement, fetch, new, id)).await;
        }

        match self.run(statement, fetch).await {
            Err(Error::ForeignKey { mut constraint, field: None }) => {
                if constraint.is_none() && !self.builder.can.names_foreign_keys {
                    constraint = Box::pin(self.violated_key(shape, new, old)).await;
                }
                let field = constraint.as_deref().and_then(|name| self.field_of_key(shape, name));
                Err(Error::ForeignKey { constraint, field: field.filter(|_| !new.is_empty()) })
            }
            result => result,
        }
    }

    /// Returns the field of a table's foreign key with this name.
    fn field_of_key(&self, shape: &'static Shape, name: &str) -> Option<&'static str> {
        let keys = (shape.define)(&self.builder.prefix).foreign_keys;
        let key = keys.iter().find(|key| key.name == name)?;
        shape.field_names(key.columns.iter().map(String::as_str)).first().copied()
    }

    /// Returns the name of the foreign key that a write has violated. Returns `None` if it finds
    /// none, or if a query fails.
    async fn violated_key(
        &mut self,
        shape: &'static Shape,
        new: &[Changes],
        old: Option<&Rows>,
    ) -> Option<String> {
        // A new value may refer to a missing parent.
        for (at, key) in shape.table().foreign_keys.iter().enumerate() {
            for changes in new {
                let Some(parent) = parent(shape, key, changes) else { continue };
                if self.select(&parent).await.ok()?.is_empty() {
                    return Some(self.constraint_name(shape, at));
                }
            }
        }

        // Otherwise a child may still refer to one of the old rows.
        let old = old?;
        for child in shape.domain.shapes {
            for (at, key) in child.table().foreign_keys.iter().enumerate() {
                let action = if new.is_empty() { key.on_delete } else { key.on_update };
                let follows_parent = matches!(action, Some(Action::Cascade | Action::SetNull));
                if !shape.is_parent_of(key) || key.is_virtual || follows_parent {
                    continue;
                }
                let query = self.builder.referrer(child, key, old).ok()?;
                let referrers = self.run(query, true).await.ok()?.rows;
                if !referrers.is_empty() {
                    return Some(self.constraint_name(child, at));
                }
            }
        }
        None
    }

    /// Returns the name that a table's foreign key at a position has under the pool's table prefix.
    fn constraint_name(&self, shape: &Shape, at: usize) -> String {
        let mut table = (shape.define)(&self.builder.prefix);
        table.foreign_keys.swap_remove(at).name
    }
}

/// Returns the query for the row that `changes` refer to, if they set the whole foreign key.
fn parent(shape: &Shape, key: &ForeignKey, changes: &Changes) -> Option<Select> {
    if key.is_virtual {
        return None;
    }
    let target = shape.domain.shapes.iter().find(|target| target.is_parent_of(key))?;

    let mut values = Vec::new();
    for name in &key.columns {
        let value = changes.value(shape.position(name)?)?;
        // A key with `NULL` refers to no row.
        if *value == Bound::Null {
            return None;
        }
        values.push(value.clone());
    }

    let columns: Vec<usize> =
        key.references.iter().filter_map(|name| target.position(name)).collect();
    Some(Select::new(Rows::by(target, &columns, values).with_deleted()))
}
