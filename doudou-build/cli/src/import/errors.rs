//! Merges the error enums that differ only in their descriptions, and names the shared ones.
//!
//! A client is generated again when its document changes, so it keeps the names of the merged enums
//! as aliases.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::model::{Api, Base, Field, Target, Variant};
use super::names::pascal;
use super::usage::Usage;

/// Depth to which a service's inline bodies are compared by their fields.
const INLINE_DEPTH: usize = 3;

/// A member of a group of methods whose error enums are merged.
struct Member {
    /// An index into [`Api::methods`].
    method: usize,
    /// The method's error enum before the merge, as an index into [`Api::types`].
    error: usize,
}

/// `existing` has the names of the types in the project that the operations are added to.
pub(super) fn merge(api: &mut Api, existing: &BTreeSet<String>) {
    let is_service = api.target == Target::Service;
    let groups = groups_with_equal_errors(api);

    // In a service, the names of the merged enums become free. A client keeps them as aliases.
    let mut kept = Usage::of(api).used;
    if is_service {
        for member in groups.iter().flatten() {
            kept.remove(&member.error);
        }
    }
    let names = kept.iter().map(|id| api.types[*id].name.clone());
    let mut taken: BTreeSet<_> = names.chain([api.name.clone()]).collect();
    taken.extend(existing.iter().cloned());

    for (rank, group) in groups.iter().enumerate() {
        let shared = group[0].error;
        let mut aliases: BTreeSet<String> = BTreeSet::new();
        if !is_service {
            aliases.extend(group.iter().map(|member| api.types[member.error].name.clone()));
        }

        // The document has a schema for each variant, named after the enum and the variant.
        let is_free = |name: &String| {
            let mut schemas =
                api.types[shared].variants.iter().map(|variant| name.clone() + &variant.name);
            aliases.contains(name)
                || !taken.contains(name) && !schemas.any(|schema| taken.contains(&schema))
        };
        // Only the largest group may get a general name.
        let general = if rank == 0 { vec!["ApiError", "CommonError"] } else { Vec::new() };
        let name =
            general.into_iter().map(str::to_owned).chain(names_for(api, group)).find(is_free);
        let name = name.unwrap_or_default();
        aliases.remove(&name);
        taken.insert(name.clone());

        move_descriptions(api, group);
        api.types[shared].name = name;
        api.types[shared].aliases = aliases;
        for member in group {
            api.methods[member.method].error = Some(shared);
        }
    }
}

/// Returns the groups of two or more methods whose error enums have the same [`shape`]. The largest
/// group comes first.
fn groups_with_equal_errors(api: &Api) -> Vec<Vec<Member>> {
    let depth = if api.target == Target::Service { INLINE_DEPTH } else { 0 };
    let mut by_shape: BTreeMap<String, Vec<Member>> = BTreeMap::new();
    for (index, method) in api.methods.iter().enumerate() {
        let Some(error) = method.error else { continue };
        by_shape.entry(shape(api, error, depth)).or_default().push(Member { method: index, error });
    }
    let mut groups: Vec<_> = by_shape.into_values().filter(|group| group.len() > 1).collect();
    groups.sort_by_key(|group| (Reverse(group.len()), group[0].method));
    groups
}

/// Returns a text that is equal for types that are the same on the wire. Inline types are compared
/// by their fields, down to `depth`.
fn shape(api: &Api, id: usize, depth: usize) -> String {
    let mut variants = BTreeSet::new();
    for Variant { name, wire, fields, code, .. } in &api.types[id].variants {
        let fields: String = fields.iter().map(|field| field_shape(api, field, depth)).collect();
        variants.insert(format!("{name} {wire:?} {code:?} ({fields})"));
    }
    format!("{:?} {}", api.types[id].kind, variants.into_iter().collect::<String>())
}

fn field_shape(api: &Api, field: &Field, depth: usize) -> String {
    let Field { wire, place, ty, required, .. } = field;
    let base = match ty.base {
        // The struct or enum of a named schema has a priority, and is equal only to itself.
        Base::Named(id) if depth > 0 && api.types[id].priority == 0 => shape(api, id, depth - 1),
        _ => format!("{ty:?}"),
    };
    format!("{wire:?} {place:?} {required} {} ({base})", ty.nullable)
}

/// Lists the possible names of a group's enum, best first. They are made from the words or the tag
/// that the methods share, the enum's rarest status, and the first method. An endless series of
/// numbered names follows.
fn names_for(api: &Api, group: &[Member]) -> impl Iterator<Item = String> {
    let methods = || group.iter().map(|member| &api.methods[member.method]);
    let first = &api.methods[group[0].method];
    let is_common =
        |word: &&str| methods().all(|method| method.name.split('_').any(|part| part == *word));
    let words = first.name.split('_').filter(is_common).collect::<Vec<_>>().join(" ");
    let tag = if methods().all(|method| method.tag == first.tag) { &*first.tag } else { "" };
    let status = match rarest_variant(api, group[0].error) {
        Some(variant) => variant.name.trim_end_matches("Error"),
        None => "",
    };

    let subjects = [&*words, tag, status, first.name.trim_start_matches("r#")];
    let names = subjects.map(|subject| pascal(&format!("{subject} error"))).into_iter();
    let names = names.filter(|name| name != "Error" && name.starts_with(char::is_alphabetic));
    names.chain((2_usize..).map(|number| format!("ApiError{number}")))
}

/// Returns the variant of an error enum whose status is the rarest among the errors of all methods.
fn rarest_variant(api: &Api, id: usize) -> Option<&Variant> {
    let errors = api.methods.iter().filter_map(|method| method.error);
    let all_variants: Vec<_> = errors.flat_map(|error| &api.types[error].variants).collect();
    api.types[id].variants.iter().min_by_key(|variant| {
        all_variants.iter().filter(|other| other.wire == variant.wire).count()
    })
}

/// Moves the descriptions that differ between the methods to the methods' doc comments.
fn move_descriptions(api: &mut Api, group: &[Member]) {
    let shared = group[0].error;
    for (position, variant) in api.types[shared].variants.clone().iter().enumerate() {
        let is_same = |other: &&Variant| other.wire == variant.wire && other.code == variant.code;
        let mut descriptions = Vec::new();
        for member in group {
            if let Some(same) = api.types[member.error].variants.iter().find(is_same) {
                descriptions.push((member.method, same.docs.as_str()));
            }
        }
        if descriptions.iter().all(|(_, text)| *text == variant.docs) {
            continue;
        }

        for (method, text) in descriptions {
            if !text.is_empty() {
                api.methods[method].docs += &format!("\n\nError {}: {text}", variant.wire);
            }
        }
        api.types[shared].variants[position].docs.clear();
    }
}
