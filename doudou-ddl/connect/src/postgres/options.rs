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
        let own_zone = variables("DB_TIME_ZONE").filter(|zone| !zone.is_empty());
        let variables =
            &|name: &str| variables(name).filter(|_| name != "PGTZ" || own_zone.is_none());
        let mut keywords = Keywords::read(text, variables)?;
        let personal_zone = variables("PGTZ")
            .filter(|zone| !zone.is_empty() && !text.to_lowercase().contains("timezone"));
        let variable = personal_zone
            .as_ref()
            .map(|_| ZoneVariable { origin: "PGTZ".to_owned(), is_local: false });
        let personal_zone = personal_zone.filter(|zone| zone != "UTC");
        let mut warnings: Vec<_> = personal_zone.map(|zone| {
            format!("PGTZ declares {zone} as the zone of the stored times; set DB_TIME_ZONE to confirm or replace that")
        }).into_iter().collect();
        let defaults = sqlx::postgres::PgConnectOptions::new_without_pgpass();
        let user = keywords.take("user").unwrap_or_else(|| defaults.get_username().to_owned());
        let wanted = [
            ("any", Wanted::Any),
            ("read-write", Wanted::ReadWrite),
            ("read-only", Wanted::ReadOnly),
            ("primary", Wanted::Primary),
            ("standby", Wanted::Standby),
            ("prefer-standby", Wanted::PreferStandby),
        ];
        let timeout = keywords.number::<u32>("connect_timeout")?.unwrap_or(10);
        let mut schemas = keywords.list("currentSchema").into_iter();
        let startup = keywords.take("options");
        let mut time_zone = keywords.take("TimeZone");
        for (name, value) in syntax::settings(startup.as_deref().unwrap_or_default()) {
            match &*name.to_ascii_lowercase() {
                "timezone" => time_zone = Some(value),
                "datestyle" | "client_encoding" => {
                    warnings.push(format!("ignoring `{name}` in `options`: the driver sets it"));
                }
                _ => {}
            }
        }
        let keepalives = [
            keywords.number("keepalives_idle")?,
            keywords.number("keepalives_interval")?,
            keywords.number("keepalives_count")?,
        ];
        let hosts = hosts(&mut keywords)?;
        let options = Self {
            database: keywords.take("dbname").unwrap_or_else(|| user.clone()),
            user,
            password: keywords.take("password"),
            schema: keywords.take("schema").or_else(|| schemas.next()),
            later_schemas: schemas.collect(),
            declaration: Declaration {
                parameters: (time_zone.is_some() && variable.is_none())
                    .then(|| "TimeZone".to_owned())
                    .into_iter()
                    .collect(),
                variable,
                ..Declaration::default()
            },
            time_zone,
            keepalives: (keywords.take("keepalives").as_deref() != Some("0"))
                .then_some(Keepalives(keepalives)),
            may_tunnel: true,
            wants_shared_socket: false,
            // As in libpq, `connect_timeout=0` means no time limit.
            connect_timeout: Duration::from_secs(
                if timeout == 0 { u32::MAX } else { timeout }.into(),
            ),
            statement_cache_capacity: keywords.number("statement_cache_size")?.unwrap_or(100),
            prefers_primary: hosts.len() == 1,
            hosts,
            wanted: keywords.choose("target_session_attrs", &wanted)?.unwrap_or(Wanted::Any),
            tls: Tls::read(&mut keywords, variables, &mut warnings)?,
            startup,
            application_name: [
                keywords.take("application_name"),
                keywords.take("fallback_application_name"),
            ]
            .into_iter()
            .flatten()
            .next()
            .unwrap_or_else(|| "doudou".to_owned()),
            is_pooled: keywords.choose("pgbouncer", &[("true", true), ("false", false)])?
                == Some(true),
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

fn hosts(keywords: &mut Keywords) -> Result<Vec<Host>, Error> {
    let [names, addresses, ports] = ["host", "hostaddr", "port"].map(|name| keywords.list(name));
    let count = names.len().max(addresses.len()).max(1);
    let fits = |list: &[String]| list.is_empty() || list.len() == count;
    if !fits(&names) || !fits(&addresses) || (!fits(&ports) && ports.len() != 1) {
        return Err(invalid("`host`, `hostaddr` and `port` list different numbers of servers"));
    }
    let host = |index: usize| {
        let item = |list: &[String]| {
            list.get(index.min(list.len().max(1) - 1)).filter(|item| !item.is_empty()).cloned()
        };
        // The error doesn't quote the invalid port, which may be part of an unescaped password.
        let port = item(&ports).map_or(Ok(PORT), |port| port.parse());
        let port = port.map_err(|_| invalid(&format!("the port is not a number; {ESCAPING}")))?;
        let address = item(&addresses).map(|address| address.parse()).transpose();
        let address = address.map_err(|_| invalid("`hostaddr` is not an IP address"))?;
        let name = item(&names).or(item(&addresses)).unwrap_or_else(|| default_host(port));
        Ok(Host { name, port, address })
    };
    (0..count).map(host).collect()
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
