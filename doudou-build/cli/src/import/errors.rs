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

/// `existing` has the names of the types in the project that the operations are added to.
pub(super) fn merge(api: &mut Api, existing: &BTreeSet<String>) {
    let is_service = api.target == Target::Service;
    // The indices of the methods and of their enums, by shape.
    let mut groups: BTreeMap<String, Vec<(usize, usize)>> = BTreeMap::new();
    for (index, method) in api.methods.iter().enumerate() {
        let Some(id) = method.error else { continue };
        let shape = shape(api, id, if is_service { INLINE_DEPTH } else { 0 });
        groups.entry(shape).or_default().push((index, id));
    }
    let mut groups: Vec<_> = groups.into_values().filter(|group| group.len() > 1).collect();
    groups.sort_by_key(|group| (Reverse(group.len()), group[0]));
    let mut kept = Usage::of(api).used;
    for (_, id) in groups.iter().flatten().filter(|_| is_service) {
        kept.remove(id);
    }
    let names = kept.iter().map(|id| api.types[*id].name.clone());
    let mut taken: BTreeSet<_> = names.chain([api.name.clone()]).collect();
    taken.extend(existing.iter().cloned());
    for (rank, group) in groups.iter().enumerate() {
        let shared = group[0].1;
        let former =
            group.iter().filter(|_| !is_service).map(|member| api.types[member.1].name.clone());
        let mut aliases: BTreeSet<_> = former.collect();
        // The document has a schema for each variant, named after the enum and the variant.
        let is_free = |name: &String| {
            let mut schemas =
                api.types[shared].variants.iter().map(|variant| name.clone() + &variant.name);
            aliases.contains(name)
                || !taken.contains(name) && !schemas.any(|schema| taken.contains(&schema))
        };
        let general = ["ApiError", "CommonError"].into_iter().filter(|_| rank == 0);
        let name = general.map(str::to_owned).chain(names_for(api, group)).find(is_free);
        let name = name.unwrap_or_default();
        aliases.remove(&name);
        taken.insert(name.clone());
        move_descriptions(api, group);
        api.types[shared].name = name;
        api.types[shared].aliases = aliases;
        for (index, _) in group {
            api.methods[*index].error = Some(shared);
        }
    }
}

/// Returns a text that is equal for types that are the same on the wire.
fn shape(api: &Api, id: usize, depth: usize) -> String {
    let field = |Field { wire, place, ty, required, .. }: &Field| {
        let base = match ty.base {
            Base::Named(id) if depth > 0 && api.types[id].priority == 0 => {
                shape(api, id, depth - 1)
            }
            _ => format!("{ty:?}"),
        };
        format!("{wire:?} {place:?} {required} {} ({base})", ty.nullable)
    };
    let variant = |Variant { name, wire, fields, code, .. }: &Variant| {
        format!("{name} {wire:?} {code:?} ({})", fields.iter().map(field).collect::<String>())
    };
    let variants: BTreeSet<_> = api.types[id].variants.iter().map(variant).collect();
    format!("{:?} {}", api.types[id].kind, variants.into_iter().collect::<String>())
}

/// Lists names without end: the words or the tag that the methods share, the enum's rarest status,
/// and the first method.
fn names_for(api: &Api, group: &[(usize, usize)]) -> impl Iterator<Item = String> {
    let methods = || group.iter().map(|member| &api.methods[member.0]);
    let first = &api.methods[group[0].0];
    let is_common =
        |word: &&str| methods().all(|method| method.name.split('_').any(|own| own == *word));
    let words = first.name.split('_').filter(is_common).collect::<Vec<_>>().join(" ");
    let tag = if methods().all(|method| method.tag == first.tag) { &*first.tag } else { "" };
    let all =
        api.methods.iter().filter_map(|method| method.error).flat_map(|id| &api.types[id].variants);
    let count = |variant: &&Variant| all.clone().filter(|other| other.wire == variant.wire).count();
    let rarest = api.types[group[0].1].variants.iter().min_by_key(count);
    let status = rarest.map_or("", |variant| variant.name.trim_end_matches("Error"));
    let subjects = [&*words, tag, status, first.name.trim_start_matches("r#")];
    let names = subjects.map(|subject| pascal(&format!("{subject} error"))).into_iter();
    let names = names.filter(|name| name != "Error" && name.starts_with(char::is_alphabetic));
    names.chain((2_usize..).map(|number| format!("ApiError{number}")))
}

/// Moves the descriptions that differ between the methods to the methods' doc comments.
fn move_descriptions(api: &mut Api, group: &[(usize, usize)]) {
    let shared = group[0].1;
    for (position, variant) in api.types[shared].variants.clone().iter().enumerate() {
        let own = |id: usize| {
            let mut candidates = api.types[id].variants.iter();
            candidates.find(|other| other.wire == variant.wire && other.code == variant.code)
        };
        let texts = group.iter().filter_map(|(index, id)| Some((*index, &own(*id)?.docs)));
        if texts.clone().any(|(_, text)| *text != variant.docs) {
            for (index, text) in texts.filter(|(_, text)| !text.is_empty()) {
                api.methods[index].docs += &format!("\n\nError {}: {text}", variant.wire);
            }
            api.types[shared].variants[position].docs.clear();
        }
    }
}
