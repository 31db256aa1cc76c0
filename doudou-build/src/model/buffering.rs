//! Finds the types that serde may decode in more than linear time or memory, or not as their
//! schema says.

use std::collections::HashSet;

use super::{Field, Tagging, Type, TypeDef, TypeKind};

/// Number of nested untagged enums and flattened fields at which a type needs the work limit.
/// Recursion through one of them always reaches this number.
const COSTLY_NESTING: u8 = 4;

/// Returns, for each type, whether decoding it needs the runtime's work limit.
pub(crate) fn costly_types(types: &[TypeDef]) -> Vec<bool> {
    // For each type: the types that contain it, and whether they read it from a buffer.
    let mut parents = vec![Vec::new(); types.len()];
    for (parent, def) in types.iter().enumerate() {
        let mut link = |ty: &Type, buffered: bool| {
            ty.each_named(&mut |child| parents[child.0].push((parent, buffered)));
        };
        let untagged =
            matches!(&def.kind, TypeKind::Enum(item) if item.tagging == Tagging::Untagged);
        for part in def.kind.parts() {
            link(&part.ty, untagged);
        }
        for field in def.kind.fields().into_iter().filter(|field| field.flatten) {
            link(&field.ty.ty, true);
        }
    }

    // Pass the depth of nested buffers up to the parents, until no depth grows.
    let mut nesting = vec![0; types.len()];
    let mut pending: Vec<usize> = (0..types.len()).collect();
    while let Some(child) = pending.pop() {
        for &(parent, buffered) in &parents[child] {
            let depth = COSTLY_NESTING.min(nesting[child] + u8::from(buffered));
            if depth > nesting[parent] {
                nesting[parent] = depth;
                pending.push(parent);
            }
        }
    }
    nesting.into_iter().map(|depth| depth == COSTLY_NESTING).collect()
}

/// Returns, for each type, whether serde alone would not decode it as its schema says.
pub(crate) fn checked_types(types: &[TypeDef]) -> Vec<bool> {
    let mut checked = vec![false; types.len()];
    let mut parents = vec![Vec::new(); types.len()];
    let mut pending = Vec::new();
    for (number, def) in types.iter().enumerate() {
        let mut parts = def.kind.parts();
        parts.retain(|part| !part.is_declared);
        for part in &parts {
            part.ty.each_named(&mut |child| parents[child.0].push(number));
        }
        // No type is marked yet, so `needs_check` finds only a `Duration` here.
        if has_checked_shape(def) || parts.iter().any(|part| needs_check(&part.ty, &checked)) {
            pending.push(number);
        }
    }

    // A type that contains a checked type is checked too.
    while let Some(number) = pending.pop() {
        if !checked[number] {
            checked[number] = true;
            pending.extend(&parents[number]);
        }
    }
    checked
}

/// Whether a type needs the check because of its own tagging or the attributes of its fields.
fn has_checked_shape(def: &TypeDef) -> bool {
    if matches!(&def.kind, TypeKind::Enum(item) if item.tagging != Tagging::External) {
        return true;
    }
    def.kind.fields().iter().any(|field| {
        let is_required_option = matches!(field.ty.ty, Type::Option(_)) && field.is_required_key();
        field.flatten || field.ty.never_null || is_required_option
    })
}

/// Whether a type holds one of the `checked` types, or a `Duration`, whose `nanos` serde doesn't
/// limit.
pub(crate) fn needs_check(ty: &Type, checked: &[bool]) -> bool {
    match ty {
        Type::Option(inner) | Type::List(inner, _) | Type::Map(_, inner) => {
            needs_check(inner, checked)
        }
        Type::Named(id) => checked[id.0],
        ty => ty.is_built_in("Duration"),
    }
}

/// Whether a type holds one of the `checked` types, and that holds a decimal.
pub(crate) fn may_buffer_decimal(ty: &Type, types: &[TypeDef], checked: &[bool]) -> bool {
    let mut pending = Vec::new();
    ty.each_named(&mut |id| pending.push(id.0));
    pending.retain(|number| checked[*number]);

    let mut seen = HashSet::new();
    while let Some(number) = pending.pop() {
        if seen.insert(number) {
            for part in types[number].kind.parts() {
                if has_decimal(&part.ty) {
                    return true;
                }
                part.ty.each_named(&mut |id| pending.push(id.0));
            }
        }
    }
    false
}

/// Whether a type is a decimal, or a container of them.
fn has_decimal(ty: &Type) -> bool {
    match ty {
        Type::Option(inner) | Type::List(inner, _) | Type::Map(_, inner) => has_decimal(inner),
        ty => ty.is_built_in("Decimal") || ty.is_built_in("BigDecimal"),
    }
}

impl Field {
    /// Whether decoding fails without the field. garde reports its own `required` afterwards.
    pub(crate) fn is_required_key(&self) -> bool {
        self.required && !self.rules.is_required()
    }
}
