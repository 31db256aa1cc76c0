//! Generates the OpenAPI 3.0 or 3.1 document.

mod alternatives;
mod bodies;
mod enums;
mod envelope;
mod idempotency;
mod node;
mod numeric;
mod portable;
mod responses;
mod rules;
mod schema;
mod security;
pub(super) mod tools;
mod yaml;

use bodies::request_body;
use node::{Node, object};
use responses::{responses, shared_responses};
pub use schema::OpenApiVersion;
use schema::{Metadata, Schemas};

use crate::model::{Field, Method, Param, Place, Rules, Service, Type, TypeKind};

const JSON: &str = "application/json";

/// Selects the methods that a document includes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Audience {
    /// All methods without `#[hidden]`, in the forms that client generators read.
    Callers,
    /// All methods with exact schemas, because the mock derives its data from the document.
    Mock,
}

/// The document as JSON, with a line break at its end.
pub(super) fn emit(service: &Service, version: OpenApiVersion, audience: Audience) -> String {
    document(service, version, audience).to_text()
}

/// The document as YAML, with a line break at its end.
pub(super) fn emit_yaml(service: &Service, version: OpenApiVersion, audience: Audience) -> String {
    yaml::text(&document(service, version, audience))
}

fn document(service: &Service, version: OpenApiVersion, audience: Audience) -> Node {
    if audience == Audience::Mock {
        // A mock returns results. The server adds their envelope.
        let mut service = service.clone();
        service.methods.iter_mut().for_each(|method| method.has_envelope = false);
        return exact_document(&service, version, audience);
    }
    let service = &portable::require_written_fields(service);
    let mut document = exact_document(service, version, audience);
    portable::rewrite(Schemas { service, version }, &mut document);
    document
}

/// Returns the document with schemas that mirror the Rust types.
fn exact_document(service: &Service, version: OpenApiVersion, audience: Audience) -> Node {
    let schemas = Schemas { service, version };
    let shown = |method: &&Method| !method.hidden || audience == Audience::Mock;
    let methods: Vec<&Method> = service.methods.iter().filter(shown).collect();
    let paths = paths(schemas, &methods);
    let components = components(schemas, &methods, &paths);
    object()
        .with("openapi", version.number())
        .with("info", info(service, version))
        .with("servers", Node::list([object().with("url", "/")]))
        .with("security", Node::list([]))
        .with("tags", tags(service, &methods))
        .with("paths", paths)
        .with("components", components)
}

/// Groups the operations by their path, in the order in which the paths first appear.
fn paths(schemas: Schemas<'_>, methods: &[&Method]) -> Node {
    let mut paths: Vec<(String, Node)> = Vec::new();
    let mut positions = std::collections::HashMap::new();
    for method in methods {
        let path = method.path.to_openapi();
        let position = *positions.entry(path.clone()).or_insert_with(|| {
            paths.push((path, object()));
            paths.len() - 1
        });
        let (_, path_item) = &mut paths[position];
        path_item.set(&method.verb.as_str().to_lowercase(), operation(schemas, method));
    }
    Node::Object(paths)
}

fn info(service: &Service, version: OpenApiVersion) -> Node {
    let package = &service.package;
    let mut info = object().with("title", &service.name);
    let described = [&service.description, &service.docs, &package.description];
    if let Some(description) = described.into_iter().find(|text| !text.is_empty()) {
        info.set("description", description);
    }
    if !package.homepage.is_empty() {
        info.set("contact", object().with("url", &package.homepage));
    }
    if !package.license.is_empty() {
        info.set("license", license(&package.license, version));
    }
    info.with("version", &package.version)
}

/// Describes a licence by its SPDX expression. OpenAPI 3.0 takes only a URL, so a compound
/// expression links to the SPDX list.
fn license(expression: &str, version: OpenApiVersion) -> Node {
    let license = object().with("name", expression);
    if version == OpenApiVersion::V3_1 {
        return license.with("identifier", expression);
    }
    let is_single = !expression.contains([' ', '(', '/']);
    let page = if is_single { format!("{expression}.html") } else { String::new() };
    license.with("url", format!("https://spdx.org/licenses/{page}"))
}

/// Lists the tags in order of first use. The service's own tag gets the trait's docs.
fn tags(service: &Service, methods: &[&Method]) -> Node {
    let mut seen = std::collections::BTreeSet::new();
    let used = methods.iter().flat_map(|method| &method.tags);
    let mut names: Vec<&String> = used.filter(|tag| seen.insert(*tag)).collect();
    // A service without methods still gets its own tag.
    if names.is_empty() {
        names.push(&service.name);
    }

    let mut tags = Vec::new();
    for name in names {
        let mut tag = object().with("name", name);
        if *name == service.name && !service.docs.is_empty() {
            tag.set("description", &service.docs);
        }
        tags.push(tag);
    }
    Node::List(tags)
}

fn components(schemas: Schemas<'_>, methods: &[&Method], paths: &Node) -> Node {
    let mut responses = shared_responses(schemas, methods);
    if let Some(declared) = methods.iter().find_map(|method| schemas.service.envelope_of(method)) {
        responses.set(envelope::FAILURE, envelope::failure(schemas, declared));
    }
    let components = object()
        .with("schemas", schemas.components(&[paths, &responses]))
        .with("responses", responses);
    match security::schemes(methods) {
        Some(schemes) => components.with("securitySchemes", schemes),
        None => components,
    }
}

