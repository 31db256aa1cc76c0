//! Converts values from one type to another, and finds those that don't survive it.
//!
//! The server rounds and cuts without an error. A value survives if converting it back restores it,
//! which needs no knowledge of the two types.

use super::Diff;
use super::rows::count_where;
use super::zone::{Direction, Local};
use crate::declared::reading::{UUID, is_parsed_text};
use crate::declared::{Column, Type as Rust};
use crate::lexer::{self, Token, is_at};
use crate::postgres::model::{self, Table, Type};
use crate::postgres::names::{identifier, string};
use crate::postgres::types::{Spelling, rust_type};

/// The conversion of a column's values from one type to another, as SQL.
pub(super) struct Conversion {
    old: Type,
    new: Type,
    /// Whether a single value becomes an array of one. `old` is then the array type.
    wraps: bool,
    /// The casts to the new type: `::text::uuid`.
    cast: String,
    /// The casts from the new type to the old one.
    cast_back: String,
    /// The server's time zone as SQL, if it isn't UTC and only one of the types follows it.
    pub(super) zone: Option<String>,
    /// The declared time zone, if a local time becomes an instant or the reverse.
    local: Option<Local>,
    /// Whether the [plain](Local::plain) conversion in that zone is right for every row.
    is_plain: bool,
    /// Whether every value stays as it is.
    pub(super) is_exact: bool,
    /// Whether the server must write each row again.
    pub(super) rewrites: bool,
}

/// The kind of value that a type holds, or that its elements do.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Family {
    Bool,
    Number,
    Text,
    Moment,
    Json,
    Bytes,
    Other,
}

/// Returns the type beneath all domains, or its element if that is an array.
fn element(ty: &Type) -> &str {
    ty.base.trim_end_matches("[]")
}

fn is_instant(ty: &Type) -> bool {
    rust_type(&ty.base) == Rust::Instant
}

fn is_local(ty: &Type) -> bool {
    matches!(rust_type(&ty.base), Rust::DateTime | Rust::Date)
}

fn family(ty: &Type) -> Family {
    match rust_type(element(ty)) {
        Rust::Bool => Family::Bool,
        Rust::Int { .. } | Rust::Decimal | Rust::BigDecimal | Rust::Float | Rust::Double => {
            Family::Number
        }
        Rust::Text => Family::Text,
        Rust::DateTime | Rust::Instant => Family::Moment,
        Rust::Json => Family::Json,
        Rust::Bytes => Family::Bytes,
        _ if matches!(ty.category, 'S' | 'E' | 'V') || ty.enumeration.is_some() => Family::Text,
        _ => Family::Other,
    }
}

/// Returns a numeric argument of a type, such as its length or its scale.
fn argument(spelling: &Spelling, position: usize) -> Option<i32> {
    spelling.arguments.get(position)?.parse().ok()
}

fn is_varying_text(spelling: &Spelling) -> bool {
    matches!(&*spelling.name, "text" | "character varying")
}

/// Whether the length or precision of `to` is at least that of `from`. A type that states none has
/// `default`.
fn is_at_least_as_large(from: &Spelling, to: &Spelling, default: i32) -> bool {
    argument(to, 0).unwrap_or(default) >= argument(from, 0).unwrap_or(default)
}

/// A change to a type that holds every value of the old one.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Widening {
    /// The stored bytes stay the same.
    InPlace,
    Rewrite,
}

/// Returns how `old` is widened to `new`, or `None` unless `new` surely holds all its values.
fn widening(old: &Type, new: &Type) -> Option<Widening> {
    if new.is_domain || new.enumeration.is_some() || old.is_array() != new.is_array() {
        return None;
    }
    if old.base == new.base {
        return Some(Widening::InPlace);
    }
    let of_element = element_widening(old, new)?;
    // The server converts an array element by element, even if their bytes stay the same.
    Some(if old.is_array() { Widening::Rewrite } else { of_element })
}

