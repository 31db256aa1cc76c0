//! Reads the settings of a profile. The values of `.env.local` and of the shell are never used.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use doudou_rt::Config;
use doudou_rt::config::{ConfigError, VARIABLES};
use doudou_text::dotenv::{self, Entry, Environment, Files};
use doudou_text::secret::is_confidential;

use crate::outcome::{Failure, Result, failure};
use crate::project::{Package, Workspace};
use crate::{files, output};

/// The profile of `push` and `deploy` without `--env`.
pub(super) const PRODUCTION: &str = "prod";
pub(super) const GOSSIP_KEY: &str = "GDD_MEM_SECRET_KEY";

/// The variables of `.env` that describe the service itself, and so apply in every profile.
const INHERITED: [&str; 18] = [
    "DB_PREFIX",
    "DB_TIMEOUT_MS",
    "DB_TIME_ZONE",
    "DB_TIME_ZONE_CONFIRMED",
    "GDD_GRACE_TIMEOUT",
    "GDD_LOAD_SHEDDING",
    "GDD_MANAGE_PORT",
    "GDD_MEM_CLUSTER",
    "GDD_MEM_PORT",
    "GDD_MODE",
    "GDD_PORT",
    "GDD_PREFER_ZONE",
    "GDD_PROPAGATE_HEADERS",
    "GDD_READY_PATH",
    "GDD_REGISTER_AS",
    "GDD_ROUTE_ROOT_PATH",
    "GDD_SERVICE_NAME",
    "GDD_SHUTDOWN_DELAY",
];

/// Prefixes of the variables that production is expected to lack or to set differently.
const FOR_DEVELOPMENT: [&str; 10] = [
    "DB_TEST_URL",
    "GDD_ACCESS_LOG",
    "GDD_BANNER",
    "GDD_ENV",
    "GDD_HOST",
    "GDD_LOG_",
    "GDD_MANAGE_",
    "GDD_MEM_",
    "GDD_PORT",
    "RUST_",
];

/// The exceptions to [`FOR_DEVELOPMENT`], whose absence in production shows only later.
const EASILY_MISSED: [&str; 2] = ["GDD_MANAGE_PASS", "GDD_MEM_SEED"];

/// The variables that configure this command and don't reach a service.
const OWN: [&str; 5] =
    ["DOUDOU_CONTEXT", "DOUDOU_NAMESPACE", "DOUDOU_PLATFORM", "DOUDOU_GATEWAY", "DOUDOU_HOST"];

pub(super) type Entries = BTreeMap<String, Entry>;

/// The settings of one service in one profile.
pub(super) struct Settings {
    /// The entries of `.env.PROFILE`, without passwords.
    pub(super) public: Entries,
    /// The entries of `.env` that apply in every profile.
    pub(super) inherited: Entries,
    /// The entries of `.env.PROFILE.local`, and the passwords of `.env.PROFILE`.
    pub(super) secret: Entries,
    pub(super) destination: Destination,
    /// The Kubernetes Gateway of the public routes.
    pub(super) gateway: Option<String>,
    /// The host name of the public routes, in lower case.
    pub(super) host: Option<String>,
    /// The parsed form of `public` and `inherited`.
    pub(super) config: Config,
    /// The service's own `.env.PROFILE.local`, which need not exist.
    pub(super) secret_file: PathBuf,
    /// Whether the profile has any file.
    pub(super) exists: bool,
    /// The names that `.env` and `.env.local` set, and that production may need too.
    development: BTreeSet<String>,
    warnings: Vec<String>,
    /// The first wrong value of `secret`.
    mistake: Option<Failure>,
}

/// The place where a profile runs. Missing parts are left to kubectl and to the image builder.
#[derive(Default, PartialEq)]
pub(super) struct Destination {
    pub(super) context: Option<String>,
    pub(super) namespace: Option<String>,
    pub(super) platform: Option<String>,
}

