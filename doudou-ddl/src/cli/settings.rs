//! Resolves settings from arguments, the environment and `.env`.

use std::collections::HashMap;
use std::env;
use std::ffi::{OsStr, OsString};
use std::path::Path;

use doudou_ddl::database::{ConnectOptions, Tls};
use doudou_text::dotenv::{self, Files};

use super::arguments::Common;
use super::outcome::Failure;
use super::output;

/// The variables of the process and of the `.env` files.
#[derive(Debug, Default)]
pub(crate) struct Variables {
    process: HashMap<OsString, OsString>,
    files: Files,
}

/// A non-empty variable.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Variable {
    pub(crate) value: String,
    /// The variable's name and source for messages: `DB_PREFIX` or `DB_PREFIX in .env`.
    pub(crate) origin: String,
}

impl Variables {
    /// Reads the environment and `file`, or else the `.env` files of the working directory.
    pub(crate) fn read(file: Option<&Path>) -> Result<Self, Failure> {
        let files = match file {
            Some(file) => Files::of_file(file, &dotenv::process),
            None => Files::of_directory(Path::new(""), &dotenv::process),
        };
        let files = files.checked().map_err(|error| Failure::new(error.to_string()))?;
        output::warn(files.warnings(&dotenv::process, dotenv::is_of_database));
        let variables = Self { process: env::vars_os().collect(), files };
        output::warn(variables.override_warnings());
        Ok(variables)
    }

    /// Returns a warning for each database setting by which one file overrides another.
    fn override_warnings(&self) -> impl Iterator<Item = String> {
        let host = self.files.entries.get("DB_HOST");
        self.files.entries.iter().filter_map(move |(name, entry)| {
            let hides_host = name == "DATABASE_URL" && host.is_some_and(|it| it.file != entry.file);
            let applies = dotenv::is_of_database(name) && !self.in_environment(name);
            (applies && (entry.overrides || hides_host)).then(|| {
                format!(
                    "{}: {name} overrides another file, as it does for the service (earlier \
                     versions read only .env); `--env FILE` reads a single file",
                    entry.location()
                )
            })
        })
    }

    fn in_environment(&self, name: &str) -> bool {
        self.process.get(OsStr::new(name)).is_some_and(|value| !value.is_empty())
    }

    /// Returns a variable, preferring the environment to the file. Empty values count as unset.
    pub(crate) fn get(&self, name: &str) -> Result<Option<Variable>, Failure> {
        if let Some(value) = self.process.get(&OsString::from(name)).filter(|it| !it.is_empty()) {
            let value = value.clone().into_string();
            let value = value.map_err(|_| Failure::new(format!("{name} isn't UTF-8")))?;
            return Ok(Some(Variable { value, origin: name.to_owned() }));
        }
        let Some(entry) = self.files.entries.get(name) else { return Ok(None) };
        if entry.is_truncated {
            return Err(Failure::new(format!(
                "{}: a `$` in {name} starts the name of a variable that is not set; put the \
                 value in single quotes to keep the `$`, or write ${{NAME}} for a variable",
                entry.location()
            )));
        }
        let origin = format!("{name} in {}", entry.file.display());
        Ok((!entry.value.is_empty()).then(|| Variable { value: entry.value.clone(), origin }))
    }

    fn value(&self, name: &str) -> Result<Option<String>, Failure> {
        Ok(self.get(name)?.map(|variable| variable.value))
    }
}

/// Returns the table prefix and an optional note on its source.
pub(crate) fn prefix(
    pre: Option<&Option<String>>,
    variables: &Variables,
) -> Result<(String, Option<String>), Failure> {
    let variable = || variables.get("DB_PREFIX");
    match pre {
        Some(Some(prefix)) => Ok((prefix.clone(), None)),
        Some(None) => match variable()? {
            Some(Variable { value, origin }) => {
                let note = format!("the prefix is `{value}`, from {origin}");
                Ok((value, Some(note)))
            }
            None => Err(Failure::new(
                "`--pre` has no value, and DB_PREFIX is set neither in the environment nor in \
                 .env: write `--pre biz_`, or set DB_PREFIX=biz_",
            )),
        },
        None => {
            let note = variable()?.map(|Variable { value, origin }| {
                format!("no prefix: {origin} is `{value}`, but it applies only with `--pre`")
            });
            Ok((String::new(), note))
        }
    }
}

