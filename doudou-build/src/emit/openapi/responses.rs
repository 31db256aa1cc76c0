//! Response descriptions: success, declared errors and the runtime's errors.

use std::collections::BTreeSet;

use super::alternatives::{Alternative, merged};
use super::node::{Node, object};
use super::schema::{Schemas, any_variant, reference};
use super::{JSON, idempotency};
use crate::model::{BodyFormat, ErrorVariant, Method, Statuses};

const PROBLEM: &str = "application/problem+json";

/// The statuses that the runtime can return for any request, besides that of `#[invalid]`.
const RUNTIME_STATUSES: [u16; 8] = [400, 401, 403, 408, 413, 415, 500, 503];

pub(super) fn responses(schemas: Schemas<'_>, method: &Method) -> Node {
    let mut responses = object();
    for Success { statuses, description, alternatives } in successes(schemas, method) {
        responses.set(&statuses.to_string(), merged(schemas, &description, &alternatives));
    }
    if method.may_send(schemas.service, BodyFormat::Download) {
        add_download_statuses(schemas, method, &mut responses);
    }
    let declared = method.error_variants(schemas.service).iter().map(|variant| variant.statuses);
    let implied = implied_statuses(schemas, method).map(Statuses::Exact).chain([Statuses::Default]);
    for statuses in declared.chain(implied).collect::<BTreeSet<_>>() {
        responses.set(&statuses.to_string(), failure(schemas, statuses, method));
    }
    responses
}

/// Returns the responses under `components`.
pub(super) fn shared_responses(schemas: Schemas<'_>, methods: &[&Method]) -> Node {
    let is_used = |statuses: Statuses| {
        methods.iter().any(|method| uses_shared_response(schemas, method, statuses))
    };
    // `problem_note` applies only to problem details, which `#[errors]` replaces.
    let described = |text: &str, problem_note: &str| {
        let note = if schemas.service.error_format.is_some() { "" } else { problem_note };
        generic(schemas, &format!("{text}{note}"))
    };

    let mut responses = object();
    if is_used(Statuses::Exact(schemas.service.invalid_status)) {
        let text = "A parameter or the body is missing or invalid";
        responses.set("BadRequest", described(text, "; see `errors`"));
    }
    if is_used(Statuses::Exact(401)) {
        responses.set("Unauthorized", challenged(described("Authentication is required", "")));
    }
    if is_used(Statuses::Default) || methods.is_empty() {
        responses.set("Failure", described("Any other failure", ", as problem details"));
    }
    responses
}

/// Whether a method may fail with these statuses, and has no error variant that describes them.
fn uses_shared_response(schemas: Schemas<'_>, method: &Method, statuses: Statuses) -> bool {
    if method.has_envelope || !variants_for(schemas, statuses, method).is_empty() {
        return false;
    }
    statuses == Statuses::Default
        || implied_statuses(schemas, method).any(|status| status == statuses.first())
}

/// Returns a reference to one of the [`shared_responses`].
fn shared(name: &str) -> Node {
    object().with("$ref", format!("#/components/responses/{name}"))
}

/// Describes an error of the runtime.
fn generic(schemas: Schemas<'_>, description: &str) -> Node {
    merged(schemas, description, &[problem(schemas, schemas.problem())])
}

/// Returns problem details with this schema, or the type of `#[errors]` that replaces them.
fn problem(schemas: Schemas<'_>, schema: Node) -> Alternative<'_> {
    let Some(format) = &schemas.service.error_format else {
        return Alternative::body(PROBLEM, schema);
    };
    match schemas.service.reply_of(format) {
        Some(reply) => Alternative::of(schemas, reply),
        None => Alternative::body(JSON, schemas.schema(&format.ty)),
    }
}

/// Adds the header `WWW-Authenticate` to a response that doesn't declare it.
fn challenged(response: Node) -> Node {
    const NAME: &str = "WWW-Authenticate";
    let headers = response.get("headers").cloned().unwrap_or_else(object);
    if let Node::Object(declared) = &headers
        && declared.iter().any(|(name, _)| name.eq_ignore_ascii_case(NAME))
    {
        return response;
    }
    let challenge = object()
        .with("description", "The accepted authentication schemes (RFC 9110, section 11.6.1)")
        .with("schema", object().with("type", "string"));
    response.with("headers", headers.with(NAME, challenge))
}

/// Returns the error statuses implied by a method's parameters and security.
fn implied_statuses(schemas: Schemas<'_>, method: &Method) -> impl Iterator<Item = u16> + use<> {
    let is_keyed = method.idempotency_key.is_some();
    let refusals = [
        (schemas.service.invalid_status, !method.params.is_empty() || is_keyed),
        (401, !method.security.is_empty() || !method.callers.is_empty()),
        (403, [&method.roles, &method.scopes, &method.callers].iter().any(|list| !list.is_empty())),
        (409, is_keyed),
        (422, is_keyed),
    ];
    refusals.into_iter().filter(|(_, expected)| *expected).map(|(status, _)| status)
}

/// The responses of a method's result that share a status.
pub(super) struct Success<'a> {
    pub(super) statuses: Statuses,
    pub(super) description: String,
    pub(super) alternatives: Vec<Alternative<'a>>,
}