/// Like [`widening`], for two different types or for their elements.
fn element_widening(old: &Type, new: &Type) -> Option<Widening> {
    /// The digits of a fraction of a second in a type that states none.
    const TIME_DIGITS: i32 = 6;
    let from = Spelling::of(element(old));
    let to = Spelling::of(element(new));
    let is_unlimited = to.arguments.is_empty();
    let keeps_size = is_at_least_as_large(&from, &to, i32::MAX);
    let keeps_scale = argument(&from, 1) == argument(&to, 1);
    let keeps_time_digits = is_at_least_as_large(&from, &to, TIME_DIGITS);

    if is_varying_text(&from) && is_varying_text(&to) && keeps_size {
        return Some(Widening::InPlace);
    }
    if old.enumeration.is_some() && is_varying_text(&to) && is_unlimited {
        return Some(Widening::Rewrite);
    }

    match (rust_type(element(old)), rust_type(element(new))) {
        (Rust::Int { bits: old_bits, .. }, Rust::Int { bits: new_bits, .. })
            if new_bits > old_bits =>
        {
            Some(Widening::Rewrite)
        }
        (Rust::Int { .. }, Rust::Decimal) if is_unlimited => Some(Widening::Rewrite),
        (Rust::Decimal | Rust::BigDecimal, Rust::Decimal | Rust::BigDecimal)
            if is_unlimited || (keeps_size && keeps_scale) =>
        {
            Some(Widening::InPlace)
        }
        // The session's zone is UTC, in which both types store the same number.
        (Rust::DateTime | Rust::Instant, Rust::DateTime | Rust::Instant) if keeps_time_digits => {
            let has_all_digits = argument(&to, 0).is_none_or(|digits| digits == TIME_DIGITS);
            let is_in_place = from.name == to.name || has_all_digits;
            Some(if is_in_place { Widening::InPlace } else { Widening::Rewrite })
        }
        (Rust::Time | Rust::Duration, _) if from.name == to.name && keeps_time_digits => {
            Some(Widening::InPlace)
        }
        _ => None,
    }
}

/// Returns the direction in which a time zone converts a value of the type `from`.
fn direction(from: &Type) -> Direction {
    if is_instant(from) { Direction::ToLocalTime } else { Direction::ToInstant }
}

