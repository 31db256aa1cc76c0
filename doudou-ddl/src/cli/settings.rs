//! Resolves settings from arguments, the environment and `.env`.

use std::collections::HashMap;
use std::env;
use std::ffi::{OsStr, OsString};
use std::path::Path;

use doudou_connect::settings::{DIRECT_URL, Setting};
use doudou_connect::{Error, Target, TlsFlags, Variable};
use doudou_text::dotenv::{self, Files, Selection};

use super::arguments::Common;
use super::outcome::Failure;
use super::output;

/// The variables of the process and of the `.env` files.
#[derive(Debug, Default)]
pub(crate) struct Variables {
    process: HashMap<OsString, OsString>,
    files: Files,
}

impl Variables {
    /// Reads the environment and the files of `--env`, or else the `.env` files that a service would read.
    pub(crate) fn read(file: Option<&Path>) -> Result<Self, Failure> {
        let files = match file {
            Some(file) => Files::of_argument(file),
            None => Files::find(),
        };
        let files = files.checked().map_err(|error| Failure::new(error.to_string()))?;
        output::warn(files.warnings(&dotenv::process, dotenv::is_of_database));
        Ok(Self { process: env::vars_os().collect(), files })
    }

    /// Describes how the environment overrides the prefix of a profile that this run has named.
    pub(crate) fn other_prefix(&self) -> Option<String> {
        let profile = &self.files.profile;
        let in_profile =
            profile.entries.get("DB_PREFIX").filter(|entry| !entry.value.is_empty())?;
        let Ok(Some(used)) = self.get("DB_PREFIX") else { return None };
        let is_named = !matches!(profile.selection, Selection::File(_));
        let is_overridden = used.file.is_none() && used.value != in_profile.value;
        if !is_named || !is_overridden {
            return None;
        }
        Some(format!(
            "{} has the prefix `{}`, but the environment overrides that with `{}`; unset \
             DB_PREFIX, or give `--pre` a value",
            in_profile.file.display(),
            in_profile.value,
            used.value
        ))
    }

    /// Parses a variable of the ORM, or else its default.
    pub(crate) fn setting<T>(&self, setting: &Setting<T>) -> Result<T, Error> {
        let value = self.get(setting.about.name)?.map(|variable| variable.value);
        setting.read(&|_| value.clone())
    }

    /// Returns a variable, preferring the environment to the file. Empty values count as unset.
    fn get(&self, name: &str) -> Result<Option<Variable>, Error> {
        let exported = match self.process.get(OsStr::new(name)) {
            Some(value) => {
                Some(value.to_str().ok_or_else(|| Error::Options(format!("{name} isn't UTF-8")))?)
            }
            None => None,
        };
        let environment = |_: &str| exported.map(str::to_owned);
        if let Some(entry) = self.files.entry(name, &environment)
            && entry.is_truncated
        {
            return Err(Error::Options(format!(
                "{}: a `$` in {name} starts the name of a variable that is not set; put the \
                 value in single quotes to keep the `$`, or write ${{NAME}} for a variable",
                entry.location()
            )));
        }
        Ok(Variable::find(name, &environment, &self.files))
    }
}

fn failed(error: impl std::fmt::Display) -> Failure {
    Failure::new(error.to_string())
}

/// Returns the value of `--pre`, or else that of `DB_PREFIX` with its source.
pub(crate) fn prefix(
    pre: Option<&Option<String>>,
    variables: &Variables,
) -> Result<(String, Option<String>), Failure> {
    if let Some(Some(prefix)) = pre {
        return Ok((prefix.clone(), None));
    }
    match variables.get("DB_PREFIX").map_err(failed)? {
        Some(variable) => Ok((variable.value.clone(), Some(variable.origin("DB_PREFIX")))),
        None if pre.is_none() => Ok((String::new(), None)),
        None => Err(Failure::new(
            "`--pre` has no value, and DB_PREFIX is set neither in the environment nor in .env: \
             write `--pre biz_`, or set DB_PREFIX=biz_; leave it out if the structs have the full \
             names of their tables, as after `doudou new --database`",
        )),
    }
}

/// The database of a run.
#[derive(Debug)]
pub(crate) struct Database {
    pub(crate) target: Target,
    /// The same database without its proxy, to which the command connects.
    pub(crate) direct: Option<Target>,
    /// The flag, or the variable and its file.
    pub(crate) origin: String,
}

/// Chooses the database: that of `--url`, or else the service's. Fails on a sign that another
/// database or prefix is meant.
pub(crate) fn database(common: &Common, variables: &Variables) -> Result<Database, Failure> {
    let mut database = match &common.url {
        Some(url) => database_of_url(url, variables)?,
        None => database_of_service(variables)?,
    };

    let flags = TlsFlags {
        mode: common.tls,
        ca: common.tls_ca.clone(),
        certificate: common.tls_cert.clone(),
        key: common.tls_key.clone(),
    };
    flags.clone().apply(&mut database.target).map_err(failed)?;
    if let Some(direct) = &mut database.direct {
        flags.apply(direct).map_err(failed)?;
    }

    let has_pre_without_value = common.pre == Some(None);
    if has_pre_without_value && let Some(conflict) = variables.other_prefix() {
        return Err(failed(conflict));
    }
    Ok(database)
}

