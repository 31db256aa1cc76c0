//! The document as YAML.

use doudou_text::yaml;

use super::node::Node;

/// Returns the node as YAML that ends with a line break.
pub(super) fn text(node: &Node) -> String {
    convert(node).to_yaml()
}

fn convert(node: &Node) -> yaml::Node {
    match node {
        Node::Value(value) => value.clone().into(),
        Node::List(items) => yaml::Node::List(items.iter().map(convert).collect()),
        Node::Object(members) => yaml::Node::Object(
            members.iter().map(|(name, member)| (name.clone(), convert(member))).collect(),
        ),
    }
}
