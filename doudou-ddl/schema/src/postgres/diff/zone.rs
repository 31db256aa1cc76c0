//! Converts between local times and instants in SQL, as the ORM does.
//!
//! The ORM reads a time in a repeated hour as the first pass, and `AT TIME ZONE` as the second.

use crate::postgres::names::string;

/// The zones whose names `AT TIME ZONE` takes for abbreviations without summer time, each with the
/// zone to which the IANA database links it.
const ABBREVIATED: [(&str, &str); 4] = [
    ("CET", "Europe/Brussels"),
    ("EET", "Europe/Athens"),
    ("MET", "Europe/Brussels"),
    ("WET", "Europe/Lisbon"),
];

/// The declared time zone.
pub(super) struct Local {
    /// The operand of `AT TIME ZONE` that has the zone's rules.
    pub(super) sql: String,
    /// The operand that has the zone's name as it is declared.
    declared: String,
}

/// The direction of a conversion between local times and instants.
#[derive(Clone, Copy)]
pub(super) enum Direction {
    ToInstant,
    ToLocalTime,
}

impl Local {
    /// Takes a value of `TimeZone`.
    pub(super) fn new(setting: &str) -> Self {
        let link = ABBREVIATED.iter().find(|(name, _)| name.eq_ignore_ascii_case(setting));
        let zone = link.map_or(setting, |(_, linked_zone)| *linked_zone);
        Self { sql: operand(zone), declared: operand(setting) }
    }

    /// Converts a value as the ORM does.
    pub(super) fn exact(&self, value: &str, direction: Direction) -> String {
        match direction {
            Direction::ToInstant => self.first_pass(value),
            Direction::ToLocalTime => self.local_time(value),
        }
    }

    /// Converts a value with one `AT TIME ZONE`, which is an hour off for some values.
    pub(super) fn plain(&self, value: &str, direction: Direction) -> String {
        match direction {
            Direction::ToInstant => format!("({value}::timestamp AT TIME ZONE {})", self.declared),
            Direction::ToLocalTime => format!("({value} AT TIME ZONE {})", self.declared),
        }
    }

    /// Returns the condition under which the plain conversion of a value is off, if it can be.
    pub(super) fn is_plain_off(&self, value: &str, direction: Direction) -> Option<String> {
        let plain = self.plain(value, direction);
        let exact = self.exact(value, direction);
        if plain == exact { None } else { Some(format!("{plain} <> {exact}")) }
    }

    fn local_time(&self, instant: &str) -> String {
        format!("({instant} AT TIME ZONE {})", self.sql)
    }

    /// Returns the instant of a local time. In a repeated hour, that is the later one.
    fn last_pass(&self, local: &str) -> String {
        format!("({local}::timestamp AT TIME ZONE {})", self.sql)
    }

    /// Returns the instant of a local time. In a repeated hour, that is the earlier one.
    ///
    /// It applies the offset of the day before, if that gives the same local time.
    fn first_pass(&self, local: &str) -> String {
        let day_before = self.last_pass(&format!("({local}::timestamp - INTERVAL '1 day')"));
        let earlier = format!("({day_before} + INTERVAL '24 hours')");
        format!(
            "(CASE WHEN {} = {local}::timestamp THEN {earlier} ELSE {} END)",
            self.local_time(&earlier),
            self.last_pass(local)
        )
    }
}

/// Returns a zone's name, or its offset in hours, as an operand of `AT TIME ZONE`.
fn operand(zone: &str) -> String {
    match zone.parse::<f64>() {
        // As an operand, a number would count westward.
        Ok(hours) => format!("INTERVAL '{hours} hours'"),
        Err(_) => string(zone),
    }
}