/// Returns SQL for the value that a clock function has in `zone`. `call` has the function's name and
/// its brackets, if it has any.
fn clock_in_zone(call: &[Token<'_>], zone: &str) -> String {
    let now = match call {
        [_name, _open, precision, _close] => format!("CURRENT_TIMESTAMP({})", precision.text),
        _ => "now()".to_owned(),
    };
    let cast = if is_at(call, 0, "CURRENT_DATE") {
        "::date"
    } else if is_at(call, 0, "LOCALTIME") {
        "::time"
    } else {
        ""
    };
    format!("({now} AT TIME ZONE {zone}){cast}")
}

impl Diff<'_> {
    /// Returns the conversion from the existing column `stored` of `table` to the wanted `column`.
    pub(super) fn conversion(
        &mut self,
        table: &Table,
        stored: &model::Column,
        column: &model::Column,
    ) -> Conversion {
        let new = &column.ty;
        let mut old = stored.ty.clone();
        let wraps = new.is_array() && !old.is_array();
        if wraps {
            old = Type { sql: old.sql + "[]", base: old.base + "[]", category: 'A', ..old };
        }

        // The declared zone converts between local times and instants. A field for a local time is
        // the exception, because it reads an instant in UTC.
        let field = self.options.field(self.key(&table.name), &column.name);
        let is_read_in_utc =
            is_instant(new) && field.is_some_and(|field| field.ty == Rust::DateTime);
        let has_one_instant = is_instant(&old) != is_instant(new);
        let has_local_time = is_local(&old) || is_local(new);
        let uses_declared_zone = has_one_instant && has_local_time && !is_read_in_utc;
        let local = if uses_declared_zone { self.declared_zone() } else { None };

        // Saved plans have the plain `AT TIME ZONE`, so it stays wherever it moves no row.
        let is_plain = match &local {
            Some(zone) => !self.is_plain_off_for_rows(table, stored, zone, direction(&old)),
            None => true,
        };

        let has_replaced_enum =
            new.enumeration.as_ref().is_some_and(|name| self.replaced_enums.contains(name));
        let widened = if old.sql == new.sql && !has_replaced_enum {
            Some(Widening::InPlace)
        } else if local.is_some() {
            None
        } else {
            widening(&old, new)
        };

        // Any other conversion runs in UTC, so sessions in another zone read other times after it.
        let zone = if has_one_instant && local.is_none() { self.readers_zone() } else { None };

        Conversion {
            cast: self.casts(&old, new),
            cast_back: self.casts(new, &old),
            is_exact: widened.is_some() && zone.is_none(),
            zone,
            local,
            is_plain,
            rewrites: wraps || widened != Some(Widening::InPlace),
            wraps,
            new: new.clone(),
            old,
        }
    }

    /// Whether a count has found rows whose [plain](Local::plain) conversion differs from the exact
    /// one.
    fn is_plain_off_for_rows(
        &mut self,
        table: &Table,
        stored: &model::Column,
        zone: &Local,
        direction: Direction,
    ) -> bool {
        let column = identifier(&stored.stored);
        let Some(condition) = zone.is_plain_off(&column, direction) else { return false };
        self.facts.count(&count_where(table, &condition)).is_ok_and(|rows| rows > 0)
    }

    /// Returns the declared zone as SQL, or else the server's. Returns `None` for UTC.
    fn readers_zone(&mut self) -> Option<String> {
        match self.declared_zone() {
            Some(zone) => Some(zone.sql),
            None => self.server_zone(),
        }
    }

    fn declared_zone(&self) -> Option<Local> {
        self.options.declared_zone.as_deref().map(Local::new)
    }

    /// Returns a default that reads the clock as the service's sessions compute it, if that differs.
    pub(super) fn local_default(&self, ty: &Type, default: &str) -> Option<String> {
        const CLOCKS: &str = "NOW CURRENT_TIMESTAMP LOCALTIMESTAMP CURRENT_DATE CLOCK_TIMESTAMP \
                              STATEMENT_TIMESTAMP TRANSACTION_TIMESTAMP LOCALTIME";
        if !is_local(ty) {
            return None;
        }
        let zone = self.declared_zone()?.sql;
        let tokens: Vec<_> = lexer::code(default, doudou_model::postgres::lex::SYNTAX).collect();
        // These expect an instant, as in `now() AT TIME ZONE 'utc'`.
        if tokens.iter().any(|token| token.is("AT TIMEZONE EPOCH")) {
            return None;
        }

        // Copy the default, and replace each call of a clock. A call has the tokens `first..=last`.
        let mut local = String::new();
        let mut copied = 0;
        for at in (0..tokens.len()).filter(|&at| tokens[at].is(CLOCKS)) {
            let is_qualified = at >= 2 && tokens[at - 1].is(".");
            let first = if is_qualified { at - 2 } else { at };
            // Another schema may have a function of the same name.
            if is_qualified && !tokens[first].is("PG_CATALOG") {
                continue;
            }
            let last = if is_at(&tokens, at + 1, "(") {
                (at..tokens.len()).find(|&later| tokens[later].is(")"))?
            } else {
                at
            };

            // With a zone as its third argument, this function takes and returns an instant.
            if first >= 3 && tokens[first - 3].is("DATE_TRUNC") && is_at(&tokens, last + 1, ",") {
                return Some(format!("(({default}) AT TIME ZONE {zone})::{}", ty.sql));
            }

            local += default.get(copied..tokens[first].start)?;
            local += &clock_in_zone(&tokens[at..=last], &zone);
            copied = tokens[last].range().end;
        }

        let has_clock = copied > 0;
        if !has_clock {
            return None;
        }
        Some(format!("({local}{})::{}", &default[copied..], ty.sql))
    }

    /// Returns the zone of sessions that choose none, unless it is UTC. Ours hides the server's
    /// setting, so the zone of the log stands for that; `initdb` gives both the same.
    fn server_zone(&mut self) -> Option<String> {
        const QUERY: &str = "\
            SELECT zone FROM coalesce(
                (SELECT substr(setting, 10) FROM pg_db_role_setting, unnest(setconfig) AS setting
                 WHERE setting ILIKE 'TimeZone=%' AND setrole = 0 AND setdatabase IN
                     (0, (SELECT oid FROM pg_database WHERE datname = current_database()))
                 ORDER BY setdatabase DESC LIMIT 1),
                current_setting('log_timezone')) AS zone
            WHERE zone !~* '^(Etc/)?(UTC|GMT)$'";
        let Some(Ok(rows)) = self.facts.ask(QUERY) else { return None };
        Some(string(rows.first()?.value()))
    }

    /// Returns the casts from one type to another: `::bigint`, or `::text::uuid`.
    fn casts(&mut self, from: &Type, to: &Type) -> String {
        let Some(through) = self.intermediate_type(from, to) else {
            return format!("::{}", to.sql);
        };
        let array = if from.is_array() && to.is_array() { "[]" } else { "" };
        format!("::{through}{array}::{}", to.sql)
    }

    /// Returns the type through which a value must be cast, or `None` if the direct cast will do.
    fn intermediate_type(&mut self, from: &Type, to: &Type) -> Option<&'static str> {
        if from.enumeration.is_some() || to.enumeration.is_some() {
            return Some("text");
        }
        if from.plain == to.plain {
            return None;
        }

        match (rust_type(element(from)), rust_type(element(to))) {
            // `integer` is the only number that has casts from and to `boolean`.
            (Rust::Bool, _) if family(to) == Family::Number => Some("integer"),
            (_, Rust::Bool) if family(from) == Family::Number => Some("integer"),
            // The direct casts add digits to a `real`, and drop some of a `double precision`.
            (Rust::Float | Rust::Double, Rust::Double | Rust::Decimal | Rust::BigDecimal) => {
                Some("text")
            }
            // The server tells whether it has a direct cast. All types have casts through text.
            _ => match self.facts.ask(&format!("EXPLAIN SELECT NULL::{}::{}", from.sql, to.sql)) {
                Some(Err(_)) => Some("text"),
                _ => None,
            },
        }
    }
}

