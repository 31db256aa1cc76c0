//! Detection of misspelled variables.

use std::collections::BTreeSet;
use std::env;
use std::fmt;

use doudou_text::dotenv::Files;

use super::{Origin, Setting, VARIABLES, all_settings, own};

/// Prefixes of the variables of go-doudou 2 and of other packages, with advice. The first match
/// applies.
const REPLACED: [(&str, &str); 19] = [
    ("GDD_REGISTER_HOST", "GDD_MEM_HOST"),
    (
        "GDD_SERVICE_DISCOVERY_MODE",
        "GDD_MODE=micro for gossip, or `Server::announce` for a registry",
    ),
    ("GDD_CONFIG_REMOTE_TYPE", FETCHED_FILE),
    ("GDD_NACOS_CONFIG_", FETCHED_FILE),
    ("GDD_APOLLO_", FETCHED_FILE),
    ("GDD_NACOS_SERVER_ADDR", "`Nacos::from_env` of the package doudou-registries, which reads it"),
    ("GDD_CONSUL_ADDR", "`Consul::from_env` of the package doudou-registries, which reads it"),
    ("GDD_GRPC_PORT", "GDD_PORT, which also serves gRPC"),
    ("GDD_LOG_REQ_ENABLE", "GDD_ACCESS_LOG and GDD_LOG_BODIES"),
    ("GDD_RETRY_COUNT", "`retries` on the client's builder"),
    ("GDD_SQL_LOG_ENABLE", STATEMENT_LOG),
    ("GDD_DB_DSN", "DATABASE_URL, which is a URL"),
    ("GDD_DB_DRIVER", "the scheme of DATABASE_URL"),
    ("GDD_DB_TABLE_PREFIX", "DB_PREFIX"),
    ("GDD_DB_POOL_", "DB_POOL_SIZE, the maximum number of connections"),
    ("GDD_DB_LOG_SLOWTHRESHOLD", "DB_SLOW_MS"),
    ("GDD_DB_LOG_", STATEMENT_LOG),
    ("GDD_DB_PROMETHEUS_", "GDD_MANAGE_ENABLE"),
    ("GDD_DB_", "DATABASE_URL and the DB_* variables"),
];

const FETCHED_FILE: &str =
    "a `.env` file that is fetched before the start; see docs/guides/configuration-centre.md";

const STATEMENT_LOG: &str = "RUST_LOG=info,doudou_db::statements=debug";

/// Returns the advice for a variable in [`REPLACED`], worded to follow "use".
fn replacement(name: &str) -> Option<&'static str> {
    let name = name.to_ascii_uppercase();
    REPLACED.iter().find(|(prefix, _)| name.starts_with(prefix)).map(|(_, advice)| *advice)
}

/// A `GDD_*` variable that the runtime does not know.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnknownVariable {
    /// The name as it was set.
    pub name: String,
    /// The variable that was probably meant.
    pub meant: Option<&'static str>,
}

impl fmt::Display for UnknownVariable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} is not a known variable", self.name)?;
        if let Some(meant) = self.meant {
            write!(f, "; did you mean {meant}?")?;
        } else if let Some(advice) = replacement(&self.name) {
            write!(f, "; use {advice}")?;
        }
        Ok(())
    }
}

/// Returns the unknown `GDD_*` variables of the environment and the `.env` files, sorted by name.
/// [`Server::run`](crate::Server::run) logs a warning for each.
///
/// The variables of the [`Settings`](trait@crate::Settings) that the process has read are known
/// too. A file that can't be read counts as empty.
#[must_use]
pub fn unknown_variables() -> Vec<UnknownVariable> {
    unknown(set_names())
}

/// Returns the variables that differ in one character from an unset one of the service or of its
/// database. Those have no prefix by which every unknown name could be recognised.
pub(crate) fn misspelled_variables() -> Vec<UnknownVariable> {
    misspelled(set_names(), &all_settings(&[]))
}

/// Returns the names that the environment or a `.env` file sets, sorted and without duplicates.
fn set_names() -> impl Iterator<Item = String> {
    let process = env::vars_os().filter_map(|(name, _)| name.into_string().ok());
    process.chain(Files::find().entries.into_keys()).collect::<BTreeSet<_>>().into_iter()
}

fn misspelled(names: impl Iterator<Item = String>, known: &[Setting]) -> Vec<UnknownVariable> {
    let mut variables = Vec::new();
    for name in names {
        // `unknown` reports the names with the prefix.
        if has_prefix(&name) || known.iter().any(|setting| setting.name == name) {
            continue;
        }
        if let Some(setting) = known.iter().find(|setting| is_misspelling_of(&name, setting)) {
            variables.push(UnknownVariable { name, meant: Some(setting.name) });
        }
    }
    variables
}

/// Whether `setting` is unset, and its name is at most one edit away from `name` in upper case.
fn is_misspelling_of(name: &str, setting: &Setting) -> bool {
    // Shorter names are near too many others.
    const MIN_LENGTH: usize = 6;
    setting.origin == Origin::Default
        && setting.name.len() >= MIN_LENGTH
        && strsim::osa_distance(&name.to_uppercase(), setting.name) <= 1
}

