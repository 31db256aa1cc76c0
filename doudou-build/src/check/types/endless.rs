//! Finds the types that have no finite value.

use crate::diagnostics::Diagnostic;
use crate::model::{Data, Fields, Service, Type, TypeKind, graph};

/// Reports the types that always contain themselves, but not those that only contain such a type.
pub(super) fn check(service: &Service, diagnostics: &mut Vec<Diagnostic>) {
    let finite = finite_types(service);
    let graph = graph::of(&service.types, 0, |def| {
        let parts = def.kind.parts().into_iter();
        parts.filter(|part| always_holds(&part.ty).is_some_and(|inner| !finite[inner])).collect()
    });
    for ty in graph::cyclic(&graph).into_iter().map(|number| &service.types[number]) {
        let message = format!("`{}` always contains itself, so it has no finite value", ty.name);
        let help = "put the type that repeats into an `Option` or a `Vec`";
        diagnostics.push(Diagnostic::error(message, ty.span, "").with_help(help));
    }
}

/// A variant in the search for finite types.
struct VariantState {
    /// The number of the type that has the variant.
    owner: usize,
    /// How many of the types that the variant needs aren't known to be finite yet.
    missing: usize,
}

/// Returns, for each declared type, whether it has a finite value. A type has one if all the types
/// that one of its variants needs have one.
fn finite_types(service: &Service) -> Vec<bool> {
    let mut variants = Vec::new();
    // For each type, the positions in `variants` of those that need it.
    let mut needed_by = vec![Vec::new(); service.types.len()];
    let mut newly_finite = Vec::new();
    for (owner, def) in service.types.iter().enumerate() {
        for needed in needs(&def.kind) {
            for &inner in &needed {
                needed_by[inner].push(variants.len());
            }
            variants.push(VariantState { owner, missing: needed.len() });
            if needed.is_empty() {
                newly_finite.push(owner);
            }
        }
    }

    let mut finite = vec![false; service.types.len()];
    while let Some(number) = newly_finite.pop() {
        finite[number] = true;
        for position in std::mem::take(&mut needed_by[number]) {
            let variant = &mut variants[position];
            variant.missing -= 1;
            if variant.missing == 0 {
                newly_finite.push(variant.owner);
            }
        }
    }
    finite
}

/// Lists the types that each variant always contains. A struct has one variant.
fn needs(kind: &TypeKind) -> Vec<Vec<usize>> {
    match kind {
        TypeKind::Struct(fields) | TypeKind::Tuple(fields) => vec![needs_of_fields(fields)],
        TypeKind::Newtype(inner, _) => {
            vec![always_holds(&inner.ty).into_iter().collect::<Vec<_>>()]
        }
        TypeKind::Enum(item) => {
            item.variants.iter().map(|variant| needs_of_variant(&variant.data)).collect()
        }
        _ => vec![Vec::new()],
    }
}

fn needs_of_variant(data: &Data) -> Vec<usize> {
    match data {
        Data::None => Vec::new(),
        Data::Value(value) => always_holds(&value.ty).into_iter().collect(),
        Data::Fields(fields) => needs_of_fields(fields),
    }
}

fn needs_of_fields(fields: &Fields) -> Vec<usize> {
    let required = fields.fields.iter().filter(|field| field.required);
    required.filter_map(|field| always_holds(&field.ty.ty)).collect()
}

/// Returns the number of the declared type that every value of `ty` contains.
fn always_holds(ty: &Type) -> Option<usize> {
    match ty {
        Type::List(item, Some(1..)) => always_holds(item),
        Type::Named(id) => Some(id.0),
        _ => None,
    }
}
