//! Generates the server's table of the methods with `#[tool]`.

use std::collections::BTreeSet;

use super::arguments::location;
use super::openapi::tools::{Definitions, is_object, with_aliases};
use super::scheme::scheme;
use crate::model::tools::Argument;
use crate::model::{BodyFormat, Method, Service};

const MODULE: &str = "::doudou_rt::mcp";

/// Returns the function `tools` of the server's `Service` implementation; nothing without tools.
pub(super) fn service_function(service: &Service) -> String {
    if service.tools().next().is_none() {
        return String::new();
    }

    let definitions = Definitions::new(service);
    let aliased = with_aliases(service);
    let accepted = Definitions::new(&aliased);
    let mut tools = String::new();
    for (index, name, method) in service.tools() {
        tools += &format!(
            "{MODULE}::Tool {{
                name: {name:?},
                route: &ROUTES[{index}],
                definition: {definition},
                schema: {schema},
                arguments: &[\n{arguments}],
                output: {MODULE}::Output::{output},
            }},\n",
            definition = literal(&definitions.of(name, method)),
            schema = literal(&accepted.arguments(service, method)),
            arguments = method.arguments(service).iter().map(line).collect::<String>(),
            output = output(service, method),
        );
    }

    let schemes: BTreeSet<_> = service.tools().flat_map(|(.., method)| &method.security).collect();
    let variants = if schemes.is_empty() { "" } else { super::errors::with_variants(service) };
    let guard = if schemes.is_empty() {
        "None".to_owned()
    } else {
        format!("Some({MODULE}::guard(&self.auth))")
    };
    format!(
        "\n\n::doudou_rt::with_mcp! {{
            fn tools(&self) -> ::core::option::Option<{MODULE}::Tools> {{
                const ROUTE: &::doudou_rt::Route = \
                    &::doudou_rt::Route::mcp().secured(&[{schemes}], &[]){variants};
                const TOOLS: &[{MODULE}::Tool] = &[\n{tools}];
                Some({MODULE}::Tools {{
                    service: {name:?},
                    version: {version:?},
                    docs: {docs},
                    tools: TOOLS,
                    route: ROUTE,
                    guard: {guard},
                }})
            }}
        }}",
        schemes = schemes.into_iter().map(scheme).collect::<Vec<_>>().join(", "),
        name = service.name,
        version = service.package.version,
        docs = literal(&service.docs),
    )
}

/// Returns the expression for a long string, in lines that fit the width of generated code.
fn literal(text: &str) -> String {
    const WIDTH: usize = 70;
    let mut lines = String::new();
    let mut width = 0;
    for escaped in text.chars().map(char::escape_debug) {
        if width + escaped.len() > WIDTH {
            lines.push_str("\",\n\"");
            width = 0;
        }
        width += escaped.len();
        lines.extend(escaped);
    }
    format!("::core::concat!(\n\"{lines}\",\n)")
}

/// Returns the line of an argument in the table.
fn line(argument: &Argument<'_>) -> String {
    format!("({:?}, {}),\n", argument.name, location(argument, &format!("{MODULE}::")))
}

/// Returns the variant of the runtime's `Output` for a method's result.
fn output(service: &Service, method: &Method) -> &'static str {
    match method.result_body(service) {
        None => "Empty",
        Some(_) if method.may_send(service, BodyFormat::Text) => "Text",
        Some(ty) if is_object(service, ty) => "Object",
        Some(_) => "Value",
    }
}
