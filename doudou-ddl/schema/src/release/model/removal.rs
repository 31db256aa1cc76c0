//! Classifies a change by what it takes away, for the review of unmanaged objects.
//!
//! The matches have no `_` arm, so a new kind of change doesn't compile until it is classified here.

use crate::plan::{Change, Edit, Object};

/// The part of a table that a change drops or replaces, and that a person may have made with SQL.
#[derive(Clone, Copy)]
pub(crate) enum Removal<'a> {
    Partitions,
    PrimaryKey,
    Column(&'a str),
    /// The check that is part of this column.
    ColumnCheck(&'a str),
    /// The charset or the collation of this column.
    Collation(&'a str),
    /// An index or a constraint, with its name if it has one.
    Rule(Option<&'a str>),
    /// These constraints of a copied table.
    Constraints(&'a [String]),
}

impl<'a> Removal<'a> {
    pub(crate) fn of(change: &'a Change) -> Option<Self> {
        let (_, name) = change.object().kind_and_name();
        let object = Self::of_object(change.object());
        match &change.edit {
            Edit::Drop(_) => object.filter(|object| !matches!(object, Self::Partitions)),
            Edit::Index { from: Some(_), .. } => object,
            Edit::Set { .. } => {
                object.filter(|object| matches!(object, Self::Partitions | Self::PrimaryKey))
            }
            Edit::Check { from: Some(_), .. } => name.map(Self::ColumnCheck),
            Edit::Collation { .. } | Edit::Type { changes_collation: true, .. } => {
                name.map(Self::Collation)
            }
            Edit::Constraints { dropped } => Some(Self::Constraints(dropped)),
            Edit::Add(_)
            | Edit::Index { from: None, .. }
            | Edit::Check { from: None, .. }
            | Edit::Rename { .. }
            | Edit::Move { .. }
            | Edit::Type { .. }
            | Edit::Default { .. }
            | Edit::Nullability { .. }
            | Edit::NotNull { .. }
            | Edit::FillNulls(_)
            | Edit::Expression { .. }
            | Edit::Attribute(_)
            | Edit::Relabel { .. }
            | Edit::Suspend(_)
            | Edit::Restore(_)
            | Edit::Verify(_)
            | Edit::Step(_) => None,
        }
    }

    fn of_object(object: Object<&'a str>) -> Option<Self> {
        match object {
            Object::Partitions => Some(Self::Partitions),
            Object::PrimaryKey => Some(Self::PrimaryKey),
            Object::Column(name) => Some(Self::Column(name)),
            Object::Index(name) | Object::ForeignKey(name) | Object::Exclusion(name) => {
                Some(Self::Rule(Some(name)))
            }
            Object::Check(name) => Some(Self::Rule(name)),
            Object::Table
            | Object::FullText
            | Object::Engine
            | Object::RowFormat
            | Object::Charset
            | Object::Option
            | Object::Comment(_)
            | Object::Parent
            | Object::Placement
            | Object::Schema(_)
            | Object::Type(_)
            | Object::Sequence(_)
            | Object::Rows
            | Object::Columns
            | Object::Constraints
            | Object::Attached(_) => None,
        }
    }
}
