//! Sample strings that satisfy a schema's format, patterns and length together.

use regex_syntax::hir::{Hir, Look};
use serde_json::Value;

use super::random::Random;
use super::schema::Schema;
use super::{pattern, text};

/// The pattern of garde's `ascii`, which all generated words match.
const ASCII: &str = r"^[\u0000-\u007f]*$";

/// The pattern of garde's `alphanumeric`, which a single word matches.
const ALPHANUMERIC: &str = r"^[\p{L}\p{N}]*$";

/// The formats whose pattern only repeats them. The format gives the more readable sample.
const WITH_PATTERN: [&str; 3] = ["date-time-local", "decimal", "time-local"];

/// Maximum length to which a sample is padded, in characters.
const LONGEST: usize = 1024;

/// The texts that a sample must have for the patterns that don't describe all of it.
#[derive(Default)]
struct Affixes {
    prefix: String,
    infix: String,
    suffix: String,
}

/// Generates a string for the property or parameter `name`.
pub(super) fn text(schema: &Schema<'_>, name: &str, random: &mut Random) -> String {
    let length = |value: &Value| usize::try_from(value.as_u64()?).ok();
    let most = schema.smallest("maxLength", length).unwrap_or(usize::MAX);
    let least = schema.largest("minLength", length).unwrap_or(0).clamp(1, LONGEST).min(most);

    let mut affixes = Affixes::default();
    for expression in restricting_patterns(schema) {
        let properties = expression.properties();
        let is_at_start = properties.look_set_prefix().contains(Look::Start);
        let is_at_end = properties.look_set_suffix().contains(Look::End);
        let affix = match (is_at_start, is_at_end) {
            (true, true) => match whole_match(&expression, least, most, random) {
                Some(text) => return text,
                None => continue,
            },
            (true, false) => &mut affixes.prefix,
            (false, true) => &mut affixes.suffix,
            (false, false) => &mut affixes.infix,
        };
        if let Some(shortest) = pattern::generate(&expression, Some(0), random) {
            affix.push_str(&shortest);
        }
    }

    with_affixes(&base(schema, name, random), affixes, least, most)
}

/// Parses the patterns of a schema, except for invalid ones and those that [`base`] satisfies.
fn restricting_patterns(schema: &Schema<'_>) -> Vec<Hir> {
    if schema.text("format").is_some_and(|format| WITH_PATTERN.contains(&format)) {
        return Vec::new();
    }
    schema
        .all("pattern")
        .filter_map(Value::as_str)
        .filter(|pattern| ![ASCII, ALPHANUMERIC].contains(pattern))
        .filter_map(|pattern| regex_syntax::parse(pattern).ok())
        .collect()
}

/// Adds the affixes to the ASCII text `base`, which is padded or cut so that the result has `least`
/// to `most` characters. The affixes are never cut.
fn with_affixes(base: &str, affixes: Affixes, least: usize, most: usize) -> String {
    let Affixes { prefix, mut infix, suffix } = affixes;
    let mut middle = base.strip_prefix(&prefix).unwrap_or(base);
    // The suffix `@example.org` or `.org` replaces the corresponding end of an address.
    if let Some(separator) = suffix.chars().next().filter(char::is_ascii_punctuation) {
        middle = middle.rsplit_once(separator).map_or(middle, |(start, _)| start);
    }

    // The infix isn't needed if the middle has it, and won't be cut.
    let outer_length = prefix.chars().count() + suffix.chars().count();
    if middle.contains(&infix) && outer_length + middle.chars().count() <= most {
        infix.clear();
    }

    let fixed = outer_length + infix.chars().count();
    let length = middle.len().clamp(least.saturating_sub(fixed), most.saturating_sub(fixed));
    // The width pads the middle with `x`, and the precision cuts it.
    format!("{prefix}{middle:x<length$.length$}{infix}{suffix}")
}

pub(super) fn is_alphanumeric(schema: &Schema<'_>) -> bool {
    schema.all("pattern").any(|pattern| pattern == ALPHANUMERIC)
}

/// Generates ASCII text for the schema's format. Without a known format, the property name selects
/// the kind of text.
fn base(schema: &Schema<'_>, name: &str, random: &mut Random) -> String {
    let format = schema.text("format").or_else(|| schema.get("contentEncoding").map(|_| "byte"));
    if let Some(format) = format
        && let Some(formatted) = text::of_format(format, random)
    {
        return formatted;
    }
    // The text for a name may have spaces or punctuation.
    if let Some(named) = text::of_name(name, random)
        && !is_alphanumeric(schema)
    {
        return named;
    }
    text::word(random).to_owned()
}

/// Finds a match of `least` to `most` characters, preferably with a few repetitions.
fn whole_match(expression: &Hir, least: usize, most: usize, random: &mut Random) -> Option<String> {
    // Try 4 optional repetitions, then fewer, and then more, until they could fill `least` alone.
    let extras = (0..=4).rev().chain((5..).take(least));
    let mut texts = extras.filter_map(|extra| pattern::generate(expression, Some(extra), random));
    texts.find(|text| (least..=most).contains(&text.chars().count()))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn combined_constraints_hold() {
        for (constraints, expected) in [
            (json!({"pattern": "^[a-z]+$", "minLength": 30, "maxLength": 30}), "^[a-z]{30}$"),
            (json!({"pattern": "^[A-Z]*$", "maxLength": 2}), "^[A-Z]{2}$"),
            (json!({"pattern": "^id-", "minLength": 20}), "^id-.{17}$"),
            (json!({"pattern": "^é", "allOf": [{"pattern": "z$"}], "maxLength": 3}), "^é.z$"),
            (json!({"pattern": "^https://", "format": "uri"}), "^https://example.com/"),
            (json!({"pattern": "@a\\.org$", "format": "email"}), "^[a-z.]+@a.org$"),
            (json!({"pattern": ALPHANUMERIC}), "^[a-z]+$"),
            (json!({"maxLength": 0}), "^$"),
        ] {
            let mut schema = Schema::default();
            schema.add(&constraints, &[], &constraints);
            let text = text(&schema, "name", &mut Random::new(0));
            assert!(regex::Regex::new(expected).unwrap().is_match(&text), "{constraints}: {text}");
        }
    }
}
