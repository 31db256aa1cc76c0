//! Finds the declared name that a client meant.

use doudou_text::is_alike;

use super::Fields;
use crate::codec::place::invalid;
use crate::codec::{Place, Rejection};

/// A sent name that stands for a declared one.
#[derive(Clone, Copy)]
pub(in crate::codec) struct Found<'n> {
    /// The index of the member that it stands for.
    pub(in crate::codec) index: usize,
    pub(super) place: Place,
    /// The name without a final `[]` or `[0]`.
    pub(super) stem: &'n str,
    /// The number in those brackets, or the maximum if they are empty.
    pub(in crate::codec) position: Option<u32>,
}

/// Refuses a name that is a whole object or list. `curl -d` and jQuery label any text as a form.
pub(in crate::codec) fn refuse_json(place: Place, name: &str) -> Result<(), Rejection> {
    let unquoted = name.trim_ascii_start().trim_start_matches('\'');
    if unquoted.starts_with(['{', '[']) && name.contains(['"', ':', ',', ' ']) {
        // The text isn't quoted, because it may hold secrets.
        return Err(invalid(place, "{…}", "this is JSON; send `name=value` pairs"));
    }
    Ok(())
}

/// Returns the key of the declared name that equals `sent`, or else of the only one like it.
pub(in crate::codec) fn choose<K: PartialEq>(
    declared: impl Iterator<Item = (&'static str, K)> + Clone,
    sent: &str,
) -> Result<Option<K>, String> {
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

/// Splits a final `[]` or `[0]` off a name. Returns the rest and the number, which is the maximum
/// for `[]`.
pub(super) fn split_item(name: &str) -> Option<(&str, u32)> {
    let (stem, number) = name.strip_suffix(']')?.rsplit_once('[')?;
    Some((stem, if number.is_empty() { u32::MAX } else { number.parse().ok()? }))
}

impl Fields {
    /// Whether a name is a spelling of a struct parameter's name.
    pub(super) fn is_struct(&self, name: &str) -> bool {
        self.structs.iter().any(|declared| is_alike(declared, name))
    }

    /// Returns the index of the member that a name is a spelling of. The name of a struct parameter
    /// may come first, as in `filter[ids]` and `filter.ids`. Fails if several members fit.
    fn member_like(&self, sent: &str) -> Result<Option<usize>, String> {
        let members = self.members.iter().enumerate();
        let declared =
            members.flat_map(|(index, (names, _))| names.iter().map(move |name| (*name, index)));
        if let Some(index) = choose(declared.clone(), sent)? {
            return Ok(Some(index));
        }
        match sent.split_once(['[', '.']) {
            Some((outer, field)) if self.is_struct(outer) => {
                choose(declared, field.trim_end_matches(']'))
            }
            _ => Ok(None),
        }
    }

    /// Returns the meaning of a name, or `None` if it is unrelated.
    pub(in crate::codec) fn resolve<'n>(
        &self,
        place: Place,
        name: &'n str,
    ) -> Result<Option<Found<'n>>, Rejection> {
        if !self.may_mean(name) || self.reserved.contains(&name) {
            return Ok(None);
        }
        refuse_json(place, name)?;

        let find =
            |stem: &str| self.member_like(stem).map_err(|detail| invalid(place, name, &detail));
        if let Some((stem, position)) = split_item(name)
            && let Some(index) = find(stem)?
        {
            return Ok(Some(Found { index, place, stem, position: Some(position) }));
        }
        // axios marks a JSON part with braces.
        if let Some(index) = find(name.trim_end_matches("{}"))? {
            return Ok(Some(Found { index, place, stem: name, position: None }));
        }

        // Refuse a path into a member. The member ends at the first bracket, as in `ids[a]`, or at
        // the second, as in `filter[ids][a]`.
        for (at, _) in name.match_indices('[').take(2) {
            if let Some(index) = find(&name[..at])? {
                let json = if place == Place::Part { ", as JSON if it has fields" } else { "" };
                let detail = format!(
                    "`{}` isn't read from nested fields; send one value{json}",
                    self.name(index)
                );
                return Err(invalid(place, name, &detail));
            }
        }
        Ok(None)
    }
}
