//! The effective value and the source of each setting, for the management pages.

use std::borrow::Cow;
use std::env;
use std::fmt::Display;
use std::path::PathBuf;
use std::time::Duration;

use doudou_cluster::{EtcdFormat, OnConflict};
use doudou_text::secret::{NAMES, is_among};
use tracing::Level;

use super::secret::may_hold_a_secret;
use super::{Config, LogFormat, MemProfile, Mode, Network, Secret, VARIABLES, Variable, dotenv};
use crate::path::RootPath;

/// A variable with its effective value.
#[derive(Debug, Clone)]
pub(crate) struct Setting {
    pub(crate) name: &'static str,
    /// The accepted form, worded to follow "must be".
    pub(crate) accepts: Cow<'static, str>,
    pub(crate) default: &'static str,
    /// The meaning, in Markdown.
    pub(crate) doc: &'static str,
    /// The formatted value; `None` if it is or may contain a secret.
    pub(crate) value: Option<String>,
    pub(crate) origin: Origin,
}

/// The source of a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Origin {
    /// The built-in default.
    Default,
    /// The environment of the process.
    Environment,
    /// A `.env` file.
    File,
    /// The file that `NAME_FILE` names.
    SecretFile,
    /// Set in code.
    Program,
}

impl Origin {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Default => "default",
            Self::Environment => "environment",
            Self::File => ".env file",
            Self::SecretFile => "secret file",
            Self::Program => "program",
        }
    }
}

/// Every variable with its value, in the order of the documentation.
pub(crate) fn settings(config: &Config) -> Vec<Setting> {
    settings_from(config, |name| env::var(name).ok(), dotenv::var)
}

/// Returns the service's own settings, those of its database, and then those of the server.
pub(crate) fn all_settings(of_server: &[Setting]) -> Vec<Setting> {
    let mut all = super::own::settings();
    #[cfg(any(feature = "db-mysql", feature = "db-postgres", feature = "db-sqlite"))]
    all.extend(of_database());
    all.extend_from_slice(of_server);
    all
}

/// Returns the settings of the database, if the process has opened one.
#[cfg(any(feature = "db-mysql", feature = "db-postgres", feature = "db-sqlite"))]
fn of_database() -> impl Iterator<Item = Setting> {
    use doudou_db::__private::settings::{Source, settings};

    settings().iter().map(|setting| Setting {
        name: setting.about.name,
        accepts: setting.about.accepts.into(),
        default: setting.about.default,
        doc: setting.about.doc,
        value: Some(setting.value.clone()),
        origin: match setting.source {
            Source::Default => Origin::Default,
            Source::Environment => Origin::Environment,
            Source::File => Origin::File,
            Source::Program => Origin::Program,
        },
    })
}

/// Returns the names of the variables whose fields differ from their defaults.
pub(crate) fn changed_variables(config: &Config) -> impl Iterator<Item = &'static str> {
    VARIABLES
        .iter()
        .filter(|variable| !is_unchanged_by(variable, variable.default, config))
        .map(|variable| variable.name)
}

/// Returns warnings about variables that the program overrides, that have surrounding spaces, or
/// that let secrets into the log.
pub(crate) fn value_warnings(config: &Config) -> impl Iterator<Item = String> {
    let spaces = VARIABLES
        .iter()
        .filter_map(|variable| space_warning(variable, &dotenv::var(variable.name)?, config));
    override_warnings(config).chain(spaces).chain(redaction_warning(&config.log_redact))
}

/// Returns a warning for each variable that is set, but has another value in `config`.
pub(crate) fn override_warnings(config: &Config) -> impl Iterator<Item = String> {
    VARIABLES
        .iter()
        .filter_map(|variable| override_warning(variable, &dotenv::var(variable.name)?, config))
}

