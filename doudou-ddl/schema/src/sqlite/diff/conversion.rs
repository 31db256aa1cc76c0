//! Converts stored values when a column changes its type.

use super::write::{fits, literal, storage, zone};
use crate::declared::reading::is_parsed_text;
use crate::declared::{Column, Type};
use crate::mysql::model::ColumnType;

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
    let (value, lossy, malformed) = if from == Some(ty) {
        (old.to_owned(), "0".to_owned(), "0".to_owned())
    } else {
        let is_single = |ty: &ColumnType| matches!(ty, ColumnType::Float { double: false, .. });
        let read = if from.is_some_and(is_single) && !is_single(ty) && storage(ty) != "INTEGER" {
            &shortest(old)
        } else {
            old
        };
        let (value, lossy, malformed) = cast(read, ty);
        (value, lossy, format!("{malformed} OR {}", garbled(old, from, ty)))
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

/// Returns the new value, and the conditions under which the old one is cut or malformed.
fn cast(old: &str, ty: &ColumnType) -> (String, String, String) {
    let cast = format!("CAST({old} AS {})", storage(ty));
    // SQLite's comparison converts a text only if all of it is a number. A cast reads any prefix.
    let no_number = format!("CAST({old} AS NUMERIC) <> {old}");
    let differs = |value: &str| {
        let back = ["integer", "real", "text", "blob"]
            .map(|class| format!("WHEN '{class}' THEN CAST({value} AS {class})"));
        format!("CASE typeof({old}) {} END <> {old} COLLATE BINARY", back.join(" "))
    };
    // The way back would limit 2^63 to the largest integer.
    let rounds = |float: &str| {
        format!(
            "{} OR typeof({old}) = 'integer' AND abs({float}) >= 9223372036854775808.0",
            differs(float)
        )
    };
    let pad = |fraction: &str, digits: u8| match digits {
        0 => String::new(),
        _ => {
            format!(" || '.' || substr({fraction} || '{}', 1, {digits})", "0".repeat(digits.into()))
        }
    };
    let cut = |fraction: &str, digits: u8| format!("length(rtrim({fraction}, '0')) > {digits}");
    // SQLite prints and parses such a float with an error in its last digit, so it can't compare.
    let is_extreme = |class: &str| {
        let size = format!("abs(CAST({old} AS REAL))");
        format!("typeof({old}) = '{class}' AND {size} <> 0 AND {size} NOT BETWEEN 1e-80 AND 1e100")
    };
    // A cast writes 15 digits of a float, which may need 17.
    let text = format!(
        "iif(typeof({old}) = 'real' AND CAST({cast} AS REAL) <> {old}, printf('%!.17g', {old}), {cast})"
    );
    match ty {
        ColumnType::Binary(16) => {
            let value = format!("iif({}, unhex({}), {cast})", is_uuid(old), uuid_digits(old));
            let malformed =
                format!("NOT {} AND (typeof({old}) = 'text' OR length({old}) > 16)", is_uuid(old));
            (value, "0".to_owned(), malformed)
        }
        ColumnType::Char(length)
        | ColumnType::Varchar(length)
        | ColumnType::Binary(length)
        | ColumnType::Varbinary(length) => {
            let whole = if ty.has_charset() { &text } else { &cast };
            let too_long = format!("length({whole}) > {length}");
            // `substr` ends a text at its first NUL, so it is applied only where needed.
            let value = format!("iif({too_long}, substr({whole}, 1, {length}), {whole})");
            let lossy = format!("{} OR {}", differs(&value), is_extreme("real"));
            // The start of a number is another number.
            (value, lossy, format!("typeof({old}) IN ('integer', 'real') AND {too_long}"))
        }
        ColumnType::Text(_) | ColumnType::Json => {
            (text.clone(), format!("{} OR {}", differs(&text), is_extreme("real")), "0".to_owned())
        }
        ColumnType::Decimal { scale, .. } => {
            let point = format!("instr({cast} || '.', '.')");
            let whole = format!("substr({cast}, 1, {point} - 1)");
            let fraction = format!("substr({cast}, {point} + 1)");
            let digits = format!("ltrim({whole}, '-')");
            let value = format!("({whole}{})", pad(&fraction, *scale));
            (
                rounded(&value, &format!("substr({fraction}, {scale} + 1, 1)")),
                format!("{} OR {}", cut(&fraction, *scale), differs(&cast)),
                format!(
                    "{digits} = '' OR {digits} GLOB '0?*' OR {whole} GLOB '--*' \
                     OR {digits} || {fraction} GLOB '*[^0-9]*'"
                ),
            )
        }
        ColumnType::Date | ColumnType::DateTime(_) | ColumnType::Timestamp(_) => {
            let text = format!("replace(rtrim(replace({cast}, '+00:00', ''), 'Z'), ' ', 'T')");
            let seconds = format!("substr({text} || 'T00:00:00', 1, 19)");
            let fraction = format!("substr({text}, 21)");
            let malformed = format!(
                "{seconds} IS NOT strftime('%Y-%m-%dT%H:%M:%S', {seconds}) \
                 OR {seconds} GLOB '*T24*' \
                 OR substr({text}, 20, 1) NOT IN ('', '.') OR {fraction} GLOB '*[^0-9]*'"
            );
            if let ColumnType::DateTime(digits) | ColumnType::Timestamp(digits) = ty {
                let value = format!("({seconds}{} || '{}')", pad(&fraction, *digits), zone(ty));
                (value, cut(&fraction, *digits), malformed)
            } else {
                let lossy = format!("substr({text}, 11) GLOB '*[1-9]*'");
                (format!("substr({text}, 1, 10)"), lossy, malformed)
            }
        }
        ColumnType::Float { double: false, .. } => {
            let value = single(&cast);
            let lossy = rounds(&value);
            let range =
                format!("BETWEEN {:e} AND {:e}", f64::from(f32::MIN_POSITIVE), f64::from(f32::MAX));
            (value, lossy, format!("{no_number} OR {cast} <> 0 AND abs({cast}) NOT {range}"))
        }
        ColumnType::Float { .. } => {
            let overflows = format!("typeof({old}) = 'text' AND abs({cast}) > {:e}", f64::MAX);
            (
                cast.clone(),
                format!("{} OR {}", rounds(&cast), is_extreme("text")),
                format!("{no_number} OR {overflows}"),
            )
        }
        ColumnType::Time(digits) => {
            let value = format!("({cast} - {cast} % 1e{})", 6_u8.saturating_sub(*digits));
            let lossy = differs(&value);
            (value, lossy, "0".to_owned())
        }
        _ if *ty == ColumnType::BOOL => {
            let word = format!("lower({old}) IN ('t', 'true', 'f', 'false')");
            let value = format!("iif({word}, lower({old}) GLOB 't*', {cast})");
            (value, "0".to_owned(), format!("NOT {word} AND {cast} <> {old}"))
        }
        _ if storage(ty) == "INTEGER" => {
            // A cast stops at an exponent, and saturates at the ends of the range.
            let malformed = format!(
                "{no_number} OR typeof({old}) = 'text' AND {old} GLOB '*[eE]*' \
                 OR abs(CAST({old} AS REAL)) >= 9223372036854775808.0 AND {}",
                differs(&cast)
            );
            // As on the servers, half of a decimal is rounded away from zero, and of a float to even.
            let is_up = format!(
                "iif(typeof({old}) = 'real', \
                 abs({old} - {cast}) > 0.5 OR abs({old} - {cast}) = 0.5 AND {cast} % 2, \
                 {old} GLOB '*.[5-9]*')"
            );
            let value = format!("({cast} + iif({is_up}, sign(CAST({old} AS REAL)), 0))");
            (value, differs(&cast), malformed)
        }
        _ => (cast.clone(), differs(&cast), "0".to_owned()),
    }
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
