//! Finds the columns that look renamed, although no `rename_from` says so.

use crate::Kind;
use crate::capacity::Capacity;
use crate::declared::{Column, Table, Type};
use crate::plan::{Change, Object, Sign};
use crate::storage::Storage as _;

/// The resemblance of a new field to an existing column without a field, closest first.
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
        // A computed field gets its values from its expression, and needs none of an old column.
        if new.generated.is_some() || new.fill.is_some() {
            return None;
        }

        let old_holds = kind.capacity(actual, old);
        let new_holds = kind.capacity(own, new);
        if old_holds == new_holds && old.nullable == new.nullable {
            return Some(Self::Same);
        }

        // A database may store a flag as an integer, but a number is no wider flag.
        if (old.ty == Type::Bool) != (new.ty == Type::Bool) {
            return None;
        }
        let is_wider = match (&old_holds, &new_holds) {
            (Capacity::Integer(_, old_max), Capacity::Integer(_, new_max)) => old_max <= new_max,
            (Capacity::Integer(..), _) => {
                matches!(new.ty, Type::Float | Type::Double | Type::Decimal | Type::BigDecimal)
            }
            _ => new_holds.holds(&old_holds),
        };
        if is_wider { Some(Self::Similar) } else { None }
    }
}

/// The possible renames in one table: each pair of a column without a field and a new field that
/// resembles it.
pub(crate) struct Renames<'a>(Vec<Pair<'a>>);

#[derive(Clone, Copy, PartialEq, Eq)]
struct Pair<'a> {
    old: &'a str,
    new: &'a str,
    likeness: Likeness,
}

/// The evidence that a new field is a renamed column.
pub(crate) struct Suspicion<'a> {
    pub(crate) likeness: Likeness,
    /// The name of that column, if it and the field are each the only closest match of the other.
    pub(crate) partner: Option<&'a str>,
}

impl<'a> Renames<'a> {
    /// Pairs the columns `old` of the table `actual` with the fields `new` of the struct `own`.
    pub(crate) fn new(
        kind: Kind,
        [actual, own]: [&Table; 2],
        old: &[&'a Column],
        new: &[&'a Column],
    ) -> Self {
        let mut pairs = Vec::new();
        for &column in old {
            for &field in new {
                if let Some(likeness) = Likeness::of(kind, (actual, column), (own, field)) {
                    pairs.push(Pair { old: &column.name, new: &field.name, likeness });
                }
            }
        }
        Self(pairs)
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
                && let Some(column) = table.column(name)
                && !list.contains(&column)
            {
                list.push(column);
            }
        }
        Self::new(kind, [actual, planned], &old, &new)
    }

    /// Returns the pairs with the closest likeness among those that satisfy `test`.
    fn closest(&self, test: impl Fn(&Pair<'_>) -> bool) -> Vec<Pair<'a>> {
        let mut pairs: Vec<_> = self.0.iter().copied().filter(test).collect();
        let best = pairs.iter().map(|pair| pair.likeness).min();
        pairs.retain(|pair| Some(pair.likeness) == best);
        pairs
    }

    /// Whether the column and the field of `pair` are each the only closest match of the other.
    fn is_unambiguous(&self, pair: Pair<'a>) -> bool {
        self.closest(|other| other.old == pair.old) == [pair]
            && self.closest(|other| other.new == pair.new) == [pair]
    }

    /// Returns the evidence that a new field is an existing column, if there is any.
    pub(crate) fn of_new(&self, field: &str) -> Option<Suspicion<'a>> {
        let pair = *self.closest(|pair| pair.new == field).first()?;
        let partner = if self.is_unambiguous(pair) { Some(pair.old) } else { None };
        Some(Suspicion { likeness: pair.likeness, partner })
    }

    /// Returns the advice for a dropped column, if it may be a new field.
    pub(crate) fn drop_advice(&self, old: &str) -> Option<String> {
        let pair = *self.closest(|pair| pair.old == old).first()?;
        let attribute = format!("`#[dd(rename_from = \"{old}\")]`");
        if self.is_unambiguous(pair) {
            Some(format!("if it is now `{}`, write {attribute} to keep the values", pair.new))
        } else {
            Some(format!("if it was renamed, write {attribute} on its field to keep the values"))
        }
    }
}
