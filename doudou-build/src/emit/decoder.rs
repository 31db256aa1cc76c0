//! Describes a method to the runtime's checks of its requests (`doudou_rt::codec::Decoder`).

use std::collections::BTreeSet;

use super::shapes;
use crate::model::types::reachable;
use crate::model::{BodyFormat, Method, Param, Place, Service, Type, TypeDef, graph};

/// Returns an expression for a method's `&'static Decoder`.
pub(super) fn of(service: &Service, method: &Method) -> String {
    let mut calls = format!("::doudou_rt::codec::Decoder::new({:?})", method.name);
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
    let deserves_warning =
        method.idempotency_key.is_some() || nested_keys(service, body).has_optional;
    let is_checked = shapes::checked(service, &body.ty.ty).is_some();
    if deserves_warning && !is_checked { Some(body) } else { None }
}

/// The kinds of keys that a parameter has at any depth.
struct NestedKeys {
    /// Whether it has an optional field.
    has_optional: bool,
    /// Whether it has [`unread_keys`].
    has_unread: bool,
}

fn nested_keys(service: &Service, param: &Param) -> NestedKeys {
    let [with_optional, with_unread] =
        service.nested_keys.get_or_init(|| find_nested_keys(&service.types));
    let mut keys = NestedKeys { has_optional: false, has_unread: false };
    param.ty.ty.each_named(&mut |id| {
        keys.has_optional |= with_optional[id.0].is_some();
        keys.has_unread |= with_unread[id.0].is_some();
    });
    keys
}

/// Returns two lists by type: a type in it with an optional field, and one with [`unread_keys`].
fn find_nested_keys(defs: &[TypeDef]) -> [Vec<Option<usize>>; 2] {
    let graph = graph::of(defs, 0, |def| def.kind.parts());
    let with_optional =
        (0..defs.len()).filter(|&at| defs[at].kind.fields().iter().any(|field| !field.required));
    let with_unread = (0..defs.len()).filter(|&at| unread_keys(&defs[at]).next().is_some());
    [graph::first_reached(&graph, with_optional), graph::first_reached(&graph, with_unread)]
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
    let params = method.params.iter().filter(|param| nested_keys(service, param).has_unread);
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
    let is_id = param.name.rsplit('_').next().is_some_and(|last| IDS.contains(&last));
    has_file && param.ty.ty == Type::String && !is_id
}
