//! Connection settings.

pub(crate) mod settings;

use std::fmt;
use std::time::Duration;

use doudou_connect::settings::{self as declared, ROLLBACK_WINDOW_LIMITS, Values};
use doudou_connect::{Replicas, Variable, Zone};
use doudou_text::dotenv::{Profile, is_development};

use crate::error::{Error, Result};
use settings::{Setting, Source, describe};

pub(crate) use doudou_connect::Target;

/// The action of `Db::sync` when the tables differ from the structs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum SyncMode {
    /// Changes the tables, unless that could lose data.
    Apply,
    /// Changes nothing. Fails if the structs cannot work with the tables, and names the command to run.
    Check,
    /// Does not compare the tables with the structs.
    Off,
}

/// An isolation level. Transactions on SQLite are always serializable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Isolation {
    /// Reads see uncommitted changes.
    ReadUncommitted,
    /// Each read sees the latest committed state. This is PostgreSQL's default.
    ReadCommitted,
    /// All reads see one snapshot. This is MySQL's default.
    RepeatableRead,
    /// Transactions act as if they ran one after another.
    Serializable,
}

impl Isolation {
    pub(crate) fn as_sql(self) -> &'static str {
        match self {
            Self::ReadUncommitted => "READ UNCOMMITTED",
            Self::ReadCommitted => "READ COMMITTED",
            Self::RepeatableRead => "REPEATABLE READ",
            Self::Serializable => "SERIALIZABLE",
        }
    }
}

/// The settings of a connection pool. Each field names its variable.
///
#[doc = include_str!("pool.md")]
///
#[doc = include_str!("topologies.md")]
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Options {
    pub(crate) target: Target,
    /// The variable and the file that name `target`, unless the program does.
    pub(crate) origin: Option<String>,
    /// Whether `target` is the database of a test, in which all tables are the program's own.
    pub(crate) is_scratch: bool,
    /// Whether it is SQLite only by default, in a program with a server's driver.
    pub(crate) is_stand_in: bool,
    /// `DB_TIME_ZONE`, or else the zone of the URL. `target` has it too, unless it is SQLite.
    pub(crate) zone: Option<Zone>,
    /// `DB_PREFIX`: the prefix of table names. Default: none.
    pub prefix: String,
    /// `DB_POOL_SIZE`: the maximum number of connections. Default: 10. SQLite in memory uses 1.
    pub pool_size: u32,
    /// `DB_WAIT_MS`: the longest wait for a connection, or for SQLite's lock. Default: 30 s.
    pub wait: Duration,
    /// `DB_TIMEOUT_MS`: the longest time of one statement; a longer one is stopped and fails with
    /// [`Error::Timeout`]. Default: no limit, also written as 0.
    pub timeout: Option<Duration>,
    /// `DB_KEEPALIVES`: whether the pool sends TCP keepalives to a server on another machine. That
    /// needs Linux, and copies all traffic once more. A pipeline always sends them. Default: `false`.
    pub keepalives: bool,
    /// `DB_PIPELINE`: whether statements to PostgreSQL share round trips. It needs the feature
    /// `db-pipeline`. Default: `true` with that, unless the process has `DB_PIPELINE=false`.
    pub pipeline: bool,
    /// `DB_BATCH_READS`: whether the reads of several requests share round trips while the pool is
    /// busy. Default: `true`.
    pub batch_reads: bool,
    /// `DB_SHARE_READS`: whether a pipeline batches all typed reads while the pool is busy, and not
    /// only those with a bounded cost. A slow read may then run twice. Default: `false`.
    pub share_reads: bool,
    /// `DB_BATCH_INSERTS`: whether the inserts of several requests share a statement while the pool
    /// is busy, on MariaDB. Default: `true`.
    pub batch_inserts: bool,
    /// `DB_SLOW_MS`: statements that take at least this long are logged. Default: 1 s.
    pub slow: Duration,
    /// `DB_SYNC`: `apply`, `check` or `off`. Default: `apply` in development, otherwise `check`.
    pub sync: SyncMode,
    /// Whether neither `DB_SYNC` nor code has chosen `sync`.
    pub(crate) is_sync_unset: bool,
    /// `DB_ROLLBACK_WINDOW`: the time for which the tables stay fit for this version after it was
    /// last seen, if it was started by [`Db::release`](crate::Db::release). Default: 24 hours. It is
    /// kept between 1 second and 365 days.
    pub rollback_window: Duration,
    /// `DB_FINISH_RENAMES`: whether the service removes an old name once no version needs it.
    /// Default: `false`, which leaves that to `doudou ddl sync`.
    pub finish_renames: bool,
    /// `DB_BLOCKING_ROWS`: the most rows that a table may have if [`Db::release`](crate::Db::release)
    /// blocks its writers to copy or scan it. Default: 100,000.
    pub blocking_rows: u64,
    /// `DB_DIRECT_URL`: the same database without its proxy, for migrations. Default: none.
    pub(crate) direct: Option<Target>,
    /// `DB_BACKFILL_REPLICAS`: the replicas for which a backfill pauses. Default: none.
    pub(crate) backfill_replicas: Replicas,
    /// `DB_REPLICAS`: the servers for [`Db::replica`](crate::Db::replica). Default: none.
    pub(crate) replicas: Replicas,
    /// `DB_REPLICA_MAX_LAG`: the replication lag beyond which a replica is not used. Default: 10 s.
    pub(crate) replica_max_lag: Duration,
    /// The unit of the time limits after which a read gives up on a replica. Tests raise it.
    #[doc(hidden)]
    pub replica_tick: Duration,
    /// Whether `target` is one of `replicas`.
    pub(crate) is_replica: bool,
    /// `DB_TENANT_ROLE`: a role of PostgreSQL that row-level security limits to one tenant, and under
    /// which a tenant's raw SQL runs. Default: none.
    pub tenant_role: Option<String>,
    /// `DB_ALLOW_UNSAFE_TOPOLOGY`: whether a cluster or a proxy on which a guarantee doesn't
    /// hold only causes a warning. Default: `false`, which refuses it.
    pub allow_unsafe_topology: bool,
    /// Whether the tables follow the structs at once, as the checked-out branch has them. Default: in
    /// development.
    pub is_development: bool,
    /// Whether to warn of filters that no index serves. Default: in development.
    pub warn_unindexed: bool,
    /// The values and their sources, before any code changed them.
    pub(crate) as_read: Vec<Setting>,
}

