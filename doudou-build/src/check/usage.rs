//! Checks that depend on whether a type is used in requests or in responses.

use std::collections::BTreeSet;

use super::Sides;
use crate::diagnostics::{Diagnostic, Span};
use crate::model::{
    Direction, ErrorVariant, Field, Method, Reply, Service, Type, TypeDef, TypeRef, Wrapper, graph,
    types,
};

/// Checks the request and response types for the sides that are generated.
pub(super) fn check(
    service: &Service,
    sides: Sides,
    diagnostics: &mut Vec<Diagnostic>,
    client_only: &mut Vec<Diagnostic>,
) {
    let [requests, responses] = roots(service, &service.methods);
    let mut found = missing_traits(service, &service.methods, sides, &|roots| {
        reachable(service, roots).collect()
    });
    let mut in_calls = Vec::new();
    for (roots, direction) in [(&requests, Direction::Request), (&responses, Direction::Response)] {
        for def in reachable(service, roots) {
            match def.converted_in {
                Some(only) if only != direction => found.push(one_way_conversion(def, only)),
                // The client needs the other direction, and reports a missing trait itself.
                Some(only) if def.missing_derives.is_empty() => {
                    in_calls.push(one_way_conversion(def, only));
                }
                _ => {}
            }
            let parts = def.kind.parts();
            let fields = def.kind.fields();
            for ty in parts {
                let Some(only) = ty.only_in else { continue };
                if only != direction || (sides.client && ty.changes_type.is_none()) {
                    found.push(one_way_format(ty, only));
                } else {
                    in_calls.push(one_way_format(ty, only));
                }
            }
            in_calls.extend(fields.iter().filter_map(|field| one_way_field(field, direction)));
            if direction == Direction::Request {
                in_calls.extend(refused_fields(def));
            }
        }
    }

    let nested = |roots| reachable(service, roots).flat_map(deserialized_parts);
    found.extend(borrowed(nested(&requests), nested(&responses), sides));

    // A type can be reached in both directions, and a generic one once per instantiation.
    let mut seen = BTreeSet::new();
    let mut is_new = |diagnostic: &Diagnostic| seen.insert(diagnostic.primary.0);
    diagnostics.extend(found.into_iter().filter(&mut is_new));
    client_only.extend(in_calls.into_iter().filter(is_new));
}

/// Removes the methods whose types lack a trait. [`check`] has reported them, and rustc would
/// repeat each error in the generated code.
pub(crate) fn omit_uncompilable(service: &mut Service, sides: Sides) {
    // One nested `Rc` of each kind decides, so the types aren't searched again for each method.
    let defs = &service.types;
    let graph = graph::of(defs, 0, |def| def.kind.parts());
    let kinds: [fn(&TypeDef) -> bool; 2] =
        [|def| def.kind.parts().into_iter().any(has_rc), |def| def.skipped_rc.is_some()];
    let with_rc =
        kinds.map(|has| graph::first_reached(&graph, (0..defs.len()).filter(|at| has(&defs[*at]))));
    let nested = |roots: &[&TypeRef]| {
        let mut found = Vec::new();
        for root in roots {
            root.ty.each_named(&mut |id| {
                found.extend(with_rc.iter().filter_map(|reached| reached[id.0]));
            });
        }
        found.into_iter().map(|at| &defs[at]).collect()
    };
    let compiles = |methods: &[Method]| missing_traits(service, methods, sides, &nested).is_empty();
    if !compiles(&service.methods) {
        service.methods = service
            .methods
            .chunks(1)
            .filter(|methods| compiles(methods))
            .flatten()
            .cloned()
            .collect();
    }
}

