//! Finds the types that serde may decode in more than linear time or memory.

use super::{Tagging, Type, TypeDef, TypeKind};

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
