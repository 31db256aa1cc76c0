//! Connection options, from a connection string and the `PG*` environment variables.
//!
//! sqlx's parser isn't used, for two reasons. It doesn't support lists of hosts. It also only logs
//! an unknown parameter, which may be a misspelt `sslmode` and must be an error.

use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;
use std::time::Duration;

use doudou_text::dotenv::{self, Environment};

use super::keywords::Keywords;
use super::syntax;
use super::tls::Tls;
use crate::declaration::ZoneVariable;
use crate::network::{ESCAPING, invalid};
use crate::relay::Keepalives;
use crate::{Declaration, Error};

const PORT: u16 = 5432;

/// The options of a connection to PostgreSQL.
#[derive(Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Options {
    /// The database name. Default: the same as the user name.
    pub database: String,
    /// The role to log in as. Default: the name of the operating system user.
    pub user: String,
    /// The password. Default: the one in `~/.pgpass`. It never appears in errors or `Debug` output.
    pub password: Option<String>,
    /// The first schema of the search path. Default: the role's search path.
    pub schema: Option<String>,
    /// The schemas that follow `schema` in the search path. They are used only if `schema` is set.
    pub(super) later_schemas: Vec<String>,
    /// The time zone of the ORM's sessions. Default: UTC.
    pub time_zone: Option<String>,
    /// The settings that this zone comes from.
    pub(crate) declaration: Declaration,
    /// The TCP keepalive settings. With `None` (`keepalives=0`), the client configures no
    /// keepalives, and the server's settings apply.
    pub(super) keepalives: Option<Keepalives>,
    /// Whether a connection may go through a local tunnel if that is needed to send TCP keepalives
    /// from the client. Default: `true`.
    pub may_tunnel: bool,
    /// Whether to open each connection with a [`SharedSocket`](super::SharedSocket), which the
    /// pipeline needs. Default: `false`.
    pub wants_shared_socket: bool,
    /// The time limit for connecting to each host. Default: 10 s.
    pub connect_timeout: Duration,
    /// The maximum number of prepared statements that a connection caches. Default: 100.
    pub statement_cache_capacity: usize,
    /// The servers in the order in which they are tried. There is at least one.
    pub(crate) hosts: Vec<Host>,
    pub(super) wanted: Wanted,
    /// Whether a standby is used only as a last resort under `target_session_attrs=any`.
    ///
    /// Default: `true` if there is a single host, because that may be a load balancer in front of
    /// several servers.
    pub prefers_primary: bool,
    pub(super) tls: Tls,
    /// The value of the keyword `options`: settings for the session, in the form `-c name=value`.
    pub(super) startup: Option<String>,
    pub(super) application_name: String,
    /// Whether the connection string declares a connection pooler, with `pgbouncer=true`.
    pub(super) is_pooled: bool,
}

/// The address of a server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Host {
    /// A host name, an IP address, or the absolute path of a socket's directory.
    pub(crate) name: String,
    pub(crate) port: u16,
    /// The value of `hostaddr`: an IP address to connect to instead of resolving the host name.
    pub(super) address: Option<IpAddr>,
}

impl Host {
    pub(super) fn is_socket(&self) -> bool {
        self.name.starts_with('/')
    }

    /// Returns the IP address of `hostaddr` if there is one, and otherwise the name to resolve.
    pub(super) fn address_or_name(&self) -> String {
        match self.address {
            Some(address) => address.to_string(),
            None => self.name.clone(),
        }
    }
}

impl fmt::Display for Host {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.name.contains(':') && !self.is_socket() {
            write!(f, "[{}]:{}", self.name, self.port)
        } else {
            write!(f, "{}:{}", self.name, self.port)
        }
    }
}

/// The kind of server that `target_session_attrs` asks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Wanted {
    Any,
    ReadWrite,
    ReadOnly,
    Primary,
    Standby,
    PreferStandby,
}

/// The values of `target_session_attrs`.
const WANTED: [(&str, Wanted); 6] = [
    ("any", Wanted::Any),
    ("read-write", Wanted::ReadWrite),
    ("read-only", Wanted::ReadOnly),
    ("primary", Wanted::Primary),
    ("standby", Wanted::Standby),
    ("prefer-standby", Wanted::PreferStandby),
];

