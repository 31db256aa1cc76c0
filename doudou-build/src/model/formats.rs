//! String formats: their Rust types, their other names, and patterns for those that most tools don't
//! know. Such a tool would otherwise take any string for valid.

/// The formats that have a Rust type, with the path of that type.
pub const FORMAT_TYPES: [(&str, &str); 9] = [
    ("byte", "doudou_rt::Base64"),
    ("date", "chrono::NaiveDate"),
    ("date-time", "chrono::DateTime"),
    ("date-time-local", "chrono::NaiveDateTime"),
    ("ipv4", "std::net::Ipv4Addr"),
    ("ipv6", "std::net::Ipv6Addr"),
    ("time-local", "chrono::NaiveTime"),
    ("uri", "url::Url"),
    ("uuid", "uuid::Uuid"),
];

/// The names that other generators give to formats, with the usual names.
pub const FORMAT_ALIASES: [(&str, &str); 8] = [
    ("base64", "byte"),
    ("dateTime", "date-time"),
    ("datetime", "date-time"),
    ("guid", "uuid"),
    ("partial-date-time", "date-time-local"),
    ("partial-time", "time-local"),
    ("url", "uri"),
    ("uuid4", "uuid"),
];

/// The pattern of garde's `alphanumeric`.
pub(crate) const ALPHANUMERIC: &str = r"^[\p{L}\p{N}]*$";

/// The description of garde's `alphanumeric`.
pub(crate) const ALPHANUMERIC_TEXT: &str = "Must contain only letters and digits.";

const MINUTE: &str = "([01][0-9]|2[0-3]):[0-5][0-9]";
const SECOND: &str = r":([0-5][0-9]|60)(\.[0-9]+)?";

/// Every day but 29 February.
const DAY: &str =
    "(0[1-9]|1[0-2])-(0[1-9]|1[0-9]|2[0-8])|(0[13-9]|1[0-2])-(29|30)|(0[13578]|1[02])-31";
const LEAP_YEAR: &str = "[0-9]{2}(0[48]|[2468][048]|[13579][26])|([02468][048]|[13579][26])00";

/// The integer part of a `Decimal`, whose 96 bits end at about 7.92e28.
const DIGITS: &str = "[1-6]?[0-9]{1,28}|7[0-8][0-9]{27}|79[01][0-9]{26}|792[0-2][0-9]{25}";

/// Returns the pattern of a format, if it needs one.
pub(crate) fn pattern(format: &str) -> Option<String> {
    Some(match format {
        "time-local" => format!("^{MINUTE}({SECOND})?$"),
        "date-time-local" => format!("^([0-9]{{4}}-({DAY})|({LEAP_YEAR})-02-29)T{MINUTE}{SECOND}$"),
        "decimal" => format!(r"^[+-]?(({DIGITS})(\.[0-9]*)?|\.[0-9]+)$"),
        _ => return None,
    })
}
