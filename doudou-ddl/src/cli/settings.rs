//! Resolves settings from arguments, the environment and `.env`.

use std::collections::HashMap;
use std::env;
use std::ffi::{OsStr, OsString};
use std::path::Path;

use doudou_connect::settings::Setting;
use doudou_connect::{Error, Target, TlsFlags, Variable};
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

impl Variables {
    /// Reads the environment and `file`, or else the `.env` files that a service would read.
    pub(crate) fn read(file: Option<&Path>) -> Result<Self, Failure> {
        let files = match file {
            Some(file) => Files::of_file(file, &dotenv::process),
            None => Files::find(),
        };
        let files = files.checked().map_err(|error| Failure::new(error.to_string()))?;
        output::warn(files.warnings(&dotenv::process, dotenv::is_of_database));
        let variables = Self { process: env::vars_os().collect(), files };
        output::warn(variables.ignored_host());
        Ok(variables)
    }

    /// Returns a warning if a `DB_HOST` was meant to override the `DATABASE_URL` of another file.
    fn ignored_host(&self) -> Option<String> {
        let url = self.files.entries.get("DATABASE_URL")?;
        let host = self.files.entries.get("DB_HOST")?;
        let rank = |file| self.files.paths.iter().position(|path| path == file);
        let is_exported = self.in_environment("DATABASE_URL") || self.in_environment("DB_HOST");
        (rank(&host.file) < rank(&url.file) && !is_exported && !url.value.is_empty()).then(|| {
            format!(
                "{}: DB_HOST has no effect, because {} sets DATABASE_URL; set DATABASE_URL here",
                host.location(),
                url.location()
            )
        })
    }

    /// Describes how the environment overrides the database or the prefix of the file in `--env`.
    pub(crate) fn disagreement(&self, common: &Common, used: &Target) -> Option<String> {
        let file = common.env.as_ref()?.display();
        // The environment can also override a variable that the file's own URL refers to.
        let others =
            |name: &str| dotenv::process(name).filter(|_| !self.files.entries.contains_key(name));
        // A pipe can't be read again.
        let alone =
            common.env.as_ref().filter(|it| it.is_file()).map(|it| Files::of_file(it, &others));
        let in_file =
            |name: &str| Variable::find(name, &|_| None, alone.as_ref().unwrap_or(&self.files));
        let has_parts = ["DB_HOST", "DB_SCHEMA"].into_iter().any(|name| in_file(name).is_some());
        let file_first = |name: &str| {
            let is_hidden = has_parts && name == "DATABASE_URL";
            let found = in_file(name).or_else(|| self.get(name).ok()?.filter(|_| !is_hidden));
            Ok(found.map(|found| Variable { file: common.env.clone(), ..found }))
        };
        let named = Target::from_variables(&file_first)
            .map_or("another database".to_owned(), |chosen| chosen.target.place());
        let used = used.place();
        if common.url.is_none() && named != used {
            return Some(format!(
                "{file} names {named}, but the environment overrides that with {used}; unset \
                 DATABASE_URL and the DB_* variables, or leave out `--env`"
            ));
        }
        let (named, used) = in_file("DB_PREFIX").map(|prefix| prefix.value).zip(self.prefix())?;
        (common.pre == Some(None) && named != used).then(|| {
            format!(
                "{file} has the prefix `{named}`, but the environment overrides that with \
                 `{used}`; unset DB_PREFIX, or give `--pre` a value"
            )
        })
    }

    /// Returns the value of `DB_PREFIX`.
    pub(crate) fn prefix(&self) -> Option<String> {
        Some(self.get("DB_PREFIX").ok()??.value)
    }

    /// Parses a variable of the ORM, or else its default.
    pub(crate) fn setting<T>(&self, setting: &Setting<T>) -> Result<T, Error> {
        let value = self.get(setting.about.name)?.map(|variable| variable.value);
        setting.read(&|_| value.clone())
    }

    fn in_environment(&self, name: &str) -> bool {
        self.process.get(OsStr::new(name)).is_some_and(|value| !value.is_empty())
    }

    /// Returns a variable, preferring the environment to the file. Empty values count as unset.
    fn get(&self, name: &str) -> Result<Option<Variable>, Error> {
        let exported = self.process.get(OsStr::new(name)).map(|value| value.to_str());
        if exported == Some(None) {
            return Err(Error::Options(format!("{name} isn't UTF-8")));
        }
        let environment = |_: &str| exported.flatten().map(str::to_owned);
        if let Some(entry) = self.files.entry(name, &environment).filter(|it| it.is_truncated) {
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

/// Returns the table prefix and an optional note on its source.
pub(crate) fn prefix(
    pre: Option<&Option<String>>,
    variables: &Variables,
) -> Result<(String, Option<String>), Failure> {
    let variable = || {
        let found = variables.get("DB_PREFIX").map_err(failed)?;
        Ok::<_, Failure>(found.map(|it| (it.origin("DB_PREFIX"), it.value)))
    };
    match pre {
        Some(Some(prefix)) => Ok((prefix.clone(), None)),
        Some(None) => match variable()? {
            Some((origin, value)) => {
                let note = format!("the prefix is `{value}`, from {origin}");
                Ok((value, Some(note)))
            }
            None => Err(Failure::new(
                "`--pre` has no value, and DB_PREFIX is set neither in the environment nor in \
                 .env: write `--pre biz_`, or set DB_PREFIX=biz_",
            )),
        },
        None => {
            let note = variable()?.map(|(origin, value)| {
                format!("no prefix: {origin} is `{value}`, but it applies only with `--pre`")
            });
            Ok((String::new(), note))
        }
    }
}

/// Returns the database and a description of its source.
pub(crate) fn target(common: &Common, variables: &Variables) -> Result<(Target, String), Failure> {
    let (mut target, origin) = match &common.url {
        Some(url) => {
            let others = |name: &str| Some(variables.get(name).ok()??.value);
            let (target, warnings) = Target::parse_with(url, &others)
                .map_err(|error| failed(format!("--url: {error}")))?;
            output::warn(warnings.iter().map(|warning| format!("--url: {warning}")));
            (target, "--url".to_owned())
        }
        None => {
            let chosen = Target::from_variables(&|name| variables.get(name)).map_err(failed)?;
            chosen.doubt.map_or(Ok(()), |doubt| Err(failed(doubt)))?;
            output::warn(chosen.warnings);
            (chosen.target, chosen.origin)
        }
    };
    let flags = TlsFlags {
        mode: common.tls,
        ca: common.tls_ca.clone(),
        certificate: common.tls_cert.clone(),
        key: common.tls_key.clone(),
    };
    flags.apply(&mut target).map_err(failed)?;
    Ok((target, origin))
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
        match target(&common, variables).map_err(|failure| failure.to_string())? {
            (Target::MySql(options), _) => Ok(*options),
            (other, _) => panic!("{other}"),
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
        assert_eq!(note.unwrap(), "the prefix is `biz_`, from DB_PREFIX in .env");
        let process = variables(&[("DB_PREFIX", "a_")], "DB_PREFIX=biz_\n");
        assert_eq!(prefix(Some(&None), &process).unwrap().0, "a_");
        let (value, note) = prefix(None, &file).unwrap();
        assert!(value.is_empty() && note.unwrap().starts_with("no prefix: DB_PREFIX in .env"));
        let error = prefix(Some(&None), &variables(&[], "")).unwrap_err().to_string();
        assert!(error.contains("set DB_PREFIX=biz_"), "{error}");
    }
}
