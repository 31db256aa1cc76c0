//! Converts stored values when a column changes its type.

use super::write::{fits, literal, storage, zone};
use crate::declared::reading::is_parsed_text;
use crate::declared::{Column, Type};
use crate::mysql::model::ColumnType;

/// The SQL condition that holds for no row.
const NEVER: &str = "0";

/// SQL expressions over a row of the old table.
pub(super) struct Conversion {
    /// The new value.
    pub(crate) value: String,
    /// The condition under which the conversion loses data.
    pub(super) lossy: String,
    /// The condition under which the old value can't be converted.
    pub(crate) invalid: String,
}

impl Conversion {
    /// Also rejects the values that the column holds, but that its field can't read.
    pub(super) fn limit_to(&mut self, field: &Column) {
        let value = &self.value;
        let unreadable = match field.ty {
            Type::Uuid if is_parsed_text(field) => format!("NOT {}", is_uuid(value)),
            Type::Uuid => format!("length({value}) <> 16"),
            Type::List(_) => {
                format!("iif(json_valid({value}), json_type({value}) <> 'array', {value} NOT NULL)")
            }
            Type::Time if !is_parsed_text(field) => {
                format!("{value} NOT BETWEEN 0 AND 86399999999")
            }
            _ if is_parsed_text(field) => self.lossy.clone(),
            _ => return,
        };
        self.invalid += &format!(" OR {unreadable}");
    }
}

/// Converts the quoted column `old`, which may hold values of any storage class.
///
/// `from` is its declared type, if the table records one.
pub(crate) fn convert(old: &str, from: Option<&ColumnType>, ty: &ColumnType) -> Conversion {
    let Cast { value, lossy, malformed } = if from == Some(ty) {
        Cast { value: old.to_owned(), lossy: NEVER.to_owned(), malformed: NEVER.to_owned() }
    } else {
        let is_single = |ty: &ColumnType| matches!(ty, ColumnType::Float { double: false, .. });
        // An `f32` is converted with the digits that it shows, except to an integer.
        let read = if from.is_some_and(is_single) && !is_single(ty) && storage(ty) != "INTEGER" {
            &shortest(old)
        } else {
            old
        };
        let mut converted = cast(read, ty);
        converted.malformed += &format!(" OR {}", garbled(old, from, ty));
        converted
    };
    let fits = fits(ty, &value).unwrap_or_else(|| "1".to_owned());
    Conversion { value, lossy, invalid: format!("{malformed} OR NOT ({fits})") }
}

/// Rounds a float to the 24 bits of an `f32`, by Veltkamp's splitting.
fn single(float: &str) -> String {
    let scaled = format!("{float} * 536870913.0");
    format!("({scaled} - ({scaled} - {float}))")
}

/// Returns the number that an `f32` shows: 19.99, not 19.989999771118164.
fn shortest(old: &str) -> String {
    let short = format!(
        "SELECT CAST(printf('%.*e', doudou_digits, {old}) AS REAL) AS doudou_short \
         FROM (SELECT column1 AS doudou_digits FROM (VALUES (5), (6), (7), (8)))"
    );
    format!(
        "coalesce((SELECT doudou_short FROM ({short}) WHERE {} = {old}), {old})",
        single("doudou_short")
    )
}

/// Rounds a decimal half away from zero. `cut` is its text up to the scale, and `next` the digit after.
///
/// It works on the text, because a decimal may have more digits than SQLite's numbers.
fn rounded(cut: &str, next: &str) -> String {
    // The carry turns the trailing nines into zeros, and raises the digit before them, if any.
    let head = "rtrim(doudou_cut, '9.')";
    let raised = format!(
        "iif({head} IN ('', '-'), {head} || 1, \
         substr({head}, 1, length({head}) - 1) || (substr({head}, -1) + 1)) \
         || replace(substr(doudou_cut, length({head}) + 1), '9', '0')"
    );
    format!(
        "(SELECT CASE WHEN {next} >= '5' THEN {raised} WHEN doudou_cut GLOB '*[1-9]*' THEN doudou_cut \
         ELSE ltrim(doudou_cut, '-') END FROM (SELECT {cut} AS doudou_cut))"
    )
}

