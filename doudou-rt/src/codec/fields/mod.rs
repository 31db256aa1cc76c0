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
use crate::body::shape::{Member, Shape};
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
                Err(_) => {
                    for field in form.split(|byte| *byte == b'&') {
                        self.add(Place::Form, field, slots, &mut spellings)?;
                    }
                }
            }
        }

        let has_unknown = spellings.has_unknown;
        spellings.settle(self, slots)?;
        if has_unknown && (slots.iter().any(Slot::is_absent) || warnings::is_keyed()) {
            self.report_ignored(query.unwrap_or_default(), form, slots);
        }
        Ok(())
    }

    /// Reads the fields of a query or a form. Common fields take a fast path, unrelated ones are
    /// skipped, and the rest go to [`add`](Self::add).
    fn read_text<'a>(
        &self,
        place: Place,
        mut text: &'a str,
        slots: &mut [Slot<Cow<'a, str>>],
        spellings: &mut Spellings<Cow<'a, str>>,
    ) -> Result<(), Rejection> {
        while !text.is_empty() {
            let declared = self.index.find(self.members, text);
            // The fastest path: a declared name, and a value without escapes.
            if let Some((index, rest)) = declared
                && let Some((value, later)) = index::plain_value(rest)
                && self.can_append(index, &slots[index])
                && slots[index].append(value.into())
            {
                text = later;
                continue;
            }

            let end = text.bytes().position(|byte| byte == b'&').unwrap_or(text.len());
            let (field, later) = text.split_at(end);
            if let Some((index, rest)) = declared
                && let Some(encoded @ [_, ..]) = field.as_bytes().get(text.len() - rest.len()..)
                && self.can_append(index, &slots[index])
                && let Some(value) = urlencoded::decode(encoded)
                && slots[index].append(value)
            {
                // The value needed only its escapes decoded.
            } else if declared.is_some() || self.is_closed || self.index.may_mean(field) {
                self.add(place, field.as_bytes(), slots, spellings)?;
            } else {
                spellings.has_unknown = true;
            }
            text = later.get(1..).unwrap_or_default();
        }
        Ok(())
    }

    /// Whether a value that isn't empty can go straight into the `slot` of the member `index`. A
    /// time must be adapted first, and a second value is checked unless the member is a list.
    #[inline]
    fn can_append(&self, index: usize, slot: &Slot<Cow<'_, str>>) -> bool {
        let shape = self.members[index].1;
        values::layout(shape).is_none() && (slot.is_absent() || values::is_list(shape))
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
        let (name, encoded) = match field.iter().position(|byte| *byte == b'=') {
            Some(equals) => (&field[..equals], Some(&field[equals + 1..])),
            None => (field, None),
        };
        if let Some(index) = self.exact_index(name) {
            return self.add_exact(place, index, encoded, &mut slots[index]);
        }
        if field.is_empty() {
            return Ok(());
        }

        // The name may be a declared one with escapes or a byte order mark, or another spelling.
        let Some(name) = urlencoded::decode(name) else { return Ok(()) };
        let name = name.trim_start_matches('\u{feff}');
        if let Some(index) = self.exact_index(name.as_bytes()) {
            return self.add_exact(place, index, encoded, &mut slots[index]);
        }
        if let Some(found) = self.resolve(place, name)? {
            let value = decode_value(place, name, encoded, self.members[found.index].1)?;
            return spellings.push(found, value);
        }

        if self.is_struct(name) && encoded.is_some_and(|value| self.is_whole_object(place, value)) {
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

    /// Returns the index of the member with exactly this name. Aliases don't count.
    fn exact_index(&self, name: &[u8]) -> Option<usize> {
        self.members.iter().position(|(names, _)| names[0].as_bytes() == name)
    }

    /// Adds a value that was sent under the exact name of the member `index` to its `slot`.
    fn add_exact<'a>(
        &self,
        place: Place,
        index: usize,
        encoded: Option<&'a [u8]>,
        slot: &mut Slot<Cow<'a, str>>,
    ) -> Result<(), Rejection> {
        let name = self.name(index);
        let shape = self.members[index].1;
        let value = decode_value(place, name, encoded, shape)?;
        slot.check_repeat(value.as_ref(), shape, place, name)?;
        slot.push(value, shape).map_err(|gap| invalid(place, name, gap))
    }

    /// Whether an encoded value stands for a whole object. For one, clients send its JSON,
    /// `[object Object]`, or only its keys.
    fn is_whole_object(&self, place: Place, encoded: &[u8]) -> bool {
        let Some(text) = urlencoded::decode(encoded) else { return false };
        text.starts_with(['{', '[']) || matches!(self.resolve(place, &text), Ok(Some(_)))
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
        let mut empty_lists = Vec::new();
        for ((names, shape), slot) in members.iter().zip(&slots[range]) {
            match slot.values() {
                Some([]) if values::is_list(shape) => empty_lists.push(names[0].to_owned()),
                Some(texts) => {
                    let values = texts.iter().map(|text| Cow::Borrowed(&**text));
                    pairs.extend(values.map(|value| (Cow::Borrowed(names[0]), Some(value))));
                }
                None => {}
            }
        }
        // The shapes are needed only if serde buffers the fields, which hides their types.
        read_struct(if is_flattened { members } else { &[] }, pairs, &empty_lists)
    }
}

/// Decodes the value of the field `name`, and adapts it to `shape`. `encoded` is `None` if the
/// field has no `=`. Returns `None` for a blank input.
fn decode_value<'a>(
    place: Place,
    name: &str,
    encoded: Option<&'a [u8]>,
    shape: &Shape,
) -> Result<Option<Cow<'a, str>>, Rejection> {
    // `?verbose` isn't a blank input.
    let Some(encoded) = encoded else { return Ok(Some("".into())) };
    let text = urlencoded::decode(encoded).ok_or_else(|| not_utf8(place, name))?;
    Ok(values::adapt(text, shape))
}
