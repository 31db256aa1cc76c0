//! Generates the server's choice of an error format for each route. For `#[errors(T)]` and
//! `#[from_problem]`, it also generates the encoders and the client's error type.

use std::collections::BTreeMap;

use super::code::{Code, lines};
use super::replies::encode::Access;
use super::replies::{decode, encode};
use super::{Products, envelope, without_arguments};
use crate::model::{ErrorDef, ErrorVariant, Method, Service, Statuses, Type, TypeRef};

const FORMAT: &str = "::doudou_rt::codec::ErrorFormat";

/// Returns the error type of a client's method. The type of `#[errors]` can't be converted back to
/// an enum, so it replaces an enum whose variants it covers entirely.
pub(super) fn client_error(service: &Service, method: &Method) -> String {
    if service.error_format.is_some()
        && method.error_variants(service).iter().all(|variant| variant.is_problem)
    {
        return type_name(service);
    }
    method.error.map_or("::doudou_rt::Error", |error| &service.errors[error].rust).to_owned()
}

fn type_name(service: &Service) -> String {
    format!("{}ErrorResponse", service.name)
}

/// Lists the error enums that have a variant with `#[from_problem]`, with their indices.
fn converting_enums(service: &Service) -> impl Iterator<Item = (usize, &ErrorDef)> {
    let errors = service.errors.iter().enumerate();
    errors.filter(|(_, error)| error.variants.iter().any(|variant| variant.from_problem))
}

/// Whether some methods have an error format of their own.
pub(super) fn depends_on_route(service: &Service) -> bool {
    service.envelope.is_some() || converting_enums(service).next().is_some()
}

/// Whether the server converts any problem details.
pub(super) fn is_used(service: &Service) -> bool {
    service.error_format.is_some() || depends_on_route(service)
}

/// Returns the function of `Service` that gives the error format to the runtime, if there is one.
pub(super) fn service_function(service: &Service) -> String {
    if !is_used(service) {
        return String::new();
    }
    let (method, path) = if depends_on_route(service) { ("method", "path") } else { ("_", "_") };
    format!(
        "\n\nfn envelope({method}: &::doudou_rt::http::Method, {path}: &str) \
            -> ::core::option::Option<{FORMAT}> {{
            {}
        }}",
        of_route(service, "LOOKUP.route(method, path)")
    )
}

/// Returns the expression for the error format of the request that a server is handling. `route` is
/// the expression for the method's index.
pub(super) fn of_request(service: &Service, route: &str) -> String {
    let format = of_route(service, route);
    if service.envelope.is_none() {
        return format;
    }
    format!("{format}.filter(|format| format.allows({}))", envelope::LOCAL)
}

fn of_route(service: &Service, route: &str) -> String {
    if depends_on_route(service) {
        format!("error_format({route})")
    } else {
        default_format(service)
    }
}

/// Returns the expression for the format of the routes without one of their own.
fn default_format(service: &Service) -> String {
    if service.error_format.is_some() {
        format!("Some({FORMAT}::Custom(error_response))")
    } else {
        "None".to_owned()
    }
}