/// The SQL that brings a value into the stored form of a type, before the type's check is applied.
struct Cast {
    /// The new value.
    value: String,
    /// The condition under which the old value is cut or rounded.
    lossy: String,
    /// The condition under which the old value has no counterpart in the type.
    malformed: String,
}

/// Converts the expression `old`, whatever its storage class, to a type.
fn cast(old: &str, ty: &ColumnType) -> Cast {
    let cast = format!("CAST({old} AS {})", storage(ty));
    match ty {
        ColumnType::Binary(16) => Cast {
            value: format!("iif({}, unhex({}), {cast})", is_uuid(old), uuid_digits(old)),
            lossy: NEVER.to_owned(),
            malformed: format!(
                "NOT {} AND (typeof({old}) = 'text' OR length({old}) > 16)",
                is_uuid(old)
            ),
        },
        ColumnType::Char(length)
        | ColumnType::Varchar(length)
        | ColumnType::Binary(length)
        | ColumnType::Varbinary(length) => {
            let whole = if ty.has_charset() { exact_text(old, &cast) } else { cast };
            to_limited_length(old, &whole, *length)
        }
        ColumnType::Text(_) | ColumnType::Json => {
            let value = exact_text(old, &cast);
            let lossy = format!("{} OR {}", differs(old, &value), is_extreme(old, "real"));
            Cast { value, lossy, malformed: NEVER.to_owned() }
        }
        ColumnType::Decimal { scale, .. } => to_decimal(old, &cast, *scale),
        ColumnType::Date | ColumnType::DateTime(_) | ColumnType::Timestamp(_) => {
            to_date_or_time(&cast, ty)
        }
        ColumnType::Float { double: false, .. } => {
            let value = single(&cast);
            let lossy = float_differs(old, &value);
            let range =
                format!("BETWEEN {:e} AND {:e}", f64::from(f32::MIN_POSITIVE), f64::from(f32::MAX));
            let malformed =
                format!("{} OR {cast} <> 0 AND abs({cast}) NOT {range}", is_no_number(old));
            Cast { value, lossy, malformed }
        }
        ColumnType::Float { .. } => {
            let overflows = format!("typeof({old}) = 'text' AND abs({cast}) > {:e}", f64::MAX);
            let lossy = format!("{} OR {}", float_differs(old, &cast), is_extreme(old, "text"));
            Cast { value: cast, lossy, malformed: format!("{} OR {overflows}", is_no_number(old)) }
        }
        ColumnType::Time(digits) => {
            // A time is stored in microseconds.
            let value = format!("({cast} - {cast} % 1e{})", 6_u8.saturating_sub(*digits));
            let lossy = differs(old, &value);
            Cast { value, lossy, malformed: NEVER.to_owned() }
        }
        _ if *ty == ColumnType::BOOL => {
            let is_word = format!("lower({old}) IN ('t', 'true', 'f', 'false')");
            Cast {
                value: format!("iif({is_word}, lower({old}) GLOB 't*', {cast})"),
                lossy: NEVER.to_owned(),
                malformed: format!("NOT {is_word} AND {cast} <> {old}"),
            }
        }
        _ if storage(ty) == "INTEGER" => to_integer(old, &cast),
        _ => {
            let lossy = differs(old, &cast);
            Cast { value: cast, lossy, malformed: NEVER.to_owned() }
        }
    }
}

/// Cuts `whole`, which is `old` as a text or as bytes, to a length.
fn to_limited_length(old: &str, whole: &str, length: u32) -> Cast {
    let too_long = format!("length({whole}) > {length}");
    // `substr` ends a text at its first NUL, so it is applied only where needed.
    let value = format!("iif({too_long}, substr({whole}, 1, {length}), {whole})");
    let lossy = format!("{} OR {}", differs(old, &value), is_extreme(old, "real"));
    // The first digits of a number are another number, so a number must not be cut.
    let malformed = format!("typeof({old}) IN ('integer', 'real') AND {too_long}");
    Cast { value, lossy, malformed }
}

