//! Describes a method to the runtime's checks of its requests (`doudou_rt::codec::Decoder`).

use std::collections::BTreeSet;

use super::shapes;
use crate::model::types::reachable;
use crate::model::{BodyFormat, Method, Param, Place, Service, Type, TypeDef, graph};

/// Returns an expression for a method's `&'static Decoder`.
pub(super) fn of(service: &Service, method: &Method) -> String {
    let mut calls = format!("::doudou_rt::codec::Decoder::new({:?})", method.name);
    if service.has_edition {
        calls += ".with_edition()";
    }
    if service.is_lenient && method.params.iter().any(Param::converts_form) {
        calls += ".lenient()";
    }
    let files = method.params_in(Place::Path).filter(|param| names_file(service, method, param));
    for (function, names) in [
        ("keeping", method.kept.iter().map(String::as_str).collect::<BTreeSet<_>>()),
        ("with_files", files.map(|param| &*param.wire).collect()),
        ("with_unread", unread(service, method)),
    ] {
        if !names.is_empty() {
            calls += &format!(".{function}(&{:?})", names.into_iter().collect::<Vec<_>>());
        }
    }
    if let Some(body) = examined_body(service, method) {
        calls += &format!(".with_body({})", shapes::of_form(service, body));
    }
    format!("const {{ &{calls} }}")
}

/// Returns the JSON body whose ignored keys may deserve a warning, unless the check of its shape
/// finds them anyway.
pub(super) fn examined_body<'m>(service: &Service, method: &'m Method) -> Option<&'m Param> {
    let body = method.params_in(Place::Body).next()?;
    let [has_optional, _] = nested_keys(service, body);
    let is_checked = shapes::checked(service, &body.ty.ty).is_some();
    (!is_checked && (method.idempotency_key.is_some() || has_optional)).then_some(body)
}

/// Returns whether a parameter has an optional field, and whether it has [`unread_keys`], at any depth.
fn nested_keys(service: &Service, param: &Param) -> [bool; 2] {
    let reached = service.nested_keys.get_or_init(|| {
        let defs = &service.types;
        let graph = graph::of(defs, 0, |def| def.kind.parts());
        let kinds: [fn(&TypeDef) -> bool; 2] = [
            |def| def.kind.fields().iter().any(|field| !field.required),
            |def| unread_keys(def).next().is_some(),
        ];
        kinds.map(|has| graph::first_reached(&graph, (0..defs.len()).filter(|at| has(&defs[*at]))))
    });
    reached.each_ref().map(|nested| {
        let mut found = false;
        param.ty.ty.each_named(&mut |id| found |= nested[id.0].is_some());
        found
    })
}

/// Lists the keys that a type writes, but doesn't read.
fn unread_keys(def: &TypeDef) -> impl Iterator<Item = &str> {
    def.kind.groups().into_iter().flat_map(|group| {
        let fields = group.fields.iter().filter(|field| field.read_only);
        fields.map(|field| &*field.wire).chain(group.tag.iter().map(|(key, _)| &**key))
    })
}

/// Lists the [`unread_keys`] of all types of a request.
fn unread<'s>(service: &'s Service, method: &'s Method) -> BTreeSet<&'s str> {
    let params =
        method.params.iter().filter(|param| matches!(nested_keys(service, param), [_, true]));
    let ids = reachable(params.map(|param| &param.ty.ty), &service.types);
    ids.into_iter().flat_map(|id| unread_keys(service.type_def(id))).collect()
}

/// Whether a path parameter probably becomes a part of a file's path.
fn names_file(service: &Service, method: &Method, param: &Param) -> bool {
    const FILES: [&str; 7] = ["dir", "directory", "file", "filename", "files", "folder", "path"];
    const IDS: [&str; 6] = ["digest", "hash", "id", "key", "token", "uuid"];
    let route = method.path.to_string();
    let mut words = param.name.split('_').chain(route.split('/'));
    let has_file = method.may_send(service, BodyFormat::Download)
        || method.params.iter().any(|other| *other.ty.ty.item() == Type::Upload)
        || words.any(|word| FILES.contains(&word));
    has_file
        && param.ty.ty == Type::String
        && !param.name.rsplit('_').next().is_some_and(|last| IDS.contains(&last))
}
