//! Recognises declared and unrelated names in an encoded text, without decoding it.

use crate::body::shape::Member;

/// A summary of the declared names, by the low five bits of their first letter, which ignore case.
#[derive(Debug)]
pub(super) struct Index {
    /// The position of the first member with each initial, or `u8::MAX` if there is none before
    /// that position. The search for a member starts there.
    starts: [u8; 32],
    /// The union of the [`signature`]s of the names with each initial.
    signatures: [u32; 32],
}

/// Returns the low five bits of the first byte, which index the arrays of an [`Index`].
const fn initial(name: &str) -> usize {
    if let [first, ..] = name.as_bytes() { *first as usize % 32 } else { 0 }
}

/// Returns a bit that all plain spellings of a name share, or `None` if it has an escape, a bracket
/// or another sign. The name ends at `=`.
#[inline]
const fn signature(name: &str) -> Option<u32> {
    let mut rest = name.as_bytes();
    let mut sum = 0_u8;
    while let [byte, later @ ..] = rest {
        match *byte {
            b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' => sum = sum.wrapping_add(*byte),
            b'_' | b'-' => {}
            b'=' => break,
            _ => return None,
        }
        rest = later;
    }
    // The two cases of a letter differ by 32, so they give the same bit.
    Some(1 << (sum % 32))
}

impl Index {
    pub(super) const fn new(mut members: &[Member], structs: &[&str]) -> Self {
        let mut index = Self { starts: [u8::MAX; 32], signatures: [0; 32] };
        index.add(structs);
        // Go backwards, so that the first member with an initial overwrites the later ones.
        while let [earlier @ .., (names, _)] = members {
            if earlier.len() < u8::MAX as usize {
                index.starts[initial(names[0])] = earlier.len() as u8;
            }
            index.add(names);
            members = earlier;
        }
        index
    }

    const fn add(&mut self, mut names: &[&str]) {
        while let [name, later @ ..] = names {
            self.signatures[initial(name)] |= match signature(name) {
                Some(bit) => bit,
                // Any field with this initial may be meant for a name that has no signature.
                None => u32::MAX,
            };
            names = later;
        }
    }

    /// Returns the member whose name and a `=` begin a text, and the rest of the text.
    #[inline]
    pub(super) fn find<'t>(&self, members: &[Member], text: &'t str) -> Option<(usize, &'t str)> {
        let mut index = usize::from(self.starts[initial(text)]);
        loop {
            let name = members.get(index)?.0[0];
            if text.as_bytes().get(name.len()) == Some(&b'=') && text.starts_with(name) {
                return Some((index, text.get(name.len() + 1..)?));
            }
            index += 1;
        }
    }

    /// Whether a field may be meant for a declared name.
    #[inline]
    pub(super) fn may_mean(&self, field: &str) -> bool {
        let signatures = self.signatures[initial(field)];
        // No declared name has this initial, so the rest of the field needn't be read.
        if signatures == 0 && matches!(field.as_bytes(), [b'a'..=b'z' | b'_', ..]) {
            return false;
        }
        signature(field).is_none_or(|bit| signatures & bit != 0)
    }
}

/// Splits a text at its first `&`, unless the value before that is empty or has an escape.
#[inline]
pub(super) fn plain_value(text: &str) -> Option<(&str, &str)> {
    match text.bytes().position(|byte| matches!(byte, b'&' | b'+' | b'%')) {
        None if !text.is_empty() => Some((text, "")),
        Some(end @ 1..) if text.as_bytes()[end] == b'&' => {
            Some((text.get(..end)?, text.get(end + 1..)?))
        }
        _ => None,
    }
}
