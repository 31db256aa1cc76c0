//! Words the warning that a server or its rows contradict the time zone.
//!
//! The zone of another program can't be seen, so the warning has a cure for each likely one.

use jiff::Timestamp;

use crate::zone::offset_text;
use crate::{Declaration, Zone, ZoneMismatch};

/// A regular expression for the names of the columns that record a write, and so hold no future time.
pub(crate) const STAMPS: &str = "^(gmt_)?(creat|updat|modif|insert)";

/// The number of rows that are read from the end of each table.
pub(crate) const NEWEST_ROWS: usize = 10;
/// The most tables that are read if the caller names none.
pub(crate) const MAX_UNNAMED_TABLES: usize = 32;

/// The most columns that a warning names.
const MAX_NAMED_COLUMNS: usize = 5;

/// The largest lead on UTC that a zone can explain: that of +14:00, and a small margin.
const MAX_LEAD_MINUTES: i64 = 14 * 60 + 5;
/// The smallest distance in the future at which a time counts as a sign of another zone.
const MIN_SECONDS_AHEAD: i64 = 20 * 60;

/// The contradictions of a zone, and their cures.
pub(crate) struct Mismatch<'a> {
    zone: &'a Zone,
    declaration: &'a Declaration,
    /// The facts that contradict the zone, each as a clause.
    signs: Vec<String>,
    /// The advice, as whole sentences.
    cures: Vec<String>,
    /// Whether stored rows are among the signs, and more than one odd row.
    is_in_rows: bool,
}

impl<'a> Mismatch<'a> {
    pub(crate) fn new(zone: &'a Zone, declaration: &'a Declaration) -> Self {
        Self { zone, declaration, signs: Vec::new(), cures: Vec::new(), is_in_rows: false }
    }

    /// Adds a clause that states a fact, and the sentences that cure it.
    pub(crate) fn add(&mut self, sign: String, cures: impl IntoIterator<Item = String>) {
        self.signs.push(sign);
        self.cures.extend(cures);
    }

    /// Takes the times in the newest rows of some tables, each with its column and in minutes from
    /// the present time in UTC. A time in the future is a sign if some zone explains it. Only the
    /// first such time is reported.
    pub(crate) fn add_rows(&mut self, times: &[(String, i64)]) {
        let now = Timestamp::now().as_second();
        let mut in_future = Vec::new();
        for (column, minutes) in times {
            if let Some(seconds) = self.seconds_ahead(now, *minutes) {
                in_future.push((column, seconds));
            }
        }
        let Some(&(column, seconds)) = in_future.first() else { return };

        // One such row among ordinary ones may be a mistake. The only row of a table has no others.
        let rows_of_its_table = times.iter().filter(|(other, _)| other == column).count();
        self.is_in_rows = in_future.len() > 1 || rows_of_its_table == 1;
        let signed_hours = offset_text(seconds);
        let hours = &signed_hours[1..];
        self.signs.push(format!("the newest time in `{column}` is {hours} hours in the future"));

        // The cure of an earlier sign is more specific than this one.
        if self.cures.is_empty() {
            let removal = self.removal();
            self.cures.push(format!(
                "Set DB_TIME_ZONE to the zone of the program that wrote it{removal}."
            ));
        }
    }

    /// Returns how far a stored time is in the future when it is read in the declared zone, if that
    /// is a sign of another zone. The stored time is `lead_minutes` later than `now` in UTC.
    fn seconds_ahead(&self, now: i64, lead_minutes: i64) -> Option<i32> {
        if lead_minutes > MAX_LEAD_MINUTES {
            return None;
        }
        let lead = lead_minutes * 60;
        let ahead = lead - i64::from(self.zone.offset_of_local(now + lead));
        if ahead >= MIN_SECONDS_AHEAD { Some(ahead as i32) } else { None }
    }

    /// Returns the step without which the URL would contradict a new `DB_TIME_ZONE`.
    pub(crate) fn removal(&self) -> String {
        // `DB_TIME_ZONE` overrides a URL that only asks for the zone of the process.
        let is_overridden =
            self.declaration.has_local_url && self.declaration.parameters.len() <= 1;
        match self.declaration.listed_parameters() {
            Some(parameters) if !is_overridden => format!(", and remove {parameters} from the URL"),
            _ => String::new(),
        }
    }

    /// Returns the step without which `DB_TIME_ZONE` would contradict a new zone in the URL.
    pub(crate) fn unsetting(&self) -> String {
        match &self.declaration.variable {
            Some(variable) => format!(", and remove {}", variable.origin),
            None => String::new(),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.signs.is_empty()
    }

    /// Returns the report. `columns` have times without a zone, the most affected first.
    pub(crate) fn report(&self, columns: &[String], is_declared: bool) -> ZoneMismatch {
        let affected = list_columns(columns);
        let text = format!(
            "{}, but the time zone is {}. This affects {affected}. {} If the set-up is deliberate, \
             set DB_TIME_ZONE_CONFIRMED={}. Before you change a zone, read \
             docs/reference/time-zones.md#change-the-zone",
            self.signs.join(", and "),
            self.declaration.describe(self.zone),
            self.cures.join(" "),
            self.zone.setting()
        );
        ZoneMismatch { text, needs_declaration: self.is_in_rows && !is_declared }
    }
}

/// Names the first few columns for the warning, and counts the others.
fn list_columns(columns: &[String]) -> String {
    if columns.is_empty() {
        return "every new column of times".to_owned();
    }
    let named: Vec<_> =
        columns.iter().take(MAX_NAMED_COLUMNS).map(|name| format!("`{name}`")).collect();
    match columns.len() - named.len() {
        0 => named.join(", "),
        more => format!("{} and {more} more", named.join(", ")),
    }
}