fn operation(schemas: Schemas<'_>, method: &Method) -> Node {
    let mut operation = object().with("tags", Node::list(method.tags.iter().map(Node::from)));
    let (summary, description) = match &method.summary {
        Some(summary) => (summary.clone(), &*method.docs),
        None => split_summary(&method.docs),
    };
    if !summary.is_empty() {
        operation.set("summary", summary);
    }
    if !description.is_empty() {
        operation.set("description", description);
    }
    operation.set("operationId", &method.name);

    let declared = method.params.iter().flat_map(|param| parameters(schemas, method, param));
    let parameters: Vec<Node> = declared.chain(idempotency::parameter(method)).collect();
    if !parameters.is_empty() {
        operation.set("parameters", Node::list(parameters));
    }
    if let Some(body) = request_body(schemas, method) {
        operation.set("requestBody", body);
    }
    if let Some(declared) = schemas.service.envelope_of(method) {
        operation.set("responses", envelope::responses(schemas, declared, method));
        operation.set("x-envelope", envelope::extension(schemas, declared, method));
    } else {
        operation.set("responses", responses(schemas, method));
    }

    if method.is_exposed() {
        operation.set("x-expose", true);
    }
    tools::mark(schemas.service, method, &mut operation);
    if method.deprecated {
        operation.set("deprecated", true);
    }
    security::describe(&schemas.service.callee(), method, &mut operation);
    operation
}

/// Splits a doc comment into summary and description. The summary is the first paragraph without
/// its full stop, unless that is too long.
fn split_summary(docs: &str) -> (String, &str) {
    const MAX_LENGTH: usize = 120;
    let (first, rest) = docs.split_once("\n\n").unwrap_or((docs, ""));
    let first = first.split_whitespace().collect::<Vec<_>>().join(" ");
    if first.chars().count() > MAX_LENGTH {
        return (String::new(), docs);
    }
    (first.strip_suffix('.').unwrap_or(&first).to_owned(), rest.trim())
}

/// Returns the OpenAPI parameters for one method parameter.
fn parameters(schemas: Schemas<'_>, method: &Method, param: &Param) -> Vec<Node> {
    let place = match param.place {
        Place::Path => "path",
        Place::Query => "query",
        Place::Header => "header",
        Place::Cookie => "cookie",
        Place::QueryFields => return query_fields(schemas, &param.ty.ty),
        Place::Form | Place::Body | Place::Text | Place::Bytes | Place::Part => return Vec::new(),
    };
    let about = Metadata {
        rules: Some(&param.rules),
        default: param.default.as_ref(),
        ..Metadata::default()
    };
    let mut node = parameter(&param.wire, place, &param.docs);
    if param.default.is_none() && is_required(&param.ty.ty, &param.rules) {
        node.set("required", true);
    }
    if param.deprecated {
        node.set("deprecated", true);
    }
    node.set("schema", text_schema(schemas, &param.ty.ty, &about));
    if let Some(example) = &param.example {
        node.set("example", example.clone());
    }
    if param.place == Place::Path && method.path.rest() == Some(&param.wire) {
        node.set("x-multi-segment", true);
    }
    if let Some(separator) = param.separator {
        node = node.merged(list_style(separator));
    }
    vec![node]
}

/// Describes a list whose items are joined by a separator.
fn list_style(separator: char) -> Node {
    let style = match separator {
        ' ' => "spaceDelimited",
        '|' => "pipeDelimited",
        _ => "form",
    };
    object().with("style", style).with("explode", false)
}

/// Whether a non-JSON parameter is required. An absent list is read as empty.
fn is_required(ty: &Type, rules: &Rules) -> bool {
    match ty {
        Type::Option(_) => rules.is_required(),
        Type::List(..) => rules.refuse_empty(),
        _ => true,
    }
}

fn query_fields(schemas: Schemas<'_>, ty: &Type) -> Vec<Node> {
    let Type::Named(id) = ty else { return Vec::new() };
    let TypeKind::Struct(fields) = &schemas.service.type_def(*id).kind else { return Vec::new() };
    let mut nodes = Vec::new();
    for field in fields.fields.iter().filter(|field| !field.read_only) {
        if field.flatten {
            nodes.extend(query_fields(schemas, &field.ty.ty));
        } else {
            nodes.push(query_field(schemas, field));
        }
    }
    nodes
}

fn query_field(schemas: Schemas<'_>, field: &Field) -> Node {
    let about = Metadata {
        rules: Some(&field.rules),
        aliases: &field.aliases,
        default: field.default.as_ref(),
        ..Metadata::default()
    };
    let mut node = parameter(&field.wire, "query", &field.docs);
    if field.required && is_required(&field.ty.ty, &field.rules) {
        node.set("required", true);
    }
    if field.deprecated {
        node.set("deprecated", true);
    }
    node.set("schema", text_schema(schemas, &field.ty.ty, &about));
    if let Some(example) = &field.example {
        node.set("example", example.clone());
    }
    node
}

fn parameter(name: &str, place: &str, docs: &str) -> Node {
    let parameter = object().with("name", name).with("in", place);
    if docs.is_empty() { parameter } else { parameter.with("description", docs) }
}

/// Returns the schema of a non-JSON value, where `None` is omitted rather than `null`.
fn text_schema(schemas: Schemas<'_>, ty: &Type, about: &Metadata<'_>) -> Node {
    match ty {
        Type::Option(inner) => schemas.value(inner, about),
        _ => schemas.value(ty, about),
    }
}
