//! Connection settings.

use std::fmt;
use std::num::NonZeroU32;
use std::str::FromStr;
use std::time::Duration;

use doudou_ddl::database::ConnectOptions;

use crate::error::{Error, Result};

const EXAMPLES: &str = "sqlite://app.db?mode=rwc or mysql://user:password@host/database";

/// The action of `Db::sync` when the tables differ from the structs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum SyncMode {
    /// Changes the tables, unless that could lose data.
    Apply,
    /// Fails, and names the command that changes them.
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
    /// Each read sees the latest committed state.
    ReadCommitted,
    /// All reads see one snapshot. This is MySQL's default.
    RepeatableRead,
    /// Reads lock their rows against writers.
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
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Options {
    pub(crate) target: Target,
    /// `DB_PREFIX`: the prefix of table names. Default: none.
    pub prefix: String,
    /// `DB_POOL_SIZE`: the maximum number of connections. Default: 10. SQLite in memory uses 1.
    pub pool_size: u32,
    /// `DB_WAIT_MS`: the longest wait for a connection, or for SQLite's lock. Default: 30 s.
    pub wait: Duration,
    /// `DB_TIMEOUT_MS`: the longest time of one statement; a longer one is stopped and fails with
    /// [`Error::Timeout`]. Default: no limit, also written as 0.
    pub timeout: Option<Duration>,
    /// `DB_SLOW_MS`: statements that take at least this long are logged. Default: 1 s.
    pub slow: Duration,
    /// `DB_SYNC`: `apply`, `check` or `off`. Default: `apply` in development, otherwise `check`.
    pub sync: SyncMode,
    /// Whether to warn of filters that no index serves. Default: in development.
    pub warn_unindexed: bool,
}

#[derive(Clone)]
pub(crate) enum Target {
    Sqlite(String),
    MySql(Box<ConnectOptions>),
}

impl Target {
    fn parse(url: &str) -> Result<Self, String> {
        match url.split_once(':') {
            Some(("sqlite", _)) => Ok(Self::Sqlite(url.to_owned())),
            Some(("mysql" | "mariadb", _)) => {
                let (options, ignored) =
                    ConnectOptions::parse_url(url).map_err(|error| error.to_string())?;
                for name in ignored {
                    doudou_text::log!(WARN, "ignoring the parameter `{name}` of the database URL");
                }
                Ok(Self::MySql(Box::new(options)))
            }
            _ => Err(format!("unsupported database URL; use {EXAMPLES}")),
        }
    }
}

impl fmt::Debug for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Sqlite(url) => f.write_str(url),
            Self::MySql(options) => write!(f, "{options}"),
        }
    }
}

impl Options {
    /// Returns the defaults for a `sqlite:`, `mysql:` or `mariadb:` URL. A debug build counts as
    /// development. Fails with [`Error::Config`].
    pub fn new(url: &str) -> Result<Self> {
        Ok(Self::defaults(Target::parse(url).map_err(Error::Config)?, cfg!(debug_assertions)))
    }

    pub(crate) fn defaults(target: Target, development: bool) -> Self {
        Self {
            target,
            prefix: String::new(),
            pool_size: 10,
            wait: Duration::from_secs(30),
            timeout: None,
            slow: Duration::from_secs(1),
            sync: if development { SyncMode::Apply } else { SyncMode::Check },
            warn_unindexed: development,
        }
    }

    /// Reads the variables from the environment and the `.env` files; see [`Self::from_variables`].
    ///
    /// A `DATABASE_URL` from a file never overrides `DB_HOST` or `DB_SCHEMA` of the environment.
    pub fn from_env() -> Result<Self> {
        let lookup = crate::env::load()?;
        let is_exported = |name| std::env::var_os(name).is_some_and(|value| !value.is_empty());
        if is_exported("DATABASE_URL") || !["DB_HOST", "DB_SCHEMA"].into_iter().any(is_exported) {
            return Self::from_variables(lookup);
        }
        if lookup("DATABASE_URL").is_some()
            && !["DB_HOST", "DB_USER", "DB_SCHEMA"].into_iter().all(is_exported)
        {
            let message = "two databases are configured: DATABASE_URL in .env, and DB_HOST or \
                           DB_SCHEMA in the environment; set DATABASE_URL in the environment";
            return Err(Error::Config(message.to_owned()));
        }
        Self::from_variables(|name| lookup(name).filter(|_| name != "DATABASE_URL"))
    }

    /// Reads the variables through a lookup function. Fails with [`Error::Config`].
    ///
    /// The database is `DATABASE_URL`, or else `DB_HOST`, `DB_PORT`, `DB_USER`, `DB_PASSWD`,
    /// `DB_SCHEMA` and `DB_CHARSET`. Development means that `GDD_ENV` is `dev`, `development`,
    /// `local` or `test`, or that it is unset in a debug build.
    pub fn from_variables(lookup: impl Fn(&str) -> Option<String>) -> Result<Self> {
        let get = &|name: &str| lookup(name).filter(|value| !value.is_empty());
        let required = |name| {
            get(name).ok_or_else(|| {
                Error::Config(format!(
                    "neither DATABASE_URL nor {name} is set; set DATABASE_URL to {EXAMPLES}"
                ))
            })
        };
        let target = match get("DATABASE_URL") {
            Some(url) => Target::parse(&url)
                .map_err(|error| Error::Config(format!("DATABASE_URL: {error}")))?,
            None => Target::MySql(Box::new(ConnectOptions {
                host: required("DB_HOST")?,
                port: number(get, "DB_PORT")?.unwrap_or(3306),
                user: required("DB_USER")?,
                password: get("DB_PASSWD"),
                schema: required("DB_SCHEMA")?,
                charset: get("DB_CHARSET"),
                ..ConnectOptions::default()
            })),
        };
        let development = get("GDD_ENV").map_or(cfg!(debug_assertions), |profile| {
            ["dev", "development", "local", "test"].contains(&&*profile.trim().to_lowercase())
        });
        let base = Self::defaults(target, development);
        let millis = |millis: u32| Duration::from_millis(millis.into());
        Ok(Self {
            prefix: get("DB_PREFIX").unwrap_or_default(),
            pool_size: number(get, "DB_POOL_SIZE")?.map_or(base.pool_size, NonZeroU32::get),
            wait: number(get, "DB_WAIT_MS")?.map(NonZeroU32::get).map_or(base.wait, millis),
            timeout: number(get, "DB_TIMEOUT_MS")?.filter(|limit| *limit > 0).map(millis),
            slow: number(get, "DB_SLOW_MS")?.map_or(base.slow, millis),
            sync: match get("DB_SYNC").map(|mode| mode.trim().to_lowercase()).as_deref() {
                None => base.sync,
                Some("apply") => SyncMode::Apply,
                Some("check") => SyncMode::Check,
                Some("off") => SyncMode::Off,
                Some(other) => {
                    return Err(Error::Config(format!(
                        "DB_SYNC is `{other}`; use apply, check or off"
                    )));
                }
            },
            ..base
        })
    }
}

fn number<N: FromStr>(get: impl Fn(&str) -> Option<String>, name: &str) -> Result<Option<N>> {
    let Some(text) = get(name) else { return Ok(None) };
    let invalid =
        |_| Error::Config(format!("{name} is `{text}`; expected a positive whole number"));
    text.trim().parse().map(Some).map_err(invalid)
}