/// Converts to a decimal with `scale` fractional digits. `cast` is `old` as a text.
fn to_decimal(old: &str, cast: &str, scale: u8) -> Cast {
    let point = format!("instr({cast} || '.', '.')");
    let whole = format!("substr({cast}, 1, {point} - 1)");
    let fraction = format!("substr({cast}, {point} + 1)");
    let digits = format!("ltrim({whole}, '-')");
    let truncated = format!("({whole}{})", append_fraction(&fraction, scale));
    Cast {
        value: rounded(&truncated, &format!("substr({fraction}, {scale} + 1, 1)")),
        lossy: format!("{} OR {}", has_more_digits(&fraction, scale), differs(old, cast)),
        malformed: format!(
            "{digits} = '' OR {digits} GLOB '0?*' OR {whole} GLOB '--*' \
             OR {digits} || {fraction} GLOB '*[^0-9]*'"
        ),
    }
}

/// Converts the text `cast` to a date, a `datetime` or a `timestamp`.
fn to_date_or_time(cast: &str, ty: &ColumnType) -> Cast {
    // The text in the form `2000-01-01T00:00:00.5`. An offset other than UTC stays, and is malformed.
    let text = format!("replace(rtrim(replace({cast}, '+00:00', ''), 'Z'), ' ', 'T')");
    let seconds = format!("substr({text} || 'T00:00:00', 1, 19)");
    let fraction = format!("substr({text}, 21)");
    let malformed = format!(
        "{seconds} IS NOT strftime('%Y-%m-%dT%H:%M:%S', {seconds}) \
         OR {seconds} GLOB '*T24*' \
         OR substr({text}, 20, 1) NOT IN ('', '.') OR {fraction} GLOB '*[^0-9]*'"
    );

    if let ColumnType::DateTime(digits) | ColumnType::Timestamp(digits) = ty {
        let value = format!("({seconds}{} || '{}')", append_fraction(&fraction, *digits), zone(ty));
        Cast { value, lossy: has_more_digits(&fraction, *digits), malformed }
    } else {
        // A date loses any time but midnight.
        let lossy = format!("substr({text}, 11) GLOB '*[1-9]*'");
        Cast { value: format!("substr({text}, 1, 10)"), lossy, malformed }
    }
}

/// Rounds to an integer. `cast` is `old` without its fraction.
fn to_integer(old: &str, cast: &str) -> Cast {
    let lossy = differs(old, cast);
    // A cast stops at an exponent, and saturates at the ends of the range.
    let malformed = format!(
        "{} OR typeof({old}) = 'text' AND {old} GLOB '*[eE]*' \
         OR abs(CAST({old} AS REAL)) >= 9223372036854775808.0 AND {lossy}",
        is_no_number(old)
    );
    // As on the servers, half of a decimal is rounded away from zero, and of a float to even.
    let is_up = format!(
        "iif(typeof({old}) = 'real', \
         abs({old} - {cast}) > 0.5 OR abs({old} - {cast}) = 0.5 AND {cast} % 2, \
         {old} GLOB '*.[5-9]*')"
    );
    let value = format!("({cast} + iif({is_up}, sign(CAST({old} AS REAL)), 0))");
    Cast { value, lossy, malformed }
}

/// Returns `old` as a text. Its plain `cast` writes 15 digits of a float, which may need 17.
fn exact_text(old: &str, cast: &str) -> String {
    format!(
        "iif(typeof({old}) = 'real' AND CAST({cast} AS REAL) <> {old}, printf('%!.17g', {old}), {cast})"
    )
}

/// Returns the SQL that appends a point and exactly `digits` digits of `fraction` to a text.
fn append_fraction(fraction: &str, digits: u8) -> String {
    if digits == 0 {
        return String::new();
    }
    format!(" || '.' || substr({fraction} || '{}', 1, {digits})", "0".repeat(digits.into()))
}

/// Returns the condition under which `fraction` has more than `digits` significant digits.
fn has_more_digits(fraction: &str, digits: u8) -> String {
    format!("length(rtrim({fraction}, '0')) > {digits}")
}

/// Returns the condition under which a value is no number.
fn is_no_number(old: &str) -> String {
    // SQLite's comparison converts a text only if all of it is a number. A cast reads any prefix.
    format!("CAST({old} AS NUMERIC) <> {old}")
}

