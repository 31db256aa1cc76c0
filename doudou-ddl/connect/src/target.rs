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
                let (options, mut ignored) = ConnectOptions::parse_url(url)?;
                ignored.retain(|name| !crate::mysql::only_tunes_java(name));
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
        let (scheme, rest) = url.split_once([':', '='])?;
        // libpq's `host=db dbname=shop` has no scheme, and a `=` before any `:`.
        if url[scheme.len()..].starts_with('=') {
            return Some(Kind::Postgres);
        }

        let names_mysql =
            rest.get(..8).is_some_and(|prefix| prefix.eq_ignore_ascii_case("mysql://"));
        match &*scheme.trim().to_ascii_lowercase() {
            "jdbc" if names_mysql => Some(Kind::MySql),
            "mysql" | "mariadb" => Some(Kind::MySql),
            "postgres" | "postgresql" => Some(Kind::Postgres),
            // Only this exact spelling is stripped from the file's path.
            "sqlite" if scheme == "sqlite" => Some(Kind::Sqlite),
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
        // A server is displayed as `user@host:port/database`, from which `user@` is cut off.
        match self {
            #[cfg(feature = "mysql")]
            Self::MySql(options) => options.to_string().split_off(options.user.len() + 1),
            #[cfg(feature = "postgres")]
            Self::Postgres(options) => {
                let database = options.to_string().split_off(options.user.len() + 1);
                match &options.schema {
                    Some(schema) => format!("{database} (schema {schema})"),
                    None => database,
                }
            }
            #[cfg(feature = "sqlite")]
            Self::Sqlite(url) => {
                let rest = url.trim_start_matches("sqlite:").trim_start_matches("//");
                let path = rest.split_once('?').map_or(rest, |(path, _)| path);
                // A file that doesn't exist yet has no canonical path.
                match std::fs::canonicalize(path).or_else(|_| std::path::absolute(path)) {
                    Ok(absolute) => absolute.display().to_string(),
                    Err(_) => path.to_owned(),
                }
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

    /// Like [`declaration`](Self::declaration), for changing it.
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
        match self {
            #[cfg(feature = "mysql")]
            Self::MySql(options) => {
                let mut parameters = Vec::new();
                if let Some(zone) = &options.client_zone {
                    parameters.push(format!("loc={zone}"));
                }
                if let Some(zone) = &options.session_zone {
                    // Without `loc`, the session is in UTC anyway.
                    let is_default = zone.is_utc() && options.client_zone.is_none();
                    if !is_default {
                        parameters.push(format!("time_zone={zone}"));
                    }
                }
                parameters.join("&")
            }
            #[cfg(feature = "postgres")]
            Self::Postgres(options) => {
                let is_utc = options.zone().is_some_and(|zone| zone.is_utc());
                match &options.time_zone {
                    Some(zone) if !is_utc => format!("TimeZone={zone}"),
                    _ => String::new(),
                }
            }
            #[cfg(feature = "sqlite")]
            Self::Sqlite(_) => String::new(),
        }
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
            // A URL that only asks for the zone of the process gives way. The declared zone takes
            // the place of that one.
            #[cfg(feature = "mysql")]
            (_, Self::MySql(options)) if options.declaration.has_local_url => {
                if options.client_zone.is_some() {
                    options.client_zone = Some(zone.clone());
                } else {
                    options.session_zone = Some(zone.clone());
                }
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
                if !zone.is_utc() {
                    let warning =
                        format!("DB_TIME_ZONE is {zone}, but times in SQLite stay in UTC");
                    return Ok(Some(warning));
                }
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