impl Conversion {
    /// Returns the value of a column before the casts: as an array of one, if it [wraps](Self::wraps).
    fn source(&self, column: &str) -> String {
        if self.wraps {
            format!("(CASE WHEN {column} IS NOT NULL THEN ARRAY[{column}] END)")
        } else {
            column.to_owned()
        }
    }

    /// Returns the converted value of a column.
    pub(super) fn value(&self, column: &str) -> String {
        let source = self.source(column);
        let shifted = match &self.local {
            None => source,
            Some(zone) if self.is_plain => zone.plain(&source, direction(&self.old)),
            Some(zone) => zone.exact(&source, direction(&self.old)),
        };
        shifted + &self.cast
    }

    /// Returns the converted value of a column, converted back.
    fn restored(&self, column: &str) -> String {
        let value = self.value(column);
        let shifted = match &self.local {
            None => value,
            Some(zone) => zone.exact(&value, direction(&self.new)),
        };
        shifted + &self.cast_back
    }

    /// Returns the value of a column as an array of labels.
    pub(super) fn labels(&self, column: &str) -> String {
        let source = self.source(column);
        let array = if self.new.is_array() {
            format!("{source}::text[]")
        } else {
            format!("ARRAY[{source}::text]")
        };
        format!("ARRAY(SELECT label FROM unnest({array}) AS label WHERE label IS NOT NULL)")
    }

    /// Returns the old and the new value of a column, as a session in the server's zone reads them.
    pub(super) fn shown(&self, column: &str) -> [String; 2] {
        let before = self.in_readers_zone(column.to_owned(), &self.old);
        let after = self.in_readers_zone(self.value(column), &self.new);
        [before, after]
    }

    fn in_readers_zone(&self, value: String, ty: &Type) -> String {
        match &self.zone {
            Some(zone) if is_instant(ty) => format!("({value} AT TIME ZONE {zone})"),
            _ => value,
        }
    }

    /// Returns the condition under which a value becomes one that its field can't read.
    pub(super) fn unreadable(&self, column: &str, field: Option<&Column>) -> Option<String> {
        if let Some(field) = field
            && let Some(condition) = self.exceeds_field(column, field)
        {
            return Some(condition);
        }
        self.becomes_special(column)
    }

    /// Returns the condition under which a converted value doesn't fit `field`, if that holds fewer
    /// values than the new type.
    fn exceeds_field(&self, column: &str, field: &Column) -> Option<String> {
        let value = self.value(column);
        let new = rust_type(element(&self.new));

        // A field that parses its text needs a valid UUID, or at least a text that wasn't cut.
        if is_parsed_text(field) && new == Rust::Text {
            return Some(if field.ty == Rust::Uuid {
                format!("concat({value}) !~ '^({UUID})$' AND {value} NOTNULL")
            } else {
                format!("length({column}::text) > length({value})")
            });
        }

        match &field.ty {
            // A `Decimal` has 28 digits, and this column may have more.
            Rust::Decimal if new == Rust::BigDecimal => {
                Some(format!("abs({value}) >= 1e28 OR min_scale({value}) > 28"))
            }
            // The server's smallest integer has 16 bits.
            Rust::Int { bits: 8, unsigned: false } if family(&self.new) == Family::Number => {
                Some(format!("{value} NOT BETWEEN -128 AND 127"))
            }
            _ => None,
        }
    }

