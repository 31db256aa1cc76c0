//! Renumbers the declared types wherever a model uses them.

use crate::model::{Data, Field, Reply, Service, Type, TypeId, TypeKind};

type Renumber<'a> = &'a mut dyn FnMut(TypeId) -> TypeId;

pub(super) fn service(service: &mut Service, renumber: Renumber<'_>) {
    roots(service, renumber);
    for definition in &mut service.types {
        match &mut definition.kind {
            TypeKind::Struct(own) | TypeKind::Tuple(own) => fields(&mut own.fields, renumber),
            TypeKind::Newtype(inner, _) => ty(&mut inner.ty, renumber),
            TypeKind::Reply(own) => reply(own, renumber),
            TypeKind::Enum(item) => {
                item.variants.iter_mut().for_each(|variant| match &mut variant.data {
                    Data::None => {}
                    Data::Value(value) => ty(&mut value.ty, renumber),
                    Data::Fields(own) => fields(&mut own.fields, renumber),
                });
            }
        }
    }
}

/// Visits the uses outside of the definitions of types.
pub(super) fn roots(service: &mut Service, renumber: Renumber<'_>) {
    let of_methods = service.methods.iter_mut().flat_map(|method| {
        method.params.iter_mut().map(|param| &mut param.ty).chain(&mut method.output)
    });
    of_methods.chain(&mut service.error_format).for_each(|used| ty(&mut used.ty, renumber));
    for variant in service.errors.iter_mut().flat_map(|error| &mut error.variants) {
        fields(&mut variant.fields, renumber);
        reply(&mut variant.reply, renumber);
    }
}

fn reply(own: &mut Reply, renumber: Renumber<'_>) {
    fields(&mut own.headers, renumber);
    fields(own.body.as_mut_slice(), renumber);
    own.variants.iter_mut().for_each(|variant| reply(&mut variant.reply, renumber));
}

fn fields(all: &mut [Field], renumber: Renumber<'_>) {
    all.iter_mut().for_each(|field| ty(&mut field.ty.ty, renumber));
}

pub(super) fn ty(used: &mut Type, renumber: Renumber<'_>) {
    match used {
        Type::Option(inner) | Type::List(inner, _) | Type::Events(inner) => ty(inner, renumber),
        Type::Map(key, value) => [key, value].into_iter().for_each(|inner| ty(inner, renumber)),
        Type::Named(id) => *id = renumber(*id),
        _ => {}
    }
}
