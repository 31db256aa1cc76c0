//! Converts stored values when a column changes its type.

use super::write::{fits, literal, storage, zone};
use crate::model::ColumnType;

/// SQL expressions over a row of the old table.
pub(super) struct Conversion {
    /// The new value.
    pub(super) value: String,
    /// The condition under which the conversion loses data.
    pub(super) lossy: String,
    /// The condition under which the old value can't be converted.
    pub(super) invalid: String,
}

/// Converts the quoted column `old`, which may hold values of any storage class.
///
/// `from` is its declared type, if the table records one.
pub(super) fn convert(old: &str, from: Option<&ColumnType>, ty: &ColumnType) -> Conversion {
    let cast = format!("CAST({old} AS {})", storage(ty));
    let differs = |value: &str| {
        let back = ["integer", "real", "text", "blob"]
            .map(|class| format!("WHEN '{class}' THEN CAST({value} AS {class})"));
        format!("CASE typeof({old}) {} END <> {old} COLLATE BINARY", back.join(" "))
    };
    let pad = |fraction: &str, digits: u8| match digits {
        0 => String::new(),
        _ => {
            format!(" || '.' || substr({fraction} || '{}', 1, {digits})", "0".repeat(digits.into()))
        }
    };
    let cut = |fraction: &str, digits: u8| format!("length(rtrim({fraction}, '0')) > {digits}");
    let (value, lossy, malformed) = match ty {
        ColumnType::Char(length)
        | ColumnType::Varchar(length)
        | ColumnType::Binary(length)
        | ColumnType::Varbinary(length) => {
            // `substr` ends a text at its first NUL, so it is applied only where needed.
            let value =
                format!("iif(length({cast}) > {length}, substr({cast}, 1, {length}), {cast})");
            let lossy = differs(&value);
            (value, lossy, "0".to_owned())
        }
        ColumnType::Decimal { scale, .. } => {
            let point = format!("instr({cast} || '.', '.')");
            let whole = format!("substr({cast}, 1, {point} - 1)");
            let fraction = format!("substr({cast}, {point} + 1)");
            let digits = format!("ltrim({whole}, '-')");
            let value = format!("({whole}{})", pad(&fraction, *scale));
            (
                format!("iif({value} GLOB '*[1-9]*', {value}, ltrim({value}, '-'))"),
                format!("{} OR {}", cut(&fraction, *scale), differs(&cast)),
                format!(
                    "{digits} = '' OR {digits} GLOB '0?*' OR {digits} || {fraction} GLOB '*[^0-9]*'"
                ),
            )
        }
        ColumnType::Date | ColumnType::DateTime(_) | ColumnType::Timestamp(_) => {
            let text = format!("replace(rtrim(replace({cast}, '+00:00', ''), 'Z'), ' ', 'T')");
            let seconds = format!("substr({text} || 'T00:00:00', 1, 19)");
            let fraction = format!("substr({text}, 21)");
            let malformed = format!(
                "{seconds} IS NOT strftime('%Y-%m-%dT%H:%M:%S', {seconds}) \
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
            // Veltkamp's splitting rounds to the 24 bits of an `f32`.
            let scaled = format!("{cast} * 536870913.0");
            let value = format!("({scaled} - ({scaled} - {cast}))");
            let lossy = differs(&value);
            (value, lossy, format!("abs({cast}) > {:e}", f32::MAX))
        }
        ColumnType::Time(digits) => {
            let value = format!("({cast} - {cast} % 1e{})", 6_u8.saturating_sub(*digits));
            let lossy = differs(&value);
            (value, lossy, "0".to_owned())
        }
        _ => (cast.clone(), differs(&cast), "0".to_owned()),
    };
    // A cast would keep the bits of these values, but change their meaning.
    let is_time = |ty: &ColumnType| matches!(ty, ColumnType::Time(_));
    let garbled = match ty {
        _ if from.is_some_and(is_time) != is_time(ty) => format!("{old} NOT NULL"),
        ColumnType::Binary(length) => {
            format!("typeof({old}) <> 'blob' AND length({cast}) <> {length}")
        }
        _ if storage(ty) == "BLOB" => "0".to_owned(),
        _ => format!("typeof({old}) = 'blob'"),
    };
    let fits = fits(ty, &value).unwrap_or_else(|| "1".to_owned());
    Conversion { value, lossy, invalid: format!("{garbled} OR {malformed} OR NOT ({fits})") }
}

/// Returns the value that existing rows get in a new `NOT NULL` column without a default.
pub(super) fn zero(ty: &ColumnType) -> String {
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
