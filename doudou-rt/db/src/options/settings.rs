//! Describes the settings of the database for the configuration page.

use std::sync::OnceLock;

use doudou_connect::settings::{
    ALLOW_UNSAFE_TOPOLOGY, About, BACKFILL_REPLICAS, BATCH_INSERTS, BATCH_READS, BLOCKING_ROWS,
    DATABASE_URL, DIRECT_URL, FINISH_RENAMES, KEEPALIVES, PIPELINE, POOL_SIZE, PREFIX,
    REPLICA_MAX_LAG, REPLICAS, ROLLBACK_WINDOW, SHARE_READS, SLOW_MS, SYNC, TENANT_ROLE, TIME_ZONE,
    TIME_ZONE_CONFIRMED, TIMEOUT_MS, WAIT_MS,
};
use doudou_connect::{Target, Zone};

use super::Options;

/// The settings of the first database that this process opened.
static OPENED: OnceLock<Vec<Setting>> = OnceLock::new();

/// The first time zone that an opened database has declared.
static ZONE: OnceLock<Zone> = OnceLock::new();

/// A variable with its effective value.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Setting {
    /// The variable.
    pub about: About,
    /// The effective value. It contains no password.
    pub value: String,
    /// The source of the value.
    pub source: Source,
}

/// The source of a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Source {
    /// The built-in default.
    Default,
    /// The environment of the process.
    Environment,
    /// A `.env` file.
    File,
    /// The code of the program.
    Program,
}

/// Returns the settings of the first database that this process opened, if there is one.
pub fn settings() -> &'static [Setting] {
    OPENED.get().map_or(&[], Vec::as_slice)
}

/// Returns the time zone of the service. If no opened database declares one, as in a test, it is that
/// of the variables.
pub fn declared_zone() -> Option<&'static Zone> {
    static FROM_VARIABLES: OnceLock<Option<Zone>> = OnceLock::new();
    ZONE.get().or_else(|| FROM_VARIABLES.get_or_init(zone_from_variables).as_ref())
}

/// Reads `DB_TIME_ZONE`, or else the zone of the database's URL. Any error yields `None`.
fn zone_from_variables() -> Option<Zone> {
    let files = crate::env::load().ok()?;
    let lookup = crate::env::lookup(&files);
    if let Some(zone) = TIME_ZONE.read(&|name| Some(lookup(name)?.value)).ok()? {
        return Some(zone);
    }
    let chosen = Target::choose(&|name| Ok(lookup(name)), &files.profile).ok()?;
    chosen.target.zone()
}

/// Records the options of a database, unless it is not the first.
pub(crate) fn publish(options: &Options) {
    if let Some(zone) = &options.zone {
        ZONE.get_or_init(|| zone.clone());
    }
    OPENED.get_or_init(|| effective_settings(options));
}

/// Describes the options. The source of a value is the program if code has changed the value since
/// it was read.
fn effective_settings(options: &Options) -> Vec<Setting> {
    let current = describe(options, |_| Source::Program);
    let mut settings = Vec::new();
    for (setting, as_read) in current.into_iter().zip(&options.as_read) {
        let is_changed = setting.value != as_read.value;
        settings.push(if is_changed { setting } else { as_read.clone() });
    }
    settings
}

/// Describes the options. `source` takes the name of a variable.
pub(crate) fn describe(options: &Options, source: impl Fn(&str) -> Source) -> Vec<Setting> {
    let confirmed =
        options.target.declaration().and_then(|declaration| declaration.confirmed.as_ref());
    let values = [
        (DATABASE_URL, options.target.to_string()),
        (PREFIX.about, options.prefix.clone()),
        (TIME_ZONE.about, options.zone.as_ref().map_or_default(Zone::to_string)),
        (TIME_ZONE_CONFIRMED.about, confirmed.map_or_default(Zone::to_string)),
        (POOL_SIZE.about, options.pool_size.to_string()),
        (WAIT_MS.about, options.wait.as_millis().to_string()),
        (TIMEOUT_MS.about, options.timeout.unwrap_or_default().as_millis().to_string()),
        (SLOW_MS.about, options.slow.as_millis().to_string()),
        (
            SYNC.about,
            if options.is_sync_unset {
                String::new()
            } else {
                format!("{:?}", options.sync).to_lowercase()
            },
        ),
        (ROLLBACK_WINDOW.about, format!("{}s", options.window().as_secs())),
        (FINISH_RENAMES.about, options.finish_renames.to_string()),
        (BLOCKING_ROWS.about, options.blocking_rows.to_string()),
        (DIRECT_URL.about, options.direct.as_ref().map_or_default(Target::to_string)),
        (BACKFILL_REPLICAS.about, options.backfill_replicas.to_string()),
        (REPLICAS.about, options.replicas.to_string()),
        (REPLICA_MAX_LAG.about, format!("{:?}", options.replica_max_lag)),
        (TENANT_ROLE.about, options.tenant_role.clone().unwrap_or_default()),
        (ALLOW_UNSAFE_TOPOLOGY.about, options.allow_unsafe_topology.to_string()),
        (KEEPALIVES.about, options.keepalives.to_string()),
        (PIPELINE.about, options.pipeline.to_string()),
        (BATCH_READS.about, options.batch_reads.to_string()),
        (SHARE_READS.about, options.share_reads.to_string()),
        (BATCH_INSERTS.about, options.batch_inserts.to_string()),
    ];
    let setting = |(about, value): (About, _)| Setting { about, value, source: source(about.name) };
    values.map(setting).into()
}
