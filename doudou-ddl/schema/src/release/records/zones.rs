//! Records the time zone in which each service stores its times.
//!
//! A record is a row of `doudou_steps`. Earlier releases skip its `kind`, and write none.
//!
//! A record is never a guess. Once a version has run without one, the zone of its rows is unknown,
//! because the next process to start may be a migration job with other settings. The zone is then
//! recorded only if `DB_TIME_ZONE_CONFIRMED` names it.

use doudou_connect::{Declaration, Target, Zone};
use serde::{Deserialize, Serialize};

use super::local_times::LocalTimes;
use super::store;
use crate::declared::Table;
use crate::declared::names::{STEPS, VERSIONS};
use crate::plan::Error;
use crate::release::model::usage::former_name;
use crate::release::model::version::{READER, UNRECORDED, Version, fingerprint};
use crate::{Connection, Program};

/// The value of the column `kind`.
const ZONE: &str = "zone";

/// The `kind` of a row whose `state` names a service that has had a record until `forget --zone`.
const HAD_ZONE: &str = "had_zone";

/// The program that compares its zone with the records.
#[derive(Debug, Clone, Copy)]
pub struct Caller<'a> {
    /// The name of the service. It is empty for a command, and for a service without versions.
    pub service: &'a str,
    /// The prefix of its tables.
    pub prefix: &'a str,
    /// Its structs. A command needs none.
    pub tables: &'a [Table],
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

/// The way in which a read treats a table that another session has locked.
#[derive(Clone, Copy, PartialEq, Eq)]
enum IfLocked {
    Wait,
    /// The table counts as empty if it stays locked for one attempt.
    Skip,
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
    let Caller { service, prefix, tables } = caller;
    let wanted = Record { service: service.into(), prefix: prefix.into(), zone: zone.label() };
    let is_service = !service.is_empty();
    // A command reads the records only to warn, and a warning must not stop it.
    let if_locked = if is_service { IfLocked::Wait } else { IfLocked::Skip };

    // doudou 0.1.10 ignored a zone in the URL's parameters, and stored UTC. So if only they declare
    // another zone, the rows of a service that has never had a record may be in either.
    let is_utc = zone.is_utc() && !connection.converts_times();
    let once_ignored = if is_utc { None } else { declaration.only_parameters() };

    // A service records its zone before it counts as started. So the zones are read last, or else a
    // service that starts meanwhile would seem to have run without a record.
    let started = if once_ignored.is_some() {
        started_services(connection, if_locked).await?
    } else {
        Vec::new()
    };
    let versions =
        if is_service { started_versions(connection, service).await? } else { Vec::new() };
    let records = read(connection, if_locked).await?;

    let (own, others): (Vec<_>, Vec<_>) =
        records.iter().partition(|record| record.name() == wanted.name());
    let without_record =
        started.iter().find(|name| records.iter().all(|record| record.service != **name));

    match own.first() {
        Some(own) if **own == wanted => {}
        // The zone has another name, but the same offsets.
        Some(own) if zone.fits_label(&own.zone) => {
            comparison.pending = Some(Write::Replace(wanted));
        }
        // The zone has changed, which is harmless only if no stored value depends on it.
        Some(own) => {
            let times = LocalTimes::find(connection, tables).await?;
            // Without recorded versions, nothing shows that the service has stored no times.
            let has_stored_times =
                versions.is_empty() || versions.iter().any(|version| times.occur_in(version));
            if !has_stored_times {
                comparison.pending = Some(Write::Replace(wanted));
            } else if !times.is_empty() {
                comparison.refusal = Some(refusal(own, declaration, zone));
            }
        }
        None => {
            if let (Some(parameters), Some(earlier)) = (&once_ignored, without_record) {
                comparison.warnings.push(ambiguity(earlier, parameters, zone));
            } else if is_service {
                if have_used_any(&versions, tables) && !declaration.confirms(zone) {
                    comparison.note = Some(unrecorded(service, declaration, zone));
                } else if let Some(mismatch) = undeclared_zone(connection, target, tables).await {
                    // Only a first start is refused, so that no row can stop a working service.
                    comparison.refusal = Some(mismatch);
                } else {
                    comparison.pending = Some(Write::Insert(wanted));
                }
            }
        }
    }

    for other in others {
        if !zone.fits_label(&other.zone) && !declaration.confirms(zone) {
            comparison.warnings.push(disagreement(other, declaration, zone));
        }
    }
    Ok(comparison)
}

