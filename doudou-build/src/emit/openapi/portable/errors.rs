//! Gives the declared errors of a status one named schema.

use std::collections::HashMap;

use super::components::Components;
use super::merge::{Object, Objects};
use super::{EXACT, tree};
use crate::emit::openapi::node::{Node, object};
use crate::emit::openapi::schema::{component_key, reference};
use crate::model::Service;

/// The statuses of the problems that routing, downloads and the runtime's layers can send.
const LAYER_STATUSES: [&str; 8] = ["404", "405", "412", "414", "416", "429", "431", "504"];

pub(super) fn rewrite(service: &Service, components: &mut Components, document: &mut Node) {
    let details = service.problem_schema();
    // The name of each variant's enum, by the component key of the variant.
    let mut enum_names = HashMap::new();
    for error in &service.errors {
        for variant in &error.variants {
            enum_names.insert(component_key(&variant.schema), &error.name);
        }
    }

    // The replacement for each pair of a status and the text of a schema.
    let mut replacements: HashMap<(String, String), Node> = HashMap::new();
    tree::each_operation(document, |operation| {
        for (status, response) in operation.members_of_mut("responses") {
            let Some(schema) = problem_schema(response) else { continue };
            let first = schema.variants().first().unwrap_or(schema);
            let Some(enum_name) = first.target().and_then(|name| enum_names.get(name)) else {
                continue;
            };
            // A variant with a body of its own may use this media type too.
            let is_problem = |name: &str| name == details || enum_names.contains_key(name);
            if !schema.variants().iter().all(|variant| variant.target().is_some_and(is_problem)) {
                continue;
            }

            let key = (status.clone(), schema.to_text());
            let replacement = replacements
                .entry(key)
                .or_insert_with(|| named_schema(components, enum_name, status, schema, details));
            *schema = replacement.clone();
        }
    });

    // TypeScript can't narrow a union by `code` if one member allows every string.
    if !replacements.is_empty()
        && let Some(mut problem) = components.get(details).cloned()
    {
        if let Some(properties) = problem.get_mut("properties") {
            properties.extract("code");
        }
        components.set(details, problem);
    }
}

/// Returns a reference to a named schema for the errors of one status, and adds that schema if
/// necessary. `details` names the schema of problem details.
fn named_schema(
    components: &mut Components,
    enum_name: &str,
    status: &str,
    schema: &Node,
    details: &str,
) -> Node {
    let name = format!("{enum_name}{}", crate::model::pascal(status));
    if schema.has("anyOf") || LAYER_STATUSES.contains(&status) {
        components.add(&name, merged(components, schema, details))
    } else if schema.has("oneOf") {
        components.add(&name, schema.clone())
    } else {
        schema.clone()
    }
}

fn problem_schema(response: &mut Node) -> Option<&mut Node> {
    response.get_mut("content")?.get_mut("application/problem+json")?.get_mut("schema")
}

/// Returns problem details with the codes and fields of all variants. They are optional, because
/// the runtime's own problems have none. `details` names the schema of problem details.
fn merged(components: &Components, schema: &Node, details: &str) -> Node {
    let variants =
        if schema.has("$ref") { std::slice::from_ref(schema) } else { schema.variants() };
    let mut objects = Objects::new(components);
    let mut variant_fields = Vec::new();
    for variant in variants {
        // The schema of a variant has two parts: problem details, and its code and fields.
        if let Some(part) = components.resolve(variant).items_of("allOf").get(1) {
            variant_fields.push(objects.read(part));
        }
    }

    let mut fields = Object::any_of(components, variant_fields);
    fields.required.clear();
    for (_, property) in &mut fields.properties {
        // Generators fill in a `const` even if it is absent.
        if let Some(value) = property.extract("const") {
            property.set("enum", Node::list([value]));
        }
    }
    object()
        .with("allOf", Node::list([reference(details), fields.into_schema()]))
        .with("description", "A declared error, or without `code` another problem of this status")
        .with(EXACT, schema.clone())
}
