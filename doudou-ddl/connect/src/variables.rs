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
const DEFAULT_PORT: u16 = 3306;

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
        if found.value.is_empty() { None } else { Some(found) }
    }

    /// Returns the name and the source for messages: `DB_PREFIX` or `DB_PREFIX in .env`.
    pub fn origin(&self, name: &str) -> String {
        match &self.file {
            Some(file) => format!("{name} in {}", file.display()),
            None => name.to_owned(),
        }
    }

    /// Like [`origin`](Self::origin), but also names the environment.
    pub(crate) fn source(&self, name: &str) -> String {
        if self.file.is_some() { self.origin(name) } else { format!("{name} in the environment") }
    }

    /// Whether it comes from the environment, and not from a file.
    fn is_exported(&self) -> bool {
        self.rank == 0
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
    /// A `DB_PORT` that contradicts a file's URL. Kubernetes sets it for any service named `db`, so
    /// only a command refuses to go on.
    pub other_port: Option<String>,
    /// The variable that decides: the URL, or else whichever of `DB_HOST` and `DB_SCHEMA` has the
    /// higher precedence.
    pub(crate) winner: Variable,
    /// Whether `DATABASE_URL` names the database, and not the separate variables.
    pub(crate) has_url: bool,
}

/// The parts of a [`Target`] that `DB_HOST`, `DB_PORT` and `DB_SCHEMA` are compared with.
pub(crate) struct Location<'a> {
    /// The hosts. A database file has none.
    pub(crate) hosts: Vec<&'a str>,
    /// The port of the first host.
    pub(crate) port: Option<u16>,
    /// The name of the database, which is empty for a file.
    pub(crate) database: &'a str,
}

impl Target {
    /// Applies the precedence of the variables.
    pub(crate) fn from_variables(lookup: Lookup<'_>) -> Result<Chosen, Error> {
        // Whether the environment alone names a server, without a URL.
        let exports_server = exported_value("DATABASE_URL", lookup).is_none()
            && REQUIRED.into_iter().all(|name| exported_value(name, lookup).is_some());

        let mut chosen = match from_url(lookup) {
            Ok(Some(chosen)) => chosen,
            Ok(None) => return from_parts(lookup),
            // The environment wins over a file, so the file's URL needn't be valid.
            Err(_) if exports_server => return from_parts(lookup),
            Err(error) => return Err(error),
        };
        if chosen.winner.is_exported() {
            return Ok(chosen);
        }

        // The URL is from a file, so the `DB_*` variables of the environment rank higher.
        if let Some(name) = chosen.target.first_differing_export(lookup, exports_server) {
            if exports_server {
                return from_parts(lookup);
            }
            let message = format!(
                "two databases are configured: {} is {}, but {name} in the environment differs; \
                 unset {name}, or set DATABASE_URL in the environment",
                chosen.origin, chosen.target
            );
            if name != "DB_PORT" {
                return Err(Error::Conflict(message));
            }
            chosen.other_port = Some(message);
        }

        for name in chosen.target.adopt_exported_account(lookup) {
            chosen.warnings.push(format!("{name} in the environment overrides {}", chosen.origin));
        }
        Ok(chosen)
    }

    /// Returns the first variable of the environment that names another database.
    ///
    /// `exports_server` says whether the environment has all of the [`REQUIRED`] variables.
    fn first_differing_export(
        &self,
        lookup: Lookup<'_>,
        exports_server: bool,
    ) -> Option<&'static str> {
        let own = self.location();
        let own_host = own.hosts.first().copied().unwrap_or_default();
        if exported_value("DB_HOST", lookup).is_some_and(|host| host != own_host) {
            return Some("DB_HOST");
        }
        if exported_value("DB_SCHEMA", lookup).is_some_and(|database| database != own.database) {
            return Some("DB_SCHEMA");
        }

        let own_port = own.port?;
        let port_differs = match exported_value("DB_PORT", lookup) {
            Some(port) => port.trim().parse::<u16>() != Ok(own_port),
            // Complete variables without a port mean the default one.
            None => {
                exports_server
                    && self.kind() == doudou_model::Kind::MySql
                    && own_port != DEFAULT_PORT
            }
        };
        if port_differs { Some("DB_PORT") } else { None }
    }

    /// Replaces the user and the password with those of the environment. Returns the names of the
    /// variables that have changed something.
    fn adopt_exported_account(&mut self, lookup: Lookup<'_>) -> Vec<&'static str> {
        let mut adopted = Vec::new();
        let Some((user, password)) = self.account() else { return adopted };

        if let Some(exported) = exported_value("DB_USER", lookup)
            && exported != *user
        {
            *user = exported;
            adopted.push("DB_USER");
        }
        if let Some(exported) = exported_value("DB_PASSWD", lookup)
            && password.as_ref() != Some(&exported)
        {
            *password = Some(exported);
            adopted.push("DB_PASSWD");
        }
        adopted
    }

    /// Returns the hosts, the port and the name of the database.
    pub(crate) fn location(&self) -> Location<'_> {
        match self {
            #[cfg(feature = "mysql")]
            Self::MySql(options) => Location {
                hosts: vec![options.host.as_str()],
                port: Some(options.port),
                database: &options.schema,
            },
            #[cfg(feature = "postgres")]
            Self::Postgres(options) => Location {
                hosts: options.hosts.iter().map(|host| &*host.name).collect(),
                port: Some(options.hosts[0].port),
                database: &options.database,
            },
            #[cfg(feature = "sqlite")]
            Self::Sqlite(_) => Location { hosts: Vec::new(), port: None, database: "" },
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
        Self { target, origin, warnings: Vec::new(), other_port: None, winner, has_url: false }
    }
}

