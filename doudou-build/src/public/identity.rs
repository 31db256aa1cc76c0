//! Finds the types that several services share, and names the others apart.
//!
//! Two types are one if they have the same name, wire format and rules. Their Rust paths and their
//! comments may differ. The `of_*` functions write what counts as a text.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use super::{distinct, visit};
use crate::model::names::unique;
use crate::model::types::reachable;
use crate::model::{
    Data, ErrorDef, Field, Fields, Reply, Rules, Service, Type, TypeDef, TypeId, TypeKind, TypeRef,
};

/// The name of the trait that each type and each error enum comes from.
#[derive(Default)]
pub(super) struct Owners {
    pub(super) types: Vec<String>,
    pub(super) errors: Vec<String>,
}

/// Numbers the types so that equal ones have one number. Classes are split until none changes,
/// which also ends for recursive types.
pub(super) fn classes(types: &[TypeDef]) -> Vec<usize> {
    let mut classes = vec![0; types.len()];
    loop {
        let refined = numbered(types.iter().map(|definition| of_type(definition, &classes)));
        if refined == classes {
            return classes;
        }
        classes = refined;
    }
}

/// Replaces each key with the position of its first occurrence.
fn numbered(keys: impl Iterator<Item = String>) -> Vec<usize> {
    let mut first = HashMap::new();
    keys.enumerate().map(|(index, key)| *first.entry(key).or_insert(index)).collect()
}

/// Keeps one of each used type and error enum, and makes the names unique.
pub(super) fn share(service: &mut Service, classes: &[usize], owners: &Owners) {
    let alike = numbered(service.errors.iter().map(|error| of_error(error, classes)));
    let used = service.methods.iter().filter_map(|method| method.error);
    let (errors, places) = representatives(used, &alike);
    service.errors = errors.iter().map(|index| service.errors[*index].clone()).collect();
    for method in &mut service.methods {
        method.error = method.error.map(|index| places[&alike[index]]);
    }

    let mut roots = Vec::new();
    visit::roots(service, &mut |id| {
        roots.push(Type::Named(id));
        id
    });
    let used = reachable(roots.iter(), &service.types).into_iter().map(|id| id.0);
    let (types, places) = representatives(used, classes);
    service.types = types.iter().map(|index| service.types[*index].clone()).collect();
    visit::service(service, &mut |id| TypeId(places[&classes[id.0]]));

    let of_types = types.iter().map(|index| owners.types[*index].clone());
    let of_errors = errors.iter().map(|index| owners.errors[*index].clone());
    rename(service, of_types, of_errors);
    // It was chosen for the types of one member.
    service.problem_schema.take();
}

/// Returns the first used member of each class, and the position of each class in that list.
fn representatives(
    used: impl Iterator<Item = usize>,
    classes: &[usize],
) -> (Vec<usize>, BTreeMap<usize, usize>) {
    let mut seen = BTreeSet::new();
    let kept: Vec<_> = used.filter(|index| seen.insert(classes[*index])).collect();
    let places = kept.iter().map(|index| classes[*index]).zip(0..).collect();
    (kept, places)
}

/// Prefixes namesakes with their owners. The schemas of variants follow their enum.
fn rename(
    service: &mut Service,
    of_types: impl Iterator<Item = String>,
    of_errors: impl Iterator<Item = String>,
) {
    let types = distinct(of_types.zip(service.types.iter().map(|ty| ty.name.clone())));
    let errors = distinct(of_errors.zip(service.errors.iter().map(|error| error.name.clone())));
    let mut taken: BTreeSet<_> = types.clone().into_iter().collect();
    let mut follow = |schema: &mut String, old: &str, new: &str| {
        *schema = unique(&schema.replacen(old, new, 1), &mut taken);
    };
    for (ty, name) in service.types.iter_mut().zip(types) {
        if let TypeKind::Enum(item) = &mut ty.kind
            && item.has_tag()
        {
            item.variants
                .iter_mut()
                .for_each(|variant| follow(&mut variant.schema, &ty.name, &name));
        }
        ty.name = name;
    }
    for (error, name) in service.errors.iter_mut().zip(errors) {
        for variant in &mut error.variants {
            follow(&mut variant.schema, &error.name, &name);
        }
        error.name = name;
    }
}

macro_rules! text {
    ($($part:expr),* $(,)?) => { format!("{:?}", ($(&$part,)*)) };
}

fn of_type(definition: &TypeDef, classes: &[usize]) -> String {
    let object = |own: &Fields| text!(own.closed, own.tag) + &of_fields(&own.fields, classes);
    let kind = match &definition.kind {
        TypeKind::Struct(own) => object(own),
        TypeKind::Tuple(own) => of_fields(&own.fields, classes),
        TypeKind::Newtype(inner, rules) => of_use(inner, classes) + &of_rules(rules),
        TypeKind::Reply(reply) => of_reply(reply, classes),
        TypeKind::Enum(item) => {
            let variants = item.variants.iter().map(|variant| {
                let data = match &variant.data {
                    Data::None => String::new(),
                    Data::Value(value) => of_use(value, classes),
                    Data::Fields(own) => object(own),
                };
                text!(variant.ident, variant.wire, variant.aliases, variant.other, data)
            });
            text!(item.tagging, item.closed, item.repr) + &variants.collect::<String>()
        }
    };
    text!(definition.name) + &kind
}

fn of_error(error: &ErrorDef, classes: &[usize]) -> String {
    let variants = error.variants.iter().map(|variant| {
        let body = of_fields(&variant.fields, classes) + &of_reply(&variant.reply, classes);
        text!(variant.code, variant.statuses, variant.is_problem, variant.from_problem, body)
    });
    text!(error.name) + &variants.collect::<String>()
}

fn of_reply(reply: &Reply, classes: &[usize]) -> String {
    let variants = reply
        .variants
        .iter()
        .map(|variant| text!(variant.ident, variant.statuses, of_reply(&variant.reply, classes)));
    let fields = [&reply.headers, reply.body.as_slice()].map(|own| of_fields(own, classes));
    // The client names the properties of a result as Rust does.
    let names: Vec<_> = reply.fields().into_iter().map(|field| &field.name).collect();
    text!(reply.format, reply.declared_types, reply.status_field, fields, names)
        + &variants.collect::<String>()
}

fn of_fields(fields: &[Field], classes: &[usize]) -> String {
    let of_field = |field: &Field| {
        let presence = [field.required, field.always_written, field.write_only, field.read_only];
        let value = of_use(&field.ty, classes) + &of_rules(&field.rules);
        text!(field.wire, field.aliases, field.flatten, field.default, presence, value)
    };
    fields.iter().map(of_field).collect()
}

fn of_rules(rules: &Rules) -> String {
    rules.all.iter().map(|rule| text!(rule.name, rule.arguments)).collect()
}

pub(super) fn of_use(used: &TypeRef, classes: &[usize]) -> String {
    let mut ty = used.ty.clone();
    visit::ty(&mut ty, &mut |id| TypeId(classes[id.0]));
    text!(ty, used.never_null, used.only_in)
}
