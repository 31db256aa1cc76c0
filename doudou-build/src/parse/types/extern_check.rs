//! Validates the pattern and the schema that a build script gives for an extern type.

use std::str::Chars;

use serde_json::Value;

use crate::model::ExternType;

/// Returns a message and a help text if the type would make the OpenAPI document invalid.
pub(crate) fn problem(ty: &ExternType, name: &str) -> Option<(String, &'static str)> {
    if let Some(Err(cause)) = ty.pattern.as_deref().map(check_pattern) {
        let message = format!(
            "the pattern that build.rs gives for `{name}` is not a regular expression: {cause}"
        );
        return Some((message, "correct `.with_pattern(…)`; OpenAPI uses JavaScript's syntax"));
    }
    let Some(Ok(schema)) = ty.schema.as_deref() else { return None };
    let cause = check_schema(schema).err()?;
    let message = format!("the schema that build.rs gives for `{name}` is invalid: {cause}");
    Some((message, "correct `ExternType::schema(…)`"))
}

/// Checks the values of the keywords of JSON Schema. Unknown keywords are allowed.
fn check_schema(schema: &Value) -> Result<(), String> {
    let Value::Object(keywords) = schema else {
        return if schema.is_boolean() { Ok(()) } else { Err(format!("{schema} is not a schema")) };
    };
    for (keyword, value) in keywords {
        let expected = |what: &str| format!("`{keyword}` must be {what}, not {value}");
        let require = |valid: bool, what: &str| if valid { Ok(()) } else { Err(expected(what)) };
        match &**keyword {
            "type" => {
                let names = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
                let known = |name: &Value| {
                    name == "null" || ExternType::KINDS.iter().any(|kind| name == kind)
                };
                require(
                    names.iter().all(known),
                    &format!("one of {}", ExternType::KINDS.join(", ")),
                )?;
            }
            "pattern" => check_pattern(value.as_str().ok_or_else(|| expected("a string"))?)
                .map_err(|cause| format!("{value} is not a regular expression: {cause}"))?,
            "items" | "not" | "additionalProperties" | "propertyNames" => check_schema(value)?,
            "allOf" | "anyOf" | "oneOf" | "prefixItems" => {
                let schemas = value.as_array().ok_or_else(|| expected("an array"))?;
                schemas.iter().try_for_each(check_schema)?;
            }
            "properties" => {
                let schemas = value.as_object().ok_or_else(|| expected("an object"))?;
                schemas.values().try_for_each(check_schema)?;
            }
            "enum" | "required" => require(value.is_array(), "an array")?,
            "minimum" | "maximum" | "multipleOf" => require(value.is_number(), "a number")?,
            "minLength" | "maxLength" | "minItems" | "maxItems" | "minProperties"
            | "maxProperties" => require(value.is_u64(), "a non-negative integer")?,
            "format" | "title" | "description" | "$ref" => require(value.is_string(), "a string")?,
            "nullable" | "uniqueItems" | "readOnly" | "writeOnly" | "deprecated" => {
                require(value.is_boolean(), "true or false")?;
            }
            _ => {}
        }
    }
    Ok(())
}

/// Checks the structure of an ECMA-262 pattern. `regex-syntax` would reject look-around and
/// backreferences, which are valid here.
pub(crate) fn check_pattern(pattern: &str) -> Result<(), &'static str> {
    let mut rest = pattern.chars();
    let mut open_groups = 0_usize;
    // Whether the previous element may take a quantifier.
    let mut repeatable = false;
    while let Some(character) = rest.next() {
        // A `{` without valid bounds is an ordinary character.
        let bounds = if character == '{' { parse_bounds(rest.as_str()) } else { None };
        if "*+?".contains(character) || bounds.is_some() {
            if !repeatable {
                return Err("a quantifier has nothing to repeat");
            }
            repeatable = false;
            if let Some(bounds) = bounds {
                if bounds.min > bounds.max {
                    return Err("the bounds in `{…}` are out of order");
                }
                rest = bounds.after.chars();
            }
            // A `?` after a quantifier makes it lazy.
            skip_if_next(&mut rest, '?');
            continue;
        }

        repeatable = !"(|^$".contains(character);
        match character {
            '\\' => _ = rest.next().ok_or("it ends with a backslash")?,
            '[' => check_class(&mut rest)?,
            ')' => open_groups = open_groups.checked_sub(1).ok_or("unmatched `)`")?,
            '(' => {
                open_groups += 1;
                // The `?` in `(?:` or `(?=` is no quantifier.
                skip_if_next(&mut rest, '?');
            }
            _ => {}
        }
    }
    if open_groups == 0 { Ok(()) } else { Err("unclosed `(`") }
}

/// A quantifier in braces: `{2}`, `{2,}` or `{2,5}`.
struct Bounds<'a> {
    min: u64,
    max: u64,
    /// The text after the `}`.
    after: &'a str,
}

/// Parses the text after the `{` of a quantifier.
fn parse_bounds(text: &str) -> Option<Bounds<'_>> {
    let (inside, after) = text.split_once('}')?;
    let (min, max) = inside.split_once(',').unwrap_or((inside, inside));
    let min = min.parse().ok()?;
    let max = if max.is_empty() { u64::MAX } else { max.parse().ok()? };
    Some(Bounds { min, max, after })
}

/// Consumes the next character if it is `expected`.
fn skip_if_next(rest: &mut Chars<'_>, expected: char) {
    if rest.as_str().starts_with(expected) {
        rest.next();
    }
}

/// Consumes a character class after its `[`.
fn check_class(rest: &mut Chars<'_>) -> Result<(), &'static str> {
    // Escapes such as `\x2f` are not decoded, so ranges after one are not checked.
    let mut previous = None;
    let mut escaped = false;
    skip_if_next(rest, '^');
    loop {
        match (rest.next().ok_or("unclosed `[`")?, previous.take()) {
            (']', _) => return Ok(()),
            ('\\', _) => escaped = rest.next().is_some(),
            ('-', Some(low)) if !escaped && !rest.as_str().starts_with([']', '\\']) => {
                if rest.next().is_some_and(|high| high < low) {
                    return Err("a range in `[…]` is out of order");
                }
            }
            (character, _) => previous = Some(character),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_are_checked() {
        for valid in
            [r"^(?:a|b)+?\(\d{2,}$", "[^-a-z0-9(-]", r"(?<!x)(a)\1", r"\p{L}+", r"[\x2f-9]"]
        {
            assert_eq!(check_pattern(valid), Ok(()), "{valid}");
        }
        for invalid in ["(", "a)", "[a", "*.txt", "a**", "(+)", "a{3,1}", "[z-a]", "a\\", "{2}"] {
            assert!(check_pattern(invalid).is_err(), "{invalid}");
        }
    }

    #[test]
    fn schemas_are_checked() {
        let is_valid = |json| problem(&ExternType::schema(json), "T").is_none();
        assert!(is_valid(r#"{"type": ["object", "null"], "properties": {"type": {}}, "x-a": 1}"#));
        for invalid in [
            r#"{"items": {"type": "strin"}}"#,
            r#"{"anyOf": [{"pattern": "("}]}"#,
            r#"{"properties": {"a": "string"}}"#,
            r#"{"required": true}"#,
            r#"{"minimum": "1"}"#,
            r#"{"maxLength": -1}"#,
            r#"{"format": 1}"#,
            r#"{"nullable": "yes"}"#,
        ] {
            assert!(!is_valid(invalid), "{invalid}");
        }
    }
}
