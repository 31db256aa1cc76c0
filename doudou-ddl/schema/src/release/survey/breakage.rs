//! Decides which unmanaged triggers, views and routines a change would break.

use super::TableStatements;
use crate::declared::names::same_name;
use crate::plan::{Change, Edit, Object};
use crate::release::facts::unmanaged_objects::{Tie, UnmanagedObject};
use crate::storage::Storage as _;
use crate::{Kind, is_required};

impl TableStatements {
    /// Returns a predicate that tells whether `change` breaks a given unmanaged object. Returns
    /// `None` if this kind of change can't break any.
    pub(crate) fn breakage<'a>(&'a self, change: &'a Change, kind: Kind) -> Option<Breaks<'a>> {
        let table = &*self.stored.name;
        let columns = || self.planned.iter().flat_map(|table| &table.columns);
        let by_position = move |object: &UnmanagedObject| object.inserts(table).contains(&None);
        Some(match (change.object(), &change.edit) {
            _ if kind.checks_unmanaged() => return None,
            (Object::Table, Edit::Drop(_)) => {
                Box::new(|object| object.tie == Tie::Code && !object.is_grant)
            }
            (Object::Table, Edit::Rename { .. }) => {
                Box::new(move |object| object.is_code() && object.uses(table))
            }
            (Object::Column(new), Edit::Rename { from: old })
                if kind.case().key(new) != kind.case().key(old) =>
            {
                Box::new(move |object| object.uses(old) && !object.follows_renames(kind))
            }
            (Object::Column(name), Edit::Drop(_)) => Box::new(move |object| {
                object.is_code() && object.uses(name)
                    || by_position(object)
                    || object.copies_rows(table)
            }),
            (Object::Column(name), Edit::Add(_)) => Box::new(move |object| {
                let needs_value =
                    columns().any(|column| column.name == name && is_required(column));
                let fails = |list: &Option<Vec<&str>>| match list {
                    Some(list) => needs_value && !list.iter().any(|other| same_name(other, name)),
                    None => needs_value || kind.inserts_whole_rows(),
                };
                object.copies_rows(table) || object.inserts(table).iter().any(fails)
            }),
            (Object::Column(_), Edit::Move { .. }) => {
                Box::new(move |object| by_position(object) || object.copies_rows(table))
            }
            (Object::Column(name), Edit::Nullability { .. } | Edit::NotNull { .. })
                if columns().any(|column| column.name == name && is_required(column)) =>
            {
                Box::new(move |object| {
                    let former = columns()
                        .find(|column| column.name == name)
                        .and_then(|column| column.renamed_from.as_deref());
                    let is_set = |other: &&str| same_name(other, name) || Some(*other) == former;
                    object.inserts(table).iter().flatten().any(|list| !list.iter().any(is_set))
                })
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
}

type Breaks<'a> = Box<dyn Fn(&UnmanagedObject) -> bool + 'a>;