impl Options {
    /// Returns the defaults for a `postgres:`, `mysql:`, `mariadb:` or `sqlite:` URL. A debug build
    /// counts as development. Fails with [`Error::Config`].
    ///
    #[doc = include_str!("urls.md")]
    pub fn new(url: &str) -> Result<Self> {
        let (mut target, warnings) = Target::parse(url).map_err(invalid)?;
        warn(warnings);
        // A URL has no way to confirm its zone, so only that variable is read from the environment.
        let confirmation = |name: &str| {
            if name != declared::TIME_ZONE_CONFIRMED.about.name {
                return Ok(None);
            }
            let value = std::env::var(name).ok().filter(|value| !value.is_empty());
            Ok(value.map(Variable::exported))
        };
        target.read_zone(&confirmation).map_err(invalid)?;
        Ok(Self::defaults(target, cfg!(debug_assertions)))
    }

    pub(crate) fn defaults(target: Target, development: bool) -> Self {
        Self::with_values(target, development, &|_| None)
            .expect("the defaults are valid")
            .with_sources(
                |name| if name == "DATABASE_URL" { Source::Program } else { Source::Default },
            )
    }

    fn with_values(
        target: Target,
        development: bool,
        values: Values<'_>,
    ) -> Result<Self, doudou_connect::Error> {
        let millis = |millis: u32| Duration::from_millis(millis.into());
        let pipeline = read_pipeline(values)?;
        Ok(Self {
            zone: declared::TIME_ZONE.read(values)?.or_else(|| target.zone()),
            target,
            origin: None,
            is_scratch: false,
            is_stand_in: false,
            prefix: declared::PREFIX.read(values)?,
            pool_size: declared::POOL_SIZE.read(values)?.get(),
            wait: millis(declared::WAIT_MS.read(values)?.get()),
            timeout: Some(millis(declared::TIMEOUT_MS.read(values)?))
                .filter(|time| !time.is_zero()),
            keepalives: declared::KEEPALIVES.read(values)?,
            pipeline,
            batch_reads: declared::BATCH_READS.read(values)?,
            share_reads: declared::SHARE_READS.read(values)?,
            batch_inserts: declared::BATCH_INSERTS.read(values)?,
            slow: millis(declared::SLOW_MS.read(values)?),
            sync: match declared::SYNC.read(values)? {
                None if development => SyncMode::Apply,
                Some(declared::SyncMode::Apply) => SyncMode::Apply,
                Some(declared::SyncMode::Check) | None => SyncMode::Check,
                Some(declared::SyncMode::Off) => SyncMode::Off,
            },
            is_sync_unset: false,
            rollback_window: declared::ROLLBACK_WINDOW.read(values)?,
            finish_renames: declared::FINISH_RENAMES.read(values)?,
            blocking_rows: declared::BLOCKING_ROWS.read(values)?,
            direct: declared::DIRECT_URL.read(values)?,
            backfill_replicas: declared::BACKFILL_REPLICAS.read(values)?,
            replicas: declared::REPLICAS.read(values)?,
            replica_max_lag: declared::REPLICA_MAX_LAG.read(values)?,
            replica_tick: Duration::from_millis(250),
            is_replica: false,
            tenant_role: Some(declared::TENANT_ROLE.read(values)?).filter(|role| !role.is_empty()),
            allow_unsafe_topology: declared::ALLOW_UNSAFE_TOPOLOGY.read(values)?,
            is_development: development,
            warn_unindexed: development,
            as_read: Vec::new(),
        })
    }