/// Warns if `listed` misses a default name. Users who set one name usually mean to add it.
fn redaction_warning(listed: &[String]) -> Option<String> {
    let omitted: Vec<_> = NAMES.into_iter().filter(|name| !is_among(name, listed)).collect();
    if omitted.is_empty() {
        return None;
    }
    Some(format!(
        "GDD_LOG_REDACT replaces the default list, so logs can show the values of {}; add \
         these names to it",
        omitted.join(",")
    ))
}

/// Warns if a variable's `text` applies with its surrounding spaces, as that of a password does.
fn space_warning(variable: &Variable, text: &str, config: &Config) -> Option<String> {
    let text = variable.trim(text);
    if text == text.trim() || !is_unchanged_by(variable, text, config) {
        return None;
    }
    Some(format!("{} starts or ends with spaces, which are kept", variable.name))
}

/// Warns if a variable's `text` differs from its value in `config`.
fn override_warning(variable: &Variable, text: &str, config: &Config) -> Option<String> {
    let name = variable.name;
    let text = variable.trim(text);
    if text.is_empty() || is_unchanged_by(variable, text, config) {
        return None;
    }
    let shown = (variable.show)(config).unwrap_or_default();

    // This variable takes precedence over its field; see `process::output`.
    if name == "GDD_OUTPUT" {
        if shown.is_empty() {
            return None;
        }
        return Some(format!("`Config::output` has no effect: {name} overrides it"));
    }

    // Clients read this variable themselves while its field is unset; see `client::zone`.
    if name == "GDD_PREFER_ZONE" && config.prefer_zone.is_none() {
        return None;
    }

    // A program may add items to a list.
    let keeps_all_items =
        text.split(',').all(|item| shown.split(',').any(|shown_item| shown_item == item.trim()));
    if keeps_all_items {
        return None;
    }
    Some(format!(
        "{name} has no effect: the program sets another value, or its `Config` isn't from \
         `Config::from_env()`"
    ))
}

/// Returns every setting with its value and source. `process` looks a variable up in the
/// environment; `process_or_files` also looks in the `.env` files.
fn settings_from(
    config: &Config,
    process: impl Fn(&str) -> Option<String>,
    process_or_files: impl Fn(&str) -> Option<String>,
) -> Vec<Setting> {
    let mut settings = Vec::with_capacity(VARIABLES.len());
    for variable in VARIABLES {
        // A `Config` doesn't record its sources. The origin is the first one that has its value.
        let origin = if is_effective(variable, process(variable.name).as_deref(), config) {
            Origin::Environment
        } else if is_effective(variable, process_or_files(variable.name).as_deref(), config) {
            Origin::File
        } else if is_unchanged_by(variable, variable.default, config) {
            Origin::Default
        } else {
            Origin::Program
        };
        let value = (variable.show)(config).filter(|value| !may_hold_a_secret(value));
        let Variable { name, accepts, default, doc, .. } = *variable;
        settings.push(Setting { name, accepts: accepts.into(), default, doc, value, origin });
    }
    settings
}

/// Whether a source sets the variable, and its `text` produces the effective value.
fn is_effective(variable: &Variable, text: Option<&str>, config: &Config) -> bool {
    let Some(text) = text else { return false };
    let is_set = !text.is_empty() || variable.empty_is_a_value;
    is_set && is_unchanged_by(variable, variable.trim(text), config)
}

/// Whether `text` is valid for the variable, and setting it would leave `config` as it is.
fn is_unchanged_by(variable: &Variable, text: &str, config: &Config) -> bool {
    let mut other = config.clone();
    (variable.set)(&mut other, text).is_some() && other == *config
}

/// Formats a value in the syntax of its variable.
pub(super) trait Show {
    /// Returns the formatted value, or `None` for a secret.
    fn show(&self) -> Option<String>;
}

macro_rules! show_by_display {
    ($($type:ty)*) => {
        $(impl Show for $type {
            fn show(&self) -> Option<String> {
                Some(self.to_string())
            }
        })*
    };
}

show_by_display!(String f64 u16 u32 RootPath);