/// Emits the encoder of each enum with `#[from_problem]`, and the function that chooses a format.
fn push_choice(service: &Service, code: &mut Code) {
    let mut routes_by_format: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (route, method) in service.methods.iter().enumerate() {
        if let Some(constant) = envelope::constant(service, method) {
            let format = format!("Envelope(&{constant})");
            routes_by_format.entry(format).or_default().push(route.to_string());
        }
    }
    for (index, error) in converting_enums(service) {
        let mut routes = Vec::new();
        for (route, method) in service.methods.iter().enumerate() {
            if method.error == Some(index) && !method.has_envelope {
                routes.push(route.to_string());
            }
        }
        if !routes.is_empty() {
            routes_by_format.insert(format!("Custom(error_response_{index})"), routes);
            push_conversion(service, index, error, code);
        }
    }

    lines!(
        code,
        "
        /// Returns the format for the problems of a route.
        #[allow(clippy::manual_range_patterns, clippy::unnecessary_wraps)]
        fn error_format(route: ::core::option::Option<usize>) -> ::core::option::Option<{FORMAT}> {{
            match route {{"
    );
    for (format, routes) in routes_by_format {
        lines!(code, "Some({}) => Some({FORMAT}::{format}),", routes.join(" | "));
    }
    if service.envelope.is_some() {
        lines!(code, "None => Some({FORMAT}::Envelope(&ENVELOPE)),");
    }
    lines!(code, "_ => {},\n}}\n}}", default_format(service));
}

/// Emits `error_response_<index>`, the encoder of an enum with `#[from_problem]`.
fn push_conversion(service: &Service, index: usize, error: &ErrorDef, code: &mut Code) {
    let fallback = if service.error_format.is_some() {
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

    // Each value of `#[status]` gets one arm, the narrowest first. Of several variants with the
    // same value, one with `#[from_problem]` is preferred.
    let mut variants: Vec<_> = error.variants.iter().collect();
    variants.sort_by_key(|variant| (variant.statuses, !variant.from_problem));
    variants.dedup_by_key(|variant| variant.statuses);
    for variant in variants {
        let statuses = variant.statuses.range();
        if variant.from_problem {
            lines!(code, "{statuses:?} => {}::{},", error.rust, variant_from_problem(variant));
        } else {
            lines!(code, "{statuses:?} => return {fallback},");
        }
    }
    lines!(code, "_ => return {fallback},\n}};");
    code.push("::doudou_rt::ProblemType::to_problem(&error).into_response()\n}");
}

/// Returns the expression that makes a variant from `status` and `problem`.
fn variant_from_problem(ErrorVariant { ident, reply, .. }: &ErrorVariant) -> String {
    let mut fields = Vec::new();
    if let Some(field) = &reply.status_field {
        fields.push(format!("{field}: status"));
    }
    for header in &reply.headers {
        fields.push(format!("{}: ::core::default::Default::default()", header.ident));
    }
    if let Some(body) = &reply.body {
        let value = match body.ty.ty {
            Type::String => "problem.detail.unwrap_or_else(|| problem.title.into_owned()).into()",
            _ => "::core::convert::From::from(problem)",
        };
        fields.push(format!("{}: {value}", body.ident));
    }
    format!("{ident} {{ {} }}", fields.join(", "))
}

pub(super) fn emit(service: &Service, products: &Products, code: &mut Code) {
    if products.server && depends_on_route(service) {
        push_choice(service, code);
    }
    let Some(format) = &service.error_format else { return };
    if products.server {
        push_encoder(service, format, code);
    }
    if products.client {
        push_type(service, format, code);
        push_decoder(service, format, code);
    }
}

/// Emits the server's `error_response`. `format` is the type of `#[errors]`.
fn push_encoder(service: &Service, format: &TypeRef, code: &mut Code) {
    lines!(
        code,
        "
        /// Encodes a problem as the type of `#[errors]`.
        fn error_response(problem: ::doudou_rt::Problem) -> ::doudou_rt::Response {{
            let status = problem.status.as_u16();
            let reply: {} = ::core::convert::From::from(problem);
            let encode = || {{",
        format.rust
    );
    match service.reply_of(format) {
        Some(reply) => encode::push_reply(reply, "status", Access::Struct, false, code),
        None => code.push("::doudou_rt::codec::reply(status, &reply)"),
    }
    code.push("};\nencode().unwrap_or_else(::doudou_rt::codec::Rejection::into_response)\n}");
}

/// Emits the client's error type, whose body has the type of `#[errors]`.
fn push_type(service: &Service, format: &TypeRef, code: &mut Code) {
    let name = type_name(service);
    let rust = &format.rust;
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
    for style in ["Debug", "Display"] {
        lines!(
            code,
            "
            impl ::core::fmt::{style} for {name} {{
                fn fmt(&self, f: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {{
                    ::core::fmt::Display::fmt(&self.problem, f)
                }}
            }}"
        );
    }
}

/// Implements `ProblemType` for the client's error type.
fn push_decoder(service: &Service, format: &TypeRef, code: &mut Code) {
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
    let condition = if let Some(reply) = service.reply_of(format) {
        lines!(code, "Some({} {{", without_arguments(&format.rust));
        decode::push_error_fields(service, reply, code);
        code.push("})");
        decode::error_condition(Statuses::Default, reply, "fits")
    } else {
        code.push(&decode::error_json(service, &format.ty));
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
