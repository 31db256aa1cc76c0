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

/// Returns `style` and `explode` of a parameter or encoding. Styles that write values of these
/// types in the same way give the same result.
pub(super) fn of(declared: &Value, types: Types) -> (&str, bool) {
    let is_simple = declared["in"] == "path" || declared["in"] == "header";
    let style = declared["style"].as_str().unwrap_or(if is_simple { "simple" } else { "form" });
    let explode = declared["explode"].as_bool().unwrap_or(style == "form");
    let is_scalar = !types.has(Types::ARRAY.or(Types::OBJECT));
    match style {
        _ if declared.get("content").is_some() => ("content", false),
        "label" | "matrix" => (style, explode && !is_scalar),
        _ if is_scalar => ("scalar", false),
        "simple" => (style, explode && types.has(Types::OBJECT)),
        "deepObject" => (style, true),
        _ if explode => ("form", true),
        _ => (style, false),
    }
}

/// Compares the encodings of the fields of two forms.
pub(super) fn compare_form<'a>(
    comparison: &mut Comparison<'a>,
    forms: [&Node<'a>; 2],
    owner: &str,
) {
    let old = common_constraints(&comparison.old, forms[0].get("schema").as_slice());
    let new = common_constraints(&comparison.new, forms[1].get("schema").as_slice());
    for (name, a) in old.fields {
        let Some(b) = new.fields.get(name) else { continue };
        let types = types(&comparison.old, &a).and(types(&comparison.new, b));
        let [was, is] = forms.map(|form| of(&form.value["encoding"][name], types));
        if was != is {
            let at = (&a[0].at, &b[0].at);
            let message = format!("`{name}` in {owner} {CHANGED}");
            comparison.push(ChangeKind::ParameterStyle, Impact::Breaking, at, name, message);
        }
    }
}