/// Returns the responses of a method's result, grouped by status.
pub(super) fn successes<'a>(schemas: Schemas<'a>, method: &'a Method) -> Vec<Success<'a>> {
    let declared = method.responses(schemas.service);
    if declared.is_empty() {
        let description = if method.may_send(schemas.service, BodyFormat::Events) {
            "Server-sent events; an `error` event ends the stream"
        } else {
            reason(method.status)
        };
        return vec![Success {
            statuses: Statuses::Exact(method.status),
            description: description.to_owned(),
            alternatives: vec![plain(schemas, method)],
        }];
    }

    let mut successes = Vec::new();
    for statuses in declared.iter().map(|response| response.statuses).collect::<BTreeSet<_>>() {
        let same = || declared.iter().filter(|response| response.statuses == statuses);
        successes.push(Success {
            statuses,
            description: description(statuses, same().map(|response| response.docs)),
            alternatives: same().map(|response| Alternative::of(schemas, response.reply)).collect(),
        });
    }
    successes
}

/// Describes a result that is only a body.
fn plain<'a>(schemas: Schemas<'_>, method: &Method) -> Alternative<'a> {
    let Some(output) = &method.output else { return Alternative::default() };
    Alternative::body(BodyFormat::of(&output.ty).media_type(), schemas.schema(&output.ty))
}

/// Adds the responses to range requests and conditional requests.
fn add_download_statuses(schemas: Schemas<'_>, method: &Method, responses: &mut Node) {
    let declared = method.responses(schemas.service);
    let files = declared.iter().filter(|response| response.reply.format == BodyFormat::Download);
    let mut files: Vec<_> =
        files.map(|response| Alternative::of(schemas, response.reply)).collect();
    if declared.is_empty() {
        files.push(plain(schemas, method));
    }

    for (status, response) in [
        ("206", merged(schemas, "The requested range", &files)),
        ("304", merged(schemas, "The file has not been modified", &[])),
        ("412", generic(schemas, "The file does not match the precondition")),
        ("416", generic(schemas, "The requested range is outside the file")),
    ] {
        if !responses.has(status) {
            responses.set(status, response);
        }
    }
}

/// Returns the error variants with these statuses, or else those of the narrowest class around them.
fn variants_for<'a>(
    schemas: Schemas<'a>,
    statuses: Statuses,
    method: &Method,
) -> Vec<&'a ErrorVariant> {
    let all = method.error_variants(schemas.service);
    let covers = |other: &Statuses| *other >= statuses && other.range().contains(&statuses.first());
    let narrowest = all.iter().map(|variant| variant.statuses).filter(covers).min();
    all.iter().filter(|variant| Some(variant.statuses) == narrowest).collect()
}

