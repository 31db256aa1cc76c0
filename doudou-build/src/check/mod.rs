//! Checks that need the whole model.

mod headers;
mod types;
mod usage;

use std::collections::BTreeMap;

use crate::diagnostics::{Diagnostic, Span};
use crate::model::{Method, Param, Place, Segment, Service, Type, TypeKind, Verb};

/// Names of the generated client's own functions.
const CLIENT_FUNCTIONS: [&str; 7] =
    ["new", "from_env", "discover", "with_basic", "with_bearer", "with_api_key", "with_context"];

/// Names of schemas that every document has.
const OWN_SCHEMAS: [&str; 1] = ["Problem"];

/// Runs all checks. `server` and `client` select the sides that are generated.
pub(crate) fn check(service: &Service, server: bool, client: bool) -> Vec<Diagnostic> {
    let mut diagnostics = Vec::new();
    routes(service, &mut diagnostics);
    schema_names(service, &mut diagnostics);
    let setters = service.credential_setters();
    for method in &service.methods {
        parameter_names(method, &mut diagnostics);
        query_names(service, method, &mut diagnostics);
        reserved_path(method, &mut diagnostics);
        headers::check(service, method, &mut diagnostics);
        let is_setter = setters.iter().any(|(_, name)| *name == method.name);
        if client && (is_setter || CLIENT_FUNCTIONS.contains(&&*method.name)) {
            let message =
                format!("the generated client already has a function named `{}`", method.name);
            diagnostics.push(
                Diagnostic::error(message, method.span, "")
                    .with_help("give the method another name"),
            );
        }
        bodies(method, &mut diagnostics);
        output(service, method, &mut diagnostics);
    }
    callers(service, &mut diagnostics);
    types::check(service, &mut diagnostics);
    usage::check(service, server, client, &mut diagnostics);
    diagnostics
}

fn routes(service: &Service, diagnostics: &mut Vec<Diagnostic>) {
    let mut by_length: BTreeMap<_, Vec<&Method>> = BTreeMap::new();
    for method in &service.methods {
        let others = by_length.entry(method.path.segments.len()).or_default();
        let mut same_path = others.iter().filter(|first| first.path.collides_with(&method.path));
        if let Some(first) = same_path.find(|first| first.verb == method.verb) {
            let route = format!("{} {}", method.verb.as_str(), method.path);
            diagnostics.push(
                Diagnostic::error(
                    format!("`{}` and `{}` have the same route", first.name, method.name),
                    method.route_span,
                    format!("`{route}` again"),
                )
                .with_secondary(
                    first.route_span,
                    format!("`{} {}` first", first.verb.as_str(), first.path),
                )
                .with_help("rename one of them, or give it a path of its own: `#[get(\"/…\")]`"),
            );
        }
        others.push(method);
    }
}

fn schema_names(service: &Service, diagnostics: &mut Vec<Diagnostic>) {
    let types = service.types.iter().filter(|ty| !matches!(ty.kind, TypeKind::Reply(_)));
    let types = types.flat_map(|ty| {
        let variants = match &ty.kind {
            TypeKind::Enum(item) if item.has_tag() => &item.variants[..],
            _ => &[],
        };
        let variants = variants.iter().map(|variant| (&variant.schema, variant.span));
        std::iter::once((&ty.name, ty.span)).chain(variants)
    });
    let variants = service.errors.iter().flat_map(|error| &error.variants);
    let errors = variants.map(|variant| (&variant.schema, variant.span));
    let mut seen: BTreeMap<&str, Span> = BTreeMap::new();
    for (name, span) in types.chain(errors) {
        if OWN_SCHEMAS.contains(&&**name) {
            let message = format!("`{name}` is a reserved schema name");
            diagnostics
                .push(Diagnostic::error(message, span, "").with_help("give the type another name"));
        }
        match seen.get(&**name) {
            Some(first) => diagnostics.push(
                Diagnostic::error(format!("two schemas are called `{name}`"), span, "the second")
                    .with_secondary(*first, "the first")
                    .with_help("rename one of them; a schema name joins the type's name with its type arguments or variant name"),
            ),
            None => {
                seen.insert(name, span);
            }
        }
    }
}

fn parameter_names(method: &Method, diagnostics: &mut Vec<Diagnostic>) {
    for (i, param) in method.params.iter().enumerate() {
        let same = |other: &&Param| {
            let same_name = match param.place {
                // Header names are case-insensitive (RFC 9110 §5.1).
                Place::Header => other.wire.eq_ignore_ascii_case(&param.wire),
                Place::Path | Place::Cookie | Place::Part => other.wire == param.wire,
                // `query_names` checks query and form parameters. A body has no name.
                _ => false,
            };
            other.place == param.place && same_name
        };
        if let Some(first) = method.params[..i].iter().find(same) {
            let message = format!("two parameters are called `{}` on the wire", param.wire);
            diagnostics.push(
                Diagnostic::error(message, param.span, "").with_secondary(first.span, "the first"),
            );
        }
    }
}

/// Describes the kind of body that a parameter belongs to, if any.
fn body(param: &Param) -> Option<&'static str> {
    match param.place {
        Place::Body => Some("a JSON body"),
        Place::Text => Some("a text body"),
        Place::Bytes => Some("bytes"),
        Place::Form => Some("a urlencoded form"),
        Place::Part => Some("a multipart form"),
        _ => None,
    }
}