/// Returns the connection options and a description of their source.
pub(crate) fn connection(
    common: &Common,
    variables: &Variables,
) -> Result<(ConnectOptions, String), Failure> {
    let (mut options, origin) = match &common.url {
        Some(url) => (read_url(url, "--url")?, "--url".to_owned()),
        None => from_variables(variables)?,
    };
    if let Some(tls) = common.tls {
        options.tls = tls;
    }
    match options.tls {
        _ if common.tls_ca.is_none() => {}
        Tls::Disabled => {
            return Err(Failure::new("--tls-ca needs TLS, which is disabled: use --tls verify_ca"));
        }
        Tls::VerifyIdentity => {}
        _ => options.tls = Tls::VerifyCa,
    }
    for (path, given) in [
        (&mut options.tls_ca, &common.tls_ca),
        (&mut options.tls_cert, &common.tls_cert),
        (&mut options.tls_key, &common.tls_key),
    ] {
        if given.is_some() {
            path.clone_from(given);
        }
    }
    Ok((options, origin))
}

/// Chooses between `DATABASE_URL` and the `DB_*` variables. The URL wins, unless it comes from the
/// file and they come from the environment.
fn from_variables(variables: &Variables) -> Result<(ConnectOptions, String), Failure> {
    let parts = || Ok((from_parts(variables)?, "the DB_* variables".to_owned()));
    let overrides =
        |name: &str| variables.in_environment(name) && !variables.in_environment("DATABASE_URL");
    let read = |url: Variable| Ok((read_url(&url.value, &url.origin)?, url.origin));
    let (mut options, origin) =
        match variables.get("DATABASE_URL").and_then(|url| url.map(read).transpose()) {
            Ok(Some(url)) => url,
            Err(failure) if !REQUIRED.into_iter().all(overrides) => return Err(failure),
            _ => return parts(),
        };
    let port = options.port.to_string();
    for (name, in_url) in
        [("DB_HOST", &options.host), ("DB_PORT", &port), ("DB_SCHEMA", &options.schema)]
    {
        if !overrides(name) || variables.value(name)?.as_ref() == Some(in_url) {
            continue;
        }
        if REQUIRED.into_iter().all(overrides) {
            return parts();
        }
        return Err(Failure::new(format!(
            "two databases are configured: {origin} is {options}, but {name} in the environment \
             differs; unset {name}, or set DATABASE_URL in the environment"
        )));
    }
    if overrides("DB_USER") {
        options.user = variables.value("DB_USER")?.unwrap_or_default();
    }
    if overrides("DB_PASSWD") {
        options.password = variables.value("DB_PASSWD")?;
    }
    Ok((options, origin))
}

/// Returns the URL if the database is SQLite.
pub(crate) fn sqlite_url(
    common: &Common,
    variables: &Variables,
) -> Result<Option<String>, Failure> {
    if let Some(url) = &common.url {
        return Ok(url.starts_with("sqlite:").then(|| url.clone()));
    }
    let url = variables.get("DATABASE_URL")?.filter(|url| url.value.starts_with("sqlite:"));
    let Some(Variable { value, origin }) = url else { return Ok(None) };
    if variables.in_environment("DB_HOST") && !variables.in_environment("DATABASE_URL") {
        return Err(Failure::new(format!(
            "two databases are configured: {origin} is {value}, but DB_HOST is set in the \
             environment; unset DB_HOST, or set DATABASE_URL in the environment"
        )));
    }
    Ok(Some(value))
}

