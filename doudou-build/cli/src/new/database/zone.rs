//! The time zone in which generated methods write.
//!
//! The ORM follows a declared zone, so the methods need no code for it. They compute local time
//! themselves only where none is declared: on SQLite, and in projects whose structs have `local_time`.

use doudou_connect::settings::is_local;
use doudou_connect::{Zone, ZoneMismatch};

use super::conventions::Recogniser;
use super::findings;
use crate::outcome::{Result, failure};

const UTC: &str = "timestamps without a time zone are written in UTC: if another program writes \
    local time, as go-doudou does, set DB_TIME_ZONE in .env to its zone, such as Asia/Shanghai, \
    and otherwise to UTC. SQLite has no zone, and needs --local-time instead";

const ONLY_GENERATED: &str = "only the generated methods and soft deletes write local time; your own \
    writes and the database's defaults use UTC. On a database server, set DB_TIME_ZONE to the zone's \
    name instead of using --local-time. Give all programs that write these times the same `TZ`";

/// The lines of `.env` that confirm UTC.
pub(super) const CONFIRMATION: &str =
    "\n# The tables store their times in UTC, whatever they suggest.\nDB_TIME_ZONE_CONFIRMED=UTC\n";

impl Recogniser {
    /// Whether generated code must compute the local time for a column without a time zone.
    /// If that column gets UTC for lack of any setting, this is noted for [`Self::report_zone`].
    pub(super) fn is_local(&mut self) -> bool {
        self.assumes_utc = self.zone.is_none() && !self.options.local_time;
        self.computes_local_time()
    }

    pub(super) fn computes_local_time(&self) -> bool {
        self.zone.is_none() && self.options.local_time
    }

    /// Whether a time that generated code formats as a text is in the zone of the process.
    pub(super) fn formats_local_time(&mut self, place: &str) -> bool {
        if let Some(zone) = &self.zone
            && !zone.is_utc()
        {
            findings::warning(format!(
                "the text in {place} is in the zone of the process: run it with `TZ={zone}`"
            ));
            return true;
        }
        self.is_local()
    }

    /// Says in which zone times are written. Fails if `mismatch` shows that UTC would be wrong.
    pub(super) fn report_zone(&self, mismatch: Option<ZoneMismatch>) -> Result<()> {
        match &self.zone {
            Some(zone) if zone.is_utc() => {}
            Some(zone) => findings::note(format!(
                "all times without a zone are in the local time of {zone}: docs/reference/time-zones.md \
                 has the rules"
            )),
            None if self.options.local_time => {
                findings::warning(ONLY_GENERATED.to_owned());
                return Ok(());
            }
            None if self.assumes_utc && mismatch.is_none() => findings::warning(UTC.to_owned()),
            None => {}
        }
        match mismatch {
            Some(mismatch) if mismatch.needs_declaration => {
                return Err(failure!("{}", mismatch.text));
            }
            Some(mismatch) => findings::warning(mismatch.text),
            None => {}
        }
        Ok(())
    }
}

/// Returns the lines of `.env` that declare a zone.
pub(super) fn setting(zone: &str) -> String {
    format!("\n# The zone of the times that the tables store without one.\nDB_TIME_ZONE={zone}\n")
}

/// Returns the name or the offset of this machine's zone.
pub(super) fn local_name() -> Option<String> {
    "Local".parse::<Zone>().ok()?.name()
}

/// Replaces each `Local` among the zones of a URL by the name of this machine's zone. With
/// `has_setting`, it leaves a lone one out, so that the zone can be changed in one place.
pub(super) fn without_local(url: &str, has_setting: bool) -> String {
    let Some((address, parameters)) = url.split_once('?') else { return url.to_owned() };
    let is_zone =
        |name: &str| name.eq_ignore_ascii_case("loc") || name.to_lowercase().contains("zone");
    let names = parameters.split('&').filter_map(|parameter| parameter.split('=').next());
    let is_needless = has_setting && names.filter(|name| is_zone(name)).count() == 1;

    let mut kept = Vec::new();
    for parameter in parameters.split('&') {
        match parameter.split_once('=') {
            Some((name, value)) if is_zone(name) && is_local(value) => {
                if is_needless {
                    continue;
                }
                let zone = local_name().map_or(value.to_owned(), |zone| zone.replace('+', "%2B"));
                kept.push(format!("{name}={zone}"));
            }
            _ => kept.push(parameter.to_owned()),
        }
    }
    let query = kept.join("&");
    if query.is_empty() { address.to_owned() } else { format!("{address}?{query}") }
}