fn bodies(method: &Method, diagnostics: &mut Vec<Diagnostic>) {
    let mut params = method.params.iter().filter(|param| body(param).is_some());
    let Some(first) = params.next() else { return };
    let is_shared = |param: &Param| matches!(param.place, Place::Form | Place::Part);
    for param in params.filter(|param| param.place != first.place || !is_shared(param)) {
        let [what, other] = [param, first].map(|param| body(param).unwrap_or_default());
        diagnostics.push(
            Diagnostic::error("a request can have only one body", param.span, what)
                .with_secondary(first.span, other)
                .with_help("combine the parameters into one struct"),
        );
    }
}

/// Rejects result types that the response cannot carry.
fn output(service: &Service, method: &Method, diagnostics: &mut Vec<Diagnostic>) {
    let Some(output) = &method.output else { return };
    let mut refuse = |message: String, help: &str| {
        diagnostics.push(Diagnostic::error(message, output.span, "").with_help(help));
    };
    match output.ty.item() {
        Type::Upload => refuse("an `Upload` can only be a parameter".into(), "return a `Download`"),
        Type::Bytes => refuse(
            "`Bytes` can't be a result: it has no media type".into(),
            "return a `Download`: `Download::new(bytes)`",
        ),
        _ => {}
    }
    let empty = method.reply(service).is_some_and(|reply| reply.body.is_none());
    if !empty && method.verb == Verb::Head {
        refuse(
            "an answer to HEAD has no body".into(),
            "return `Result<()>` or a struct of headers, or choose GET, which answers HEAD too",
        );
    }
    if !empty && [204, 205].contains(&method.status) {
        let message = format!("a response with status {} has no body", method.status);
        diagnostics.push(
            Diagnostic::error(message, output.span, "this would be lost")
                .with_help("return `Result<()>`, or choose another status"),
        );
    }
}

/// Checks that all methods use one principal type, because a server has one `Authenticate`.
fn callers(service: &Service, diagnostics: &mut Vec<Diagnostic>) {
    let mut first: Option<(&Method, &str)> = None;
    for method in &service.methods {
        let Some(caller) = method.context.as_deref().filter(|caller| *caller != "()") else {
            continue;
        };
        if method.security.is_empty() {
            let message = format!(
                "`Context<{caller}>` needs `#[security]`: unauthenticated callers have no principal"
            );
            diagnostics.push(Diagnostic::error(message, method.span, "").with_help(
                "put `#[security(bearer)]` above the method, or take a plain `Context`",
            ));
        }
        match first {
            None => first = Some((method, caller)),
            Some((other, known)) if known != caller => diagnostics.push(
                Diagnostic::error(
                    "all methods must use the same principal type",
                    method.span,
                    format!("`{caller}`"),
                )
                .with_secondary(other.span, format!("`{known}`"))
                .with_help("take the same type in every `Context`"),
            ),
            Some(_) => {}
        }
    }
}

/// Rejects duplicate names among query parameters, fields of query structs and form fields. Form
/// fields count because the server also accepts them in the query.
fn query_names(service: &Service, method: &Method, diagnostics: &mut Vec<Diagnostic>) {
    let in_query = |place| matches!(place, Place::Query | Place::QueryFields | Place::Form);
    let params: Vec<_> = method.params.iter().filter(|param| in_query(param.place)).collect();
    let mut names: BTreeMap<&str, Span> = BTreeMap::new();
    for param in &params {
        let fields = match &param.ty.ty {
            Type::Named(id) if param.place == Place::QueryFields => {
                match &service.type_def(*id).kind {
                    TypeKind::Struct(fields) => fields,
                    _ => continue,
                }
            }
            _ => {
                query_name(&param.wire, param.span, &mut names, diagnostics);
                continue;
            }
        };
        if fields.closed && params.len() > 1 {
            let message = format!("`{}` would reject the other query parameters", param.name);
            let help = "remove `deny_unknown_fields`, or put the other parameters into the struct";
            diagnostics.push(Diagnostic::error(message, param.span, "").with_help(help));
        }
        for field in &fields.fields {
            query_name(&field.wire, param.span, &mut names, diagnostics);
        }
    }
}

fn query_name<'a>(
    name: &'a str,
    span: Span,
    names: &mut BTreeMap<&'a str, Span>,
    diagnostics: &mut Vec<Diagnostic>,
) {
    if let Some(first) = names.insert(name, span) {
        let message = format!("two parameters are called `{name}` on the wire");
        diagnostics.push(Diagnostic::error(message, span, "").with_secondary(first, "the first"));
    }
}

/// Rejects routes under the management prefix.
fn reserved_path(method: &Method, diagnostics: &mut Vec<Diagnostic>) {
    if method.path.segments.first() == Some(&Segment::Literal("go-doudou".into())) {
        diagnostics.push(
            Diagnostic::error(
                "`/go-doudou/` is reserved for the management pages",
                method.route_span,
                "",
            )
            .with_help("choose another path: requests for this one would never arrive"),
        );
    }
}
