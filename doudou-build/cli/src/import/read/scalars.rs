//! The types and rules of strings, numbers and booleans.

use doudou_build::tooling::{FORMAT_ALIASES, FORMAT_TYPES};
use serde_json::Value;

use super::merged::Merged;
use super::{Reader, Site, pattern};
use crate::import::document::text;
use crate::import::model::{ANY, Base, Field, JACKSON, Kind, Place, STRING, Type};

/// Formats of JSON Schema that have neither a type nor a rule.
#[rustfmt::skip]
const UNCHECKED_FORMATS: &[&str] = &[
    "duration", "hostname", "idn-email", "idn-hostname", "iri", "iri-reference", "json-pointer",
    "regex", "time", "uri-reference", "uri-template", "relative-json-pointer", "base64url", "decimal",
];

/// Integer formats with their types and ranges.
const INTEGERS: &[(&str, &str, i128, i128)] = &[
    ("int64", "i64", i64::MIN as i128, i64::MAX as i128),
    ("uint64", "u64", 0, u64::MAX as i128),
    ("int32", "i32", i32::MIN as i128, i32::MAX as i128),
    ("uint32", "u32", 0, u32::MAX as i128),
    ("int16", "i16", i16::MIN as i128, i16::MAX as i128),
    ("uint16", "u16", 0, u16::MAX as i128),
    ("int8", "i8", i8::MIN as i128, i8::MAX as i128),
    ("uint8", "u8", 0, u8::MAX as i128),
];

impl Reader<'_> {
    pub(super) fn scalar(&mut self, merged: &Merged, site: &Site) -> Type {
        if let Some(format) = merged[JACKSON].as_str() {
            return self.jackson_type(merged, format, site);
        }
        match merged.kind() {
            "boolean" => Type::plain("bool"),
            "integer" => {
                let exceeds = |end: &str| {
                    merged[end].as_f64().is_some_and(|bound| bound.abs() > u64::MAX as f64)
                };
                if exceeds("minimum") || exceeds("maximum") {
                    self.note(site, "an integer has 64 bits, although its bounds allow more");
                }
                integer(merged)
            }
            "number" => float(merged, self.is_service() && merged["format"] == "float"),
            "string" => self.string(merged, site),
            "any" => {
                if merged.has("items") {
                    self.note(site, "any JSON value instead of `items` without a type");
                }
                Type::plain(ANY)
            }
            other => {
                self.note(site, format!("any JSON value instead of the type `{other}`"));
                Type::plain(ANY)
            }
        }
    }

    /// Returns the type of a value that a module of `doudou_rt::jackson` writes.
    fn jackson_type(&mut self, merged: &Merged, format: &str, site: &Site) -> Type {
        if ["Minimum", "Maximum"].iter().any(|end| !bounds(merged, end).is_empty()) {
            self.unchecked(site, "the bounds of a decimal, or of an integer in a string");
        }
        let name = match format {
            "decimal" => "rust_decimal::Decimal",
            "long_as_string" => "i64",
            "datetime" | "iso_utc" | "timestamp" => "chrono::NaiveDateTime",
            _ => return Type::plain(ANY),
        };
        Type { format: Some(format.to_owned()), ..Type::plain(name) }
    }

    fn string(&mut self, merged: &Merged, site: &Site) -> Type {
        let mut rules: Vec<_> = length(merged, "Length").into_iter().collect();
        if let Some(name) = formatted(merged) {
            if !rules.is_empty() || merged.has("pattern") {
                self.unchecked(site, "the length and the pattern of a formatted string");
            }
            return Type::plain(name);
        }
        if merged["contentEncoding"] == "base64" {
            self.unchecked(site, "`contentEncoding`");
        }
        let mut documented = Vec::new();
        match text(&merged["format"]) {
            "email" => rules.push("email".to_owned()),
            "uri" | "url" => rules.push("url".to_owned()),
            format if UNCHECKED_FORMATS.contains(&format) => {
                self.unchecked(site, &format!("the format `{format}`"));
                documented.push(format!("format = {format:?}"));
            }
            _ => {}
        }
        match merged["pattern"].as_str().filter(|_| self.is_service()).map(pattern::literal) {
            Some(Some(literal)) => rules.push(format!("pattern({literal})")),
            Some(None) => {
                self.unchecked(site, "a pattern that the `regex` crate doesn't support");
                documented.push(format!("pattern = {:?}", text(&merged["pattern"])));
            }
            None => {}
        }
        let ty = Type { rules, ..Type::plain(STRING) };
        if documented.is_empty() || !self.is_service() {
            return ty;
        }
        // A type of its own keeps these constraints in the service's document.
        let (id, _) = self.declare(format!("{} {ty:?} {documented:?}", site.last), site);
        documented.insert(0, "type = \"string\"".to_owned());
        let field = Field { schema: documented, ..Field::new("", Place::Json, ty) };
        self.api.types[id].set_fields(Kind::Newtype, vec![field]);
        Base::Named(id).into()
    }
}

