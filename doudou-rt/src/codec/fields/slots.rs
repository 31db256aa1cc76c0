//! Collects the values of each declared name, and compares those of its spellings.

use std::borrow::Cow;
use std::collections::BTreeMap;

use super::names::Found;
use super::values::is_list;
use super::{Fields, MOST_FIELDS};
use crate::codec::place::{conflict, invalid};
use crate::codec::{Place, Rejection, Shape, lenient_texts, warnings};

/// The error for a list in place of a single value.
pub(in crate::codec) const NOT_A_LIST: &str = "it takes one value, but several were sent";

/// The error for a blank item of a list. Without it, the later ones would change their positions.
pub(in crate::codec) const GAP: &str = "a blank item comes before another one";

/// The values that were sent for one name.
#[expect(missing_debug_implementations, reason = "the values may be secret")]
#[non_exhaustive]
pub enum Slot<T> {
    /// The name wasn't sent.
    Absent,
    /// One value, which needs no allocation.
    One(T),
    /// Any number of values, and whether a blank input followed them.
    Many(Vec<T>, bool),
}

impl<T> Slot<T> {
    /// Creates the slots for a table.
    #[inline]
    pub fn all<const N: usize>() -> [Self; N] {
        std::array::from_fn(|_| Self::Absent)
    }

    /// Adds a value. Returns `false` instead if a blank input came before it.
    #[inline]
    pub(super) fn append(&mut self, value: T) -> bool {
        match self {
            Self::Absent => *self = Self::One(value),
            Self::Many(values, false) => values.push(value),
            Self::Many(_, true) => return false,
            Self::One(_) => {
                let mut values = Vec::with_capacity(8);
                values.extend(self.last());
                values.push(value);
                *self = Self::Many(values, false);
            }
        }
        true
    }

    /// Adds a value, or a blank input if it is `None`. A blank input ends a list, so that a further
    /// item fails with [`GAP`]. For any other shape, it clears the slot, and a value may follow.
    pub(in crate::codec) fn push(
        &mut self,
        value: Option<T>,
        shape: &Shape,
    ) -> Result<(), &'static str> {
        let follows_blank = matches!(self, Self::Many(_, true));
        if !is_list(shape) && (value.is_none() || follows_blank) {
            *self = Self::Absent;
        }
        let Some(value) = value else {
            *self = Self::Many(self.list().unwrap_or_default(), true);
            return Ok(());
        };
        if self.append(value) { Ok(()) } else { Err(GAP) }
    }

    /// Reports a further value that would replace another one. A checkbox may do that.
    pub(in crate::codec) fn check_repeat(
        &self,
        value: Option<&T>,
        shape: &Shape,
        place: Place,
        name: &str,
    ) -> Result<(), Rejection>
    where
        T: PartialEq,
    {
        let differs =
            self.values().and_then(<[T]>::last).is_some_and(|earlier| Some(earlier) != value);
        if differs && !is_list(shape) && !matches!(shape.unrestricted(), Shape::Bool) {
            return warnings::repeated(place, name);
        }
        Ok(())
    }

    pub(in crate::codec) fn values(&self) -> Option<&[T]> {
        match self {
            Self::Absent => None,
            Self::One(value) => Some(std::slice::from_ref(value)),
            Self::Many(values, _) => Some(values),
        }
    }

    /// Whether the name wasn't sent.
    pub fn is_absent(&self) -> bool {
        matches!(self, Self::Absent)
    }

    /// Takes the last value. A checkbox thus overrides a hidden input before it.
    #[inline]
    pub fn last(&mut self) -> Option<T> {
        match std::mem::replace(self, Self::Absent) {
            Self::Absent => None,
            Self::One(value) => Some(value),
            Self::Many(mut values, _) => values.pop(),
        }
    }

    /// Takes all values, or returns `None` if the name wasn't sent.
    #[inline]
    pub fn list(&mut self) -> Option<Vec<T>> {
        match std::mem::replace(self, Self::Absent) {
            Self::Absent => None,
            Self::One(value) => Some(vec![value]),
            Self::Many(values, _) => Some(values),
        }
    }
}

impl Slot<Cow<'_, str>> {
    /// Converts the values of a struct's field for a `#[lenient]` service.
    pub fn convert(&mut self, shape: &Shape) {
        if let Some(texts) = self.list() {
            *self = Self::Many(lenient_texts(texts, shape), false);
        }
    }
}

/// The fields whose names aren't spelled as declared.
pub(in crate::codec) struct Spellings<T> {
    spelled: Vec<Spelled<T>>,
    /// Whether a field was skipped, because it stands for no declared name.
    pub(super) has_unknown: bool,
}

/// A field whose name isn't spelled as declared.
struct Spelled<T> {
    /// The index of the member that it stands for.
    index: usize,
    place: Place,
    /// The sent name, without the number of an item.
    name: String,
    /// The number of an item, as in [`Found`].
    position: Option<u32>,
    /// `None` for a blank input.
    value: Option<T>,
}

/// The values that were sent under one spelling of a name.
struct Group<T> {
    /// The place of the first value.
    place: Place,
    slot: Slot<T>,
}

impl<T> Default for Spellings<T> {
    fn default() -> Self {
        Self { spelled: Vec::new(), has_unknown: false }
    }
}

impl<T: PartialEq> Spellings<T> {
    pub(in crate::codec) fn push(
        &mut self,
        Found { index, place, stem, position }: Found<'_>,
        value: Option<T>,
    ) -> Result<(), Rejection> {
        let suffix = if position.is_some() { "[]" } else { "" };
        let name = [stem, suffix].concat();
        if self.spelled.len() == MOST_FIELDS {
            return Err(invalid(
                place,
                &name,
                &format!("there are more than {MOST_FIELDS} fields"),
            ));
        }
        self.spelled.push(Spelled { index, place, name, position, value });
        Ok(())
    }

    /// Moves the values into the slots. All spellings of a name must have the same values.
    #[inline]
    pub(in crate::codec) fn settle(
        self,
        fields: &Fields,
        slots: &mut [Slot<T>],
    ) -> Result<(), Rejection> {
        if self.spelled.is_empty() { Ok(()) } else { self.compare(fields, slots) }
    }

    #[cold]
    fn compare(mut self, fields: &Fields, slots: &mut [Slot<T>]) -> Result<(), Rejection> {
        // Collect the values of each spelling, with numbered items in the order of their numbers.
        self.spelled.sort_by_key(|field| field.position);
        let mut groups = BTreeMap::new();
        for Spelled { index, place, name, value, .. } in self.spelled {
            let shape = fields.members[index].1;
            let group =
                groups.entry((index, name.clone())).or_insert(Group { place, slot: Slot::Absent });
            if !name.ends_with("[]") {
                group.slot.check_repeat(value.as_ref(), shape, place, fields.name(index))?;
            }
            group.slot.push(value, shape).map_err(|gap| invalid(place, &name, gap))?;
        }

        // Each spelling must agree with the one that has filled the slot. At first, that is the
        // declared name.
        let mut filled_by = BTreeMap::new();
        for ((index, name), Group { place, mut slot }) in groups {
            let values = slot.list().unwrap_or_default();
            if values.len() > 1 && name.ends_with("[]") && !is_list(fields.members[index].1) {
                return Err(invalid(place, &name, NOT_A_LIST));
            }
            if slots[index].values().is_some_and(|earlier| earlier != values) {
                let other = filled_by.get(&index).map_or(fields.name(index), String::as_str);
                return Err(conflict(place, &name, other));
            }
            slots[index] = Slot::Many(values, false);
            filled_by.insert(index, name);
        }
        Ok(())
    }
}
