//! The `DB_*` variables, each declared once for the ORM, its configuration page and the commands.

use std::num::NonZeroU32;
use std::ops::RangeInclusive;
use std::str::FromStr;
use std::time::Duration;

pub use crate::declaration::is_local;
use crate::{Error, Replicas, Target, Zone};

/// The limits of `DB_ROLLBACK_WINDOW`.
pub const ROLLBACK_WINDOW_LIMITS: RangeInclusive<Duration> =
    Duration::from_secs(1)..=Duration::from_hours(24 * 365);

/// The limits of `DB_REPLICA_MAX_LAG`. The cookie of a bookmark lasts as long as the upper one.
const REPLICA_LAG_LIMITS: RangeInclusive<Duration> =
    Duration::from_secs(1)..=Duration::from_mins(5);

const SWITCH: &str = "`true` or `false`";
const MILLIS: &str = "a whole number of milliseconds";

/// The description of a variable.
#[derive(Debug, Clone, Copy)]
pub struct About {
    /// The name in the environment.
    pub name: &'static str,
    /// The accepted form, worded to follow "must be".
    pub accepts: &'static str,
    /// The value without the variable.
    pub default: &'static str,
    /// The meaning, in Markdown.
    pub doc: &'static str,
}

/// A variable whose value is a `T`.
#[derive(Debug)]
pub struct Setting<T> {
    /// Its description.
    pub about: About,
    /// The parser of its value. An error is the rest of a sentence that begins with the name.
    parse: fn(&str) -> Result<T, String>,
}

/// Returns the value of a variable, unless that is unset or empty.
pub type Values<'a> = &'a dyn Fn(&str) -> Option<String>;

impl<T> Setting<T> {
    /// Parses the variable, or else its default.
    ///
    /// # Errors
    /// The value is invalid.
    pub fn read(&self, values: Values<'_>) -> Result<T, Error> {
        let About { name, default, .. } = self.about;
        let value = values(name);
        let text = value.as_deref().unwrap_or(default);
        (self.parse)(text).map_err(|problem| Error::Options(format!("{name}{problem}")))
    }
}

/// The database. [`Target::choose`](crate::Target::choose) reads it.
pub const DATABASE_URL: About = About {
    name: "DATABASE_URL",
    accepts: "a `postgres:`, `mysql:`, `mariadb:`, `jdbc:mysql:` or `sqlite:` URL",
    default: "",
    doc: "the database and its account, also from `DB_HOST`, `DB_PORT`, `DB_USER`, `DB_PASSWD` \
          and `DB_SCHEMA`; shown without the password",
};

/// The server on which tests create their databases.
pub const TEST_URL: &str = "DB_TEST_URL";

/// Declares a [`Setting`] for each row, and [`names`]. A row has the name, the accepted form, the
/// default, the constant with its type and its parser, and the meaning.
macro_rules! settings {
    ($(($name:literal, $accepts:expr, $default:expr, $constant:ident: $type:ty = $parse:expr, $doc:literal),)*) => {
        $(
            #[doc = $doc]
            pub const $constant: Setting<$type> = Setting {
                about: About { name: $name, accepts: $accepts, default: $default, doc: $doc },
                parse: $parse,
            };
        )*

        /// Returns the names of all variables of the database.
        pub fn names() -> impl Iterator<Item = &'static str> {
            [DATABASE_URL.name, TEST_URL, $($name),*].into_iter().chain(crate::variables::PARTS)
        }
    };
}

