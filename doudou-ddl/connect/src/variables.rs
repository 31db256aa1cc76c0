//! The only reader of `DATABASE_URL` and of go-doudou's `DB_HOST`, `DB_PORT`, `DB_USER`,
//! `DB_PASSWD`, `DB_SCHEMA` and `DB_CHARSET`, which describe a MySQL server.
//!
//! The URL wins over the other variables, except that the environment wins over a file.

use std::cell::RefCell;
use std::path::PathBuf;

use doudou_text::dotenv::{Environment, Files};

use super::Target;
use crate::Error;
use crate::target::EXAMPLES;

/// The variables that describe a server without a URL.
pub(crate) const PARTS: [&str; 6] =
    ["DB_HOST", "DB_PORT", "DB_USER", "DB_PASSWD", "DB_SCHEMA", "DB_CHARSET"];
/// The variables that are needed without a URL.
const REQUIRED: [&str; 3] = ["DB_HOST", "DB_USER", "DB_SCHEMA"];
/// The port without a URL.
const PORT: u16 = 3306;

/// A variable that is not empty.
#[derive(Debug, PartialEq, Eq)]
pub struct Variable {
    /// The value.
    pub value: String,
    /// The file that sets it, or `None` for the environment.
    pub file: Option<PathBuf>,
    /// The precedence of its source: 0 for the environment, and more for each file.
    pub rank: usize,
}

impl Variable {
    /// Returns a variable of the environment.
    pub fn exported(value: String) -> Self {
        Self { value, file: None, rank: 0 }
    }

    /// Looks a variable up in the environment, then in the files.
    pub fn find(name: &str, environment: Environment<'_>, files: &Files) -> Option<Self> {
        let found = match files.entry(name, environment) {
            Some(entry) => Self {
                value: entry.value.clone(),
                file: Some(entry.file.clone()),
                rank: 1 + files.paths.iter().take_while(|path| **path != entry.file).count(),
            },
            None => Self::exported(environment(name)?),
        };
        Some(found).filter(|found| !found.value.is_empty())
    }

    /// Returns the name and the source for messages: `DB_PREFIX` or `DB_PREFIX in .env`.
    pub fn origin(&self, name: &str) -> String {
        self.file.as_ref().map_or(name.to_owned(), |file| format!("{name} in {}", file.display()))
    }

    /// Like [`origin`](Self::origin), but also names the environment.
    pub(crate) fn source(&self, name: &str) -> String {
        self.origin(name) + if self.file.is_none() { " in the environment" } else { "" }
    }
}

/// Looks a variable up. It may refuse a value.
pub type Lookup<'a> = &'a dyn Fn(&str) -> Result<Option<Variable>, Error>;

/// The database that the variables name.
#[derive(Debug)]
#[non_exhaustive]
pub struct Chosen {
    /// The database and the account.
    pub target: Target,
    /// The source for messages: `DATABASE_URL in .env`.
    pub origin: String,
    /// Warnings about the URL and the account.
    pub warnings: Vec<String>,
    /// A sign that another database is meant, with both sources. Nothing destructive may run then,
    /// and with the edition nothing at all.
    pub doubt: Option<String>,
    /// A `DB_PORT` that contradicts a file's URL. Kubernetes sets it for any service named `db`, so
    /// only a command refuses to go on.
    pub other_port: Option<String>,
    /// The variable that decides: the URL, or the first of the host and the name.
    pub(crate) winner: Variable,
    pub(crate) has_url: bool,
}

impl Target {
    /// Applies the precedence of the variables.
    pub(crate) fn from_variables(lookup: Lookup<'_>) -> Result<Chosen, Error> {
        let exported =
            |name: &str| Some(lookup(name).ok()?.filter(|variable| variable.rank == 0)?.value);
        let is_complete = exported("DATABASE_URL").is_none()
            && REQUIRED.into_iter().all(|name| exported(name).is_some());
        let mut chosen = match from_url(lookup) {
            Ok(Some(found)) => found,
            Err(error) if !is_complete => return Err(error),
            _ => return from_parts(lookup),
        };
        if chosen.winner.rank == 0 {
            return Ok(chosen);
        }
        let differing = chosen.target.differing(&exported, is_complete);
        let conflict = |name: &str| {
            format!(
                "two databases are configured: {} is {}, but {name} in the environment differs; \
                 unset {name}, or set DATABASE_URL in the environment",
                chosen.origin, chosen.target
            )
        };
        match differing {
            Some(_) if is_complete => return from_parts(lookup),
            Some(name @ "DB_PORT") => chosen.other_port = Some(conflict(name)),
            Some(name) => return Err(Error::Options(conflict(name))),
            None => {}
        }
        if let Some((user, password)) = chosen.target.account() {
            let mut replaced = Vec::new();
            if let Some(value) = exported("DB_USER").filter(|value| value != user) {
                *user = value;
                replaced.push("DB_USER");
            }
            if let Some(value) =
                exported("DB_PASSWD").filter(|value| Some(value) != password.as_ref())
            {
                *password = Some(value);
                replaced.push("DB_PASSWD");
            }
            let warning = |name| format!("{name} in the environment overrides {}", chosen.origin);
            chosen.warnings.extend(replaced.into_iter().map(warning));
        }
        Ok(chosen)
    }

