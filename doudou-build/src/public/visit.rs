//! Renumbers the declared types wherever a model uses them.

use crate::model::{Data, Field, Reply, Service, Type, TypeId, TypeKind};

type Renumber<'a> = &'a mut dyn FnMut(TypeId) -> TypeId;

pub(super) fn service(service: &mut Service, renumber: Renumber<'_>) {
    roots(service, renumber);
    for definition in &mut service.types {
        match &mut definition.kind {
            TypeKind::Struct(item) | TypeKind::Tuple(item) => fields(&mut item.fields, renumber),
            TypeKind::Newtype(inner, _) => ty(&mut inner.ty, renumber),
            TypeKind::Reply(response) => reply(response, renumber),
            TypeKind::Enum(item) => {
                for variant in &mut item.variants {
                    match &mut variant.data {
                        Data::None => {}
                        Data::Value(value) => ty(&mut value.ty, renumber),
                        Data::Fields(payload) => fields(&mut payload.fields, renumber),
                    }
                }
            }
        }
    }
}

/// Visits the uses outside of the definitions of types.
pub(super) fn roots(service: &mut Service, renumber: Renumber<'_>) {
    for method in &mut service.methods {
        for param in &mut method.params {
            ty(&mut param.ty.ty, renumber);
        }
        if let Some(output) = &mut method.output {
            ty(&mut output.ty, renumber);
        }
    }
    if let Some(format) = &mut service.error_format {
        ty(&mut format.ty, renumber);
    }
    for variant in service.errors.iter_mut().flat_map(|error| &mut error.variants) {
        fields(&mut variant.fields, renumber);
        reply(&mut variant.reply, renumber);
    }
}

fn reply(response: &mut Reply, renumber: Renumber<'_>) {
    fields(&mut response.headers, renumber);
    fields(response.body.as_mut_slice(), renumber);
    for variant in &mut response.variants {
        reply(&mut variant.reply, renumber);
    }
}

fn fields(fields: &mut [Field], renumber: Renumber<'_>) {
    for field in fields {
        ty(&mut field.ty.ty, renumber);
    }
}

pub(super) fn ty(used: &mut Type, renumber: Renumber<'_>) {
    match used {
        Type::Option(inner) | Type::List(inner, _) | Type::Events(inner) => ty(inner, renumber),
        Type::Map(key, value) => {
            ty(key, renumber);
            ty(value, renumber);
        }
        Type::Named(id) => *id = renumber(*id),
        _ => {}
    }
}
