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

/// A type is finite once all the types that one of its variants needs are.
fn finite_types(service: &Service) -> Vec<bool> {
    // For each variant, its type and the number of needed types that aren't known to be finite.
    let mut variants = Vec::new();
    let mut needed_by = vec![Vec::new(); service.types.len()];
    let mut pending = Vec::new();
    for (owner, def) in service.types.iter().enumerate() {
        for needed in needs(&def.kind) {
            needed.iter().for_each(|inner| needed_by[*inner].push(variants.len()));
            variants.push((owner, needed.len()));
            pending.extend(needed.is_empty().then_some(owner));
        }
    }
    let mut finite = vec![false; service.types.len()];
    while let Some(number) = pending.pop() {
        finite[number] = true;
        for variant in std::mem::take(&mut needed_by[number]) {
            let (owner, missing) = &mut variants[variant];
            *missing -= 1;
            pending.extend((*missing == 0).then_some(*owner));
        }
    }
    finite
}

/// Lists the types that each variant always contains. A struct has one variant.
fn needs(kind: &TypeKind) -> Vec<Vec<usize>> {
    let required = |fields: &Fields| {
        let required = fields.fields.iter().filter(|field| field.required);
        required.filter_map(|field| always_holds(&field.ty.ty)).collect()
    };
    let variant = |data: &Data| match data {
        Data::None => Vec::new(),
        Data::Value(value) => always_holds(&value.ty).into_iter().collect::<Vec<_>>(),
        Data::Fields(fields) => required(fields),
    };
    match kind {
        TypeKind::Struct(fields) | TypeKind::Tuple(fields) => vec![required(fields)],
        TypeKind::Newtype(inner, _) => {
            vec![always_holds(&inner.ty).into_iter().collect::<Vec<_>>()]
        }
        TypeKind::Enum(item) => {
            item.variants.iter().map(|declared| variant(&declared.data)).collect()
        }
        _ => vec![Vec::new()],
    }
}

/// Returns the number of the declared type that every value of `ty` contains.
fn always_holds(ty: &Type) -> Option<usize> {
    match ty {
        Type::List(item, Some(1..)) => always_holds(item),
        Type::Named(id) => Some(id.0),
        _ => None,
    }
}
