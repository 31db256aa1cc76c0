//! Finds the declared name that a client meant.

use doudou_text::is_alike;

use super::Fields;
use crate::codec::parameter::invalid;
use crate::codec::{Place, Rejection};

/// A sent name that stands for a declared one.
#[derive(Clone, Copy)]
pub(in crate::codec) struct Found<'n> {
    pub(in crate::codec) index: usize,
    pub(super) place: Place,
    /// The name without a final `[]` or `[0]`.
    pub(super) stem: &'n str,
    /// The number in those brackets, or the maximum if they are empty.
    pub(super) position: Option<u32>,
}

/// Returns a bit for the first letter of a name, or all bits if it begins otherwise.
#[inline]
pub(in crate::codec) const fn initial(name: &str) -> u64 {
    match name.as_bytes() {
        [first, ..] if first.is_ascii_alphabetic() => 1 << (*first % 32),
        _ => u64::MAX,
    }
}

pub(super) const fn initials(mut names: &[&str]) -> u64 {
    let mut bits = 0;
    while let [name, later @ ..] = names {
        bits |= initial(name);
        names = later;
    }
    bits
}

/// Returns the key of the declared name that equals `sent`, or else of the only one like it.
pub(in crate::codec) fn choose<K: PartialEq>(
    declared: impl Iterator<Item = (&'static str, K)> + Clone,
    sent: &str,
) -> Result<Option<K>, String> {
    // `curl -d` and jQuery label any text as a form.
    if sent.trim_start().starts_with(['{', '[']) && sent.contains('"') {
        return Err("this is JSON; send `name=value` pairs".to_owned());
    }
    if let Some((_, key)) = declared.clone().find(|(name, _)| *name == sent) {
        return Ok(Some(key));
    }
    let mut alike = declared.filter(|(name, _)| is_alike(name, sent));
    let Some((name, key)) = alike.next() else { return Ok(None) };
    match alike.find(|(_, other)| *other != key) {
        Some((other, _)) => Err(format!("the name is ambiguous; send `{name}` or `{other}`")),
        None => Ok(Some(key)),
    }
}

/// Splits a final `[]` or `[0]` off a name.
pub(super) fn split_item(name: &str) -> Option<(&str, u32)> {
    let (stem, number) = name.strip_suffix(']')?.rsplit_once('[')?;
    Some((stem, if number.is_empty() { u32::MAX } else { number.parse().ok()? }))
}

impl Fields {
    pub(super) fn is_struct(&self, name: &str) -> bool {
        self.structs.iter().any(|own| is_alike(own, name))
    }

    /// Returns the meaning of a name, or `None` if it is unrelated.
    pub(in crate::codec) fn resolve<'n>(
        &self,
        place: Place,
        name: &'n str,
    ) -> Result<Option<Found<'n>>, Rejection> {
        if self.reserved.contains(&name) {
            return Ok(None);
        }
        let members = self.members.iter().enumerate();
        let declared =
            members.flat_map(|(index, (names, _))| names.iter().map(move |name| (*name, index)));
        let find = |stem: &str| {
            let found = match (choose(declared.clone(), stem), stem.split_once(['[', '.'])) {
                (Ok(None), Some((outer, field))) if self.is_struct(outer) => {
                    choose(declared.clone(), field.trim_end_matches(']'))
                }
                (found, _) => found,
            };
            found.map_err(|detail| invalid(place, name, &detail))
        };
        if let Some((stem, position)) = split_item(name)
            && let Some(index) = find(stem)?
        {
            return Ok(Some(Found { index, place, stem, position: Some(position) }));
        }
        // axios marks a JSON part with braces.
        if let Some(index) = find(name.trim_end_matches("{}"))? {
            return Ok(Some(Found { index, place, stem: name, position: None }));
        }
        for (at, _) in name.match_indices('[').take(2) {
            if let Some(index) = find(&name[..at])? {
                let detail = format!("`{}` has no nested fields; send it whole", self.name(index));
                return Err(invalid(place, name, &detail));
            }
        }
        Ok(None)
    }
}
