//! Finds the declarations that `sync --reverse` would take from the structs.

use crate::Kind;
use crate::declared::Table;
use crate::naming::Naming;
use crate::release::model::rule::Rule;
use crate::storage::Storage as _;

/// Returns a line for each index, constraint, default and wider type that a struct of `declared` has,
/// and that its `described` table lacks. It may be new, and await its first sync.
#[must_use]
pub fn undone_declarations(
    kind: Kind,
    naming: &Naming,
    declared: &[Table],
    described: &[Table],
) -> Vec<String> {
    let described = naming.index(described);
    let mut lines = Vec::new();
    for own in declared {
        let name = own.full_name();
        let Some(actual) = described.get(&naming.of(own)) else { continue };
        for text in Rule::all(own).map(Rule::text) {
            if Rule::all(actual).all(|rule| rule.text() != text) {
                lines.push(format!("{name}: the struct loses the {text}"));
            }
        }
        for field in &own.columns {
            let Some(column) = actual.column(&field.name) else { continue };
            if field.has_default() && !column.has_default() {
                lines.push(format!("{name}: `{}` loses its default", field.name));
            }
            if !kind.capacity(own, column).holds(&kind.capacity(own, field)) {
                let from = kind.type_name(own, field);
                let to = kind.type_name(own, column);
                lines.push(format!("{name}: `{}` changes from {from} to {to}", field.name));
            }
        }
    }
    lines
}
