//! The database that a program uses, from a URL or from its variables.

use std::fmt;

use doudou_model::Kind;
use doudou_text::dotenv::{self, Environment};

#[cfg(feature = "mysql")]
use crate::mysql::ConnectOptions;
#[cfg(feature = "postgres")]
use crate::postgres;
use crate::{Declaration, Error, Zone};

pub(crate) const EXAMPLES: &str = "postgres://user:password@host/database, \
                        mysql://user:password@host/database or sqlite://app.db?mode=rwc";

/// A database and the account to use. `Display` and `Debug` omit the password.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Target {
    /// A MySQL or MariaDB server.
    #[cfg(feature = "mysql")]
    MySql(Box<ConnectOptions>),
    /// A PostgreSQL server.
    #[cfg(feature = "postgres")]
    Postgres(Box<postgres::Options>),
    /// A `sqlite:` URL.
    #[cfg(feature = "sqlite")]
    Sqlite(String),
}

impl Target {
    /// Parses a URL. Also returns warnings, such as those of parameters without effect.
    ///
    /// # Errors
    /// Fails if the URL is invalid, or if the cargo feature of its database is off.
    pub fn parse(url: &str) -> Result<(Self, Vec<String>), Error> {
        Self::parse_with(url, &dotenv::process)
    }

    /// Like [`parse`](Self::parse), with a lookup for the variables of the database's own clients.
    #[cfg_attr(not(feature = "postgres"), expect(unused_variables))]
    pub fn parse_with(url: &str, variables: Environment<'_>) -> Result<(Self, Vec<String>), Error> {
        let unknown = || Error::Options(format!("unsupported database URL; use {EXAMPLES}"));
        match Self::kind_of(url).ok_or_else(unknown)? {
            #[cfg(feature = "mysql")]
            Kind::MySql => {
                let (options, ignored) = ConnectOptions::parse_url(url)?;
                let warning = |name| format!("ignoring the parameter `{name}`");
                Ok((Self::MySql(Box::new(options)), ignored.iter().map(warning).collect()))
            }
            #[cfg(feature = "postgres")]
            Kind::Postgres => {
                let (options, warnings) = postgres::Options::parse(url, variables)?;
                Ok((Self::Postgres(Box::new(options)), warnings))
            }
            #[cfg(feature = "sqlite")]
            Kind::Sqlite => Ok((Self::Sqlite(url.to_owned()), Vec::new())),
            #[cfg(not(all(feature = "mysql", feature = "postgres", feature = "sqlite")))]
            kind => Err(Self::unavailable(kind)),
        }
    }

    /// Returns the kind of database that a URL names, without checking the rest.
    pub fn kind_of(url: &str) -> Option<Kind> {
        let (start, rest) = url.split_once([':', '='])?;
        let names_mysql =
            rest.get(..8).is_some_and(|prefix| prefix.eq_ignore_ascii_case("mysql://"));
        match (&*start.trim().to_ascii_lowercase(), &url[start.len()..=start.len()]) {
            ("jdbc", ":") if names_mysql => Some(Kind::MySql),
            ("mysql" | "mariadb", ":") => Some(Kind::MySql),
            // The second form is libpq's `host=db dbname=shop`.
            ("postgres" | "postgresql", ":") | (_, "=") => Some(Kind::Postgres),
            ("sqlite", ":") if start == "sqlite" => Some(Kind::Sqlite),
            _ => None,
        }
    }

    /// Returns the kind of the database.
    pub fn kind(&self) -> Kind {
        match self {
            #[cfg(feature = "mysql")]
            Self::MySql(_) => Kind::MySql,
            #[cfg(feature = "postgres")]
            Self::Postgres(_) => Kind::Postgres,
            #[cfg(feature = "sqlite")]
            Self::Sqlite(_) => Kind::Sqlite,
        }
    }

    /// Returns the server and the database, without the account and the options of the connection.
    pub fn place(&self) -> String {
        match self {
            #[cfg(feature = "mysql")]
            Self::MySql(options) => options.to_string().split_off(options.user.len() + 1),
            #[cfg(feature = "postgres")]
            Self::Postgres(options) => {
                let mut place = options.to_string().split_off(options.user.len() + 1);
                place.extend(options.schema.iter().map(|schema| format!(" (schema {schema})")));
                place
            }
            #[cfg(feature = "sqlite")]
            Self::Sqlite(url) => {
                let path = url.trim_start_matches("sqlite:").trim_start_matches("//");
                let path = path.split_once('?').map_or(path, |(path, _)| path);
                let whole = std::fs::canonicalize(path).or_else(|_| std::path::absolute(path));
                whole.map_or_else(|_| path.to_owned(), |whole| whole.display().to_string())
            }
        }
    }

    /// Returns the declared time zone, if its rules are known.
    pub fn zone(&self) -> Option<Zone> {
        match self {
            #[cfg(feature = "mysql")]
            Self::MySql(options) => options.time_zone().cloned(),
            #[cfg(feature = "postgres")]
            Self::Postgres(options) => options.zone(),
            #[cfg(feature = "sqlite")]
            Self::Sqlite(_) => None,
        }
    }

    /// Returns the settings that declare the time zone, unless the database has no zones.
    pub fn declaration(&self) -> Option<&Declaration> {
        match self {
            #[cfg(feature = "mysql")]
            Self::MySql(options) => Some(&options.declaration),
            #[cfg(feature = "postgres")]
            Self::Postgres(options) => Some(&options.declaration),
            #[cfg(feature = "sqlite")]
            Self::Sqlite(_) => None,
        }
    }

