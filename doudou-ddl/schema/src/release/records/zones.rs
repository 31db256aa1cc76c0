//! Records the time zone in which each service stores its times.
//!
//! A record is a row of `doudou_steps`. Earlier releases skip its `kind`, and write none.
//!
//! A record is never a guess. Once a version has run without one, nobody knows the zone of its rows:
//! the next process to start may be a migration job with other settings. So only
//! `DB_TIME_ZONE_CONFIRMED` makes a record then.

use doudou_connect::{Declaration, Target, Zone};
use serde::{Deserialize, Serialize};

use super::local_times::LocalTimes;
use super::store;
use crate::declared::Table;
use crate::declared::names::{STEPS, VERSIONS};
use crate::plan::Error;
use crate::release::model::version::{READER, UNRECORDED, Version, fingerprint};
use crate::{Connection, Program};

/// The value of the column `kind`.
const ZONE: &str = "zone";

/// The program that compares its zone with the records.
#[derive(Debug, Clone, Copy)]
pub struct Caller<'a> {
    /// The name of the service. It is empty for a command, and for a service without versions.
    pub service: &'a str,
    /// The prefix of its tables.
    pub prefix: &'a str,
    /// Its structs. A command needs none.
    pub tables: &'a [Table],
    /// Whether its package has the edition.
    pub has_edition: bool,
}

/// The zone of a service with one table prefix.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Record {
    service: String,
    prefix: String,
    /// The zone's label.
    zone: String,
}

impl Record {
    fn name(&self) -> String {
        format!("doudou_{ZONE}_{}", fingerprint(&[&self.service, &self.prefix]))
    }
}

/// The result of [`compare`].
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Comparison {
    /// The reason why the service must not start.
    pub refusal: Option<String>,
    /// The possible problems that don't stop it.
    pub warnings: Vec<String>,
    /// The line for the log if the zone stays unrecorded until it is confirmed.
    pub note: Option<String>,
    pending: Option<Write>,
}

/// The record to write once the service has started.
#[derive(Debug)]
enum Write {
    Insert(Record),
    Replace(Record),
}

/// Compares the zone of `target`, to which `connection` leads, with the recorded ones.
///
/// # Errors
/// A query fails.
pub async fn compare(
    connection: &mut Connection,
    target: &Target,
    caller: Caller<'_>,
) -> Result<Comparison, Error> {
    let mut comparison = Comparison::default();
    let Some(declaration) = target.declaration() else { return Ok(comparison) };
    let zone = &target.zone().unwrap_or(Zone::UTC);
    let Caller { service, prefix, tables, has_edition } = caller;
    let wanted = Record { service: service.into(), prefix: prefix.into(), zone: zone.label() };
    let is_utc = zone.is_utc() && !connection.converts_times();
    let ignored = declaration.only_parameters().filter(|_| !has_edition && !is_utc);
    let is_service = !service.is_empty();

    // A service records its zone before it counts as started, so the order of these reads matters.
    let started = if ignored.is_some() {
        started_services(connection, is_service).await?
    } else {
        Vec::new()
    };
    let versions =
        if is_service { started_versions(connection, service).await? } else { Vec::new() };
    let records = read(connection, is_service).await?;

    let (own, others): (Vec<_>, Vec<_>) =
        records.iter().partition(|record| record.name() == wanted.name());
    let earlier = started.iter().find(|name| records.iter().all(|record| record.service != **name));
    // With another prefix, a version has had other tables.
    let shares_a_table = |version: &Version| tables.iter().any(|own| version.table(own).is_some());
    match (own.first(), ignored.zip(earlier)) {
        (Some(own), _) if **own == wanted => {}
        (Some(own), _) if zone.fits_label(&own.zone) => {
            comparison.pending = Some(Write::Replace(wanted));
        }
        (Some(own), _) => {
            let times = LocalTimes::find(connection, tables).await?;
            // Without the versions, nothing shows that the record is about no column.
            let has_stored_times =
                versions.is_empty() || versions.iter().any(|version| times.occur_in(version));
            if !has_stored_times {
                comparison.pending = Some(Write::Replace(wanted));
            } else if !times.is_empty() {
                comparison.refusal = Some(refusal(own, declaration, zone));
            }
        }
        (None, Some((parameters, earlier))) => {
            comparison.warnings.push(ambiguity(earlier, &parameters, zone));
        }
        (None, None) if !is_service => {}
        (None, None) if versions.iter().any(shares_a_table) && !declaration.confirms(zone) => {
            comparison.note = Some(unrecorded(service, declaration, zone));
        }
        (None, None) => comparison.pending = Some(Write::Insert(wanted)),
    }

    let others = others
        .iter()
        .filter(|record| !zone.fits_label(&record.zone) && !declaration.confirms(zone));
    comparison.warnings.extend(others.map(|Record { service, zone: stored, .. }| {
        format!(
            "the service `{service}` stores times in {stored}, but here the time zone is {}. If both \
             use the same tables, declare the same zone; otherwise set DB_TIME_ZONE_CONFIRMED={}",
            declaration.describe(zone),
            zone.setting()
        )
    }));
    Ok(comparison)
}