impl Settings {
    /// Reads the files in the package's folder, and then those in the root of the workspace.
    pub(super) fn read(workspace: &Workspace, package: &Package, profile: &str) -> Result<Self> {
        // The files of a root package are its own, apart from the destination.
        let is_shared = workspace.packages.iter().all(|package| package.folder() != workspace.root);
        let mut folders = vec![package.folder(), &workspace.root];
        folders.dedup();
        let [mut public, mut secret, mut own] = [(); 3].map(|()| Entries::new());
        let mut exists = false;
        let mut warnings = Vec::new();
        let mut mistake = None;
        for suffix in [".local", ""] {
            let is_private = !suffix.is_empty();
            let environment: Environment<'_> = if is_private { &dotenv::process } else { &unset };
            for folder in &folders {
                let path = folder.join(format!(".env.{profile}{suffix}"));
                exists |= path.is_file();
                let file = read_file(&path, environment)?;
                let check = |is_used: fn(&str) -> bool| {
                    check_expansions(&path, &file, environment, is_used)
                };
                if is_private {
                    check(is_own)?;
                    mistake = mistake.or(check(|_| true).err());
                } else {
                    check(|_| true)?;
                }
                warnings.extend(file.warnings(&unset, |_| true));
                for (name, entry) in file.entries {
                    warnings.extend(misspelling(&name, &entry));
                    let entries = if is_own(&name) {
                        &mut own
                    } else if *folder != package.folder() && !is_shared {
                        continue;
                    } else if is_private || is_confidential(&name, &entry.value) {
                        &mut secret
                    } else {
                        &mut public
                    };
                    entries.entry(name).or_insert(entry);
                }
            }
        }

        let base = development_folder(workspace, package).join(".env");
        let file = read_file(&base, &unset)?;
        check_expansions(&base, &file, &unset, |name| INHERITED.contains(&name))?;
        // A mistake in a developer's own file doesn't concern production.
        let local = Files::of_file(&base.with_file_name(".env.local"), &unset);
        let names = file.entries.keys().chain(local.entries.keys());
        let development = names.filter(|name| {
            EASILY_MISSED.contains(&name.as_str())
                || !FOR_DEVELOPMENT.iter().any(|prefix| name.starts_with(prefix))
        });
        let development = development.cloned().collect();
        let mut inherited = file.entries;
        inherited.retain(|name, _| INHERITED.contains(&&**name) && !public.contains_key(name));

        let mistake = mistake.or(parse(&[&secret]).err());
        let config = parse(&[&public, &inherited])?;
        let [context, namespace, platform, gateway, host] = OWN.map(|name| {
            own.remove(name).map(|entry| entry.value).filter(|value| !value.is_empty())
        });
        if let Some((name, entry)) = own.first_key_value() {
            return Err(failure!("{}: {name} is not a known variable", location(entry))
                .help(format!("the command reads {}", output::list(OWN))));
        }
        Ok(Self {
            public,
            inherited,
            secret,
            destination: Destination { context, namespace, platform },
            gateway,
            host: host.map(|host| host.to_lowercase()),
            config,
            secret_file: package.folder().join(format!(".env.{profile}.local")),
            exists,
            development,
            warnings,
            mistake,
        })
    }

    /// Returns a value that the files set and that isn't empty, including the secret ones.
    pub(super) fn value(&self, name: &str) -> Option<&str> {
        self.entry(name).map(|entry| &*entry.value)
    }

    /// Returns the assignment of such a value.
    pub(super) fn entry(&self, name: &str) -> Option<&Entry> {
        let entry = [&self.secret, &self.public, &self.inherited]
            .iter()
            .find_map(|entries| entries.get(name));
        entry.filter(|entry| !entry.value.is_empty())
    }

    /// Returns the names that `.env.PROFILE` sets, but whose values look confidential.
    pub(super) fn confidential(&self) -> impl Iterator<Item = &String> {
        let is_committed = |entry: &Entry| !files::has_extension(&entry.file, &["local"]);
        let entries = self
            .secret
            .iter()
            .filter(move |(_, entry)| is_committed(entry) && !entry.value.is_empty());
        entries.map(|(name, _)| name)
    }

    /// Fails if a secret value is wrong. Only a command that stores the values checks them, so that
    /// a rollback works on a machine that doesn't export their variables.
    pub(super) fn check_secret(&self) -> Result<()> {
        let copy = |failure: &Failure| Failure {
            message: failure.message.clone(),
            help: failure.help.clone(),
        };
        self.mistake.as_ref().map(copy).map_or(Ok(()), Err)
    }

    /// Prints the warnings about the syntax and the names in the profile's files.
    pub(super) fn warn(&self) {
        self.warnings.iter().for_each(output::warning);
    }