fn read_url(url: &str, origin: &str) -> Result<ConnectOptions, Failure> {
    let (options, unknown) = ConnectOptions::parse_url(url)
        .map_err(|error| Failure::new(format!("{origin}: {error}")))?;
    output::warn(unknown.iter().map(|name| format!("{origin}: ignoring the parameter `{name}`")));
    Ok(options)
}

/// The variables that are needed without a URL.
const REQUIRED: [&str; 3] = ["DB_HOST", "DB_USER", "DB_SCHEMA"];

fn from_parts(variables: &Variables) -> Result<ConnectOptions, Failure> {
    let [host, user, schema] = REQUIRED.map(|name| variables.value(name));
    let found = [host?, user?, schema?];
    let [Some(host), Some(user), Some(schema)] = found else {
        return Err(missing(&REQUIRED, &found));
    };
    let port = match variables.get("DB_PORT")? {
        None => ConnectOptions::default().port,
        Some(Variable { value, origin }) => value.parse().map_err(|_| {
            Failure::new(format!("{origin} is `{value}`, which is not a port number"))
        })?,
    };
    Ok(ConnectOptions {
        host,
        port,
        user,
        password: variables.value("DB_PASSWD")?,
        schema,
        charset: variables.value("DB_CHARSET")?,
        ..ConnectOptions::default()
    })
}