/// Returns the value of a variable if it comes from the environment, and `lookup` accepts it.
fn exported_value(name: &str, lookup: Lookup<'_>) -> Option<String> {
    match lookup(name) {
        Ok(Some(variable)) if variable.is_exported() => Some(variable.value),
        _ => None,
    }
}

/// Reads the database from `DATABASE_URL`. Returns `None` if that isn't set.
fn from_url(lookup: Lookup<'_>) -> Result<Option<Chosen>, Error> {
    let Some(url) = lookup("DATABASE_URL")? else { return Ok(None) };
    let origin = url.origin("DATABASE_URL");

    // The parser reads further variables, such as `PGHOST`, through a function that can't fail. So
    // a refusal is kept here, and returned afterwards.
    let refusal = RefCell::new(None);
    let value_of = |name: &str| match lookup(name) {
        Ok(variable) => variable.map(|variable| variable.value),
        Err(error) => {
            *refusal.borrow_mut() = Some(error);
            None
        }
    };
    let parsed = Target::parse_with(&url.value, &value_of);
    if let Some(error) = refusal.take() {
        return Err(error);
    }
    let (target, warnings) =
        parsed.map_err(|error| Error::Options(format!("{origin}: {error}")))?;

    let mut chosen = Chosen::new(target, url.source("DATABASE_URL"), url);
    chosen.has_url = true;
    chosen.warnings = warnings.iter().map(|warning| format!("{origin}: {warning}")).collect();
    Ok(Some(chosen))
}

/// Reads the database from the separate `DB_*` variables. Fails if a required one is missing.
fn from_parts(lookup: Lookup<'_>) -> Result<Chosen, Error> {
    let mut missing = Vec::new();
    for name in REQUIRED {
        if lookup(name)?.is_none() {
            missing.push(name);
        }
    }
    if !missing.is_empty() {
        return Err(missing_variables(&missing));
    }

    // Both were found above. Their sources decide the origin and the rank of the choice.
    let Some(host) = lookup("DB_HOST")? else { return Err(missing_variables(&["DB_HOST"])) };
    let Some(schema) = lookup("DB_SCHEMA")? else { return Err(missing_variables(&["DB_SCHEMA"])) };

    let origin = if host.file == schema.file {
        host.source("DB_HOST and DB_SCHEMA")
    } else {
        format!("{} and {}", host.source("DB_HOST"), schema.source("DB_SCHEMA"))
    };
    let winner = if host.rank <= schema.rank { host } else { schema };
    Ok(Chosen::new(server(lookup)?, origin, winner))
}

/// Returns the error for those of the [`REQUIRED`] variables that aren't set.
fn missing_variables(missing: &[&str]) -> Error {
    let message = if missing.len() == REQUIRED.len() {
        "no database is named: in the environment or in .env, set".to_owned()
    } else if let [name] = missing {
        format!("{name} is set neither in the environment nor in .env; alternatively, set")
    } else {
        format!(
            "{} are set neither in the environment nor in .env; alternatively, set",
            missing.join(" and ")
        )
    };
    Error::Options(format!("{message} DATABASE_URL to {EXAMPLES}"))
}

/// Returns the MySQL server that the separate `DB_*` variables describe.
#[cfg(feature = "mysql")]
fn server(lookup: Lookup<'_>) -> Result<Target, Error> {
    let port = match lookup("DB_PORT")? {
        Some(port) => port.value.trim().parse::<u16>().map_err(|_| {
            let origin = port.origin("DB_PORT");
            Error::Options(format!("{origin} is `{}`, which is not a port number", port.value))
        })?,
        None => DEFAULT_PORT,
    };

    let value = |name: &str| -> Result<Option<String>, Error> {
        Ok(lookup(name)?.map(|variable| variable.value))
    };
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

/// Fails, because the separate `DB_*` variables can describe only a MySQL server.
#[cfg(not(feature = "mysql"))]
fn server(_: Lookup<'_>) -> Result<Target, Error> {
    let unavailable = Target::unavailable(doudou_model::Kind::MySql);
    Err(Error::Options(format!(
        "set DATABASE_URL: DB_HOST names a MySQL server, and {unavailable}"
    )))
}