    pub(crate) fn declaration_mut(&mut self) -> Option<&mut Declaration> {
        match self {
            #[cfg(feature = "mysql")]
            Self::MySql(options) => Some(&mut options.declaration),
            #[cfg(feature = "postgres")]
            Self::Postgres(options) => Some(&mut options.declaration),
            #[cfg(feature = "sqlite")]
            Self::Sqlite(_) => None,
        }
    }

    /// Returns the URL parameters that give another connection the same times. Empty for UTC.
    pub fn zone_parameters(&self) -> String {
        let all: Vec<Option<String>> = match self {
            #[cfg(feature = "mysql")]
            Self::MySql(options) => {
                let is_plain = |zone: &&Zone| zone.is_utc() && options.client_zone.is_none();
                let session = options.session_zone.as_ref().filter(|zone| !is_plain(zone));
                vec![
                    options.client_zone.as_ref().map(|zone| format!("loc={zone}")),
                    session.map(|zone| format!("time_zone={zone}")),
                ]
            }
            #[cfg(feature = "postgres")]
            Self::Postgres(options) => {
                let is_utc = options.zone().is_some_and(|zone| zone.is_utc());
                let zone = options.time_zone.as_ref().filter(|_| !is_utc);
                vec![zone.map(|zone| format!("TimeZone={zone}"))]
            }
            #[cfg(feature = "sqlite")]
            Self::Sqlite(_) => Vec::new(),
        };
        all.into_iter().flatten().collect::<Vec<_>>().join("&")
    }

    /// Declares the zone of this process as `loc=Local` does, even if that is UTC here.
    #[cfg_attr(not(feature = "mysql"), allow(unused_variables, clippy::unused_self))]
    pub(crate) fn prefer_client_zone(&mut self, zone: &Zone) {
        #[cfg(feature = "mysql")]
        #[allow(irrefutable_let_patterns, reason = "MySQL may be the only database")]
        if let Self::MySql(options) = self
            && options.time_zone().is_none()
        {
            options.client_zone = Some(zone.clone());
        }
    }

    /// Declares a zone as `DB_TIME_ZONE` does. Returns a warning if the database has no zone.
    ///
    /// # Errors
    /// The URL declares another zone, and not as `Local`.
    pub(crate) fn declare_zone(&mut self, zone: &Zone) -> Result<Option<String>, Error> {
        match (self.zone(), self) {
            (Some(own), _) if own.agrees_with(zone) => {}
            #[cfg(feature = "mysql")]
            (_, Self::MySql(options)) if options.declaration.has_local_url => {
                let ConnectOptions { client_zone, session_zone, .. } = &mut **options;
                *if client_zone.is_some() { client_zone } else { session_zone } =
                    Some(zone.clone());
            }
            (Some(own), _) => {
                return Err(Error::Options(format!(
                    "DB_TIME_ZONE is {zone}, but the URL declares the time zone {own}; remove one"
                )));
            }
            // UTC only confirms the default, in which the session is in UTC too.
            #[cfg(feature = "mysql")]
            (None, Self::MySql(options)) if zone.is_utc() => {
                options.session_zone = Some(zone.clone());
            }
            #[cfg(feature = "mysql")]
            (None, Self::MySql(options)) => options.client_zone = Some(zone.clone()),
            #[cfg(feature = "postgres")]
            (None, Self::Postgres(options)) => options.set_zone(zone)?,
            #[cfg(feature = "sqlite")]
            (None, Self::Sqlite(_)) => {
                let warning = format!("DB_TIME_ZONE is {zone}, but times in SQLite stay in UTC");
                return Ok((!zone.is_utc()).then_some(warning));
            }
        }
        Ok(None)
    }

    /// Gives a read replica, or a direct URL, the time zone of the main URL.
    pub fn adopt_zone(&mut self, primary: &Self) {
        match (self, primary) {
            #[cfg(feature = "mysql")]
            (Self::MySql(own), Self::MySql(primary)) => {
                own.client_zone.clone_from(&primary.client_zone);
                own.session_zone.clone_from(&primary.session_zone);
                own.declaration.clone_from(&primary.declaration);
            }
            #[cfg(feature = "postgres")]
            (Self::Postgres(own), Self::Postgres(primary)) => {
                own.time_zone.clone_from(&primary.time_zone);
                own.declaration.clone_from(&primary.declaration);
            }
            #[allow(unreachable_patterns, reason = "there may be only one database")]
            _ => {}
        }
    }

    /// Returns the error for a database whose cargo feature is off.
    pub fn unavailable(kind: Kind) -> Error {
        let (name, feature) = match kind {
            Kind::MySql => ("MySQL", "mysql"),
            Kind::Postgres => ("PostgreSQL", "postgres"),
            Kind::Sqlite => ("SQLite", "sqlite"),
        };
        Error::Options(format!(
            "this program was built without {name}: run `cargo add doudou-rt --features \
             db-{feature}`. If you use doudou-db without doudou-rt, add its feature `{feature}`"
        ))
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            #[cfg(feature = "mysql")]
            Self::MySql(options) => options.fmt(f),
            #[cfg(feature = "postgres")]
            Self::Postgres(options) => options.fmt(f),
            #[cfg(feature = "sqlite")]
            Self::Sqlite(url) => f.write_str(url),
        }
    }
}