settings! {
    ("DB_PREFIX", "any text", "", PREFIX: String = text,
        "prefix of the table names"),
    ("DB_TIME_ZONE", "a zone such as `Asia/Shanghai`, an offset such as `+08:00`, or `Local`", "", TIME_ZONE: Option<Zone> = zone,
        "zone of the times that are stored without one; empty means that of the URL, or else UTC"),
    ("DB_TIME_ZONE_CONFIRMED", "a zone such as `Asia/Shanghai`, or an offset such as `+08:00`", "", TIME_ZONE_CONFIRMED: Option<Zone> = named_zone,
        "ends the warnings that the server, the rows or another service contradict this zone, and lets a service that has run without a record of its zone record this one"),
    ("DB_POOL_SIZE", "a whole number from 1", "10", POOL_SIZE: NonZeroU32 = number,
        "maximum number of connections"),
    ("DB_WAIT_MS", MILLIS, "30000", WAIT_MS: NonZeroU32 = number,
        "maximum wait for a connection or for a lock on the file"),
    ("DB_TIMEOUT_MS", MILLIS, "0", TIMEOUT_MS: u32 = number,
        "maximum time of one statement; 0 is unlimited"),
    ("DB_SLOW_MS", MILLIS, "1000", SLOW_MS: u32 = number,
        "statements that take at least this long are logged"),
    ("DB_SYNC", "`apply`, `check` or `off`", "", SYNC: Option<SyncMode> = sync_mode,
        "action if the tables differ from the structs; empty means `apply`, but `check` for `Db::sync` outside development"),
    ("DB_ROLLBACK_WINDOW", "a duration from `1s` to `8760h`", "24h", ROLLBACK_WINDOW: Duration = |text| time(text, &ROLLBACK_WINDOW_LIMITS, "1s to 8760h, such as 30m or 72h"),
        "time for which the tables stay fit for this version after it was last seen"),
    ("DB_FINISH_RENAMES", SWITCH, "false", FINISH_RENAMES: bool = switch,
        "whether the service removes an old name once no version needs it"),
    ("DB_BLOCKING_ROWS", "a whole number", "100000", BLOCKING_ROWS: u64 = number,
        "most rows of a table whose writers a start may block"),
    ("DB_DIRECT_URL", "a `postgres:`, `mysql:`, `mariadb:` or `jdbc:mysql:` URL", "", DIRECT_URL: Option<Target> = server,
        "the same database without its proxy or pooler, for migrations; shown without the password"),
    ("DB_BACKFILL_REPLICAS", "database URLs, separated by spaces or commas", "", BACKFILL_REPLICAS: Replicas = replicas,
        "replicas for which a backfill pauses; shown without the passwords"),
    ("DB_REPLICAS", "database URLs, separated by spaces or commas", "", REPLICAS: Replicas = replicas,
        "read replicas for `db.replica()`; shown without the passwords"),
    ("DB_REPLICA_MAX_LAG", "a time from 1s to 5m", "10s", REPLICA_MAX_LAG: Duration = |text| time(text, &REPLICA_LAG_LIMITS, "1s to 5m, such as 30s"),
        "replication lag beyond which a read replica is not used"),
    ("DB_TENANT_ROLE", "a role of PostgreSQL", "", TENANT_ROLE: String = text,
        "turns on row-level security for a tenant's raw SQL"),
    ("DB_ALLOW_UNSAFE_TOPOLOGY", SWITCH, "false", ALLOW_UNSAFE_TOPOLOGY: bool = switch,
        "whether a cluster or a proxy on which a guarantee doesn't hold only causes a warning"),
    ("DB_KEEPALIVES", SWITCH, "false", KEEPALIVES: bool = switch,
        "whether the pool sends TCP keepalives"),
    ("DB_PIPELINE", SWITCH, if cfg!(feature = "pipeline") { "true" } else { "false" }, PIPELINE: bool = switch,
        "whether statements to PostgreSQL share round trips"),
    ("DB_BATCH_READS", SWITCH, "true", BATCH_READS: bool = switch,
        "whether a busy pool batches the reads of several requests"),
    ("DB_SHARE_READS", SWITCH, "false", SHARE_READS: bool = switch,
        "whether a busy pool also batches the reads whose cost is not bounded"),
    ("DB_BATCH_INSERTS", SWITCH, "true", BATCH_INSERTS: bool = switch,
        "whether a busy pool batches the inserts of several requests"),
}

// The parsers of the settings. Each error is appended to the variable's name, so it begins with a
// space or a colon.

fn text(text: &str) -> Result<String, String> {
    Ok(text.to_owned())
}

fn number<N: FromStr>(text: &str) -> Result<N, String> {
    text.trim().parse().map_err(|_| format!(" is `{text}`; expected a positive whole number"))
}

/// Reads a duration within `limits`, which `expected` puts in words.
fn time(text: &str, limits: &RangeInclusive<Duration>, expected: &str) -> Result<Duration, String> {
    let time = doudou_text::parse_duration(text.trim()).filter(|time| limits.contains(time));
    time.ok_or_else(|| format!(" is `{text}`; expected a time from {expected}"))
}

/// Reads a boolean in any of its usual spellings.
fn switch(text: &str) -> Result<bool, String> {
    match &*text.trim().to_lowercase() {
        "false" | "0" | "no" | "off" => Ok(false),
        "true" | "1" | "yes" | "on" => Ok(true),
        other => Err(format!(" is `{other}`; use true or false")),
    }
}

fn replicas(text: &str) -> Result<Replicas, String> {
    Replicas::parse(text).map_err(|error| format!(": {error}"))
}

/// Reads the URL of a database server. An empty text means none.
fn server(text: &str) -> Result<Option<Target>, String> {
    if text.is_empty() {
        return Ok(None);
    }
    let (target, _) = Target::parse(text).map_err(|error| format!(": {error}"))?;
    if target.location().hosts.is_empty() {
        return Err(" names a file; remove it, because only a server can have a proxy".to_owned());
    }
    Ok(Some(target))
}

/// Reads a time zone. An empty text means none.
fn zone(text: &str) -> Result<Option<Zone>, String> {
    if text.is_empty() {
        return Ok(None);
    }
    let zone = text.parse::<Zone>().map_err(|error| format!(": {error}"))?;
    Ok(Some(zone))
}

/// Like [`zone`], but refuses `Local`, which would confirm whichever zone the process has.
fn named_zone(text: &str) -> Result<Option<Zone>, String> {
    if is_local(text) {
        return Err(" is `Local`; write the zone's name".to_owned());
    }
    zone(text)
}

/// Reads `DB_SYNC`. An empty text means none, because the default depends on the caller.
fn sync_mode(text: &str) -> Result<Option<SyncMode>, String> {
    if text.is_empty() {
        return Ok(None);
    }
    match &*text.trim().to_lowercase() {
        "apply" => Ok(Some(SyncMode::Apply)),
        "check" => Ok(Some(SyncMode::Check)),
        "off" => Ok(Some(SyncMode::Off)),
        other => Err(format!(" is `{other}`; use apply, check or off")),
    }
}

/// A value of `DB_SYNC`.
#[derive(Debug, Clone, Copy)]
pub enum SyncMode {
    /// `apply`.
    Apply,
    /// `check`.
    Check,
    /// `off`.
    Off,
}
