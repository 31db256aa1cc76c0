//! The decoder of named values in queries, urlencoded forms and multipart forms.
//!
//! The generator lists the names and shapes that a method declares. [`names`] finds the declared
//! name for a sent one, [`values`] adapts a text to its shape, and [`slots`] collects the results.
//! [`nested`](super::nested) applies the same rules at each level of a `#[body]` form.

mod misplaced;
pub(super) mod names;
mod report;
pub(super) mod slots;
pub(super) mod values;

use std::borrow::Cow;
use std::ops::Range;

use serde::de::DeserializeOwned;

use super::parameter::{invalid, read_struct};
use super::urlencoded::Pairs;
use super::{Encoded, Rejection};
use crate::body::shape::Member;
pub use misplaced::unread_body;
pub use slots::Slot;
use slots::Spellings;

/// Maximum number of fields in a `#[body]` form, and of fields with another spelling elsewhere.
pub(super) const MOST_FIELDS: usize = 10_000;

/// The named values that a method declares.
#[derive(Debug)]
pub struct Fields {
    pub(super) members: &'static [Member],
    /// The names of struct parameters. A client may put one before a field: `filter[ids]`.
    structs: &'static [&'static str],
    /// Names with another meaning, such as those of API keys.
    reserved: &'static [&'static str],
    /// Whether unknown names are refused.
    is_closed: bool,
    /// The first letters of all names, by which most unrelated names are skipped.
    initials: u64,
}

impl Fields {
    /// The table of a method without such values.
    pub const NONE: Self = Self::new(&[], &[], &[]);

    /// Creates a table from the values, the names of their structs, and names to leave alone.
    pub const fn new(
        members: &'static [Member],
        structs: &'static [&'static str],
        reserved: &'static [&'static str],
    ) -> Self {
        let mut initials = names::initials(structs);
        let mut rest = members;
        while let [(names, _), later @ ..] = rest {
            initials |= names::initials(names);
            rest = later;
        }
        Self { members, structs, reserved, is_closed: false, initials }
    }

    /// Refuses unknown names.
    #[must_use]
    pub const fn closed(self) -> Self {
        Self { is_closed: true, initials: u64::MAX, ..self }
    }

    /// Puts the fields of a query and of a urlencoded form into one slot for each declared name.
    ///
    /// # Errors
    ///
    /// 400 for a value that isn't UTF-8, an ambiguous name, and spellings with different values.
    pub fn read<'a>(
        &self,
        query: Option<&'a str>,
        mut form: &'a [u8],
        slots: &mut [Slot<Cow<'a, str>>],
    ) -> Result<(), Rejection> {
        let mut spellings = Spellings::default();
        let mut last = 0;
        let mut pairs = Pairs::of_query(query);
        loop {
            match pairs.next() {
                Some((name, value)) => self.add(&name, value, &mut last, slots, &mut spellings)?,
                None if form.is_empty() => return spellings.settle(self, slots),
                None => pairs = Pairs::of_form(std::mem::take(&mut form)),
            }
        }
    }

    /// Adds one field. Most clients keep the declared order, so the search begins at the index `last`.
    #[inline]
    fn add<'a>(
        &self,
        name: &str,
        value: Encoded<'a>,
        last: &mut usize,
        slots: &mut [Slot<Cow<'a, str>>],
        spellings: &mut Spellings<Cow<'a, str>>,
    ) -> Result<(), Rejection> {
        if self.initials & names::initial(name) == 0 {
            return Ok(());
        }
        let is_it = |index: &usize| self.name(*index) == name;
        let found = (*last..self.members.len()).find(is_it).or_else(|| (0..*last).find(is_it));
        let Some(index) = found else { return self.add_other(name, value, spellings) };
        *last = index;
        slots[index].push(value.adapted(name, self.members[index].1)?);
        Ok(())
    }

    #[cold]
    fn add_other<'a>(
        &self,
        name: &str,
        value: Encoded<'a>,
        spellings: &mut Spellings<Cow<'a, str>>,
    ) -> Result<(), Rejection> {
        let place = value.place;
        if let Some(found) = self.resolve(place, name)? {
            return spellings.push(found, value.adapted(name, self.members[found.index].1)?);
        }
        // For an object, clients send its JSON, `[object Object]`, or only its keys.
        let is_object = |text: Cow<'_, str>| {
            text.starts_with(['{', '[']) || matches!(self.resolve(place, &text), Ok(Some(_)))
        };
        if self.is_struct(name) && value.decode(name).is_ok_and(is_object) {
            return Err(invalid(place, name, "send each of its fields as a parameter"));
        }
        if self.is_closed && !self.reserved.contains(&name) {
            let known = Vec::from_iter(self.members.iter().map(|(names, _)| names[0])).join("`, `");
            return Err(invalid(place, name, &format!("unknown field, expected one of `{known}`")));
        }
        Ok(())
    }

    #[inline]
    fn name(&self, index: usize) -> &'static str {
        self.members[index].0[0]
    }

    /// Reads a struct whose fields are in a range of the slots.
    ///
    /// # Errors
    ///
    /// 400 when a field is missing or has a wrong value.
    pub fn structure<T: DeserializeOwned>(
        &self,
        slots: &[Slot<Cow<'_, str>>],
        range: Range<usize>,
        is_flattened: bool,
    ) -> Result<T, Rejection> {
        let members = &self.members[range.clone()];
        let mut pairs = Vec::with_capacity(members.len());
        let mut empty = Vec::new();
        for ((names, shape), slot) in members.iter().zip(&slots[range]) {
            match slot.values() {
                Some([]) if values::is_list(shape) => empty.push(names[0].to_owned()),
                Some(texts) => {
                    pairs
                        .extend(texts.iter().map(|text| (names[0].into(), Some((&**text).into()))));
                }
                None => {}
            }
        }
        read_struct(if is_flattened { members } else { &[] }, pairs, &empty)
    }
}
