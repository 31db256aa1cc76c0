//! Decides which unmanaged triggers, views and routines a change would break.

use super::TableStatements;
use crate::declared::Column;
use crate::declared::names::same_name;
use crate::plan::{Change, Edit, Object};
use crate::release::facts::unmanaged_objects::{Tie, UnmanagedObject};
use crate::storage::Storage as _;
use crate::{Kind, is_required};

impl TableStatements {
    /// Returns a predicate that tells whether `change` breaks a given unmanaged object. Returns
    /// `None` if this kind of change can't break any.
    pub(crate) fn breakage<'a>(&'a self, change: &'a Change, kind: Kind) -> Option<Breaks<'a>> {
        if kind.checks_unmanaged() {
            return None;
        }

        let table = &*self.stored.name;
        Some(match (change.object(), &change.edit) {
            // The table's own triggers and its grants are dropped with it.
            (Object::Table, Edit::Drop(_)) => {
                Box::new(|object| object.tie == Tie::Code && !object.is_grant)
            }
            (Object::Table, Edit::Rename { .. }) => {
                Box::new(move |object| object.is_code() && object.uses(table))
            }
            // A rename breaks nothing if the database takes both spellings for the same name.
            (Object::Column(new), Edit::Rename { from: old })
                if kind.case().key(new) != kind.case().key(old) =>
            {
                Box::new(move |object| object.uses(old) && !object.follows_renames(kind))
            }
            (Object::Column(name), Edit::Drop(_)) => Box::new(move |object| {
                object.is_code() && object.uses(name) || relies_on_positions(object, table)
            }),
            (Object::Column(name), Edit::Add(_)) => Box::new(move |object| {
                object.copies_rows(table) || self.insert_lacks_new_column(object, name, kind)
            }),
            (Object::Column(_), Edit::Move { .. }) => {
                Box::new(move |object| relies_on_positions(object, table))
            }
            (Object::Column(name), Edit::Nullability { .. } | Edit::NotNull { .. })
                if self.needs_value(name) =>
            {
                Box::new(move |object| self.insert_omits_column(object, name))
            }
            (Object::Index(name), Edit::Index { to: None, .. }) => {
                Box::new(move |object| object.hints(name))
            }
            (Object::Index(_), Edit::Rename { from }) => Box::new(move |object| object.hints(from)),
            // These keep all names and positions that code can use. `quoting` finds lost labels.
            (
                _,
                Edit::Add(_)
                | Edit::Drop(_)
                | Edit::Index { .. }
                | Edit::Rename { .. }
                | Edit::Move { .. }
                | Edit::Type { .. }
                | Edit::Collation { .. }
                | Edit::Default { .. }
                | Edit::Nullability { .. }
                | Edit::NotNull { .. }
                | Edit::FillNulls(_)
                | Edit::Expression { .. }
                | Edit::Check { .. }
                | Edit::Attribute(_)
                | Edit::Relabel { .. }
                | Edit::Suspend(_)
                | Edit::Restore(_)
                | Edit::Constraints { .. }
                | Edit::Set { .. }
                | Edit::Verify(_)
                | Edit::Step(_),
            ) => return None,
        })
    }

    fn planned_column(&self, name: &str) -> Option<&Column> {
        self.planned.as_ref()?.column(name)
    }

    /// Whether an insert must give a value for a column, once the plan has run.
    fn needs_value(&self, column: &str) -> bool {
        self.planned_column(column).is_some_and(is_required)
    }

    /// Whether the object has an insert into this table that fails once `column` is added.
    fn insert_lacks_new_column(&self, object: &UnmanagedObject, column: &str, kind: Kind) -> bool {
        let needs_value = self.needs_value(column);
        object.inserts(&self.stored.name).iter().any(|list| match list {
            Some(names) => needs_value && !names.iter().any(|name| same_name(name, column)),
            None => needs_value || kind.inserts_whole_rows(),
        })
    }

    /// Whether the object has an insert into this table whose list of columns has `column` under
    /// neither its new nor its former name.
    fn insert_omits_column(&self, object: &UnmanagedObject, column: &str) -> bool {
        let former = self.planned_column(column).and_then(|field| field.renamed_from.as_deref());
        for names in object.inserts(&self.stored.name).into_iter().flatten() {
            let is_set = names.iter().any(|name| same_name(name, column) || Some(*name) == former);
            if !is_set {
                return true;
            }
        }
        false
    }
}

/// Whether an object inserts into `table` without a list of columns, or copies its whole rows.
fn relies_on_positions(object: &UnmanagedObject, table: &str) -> bool {
    object.inserts(table).contains(&None) || object.copies_rows(table)
}

/// A test of whether one change breaks an unmanaged object.
type Breaks<'a> = Box<dyn Fn(&UnmanagedObject) -> bool + 'a>;
