//! Converts values from one type to another, and finds those that don't survive it.
//!
//! The server rounds and cuts without an error. A value survives if converting it back restores it,
//! which needs no knowledge of the two types.

use super::Diff;
use super::rows::count_where;
use super::zone::{Direction, Local};
use crate::declared::reading::{UUID, is_parsed_text};
use crate::declared::{Column, Type as Rust};
use crate::lexer::{self, is_at};
use crate::postgres::model::{self, Table, Type};
use crate::postgres::names::{identifier, string};
use crate::postgres::types::{Spelling, rust_type};

pub(super) struct Conversion {
    old: Type,
    new: Type,
    /// Whether a single value becomes an array of one. `old` is then the array type.
    wraps: bool,
    /// The casts to the new type and back: `::text::uuid`.
    casts: [String; 2],
    /// The server's time zone as SQL, if it isn't UTC and only one of the types follows it.
    pub(super) zone: Option<String>,
    /// The declared time zone, if a local time becomes an instant or the reverse.
    local: Option<Local>,
    /// Whether the [plain](Local::plain) conversion in that zone is right for every row.
    is_plain: bool,
    /// Whether every value stays as it is.
    pub(super) is_exact: bool,
    pub(super) rewrites: bool,
}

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

/// Returns `Some` if `new` holds every value of `old`, with whether the stored bytes stay the same.
fn widens(old: &Type, new: &Type) -> Option<bool> {
    if new.is_domain || new.enumeration.is_some() || old.is_array() != new.is_array() {
        return None;
    }
    let [from, to] = [old, new].map(|ty| Spelling::of(element(ty)));
    let size = |spelling: &Spelling, at: usize| {
        spelling.arguments.get(at).and_then(|argument| argument.parse::<i32>().ok())
    };
    let grows = |most| size(&to, 0).unwrap_or(most) >= size(&from, 0).unwrap_or(most);
    let is_varying = |spelling: &Spelling| matches!(&*spelling.name, "text" | "character varying");
    let in_place = match (rust_type(element(old)), rust_type(element(new))) {
        _ if old.base == new.base => true,
        _ if is_varying(&from) && is_varying(&to) && grows(i32::MAX) => true,
        _ if old.enumeration.is_some() && is_varying(&to) && to.arguments.is_empty() => false,
        (Rust::Int { bits: old, .. }, Rust::Int { bits: new, .. }) if new > old => false,
        (Rust::Int { .. }, Rust::Decimal) if to.arguments.is_empty() => false,
        (Rust::Decimal | Rust::BigDecimal, Rust::Decimal | Rust::BigDecimal)
            if to.arguments.is_empty() || grows(i32::MAX) && size(&from, 1) == size(&to, 1) =>
        {
            true
        }
        // The session's zone is UTC, in which both types store the same number.
        (Rust::DateTime | Rust::Instant, Rust::DateTime | Rust::Instant) if grows(6) => {
            from.name == to.name || size(&to, 0).is_none_or(|digits| digits == 6)
        }
        (Rust::Time | Rust::Duration, _) if from.name == to.name && grows(6) => true,
        _ => return None,
    };
    Some(in_place && (!old.is_array() || old.base == new.base))
}

/// Returns what a conversion in a zone makes of a value of a type.
fn direction(from: &Type) -> Direction {
    if is_instant(from) { Direction::ToLocalTime } else { Direction::ToInstant }
}

