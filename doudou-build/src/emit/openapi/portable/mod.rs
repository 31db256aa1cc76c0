//! Rewrites the exact document in forms that client generators of other languages can read.
//!
//! Where generators disagree, the form that loses no data wins, then the most used generator. A
//! simplified schema keeps its original, so that two documents can still be compared exactly.
//! The docs of `Builder::openapi` list the forms.

mod components;
mod envelopes;
mod errors;
mod keywords;
mod merge;
mod names;
mod operations;
mod recursion;
mod references;
pub(super) mod tree;
mod unions;
mod written;

use components::Components;
pub(super) use written::require_written_fields;

use super::node::Node;
use super::schema::Schemas;

/// The extension that holds the original of a schema that validators should not enforce.
const EXACT: &str = "x-exact-schema";

/// Rewrites a complete document.
pub(super) fn rewrite(schemas: Schemas<'_>, document: &mut Node) {
    let Some(named) = document.get_mut("components").and_then(|all| all.get_mut("schemas")) else {
        return;
    };
    let mut components = Components::new(named.take());

    components.each_schema(document, &mut |_, schema| keywords::decimal(schema));
    tree::each_operation(document, |operation| operations::rewrite(&components, operation));
    let null_types = &mut references::NullTypes::new();
    components.each_schema(document, &mut |components, schema| {
        keywords::rewrite(components, schema);
        if !schemas.is_3_1() {
            references::rewrite(components, null_types, schema);
        }
    });

    errors::rewrite(schemas.service, &mut components, document);
    unions::rewrite(schemas, &mut components, document);
    envelopes::rewrite(schemas, &mut components, document);
    names::avoid_collisions(&mut components, document);
    recursion::prepare_for_ogen(&mut components, schemas.is_3_1());

    let named = components.into_used(document);
    if let Some(all) = document.get_mut("components") {
        all.set("schemas", named);
    }
}