impl Options {
    /// Parses a URL or libpq's `keyword=value` form. Missing keywords come from the `PG*`
    /// variables.
    ///
    /// Also returns a warning for each keyword that is ignored, or that behaves differently from
    /// libpq.
    ///
    /// # Errors
    /// Fails if the text is malformed, has an unknown keyword, or asks for a security feature that
    /// is not supported.
    pub fn parse(text: &str, variables: Environment<'_>) -> Result<(Self, Vec<String>), Error> {
        // `PGTZ` is often a person's preference for psql, so the project's own setting wins.
        let has_own_zone = variables("DB_TIME_ZONE").is_some_and(|zone| !zone.is_empty());
        let variables = &|name: &str| {
            let value = variables(name);
            if has_own_zone && name == "PGTZ" { None } else { value }
        };
        let mut keywords = Keywords::read(text, variables)?;
        let mut warnings = Vec::new();

        let zone_variable = pgtz_declaration(text, variables, &mut warnings);
        let startup = keywords.take("options");
        let time_zone = read_time_zone(&mut keywords, startup.as_deref(), &mut warnings);
        let mut declaration = Declaration { variable: zone_variable, ..Declaration::default() };
        if time_zone.is_some() && declaration.variable.is_none() {
            declaration.parameters.push("TimeZone".to_owned());
        }

        let defaults = sqlx::postgres::PgConnectOptions::new_without_pgpass();
        let user = keywords.take("user").unwrap_or_else(|| defaults.get_username().to_owned());

        // JDBC's `currentSchema` is a whole search path. `schema` goes before it.
        let mut search_path = keywords.list("currentSchema").into_iter();
        let schema = keywords.take("schema").or_else(|| search_path.next());

        let connect_timeout = read_connect_timeout(&mut keywords)?;
        let keepalives = read_keepalives(&mut keywords)?;
        let hosts = read_hosts(&mut keywords)?;
        let options = Self {
            database: keywords.take("dbname").unwrap_or_else(|| user.clone()),
            user,
            password: keywords.take("password"),
            schema,
            later_schemas: search_path.collect(),
            declaration,
            time_zone,
            keepalives,
            may_tunnel: true,
            wants_shared_socket: false,
            connect_timeout,
            statement_cache_capacity: keywords.number("statement_cache_size")?.unwrap_or(100),
            prefers_primary: hosts.len() == 1,
            hosts,
            wanted: keywords.choose("target_session_attrs", &WANTED)?.unwrap_or(Wanted::Any),
            tls: Tls::read(&mut keywords, variables, &mut warnings)?,
            startup,
            application_name: read_application_name(&mut keywords),
            is_pooled: keywords
                .choose("pgbouncer", &[("true", true), ("false", false)])?
                .unwrap_or(false),
        };

        keywords.finish(variables, &mut warnings)?;
        Ok((options, warnings))
    }

    /// Returns whether several hosts are listed, so that another one may become the better choice
    /// after a failover.
    pub fn follows_roles(&self) -> bool {
        self.hosts.len() > 1
    }

    /// Returns the address of each host, with options that accept only that host, as a standby.
    pub fn standbys(&self) -> impl Iterator<Item = (String, Self)> {
        self.hosts.iter().map(|host| {
            let hosts = vec![host.clone()];
            (host.to_string(), Self { hosts, wanted: Wanted::Standby, ..self.clone() })
        })
    }

    /// Returns whether `target_session_attrs` asks for a server that accepts no writes.
    pub fn wants_replica(&self) -> bool {
        matches!(self.wanted, Wanted::ReadOnly | Wanted::Standby | Wanted::PreferStandby)
    }
}

/// Returns `PGTZ` as the source of the zone, if it is set and the connection string names no zone.
/// Adds a warning unless it is UTC, because it may not be meant for the stored times.
fn pgtz_declaration(
    text: &str,
    variables: Environment<'_>,
    warnings: &mut Vec<String>,
) -> Option<ZoneVariable> {
    let zone = variables("PGTZ")?;
    if zone.is_empty() || text.to_lowercase().contains("timezone") {
        return None;
    }
    if zone != "UTC" {
        warnings.push(format!(
            "PGTZ declares {zone} as the zone of the stored times; set DB_TIME_ZONE to confirm or \
             replace that"
        ));
    }
    Some(ZoneVariable { origin: "PGTZ".to_owned(), is_local: false })
}

/// Returns the `TimeZone` among the settings in `startup`, or else that of the keyword. Also adds a
/// warning for each setting in `startup` that the driver overrides.
fn read_time_zone(
    keywords: &mut Keywords,
    startup: Option<&str>,
    warnings: &mut Vec<String>,
) -> Option<String> {
    let mut time_zone = keywords.take("TimeZone");
    for (name, value) in syntax::settings(startup.unwrap_or_default()) {
        match &*name.to_ascii_lowercase() {
            "timezone" => time_zone = Some(value),
            "datestyle" | "client_encoding" => {
                warnings.push(format!("ignoring `{name}` in `options`: the driver sets it"));
            }
            _ => {}
        }
    }
    time_zone
}