fn float(merged: &Merged, is_single: bool) -> Type {
    let (name, limit) = if is_single { ("f32", 3.4e38) } else { ("f64", f64::MAX) };
    let ends = [("Minimum", 1.0), ("Maximum", -1.0)].map(|(end, sign)| {
        // garde's ranges are inclusive, so an exclusive bound becomes the next float.
        let inclusive =
            |(bound, exclusive): (&Value, bool)| match bound.as_f64().unwrap_or_default() * sign {
                bound if !exclusive => bound,
                bound if name == "f32" => (bound as f32).next_up().into(),
                bound => bound.next_up(),
            };
        let tightest = bounds(merged, end).into_iter().map(inclusive).reduce(f64::max);
        tightest.map(|bound| bound * sign).filter(|bound| bound.abs() < limit)
    });
    Type { rules: rule("range(", ends).into_iter().collect(), ..Type::plain(name) }
}

/// Returns the type of a string whose format has one.
pub(super) fn formatted(merged: &Merged) -> Option<&'static str> {
    // Without a pattern, `contentEncoding` doesn't validate: some APIs put it on `data:` URLs.
    let format = if merged["contentEncoding"] == "base64" && merged.has("pattern") {
        "byte"
    } else {
        text(&merged["format"])
    };
    let bare = |format: &str| format.replace(['-', '_'], "").to_lowercase();
    let find = |table: &[(&str, &'static str)], name: &str| {
        table.iter().find(|entry| bare(entry.0) == name).map(|entry| entry.1)
    };
    let name = bare(format);
    let name = find(&FORMAT_ALIASES, &name).map_or(name, bare);
    match &*name {
        "datetime" => Some("chrono::DateTime<chrono::FixedOffset>"),
        "ip" => Some("std::net::IpAddr"),
        // `Url` would rewrite the text.
        "uri" => None,
        _ => find(&FORMAT_TYPES, &name),
    }
}

/// Lists the bounds at one end, `Minimum` or `Maximum`, and whether each is exclusive.
fn bounds<'a>(merged: &'a Merged, end: &str) -> Vec<(&'a Value, bool)> {
    // `exclusiveMinimum` is a flag in OpenAPI 3.0 and a number in 3.1.
    let exclusive = &merged[&format!("exclusive{end}")];
    let both = [(&merged[&end.to_lowercase()], *exclusive == true), (exclusive, true)];
    both.into_iter().filter(|(bound, _)| bound.is_number()).collect()
}

fn integer(merged: &Merged) -> Type {
    // With `sign` -1, an upper bound is handled as the lower bound of the negated number.
    let tightest = |end, sign: i8| {
        let inclusive = |(bound, exclusive): (&Value, bool)| {
            let float = bound.as_f64().unwrap_or_default().clamp(-1e30, 1e30) * f64::from(sign);
            let exact =
                bound.as_number().and_then(|number| Some(number.as_i128()? * i128::from(sign)));
            exact.unwrap_or(float.ceil() as i128) + i128::from(exclusive && float.fract() == 0.0)
        };
        bounds(merged, end).into_iter().map(inclusive).max().map(|bound| bound * i128::from(sign))
    };
    let min = tightest("Minimum", 1);
    let max = tightest("Maximum", -1);
    let format = if merged["x-go-type"] == "uint64" { "uint64" } else { text(&merged["format"]) };
    let format = format.replace('-', "");
    let by_range = INTEGERS.iter().find(|integer| (Some(integer.2), Some(integer.3)) == (min, max));
    let found = by_range.or_else(|| INTEGERS.iter().find(|integer| integer.0 == format));
    let (_, name, least, most) = *found.unwrap_or(&INTEGERS[usize::from(min >= Some(0))]);
    let min = min.filter(|min| (least + 1..=most).contains(min));
    let max = max.filter(|max| (least..most).contains(max));
    Type { rules: rule("range(", [min, max]).into_iter().collect(), ..Type::plain(name) }
}

/// Returns the rule for the keywords that end in `Length`, `Items` or `Properties`.
pub(super) fn length(merged: &Merged, counted: &str) -> Option<String> {
    let [min, max] =
        ["min", "max"].map(|end| Some(merged[&format!("{end}{counted}")].as_f64()? as u64));
    let start = if counted == "Length" { "length(chars, " } else { "length(" };
    rule(start, [min.filter(|min| *min > 0), max])
}

fn rule(start: &str, ends: [Option<impl std::fmt::Debug>; 2]) -> Option<String> {
    let ends = ["min", "max"].into_iter().zip(ends);
    let ends: Vec<_> =
        ends.filter_map(|(name, end)| Some(format!("{name} = {:?}", end?))).collect();
    (!ends.is_empty()).then(|| format!("{start}{})", ends.join(", ")))
}