/// Returns the database that `--url` names.
fn database_of_url(url: &str, variables: &Variables) -> Result<Database, Failure> {
    let lookup = |name: &str| variables.get(name);
    let profile = &variables.files.profile;
    let (mut target, warnings) = Target::parse_with(url, &|name| Some(lookup(name).ok()??.value))
        .map_err(|error| failed(format!("--url: {error}")))?;
    output::warn(warnings.iter().map(|warning| format!("--url: {warning}")));
    output::warn(target.read_zone_of(&lookup, profile).map_err(failed)?);

    if let Some(contradiction) = target.contradiction(&lookup, profile) {
        let message = format!("{contradiction}, but --url selects {}", target.place());
        // With `--env NAME`, two flags contradict each other. A profile that was selected in
        // another way gives way to `--url`.
        if profile.selection == Selection::Name {
            return Err(failed(message));
        }
        output::warn([message]);
    }

    // `DB_DIRECT_URL` belongs to the service's database, and `--url` may name another one.
    Ok(Database { target, direct: None, origin: "--url".to_owned() })
}

/// Returns the database that the service's variables name.
fn database_of_service(variables: &Variables) -> Result<Database, Failure> {
    let lookup = |name: &str| variables.get(name);
    let chosen = Target::choose(&lookup, &variables.files.profile).map_err(failed)?;
    if let Some(conflict) = chosen.other_port {
        return Err(failed(conflict));
    }
    output::warn(chosen.warnings);

    let direct = variables.setting(&DIRECT_URL).map_err(failed)?;
    Ok(Database { target: chosen.target, direct, origin: chosen.origin })
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;
    use doudou_connect::mysql::{ConnectOptions, Tls};

    use super::super::arguments::Arguments;
    use super::*;

    fn variables(process: &[(&str, &str)], file: &str) -> Variables {
        let process = process.iter().map(|(name, value)| (name.into(), value.into())).collect();
        Variables { process, files: Files::parse(Path::new(".env"), file.as_bytes(), &|_| None) }
    }

    fn connect(arguments: &str, variables: &Variables) -> Result<ConnectOptions, String> {
        let words = std::iter::once("doudou-ddl").chain(arguments.split_whitespace());
        let common = Arguments::try_parse_from(words).unwrap().common;
        match database(&common, variables).map_err(|failure| failure.to_string())?.target {
            Target::MySql(options) => Ok(*options),
            other => panic!("{other}"),
        }
    }

    #[test]
    fn the_url_flag_wins_over_variables() {
        let all = variables(&[("DATABASE_URL", "mysql://u:p@process/s")], "");
        assert_eq!(connect("--url mysql://u:p@argument/s", &all).unwrap().host, "argument");
        assert_eq!(connect("", &all).unwrap().host, "process");
    }

    #[test]
    fn a_doubtful_database_is_refused() {
        let both = variables(&[("DB_PORT", "1")], "DATABASE_URL=mysql://u:p@h/s");
        assert!(connect("", &both).unwrap_err().starts_with("two databases"));
    }

    #[test]
    fn a_dollar_never_shortens_a_value_silently() {
        for file in ["export A = $WORD", "A=a${word}", "B=pa${word}\nA=${B}"] {
            let error = variables(&[], file).get("A").unwrap_err().to_string();
            assert!(error.contains(": a `$` in A") && !error.contains("word"), "{error}");
        }
        for file in ["A=a$b", "A='a$b'", "A=a\\$b # $c", "B='$b'\nA=a${B}", "B=$c\nA='a$b'"] {
            assert_eq!(variables(&[], file).get("A").unwrap().unwrap().value, "a$b", "{file}");
        }
        assert_eq!(variables(&[], "A=${DOUDOU_UNSET}").get("A").unwrap(), None);
    }

    #[test]
    fn tls_flags_override_the_url() {
        let url = variables(&[("DATABASE_URL", "mysql://u@h/s?tls=disabled")], "");
        let options = connect("--tls verify_identity --tls-ca ca.pem", &url).unwrap();
        assert_eq!(options.tls, Tls::VerifyIdentity);
        assert_eq!(options.tls_ca, Some("ca.pem".into()));
        let error = connect("--tls required --url postgres://h/s", &url).unwrap_err();
        assert!(error.contains("add `sslmode`"), "{error}");
    }

    #[test]
    fn a_bare_prefix_comes_from_the_environment_and_says_so() {
        let file = variables(&[], "DB_PREFIX=biz_\n");
        let (value, note) = prefix(Some(&None), &file).unwrap();
        assert_eq!(value, "biz_");
        assert_eq!(note.unwrap(), "DB_PREFIX in .env");
        let process = variables(&[("DB_PREFIX", "a_")], "DB_PREFIX=biz_\n");
        assert_eq!(prefix(Some(&None), &process).unwrap().0, "a_");
        let error = prefix(Some(&None), &variables(&[], "")).unwrap_err().to_string();
        assert!(error.contains("set DB_PREFIX=biz_"), "{error}");
    }
}