fn has_prefix(name: &str) -> bool {
    name.to_ascii_uppercase().starts_with("GDD_")
}

/// Returns the `GDD_*` variables of the runtime, and those of the settings that have been read.
fn known_names() -> Vec<&'static str> {
    let service_names =
        own::settings().into_iter().map(|setting| setting.name).filter(|name| has_prefix(name));
    VARIABLES.iter().map(|variable| variable.name).chain(service_names).collect()
}

fn unknown(names: impl Iterator<Item = String>) -> Vec<UnknownVariable> {
    let known = known_names();
    let service_settings = own::settings();
    let is_known = |name: &str| {
        // A secret may be given as the name of a file, in `NAME_FILE`.
        let secret_name = name.strip_suffix("_FILE");
        known.contains(&name)
            || service_settings.iter().any(|setting| secret_name == Some(setting.name))
    };

    let mut names: Vec<String> = names.filter(|name| has_prefix(name) && !is_known(name)).collect();
    names.sort_unstable();
    names.dedup();
    names.into_iter().map(|name| UnknownVariable { meant: nearest(&name), name }).collect()
}

/// Returns the most similar known name: one that extends or shortens `name`, or one that
/// differs in at most a third of its characters. A name of go-doudou is no misspelling.
fn nearest(name: &str) -> Option<&'static str> {
    if replacement(name).is_some() {
        return None;
    }
    let name = name.to_ascii_uppercase().replace("PWD", "PASS");
    let distance = |known: &&str| strsim::damerau_levenshtein(&name, known);
    let overlaps = |known: &&str| name.starts_with(known) || known.starts_with(&name);
    let is_close = |known: &&str| distance(known) * 3 <= known.len() - "GDD_".len();
    known_names()
        .into_iter()
        .filter(|known| overlaps(known) || is_close(known))
        .min_by_key(distance)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variables_of_go_doudou_name_their_replacement() {
        for (name, advice) in [
            ("GDD_REGISTER_HOST", "; use GDD_MEM_HOST"),
            ("GDD_CONFIG_REMOTE_TYPE", "guides/configuration-centre.md"),
            ("GDD_APOLLO_ADDR", "guides/configuration-centre.md"),
            ("GDD_DB_DSN", "; use DATABASE_URL"),
            ("GDD_DB_POOL_MAXOPENCONNS", "; use DB_POOL_SIZE"),
            ("GDD_DB_LOG_SLOWTHRESHOLD", "; use DB_SLOW_MS"),
            ("GDD_DB_LOG_LEVEL", "; use RUST_LOG"),
            ("GDD_DB_PREPARESTMT", "the DB_* variables"),
        ] {
            let shown = unknown(std::iter::once(name.to_owned()))[0].to_string();
            assert!(shown.contains(advice), "{shown}");
        }
    }

    #[test]
    fn misspelled_variables_get_a_suggestion() {
        let names = ["GDD_PROT", "PATH", "GDD_PORT", "GDD_NACOS_ADDR", "GDD_LOGLEVEL", "GDD_PROT"];
        let shown: Vec<String> =
            unknown(names.map(str::to_owned).into_iter()).iter().map(ToString::to_string).collect();
        assert_eq!(
            shown,
            [
                "GDD_LOGLEVEL is not a known variable; did you mean GDD_LOG_LEVEL?",
                "GDD_NACOS_ADDR is not a known variable",
                "GDD_PROT is not a known variable; did you mean GDD_PORT?",
            ]
        );
    }

    #[test]
    fn near_misses_of_unset_variables_are_found() {
        let setting = |(name, origin)| Setting {
            name,
            origin,
            accepts: "".into(),
            default: "",
            doc: "",
            value: None,
        };
        let known = [("DB_SYNC", Origin::Default), ("DB_WAIT", Origin::File)].map(setting);
        let names = ["DB_SYNK", "db_sync", "DB_SYNC", "DB_WAITS", "DB_HOST"].map(str::to_owned);
        let found = misspelled(names.into_iter(), &known);
        let found: Vec<_> =
            found.iter().map(|variable| (&*variable.name, variable.meant)).collect();
        assert_eq!(found, [("DB_SYNK", Some("DB_SYNC")), ("db_sync", Some("DB_SYNC"))]);
    }

    #[test]
    fn longer_and_shorter_spellings_get_a_suggestion() {
        for (name, meant) in [
            ("GDD_MANAGE_PASSWORD", "GDD_MANAGE_PASS"),
            ("GDD_MANAGE_PWD", "GDD_MANAGE_PASS"),
            ("GDD_MANAGE_USERNAME", "GDD_MANAGE_USER"),
            ("GDD_ETCD_PASSWORD", "GDD_ETCD_PASS"),
            ("GDD_MEM_SECRET", "GDD_MEM_SECRET_KEY"),
            ("GDD_TLS_KEY_FILE", "GDD_TLS_KEY"),
        ] {
            assert_eq!(nearest(name), Some(meant), "{name}");
        }
    }
}
