//! Generates the call of one of garde's validation rules.

use super::code::{Code, lines};
use crate::model::{LengthUnit, Rule, RuleKind, Type};

const RULES: &str = "::doudou_rt::garde::rules";

/// Emits the check of a rule, with the static that it may need. `push` receives the call of the
/// rule, and emits the statement that uses its result.
pub(super) fn push_call(
    rule: &Rule,
    value: &str,
    ty: &Type,
    code: &mut Code,
    push: impl Fn(&str, &mut Code),
) {
    if !has_literal_pattern(rule) {
        return push(&call(rule, value, ty.without_option()), code);
    }
    // garde hides this module, but it is the only path to `Regex`: the service may not depend on
    // `regex`, and a dependency of the runtime would be compiled for services without patterns too.
    let regex = format!("{RULES}::pattern::regex");
    let pattern = &rule.arguments;
    let init = format!("{regex}::init_pattern! {{ {pattern} }}");
    lines!(code, "{{\nstatic PATTERN: {regex}::StaticPattern = {init};");
    push(&format!("{RULES}::pattern::apply({value}, (&PATTERN,))"), code);
    code.push("}");
}

/// Whether a rule is a `pattern` whose argument is a string literal, which may be raw.
pub(super) fn has_literal_pattern(rule: &Rule) -> bool {
    rule.name == "pattern" && rule.arguments.ends_with(['"', '#'])
}

/// Returns the call of a rule's function, as garde's derive would write it.
fn call(rule: &Rule, value: &str, ty: &Type) -> String {
    let name = &*rule.name;
    let arguments = &rule.arguments;
    match (name, &rule.kind) {
        ("custom", _) => format!("{arguments}({value}, &())"),
        ("length", RuleKind::Length { min, max, .. }) => {
            let max = max.map_or("usize::MAX".to_owned(), |max| max.to_string());
            let counting = counting(rule);
            format!("{RULES}::length::{counting}::apply({value}, ({}, {max}))", min.unwrap_or(0))
        }
        ("range", RuleKind::Range { min, max }) => {
            let min = optional_bound(min.as_ref(), ty);
            let max = optional_bound(max.as_ref(), ty);
            format!("{RULES}::range::apply({value}, ({min}, {max}))")
        }
        ("pattern", _) => format!("{RULES}::pattern::apply({value}, (&{arguments},))"),
        (_, RuleKind::Contains(text) | RuleKind::Prefix(text) | RuleKind::Suffix(text)) => {
            format!("{RULES}::{name}::apply({value}, (&{text:?},))")
        }
        ("ip", _) => format!("{RULES}::ip::apply({value}, ({RULES}::ip::IpKind::Any,))"),
        ("ipv4", _) => format!("{RULES}::ip::apply({value}, ({RULES}::ip::IpKind::V4,))"),
        ("ipv6", _) => format!("{RULES}::ip::apply({value}, ({RULES}::ip::IpKind::V6,))"),
        _ => format!("{RULES}::{name}::apply({value}, ())"),
    }
}

/// Returns the garde module that implements a length rule.
fn counting(rule: &Rule) -> &'static str {
    match rule.kind {
        RuleKind::Length { unit: LengthUnit::Chars, .. } => "chars",
        RuleKind::Length { unit: LengthUnit::Other("graphemes"), .. } => "graphemes",
        RuleKind::Length { unit: LengthUnit::Other("UTF-16 units"), .. } => "utf16",
        _ if rule.arguments.starts_with("bytes") => "bytes",
        _ => "simple",
    }
}

/// Returns an `Option` expression for a bound of a range.
fn optional_bound(bound: Option<&serde_json::Number>, ty: &Type) -> String {
    match bound {
        Some(bound) => format!("Some({})", number(bound, ty)),
        None => "None".to_owned(),
    }
}

/// Formats a bound as a Rust literal of the validated type.
fn number(number: &serde_json::Number, ty: &Type) -> String {
    match (ty, number.as_f64()) {
        (Type::Float(_), Some(number)) => format!("{number:?}"),
        _ => number.to_string(),
    }
}