    /// Names the variables that development has and the profile lacks. `is_provided` tells which
    /// come from elsewhere.
    pub(super) fn note_missing(&self, is_provided: impl Fn(&str) -> bool) {
        let is_set =
            |name| [&self.secret, &self.public].iter().any(|entries| entries.contains_key(name));
        let mut missing: Vec<&String> = self.development.iter().collect();
        missing.retain(|name| !is_set(*name) && !is_provided(name));
        missing.retain(|name| !self.inherited.contains_key(*name));
        if !missing.is_empty() {
            let secret = files::shown(&self.secret_file);
            output::note(format_args!(
                "set only for development: {}. If the service needs them, set them in {} or in \
                 {secret}; an empty value ends this note",
                output::list(missing),
                secret.trim_end_matches(".local"),
            ));
        }
    }
}

/// Returns the names and values of the entries that aren't empty.
pub(super) fn values(entries: &Entries) -> impl Iterator<Item = (String, String)> {
    let set = entries.iter().filter(|(_, entry)| !entry.value.is_empty());
    set.map(|(name, entry)| (name.clone(), entry.value.clone()))
}

/// Returns `file:line`.
pub(super) fn location(entry: &Entry) -> String {
    format!("{}:{}", files::shown(&entry.file), entry.line)
}

fn is_own(name: &str) -> bool {
    name.starts_with("DOUDOU_")
}

/// An environment without variables.
fn unset(_: &str) -> Option<String> {
    None
}

/// Returns the folder whose `.env` the service reads in development.
fn development_folder<'a>(workspace: &Workspace, package: &'a Package) -> &'a Path {
    let candidates = package.folder().ancestors().take(2);
    let mut inside = candidates.filter(|folder| folder.starts_with(&workspace.root));
    inside.find(|folder| folder.join(".env").is_file()).unwrap_or(package.folder())
}

/// Reads a file that need not exist.
fn read_file(path: &Path, environment: Environment<'_>) -> Result<Files> {
    if !path.is_file() {
        return Ok(Files::default());
    }
    Files::of_file(path, environment).checked().map_err(|error| failure!("{error}"))
}

/// Refuses a value that lost its text to an unset variable: it would replace a good one.
fn check_expansions(
    path: &Path,
    file: &Files,
    environment: Environment<'_>,
    is_used: fn(&str) -> bool,
) -> Result<()> {
    let with_all_set = read_file(path, &|name| environment(name).or(Some("set".to_owned())))?;
    for (name, entry) in file.entries.iter().filter(|(name, _)| is_used(name)) {
        let is_lost = entry.value.is_empty()
            && with_all_set.entries.get(name).is_some_and(|entry| !entry.value.is_empty());
        if entry.is_truncated || is_lost {
            return Err(failure!("{}: {name} uses a variable that is not set", location(entry))
                .help(
                    "single quotes keep a `$`; only `.env.PROFILE.local` can use exported variables",
                ));
        }
    }
    Ok(())
}

/// Warns of a name that is nearly one of ours, and of any unknown `GDD_*`.
fn misspelling(name: &str, entry: &Entry) -> Option<String> {
    let known = || {
        VARIABLES
            .iter()
            .map(|variable| variable.name)
            .chain(OWN)
            .chain(doudou_connect::settings::names())
    };
    let upper = name.to_ascii_uppercase();
    let is_near =
        |candidate: &&str| upper.starts_with("GDD_") || candidate.len().abs_diff(name.len()) <= 1;
    let meant = doudou_text::closest(&upper, known()).filter(is_near);
    let is_wrong = known().all(|candidate| candidate != name)
        && !is_own(name)
        && (meant.is_some() || upper.starts_with("GDD_"));
    let hint = meant.map(|meant| format!("; did you mean {meant}?")).unwrap_or_default();
    is_wrong.then(|| format!("{}: {name} is not a known variable{hint}", location(entry)))
}

/// Parses the settings as the service will. The first layer that has a name wins.
fn parse(layers: &[&Entries]) -> Result<Config> {
    let entry = |name: &str| layers.iter().find_map(|entries| entries.get(name));
    Config::from_lookup(|name| entry(name).map(|entry| entry.value.clone())).map_err(|error| {
        let ConfigError::Values(wrong) = &error else { return failure!("{error}") };
        let lines = wrong
            .iter()
            .filter_map(|error| Some(format!("{}: {error}", location(entry(error.name)?))));
        failure!("{}", lines.collect::<Vec<_>>().join("\n"))
    })
}