/// Describes the errors of a method that have these statuses.
fn failure(schemas: Schemas<'_>, statuses: Statuses, method: &Method) -> Node {
    let variants = variants_for(schemas, statuses, method);
    if variants.is_empty() {
        return undeclared_failure(schemas, statuses, method);
    }

    let has_runtime_errors = runtime_may_send(schemas, statuses, method);
    let problems: Vec<_> = variants.iter().copied().filter(|variant| variant.is_problem).collect();
    let mut union = Some(any_variant(schemas, &problems));
    let mut alternatives = Vec::new();
    for variant in &variants {
        if !variant.is_problem {
            alternatives.push(Alternative::of(schemas, &variant.reply));
            continue;
        }
        let mut alternative = if has_runtime_errors {
            problem(schemas, reference(&variant.schema))
        } else if let Some(union) = union.take() {
            // The first variant describes the bodies of all. The others add only their headers.
            problem(schemas, union)
        } else {
            Alternative { headers: problem(schemas, object()).headers, content: Vec::new() }
        };
        alternative.headers.extend(&variant.reply.headers);
        alternatives.push(alternative);
    }

    // With `#[from_problem]`, the runtime's errors take the form of that variant.
    let is_converted = variants.iter().any(|variant| variant.from_problem);
    if has_runtime_errors && !is_converted {
        alternatives.push(problem(schemas, schemas.problem()));
    }

    let description = description(statuses, variants.iter().map(|variant| &*variant.docs));
    let response = merged(schemas, &description, &alternatives);
    if statuses == Statuses::Exact(401) { challenged(response) } else { response }
}

/// Describes statuses for which a method has no error variant.
fn undeclared_failure(schemas: Schemas<'_>, statuses: Statuses, method: &Method) -> Node {
    match statuses {
        Statuses::Exact(status) if status == schemas.service.invalid_status => shared("BadRequest"),
        Statuses::Exact(401) => shared("Unauthorized"),
        Statuses::Exact(403) => generic(schemas, &super::security::forbidden(method)),
        Statuses::Exact(status) if let Some(text) = idempotency::refusal(method, status) => {
            generic(schemas, text)
        }
        _ => shared("Failure"),
    }
}

/// Whether the runtime can send one of these statuses with a generic problem.
fn runtime_may_send(schemas: Schemas<'_>, statuses: Statuses, method: &Method) -> bool {
    statuses.range().any(|status| {
        RUNTIME_STATUSES.contains(&status)
            || status == schemas.service.invalid_status
            || idempotency::refusal(method, status).is_some()
    })
}

/// Joins the doc comments of variants. Without any, names the status.
pub(super) fn description<'a>(statuses: Statuses, docs: impl Iterator<Item = &'a str>) -> String {
    let docs: Vec<&str> = docs.filter(|docs| !docs.is_empty()).collect();
    // The last status of a class is unassigned, so its phrase is that of the class.
    if docs.is_empty() { reason(*statuses.range().end()).to_owned() } else { docs.join(" ") }
}

/// The reason phrase of a status (RFC 9110 §15 and the registry of IANA).
fn reason(status: u16) -> &'static str {
    match status {
        200 => "OK",
        201 => "Created",
        202 => "Accepted",
        203 => "Non-Authoritative Information",
        204 => "No Content",
        205 => "Reset Content",
        206 => "Partial Content",
        207 => "Multi-Status",
        300 => "Multiple Choices",
        301 => "Moved Permanently",
        302 => "Found",
        303 => "See Other",
        304 => "Not Modified",
        307 => "Temporary Redirect",
        308 => "Permanent Redirect",
        400 => "Bad Request",
        401 => "Unauthorized",
        402 => "Payment Required",
        403 => "Forbidden",
        404 => "Not Found",
        405 => "Method Not Allowed",
        406 => "Not Acceptable",
        408 => "Request Timeout",
        409 => "Conflict",
        410 => "Gone",
        411 => "Length Required",
        412 => "Precondition Failed",
        413 => "Content Too Large",
        415 => "Unsupported Media Type",
        416 => "Range Not Satisfiable",
        418 => "I'm a teapot",
        421 => "Misdirected Request",
        422 => "Unprocessable Content",
        423 => "Locked",
        424 => "Failed Dependency",
        425 => "Too Early",
        426 => "Upgrade Required",
        428 => "Precondition Required",
        429 => "Too Many Requests",
        431 => "Request Header Fields Too Large",
        451 => "Unavailable For Legal Reasons",
        500 => "Internal Server Error",
        501 => "Not Implemented",
        502 => "Bad Gateway",
        503 => "Service Unavailable",
        504 => "Gateway Timeout",
        507 => "Insufficient Storage",
        status if status < 300 => "Success",
        status if status < 400 => "Redirect",
        _ => "Error",
    }
}
