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
        let field_types = |id: usize| api.types[id].field_types();
        let inputs = api.methods.iter().flat_map(parameter_types);
        let in_requests = reachable(inputs, field_types);
        let patches = api.methods.iter().filter(|method| method.origin.starts_with("PATCH "));
        let in_patches = reachable(patches.flat_map(parameter_types), field_types);

        let in_signatures = api.methods.iter().flat_map(Method::types);
        let used = reachable(in_signatures.chain(api.error_format), field_types);

        let mut untagged = BTreeSet::new();
        for &id in &used {
            if matches!(api.types[id].kind, Kind::Untagged { .. }) {
                untagged.extend(field_types(id));
            }
        }

        let with_rules = types_with_rules(api, &used);
        Self { used, in_requests, in_patches, untagged, with_rules }
    }
}

/// Lists the declared types of a method's parameters.
fn parameter_types(method: &Method) -> impl Iterator<Item = usize> {
    method.parameters.iter().filter_map(|parameter| parameter.ty.declared())
}

/// Returns the `used` types that have a field with rules, and the types that contain them, other
/// than whole responses.
fn types_with_rules(api: &Api, used: &BTreeSet<usize>) -> BTreeSet<usize> {
    let mut containers: Vec<Vec<usize>> = vec![Vec::new(); api.types.len()];
    for &id in used {
        if !api.types[id].kind.is_response() {
            for part in api.types[id].field_types() {
                containers[part].push(id);
            }
        }
    }
    let has_rules = |id: &usize| api.types[*id].fields().any(|field| field.ty.has_rules());
    reachable(used.iter().copied().filter(has_rules), |id: usize| containers[id].iter().copied())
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
    if let Some(&size) = sizes.get(&id) {
        return size;
    }
    if depth > MAX_INLINE_FIELDS {
        return usize::MAX;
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
