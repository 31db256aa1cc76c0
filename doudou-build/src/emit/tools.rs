//! Generates the server's table of the methods with `#[tool]`.

use std::collections::BTreeSet;

use super::openapi::tools::{Definitions, is_object};
use super::server::scheme;
use crate::model::tools::Argument;
use crate::model::{BodyFormat, Method, Place, Service, Type};

const MODULE: &str = "::doudou_rt::mcp";

/// Returns the function `tools` of the server's `Service` implementation; nothing without tools.
pub(super) fn service_function(service: &Service) -> String {
    if service.tools().next().is_none() {
        return String::new();
    }
    let definitions = Definitions::new(service);
    let mut tools = String::new();
    for (index, name, method) in service.tools() {
        tools += &format!(
            "{MODULE}::Tool {{
                name: {name:?},
                route: &ROUTES[{index}],
                definition: {definition:?},
                arguments: &[\n{arguments}],
                output: {MODULE}::Output::{output},
            }},\n",
            definition = definitions.of(name, method),
            arguments = String::from_iter(method.arguments(service).iter().map(location)),
            output = output(service, method),
        );
    }
    let schemes = BTreeSet::from_iter(service.tools().flat_map(|(.., method)| &method.security));
    let guard = match schemes.is_empty() {
        true => "None".to_owned(),
        false => format!("Some({MODULE}::guard(&self.auth))"),
    };
    format!(
        "\n\n::doudou_rt::with_mcp! {{
            fn tools(&self) -> ::core::option::Option<{MODULE}::Tools> {{
                const ROUTE: &::doudou_rt::Route = \
                    &::doudou_rt::Route::new(\"mcp\", \"POST\", \"/mcp\").secured(&[{schemes}], &[]);
                const TOOLS: &[{MODULE}::Tool] = &[\n{tools}];
                Some({MODULE}::Tools {{
                    service: {name:?},
                    version: {version:?},
                    docs: {docs:?},
                    tools: TOOLS,
                    route: ROUTE,
                    guard: {guard},
                }})
            }}
        }}",
        schemes = Vec::from_iter(schemes.into_iter().map(scheme)).join(", "),
        name = service.name,
        version = service.package.version,
        docs = service.docs,
    )
}

/// Returns the line of an argument in the table.
fn location(Argument { name, ty, param, .. }: &Argument<'_>) -> String {
    let arity = match ty.without_option() {
        Type::List(..) => format!("{MODULE}::Arity::List({:?})", param.separator),
        _ => format!("{MODULE}::Arity::One"),
    };
    let body = |default_type| {
        format!(
            "Body {{ media_type: {:?}, is_text: {}, is_required: {} }}",
            param.sent_media_type().unwrap_or(default_type),
            param.place == Place::Text,
            !param.is_optional_body()
        )
    };
    let location = match param.place {
        Place::Path => "Path".to_owned(),
        Place::Form => format!("Form({arity})"),
        Place::Body => body("application/json"),
        Place::Text => body("text/plain"),
        _ => format!("Query({arity})"),
    };
    format!("({name:?}, {MODULE}::Location::{location}),\n")
}

fn output(service: &Service, method: &Method) -> &'static str {
    match method.result_body(service) {
        None => "Empty",
        Some(_) if method.may_send(service, BodyFormat::Text) => "Text",
        Some(ty) if is_object(service, ty) => "Object",
        Some(_) => "Value",
    }
}
