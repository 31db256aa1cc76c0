//! The types and rules of strings, numbers and booleans.

use doudou_build::tooling::{FORMAT_ALIASES, FORMAT_TYPES};
use serde_json::{Number, Value};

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

/// Integer formats with their types and ranges. The first two are the defaults.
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

/// An end of a range of numbers.
#[derive(Clone, Copy)]
enum End {
    Minimum,
    Maximum,
}

impl End {
    /// Returns the factor that turns a bound into a lower bound: a maximum is the minimum of the
    /// negated number. The tightest of several bounds is then the greatest.
    fn sign(self) -> i8 {
        match self {
            Self::Minimum => 1,
            Self::Maximum => -1,
        }
    }
}

struct Bound<'a> {
    value: &'a Value,
    is_exclusive: bool,
}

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
        if !bounds(merged, End::Minimum).is_empty() || !bounds(merged, End::Maximum).is_empty() {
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

        // The constraints that no rule checks.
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
        if self.is_service()
            && let Some(written) = merged["pattern"].as_str()
        {
            if let Some(literal) = pattern::literal(written) {
                rules.push(format!("pattern({literal})"));
            } else {
                self.unchecked(site, "a pattern that the `regex` crate doesn't support");
                documented.push(format!("pattern = {written:?}"));
            }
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
    let name = if is_single { "f32" } else { "f64" };
    let min = float_bound(merged, End::Minimum, is_single);
    let max = float_bound(merged, End::Maximum, is_single);
    Type { rules: rule("range(", min, max).into_iter().collect(), ..Type::plain(name) }
}

/// Returns the tightest inclusive bound of a float at one end, if it is within the type's range.
fn float_bound(merged: &Merged, end: End, is_single: bool) -> Option<f64> {
    let sign = f64::from(end.sign());
    let mut lower_bounds = Vec::new();
    for bound in bounds(merged, end) {
        let mut lower = bound.value.as_f64().unwrap_or_default() * sign;
        // garde's ranges are inclusive, so an exclusive bound becomes the next float.
        if bound.is_exclusive {
            lower = if is_single { f64::from((lower as f32).next_up()) } else { lower.next_up() };
        }
        lower_bounds.push(lower);
    }
    let tightest = lower_bounds.into_iter().reduce(f64::max)? * sign;
    let limit = if is_single { 3.4e38 } else { f64::MAX };
    if tightest.abs() < limit { Some(tightest) } else { None }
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

/// Lists the bounds of a number at one end.
fn bounds(merged: &Merged, end: End) -> Vec<Bound<'_>> {
    let (plain, exclusive) = match end {
        End::Minimum => (&merged["minimum"], &merged["exclusiveMinimum"]),
        End::Maximum => (&merged["maximum"], &merged["exclusiveMaximum"]),
    };
    // `exclusiveMinimum` is a flag in OpenAPI 3.0 and a number in 3.1.
    let mut bounds = Vec::new();
    if plain.is_number() {
        bounds.push(Bound { value: plain, is_exclusive: *exclusive == true });
    }
    if exclusive.is_number() {
        bounds.push(Bound { value: exclusive, is_exclusive: true });
    }
    bounds
}

/// Returns the integer type with exactly the schema's range, or else its format, or else 64 bits.
fn integer(merged: &Merged) -> Type {
    let min = integer_bound(merged, End::Minimum);
    let max = integer_bound(merged, End::Maximum);
    let format = if merged["x-go-type"] == "uint64" { "uint64" } else { text(&merged["format"]) };
    let format = format.replace('-', "");

    let by_range =
        INTEGERS.iter().find(|(.., least, most)| min == Some(*least) && max == Some(*most));
    let by_format = INTEGERS.iter().find(|(known, ..)| *known == format);
    let is_unsigned = min.is_some_and(|min| min >= 0);
    let default = if is_unsigned { &INTEGERS[1] } else { &INTEGERS[0] };
    let (_, name, least, most) = *by_range.or(by_format).unwrap_or(default);

    // Only a bound that is in the type's range and narrows it gets a rule.
    let min = min.filter(|min| (least + 1..=most).contains(min));
    let max = max.filter(|max| (least..most).contains(max));
    Type { rules: rule("range(", min, max).into_iter().collect(), ..Type::plain(name) }
}

/// Returns the tightest inclusive bound of an integer at one end.
fn integer_bound(merged: &Merged, end: End) -> Option<i128> {
    let sign = end.sign();
    let mut lower_bounds = Vec::new();
    for bound in bounds(merged, end) {
        let float = bound.value.as_f64().unwrap_or_default().clamp(-1e30, 1e30) * f64::from(sign);
        let mut lower = match bound.value.as_number().and_then(Number::as_i128) {
            Some(exact) => exact * i128::from(sign),
            None => float.ceil() as i128,
        };
        // A bound with a fraction was excluded by rounding it up.
        if bound.is_exclusive && float.fract() == 0.0 {
            lower += 1;
        }
        lower_bounds.push(lower);
    }
    let tightest = lower_bounds.into_iter().max()?;
    Some(tightest * i128::from(sign))
}

/// Returns the rule for the keywords that end in `Length`, `Items` or `Properties`.
pub(super) fn length(merged: &Merged, counted: &str) -> Option<String> {
    let limit = |end: &str| merged[&format!("{end}{counted}")].as_f64().map(|count| count as u64);
    let start = if counted == "Length" { "length(chars, " } else { "length(" };
    rule(start, limit("min").filter(|min| *min > 0), limit("max"))
}

/// Completes a garde rule such as `range(` with its limits. Returns `None` if it has none.
fn rule<T: std::fmt::Debug>(start: &str, min: Option<T>, max: Option<T>) -> Option<String> {
    match (min, max) {
        (Some(min), Some(max)) => Some(format!("{start}min = {min:?}, max = {max:?})")),
        (Some(min), None) => Some(format!("{start}min = {min:?})")),
        (None, Some(max)) => Some(format!("{start}max = {max:?})")),
        (None, None) => None,
    }
}