impl Diff<'_> {
    pub(super) fn conversion(
        &mut self,
        table: &Table,
        stored: &model::Column,
        column: &model::Column,
    ) -> Conversion {
        let new = &column.ty;
        // Such a field reads an instant in UTC.
        let field = self.options.field(&table.name.name, &column.name);
        let stays_naive = is_instant(new) && field.is_some_and(|field| field.ty == Rust::DateTime);
        let mut old = stored.ty.clone();
        let wraps = new.is_array() && !old.is_array();
        if wraps {
            old = Type { sql: old.sql + "[]", base: old.base + "[]", category: 'A', ..old };
        }
        let stays = old.sql == new.sql
            && !new.enumeration.as_ref().is_some_and(|name| self.replaced_enums.contains(name));
        let crosses = is_instant(&old) != is_instant(new);
        let has_local = is_local(&old) || is_local(new);
        let local = self.declared_zone().filter(|_| crosses && has_local && !stays_naive);
        // Saved plans have the plain `AT TIME ZONE`, so it stays wherever it moves no row.
        let source = identifier(&stored.stored);
        let moved = local.as_ref().and_then(|zone| zone.is_plain_off(&source, direction(&old)));
        let is_plain = !moved.is_some_and(|moved| {
            self.facts.count(&count_where(table, &moved)).is_ok_and(|rows| rows > 0)
        });
        let widens = if stays { Some(true) } else { widens(&old, new).filter(|_| local.is_none()) };
        let zone = (crosses && local.is_none())
            .then(|| self.declared_zone().map(|zone| zone.sql).or_else(|| self.server_zone()))
            .flatten();
        Conversion {
            casts: [self.casts(&old, new), self.casts(new, &old)],
            is_exact: widens.is_some() && zone.is_none(),
            zone,
            local,
            is_plain,
            rewrites: wraps || widens != Some(true),
            wraps,
            new: new.clone(),
            old,
        }
    }

    fn declared_zone(&self) -> Option<Local> {
        self.options.declared_zone.as_deref().map(Local::new)
    }

    /// Returns a default that reads the clock as the service's sessions compute it, if that differs.
    pub(super) fn local_default(&self, ty: &Type, default: &str) -> Option<String> {
        const CLOCKS: &str = "NOW CURRENT_TIMESTAMP LOCALTIMESTAMP CURRENT_DATE CLOCK_TIMESTAMP \
                              STATEMENT_TIMESTAMP TRANSACTION_TIMESTAMP LOCALTIME";
        let zone = self.declared_zone().filter(|_| is_local(ty))?.sql;
        let tokens: Vec<_> = lexer::code(default, doudou_model::postgres::lex::SYNTAX).collect();
        // These expect an instant, as in `now() AT TIME ZONE 'utc'`.
        if tokens.iter().any(|token| token.is("AT TIMEZONE EPOCH")) {
            return None;
        }
        let mut local = String::new();
        let mut end = 0;
        for (at, clock) in tokens.iter().enumerate().filter(|(_, token)| token.is(CLOCKS)) {
            // Another schema may have a function of the same name.
            let first = at.checked_sub(2).filter(|_| tokens[at - 1].is(".")).unwrap_or(at);
            if first < at && !tokens[first].is("PG_CATALOG") {
                continue;
            }
            let last = if is_at(&tokens, at + 1, "(") {
                (at..tokens.len()).find(|at| tokens[*at].is(")"))?
            } else {
                at
            };
            // With a zone as its third argument, this function takes and returns an instant.
            if first >= 3 && tokens[first - 3].is("DATE_TRUNC") && is_at(&tokens, last + 1, ",") {
                return Some(format!("(({default}) AT TIME ZONE {zone})::{}", ty.sql));
            }
            let now = match last - at {
                3 => format!("CURRENT_TIMESTAMP({})", tokens[at + 2].text),
                _ => "now()".to_owned(),
            };
            let parts = [("CURRENT_DATE", "::date"), ("LOCALTIME", "::time")];
            let part = parts.iter().find(|(name, _)| clock.is(name)).map_or("", |(_, cast)| cast);
            local += default.get(end..tokens[first].start)?;
            local += &format!("({now} AT TIME ZONE {zone}){part}");
            end = tokens[last].range().end;
        }
        (end > 0).then(|| format!("({local}{})::{}", &default[end..], ty.sql))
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
        Some(string(self.facts.ask(QUERY)?.as_ref().ok()?.first()?.value()))
    }

    fn casts(&mut self, from: &Type, to: &Type) -> String {
        let through = match (rust_type(element(from)), rust_type(element(to))) {
            _ if from.enumeration.is_some() || to.enumeration.is_some() => "text",
            _ if from.plain == to.plain => "",
            (Rust::Bool, _) if family(to) == Family::Number => "integer",
            (_, Rust::Bool) if family(from) == Family::Number => "integer",
            // The direct casts add digits to a `real`, and drop some of a `double precision`.
            (Rust::Float | Rust::Double, Rust::Double | Rust::Decimal | Rust::BigDecimal) => "text",
            _ => match self.facts.ask(&format!("EXPLAIN SELECT NULL::{}::{}", from.sql, to.sql)) {
                Some(Err(_)) => "text",
                _ => "",
            },
        };
        let array = if from.is_array() && to.is_array() { "[]" } else { "" };
        if through.is_empty() {
            format!("::{}", to.sql)
        } else {
            format!("::{through}{array}::{}", to.sql)
        }
    }
}

impl Conversion {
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
        shifted + &self.casts[0]
    }

    /// Returns the converted value of a column, converted back.
    fn restored(&self, column: &str) -> String {
        let value = self.value(column);
        let shifted = match &self.local {
            None => value,
            Some(zone) => zone.exact(&value, direction(&self.new)),
        };
        shifted + &self.casts[1]
    }

    /// Returns the value of a column as an array of labels.
    pub(super) fn labels(&self, column: &str) -> String {
        let source = self.source(column);
        let all = if self.new.is_array() {
            format!("{source}::text[]")
        } else {
            format!("ARRAY[{source}::text]")
        };
        format!("ARRAY(SELECT label FROM unnest({all}) AS label WHERE label IS NOT NULL)")
    }

    /// Returns the old and the new value of a column, as a session in the server's zone reads them.
    pub(super) fn shown(&self, column: &str) -> [String; 2] {
        [(column.to_owned(), &self.old), (self.value(column), &self.new)].map(|(value, ty)| {
            match &self.zone {
                Some(zone) if is_instant(ty) => format!("({value} AT TIME ZONE {zone})"),
                _ => value,
            }
        })
    }

    /// Returns the condition under which a value becomes one that its field can't read.
    pub(super) fn unreadable(&self, column: &str, field: Option<&Column>) -> Option<String> {
        let value = self.value(column);
        let new = rust_type(element(&self.new));
        match field.map(|field| (&field.ty, is_parsed_text(field) && new == Rust::Text)) {
            Some((Rust::Uuid, true)) => {
                return Some(format!("concat({value}) !~ '^({UUID})$' AND {value} NOTNULL"));
            }
            Some((_, true)) => return Some(format!("length({column}::text) > length({value})")),
            Some((Rust::Decimal, _)) if new == Rust::BigDecimal => {
                return Some(format!("abs({value}) >= 1e28 OR min_scale({value}) > 28"));
            }
            // The smallest integer has 16 bits.
            Some((Rust::Int { bits: 8, unsigned: false }, _))
                if family(&self.new) == Family::Number =>
            {
                return Some(format!("{value} NOT BETWEEN -128 AND 127"));
            }
            _ => {}
        }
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
        let Some(zone) = &self.zone else { return changes };
        let instant = if is_instant(&self.old) { column.to_owned() } else { self.value(column) };
        format!("{changes} OR {instant} AT TIME ZONE {zone} <> {instant} AT TIME ZONE 'UTC'")
    }

    fn changes_in_utc(&self, column: &str) -> String {
        use Family::{Bool, Bytes, Json, Moment, Number, Text};
        let source = self.source(column);
        let value = self.value(column);
        let back = self.restored(column);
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