    /// Returns the condition under which the conversion makes a value that only PostgreSQL has, such
    /// as an infinite date. A value that was such a one before doesn't count.
    fn becomes_special(&self, column: &str) -> Option<String> {
        let value = self.value(column);
        let new = rust_type(element(&self.new));
        let pattern = match new {
            Rust::Decimal | Rust::BigDecimal => "NaN|Infinity",
            Rust::Date | Rust::DateTime | Rust::Instant => "infinity",
            Rust::Time => "24:00:00",
            _ => return None,
        };
        let mut condition = format!("{value}::text ~ '{pattern}'");
        if rust_type(element(&self.old)) == new {
            condition += &format!(" AND {column}::text !~ '{pattern}'");
        }
        Some(condition)
    }

    /// Returns the condition under which the value of a column changes.
    pub(super) fn changes(&self, column: &str) -> String {
        let mut changes = self.changes_in_utc(column);
        // A script counts again when it runs, and may then find such a row.
        if let Some(zone) = &self.local
            && self.is_plain
            && let Some(moved) = zone.is_plain_off(column, direction(&self.old))
        {
            changes += &format!(" OR {moved}");
        }

        // Readers also see another time wherever their zone differs from UTC.
        let Some(zone) = &self.zone else { return changes };
        let instant = if is_instant(&self.old) { column.to_owned() } else { self.value(column) };
        format!("{changes} OR {instant} AT TIME ZONE {zone} <> {instant} AT TIME ZONE 'UTC'")
    }

    /// Returns the condition under which a value changes, apart from the effects of time zones.
    fn changes_in_utc(&self, column: &str) -> String {
        use Family::{Bool, Bytes, Json, Moment, Number, Text};
        let source = self.source(column);
        let value = self.value(column);
        let back = self.restored(column);
        // Texts are compared byte by byte, because some types have no equality and some collations
        // take different texts for equal.
        let differ = |other: &str| format!("concat({source}) COLLATE \"C\" <> concat({other})");
        let array = if self.new.is_array() { "[]" } else { "" };
        let types = [&self.old, &self.new].map(|ty| rust_type(&ty.base));
        let has_value = format!("num_nulls({column}) = 0");

        match (family(&self.old), family(&self.new)) {
            _ if self.old.is_array() != self.new.is_array() => has_value,
            // Converting back would restore the padding of `character(n)`.
            (Text, Text) => differ(&value),
            (Json, Json) | (Bytes, Bytes) => differ(&back),
            // Readers get another kind of value, even if it could be converted back.
            (Json | Bytes, _)
            | (_, Json | Bytes)
            | (Text, Bool | Moment)
            | (Bool | Moment, Text) => has_value,
            // The text of a large float has other digits than its value.
            _ if matches!(types, [Rust::Float | Rust::Double, Rust::Int { .. }]) => {
                format!("{source} <> {back}")
            }
            _ if matches!(types, [Rust::Int { .. }, Rust::Float | Rust::Double]) => format!(
                "CASE WHEN abs({value}) >= 2 ^ 63 THEN true ELSE {value}::bigint <> {source} \
                 OR {value}::text::numeric <> {source} END"
            ),
            // A rounded or cut number may have no way back.
            (Number, Number) => {
                let [old, new] = [&source, &value]
                    .map(|number| format!("{number}::text{array}::numeric{array}"));
                format!("{old} <> {new}")
            }
            (Number | Family::Other, Text) => differ(&format!("{value}::text{array}")),
            (Number, _) => format!("{source} <> {back}"),
            _ => differ(&back),
        }
    }
}

/// Returns zero, an empty text or the like, as SQL. Dates and documents have no such value.
pub(super) fn zero(ty: &Type) -> Option<&'static str> {
    Some(match rust_type(&ty.base) {
        _ if ty.is_array() => "'{}'",
        _ if family(ty) == Family::Number => "0",
        Rust::Bool => "false",
        Rust::Time | Rust::Duration => "'00:00'",
        Rust::Bytes => "''",
        _ if ty.category == 'S' => "''",
        _ => return None,
    })
}
