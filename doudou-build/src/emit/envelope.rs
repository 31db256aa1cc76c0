//! Generates the code for `#[errors(T)]` and `#[from_problem]`: the server's encoders and the client's error type.

use super::code::{Code, lines};
use super::replies::encode::Access;
use super::replies::{decode, encode};
use super::{Products, without_arguments};
use crate::model::{ErrorDef, ErrorVariant, Method, Service, Statuses, Type, TypeRef};

/// The expression for the service's envelope.
const ENVELOPE: &str = "::doudou_rt::codec::Envelope(error_response)";

/// Returns the error type of a client's method. The envelope can't be converted back to an enum, so
/// it replaces an enum whose variants it covers entirely.
pub(super) fn client_error(service: &Service, method: &Method) -> String {
    if service.envelope.is_some() && method.error_variants(service).iter().all(|it| it.is_problem) {
        return type_name(service);
    }
    method.error.map_or("::doudou_rt::Error", |error| &service.errors[error].rust).to_owned()
}

fn type_name(service: &Service) -> String {
    format!("{}ErrorResponse", service.name)
}

/// Lists the error enums that have a variant with `#[from_problem]`, with their indices.
fn converting(service: &Service) -> impl Iterator<Item = (usize, &ErrorDef)> {
    let errors = service.errors.iter().enumerate();
    errors.filter(|(_, error)| error.variants.iter().any(|variant| variant.from_problem))
}

/// Whether some methods have an envelope of their own.
pub(super) fn depends_on_route(service: &Service) -> bool {
    converting(service).next().is_some()
}

/// Whether the server converts any problem details.
pub(super) fn is_used(service: &Service) -> bool {
    service.envelope.is_some() || depends_on_route(service)
}

/// Returns the function of `Service` that gives the envelope to the runtime, if there is one.
pub(super) fn service_function(service: &Service) -> String {
    if !is_used(service) {
        return String::new();
    }
    let (method, path) = if depends_on_route(service) { ("method", "path") } else { ("_", "_") };
    format!(
        "\n\nfn envelope({method}: &::doudou_rt::http::Method, {path}: &str) \
            -> ::core::option::Option<::doudou_rt::codec::Envelope> {{
            {}
        }}",
        option(service, "LOOKUP.route(method, path)")
    )
}

/// Returns an expression of the type `Option<Envelope>`. `route` is that of the method's index.
pub(super) fn option(service: &Service, route: &str) -> String {
    if depends_on_route(service) { format!("envelope_of({route})") } else { common(service) }
}

fn common(service: &Service) -> String {
    service.envelope.as_ref().map_or_else(|| "None".to_owned(), |_| format!("Some({ENVELOPE})"))
}

/// Emits the encoder of each enum with `#[from_problem]`, and the function that chooses among them.
fn push_conversions(service: &Service, code: &mut Code) {
    let mut arms = String::new();
    for (index, error) in converting(service) {
        let routes = service.methods.iter().enumerate().filter(|it| it.1.error == Some(index));
        let routes = Vec::from_iter(routes.map(|(route, _)| route.to_string())).join(" | ");
        if !routes.is_empty() {
            let envelope = format!("::doudou_rt::codec::Envelope(error_response_{index})");
            arms.extend(["Some(", &routes, ") => Some(", &envelope, "),\n"]);
            push_conversion(service, index, error, code);
        }
    }
    lines!(
        code,
        "
        /// Returns the encoder for the problems of a route.
        #[allow(clippy::manual_range_patterns, clippy::unnecessary_wraps)]
        fn envelope_of(route: ::core::option::Option<usize>) \
            -> ::core::option::Option<::doudou_rt::codec::Envelope> {{
            match route {{
                {arms}_ => {},
            }}
        }}",
        common(service)
    );
}

