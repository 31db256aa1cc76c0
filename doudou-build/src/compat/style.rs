//! The serialisation styles of parameters and form fields.

use serde_json::Value;

use super::document::{Document, Node};
use super::normal::{Normal, Types, common_constraints};
use super::{ChangeKind, Comparison, Impact};

pub(super) const CHANGED: &str = "has a different serialisation style";

/// Returns the JSON types of a schema's values.
pub(super) fn types<'a>(document: &Document<'a>, nodes: &[Node<'a>]) -> Types {
    Normal::of(document, nodes, &[]).types()
}

/// The keywords `style` and `explode` of a parameter or encoding, in a canonical form.
#[derive(PartialEq)]
pub(super) struct Style<'a> {
    pub(super) name: &'a str,
    pub(super) explode: bool,
}

/// Returns the style of a parameter or encoding. Styles that write values of these types in the
/// same way give the same result.
pub(super) fn of(declared: &Value, types: Types) -> Style<'_> {
    if declared.get("content").is_some() {
        return Style { name: "content", explode: false };
    }

    let is_simple = declared["in"] == "path" || declared["in"] == "header";
    let name = declared["style"].as_str().unwrap_or(if is_simple { "simple" } else { "form" });
    let explode = declared["explode"].as_bool().unwrap_or(name == "form");
    let is_scalar = !types.has(Types::ARRAY.or(Types::OBJECT));
    match name {
        "label" | "matrix" => Style { name, explode: explode && !is_scalar },
        _ if is_scalar => Style { name: "scalar", explode: false },
        "simple" => Style { name, explode: explode && types.has(Types::OBJECT) },
        "deepObject" => Style { name, explode: true },
        _ if explode => Style { name: "form", explode: true },
        _ => Style { name, explode: false },
    }
}

/// Compares the encodings of the fields of two forms.
pub(super) fn compare_form<'a>(
    comparison: &mut Comparison<'a>,
    [old_form, new_form]: [&Node<'a>; 2],
    owner: &str,
) {
    let old = common_constraints(&comparison.old, old_form.get("schema").as_slice());
    let new = common_constraints(&comparison.new, new_form.get("schema").as_slice());
    for (name, old_field) in old.fields {
        let Some(new_field) = new.fields.get(name) else { continue };
        let types = types(&comparison.old, &old_field).and(types(&comparison.new, new_field));
        let was = of(&old_form.value["encoding"][name], types);
        let is = of(&new_form.value["encoding"][name], types);
        if was != is {
            let at = (&old_field[0].at, &new_field[0].at);
            let message = format!("`{name}` in {owner} {CHANGED}");
            comparison.push(ChangeKind::ParameterStyle, Impact::Breaking, at, name, message);
        }
    }
}