fn refusal(
    Record { service, zone: stored, .. }: &Record,
    own: &Declaration,
    zone: &Zone,
) -> String {
    format!(
        "the service `{service}` has stored its times in {stored}, but the time zone is now {}. \
         Restore the zone, or convert the rows as docs/reference/time-zones.md#change-the-zone \
         shows. Once they are in the new zone, run `{Program} forget --zone {service}`, and set \
         DB_TIME_ZONE_CONFIRMED={}",
        own.describe(zone),
        zone.setting()
    )
}

fn unrecorded(service: &str, own: &Declaration, zone: &Zone) -> String {
    format!(
        "the time zone is {}; it isn't recorded, because `{service}` has run here without a record. \
         If its rows are in this zone, set DB_TIME_ZONE_CONFIRMED={}, so that a start in another \
         zone is refused",
        own.describe(zone),
        zone.setting()
    )
}

fn ambiguity(service: &str, parameters: &str, zone: &Zone) -> String {
    let zone = zone.setting();
    format!(
        "the service `{service}` may have rows of doudou 0.1.10, which are in UTC although the URL \
         has {parameters}; later versions obey that, and store {zone}. If the rows are in UTC, \
         remove {parameters} from the URL, and set DB_TIME_ZONE=UTC. If they were written as the \
         URL says, keep it, and set DB_TIME_ZONE={zone}"
    )
}

impl Comparison {
    /// Records the zone of a service with these structs, unless it is recorded already or in doubt.
    /// Returns a warning if the record can't be written.
    ///
    /// # Errors
    /// A query fails, or an instance that starts at the same time has recorded another zone, and a
    /// column depends on the zone.
    pub async fn record(
        &self,
        connection: &mut Connection,
        tables: &[Table],
    ) -> Result<Option<String>, Error> {
        let Some(write) = &self.pending else { return Ok(None) };
        let (Write::Insert(record) | Write::Replace(record)) = write;
        let name = record.name();
        let state = connection.dialect().string(&serde_json::to_string(record).unwrap_or_default());
        let sql = match write {
            Write::Insert(_) => {
                format!(
                    "INSERT INTO {STEPS} (name, kind, state) VALUES ('{name}', '{ZONE}', {state})"
                )
            }
            Write::Replace(_) => {
                format!("UPDATE {STEPS} SET state = {state} WHERE name = '{name}'")
            }
        };
        let Err(error) = store::write(connection, sql).await else { return Ok(None) };

        let is_same = |zone: &str| {
            zone == record.zone
                || zone.parse().is_ok_and(|parsed: Zone| parsed.fits_label(&record.zone))
        };
        let records = read(connection, true).await?;
        match (records.iter().find(|stored| stored.name() == name), write) {
            (Some(stored), _) if is_same(&stored.zone) => Ok(None),
            (Some(Record { service, zone, .. }), Write::Insert(_)) => {
                if LocalTimes::find(connection, tables).await?.is_empty() {
                    return Ok(None);
                }
                Err(Error::Options(format!(
                    "another instance of `{service}` stores times in {zone}, not in {}; declare the \
                     same time zone for all",
                    record.zone
                )))
            }
            _ => Ok(Some(format!("the time zone is not recorded: {error}"))),
        }
    }
}

/// Deletes the zones of a service. Returns a label for each.
pub(super) async fn forget(
    connection: &mut Connection,
    service: &str,
) -> Result<Vec<String>, Error> {
    let mut labels = Vec::new();
    for record in read(connection, true).await?.iter().filter(|record| record.service == service) {
        let sql = format!("DELETE FROM {STEPS} WHERE name = '{}'", record.name());
        store::write(connection, sql).await?;
        labels.push(format!("the time zone {} of {service}", record.zone));
    }
    Ok(labels)
}

async fn read(connection: &mut Connection, waits: bool) -> Result<Vec<Record>, Error> {
    let query = format!("SELECT state FROM {STEPS} WHERE kind = '{ZONE}' ORDER BY name");
    let states = column(connection, STEPS, &query, waits).await?;
    Ok(states.iter().filter_map(|state| serde_json::from_str(state).ok()).collect())
}

async fn started_services(connection: &mut Connection, waits: bool) -> Result<Vec<String>, Error> {
    let query = format!(
        "SELECT DISTINCT service FROM {VERSIONS} WHERE has_started = 1 AND service <> '' \
         AND name NOT IN ('{READER}', '{UNRECORDED}') ORDER BY service"
    );
    column(connection, VERSIONS, &query, waits).await
}

/// Returns the versions of a service that have completed a startup.
async fn started_versions(
    connection: &mut Connection,
    service: &str,
) -> Result<Vec<Version>, Error> {
    let mut versions = store::read(connection).await?.versions;
    versions.retain(|version| version.service == service && version.was_applied());
    Ok(versions)
}

/// Returns the values of a query on a table that may not exist. Unless it `waits`, a table that
/// stays locked for one attempt has none, because a warning must not stop a command.
async fn column(
    connection: &mut Connection,
    table: &str,
    query: &str,
    waits: bool,
) -> Result<Vec<String>, Error> {
    const DOING: &str = "reading the recorded time zones";
    let rows = if !store::exists(connection, table).await? {
        Vec::new()
    } else if waits {
        connection.query(DOING, query).await?
    } else {
        connection.attempt(DOING, query).await?.unwrap_or_default()
    };
    Ok(rows.into_iter().flatten().flatten().collect())
}
