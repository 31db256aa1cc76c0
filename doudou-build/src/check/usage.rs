//! Checks that depend on whether a type is used in requests or in responses.

use std::collections::BTreeSet;

use super::Sides;
use crate::diagnostics::{Diagnostic, Span};
use crate::model::{
    Direction, Field, Method, Service, Type, TypeDef, TypeRef, Wrapper, graph, types,
};

/// The outermost types that some methods use.
struct Roots<'a> {
    /// The types of the parameters.
    requests: Vec<&'a TypeRef>,
    /// The results, the error format, and the fields of replies and of errors.
    responses: Vec<&'a TypeRef>,
}

impl<'a> Roots<'a> {
    fn of(service: &'a Service, methods: &'a [Method]) -> Self {
        let params = methods.iter().flat_map(|method| &method.params);
        let requests = params.map(|param| &param.ty).collect();

        let mut outputs: Vec<&TypeRef> =
            methods.iter().filter_map(|method| method.output.as_ref()).collect();
        outputs.extend(&service.error_format);

        let mut responses = outputs.clone();
        for reply in outputs.into_iter().filter_map(|output| service.reply_of(output)) {
            responses.extend(reply.fields().into_iter().map(|field| &field.ty));
        }
        let errors: BTreeSet<_> = methods.iter().filter_map(|method| method.error).collect();
        for variant in errors.into_iter().flat_map(|error| &service.errors[error].variants) {
            responses.extend(variant.all_fields().map(|field| &field.ty));
        }
        Self { requests, responses }
    }
}

/// The diagnostics of this module, before duplicates are removed.
struct Found {
    general: Vec<Diagnostic>,
    /// The problems that affect only the calls of the generated client.
    client_only: Vec<Diagnostic>,
}

/// Checks the request and response types for the sides that are generated. `client_only` receives
/// the problems that affect only the calls of the generated client.
pub(super) fn check(
    service: &Service,
    sides: Sides,
    diagnostics: &mut Vec<Diagnostic>,
    client_only: &mut Vec<Diagnostic>,
) {
    let general = missing_traits(service, &service.methods, sides, &|roots| {
        reachable(service, roots).collect()
    });
    let mut found = Found { general, client_only: Vec::new() };

    let Roots { requests, responses } = Roots::of(service, &service.methods);
    for def in reachable(service, &requests) {
        check_direction(def, Direction::Request, sides, &mut found);
    }
    for def in reachable(service, &responses) {
        check_direction(def, Direction::Response, sides, &mut found);
    }

    // `missing_traits` has checked only the outermost types for this.
    let in_requests = reachable(service, &requests).flat_map(deserialized_parts);
    let in_responses = reachable(service, &responses).flat_map(deserialized_parts);
    found.general.extend(borrowed(in_requests, in_responses, sides));

    // A type can be reached in both directions, and a generic one once per instantiation.
    let mut seen = BTreeSet::new();
    let mut is_new = |diagnostic: &Diagnostic| seen.insert(diagnostic.primary.0);
    diagnostics.extend(found.general.into_iter().filter(&mut is_new));
    client_only.extend(found.client_only.into_iter().filter(is_new));
}

/// Reports the conversions, custom formats and fields of a type that work in only one direction.
///
/// The server uses the type in `direction`. The client uses the same type the opposite way: it
/// serializes requests and deserializes responses.
fn check_direction(def: &TypeDef, direction: Direction, sides: Sides, found: &mut Found) {
    match def.converted_in {
        Some(only) if only != direction => found.general.push(one_way_conversion(def, only)),
        // The client needs the other direction, and reports a missing trait itself.
        Some(only) if def.missing_derives.is_empty() => {
            found.client_only.push(one_way_conversion(def, only));
        }
        _ => {}
    }

    for ty in def.kind.parts() {
        let Some(only) = ty.only_in else { continue };
        let affects_server = only != direction;
        // Without a known change of the JSON type, the diagnostic is only a warning.
        let is_warning_for_client = sides.client && ty.changes_type.is_none();
        if affects_server || is_warning_for_client {
            found.general.push(one_way_format(ty, only));
        } else {
            found.client_only.push(one_way_format(ty, only));
        }
    }

    for field in def.kind.fields() {
        found.client_only.extend(one_way_field(field, direction));
    }
    if direction == Direction::Request {
        found.client_only.extend(refused_fields(def));
    }
}

/// Removes the methods whose types lack a trait. [`check`] has reported them, and rustc would
/// repeat each error in the generated code.
pub(crate) fn omit_uncompilable(service: &mut Service, sides: Sides) {
    // One nested `Rc` of each kind decides, so the types aren't searched again for each method. For
    // each type, these lists have the index of one type in it, or of itself, that has such an `Rc`.
    let defs = &service.types;
    let edges = graph::of(defs, 0, |def| def.kind.parts());
    let with_rc = (0..defs.len()).filter(|&index| defs[index].kind.parts().into_iter().any(has_rc));
    let reached_rc = graph::first_reached(&edges, with_rc);
    let with_skipped_rc = (0..defs.len()).filter(|&index| defs[index].skipped_rc.is_some());
    let reached_skipped_rc = graph::first_reached(&edges, with_skipped_rc);

    let types_with_rc = |roots: &[&TypeRef]| {
        let mut indices: Vec<usize> = Vec::new();
        for root in roots {
            root.ty.each_named(&mut |id| {
                indices.extend(reached_rc[id.0]);
                indices.extend(reached_skipped_rc[id.0]);
            });
        }
        indices.into_iter().map(|index| &defs[index]).collect()
    };
    let compiles =
        |methods: &[Method]| missing_traits(service, methods, sides, &types_with_rc).is_empty();
    if compiles(&service.methods) {
        return;
    }

    let mut kept = Vec::new();
    for method in &service.methods {
        if compiles(std::slice::from_ref(method)) {
            kept.push(method.clone());
        }
    }
    service.methods = kept;
}

