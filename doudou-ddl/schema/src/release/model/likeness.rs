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
    fn of(
        kind: Kind,
        (actual, old): (&Table, &Column),
        (own, new): (&Table, &Column),
    ) -> Option<Self> {
        let was = kind.capacity(actual, old);
        let is = kind.capacity(own, new);
        let is_wider = match (&was, &is) {
            _ if (old.ty == Type::Bool) != (new.ty == Type::Bool) => false,
            (Capacity::Integer(_, greatest), Capacity::Integer(_, max)) => greatest <= max,
            (Capacity::Integer(..), _) => {
                matches!(new.ty, Type::Float | Type::Double | Type::Decimal | Type::BigDecimal)
            }
            _ => is.holds(&was),
        };
        if new.generated.is_some() || new.fill.is_some() {
            None
        } else if was == is && old.nullable == new.nullable {
            Some(Self::Same)
        } else {
            is_wider.then_some(Self::Similar)
        }
    }
}

/// The ways in which the new fields of one struct could be columns that have no field.
pub(crate) struct Renames<'a>(Vec<Pair<'a>>);

#[derive(Clone, Copy, PartialEq, Eq)]
struct Pair<'a> {
    old: &'a str,
    new: &'a str,
    likeness: Likeness,
}

/// The sign that a column was renamed.
pub(crate) struct Suspicion<'a> {
    pub(crate) likeness: Likeness,
    /// Its other name, if each of the two is the only closest match of the other.
    pub(crate) partner: Option<&'a str>,
}

impl<'a> Renames<'a> {
    pub(crate) fn new(
        kind: Kind,
        [actual, own]: [&Table; 2],
        old: &[&'a Column],
        new: &[&'a Column],
    ) -> Self {
        let pairs = old.iter().flat_map(|old| new.iter().map(move |new| (*old, *new)));
        let pairs = pairs.filter_map(|(old, new)| {
            let likeness = Likeness::of(kind, (actual, old), (own, new))?;
            Some(Pair { old: &old.name, new: &new.name, likeness })
        });
        Self(pairs.collect())
    }

    /// Pairs the columns that `changes` drop from `actual` with those that they add.
    pub(crate) fn among<'c>(
        kind: Kind,
        [actual, planned]: [&'a Table; 2],
        changes: impl IntoIterator<Item = &'c Change>,
    ) -> Self {
        let mut old = Vec::new();
        let mut new = Vec::new();
        for change in changes {
            let (list, table) = match change.sign() {
                Sign::Remove => (&mut old, actual),
                Sign::Add => (&mut new, planned),
                Sign::Change => continue,
            };
            if let Object::Column(name) = change.object()
                && let Some(column) = table.column(name).filter(|column| !list.contains(column))
            {
                list.push(column);
            }
        }
        Self::new(kind, [actual, planned], &old, &new)
    }

    fn closest(&self, is_its: impl Fn(&Pair<'_>) -> bool) -> Vec<Pair<'a>> {
        let mut pairs: Vec<_> = self.0.iter().copied().filter(is_its).collect();
        let best = pairs.iter().map(|pair| pair.likeness).min();
        pairs.retain(|pair| Some(pair.likeness) == best);
        pairs
    }

    fn suspect(
        &self,
        is_its: impl Fn(&Pair<'_>) -> bool,
        other: fn(Pair<'a>) -> &'a str,
    ) -> Option<Suspicion<'a>> {
        let pair = *self.closest(is_its).first()?;
        let is_unique = self.closest(|other| other.old == pair.old) == [pair]
            && self.closest(|other| other.new == pair.new) == [pair];
        Some(Suspicion { likeness: pair.likeness, partner: is_unique.then(|| other(pair)) })
    }

    /// Returns the sign that a new field is an existing column.
    pub(crate) fn of_new(&self, field: &str) -> Option<Suspicion<'a>> {
        self.suspect(|pair| pair.new == field, |pair| pair.old)
    }

    /// Returns the advice for a dropped column, if it may be a new field.
    pub(crate) fn drop_advice(&self, old: &str) -> Option<String> {
        let attribute = format!("`#[dd(rename_from = \"{old}\")]`");
        Some(match self.suspect(|pair| pair.old == old, |pair| pair.new)?.partner {
            Some(new) => format!("if it is now `{new}`, write {attribute} to keep the values"),
            None => format!("if it was renamed, write {attribute} on its field to keep the values"),
        })
    }
}
