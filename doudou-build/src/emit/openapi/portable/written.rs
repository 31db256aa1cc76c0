//! Marks the fields that every response contains.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::model::{Data, Field, Fields, Service, Type, TypeId, TypeKind, types};

/// Returns the service with all fields required that serde always writes, in the types that no
/// request uses. Clients then need not check for their absence.
pub(in crate::emit::openapi) fn require_written_fields(service: &Service) -> Service {
    let shown = service.methods.iter().filter(|method| !method.hidden);
    let params = shown.flat_map(|method| &method.params).map(|param| &param.ty.ty);
    let mut unchanged = types::reachable(params, &service.types);
    unchanged.extend(with_partial_examples(service));

    let mut service = service.clone();
    for (number, ty) in service.types.iter_mut().enumerate() {
        if unchanged.contains(&TypeId(number)) {
            continue;
        }
        match &mut ty.kind {
            TypeKind::Struct(fields) => require(fields),
            TypeKind::Enum(item) => {
                for variant in &mut item.variants {
                    if let Data::Fields(fields) = &mut variant.data {
                        require(fields);
                    }
                }
            }
            _ => {}
        }
    }
    service
}

fn require(fields: &mut Fields) {
    for field in &mut fields.fields {
        field.required |= field.always_written;
    }
}

/// Returns the types whose fields an example may omit. The example must stay valid.
fn with_partial_examples(service: &Service) -> BTreeSet<TypeId> {
    let mut partial = Vec::new();
    for (number, def) in service.types.iter().enumerate() {
        let named = Type::Named(TypeId(number));
        let fields = def.kind.fields().into_iter().map(|field| (&field.ty.ty, &field.example));
        for (ty, example) in fields.chain([(&named, &def.example)]) {
            if example.as_ref().is_some_and(|example| !is_complete(service, ty, example)) {
                partial.push(ty.clone());
            }
        }
    }
    types::reachable(partial.iter(), &service.types)
}

/// Whether an example is known to have all the fields that serde always writes.
fn is_complete(service: &Service, ty: &Type, example: &Value) -> bool {
    match (ty.without_option(), example) {
        (Type::List(item, _), Value::Array(all)) => {
            all.iter().all(|value| is_complete(service, item, value))
        }
        (Type::Map(_, item), Value::Object(all)) => {
            all.values().all(|value| is_complete(service, item, value))
        }
        (Type::Named(id), Value::Array(_) | Value::Object(_)) => {
            match &service.type_def(*id).kind {
                TypeKind::Newtype(inner, _) => is_complete(service, &inner.ty, example),
                TypeKind::Struct(fields) => {
                    fields.fields.iter().all(|field| is_field_complete(service, field, example))
                }
                _ => false,
            }
        }
        _ => true,
    }
}

/// Whether the example of a struct has a complete value for a field, or may omit the field.
fn is_field_complete(service: &Service, field: &Field, example: &Value) -> bool {
    let value = if field.flatten { Some(example) } else { example.get(&field.wire) };
    match value {
        Some(value) => is_complete(service, &field.ty.ty, value),
        None => !field.always_written,
    }
}
