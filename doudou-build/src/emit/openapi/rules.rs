//! Translates garde rules to JSON Schema keywords, or to prose where no keyword exists.

use serde_json::Number;

use super::node::{Node, object};
use crate::model::{LengthUnit, Rule, RuleKind, Type, formats};

/// Adds a rule's keywords to `node`, or a sentence to `words`.
pub(super) fn apply(rule: &Rule, ty: &Type, node: &mut Node, words: &mut Vec<String>) {
    match &rule.kind {
        RuleKind::Length { unit, min, max } => length(*unit, *min, *max, ty, node, words),
        RuleKind::Range { min, max } => {
            tighten(node, "minimum", min.as_ref());
            tighten(node, "maximum", max.as_ref());
        }
        RuleKind::Pattern(Some(pattern)) => add_pattern(node, pattern),
        RuleKind::Pattern(None) => words.push(format!("Must match `{}`.", rule.arguments)),
        RuleKind::Format("ip") => {
            let formats = ["ipv4", "ipv6"].map(|format| object().with("format", format));
            node.set("anyOf", Node::list(formats));
        }
        RuleKind::Format(format) => node.set("format", *format),
        RuleKind::Contains(text) => add_pattern(node, &literal(text)),
        RuleKind::Prefix(text) => add_pattern(node, &format!("^{}", literal(text))),
        RuleKind::Suffix(text) => add_pattern(node, &format!("{}$", literal(text))),
        RuleKind::Ascii => add_pattern(node, "^[\\u0000-\\u007f]*$"),
        RuleKind::Alphanumeric => {
            add_pattern(node, formats::ALPHANUMERIC);
            words.push(sentence(rule));
        }
        // Handled by `Schemas::value`.
        RuleKind::Required => {}
        RuleKind::Inner(rules) => apply_inner(rules, ty, node),
        RuleKind::Other if rule.is_unique() => node.set("uniqueItems", true),
        RuleKind::Other => words.push(sentence(rule)),
    }
}

/// Applies the rules of `inner(…)` to the items of a list, or else to the schema itself.
fn apply_inner(rules: &[Rule], ty: &Type, node: &mut Node) {
    let node = match ty {
        Type::List(..) => node.get_mut("items"),
        _ => Some(node),
    };
    let Some(node) = node else { return };
    if node.has("$ref") {
        let inner = std::mem::replace(node, object());
        node.set("allOf", Node::list([inner]));
    }

    let mut words = Vec::new();
    for rule in rules {
        apply(rule, ty.item(), node, &mut words);
    }
    node.add_paragraph(&words.join(" "));
}

/// Adds the bounds of a length to `node`, or to `words` if JSON Schema lacks their unit.
fn length(
    unit: LengthUnit,
    min: Option<u64>,
    max: Option<u64>,
    ty: &Type,
    node: &mut Node,
    words: &mut Vec<String>,
) {
    let names = match (unit, ty.without_option()) {
        (LengthUnit::Other(counted), Type::String) => {
            let bounds = match (min, max) {
                (Some(min), Some(max)) if min == max => format!("exactly {min}"),
                (Some(min), Some(max)) => format!("from {min} to {max}"),
                (Some(min), None) => format!("at least {min}"),
                (None, Some(max)) => format!("at most {max}"),
                (None, None) => return,
            };
            words.push(format!("Must have {bounds} {counted}."));
            return;
        }
        (_, Type::List(..)) => ["minItems", "maxItems"],
        (_, Type::Map(..)) => ["minProperties", "maxProperties"],
        _ => ["minLength", "maxLength"],
    };
    for (name, bound) in names.into_iter().zip([min, max]) {
        tighten(node, name, bound.map(Number::from).as_ref());
    }
}

/// Sets a bound unless the schema already has a stricter one.
fn tighten(node: &mut Node, name: &str, bound: Option<&Number>) {
    let Some(bound) = bound else { return };
    let current = match node.get(name) {
        Some(Node::Value(serde_json::Value::Number(current))) => current.as_f64(),
        _ => None,
    };
    let is_stricter = match (current, bound.as_f64()) {
        (Some(current), Some(bound)) if name.starts_with("min") => bound > current,
        (Some(current), Some(bound)) => bound < current,
        _ => true,
    };
    if is_stricter {
        node.set(name, Node::Value(serde_json::Value::Number(bound.clone())));
    }
}

/// Adds a pattern, using `allOf` if the schema already has one.
fn add_pattern(node: &mut Node, pattern: &str) {
    if !node.has("pattern") {
        node.set("pattern", pattern);
        return;
    }
    let more = object().with("pattern", pattern);
    match node.get_mut("allOf") {
        Some(Node::List(all)) => all.push(more),
        _ => node.set("allOf", Node::list([more])),
    }
}

fn sentence(rule: &Rule) -> String {
    let arguments = &rule.arguments;
    match &*rule.name {
        "alphanumeric" => formats::ALPHANUMERIC_TEXT.into(),
        "custom" => format!("Validated by `{arguments}`."),
        "matches" => format!("Must equal `{arguments}`."),
        "credit_card" => "Must be a credit card number.".into(),
        "phone_number" => "Must be a phone number.".into(),
        name if arguments.is_empty() => format!("Must satisfy `{name}`."),
        name => format!("Must satisfy `{name}({arguments})`."),
    }
}

/// Escapes a string for use in a regular expression.
fn literal(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        if "^$\\.*+?()[]{}|/".contains(c) {
            out.push('\\');
        }
        out.push(c);
    }
    out
}