/// Reports the types that lack `Serialize`, `Deserialize` or `Send` where generated code needs it.
///
/// `nested_types` returns the declared types in some roots, which are then searched for an `Rc`.
fn missing_traits<'a>(
    service: &Service,
    methods: &[Method],
    sides: Sides,
    nested_types: &impl Fn(&[&TypeRef]) -> Vec<&'a TypeDef>,
) -> Vec<Diagnostic> {
    let Roots { requests, responses } = Roots::of(service, methods);
    let mut found = Vec::new();

    if sides.server {
        found.extend(missing_derives(service, &requests, "server", "Deserialize"));
    }
    if sides.client {
        found.extend(missing_derives(service, &requests, "client", "Serialize"));
    }
    if sides.server {
        found.extend(missing_derives(service, &responses, "server", "Serialize"));
    }
    if sides.client {
        found.extend(missing_derives(service, &responses, "client", "Deserialize"));
    }
    found.extend(borrowed(requests.iter().copied(), responses.iter().copied(), sides));

    // Requests and events move between threads, so they must be `Send`.
    let is_event_stream = |ty: &TypeRef| matches!(ty.ty, Type::Events(_));
    let mut moved = requests;
    moved.extend(responses.into_iter().filter(|ty| is_event_stream(ty)));
    let nested_parts = nested_types(&moved).into_iter().flat_map(|def| def.kind.parts());
    for ty in nested_parts.chain(moved.iter().copied()) {
        if has_rc(ty) {
            found.push(not_send(ty.span));
        }
    }

    // An `Rc` in a field that serde skips matters only where the value is held across an await. A
    // server alone never does that.
    let is_held = |ty: &&TypeRef| sides.mock || (sides.client && is_event_stream(ty));
    let held: Vec<_> = moved.into_iter().filter(is_held).collect();
    for def in nested_types(&held) {
        if let Some(span) = def.skipped_rc {
            found.push(not_send(span));
        }
    }
    found
}

/// Reports the declared types in `roots` that lack the serde trait `needed`. `side` names the code
/// that needs it: "server" or "client".
///
/// The fields of those types aren't searched: rustc reports nested types at the derive of the type
/// that contains them.
fn missing_derives(
    service: &Service,
    roots: &[&TypeRef],
    side: &str,
    needed: &str,
) -> Vec<Diagnostic> {
    let mut found = Vec::new();
    for root in roots {
        root.ty.each_named(&mut |id| {
            let def = service.type_def(id);
            if def.missing_derives.contains(&needed) {
                found.push(missing_derive_error(def, side, needed));
            }
        });
    }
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

/// Lists the declared types that `roots` contain at any depth, each once.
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
    let help =
        "declare a type for each direction, or generate no client: `.client(false)` in build.rs";
    Some(Diagnostic::error(message, field.span, "").with_help(help))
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
    let Some([declared, serde_type]) = ty.changes_type else {
        let message = "this value may be written in one format and read in another";
        return Diagnostic::warning(message, ty.span, "").with_help(help);
    };
    let message = format!(
        "`#[schema]` declares the type `{declared}`, but serde {verb} this value as `{serde_type}`"
    );
    let help = format!("correct `#[schema]`; if it is right, {help}");
    Diagnostic::error(message, ty.span, "").with_help(help)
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

/// Returns the error for a type that lacks the trait `needed`, which the generated `side` needs.
fn missing_derive_error(def: &TypeDef, side: &str, needed: &str) -> Diagnostic {
    let message = format!("the generated {side} needs `{needed}` for this type");
    let mut help = format!("derive `{}`", def.missing_derives.join("` and `"));

    // A parameter with neither of serde's traits may not be meant as data of the request.
    let is_parameter = side == "server" && needed == "Deserialize";
    if is_parameter && def.missing_derives.len() > 1 {
        help += " if callers send it; state belongs in `self`, and an extractor is replaced \
                 by its content";
    }
    Diagnostic::error(message, def.span, "").with_help(help)
}

/// Whether a use of a type has an `Rc`. The fields of declared types aren't searched.
fn has_rc(ty: &TypeRef) -> bool {
    // The wrappers cover aliases; the spelling covers map keys and type arguments.
    ty.wrappers.contains(&Wrapper::Rc) || ty.rust.contains("::std::rc::Rc<")
}

/// Returns the error for an `Rc` in a value that must be `Send`.
fn not_send(span: Span) -> Diagnostic {
    Diagnostic::error("requests and events move between threads, and `Rc` can't", span, "")
        .with_help("write `Arc` or `Box`")
}
