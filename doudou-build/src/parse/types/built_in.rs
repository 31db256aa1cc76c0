//! The schemas of the types of other crates that need no `extern_type`.

use serde_json::{Value, json};

use crate::model::{ExternType, formats};

/// Returns the built-in schema of a well-known external type.
///
/// The schemas match the serde implementations of chrono 0.4, uuid 1, url 2, `rust_decimal` 1,
/// bigdecimal 0.4, time 0.3, jiff 1, semver 1, ulid 3 and `serde_json` 1.
pub(crate) fn known(name: &str) -> Option<ExternType> {
    const DATE: &str = "[0-9]{4}-[0-9]{2}-[0-9]{2}";
    const TIME: &str = "[0-9]{2}:[0-9]{2}:[0-9]{2}";
    const VERSION: &str = r"[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.-]+)?(\+[0-9A-Za-z.-]+)?";
    let text = |pattern: &str, example: &str| {
        Some(of_schema(
            &json!({"type": "string", "pattern": format!("^{pattern}$"), "example": example}),
        ))
    };
    let names = |all: &str| {
        Some(of_schema(&json!({"type": "string", "enum": all.split(' ').collect::<Vec<_>>()})))
    };
    match as_chrono(name).unwrap_or(name) {
        "bigdecimal::BigDecimal" => {
            text(r"[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([eE][+-]?[0-9]+)?", "12.50")
        }
        "doudou_rt::HttpDate" => text(
            &format!("[A-Za-z]{{3}}, [0-9]{{2}} [A-Za-z]{{3}} [0-9]{{4}} {TIME} GMT"),
            "Mon, 05 Jan 2026 09:00:00 GMT",
        ),
        "time::Date" => known("chrono::NaiveDate"),
        "time::Time" => text(&format!(r"{TIME}\.[0-9]+"), "09:00:00.0"),
        "time::PlainDateTime" | "time::PrimitiveDateTime" => {
            text(&format!(r"{DATE} {TIME}\.[0-9]+"), "2026-01-05 09:00:00.0")
        }
        "time::OffsetDateTime" => {
            text(&format!(r"{DATE} {TIME}\.[0-9]+ [+-]{TIME}"), "2026-01-05 09:00:00.0 +00:00:00")
        }
        "serde_json::Value" | "serde_json::value::Value" => Some(ExternType::any()),
        "serde_json::Number" | "serde_json::value::Number" => Some(ExternType::number()),
        "serde_json::Map" | "serde_json::map::Map" => Some(ExternType::object()),
        "std::net::IpAddr" => Some(of_schema(
            &json!({"type": "string", "anyOf": [{"format": "ipv4"}, {"format": "ipv6"}]}),
        )),
        "rust_decimal::Decimal" => Some(of_schema(&decimal())),
        "std::time::Duration" => Some(of_schema(&duration("secs", "nanos"))),
        "std::time::SystemTime" => {
            // The time must fit the platform's clock, so the largest numbers are no example.
            let mut schema = duration("secs_since_epoch", "nanos_since_epoch");
            schema["example"] = json!({"secs_since_epoch": 1_767_603_600, "nanos_since_epoch": 0});
            Some(of_schema(&schema))
        }
        "chrono::TimeDelta" => Some(of_schema(&json!({
            "type": "array",
            "description": "Seconds, and nanoseconds to add to them",
            "items": {"type": "integer", "format": "int64"},
            "minItems": 2,
            "maxItems": 2,
            "example": [90, 0]
        }))),
        "chrono::Month" => names(
            "January February March April May June July August September October November December",
        ),
        "chrono::Weekday" => names("Mon Tue Wed Thu Fri Sat Sun"),
        "std::net::SocketAddr" => text(".+:[0-9]+", "192.0.2.1:8080"),
        "std::path::PathBuf" => Some(ExternType::string()),
        "jiff::ZonedDateTime" => {
            text(&format!(r"{DATE}T{TIME}[^\[]+\[.+\]"), "2026-01-05T09:00:00+00:00[UTC]")
        }
        "jiff::Span" | "jiff::SignedDuration" => text("-?P[0-9.YMWDTHS]+", "PT1H30M"),
        "jiff::civil::ISOWeekDate" => text("[0-9]{4}-W[0-9]{2}-[1-7]", "2026-W02-1"),
        "semver::Version" => text(VERSION, "1.2.3"),
        "semver::VersionReq" => text(".+", "^1.2"),
        "ulid::Ulid" => Some(ExternType::string().with_pattern("^[0-7][0-9A-HJKMNP-TV-Z]{25}$")),
        name => {
            let name = name.replacen("chrono::naive::", "chrono::", 1);
            let (format, _) =
                formats::FORMAT_TYPES.iter().find(|format_type| format_type.1 == name)?;
            let pattern = formats::pattern(format);
            Some(ExternType { pattern, ..ExternType::string().with_format(*format) })
        }
    }
}

/// Returns the type of chrono that is written like a type of jiff.
fn as_chrono(name: &str) -> Option<&'static str> {
    match name {
        "jiff::Timestamp" => Some("chrono::DateTime"),
        "jiff::civil::DateTime" => Some("chrono::NaiveDateTime"),
        "jiff::civil::Date" => Some("chrono::NaiveDate"),
        "jiff::civil::Time" => Some("chrono::NaiveTime"),
        _ => None,
    }
}

/// Returns the name by which the emitters know the built-in type at a canonical path, unless that
/// is its `written` name. For example, chrono's `Duration` isn't that of std.
pub(super) fn name_of<'a>(path: &'a str, written: &'a str) -> &'a str {
    match as_chrono(path) {
        Some(twin) => twin.trim_start_matches("chrono::"),
        None if path == "chrono::TimeDelta" => "TimeDelta",
        None => written,
    }
}

fn of_schema(schema: &Value) -> ExternType {
    ExternType::schema(&schema.to_string())
}

/// The schema of `Decimal`. Crate features decide whether it is written as a string or a number;
/// both are accepted up to 96 bits.
fn decimal() -> Value {
    // `Decimal::MAX`, rounded towards zero.
    const MAX: f64 = 7.922_816_251_426_433e28;
    json!({
        "anyOf": [
            {"type": "string", "format": "decimal", "pattern": formats::pattern("decimal")},
            {"type": "number", "minimum": -MAX, "maximum": MAX}
        ]
    })
}

/// The schema of a `Duration` whose fields have these names.
fn duration(secs: &str, nanos: &str) -> Value {
    json!({
        "type": "object",
        "properties": {
            secs: {"type": "integer", "format": "uint64", "minimum": 0, "maximum": u64::MAX},
            nanos: {"type": "integer", "format": "uint32", "minimum": 0, "maximum": 999_999_999}
        },
        "required": [secs, nanos],
        "additionalProperties": false
    })
}
