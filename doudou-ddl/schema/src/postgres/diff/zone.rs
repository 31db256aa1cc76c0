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
    /// The operand of `AT TIME ZONE`.
    pub(super) sql: String,
    /// Whether [`instant`](Self::instant) takes the first pass of a repeated hour.
    pub(super) takes_first_pass: bool,
}

impl Local {
    /// Takes a value of `TimeZone`.
    pub(super) fn new(setting: &str) -> Self {
        let linked = ABBREVIATED.iter().find(|it| it.0.eq_ignore_ascii_case(setting));
        let name = linked.map_or(setting, |it| it.1);
        // As an operand, a number would count westward.
        let sql = name
            .parse::<f64>()
            .map_or_else(|_| string(name), |it| format!("INTERVAL '{it} hours'"));
        Self { sql, takes_first_pass: false }
    }

    pub(super) fn local_time(&self, instant: &str) -> String {
        format!("({instant} AT TIME ZONE {})", self.sql)
    }

    pub(super) fn instant(&self, local: &str) -> String {
        if self.takes_first_pass { self.first_pass(local) } else { self.last_pass(local) }
    }

    /// Returns the condition under which a local time lies in a repeated hour.
    pub(super) fn is_repeated(&self, local: &str) -> String {
        format!("{} <> {}", self.last_pass(local), self.first_pass(local))
    }

    fn last_pass(&self, local: &str) -> String {
        format!("({local}::timestamp AT TIME ZONE {})", self.sql)
    }

    /// Takes the offset of the day before, if that gives the same local time.
    fn first_pass(&self, local: &str) -> String {
        let earlier = format!(
            "({} + INTERVAL '24 hours')",
            self.last_pass(&format!("({local}::timestamp - INTERVAL '1 day')"))
        );
        format!(
            "(CASE WHEN {} = {local}::timestamp THEN {earlier} ELSE {} END)",
            self.local_time(&earlier),
            self.last_pass(local)
        )
    }
}
