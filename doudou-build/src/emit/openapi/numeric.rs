//! The schema of an enum whose wire values are numbers.

use super::node::{Node, object};
use super::schema::Schemas;
use crate::model::{Enum, Integer, Type, ident_text};

impl Schemas<'_> {
    pub(super) fn numeric_enum(self, item: &Enum, repr: Integer) -> Node {
        let variants = || item.variants.iter();
        let mut node = if variants().any(|variant| variant.other) {
            self.schema(&Type::Integer(repr))
        } else {
            let is_small = variants().all(|variant| variant.wire.parse::<i32>().is_ok());
            let names = variants().map(|variant| Node::from(ident_text(&variant.ident)));
            object()
                .with("type", "integer")
                .with("format", if is_small { "int32" } else { "int64" })
                .with("enum", Node::list(variants().map(|variant| Node::from(item.value(variant)))))
                // Client generators name their constants after this extension.
                .with("x-enum-varnames", Node::list(names))
        };
        let lines = variants().map(|variant| {
            let other = if variant.other { " Used for any unknown value." } else { "" };
            let docs = variant.docs.replace('\n', " ") + other;
            let line =
                format!("- `{}`: {}. {}", variant.wire, ident_text(&variant.ident), docs.trim());
            line.trim_end().to_owned()
        });
        node.add_paragraph(&lines.collect::<Vec<_>>().join("\n"));
        node
    }
}