/// An empty secret is shown, so that operators see that it is missing.
impl Show for Secret {
    fn show(&self) -> Option<String> {
        if self.expose().is_empty() { Some(String::new()) } else { None }
    }
}

impl Show for bool {
    fn show(&self) -> Option<String> {
        Some(if *self { "on" } else { "off" }.to_owned())
    }
}

impl Show for PathBuf {
    fn show(&self) -> Option<String> {
        Some(self.display().to_string())
    }
}

impl Show for Level {
    fn show(&self) -> Option<String> {
        Some(self.as_str().to_ascii_lowercase())
    }
}

impl Show for LogFormat {
    fn show(&self) -> Option<String> {
        let name = match self {
            Self::Text => "text",
            Self::Json => "json",
        };
        Some(name.to_owned())
    }
}

impl Show for Mode {
    fn show(&self) -> Option<String> {
        let name = match self {
            Self::Mono => "mono",
            Self::Micro => "micro",
        };
        Some(name.to_owned())
    }
}

impl Show for MemProfile {
    fn show(&self) -> Option<String> {
        let name = match self {
            Self::Lan => "lan",
            Self::Wan => "wan",
        };
        Some(name.to_owned())
    }
}

impl Show for OnConflict {
    fn show(&self) -> Option<String> {
        let name = match self {
            Self::Fail => "fail",
            Self::Suffix => "suffix",
        };
        Some(name.to_owned())
    }
}

impl Show for EtcdFormat {
    fn show(&self) -> Option<String> {
        Some(self.name().to_owned())
    }
}

/// `None` is shown as an empty string.
impl<T: Show> Show for Option<T> {
    fn show(&self) -> Option<String> {
        match self {
            Some(value) => value.show(),
            None => Some(String::new()),
        }
    }
}

/// Shows a byte size with a binary unit.
impl Show for u64 {
    fn show(&self) -> Option<String> {
        let (count, unit) = doudou_text::binary_unit(*self).unwrap_or((*self, ""));
        Some(format!("{count}{unit}"))
    }
}

impl Show for Duration {
    fn show(&self) -> Option<String> {
        Some(match (self.subsec_nanos(), self.as_millis()) {
            (0, _) => format!("{}s", self.as_secs()),
            (nanos, millis) if nanos % 1_000_000 == 0 => format!("{millis}ms"),
            // Finer than milliseconds.
            _ => format!("{self:?}"),
        })
    }
}

macro_rules! show_list {
    ($($type:ty)*) => {
        $(impl Show for Vec<$type> {
            fn show(&self) -> Option<String> {
                Some(list(self))
            }
        })*
    };
}

show_list!(String f64 Network);

