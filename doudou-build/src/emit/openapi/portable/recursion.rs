//! Works around the limits that generators have with recursive types.

use std::collections::{BTreeMap, BTreeSet};

use super::components::Components;
use super::merge::simplify;
use super::tree;
use crate::emit::openapi::node::{Node, object};

/// For each component, the components that it holds by value: not in a list or map.
type Graph = BTreeMap<String, BTreeSet<String>>;

/// Hides the references of a union to itself, as in `Filter = string | Filter[]`. Python and
/// TypeScript generators resolve a cycle only if it passes through an object.
pub(super) fn hide_self_references(name: &str, schema: &mut Node) {
    for variant in
        schema.items_of_mut("anyOf").iter_mut().filter(|variant| !variant.has("properties"))
    {
        tree::each_subschema(variant, &mut |part| {
            if part.target() == Some(name) {
                simplify(part, object());
            }
        });
    }
}

/// Lets ogen break the cycles of recursive structs with pointers.
///
/// It does so in the order of the type names, and refuses a struct that requires a type whose cycle
/// is still intact. Where that would happen, the recursive types get names that sort first.
pub(super) fn prepare_for_ogen(components: &mut Components, is_3_1: bool) {
    let graphs = Graphs::of(components);
    let before_cycles = leading_to_cycles(&graphs.all);
    let in_cycles = &before_cycles & &leading_to_cycles(&reversed(&graphs.all));
    components.each_component(|components, _, schema| {
        relax_nullable_properties(components, &before_cycles, is_3_1, schema);
    });

    // The first struct, in the order of the names, that requires a type which leads to a cycle.
    let first = graphs.required.iter().find(|(_, held)| !held.is_disjoint(&before_cycles));
    let Some((first, _)) = first else { return };
    components.each_component(|_, name, schema| {
        let has_pointer =
            graphs.optional.get(name).is_some_and(|held| !held.is_disjoint(&in_cycles));
        if has_pointer && in_cycles.contains(name) && name > first.as_str() {
            schema.set("x-ogen-name", format!("A0{name}"));
        }
    });
}

/// The ways in which the components hold one another.
#[derive(Default)]
struct Graphs {
    all: Graph,
    /// Through properties that are required and have no `null` variant.
    required: Graph,
    /// Through the other properties.
    optional: Graph,
}

impl Graphs {
    fn of(components: &mut Components) -> Self {
        let mut graphs = Self::default();
        components.each_component(|_, name, schema| {
            graphs.all.insert(name.to_owned(), held(schema));
            let listed = required_names(schema);
            for (key, property) in schema.members_of("properties") {
                let is_required =
                    listed.contains(key) && !property.variants().iter().any(Node::is_null_schema);
                let graph = if is_required { &mut graphs.required } else { &mut graphs.optional };
                graph.entry(name.to_owned()).or_default().extend(held(property));
            }
        });
        graphs
    }
}

/// Rewrites the required, nullable properties that lead to a cycle, so that ogen can use pointers.
fn relax_nullable_properties(
    components: &Components,
    before_cycles: &BTreeSet<String>,
    is_3_1: bool,
    schema: &mut Node,
) {
    let listed = required_names(schema);
    let mut optional = BTreeSet::new();
    for (name, property) in schema.members_of_mut("properties") {
        let [value, null] = property.items_of("anyOf") else { continue };
        if !null.is_null_schema()
            || held(value).is_disjoint(before_cycles)
            || !listed.contains(name)
        {
            continue;
        }
        // Here ogen recognises `null` only in `type`. Otherwise it needs an optional field.
        if is_3_1 && components.json_types(value) == ["object"].into() {
            property.set("type", Node::list(["object".into(), "null".into()]));
        } else {
            optional.insert(name.clone());
        }
    }

    if let Some(Node::List(required)) = schema.get_mut("required") {
        required.retain(|name| name.string().is_none_or(|name| !optional.contains(name)));
        if required.is_empty() {
            schema.extract("required");
        }
    }
}

fn required_names(schema: &Node) -> BTreeSet<String> {
    schema.items_of("required").iter().filter_map(Node::string).map(str::to_owned).collect()
}

/// Returns the components that a schema holds by value: not in a list or map.
fn held(schema: &Node) -> BTreeSet<String> {
    let properties = schema.members_of("properties").iter().map(|(_, property)| property);
    let parts = properties.chain(schema.variants()).chain(schema.items_of("allOf"));
    parts.flat_map(held).chain(schema.target().map(str::to_owned)).collect()
}

fn reversed(graph: &Graph) -> Graph {
    let mut reversed: Graph = graph.keys().map(|name| (name.clone(), BTreeSet::new())).collect();
    for (name, held) in graph {
        for target in held {
            reversed.entry(target.clone()).or_default().insert(name.clone());
        }
    }
    reversed
}

/// Returns the nodes from which a cycle is reachable, by removing dead ends until none is left.
fn leading_to_cycles(graph: &Graph) -> BTreeSet<String> {
    let holders = reversed(graph);
    // The number of each remaining node's edges to remaining nodes.
    let mut edge_counts: BTreeMap<_, _> =
        graph.iter().map(|(name, held)| (name, held.len())).collect();
    let mut dead_ends: Vec<&String> = graph.keys().filter(|name| edge_counts[name] == 0).collect();
    while let Some(dead_end) = dead_ends.pop() {
        edge_counts.remove(dead_end);
        for holder in &holders[dead_end] {
            let remaining = edge_counts.entry(holder).and_modify(|count| *count -= 1).or_default();
            if *remaining == 0 {
                dead_ends.push(holder);
            }
        }
    }
    edge_counts.into_keys().cloned().collect()
}