/// Returns the condition under which `value`, cast back to the storage class of `old`, isn't `old`.
fn differs(old: &str, value: &str) -> String {
    let back = ["integer", "real", "text", "blob"]
        .map(|class| format!("WHEN '{class}' THEN CAST({value} AS {class})"));
    format!("CASE typeof({old}) {} END <> {old} COLLATE BINARY", back.join(" "))
}

/// Like [`differs`], for a float. The cast back would limit 2^63 to the largest integer, and so hide
/// that this integer was rounded.
fn float_differs(old: &str, float: &str) -> String {
    format!(
        "{} OR typeof({old}) = 'integer' AND abs({float}) >= 9223372036854775808.0",
        differs(old, float)
    )
}

/// Returns the condition under which a value of a storage class is a very small or very large number.
/// SQLite prints and parses such a float with an error in its last digit, so [`differs`] can't tell
/// whether it is kept.
fn is_extreme(old: &str, class: &str) -> String {
    let size = format!("abs(CAST({old} AS REAL))");
    format!("typeof({old}) = '{class}' AND {size} <> 0 AND {size} NOT BETWEEN 1e-80 AND 1e100")
}

/// Returns the condition under which a cast would succeed, but change the meaning of the value.
fn garbled(old: &str, from: Option<&ColumnType>, ty: &ColumnType) -> String {
    use ColumnType::*;
    let is_time = |ty: &ColumnType| matches!(ty, Time(_));
    let blob = format!("typeof({old}) = 'blob'");
    let any = format!("{old} NOT NULL");
    match (from, ty) {
        _ if from.is_some_and(is_time) != is_time(ty) => any,
        // The number of a variant is unrelated to its name.
        (Some(Enum(_) | Set(_)), Integer { .. }) if *ty != ColumnType::BOOL => any,
        (_, Binary(16)) => format!("typeof({old}) IN ('integer', 'real')"),
        (_, Binary(length)) => format!(
            "NOT {blob} AND ({} OR length(CAST({old} AS BLOB)) <> {length})",
            is_not_bytes(old)
        ),
        // Only free text keeps a meaning when it is cut.
        (Some(from), Char(length) | Varchar(length))
            if !matches!(from, Char(_) | Varchar(_) | Text(_)) =>
        {
            format!("{blob} OR length({old}) > {length}")
        }
        // The field may be a `Uuid`, which is stored as 16 bytes, or hold the bytes of the text.
        (_, Varbinary(_) | Blob(_)) => {
            format!("NOT {blob} AND ({} OR {})", is_not_bytes(old), is_uuid(old))
        }
        _ if ty.has_charset() => blob,
        // SQLite's text functions would ignore all that follows a NUL.
        _ => format!("{blob} OR instr({old}, char(0))"),
    }
}

/// Returns the condition under which a value that is no blob has no UTF-8 bytes to cast.
fn is_not_bytes(old: &str) -> String {
    format!("{old} NOT NULL AND (typeof({old}) <> 'text' OR CAST('a' AS BLOB) <> x'61')")
}

/// Returns the condition under which a value is the text of a UUID, with or without hyphens.
fn is_uuid(old: &str) -> String {
    let text = format!("CAST({old} AS TEXT)");
    let digits = uuid_digits(old);
    format!(
        "(length({digits}) = 32 AND {digits} NOT GLOB '*[^0-9a-fA-F]*' AND NOT instr({text}, char(0)) \
         AND ({text} = {digits} OR {text} GLOB '????????-????-????-????-????????????'))"
    )
}

fn uuid_digits(old: &str) -> String {
    format!("replace(CAST({old} AS TEXT), '-', '')")
}

/// Returns the value that existing rows get in a new `NOT NULL` column without a default.
pub(crate) fn zero(ty: &ColumnType) -> String {
    let text = match ty {
        ColumnType::Enum(members) => members.first().map_or("", String::as_str),
        ColumnType::Date | ColumnType::DateTime(_) | ColumnType::Timestamp(_) => "1970-01-01",
        ColumnType::Binary(length) => return format!("zeroblob({length})"),
        ColumnType::Json => "null",
        _ if matches!(storage(ty), "INTEGER" | "REAL") => "0",
        _ => "",
    };
    literal(ty, text)
}
