//! Words the warning that a server or its rows contradict the time zone.
//!
//! The zone of another program can't be seen, so the warning has a cure for each likely one.

use jiff::Timestamp;

use crate::zone::offset_text;
use crate::{Declaration, Zone};

/// A regular expression for the names of the columns that record a write, and so hold no future time.
pub(crate) const STAMPS: &str = "^(gmt_)?(creat|updat|modif|insert)";

/// The most columns that a warning names.
const NAMED: usize = 5;

/// The contradictions of a zone, and their cures.
pub(crate) struct Mismatch<'a> {
    zone: &'a Zone,
    declaration: &'a Declaration,
    signs: Vec<String>,
    cures: Vec<String>,
}

impl<'a> Mismatch<'a> {
    pub(crate) fn new(zone: &'a Zone, declaration: &'a Declaration) -> Self {
        Self { zone, declaration, signs: Vec::new(), cures: Vec::new() }
    }

    /// Adds a clause that states a fact, and the sentences that cure it.
    pub(crate) fn add(&mut self, sign: String, cures: impl IntoIterator<Item = String>) {
        self.signs.push(sign);
        self.cures.extend(cures);
    }

    /// Takes the newest time of some columns, in minutes from the present time in UTC. A time in the
    /// future is a sign if some zone explains it.
    pub(crate) fn add_rows(&mut self, columns: impl IntoIterator<Item = (String, i64)>) {
        let now = Timestamp::now().as_second();
        let mut future =
            columns.into_iter().filter(|column| column.1 <= 14 * 60 + 5).filter_map(|column| {
                let seconds =
                    column.1 * 60 - i64::from(self.zone.offset_of_local(now + column.1 * 60));
                (seconds >= 20 * 60).then_some((column.0, seconds as i32))
            });
        let Some((column, seconds)) = future.next() else { return };
        let ahead = &offset_text(seconds)[1..];
        self.signs.push(format!("the newest time in `{column}` is {ahead} hours in the future"));
        if self.cures.is_empty() {
            let removal = self.removal();
            self.cures.push(format!(
                "Set DB_TIME_ZONE to the zone of the program that wrote it{removal}."
            ));
        }
    }

    /// Returns the step without which the URL would contradict a new `DB_TIME_ZONE`.
    pub(crate) fn removal(&self) -> String {
        let gives_way = self.declaration.has_local_url && self.declaration.parameters.len() <= 1;
        let listed = self.declaration.listed_parameters().filter(|_| !gives_way);
        listed
            .map(|parameters| format!(", and remove {parameters} from the URL"))
            .unwrap_or_default()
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

    /// Returns the warning. `columns` have times without a zone, the most affected first.
    pub(crate) fn text(&self, columns: &[String]) -> String {
        let named: Vec<_> = columns.iter().take(NAMED).map(|name| format!("`{name}`")).collect();
        let affected = match columns.len().saturating_sub(NAMED) {
            _ if named.is_empty() => "every new column of times".to_owned(),
            0 => named.join(", "),
            more => format!("{} and {more} more", named.join(", ")),
        };
        format!(
            "{}, but the time zone is {}. This affects {affected}. {} If the set-up is deliberate, \
             set DB_TIME_ZONE_CONFIRMED={}. Before you change a zone, read \
             docs/reference/time-zones.md#change-the-zone",
            self.signs.join(", and "),
            self.declaration.describe(self.zone),
            self.cures.join(" "),
            self.zone.setting()
        )
    }
}