fn list(items: &[impl Display]) -> String {
    let items: Vec<String> = items.iter().map(ToString::to_string).collect();
    items.join(",")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::parse;

    fn of<'a>(settings: &'a [Setting], name: &str) -> (Option<&'a str>, Origin) {
        let setting = settings.iter().find(|setting| setting.name == name).unwrap();
        (setting.value.as_deref(), setting.origin)
    }

    #[test]
    fn a_value_says_where_it_comes_from() {
        let process = |name: &str| match name {
            "GDD_PORT" => Some(String::new()),
            "GDD_IDLE_TIMEOUT" => Some("1m".to_owned()),
            // Overridden in code below.
            "GDD_HOST" => Some("0.0.0.0".to_owned()),
            _ => None,
        };
        let all = |name: &str| match name {
            "GDD_BODY_LIMIT" => Some("1536KiB".to_owned()),
            _ => process(name),
        };
        let config = Config::from_lookup(all).unwrap();
        let config = Config { host: "::1".to_owned(), ..config };
        let settings = settings_from(&config, process, all);
        assert_eq!(settings.len(), VARIABLES.len());
        assert_eq!(of(&settings, "GDD_PORT"), (Some("0"), Origin::Environment));
        assert_eq!(of(&settings, "GDD_IDLE_TIMEOUT"), (Some("60s"), Origin::Environment));
        assert_eq!(of(&settings, "GDD_BODY_LIMIT"), (Some("1536KiB"), Origin::File));
        assert_eq!(of(&settings, "GDD_HOST"), (Some("::1"), Origin::Program));
        assert_eq!(of(&settings, "GDD_BANNER"), (Some("on"), Origin::Default));
    }

    #[test]
    fn displayed_durations_and_sizes_round_trip() {
        for millis in [0, 1, 900, 1_000, 90_000, 90_500] {
            let duration = Duration::from_millis(millis);
            assert_eq!(parse::duration(&duration.show().unwrap()), Some(duration));
        }
        for bytes in [0, 1, 1_023, 1_024, 1_536, 10 << 20, 1 << 30] {
            assert_eq!(parse::size(&Show::show(&bytes).unwrap()), Some(bytes));
        }
    }

    #[test]
    fn a_variable_that_the_program_overrides_is_reported() {
        let config = Config { output: "a".into(), ..Config::default() };
        for (name, text, expected) in [
            ("GDD_PORT", "60", "GDD_PORT has no effect"),
            ("GDD_OUTPUT", "b", "`Config::output` has no effect"),
            ("GDD_IDLE_TIMEOUT", " 1m ", ""),
            ("GDD_LOG_REDACT", "token, cookie", ""),
            ("GDD_LOAD_SHEDDING", "on", "GDD_LOAD_SHEDDING has no effect"),
            ("GDD_HEALTH_ENABLE", "true", ""),
            ("GDD_CORS_ORIGINS", "*", "GDD_CORS_ORIGINS has no effect"),
            ("GDD_CORS_ORIGINS", "", ""),
        ] {
            let variable = VARIABLES.iter().find(|variable| variable.name == name).unwrap();
            let warning = override_warning(variable, text, &config).unwrap_or_default();
            assert_eq!(warning.split(": ").next(), Some(expected));
        }
    }

    #[test]
    fn no_secret_is_shown() {
        let config = Config {
            manage_pass: "hunter2".into(),
            mem_seed: vec!["http://a:hunter2@b/c".to_owned()],
            tls_key: "-----BEGIN PRIVATE KEY-----\nhunter2".into(),
            mcp_url: "https://a:hunter2@b/mcp".to_owned(),
            ..Config::default()
        };
        let settings = settings(&config);
        assert!(!format!("{settings:?}{config:?}").contains("hunter2"));
        for name in ["GDD_MANAGE_PASS", "GDD_MEM_SEED", "GDD_TLS_KEY", "GDD_MCP_URL"] {
            assert_eq!(of(&settings, name), (None, Origin::Program), "{name}");
        }
        let empty = settings_from(&Config::default(), |_| None, |_| None);
        assert_eq!(of(&empty, "GDD_MANAGE_PASS"), (Some(""), Origin::Default));
    }

    #[test]
    fn password_secret_and_token_variables_are_marked_secret() {
        let secret = ["PASS", "SECRET", "TOKEN"];
        for variable in VARIABLES
            .iter()
            .filter(|variable| secret.iter().any(|word| variable.name.contains(word)))
        {
            let mut config = Config::default();
            // Valid both as a key and as a password.
            let secret = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=";
            (variable.set)(&mut config, secret).unwrap();
            assert_eq!((variable.show)(&config), None, "{}", variable.name);
            assert!(variable.is_secret, "{}", variable.name);
        }
    }

    #[test]
    fn a_url_with_a_password_may_hold_a_secret_and_others_do_not() {
        for text in ["mysql://root:x@h/db", "a,amqp://u:p@h?x", "a:b@c", "https://u:p/q@h"] {
            assert!(may_hold_a_secret(text), "{text}");
        }
        for text in ["", "http://h/a:b@c", "http://user@h", "node-1:80", "-----"] {
            assert!(!may_hold_a_secret(text), "{text}");
        }
    }
}
