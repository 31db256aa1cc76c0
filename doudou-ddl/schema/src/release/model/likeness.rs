//! Finds the columns that look renamed, although no `rename_from` says so.

use crate::Kind;
use crate::capacity::Capacity;
use crate::declared::{Column, Table, Type};
use crate::plan::{Change, Object, Sign};
use crate::storage::Storage as _;

/// The resemblance of a new field to a column that has none, closest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Likeness {
    /// The type and the nullability are equal.
    Same,
    /// The field has a wider type, or differs in its nullability.
    Similar,
}

impl Likeness {
    /// Returns `None` if the field `new` is unlikely to be the column `old`.
    pub(crate) fn of(
        kind: Kind,
        (actual, old): (&Table, &Column),
        (own, new): (&Table, &Column),
    ) -> Option<Self> {
        let (was, is) = (kind.capacity(actual, old), kind.capacity(own, new));
        let is_wider = match (&was, &is) {
            _ if (old.ty == Type::Bool) != (new.ty == Type::Bool) => false,
            (Capacity::Integer(_, greatest), Capacity::Integer(_, max)) => greatest <= max,
            (Capacity::Integer(..), _) => {
                matches!(new.ty, Type::Float | Type::Double | Type::Decimal | Type::BigDecimal)
            }
            _ => is.holds(&was),
        };
        match was == is && old.nullable == new.nullable {
            _ if new.generated.is_some() || new.fill.is_some() => None,
            true => Some(Self::Same),
            false => is_wider.then_some(Self::Similar),
        }
    }
}

/// Returns the added column that is most like the dropped column `old`, and so may be that column
/// under a new name.
pub(crate) fn lookalike<'a>(
    kind: Kind,
    [actual, planned]: [&Table; 2],
    old: &str,
    changes: impl IntoIterator<Item = &'a Change>,
) -> Option<&'a str> {
    let old = actual.column(old)?;
    let rated =
        changes.into_iter().filter(|change| change.sign() == Sign::Add).filter_map(|change| {
            let Object::Column(name) = change.object() else { return None };
            Some((Likeness::of(kind, (actual, old), (planned, planned.column(name)?))?, name))
        });
    rated.min_by_key(|(likeness, _)| *likeness).map(|(_, name)| name)
}

/// Returns the advice for the dropped column `old`, which may now be `new`.
pub(crate) fn drop_advice(old: &str, new: &str) -> String {
    format!("if it is now `{new}`, write `#[dd(rename_from = \"{old}\")]` to keep the values")
}