    /// Returns the first exported variable that names another database.
    fn differing(&self, exported: Environment<'_>, is_complete: bool) -> Option<&'static str> {
        let (hosts, port, database) = self.parts();
        let host = hosts.first().copied().unwrap_or_default();
        let differs = |name: &str, own: &str| exported(name).is_some_and(|value| value != own);
        // Complete variables without a port mean the default one.
        let implied =
            (is_complete && self.kind() == doudou_model::Kind::MySql).then(|| PORT.to_string());
        let other_port = exported("DB_PORT").or(implied);
        [
            ("DB_HOST", differs("DB_HOST", host)),
            ("DB_SCHEMA", differs("DB_SCHEMA", database)),
            (
                "DB_PORT",
                port.zip(other_port).is_some_and(|(own, other)| other.trim().parse() != Ok(own)),
            ),
        ]
        .into_iter()
        .find_map(|(name, differs)| differs.then_some(name))
    }

    /// Returns the hosts, the port of the first, and the database's name. A file has none of them.
    pub(crate) fn parts(&self) -> (Vec<&str>, Option<u16>, &str) {
        match self {
            #[cfg(feature = "mysql")]
            Self::MySql(options) => (vec![&options.host], Some(options.port), &options.schema),
            #[cfg(feature = "postgres")]
            Self::Postgres(options) => {
                let hosts = options.hosts.iter().map(|host| &*host.name);
                (hosts.collect(), Some(options.hosts[0].port), &options.database)
            }
            #[cfg(feature = "sqlite")]
            Self::Sqlite(_) => (Vec::new(), None, ""),
        }
    }

    /// Whether a name is that of the namespace in the database, for which others use `DB_SCHEMA`.
    #[cfg_attr(not(feature = "postgres"), expect(unused_variables))]
    pub(crate) fn has_namespace(&self, name: &str) -> bool {
        match self {
            #[cfg(feature = "postgres")]
            Self::Postgres(options) => options.schema.as_deref().unwrap_or("public") == name,
            #[allow(unreachable_patterns, reason = "PostgreSQL may be the only database")]
            _ => false,
        }
    }

    /// Returns the user and the password, if the database has accounts.
    fn account(&mut self) -> Option<(&mut String, &mut Option<String>)> {
        match self {
            #[cfg(feature = "mysql")]
            Self::MySql(options) => Some((&mut options.user, &mut options.password)),
            #[cfg(feature = "postgres")]
            Self::Postgres(options) => Some((&mut options.user, &mut options.password)),
            #[cfg(feature = "sqlite")]
            Self::Sqlite(_) => None,
        }
    }
}

impl Chosen {
    fn new(target: Target, origin: String, winner: Variable) -> Self {
        let warnings = Vec::new();
        Self { target, origin, warnings, doubt: None, other_port: None, winner, has_url: false }
    }
}

fn from_url(lookup: Lookup<'_>) -> Result<Option<Chosen>, Error> {
    let Some(url) = lookup("DATABASE_URL")? else { return Ok(None) };
    let origin = url.origin("DATABASE_URL");
    let refused = RefCell::new(None);
    let others =
        |name: &str| Some(lookup(name).map_err(|error| refused.replace(Some(error))).ok()??.value);
    let parsed = Target::parse_with(&url.value, &others);
    refused.take().map_or(Ok(()), Err)?;
    let (target, warnings) =
        parsed.map_err(|error| Error::Options(format!("{origin}: {error}")))?;
    let warnings = warnings.iter().map(|warning| format!("{origin}: {warning}")).collect();
    Ok(Some(Chosen {
        warnings,
        has_url: true,
        ..Chosen::new(target, url.source("DATABASE_URL"), url)
    }))
}

fn from_parts(lookup: Lookup<'_>) -> Result<Chosen, Error> {
    let mut missing = Vec::new();
    for name in REQUIRED {
        missing.extend(lookup(name)?.is_none().then_some(name));
    }
    if let (true, Some(host), Some(name)) =
        (missing.is_empty(), lookup("DB_HOST")?, lookup("DB_SCHEMA")?)
    {
        let origin = if host.file == name.file {
            host.source("DB_HOST and DB_SCHEMA")
        } else {
            format!("{} and {}", host.source("DB_HOST"), name.source("DB_SCHEMA"))
        };
        let winner = if host.rank <= name.rank { host } else { name };
        return Ok(Chosen::new(server(lookup)?, origin, winner));
    }
    let message = match missing[..] {
        [_, _, _] => "no database is named: in the environment or in .env, set".to_owned(),
        [name] => {
            format!("{name} is set neither in the environment nor in .env; alternatively, set")
        }
        _ => format!(
            "{} are set neither in the environment nor in .env; alternatively, set",
            missing.join(" and ")
        ),
    };
    Err(Error::Options(format!("{message} DATABASE_URL to {EXAMPLES}")))
}

#[cfg(feature = "mysql")]
fn server(lookup: Lookup<'_>) -> Result<Target, Error> {
    let value = |name| Ok::<_, Error>(lookup(name)?.map(|variable| variable.value));
    let port = lookup("DB_PORT")?.map_or(Ok(PORT), |port| {
        port.value.trim().parse().map_err(|_| {
            let origin = port.origin("DB_PORT");
            Error::Options(format!("{origin} is `{}`, which is not a port number", port.value))
        })
    })?;
    Ok(Target::MySql(Box::new(crate::mysql::ConnectOptions {
        host: value("DB_HOST")?.unwrap_or_default(),
        port,
        user: value("DB_USER")?.unwrap_or_default(),
        password: value("DB_PASSWD")?,
        schema: value("DB_SCHEMA")?.unwrap_or_default(),
        charset: value("DB_CHARSET")?,
        ..Default::default()
    })))
}

#[cfg(not(feature = "mysql"))]
fn server(_: Lookup<'_>) -> Result<Target, Error> {
    let unavailable = Target::unavailable(doudou_model::Kind::MySql);
    Err(Error::Options(format!(
        "set DATABASE_URL: DB_HOST names a MySQL server, and {unavailable}"
    )))
}