/// Lists the outermost types of the requests and of the responses.
fn roots<'a>(service: &'a Service, methods: &'a [Method]) -> [Vec<&'a TypeRef>; 2] {
    let requests = methods.iter().flat_map(|method| &method.params).map(|param| &param.ty);
    let outputs =
        methods.iter().filter_map(|method| method.output.as_ref()).chain(&service.error_format);
    let replies = outputs.clone().filter_map(|output| service.reply_of(output));
    let bodies = replies.flat_map(Reply::fields).map(|field| &field.ty);
    let errors: BTreeSet<_> = methods.iter().filter_map(|method| method.error).collect();
    let variants = errors.into_iter().flat_map(|error| &service.errors[error].variants);
    let members = variants.flat_map(ErrorVariant::all_fields).map(|field| &field.ty);
    [requests.collect(), outputs.chain(bodies).chain(members).collect()]
}

/// Reports the types that lack `Serialize`, `Deserialize` or `Send` where generated code needs it.
fn missing_traits<'a>(
    service: &Service,
    methods: &[Method],
    sides: Sides,
    nested_types: &impl Fn(&[&TypeRef]) -> Vec<&'a TypeDef>,
) -> Vec<Diagnostic> {
    let [requests, responses] = roots(service, methods);
    let mut found = Vec::new();
    for (roots, side, is_generated, needed) in [
        (&requests, "server", sides.server, "Deserialize"),
        (&requests, "client", sides.client, "Serialize"),
        (&responses, "server", sides.server, "Serialize"),
        (&responses, "client", sides.client, "Deserialize"),
    ] {
        // Rustc reports nested types at the derive of the type that contains them.
        for root in roots.iter().filter(|_| is_generated) {
            root.ty.each_named(&mut |id| {
                found.extend(missing_derive(service.type_def(id), side, needed));
            });
        }
    }
    found.extend(borrowed(requests.iter().copied(), responses.iter().copied(), sides));
    let events = responses.into_iter().filter(|output| matches!(output.ty, Type::Events(_)));
    let sent: Vec<_> = requests.into_iter().chain(events).collect();
    let nested = nested_types(&sent).into_iter().flat_map(|def| def.kind.parts());
    found.extend(
        nested.chain(sent.iter().copied()).filter(|ty| has_rc(ty)).map(|ty| not_send(ty.span)),
    );
    // A server alone never holds such a value across an await.
    let is_held = |ty: &&TypeRef| sides.mock || (sides.client && matches!(ty.ty, Type::Events(_)));
    let held: Vec<_> = sent.into_iter().filter(is_held).collect();
    found.extend(nested_types(&held).into_iter().filter_map(|def| def.skipped_rc).map(not_send));
    found
}

/// Lists the parts of a type, except for the fields with `skip_deserializing`.
fn deserialized_parts(def: &TypeDef) -> Vec<&TypeRef> {
    let skipped = def.kind.fields().into_iter().filter(|field| field.read_only);
    let skipped: BTreeSet<Span> = skipped.map(|field| field.ty.span).collect();
    def.kind.parts().into_iter().filter(|part| !skipped.contains(&part.span)).collect()
}

/// Reports each `&'static str` that generated code would have to deserialize.
fn borrowed<'a>(
    requests: impl Iterator<Item = &'a TypeRef>,
    responses: impl Iterator<Item = &'a TypeRef>,
    sides: Sides,
) -> Vec<Diagnostic> {
    // The wrappers cover aliases; the spelling covers map keys.
    let borrows =
        |ty: &&TypeRef| ty.wrappers.contains(&Wrapper::Reference) || ty.rust.contains("&'static");
    let mut found = Vec::new();
    for ty in requests.filter(borrows) {
        let error = Diagnostic::error("a request can't be read into a `&'static str`", ty.span, "");
        found.push(error.with_help("write `String`"));
    }
    if sides.client || sides.mock {
        let message = "the generated client and the mock can't read into a `&'static str`";
        let help = "write `Cow<'static, str>`, or generate neither: `.client(false)` in build.rs";
        for ty in responses.filter(borrows) {
            found.push(Diagnostic::error(message, ty.span, "").with_help(help));
        }
    }
    found
}

fn reachable<'a>(service: &'a Service, roots: &[&TypeRef]) -> impl Iterator<Item = &'a TypeDef> {
    let ids = types::reachable(roots.iter().map(|root| &root.ty), &service.types);
    ids.into_iter().map(|id| service.type_def(id))
}