    fn with_sources(self, source: impl Fn(&str) -> Source) -> Self {
        Self { as_read: describe(&self, source), ..self }
    }

    /// Reads the variables from the environment and the `.env` files; see [`Self::from_variables`].
    ///
    /// A `DATABASE_URL` from a file never overrides `DB_HOST`, `DB_SCHEMA`, `DB_USER` or
    /// `DB_PASSWD` of the environment. `doudou-ddl` chooses in the same way.
    ///
    /// If the settings name two databases, or a profile names none, it fails with [`Error::Config`].
    ///
    #[doc = include_str!("choice.md")]
    pub fn from_env() -> Result<Self> {
        let files = crate::env::load()?;
        Self::read(crate::env::lookup(&files), &files.profile)
    }

    /// Like [`from_env`](Self::from_env), for options that no code will change.
    pub(crate) fn only_from_env() -> Result<Self> {
        let files = crate::env::load()?;
        let lookup = crate::env::lookup(&files);
        let options = Self {
            is_sync_unset: lookup(declared::SYNC.about.name).is_none(),
            ..Self::read(&lookup, &files.profile)?
        };
        Ok(options.with_sources(|name| source(&lookup, name)))
    }

    /// Reads the variables through a lookup function. Fails with [`Error::Config`].
    ///
    /// The database is `DATABASE_URL`, or else `DB_HOST`, `DB_PORT`, `DB_USER`, `DB_PASSWD`,
    /// `DB_SCHEMA` and `DB_CHARSET`. Development means that `GDD_ENV` is `dev`, `development`,
    /// `local` or `test`, or that it is unset in a debug build.
    pub fn from_variables(lookup: impl Fn(&str) -> Option<String>) -> Result<Self> {
        let variable =
            |name: &str| lookup(name).filter(|value| !value.is_empty()).map(Variable::exported);
        Self::read(variable, &Profile::default())
    }

    fn read(lookup: impl Fn(&str) -> Option<Variable>, profile: &Profile) -> Result<Self> {
        let chosen = Target::choose(&|name| Ok(lookup(name)), profile).map_err(invalid)?;
        warn(chosen.warnings.into_iter().chain(chosen.other_port));
        let get = &|name: &str| lookup(name).map(|variable| variable.value);
        let development = is_development(&get("GDD_ENV").unwrap_or_default());
        let options = Self::with_values(chosen.target, development, get).map_err(invalid)?;
        let options = Self { origin: Some(chosen.origin), ..options };
        Ok(options.with_sources(|name| source(&lookup, name)))
    }

    /// Whether to name the time zone and compare it with the server. A read replica has that of its
    /// primary, and no other program uses a test's database.
    pub(crate) fn checks_zone(&self) -> bool {
        !self.is_replica && !self.is_scratch
    }

    /// Returns the rollback window, within its limits.
    pub(crate) fn window(&self) -> Duration {
        self.rollback_window.clamp(*ROLLBACK_WINDOW_LIMITS.start(), *ROLLBACK_WINDOW_LIMITS.end())
    }
}

/// Reads `DB_PIPELINE`. If `values` lacks it, as for options that are built from a URL,
/// `DB_PIPELINE=false` in the environment of the process still applies.
fn read_pipeline(values: Values<'_>) -> Result<bool, doudou_connect::Error> {
    if !declared::PIPELINE.read(values)? {
        return Ok(false);
    }
    if values(declared::PIPELINE.about.name).is_some() {
        return Ok(true);
    }
    Ok(declared::PIPELINE.read(&|name| std::env::var(name).ok()).unwrap_or(true))
}

/// Returns the source of a variable. `DB_HOST` of the environment may replace a file's URL.
fn source(lookup: impl Fn(&str) -> Option<Variable>, name: &str) -> Source {
    let names: &[&str] = if name == "DATABASE_URL" { &[name, "DB_HOST"] } else { &[name] };
    let mut source = Source::Default;
    for name in names {
        let Some(variable) = lookup(name) else { continue };
        if variable.file.is_none() {
            source = Source::Environment;
        } else if source == Source::Default {
            source = Source::File;
        }
    }
    source
}

fn invalid(error: impl fmt::Display) -> Error {
    Error::Config(error.to_string())
}

fn warn(warnings: impl IntoIterator<Item = String>) {
    for warning in warnings {
        doudou_text::log!(WARN, "{warning}");
    }
}
