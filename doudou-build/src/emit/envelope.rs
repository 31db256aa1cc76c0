//! Generates the code for `#[errors(T)]`: the server's encoder and the client's error type.

use super::code::{Code, lines};
use super::replies::encode::Access;
use super::replies::{decode, encode};
use super::{Products, without_arguments};
use crate::model::{Method, Service, Statuses, TypeRef};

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

/// Returns the function of `Service` that gives the envelope to the runtime, if there is one.
pub(super) fn service_function(service: &Service) -> String {
    let function = service.envelope.as_ref().map(|_| {
        format!(
            "\n\nfn envelope(_: &::doudou_rt::http::Method, _: &str) \
                -> ::core::option::Option<::doudou_rt::codec::Envelope> {{
                Some({ENVELOPE})
            }}"
        )
    });
    function.unwrap_or_default()
}

/// Returns an expression of the type `Option<Envelope>`.
pub(super) fn option(service: &Service) -> String {
    service.envelope.as_ref().map_or_else(|| "None".to_owned(), |_| format!("Some({ENVELOPE})"))
}

pub(super) fn emit(service: &Service, products: &Products, code: &mut Code) {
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
        Some(reply) => encode::push_reply(reply, "status", Access::Struct, code),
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
        decode::error_condition(Statuses::Default, reply, false)
    } else {
        code.push(&decode::error_json(service, &envelope.ty));
        "problem.may_be(400..=599, \"application/json\")".to_owned()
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
