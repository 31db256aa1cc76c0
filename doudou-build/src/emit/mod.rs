//! Turns the model into text, one module per product. Emitters don't read files or use syn.
//!
//! They write text, because quoting, parsing and formatting tokens costs about seven times as much
//! in an unoptimised build script.

pub(crate) mod arguments;
mod body_kinds;
mod client;
pub(crate) mod code;
mod decode;
mod decoder;
mod envelope;
mod error_format;
mod errors;
mod fields;
pub mod frame;
mod idempotency;
mod json_shapes;
mod mock;
mod openapi;
mod replies;
mod request;
mod rivals;
mod rule_calls;
mod rules;
mod scheme;
mod server;
mod server_call;
mod server_dispatch;
mod server_type;
mod shapes;
mod survey;
mod tools;
pub(crate) mod typescript;
mod wire_names;
mod wrap;

use std::collections::BTreeMap;

pub(crate) use client::type_name as client_name;
use code::{Code, lines};
pub use openapi::OpenApiVersion;

use crate::model::{ErrorDef, Method, Service};

/// The selection of products to generate.
#[derive(Debug, Clone)]
pub(crate) struct Products {
    pub(crate) server: bool,
    pub(crate) client: bool,
    pub(crate) openapi: bool,
    pub(crate) version: OpenApiVersion,
    /// Also writes the document as YAML. Requires `openapi`.
    pub(crate) yaml: bool,
    pub(crate) mock: bool,
    /// Extra attributes for generated types, by type name.
    pub(crate) attributes: BTreeMap<String, Vec<String>>,
}

impl Default for Products {
    fn default() -> Self {
        Self {
            server: true,
            client: true,
            openapi: true,
            version: OpenApiVersion::default(),
            yaml: false,
            mock: false,
            attributes: BTreeMap::new(),
        }
    }
}

impl Products {
    fn push_attributes(&self, code: &mut Code, name: &str) {
        for attribute in self.attributes.get(name).into_iter().flatten() {
            code.push(attribute);
        }
    }
}

/// The names of the types that are generated for a service.
pub(crate) fn generated_types(service: &Service, products: &Products) -> Vec<String> {
    let mut names = Vec::new();
    if products.server {
        names.push(server::type_name(service));
    }
    if products.client {
        names.push(client::type_name(service));
    }
    if products.mock {
        names.push(mock::type_name(service));
    }
    names
}

/// The OpenAPI document of a service, as JSON.
pub(crate) fn document(service: &Service, version: OpenApiVersion) -> String {
    openapi::emit(service, version, openapi::Audience::Callers)
}

/// The OpenAPI document of a service, as YAML.
pub(crate) fn document_yaml(service: &Service, version: OpenApiVersion) -> String {
    openapi::emit_yaml(service, version, openapi::Audience::Callers)
}

/// Returns the mock's own document, if there is a mock.
pub(crate) fn mock_document(service: &Service, products: &Products) -> Option<String> {
    if !products.mock {
        return None;
    }
    Some(openapi::emit(service, OpenApiVersion::default(), openapi::Audience::Mock))
}

/// The file names that generated code mentions or includes.
#[derive(Debug, Clone, Copy)]
pub(crate) struct FileNames<'a> {
    /// The source file.
    pub(crate) source: &'a str,
    /// The public OpenAPI document.
    pub(crate) document: &'a str,
    /// The mock's own document, if there is a mock.
    pub(crate) mock_document: Option<&'a str>,
}

/// Returns the Rust code of a service. `errors` lists the enums to implement `ProblemType` for.
/// `whole` says whether the model has every method of the trait.
pub(crate) fn rust(
    service: &Service,
    products: &Products,
    errors: &[&ErrorDef],
    whole: bool,
    files: FileNames<'_>,
) -> String {
    let mut code = Code::default();
    code.push(&frame::header(files.source));
    if products.openapi {
        code.push("\n/// The OpenAPI document of the service, as JSON.");
        lines!(code, "pub const OPENAPI: &str = include_str!({:?});", files.document);
    }
    if products.yaml {
        let yaml = files.document.replace(".json", ".yaml");
        code.push("\n/// The OpenAPI document of the service, as YAML.");
        lines!(code, "pub const OPENAPI_YAML: &str = include_str!({yaml:?});");
    }
    if products.server {
        server::emit(service, products, &mut code);
    }
    errors::emit(service, errors, products.server, &mut code);
    error_format::emit(service, products, &mut code);
    if products.server || products.client {
        envelope::emit(service, &mut code);
    }
    json_shapes::emit(service, products.server, &mut code);
    if products.client {
        client::emit(service, products, &mut code);
    }
    if let Some(document) = files.mock_document {
        mock::emit(service, products, whole, document, &mut code);
    }
    code.into_text()
}

/// The type of a context in generated code.
fn context_type(caller: &str) -> String {
    match caller {
        "()" => "::doudou_rt::Context".to_owned(),
        caller => format!("::doudou_rt::Context<{caller}>"),
    }
}

/// Strips the generic arguments from a type, for use in a struct expression.
fn without_arguments(rust: &str) -> &str {
    rust.split_once('<').map_or(rust, |(path, _)| path)
}

/// Returns a variable name that collides with no parameter of the method.
fn fresh(name: &str, taken: &[crate::model::Param]) -> String {
    let mut fresh = name.to_owned();
    while taken.iter().any(|param| param.name == fresh) {
        fresh.push('_');
    }
    fresh
}

/// Allows generated code to use the user's deprecated items.
fn push_deprecation(service: &Service, method: &Method, code: &mut Code) {
    if method.deprecated || *service.deprecated.get_or_init(|| service.is_deprecated()) {
        code.push("#[allow(deprecated)]");
    }
}