fn push_conversion(service: &Service, index: usize, error: &ErrorDef, code: &mut Code) {
    let other = if service.envelope.is_some() {
        "error_response(problem)"
    } else {
        "problem.into_response()"
    };
    lines!(
        code,
        "
        /// Encodes a problem as the variant of `{}` with `#[from_problem]` and its status.
        #[allow(deprecated, unreachable_patterns, clippy::all, clippy::pedantic)]
        fn error_response_{index}(problem: ::doudou_rt::Problem) -> ::doudou_rt::Response {{
            let status = problem.status.as_u16();
            let error = match status {{",
        error.name
    );
    let mut variants = Vec::from_iter(&error.variants);
    variants.sort_by_key(|variant| (variant.statuses, !variant.from_problem));
    variants.dedup_by_key(|variant| variant.statuses);
    for variant in variants {
        let statuses = variant.statuses.range();
        match variant.from_problem {
            true => lines!(code, "{statuses:?} => {}::{},", error.rust, filled(variant)),
            false => lines!(code, "{statuses:?} => return {other},"),
        }
    }
    lines!(code, "_ => return {other},\n}};");
    code.push("::doudou_rt::ProblemType::to_problem(&error).into_response()\n}");
}

/// Returns the expression that makes a variant from `status` and `problem`.
fn filled(ErrorVariant { ident, reply, .. }: &ErrorVariant) -> String {
    let status = reply.status_field.iter().map(|field| format!("{field}: status"));
    let headers =
        reply.headers.iter().map(|it| format!("{}: ::core::default::Default::default()", it.ident));
    let body = reply.body.iter().map(|body| match body.ty.ty {
        Type::String => format!(
            "{}: problem.detail.unwrap_or_else(|| problem.title.into_owned()).into()",
            body.ident
        ),
        _ => format!("{}: ::core::convert::From::from(problem)", body.ident),
    });
    format!("{ident} {{ {} }}", Vec::from_iter(status.chain(headers).chain(body)).join(", "))
}

pub(super) fn emit(service: &Service, products: &Products, code: &mut Code) {
    if products.server && depends_on_route(service) {
        push_conversions(service, code);
    }
    let Some(envelope) = &service.envelope else { return };
    if products.server {
        push_encoder(service, envelope, code);
    }
    if products.client {
        push_type(service, envelope, code);
        push_decoder(service, envelope, code);
    }
}

fn push_encoder(service: &Service, envelope: &TypeRef, code: &mut Code) {
    lines!(
        code,
        "
        /// Encodes a problem as the type of `#[errors]`.
        fn error_response(problem: ::doudou_rt::Problem) -> ::doudou_rt::Response {{
            let status = problem.status.as_u16();
            let reply: {} = ::core::convert::From::from(problem);
            let encode = || {{",
        envelope.rust
    );
    match service.reply_of(envelope) {
        Some(reply) => encode::push_reply(reply, "status", Access::Struct, false, code),
        None => code.push("::doudou_rt::codec::reply(status, &reply)"),
    }
    code.push("};\nencode().unwrap_or_else(::doudou_rt::codec::Rejection::into_response)\n}");
}

fn push_type(service: &Service, envelope: &TypeRef, code: &mut Code) {
    let (name, rust) = (type_name(service), &envelope.rust);
    lines!(
        code,
        "
        /// An error response of the service.
        pub struct {name} {{
            /// The response status.
            pub status: ::doudou_rt::http::StatusCode,
            /// The response headers.
            pub headers: ::doudou_rt::http::HeaderMap,
            /// The decoded body.
            pub body: {rust},
            problem: ::std::boxed::Box<::doudou_rt::Problem>,
        }}

        impl ::std::error::Error for {name} {{}}"
    );
    for format in ["Debug", "Display"] {
        lines!(
            code,
            "
            impl ::core::fmt::{format} for {name} {{
                fn fmt(&self, f: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {{
                    ::core::fmt::Display::fmt(&self.problem, f)
                }}
            }}"
        );
    }
}

fn push_decoder(service: &Service, envelope: &TypeRef, code: &mut Code) {
    lines!(
        code,
        "
        impl ::doudou_rt::ProblemType for {} {{
            fn to_problem(&self) -> ::doudou_rt::Problem {{
                (*self.problem).clone()
            }}

            fn from_problem(problem: ::doudou_rt::Problem) -> Result<Self, ::doudou_rt::Problem> {{
                let read = || {{",
        type_name(service)
    );
    let condition = if let Some(reply) = service.reply_of(envelope) {
        lines!(code, "Some({} {{", without_arguments(&envelope.rust));
        decode::push_error_fields(service, reply, code);
        code.push("})");
        decode::error_condition(Statuses::Default, reply, "fits")
    } else {
        code.push(&decode::error_json(service, &envelope.ty));
        "problem.fits(400..=599, \"application/json\")".to_owned()
    };
    lines!(
        code,
        "}};
                if {condition} {{
                    if let (Some(body), Some(headers)) = (read(), problem.headers().cloned()) {{
                        return Ok(Self {{ status: problem.status, headers, body, problem: problem.into() }});
                    }}
                }}
                Err(problem)
            }}
        }}"
    );
}
