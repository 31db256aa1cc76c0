//! Predicts what a change of type or charset does to the values of a column.
//!
//! `fits` finds the changes that keep every value. For the others, `number`, `text` and `time`
//! write the server's conversion as SQL, so that a query can count its effects without making it. A
//! pair of types that none of them knows is refused for every value.
//!
//! A trial on a copy would need space, locks and rights. `tests/migrations/tests/conversions`
//! compares the SQL with the servers for every pair of types.
//!
//! Writers aren't kept out between the count and the change. So a narrower type needs
//! `--allow-data-loss` even if no row changes, unless strict mode rejects each value that it lacks.

mod fields;
mod fits;
mod number;
mod strings;
mod text;
mod time;

pub(super) use fields::reads_zero;
pub(super) use fits::rejects_losses;

use super::labels;
use super::pair::Pair;
use crate::mysql::model::{Column, ColumnType, Server};
use crate::mysql::sql::{identifier, string};
use crate::plan::Cause;
use crate::plan::wording::CHANGED;

/// The effect of a change on stored values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Effect {
    /// Every value stays as it is stored.
    Unchanged,
    /// Every value stays, and the table may have to be rebuilt.
    Fits,
    /// Every value has room, but some may be read differently or be rejected.
    Inexact,
    /// Some values have no room.
    Narrows,
    /// The server converts no value, so the column is dropped and added again.
    Replaces,
}

/// Returns the effect of a change, whatever the rows hold.
pub(super) fn effect(from: &Column, to: &Column, server: &Server) -> Effect {
    if fits::is_unchanged(from, to, server) {
        Effect::Unchanged
    } else if replaces(&from.ty, &to.ty) {
        Effect::Replaces
    } else if !fits::has_room(from, to, server) {
        Effect::Narrows
    } else if fits::is_exact(from, to, server) {
        Effect::Fits
    } else {
        Effect::Inexact
    }
}

/// Whether the server converts no value from the type `old` to `new`.
fn replaces(old: &ColumnType, new: &ColumnType) -> bool {
    use ColumnType as T;
    use Family::{Date, Exact, Float, Time};
    let is_vector = |ty: &T| matches!(ty, T::Other(name) if name.starts_with("vector"));
    match (old, new) {
        (T::Geometry(old), T::Geometry(new)) => old != "geometry" && new != "geometry",
        (T::Geometry(_), _) | (_, T::Geometry(_)) => true,
        _ if is_vector(old) || is_vector(new) => true,
        (T::Other(old), T::Other(new)) => old == "uuid" || new == "uuid",
        (T::Other(_), other) | (other, T::Other(_)) => {
            matches!(family(other), Exact | Float | Date | Time)
        }
        _ => false,
    }
}

/// Types whose values are converted by the same rules.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Family {
    /// Numbers other than floats.
    Exact,
    Float,
    Text,
    /// `ENUM` and `SET`.
    Members,
    Bytes,
    /// A day, with or without a time.
    Date,
    Time,
    Other,
}

fn family(ty: &ColumnType) -> Family {
    use ColumnType as T;
    match ty {
        T::Integer { .. } | T::Decimal { .. } | T::Bit(_) | T::Year => Family::Exact,
        T::Float { .. } => Family::Float,
        T::Char(_) | T::Varchar(_) | T::Text(_) => Family::Text,
        T::Enum(_) | T::Set(_) => Family::Members,
        T::Binary(_) | T::Varbinary(_) | T::Blob(_) => Family::Bytes,
        T::Date | T::DateTime(_) | T::Timestamp(_) => Family::Date,
        T::Time(_) => Family::Time,
        T::Json | T::Geometry(_) | T::Other(_) => Family::Other,
    }
}

/// The column that is converted.
struct SourceColumn<'a> {
    /// Its quoted name.
    name: &'a str,
    column: &'a Column,
    family: Family,
    server: &'a Server,
}

/// A conversion, as SQL over a row whose present value is not `NULL`.
#[derive(Debug, Clone)]
pub(super) struct Conversion {
    /// The new value.
    pub(super) value: String,
    /// The condition under which a valid new value differs from the old one.
    pub(super) changed: Option<String>,
    /// A description of the rows that change.
    pub(super) what: String,
    /// The conditions under which the server rejects a value, garbles it, or stores one that the
    /// field can't read. Each may assume that the earlier ones don't hold.
    invalid: Vec<String>,
    /// A description of the invalid rows.
    pub(super) why: Cause,
}

impl Conversion {
    /// Creates a conversion that neither changes nor rejects a value.
    fn new(value: impl Into<String>) -> Self {
        Self {
            value: value.into(),
            changed: None,
            what: CHANGED.to_owned(),
            invalid: Vec::new(),
            why: Cause::Inconvertible,
        }
    }

    /// Adds a condition under which a valid value changes.
    fn changes_if(mut self, condition: impl Into<String>) -> Self {
        let condition = condition.into();
        self.changed = Some(match self.changed {
            Some(earlier) => format!("{earlier} OR {condition}"),
            None => condition,
        });
        self
    }

    /// Adds a condition under which a value is invalid.
    fn invalid_if(mut self, condition: impl Into<String>) -> Self {
        self.invalid.push(condition.into());
        self
    }