/// Reports a field that the generated client would drop or fail to read.
///
/// The client shares the server's types, but serializes what the server deserializes.
fn one_way_field(field: &Field, direction: Direction) -> Option<Diagnostic> {
    let (attribute, effect) = match direction {
        Direction::Request if field.write_only => ("skip_serializing", "could never send it"),
        Direction::Response if field.write_only && field.required => {
            ("skip_serializing", "would reject every response without it")
        }
        Direction::Response if field.read_only => ("skip_deserializing", "would lose its value"),
        _ => return None,
    };
    let message = format!("`{}` has `{attribute}`: the generated client {effect}", field.name);
    Some(Diagnostic::error(message, field.span, "").with_help(
        "declare a type for each direction, or generate no client: `.client(false)` in build.rs",
    ).tolerated())
}

/// Reports the fields that the generated client sends, although their struct refuses them.
fn refused_fields(def: &TypeDef) -> impl Iterator<Item = Diagnostic> {
    let closed = def.kind.groups().into_iter().filter(|group| group.closed);
    let fields = closed.flat_map(|group| &group.fields);
    fields.filter(|field| field.read_only && field.always_written).map(|field| {
        let message = format!(
            "the generated client sends `{}`, which `deny_unknown_fields` refuses with a 400",
            field.name
        );
        let help = "remove `deny_unknown_fields`, or declare a type for each direction";
        Diagnostic::warning(message, field.span, "").with_help(help)
    })
}

/// Reports a custom format that is implemented for one direction but needed in the other.
fn one_way_format(ty: &TypeRef, only: Direction) -> Diagnostic {
    let (missing, verb) = match only {
        Direction::Request => ("serialize_with", "writes"),
        Direction::Response => ("deserialize_with", "reads"),
    };
    let help = format!("add `{missing}`, or write `with = \"…\"` for both directions");
    let Some([declared, own]) = ty.changes_type else {
        let message = "this value may be written in one format and read in another";
        return Diagnostic::warning(message, ty.span, "").with_help(help);
    };
    let message = format!(
        "`#[schema]` declares the type `{declared}`, but serde {verb} this value as `{own}`"
    );
    let help = format!("correct `#[schema]`; if it is right, {help}");
    Diagnostic::error(message, ty.span, "").with_help(help).tolerated()
}

/// Reports a type that serde converts in one direction, but that is needed in the other too.
fn one_way_conversion(def: &TypeDef, only: Direction) -> Diagnostic {
    let (verb, missing) = match only {
        Direction::Request => ("read", "`into`"),
        Direction::Response => ("written", "`from` or `try_from`"),
    };
    let message =
        format!("`{}` is converted only when it is {verb}, and may have two formats", def.name);
    Diagnostic::error(message, def.span, "").with_help(format!(
        "add {missing} with the same type; if both have the same JSON, name that type in \
         `#[schema(as = \"…\")]`, with `#[derive(doudou_rt::Schema)]`"
    ))
}

fn missing_derive(def: &TypeDef, side: &str, needed: &str) -> Option<Diagnostic> {
    def.missing_derives.contains(&needed).then(|| {
        let message = format!("the generated {side} needs `{needed}` for this type");
        let mut help = format!("derive `{}`", def.missing_derives.join("` and `"));
        if (side, needed) == ("server", "Deserialize") && def.missing_derives.len() > 1 {
            help += " if callers send it; state belongs in `self`, and an extractor is replaced \
                     by its content";
        }
        Diagnostic::error(message, def.span, "").with_help(help)
    })
}

fn has_rc(ty: &TypeRef) -> bool {
    // The wrappers cover aliases; the spelling covers map keys and type arguments.
    ty.wrappers.contains(&Wrapper::Rc) || ty.rust.contains("::std::rc::Rc<")
}

fn not_send(span: Span) -> Diagnostic {
    Diagnostic::error("requests and events move between threads, and `Rc` can't", span, "")
        .with_help("write `Arc` or `Box`")
}
