//! Facts about types that follow from their uses.

use std::collections::{BTreeMap, BTreeSet};

use super::model::{Api, Base, Definition, Kind, Method, reachable};

/// Number of fields, counted through nested structs, above which a field is boxed. Without a limit,
/// a value could grow exponentially with its depth and overflow the stack.
const MAX_INLINE_FIELDS: usize = 64;

/// Sets of indices into [`Api::types`].
pub(super) struct Usage {
    pub(super) used: BTreeSet<usize>,
    pub(super) in_requests: BTreeSet<usize>,
    /// The types in PATCH requests, where an absent field means "unchanged" instead of its default.
    pub(super) in_patches: BTreeSet<usize>,
    /// The types in the variants of untagged enums.
    pub(super) untagged: BTreeSet<usize>,
    /// The types that have rules at any depth.
    pub(super) with_rules: BTreeSet<usize>,
}

impl Usage {
    pub(super) fn of(api: &Api) -> Self {
        let parts = |id: usize| api.types[id].fields().filter_map(|field| field.ty.declared());
        let inputs = |method: &Method| {
            method
                .parameters
                .iter()
                .filter_map(|parameter| parameter.ty.declared())
                .collect::<Vec<_>>()
        };
        let methods = || api.methods.iter();
        let outputs = methods().filter_map(|method| method.output.as_ref()?.declared());
        let errors = methods().filter_map(|method| method.error).chain(api.error_format);
        let used = reachable(methods().flat_map(inputs).chain(outputs).chain(errors), parts);
        let mut users = vec![Vec::new(); api.types.len()];
        for id in used.iter().filter(|id| !api.types[**id].kind.is_response()) {
            parts(*id).for_each(|part| users[part].push(*id));
        }
        let ruled =
            used.iter().filter(|id| api.types[**id].fields().any(|field| field.ty.has_rules()));
        let patches = methods().filter(|method| method.origin.starts_with("PATCH "));
        Self {
            in_requests: reachable(methods().flat_map(inputs), parts),
            in_patches: reachable(patches.flat_map(inputs), parts),
            with_rules: reachable(ruled.copied(), |id| users[id].iter().copied()),
            untagged: used
                .iter()
                .copied()
                .filter(|id| matches!(api.types[*id].kind, Kind::Untagged { .. }))
                .flat_map(parts)
                .collect(),
            used,
        }
    }
}

/// Boxes the fields that would make a type infinite or very large.
pub(super) fn add_boxes(types: &mut [Definition]) {
    let mut sizes = BTreeMap::new();
    for id in 0..types.len() {
        if !types[id].kind.is_response() {
            measure(types, id, &mut sizes, 0);
        }
    }
}

/// Returns a type's number of inline fields. A type that is being measured counts as infinite.
fn measure(
    types: &mut [Definition],
    id: usize,
    sizes: &mut BTreeMap<usize, usize>,
    depth: usize,
) -> usize {
    if sizes.contains_key(&id) || depth > MAX_INLINE_FIELDS {
        return sizes.get(&id).copied().unwrap_or(usize::MAX);
    }
    sizes.insert(id, usize::MAX);
    let mut variants = std::mem::take(&mut types[id].variants);
    let mut largest = 1;
    for variant in &mut variants {
        let mut total = 0;
        for field in &mut variant.fields {
            let size = match field.ty.base {
                Base::Named(inner) => measure(types, inner, sizes, depth + 1),
                _ => 1,
            };
            field.boxed = size > MAX_INLINE_FIELDS;
            total += if field.boxed { 1 } else { size };
        }
        largest = largest.max(total);
    }
    types[id].variants = variants;
    sizes.insert(id, largest);
    largest
}