    /// Sets the description of the rows that change.
    fn named(self, what: impl Into<String>) -> Self {
        Self { what: what.into(), ..self }
    }

    /// Whether some values may be invalid.
    pub(super) fn may_reject(&self) -> bool {
        !self.invalid.is_empty()
    }

    /// Returns SQL that is `NULL` where `column` is, and otherwise one of two expressions.
    pub(super) fn choose(&self, column: &str, if_valid: &str, if_invalid: &str) -> String {
        let arms = self.invalid.iter().map(|invalid| format!("WHEN {invalid} THEN {if_invalid} "));
        format!(
            "CASE WHEN {column} IS NULL THEN NULL {}ELSE {if_valid} END",
            arms.collect::<String>()
        )
    }
}

/// Returns the conversion of a column of `pair`.
pub(super) fn convert(pair: &Pair<'_>, from: &Column, to: &Column) -> Conversion {
    let name = &labels::renamed_value(pair, from, to);
    let source = SourceColumn { name, column: from, family: family(&from.ty), server: pair.server };
    if effect(from, to, pair.server) == Effect::Replaces {
        // Every value is lost. The rows are invalid too if the field can't read their new value.
        let loss = Conversion::new("NULL").changes_if("TRUE").named("rows that hold a value");
        let is_readable = to.nullable || to.default.is_some() || reads_zero(pair, to);
        return if is_readable { loss } else { loss.invalid_if("TRUE") };
    }

    let known = match (family(&to.ty), &to.ty) {
        (Family::Exact | Family::Float, ty) => number::convert(&source, ty),
        (Family::Date | Family::Time, ty) => time::convert(&source, ty),
        (_, ColumnType::Geometry(kind)) => Some(to_geometry(name, kind)),
        _ => text::convert(&source, to),
    };
    // A conversion whose result can't be predicted is refused for every value.
    let Some(conversion) = known else { return Conversion::new("NULL").invalid_if("TRUE") };

    let mut conversion = time::in_zone(conversion, &source, &to.ty, &pair.time_zones());
    let unreadable = fields::unreadable(pair, &source, to, &conversion.value);
    conversion.invalid.extend(unreadable);
    conversion
}

fn to_geometry(column: &str, kind: &str) -> Conversion {
    let kinds = match kind {
        "geometry" => return Conversion::new(column),
        "geometrycollection" => "'GEOMETRYCOLLECTION', 'GEOMCOLLECTION'".to_owned(),
        kind => string(&kind.to_uppercase()),
    };
    Conversion { why: format!("rows that are not a {kind}").into(), ..Conversion::new(column) }
        .invalid_if(format!("ST_GeometryType({column}) NOT IN ({kinds})"))
}

/// Returns a value of the type `ty` as the text that a plan shows.
pub(super) fn shown(pair: &Pair<'_>, value: &str, ty: &ColumnType) -> String {
    let text = match ty {
        _ if value == "NULL" => string(value),
        ColumnType::Float { .. } => number::shortest(value, ty),
        // The server reserves too few characters for a decimal such as -0.99.
        ColumnType::Bit(_) | ColumnType::Decimal { .. } => format!("{value} + 0"),
        ColumnType::Timestamp(_) => time::local(value, &pair.time_zones()),
        ColumnType::Geometry(_) => format!("ST_AsText({value})"),
        _ if family(ty) == Family::Bytes => format!("CONCAT('0x', HEX({value}))"),
        _ => value.to_owned(),
    };
    format!("COALESCE({}, 'NULL')", strings::utf8(&text))
}

/// Returns the condition under which two values of the type `ty` differ.
pub(crate) fn differ(one: &str, other: &str, ty: &ColumnType) -> String {
    match ty {
        ColumnType::Char(_) => {
            strings::differ(&format!("RTRIM({one})"), &format!("RTRIM({other})"))
        }
        _ if ty.has_charset() => strings::differ(one, other),
        _ => format!("NOT ({one} <=> {other})"),
    }
}

/// Rounds a value to the precision of `ty`.
pub(crate) fn rounded(value: &str, ty: &ColumnType) -> String {
    let cast = match ty {
        ColumnType::Integer { .. } => "DECIMAL(65,0)".to_owned(),
        ColumnType::Decimal { precision, scale, .. } => format!("DECIMAL({precision},{scale})"),
        ColumnType::Float { .. } => return number::float(value, ty),
        ColumnType::Binary(length) => format!("BINARY({length})"),
        ColumnType::Date => "DATE".to_owned(),
        ColumnType::Time(digits) => format!("TIME({digits})"),
        ColumnType::DateTime(digits) | ColumnType::Timestamp(digits) => {
            format!("DATETIME({digits})")
        }
        _ => return value.to_owned(),
    };
    format!("CAST({value} AS {cast})")
}

/// Gives a value the charset and collation of a text column.
pub(super) fn collated(value: &str, column: &Column) -> String {
    let (Some(charset), Some(collation)) = (&column.charset, &column.collation) else {
        return value.to_owned();
    };
    format!("(CONVERT({value} USING {charset}) COLLATE {})", identifier(collation))
}
