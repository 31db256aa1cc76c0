//! The decoder of named values in queries, urlencoded forms and multipart forms.
//!
//! The generator lists the names and shapes that a method declares. [`names`] finds the declared
//! name for a sent one, [`values`] adapts a text to its shape, and [`slots`] collects the results.
//! [`nested`](super::nested) applies the same rules at each level of a `#[body]` form.

mod ignored;
mod index;
mod misplaced;
pub(super) mod names;
mod report;
pub(super) mod slots;
pub(super) mod values;

use std::borrow::Cow;
use std::ops::Range;

use serde::de::DeserializeOwned;

use super::parameter::read_struct;
use super::place::{invalid, not_utf8};
use super::{Place, Rejection, urlencoded, warnings};
use crate::body::shape::Member;
use index::Index;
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
    pub(super) reserved: &'static [&'static str],
    /// Whether unknown names are refused.
    is_closed: bool,
    index: Index,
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
        Self { members, structs, reserved, is_closed: false, index: Index::new(members, structs) }
    }

    /// Refuses unknown names.
    #[must_use]
    pub const fn closed(self) -> Self {
        Self { is_closed: true, ..self }
    }

    /// Puts the fields of a query and of a urlencoded form into one slot for each declared name.
    ///
    /// # Errors
    ///
    /// 400 for a value that isn't UTF-8, an ambiguous name, and spellings with different values.
    #[inline]
    pub fn read<'a>(
        &self,
        query: Option<&'a str>,
        form: &'a [u8],
        slots: &mut [Slot<Cow<'a, str>>],
    ) -> Result<(), Rejection> {
        let mut spellings = Spellings::default();
        if let Some(query) = query {
            self.read_text(Place::Query, query, slots, &mut spellings)?;
        }
        if !form.is_empty() {
            match str::from_utf8(form) {
                Ok(text) => self.read_text(Place::Form, text, slots, &mut spellings)?,
                Err(_) => form
                    .split(|byte| *byte == b'&')
                    .try_for_each(|field| self.add(Place::Form, field, slots, &mut spellings))?,
            }
        }
        let has_unknown = spellings.has_unknown;
        spellings.settle(self, slots)?;
        if has_unknown && (slots.iter().any(Slot::is_absent) || warnings::is_keyed()) {
            self.report_ignored([query.unwrap_or_default().as_bytes(), form], slots);
        }
        Ok(())
    }

    /// Takes the fields that need no change, skips unrelated ones, and adds the rest.
    fn read_text<'a>(
        &self,
        place: Place,
        mut text: &'a str,
        slots: &mut [Slot<Cow<'a, str>>],
        spellings: &mut Spellings<Cow<'a, str>>,
    ) -> Result<(), Rejection> {
        while !text.is_empty() {
            let found = self.index.find(self.members, text);
            let is_plain = |index: usize, slot: &Slot<_>| {
                let shape = self.members[index].1;
                values::layout(shape).is_none() && (slot.is_absent() || values::is_list(shape))
            };
            if let Some((index, rest)) = found
                && let Some((value, later)) = index::plain_value(rest)
                && is_plain(index, &slots[index])
                && slots[index].append(value.into())
            {
                text = later;
                continue;
            }
            let (field, later) =
                text.split_at(text.bytes().position(|byte| byte == b'&').unwrap_or(text.len()));
            if let Some((index, rest)) = found
                && let Some(encoded @ [_, ..]) = field.as_bytes().get(text.len() - rest.len()..)
                && is_plain(index, &slots[index])
                && urlencoded::decode(encoded).is_some_and(|value| slots[index].append(value))
            {
                // The value needed only its escapes decoded.
            } else if found.is_some() || self.is_closed || self.index.may_mean(field) {
                self.add(place, field.as_bytes(), slots, spellings)?;
            } else {
                spellings.has_unknown = true;
            }
            text = later.get(1..).unwrap_or_default();
        }
        Ok(())
    }

    /// Adds an encoded field.
    #[inline(never)]
    fn add<'a>(
        &self,
        place: Place,
        field: &'a [u8],
        slots: &mut [Slot<Cow<'a, str>>],
        spellings: &mut Spellings<Cow<'a, str>>,
    ) -> Result<(), Rejection> {
        let (name, rest) =
            field.split_at(field.iter().position(|byte| *byte == b'=').unwrap_or(field.len()));
        let value = |name: &str, index: usize| match rest.get(1..).map(urlencoded::decode) {
            Some(Some(text)) => Ok(values::adapt(text, self.members[index].1)),
            Some(None) => Err(not_utf8(place, name)),
            // `?verbose` isn't a blank input.
            None => Ok(Some("".into())),
        };
        let mut push = |index: usize| {
            let name = self.name(index);
            let shape = self.members[index].1;
            let value = value(name, index)?;
            slots[index].check_repeat(value.as_ref(), shape, place, name)?;
            slots[index].push(value, shape).map_err(|gap| invalid(place, name, gap))
        };
        let exact =
            |name: &[u8]| self.members.iter().position(|(names, _)| names[0].as_bytes() == name);
        if let Some(index) = exact(name) {
            return push(index);
        }
        let Some(name) = urlencoded::decode(name).filter(|_| !field.is_empty()) else {
            return Ok(());
        };
        let name = name.trim_start_matches('\u{feff}');
        if let Some(index) = exact(name.as_bytes()) {
            return push(index);
        }
        if let Some(found) = self.resolve(place, name)? {
            return spellings.push(found, value(name, found.index)?);
        }
        // For an object, clients send its JSON, `[object Object]`, or only its keys.
        let is_object = |text: Cow<'_, str>| {
            text.starts_with(['{', '[']) || matches!(self.resolve(place, &text), Ok(Some(_)))
        };
        if self.is_struct(name) && rest.get(1..).and_then(urlencoded::decode).is_some_and(is_object)
        {
            return Err(invalid(place, name, "send each of its fields as a parameter"));
        }
        if self.is_closed && !self.reserved.contains(&name) {
            let known =
                self.members.iter().map(|(names, _)| names[0]).collect::<Vec<_>>().join("`, `");
            return Err(invalid(place, name, &format!("unknown field, expected one of `{known}`")));
        }
        spellings.has_unknown = true;
        Ok(())
    }

    /// Whether a name may stand for a declared one. Most unrelated names fail this quick test.
    pub(super) fn may_mean(&self, name: &str) -> bool {
        self.index.may_mean(name)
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