fn missing(names: &[&str], found: &[Option<String>]) -> Failure {
    let missing = names.iter().zip(found).filter(|(_, value)| value.is_none());
    let missing: Vec<&str> = missing.map(|(name, _)| *name).collect();
    let example = "DATABASE_URL=mysql://root:secret@127.0.0.1:3306/shop";
    if missing.len() == names.len() {
        return Failure::new(format!(
            "no database is named: set DATABASE_URL, or DB_HOST, DB_USER, DB_PASSWD and DB_SCHEMA, \
             in the environment or in .env, or pass --url; example: {example}"
        ));
    }
    let verb = if missing.len() == 1 { "is" } else { "are" };
    Failure::new(format!(
        "{} {verb} set neither in the environment nor in .env; alternatively, set {example}",
        missing.join(" and ")
    ))
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::super::arguments::Arguments;
    use super::*;

    fn variables(process: &[(&str, &str)], file: &str) -> Variables {
        let process = process.iter().map(|(name, value)| (name.into(), value.into())).collect();
        Variables { process, files: Files::parse(Path::new(".env"), file.as_bytes(), &|_| None) }
    }

    fn connect(arguments: &str, variables: &Variables) -> Result<ConnectOptions, String> {
        let words = std::iter::once("doudou-ddl").chain(arguments.split_whitespace());
        let common = Arguments::try_parse_from(words).unwrap().common;
        match connection(&common, variables) {
            Ok((options, _)) => Ok(options),
            Err(failure) => Err(failure.to_string()),
        }
    }

    #[test]
    fn precedence_is_url_flag_then_database_url_then_db_variables() {
        let file = "DATABASE_URL=mysql://u:p@file/s\nDB_HOST=h\nDB_USER=u\nDB_SCHEMA=s\n";
        let all = variables(&[("DATABASE_URL", "mysql://u:p@process/s")], file);
        assert_eq!(connect("--url mysql://u:p@argument/s", &all).unwrap().host, "argument");
        assert_eq!(connect("", &all).unwrap().host, "process");
        assert_eq!(connect("", &variables(&[], file)).unwrap().host, "file");
        let parts = variables(&[("DB_HOST", "other"), ("DATABASE_URL", "")], &file[32..]);
        assert_eq!(connect("", &parts).unwrap().to_string(), "u@other:3306/s");
    }

    #[test]
    fn the_environment_wins_over_a_url_in_the_file() {
        let run = |process: &[_]| {
            connect("", &variables(process, "DATABASE_URL=mysql://u:p@h/s?tls=required"))
        };
        let complete = [("DB_HOST", "x"), ("DB_USER", "y"), ("DB_SCHEMA", "z")];
        let other = run(&complete).unwrap();
        assert_eq!(connect("", &variables(&complete, "DATABASE_URL=unusable")).unwrap(), other);
        assert_eq!((other.to_string(), other.password), ("y@x:3306/z".to_owned(), None));
        for part in [("DB_HOST", "x"), ("DB_PORT", "1"), ("DB_SCHEMA", "z")] {
            let error = run(&[part]).unwrap_err();
            assert!(error.starts_with("two databases") && error.contains(part.0), "{error}");
        }
        let same = run(&[("DB_HOST", "h"), ("DB_USER", "y"), ("DB_PASSWD", "q")]).unwrap();
        assert_eq!(
            (&*same.user, same.password.as_deref(), same.tls),
            ("y", Some("q"), Tls::Required)
        );
    }

    #[test]
    fn a_dollar_never_shortens_a_value_silently() {
        for file in ["export A = $WORD", "A=a${word}", "B=pa${word}\nA=${B}"] {
            let error = variables(&[], file).get("A").unwrap_err().to_string();
            assert!(error.contains(": a `$` in A") && !error.contains("word"), "{error}");
        }
        for file in ["A=a$b", "A='a$b'", "A=a\\$b # $c", "B='$b'\nA=a${B}", "B=$c\nA='a$b'"] {
            assert_eq!(variables(&[], file).value("A").unwrap().unwrap(), "a$b", "{file}");
        }
        assert_eq!(variables(&[], "A=${DOUDOU_UNSET}").get("A").unwrap(), None);
    }

    #[test]
    fn go_doudous_variables_are_read() {
        let file = "DB_HOST=localhost\nDB_PORT=3307\nDB_USER=root\nDB_PASSWD='1 2#3$4'\n\
                    DB_SCHEMA=test\nDB_CHARSET=utf8mb4\n";
        let options = connect("", &variables(&[], file)).unwrap();
        assert_eq!(options.to_string(), "root@localhost:3307/test");
        assert_eq!(options.password.as_deref(), Some("1 2#3$4"));
        assert_eq!(options.charset.as_deref(), Some("utf8mb4"));
        let wrong = variables(&[("DB_PORT", "x")], file);
        assert_eq!(connect("", &wrong).unwrap_err(), "DB_PORT is `x`, which is not a port number");
    }

    #[test]
    fn errors_name_the_missing_variables() {
        let none = connect("", &variables(&[], "")).unwrap_err();
        assert!(none.starts_with("no database is named: set DATABASE_URL, or DB_HOST"), "{none}");
        let some = connect("", &variables(&[("DB_HOST", "h")], "")).unwrap_err();
        assert!(some.starts_with("DB_USER and DB_SCHEMA are set neither"), "{some}");
    }

    #[test]
    fn tls_flags_override_the_url() {
        let url = variables(&[("DATABASE_URL", "mysql://u@h/s?tls=disabled")], "");
        let options = connect("--tls verify_identity --tls-ca ca.pem", &url).unwrap();
        assert_eq!(options.tls, Tls::VerifyIdentity);
        assert_eq!(options.tls_ca, Some("ca.pem".into()));
    }

    #[test]
    fn a_bare_prefix_comes_from_the_environment_and_says_so() {
        let file = variables(&[], "DB_PREFIX=biz_\n");
        let (value, note) = prefix(Some(&None), &file).unwrap();
        assert_eq!(value, "biz_");
        assert_eq!(note.unwrap(), "the prefix is `biz_`, from DB_PREFIX in .env");
        let process = variables(&[("DB_PREFIX", "a_")], "DB_PREFIX=biz_\n");
        assert_eq!(prefix(Some(&None), &process).unwrap().0, "a_");
        let (value, note) = prefix(None, &file).unwrap();
        assert!(value.is_empty() && note.unwrap().starts_with("no prefix: DB_PREFIX in .env"));
        let error = prefix(Some(&None), &variables(&[], "")).unwrap_err().to_string();
        assert!(error.contains("set DB_PREFIX=biz_"), "{error}");
    }
}
