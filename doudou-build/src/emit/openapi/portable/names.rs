//! Keeps schema names apart from the names that generators derive for their own types.

use std::collections::BTreeSet;

use super::components::{Components, folded};
use super::tree;
use crate::emit::openapi::node::Node;
use crate::model::pascal;

/// Names that oapi-codegen or ogen declare in every package.
const GO_NAMES: [&str; 8] = [
    "Client",
    "ClientInterface",
    "ClientOption",
    "Invoker",
    "NewClient",
    "OperationName",
    "Option",
    "SecuritySource",
];

/// Suffixes that oapi-codegen or ogen append to the name of an operation.
const GO_SUFFIXES: [&str; 6] = ["OK", "Operation", "Params", "Req", "Res", "Response"];

/// Renames the types and constants that would collide with others in generated code.
pub(super) fn avoid_collisions(components: &mut Components, document: &mut Node) {
    let mut reserved = names_outside_schemas(document);
    name_constants(components, document, reserved.clone());
    components.each_component(|components, name, schema| {
        name_properties(components, name, schema);
        reserve_derived_names(name, schema, &mut reserved);
    });

    components.each_component(|components, name, schema| {
        if reserved.contains(&folded(name)) && !schema.has("$ref") {
            let free = components.free_name(&format!("{}Model", pascal(name)));
            schema.set("x-go-name", &free);
            schema.set("x-ogen-name", free);
        }
    });
}

/// Returns the [`folded`] names that Go generators declare for themselves, and for the operations,
/// shared responses and security schemes.
fn names_outside_schemas(document: &mut Node) -> BTreeSet<String> {
    let mut reserved: BTreeSet<String> = GO_NAMES.map(folded).into();
    tree::each_operation(document, |operation| {
        let id = operation.string_of("operationId").unwrap_or_default();
        reserved.extend(GO_SUFFIXES.map(|suffix| folded(&format!("{id}{suffix}"))));
        reserved.insert(folded(&format!("New{id}Request")));
    });
    if let Some(shared) = document.get("components") {
        for kind in ["responses", "securitySchemes"] {
            reserved.extend(shared.members_of(kind).iter().map(|(name, _)| folded(name)));
        }
    }
    reserved
}

/// Reserves the names that start with that of a component. Go has a constant for each value of an
/// enum, and ogen a type for the tag of a union.
fn reserve_derived_names(name: &str, schema: &Node, reserved: &mut BTreeSet<String>) {
    for value in schema.items_of("enum").iter().filter_map(Node::string) {
        let suffix = folded(value);
        if !suffix.is_empty() {
            reserved.insert(folded(name) + &suffix);
        }
    }
    if !schema.variants().is_empty() {
        reserved.insert(folded(&format!("{name}Type")));
    }
}

/// Renames the enum constants whose names are taken. oapi-codegen names a constant after its value
/// alone. It avoids the names of structs, but not those of enums or its own.
fn name_constants(components: &mut Components, document: &mut Node, mut taken: BTreeSet<String>) {
    components.each_component(|_, name, schema| {
        if schema.has("enum") {
            taken.insert(folded(name));
        }
    });
    components.each_schema(document, &mut |_, schema| {
        let values = schema.listed_values().iter().filter_map(Node::string);
        let is_taken = |value: &str| taken.contains(&folded(value));
        if values.clone().any(is_taken) {
            let names = values.map(|value| {
                if is_taken(value) { format!("{value}Value").into() } else { value.into() }
            });
            schema.set("x-enumNames", Node::list(names));
        }
    });
}

/// Generators call the inline type of `User.address` `UserAddress`. If that name is taken, the type
/// becomes a component with a free name.
fn name_properties(components: &mut Components, owner: &str, schema: &mut Node) {
    for (name, property) in schema.members_of_mut("properties") {
        let name = format!("{owner}{}", pascal(name));
        let has_own_type = property.json_type() == Some("object") || property.has("enum");
        let is_one_way = property.has("readOnly") || property.has("writeOnly");
        if has_own_type && !is_one_way && components.is_taken(&name) {
            *property = components.add(&format!("{name}Field"), property.take());
        }
    }
}
