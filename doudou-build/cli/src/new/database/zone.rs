//! The time zone in which generated methods write.
//!
//! The ORM follows a declared zone, so the methods need no code for it. They compute local time
//! themselves only where none is declared: on SQLite, and in projects whose structs have `local_time`.

use super::conventions::Recogniser;
use crate::output;

const UTC: &str = "timestamps without a time zone are written in UTC: if another program writes \
    local time, as go-doudou does, set DB_TIME_ZONE in .env to its zone, such as Asia/Shanghai, \
    and otherwise to UTC. SQLite has no zone, and needs --local-time instead";

const ONLY_GENERATED: &str = "only the generated methods and soft deletes write local time; your own \
    writes and the database's defaults use UTC. On a database server, set DB_TIME_ZONE=Local instead \
    of --local-time. Give all programs that write these times the same `TZ`";

impl Recogniser {
    /// Whether generated code must compute the local time for a column without a time zone.
    pub(super) fn is_local(&mut self) -> bool {
        self.assumes_utc = self.zone.is_none() && !self.options.local_time;
        self.computes_local_time()
    }

    pub(super) fn computes_local_time(&self) -> bool {
        self.zone.is_none() && self.options.local_time
    }

    /// Whether a time that generated code formats as a text is in the zone of the process.
    pub(super) fn formats_local_time(&mut self, place: &str) -> bool {
        let Some(zone) = self.zone.as_ref().filter(|zone| !zone.is_utc()) else {
            return self.is_local();
        };
        output::warning(format!(
            "{place} is a text in the zone of the process: run it with `TZ={zone}`"
        ));
        true
    }

    /// Says in which zone times are written. `doubt` is a sign of another zone than UTC.
    pub(super) fn report_zone(&self, doubt: Option<String>) {
        match (&self.zone, doubt) {
            (Some(zone), _) if zone.is_utc() => {}
            (Some(zone), _) => output::note(format!(
                "all times without a zone are in the local time of {zone}: docs/reference/time-zones.md \
                 has the rules"
            )),
            (None, _) if self.options.local_time => output::warning(ONLY_GENERATED),
            (None, Some(doubt)) => output::warning(doubt),
            (None, None) if self.assumes_utc => output::warning(UTC),
            (None, None) => {}
        }
    }
}

/// Returns the lines of `.env` that declare a zone.
pub(super) fn setting(zone: &str) -> String {
    format!(
        "\n# The zone of the times that the tables store without one. `Local` is that of the process.\n\
         DB_TIME_ZONE={zone}\n"
    )
}