fn read_connect_timeout(keywords: &mut Keywords) -> Result<Duration, Error> {
    let seconds = match keywords.number::<u32>("connect_timeout")? {
        None => 10,
        // As in libpq, `connect_timeout=0` means no time limit.
        Some(0) => u32::MAX,
        Some(seconds) => seconds,
    };
    Ok(Duration::from_secs(seconds.into()))
}

/// Returns `None` for `keepalives=0`. The other keywords are consumed and checked even then.
fn read_keepalives(keywords: &mut Keywords) -> Result<Option<Keepalives>, Error> {
    let keepalives = Keepalives {
        idle: keywords.number("keepalives_idle")?,
        interval: keywords.number("keepalives_interval")?,
        count: keywords.number("keepalives_count")?,
    };
    let is_off = keywords.take("keepalives").as_deref() == Some("0");
    Ok(if is_off { None } else { Some(keepalives) })
}

fn read_application_name(keywords: &mut Keywords) -> String {
    // Both are consumed, because a keyword that is left over would be refused as unknown.
    let name = keywords.take("application_name");
    let fallback = keywords.take("fallback_application_name");
    name.or(fallback).unwrap_or_else(|| "doudou".to_owned())
}

/// Combines the lists `host`, `hostaddr` and `port`. Each is missing or has an entry for every
/// server, except that a single port applies to all servers.
fn read_hosts(keywords: &mut Keywords) -> Result<Vec<Host>, Error> {
    let names = keywords.list("host");
    let addresses = keywords.list("hostaddr");
    let ports = keywords.list("port");

    let count = names.len().max(addresses.len()).max(1);
    let fits = |list: &[String]| list.is_empty() || list.len() == count;
    if !fits(&names) || !fits(&addresses) || (!fits(&ports) && ports.len() != 1) {
        return Err(invalid("`host`, `hostaddr` and `port` list different numbers of servers"));
    }

    (0..count)
        .map(|at| parse_host(entry(&names, at), entry(&addresses, at), entry(&ports, at)))
        .collect()
}

/// Returns a list's entry for the server at index `at`, unless it is empty. The last entry also
/// applies to all later servers.
fn entry(list: &[String], at: usize) -> Option<&str> {
    let value = list.get(at).or(list.last())?;
    if value.is_empty() { None } else { Some(value.as_str()) }
}

fn parse_host(
    name: Option<&str>,
    address: Option<&str>,
    port: Option<&str>,
) -> Result<Host, Error> {
    let port = match port {
        // The error doesn't quote the invalid port, which may be part of an unescaped password.
        Some(port) => port
            .parse::<u16>()
            .map_err(|_| invalid(&format!("the port is not a number; {ESCAPING}")))?,
        None => PORT,
    };
    let ip = address
        .map(str::parse::<IpAddr>)
        .transpose()
        .map_err(|_| invalid("`hostaddr` is not an IP address"))?;
    let name = match name.or(address) {
        Some(name) => name.to_owned(),
        None => default_host(port),
    };
    Ok(Host { name, port, address: ip })
}

/// Returns the default host: the first standard directory that has a Unix socket for `port`, or
/// else `localhost`.
fn default_host(port: u16) -> String {
    let has_socket =
        |folder: &&str| std::path::Path::new(&format!("{folder}/.s.PGSQL.{port}")).exists();
    ["/var/run/postgresql", "/tmp"].into_iter().find(has_socket).unwrap_or("localhost").to_owned()
}

impl FromStr for Options {
    type Err = Error;

    /// Parses as [`Options::parse`] does, with the process's environment variables. Warnings are
    /// discarded.
    fn from_str(text: &str) -> Result<Self, Error> {
        Self::parse(text, &dotenv::process).map(|(options, _)| options)
    }
}

/// Formats the options as `user@host:port/database`, without the password.
impl fmt::Display for Options {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let hosts: Vec<String> = self.hosts.iter().map(Host::to_string).collect();
        write!(f, "{}@{}/{}", self.user, hosts.join(","), self.database)
    }
}

impl fmt::Debug for Options {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Options")
            .field("to", &self.to_string())
            .field("schema", &self.schema)
            .field("wanted", &self.wanted)
            .field("tls", &self.tls)
            .finish_non_exhaustive()
    }
}
