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
    let mut owners = HashMap::new();
    for error in &service.errors {
        owners.extend(
            error.variants.iter().map(|variant| (component_key(&variant.schema), &error.name)),
        );
    }
    let mut named: HashMap<(String, String), Node> = HashMap::new();
    tree::each_operation(document, |operation| {
        for (status, response) in operation.members_of_mut("responses") {
            let Some(schema) = problem_schema(response) else { continue };
            let first = schema.variants().first().unwrap_or(schema);
            let Some(owner) = first.target().and_then(|name| owners.get(name)) else { continue };
            // A variant with a body of its own may use this media type too.
            let is_problem = |name: &str| name == details || owners.contains_key(name);
            if !schema.variants().iter().all(|variant| variant.target().is_some_and(is_problem)) {
                continue;
            }
            let known = named.entry((status.clone(), schema.to_text())).or_insert_with(|| {
                let name = format!("{owner}{}", crate::model::pascal(status));
                if schema.has("anyOf") || LAYER_STATUSES.contains(&&**status) {
                    components.add(&name, merged(components, schema, details))
                } else if schema.has("oneOf") {
                    components.add(&name, schema.clone())
                } else {
                    schema.clone()
                }
            });
            *schema = known.clone();
        }
    });
    // TypeScript can't narrow a union by `code` if one member allows every string.
    if let Some(mut problem) = components.get(details).filter(|_| !named.is_empty()).cloned() {
        problem.get_mut("properties").and_then(|properties| properties.extract("code"));
        components.set(details, problem);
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
    let own =
        variants.iter().filter_map(|variant| components.resolve(variant).items_of("allOf").get(1));
    let mut objects = Objects::new(components);
    let mut own = Object::any_of(components, own.map(|part| objects.read(part)).collect());
    own.required.clear();
    for (_, property) in &mut own.properties {
        // Generators fill in a `const` even if it is absent.
        if let Some(value) = property.extract("const") {
            property.set("enum", Node::list([value]));
        }
    }
    object()
        .with("allOf", Node::list([reference(details), own.into_schema()]))
        .with("description", "A declared error, or without `code` another problem of this status")
        .with(EXACT, schema.clone())
}