/// Returns the report of a mismatch if the rows of `tables` aren't in UTC, and no zone is declared.
async fn undeclared_zone(
    connection: &mut Connection,
    target: &Target,
    tables: &[Table],
) -> Option<String> {
    if target.zone().is_some() {
        return None;
    }
    let names: Vec<_> = tables
        .iter()
        .flat_map(|own| former_name(own).into_iter().chain([own.full_name()]))
        .collect();
    let mismatch = Box::pin(connection.zone_mismatch(Some(&names))).await?;
    if mismatch.needs_declaration { Some(mismatch.text) } else { None }
}

/// Whether one of `versions` has used one of `tables`. A version with another prefix has had other
/// tables.
fn have_used_any(versions: &[Version], tables: &[Table]) -> bool {
    versions.iter().any(|version| tables.iter().any(|own| version.table(own).is_some()))
}

/// Returns the warning that another service, or one with another prefix, has a different zone.
fn disagreement(other: &Record, own: &Declaration, zone: &Zone) -> String {
    let Record { service, zone: stored, .. } = other;
    format!(
        "the service `{service}` stores times in {stored}, but here the time zone is {}. If both \
         use the same tables, declare the same zone; otherwise set DB_TIME_ZONE_CONFIRMED={}",
        own.describe(zone),
        zone.setting()
    )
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

        // The write may have failed because another instance has just recorded its zone.
        let records = read(connection, IfLocked::Wait).await?;
        match (records.iter().find(|stored| stored.name() == name), write) {
            (Some(stored), _) if is_same_zone(&stored.zone, &record.zone) => Ok(None),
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

/// Whether two labels name zones with the same offsets.
fn is_same_zone(one: &str, other: &str) -> bool {
    one == other || one.parse().is_ok_and(|zone: Zone| zone.fits_label(other))
}

/// Deletes the zones of a service. Returns a label for each.
pub(super) async fn forget(
    connection: &mut Connection,
    service: &str,
) -> Result<Vec<String>, Error> {
    let mut records = read(connection, IfLocked::Wait).await?;
    records.retain(|record| record.service == service);
    // The note comes first, so that an interruption leaves it or the record.
    if !records.is_empty() {
        note_forgotten(connection, service).await?;
    }
    let mut labels = Vec::new();
    for record in records {
        let sql = format!("DELETE FROM {STEPS} WHERE name = '{}'", record.name());
        store::write(connection, sql).await?;
        labels.push(format!("the time zone {} of {service}", record.zone));
    }
    Ok(labels)
}

/// Notes that a service has had a record. Otherwise, its versions would look like those of 0.1.10.
async fn note_forgotten(connection: &mut Connection, service: &str) -> Result<(), Error> {
    let name = format!("doudou_{HAD_ZONE}_{}", fingerprint(&[service]));
    let state = connection.dialect().string(service);
    let sql = format!(
        "DELETE FROM {STEPS} WHERE name = '{name}'; \
         INSERT INTO {STEPS} (name, kind, state) VALUES ('{name}', '{HAD_ZONE}', {state})"
    );
    store::write(connection, sql).await
}

async fn read(connection: &mut Connection, if_locked: IfLocked) -> Result<Vec<Record>, Error> {
    let query = format!("SELECT state FROM {STEPS} WHERE kind = '{ZONE}' ORDER BY name");
    let states = query_values(connection, STEPS, &query, if_locked).await?;
    Ok(states.iter().filter_map(|state| serde_json::from_str(state).ok()).collect())
}

/// Returns the names of the services of which a version has completed a startup, except for those
/// whose record was forgotten.
async fn started_services(
    connection: &mut Connection,
    if_locked: IfLocked,
) -> Result<Vec<String>, Error> {
    let query = format!(
        "SELECT DISTINCT service FROM {VERSIONS} WHERE has_started = 1 AND service <> '' \
         AND name NOT IN ('{READER}', '{UNRECORDED}') ORDER BY service"
    );
    let mut services = query_values(connection, VERSIONS, &query, if_locked).await?;

    let query = format!("SELECT state FROM {STEPS} WHERE kind = '{HAD_ZONE}'");
    let forgotten = query_values(connection, STEPS, &query, if_locked).await?;
    services.retain(|service| !forgotten.contains(service));
    Ok(services)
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

/// Returns the values of a query on `table`, or none if that doesn't exist.
async fn query_values(
    connection: &mut Connection,
    table: &str,
    query: &str,
    if_locked: IfLocked,
) -> Result<Vec<String>, Error> {
    const DOING: &str = "reading the recorded time zones";
    let rows = if !store::exists(connection, table).await? {
        Vec::new()
    } else if if_locked == IfLocked::Wait {
        connection.query(DOING, query).await?
    } else {
        connection.attempt(DOING, query).await?.unwrap_or_default()
    };
    Ok(rows.into_iter().flatten().flatten().collect())
}
