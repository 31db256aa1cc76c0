//! The variants of a schema as the document lists them.

use std::collections::BTreeMap;

use super::document::Node;

/// A `oneOf` or an `anyOf`.
#[derive(Debug, Clone)]
pub(super) struct Union<'a> {
    pub(super) variants: Vec<Node<'a>>,
    /// The name of the discriminator field.
    pub(super) discriminator: Option<&'a str>,
    /// The discriminator's value for each reference.
    pub(super) mapping: BTreeMap<&'a str, &'a str>,
}

impl<'a> Union<'a> {
    /// Creates the union that the schema `owner` declares.
    pub(super) fn new(owner: &Node<'a>, variants: Vec<Node<'a>>) -> Self {
        let discriminator = owner.get("discriminator");
        let mapping = discriminator.iter().flat_map(|found| found.members_of("mapping"));
        let mapping = mapping.filter_map(|(value, to)| Some((to.value.as_str()?, value)));
        Self {
            variants,
            mapping: mapping.collect(),
            discriminator: discriminator.and_then(|found| found.text("propertyName")),
        }
    }

    /// Whether two unions list the same variants in the same order.
    pub(super) fn lists_as(&self, other: &Self) -> bool {
        let values =
            |union: &Self| union.variants.iter().map(|node| node.value).collect::<Vec<_>>();
        values(self) == values(other)
            && (self.discriminator, &self.mapping) == (other.discriminator, &other.mapping)
    }
}
