//! Finds the types that several services share, and gives the others unique names.
//!
//! Two types are one if they have the same name, wire format and rules. Their Rust paths and their
//! comments may differ. Each `of_*` function returns a key: a text that is equal for equal items.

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

/// Returns the equivalence class of each type: equal types have the same number. All types start in
/// one class, and classes are split until none changes. This also terminates for recursive types.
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
    let error_classes = numbered(service.errors.iter().map(|error| of_error(error, classes)));
    let used = service.methods.iter().filter_map(|method| method.error);
    let errors = representatives(used, &error_classes);
    service.errors = errors.kept.iter().map(|index| service.errors[*index].clone()).collect();
    for method in &mut service.methods {
        method.error = method.error.map(|index| errors.position_of_class[&error_classes[index]]);
    }

    // This visit only collects the types, and renumbers none.
    let mut roots = Vec::new();
    visit::roots(service, &mut |id| {
        roots.push(Type::Named(id));
        id
    });
    let used = reachable(roots.iter(), &service.types).into_iter().map(|id| id.0);
    let types = representatives(used, classes);
    service.types = types.kept.iter().map(|index| service.types[*index].clone()).collect();
    visit::service(service, &mut |id| TypeId(types.position_of_class[&classes[id.0]]));

    let type_owners = types.kept.iter().map(|index| owners.types[*index].clone());
    let error_owners = errors.kept.iter().map(|index| owners.errors[*index].clone());
    rename(service, type_owners, error_owners);
    // The cached name was chosen for the types of one member.
    service.problem_schema.take();
}

/// One item for each class that is used.
struct Representatives {
    /// The index of the first used item of each class.
    kept: Vec<usize>,
    /// The position in `kept` for each class.
    position_of_class: BTreeMap<usize, usize>,
}

fn representatives(used: impl Iterator<Item = usize>, classes: &[usize]) -> Representatives {
    let mut seen = BTreeSet::new();
    let kept: Vec<_> = used.filter(|index| seen.insert(classes[*index])).collect();
    let position_of_class = kept.iter().map(|index| classes[*index]).zip(0..).collect();
    Representatives { kept, position_of_class }
}

/// Prefixes namesakes with their owners. The schemas of variants are renamed with their enum.
fn rename(
    service: &mut Service,
    type_owners: impl Iterator<Item = String>,
    error_owners: impl Iterator<Item = String>,
) {
    let type_names = distinct(type_owners.zip(service.types.iter().map(|ty| ty.name.clone())));
    let error_names =
        distinct(error_owners.zip(service.errors.iter().map(|error| error.name.clone())));

    let mut taken: BTreeSet<_> = type_names.iter().cloned().collect();
    for (ty, name) in service.types.iter_mut().zip(type_names) {
        if let TypeKind::Enum(item) = &mut ty.kind
            && item.has_tag()
        {
            for variant in &mut item.variants {
                variant.schema = unique(&variant.schema.replacen(&ty.name, &name, 1), &mut taken);
            }
        }
        ty.name = name;
    }
    for (error, name) in service.errors.iter_mut().zip(error_names) {
        for variant in &mut error.variants {
            variant.schema = unique(&variant.schema.replacen(&error.name, &name, 1), &mut taken);
        }
        error.name = name;
    }
}

/// Joins the `Debug` texts of some values into a key.
macro_rules! text {
    ($($part:expr),* $(,)?) => { format!("{:?}", ($(&$part,)*)) };
}

fn of_type(definition: &TypeDef, classes: &[usize]) -> String {
    let kind = match &definition.kind {
        TypeKind::Struct(object) => of_object(object, classes),
        TypeKind::Tuple(tuple) => of_fields(&tuple.fields, classes),
        TypeKind::Newtype(inner, rules) => of_use(inner, classes) + &of_rules(rules),
        TypeKind::Reply(reply) => of_reply(reply, classes),
        TypeKind::Enum(item) => {
            let variants = item.variants.iter().map(|variant| {
                let data = match &variant.data {
                    Data::None => String::new(),
                    Data::Value(value) => of_use(value, classes),
                    Data::Fields(object) => of_object(object, classes),
                };
                text!(variant.ident, variant.wire, variant.aliases, variant.other, data)
            });
            text!(item.tagging, item.closed, item.repr) + &variants.collect::<String>()
        }
    };
    text!(definition.name) + &kind
}

fn of_object(object: &Fields, classes: &[usize]) -> String {
    text!(object.closed, object.tag) + &of_fields(&object.fields, classes)
}

fn of_error(error: &ErrorDef, classes: &[usize]) -> String {
    let variants = error.variants.iter().map(|variant| {
        let body = of_fields(&variant.fields, classes) + &of_reply(&variant.reply, classes);
        let codes = (&variant.code, &variant.envelope_code);
        text!(codes, variant.statuses, variant.is_problem, variant.from_problem, body)
    });
    text!(error.name) + &variants.collect::<String>()
}

fn of_reply(reply: &Reply, classes: &[usize]) -> String {
    let variants = reply
        .variants
        .iter()
        .map(|variant| text!(variant.ident, variant.statuses, of_reply(&variant.reply, classes)));
    let fields = [of_fields(&reply.headers, classes), of_fields(reply.body.as_slice(), classes)];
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

/// Returns the key of a use of a type. The declared types in it are replaced with their classes.
pub(super) fn of_use(used: &TypeRef, classes: &[usize]) -> String {
    let mut ty = used.ty.clone();
    visit::ty(&mut ty, &mut |id| TypeId(classes[id.0]));
    text!(ty, used.never_null, used.only_in)
}
