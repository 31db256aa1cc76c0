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
const COMMAND_VARIABLES: [&str; 5] =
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
    /// The error about the first wrong value of `secret`. See [`Self::check_secret`].
    secret_error: Option<Failure>,
}

/// The place where a profile runs. Missing parts are left to kubectl and to the image builder.
#[derive(Default, PartialEq)]
pub(super) struct Destination {
    pub(super) context: Option<String>,
    pub(super) namespace: Option<String>,
    pub(super) platform: Option<String>,
}

/// The merged content of a profile's files.
#[derive(Default)]
struct ProfileFiles {
    public: Entries,
    secret: Entries,
    /// The `DOUDOU_*` entries, which configure this command.
    for_command: Entries,
    /// Whether the profile has any file.
    exists: bool,
    warnings: Vec<String>,
    /// The error about the first value of a `.local` file that uses an unset variable.
    secret_error: Option<Failure>,
}

impl ProfileFiles {
    /// Reads the `.local` files and then the committed ones, each first in the package's folder and
    /// then in the root of the workspace. Among the public, the secret and the command's entries,
    /// the first assignment of a name wins.
    fn read(workspace: &Workspace, package: &Package, profile: &str) -> Result<Self> {
        let has_root_package =
            workspace.packages.iter().any(|member| member.folder() == workspace.root);
        let mut folders = vec![package.folder(), &workspace.root];
        folders.dedup();

        let mut merged = Self::default();
        for suffix in [".local", ""] {
            let is_private = !suffix.is_empty();
            for folder in &folders {
                let path = folder.join(format!(".env.{profile}{suffix}"));
                merged.exists |= path.is_file();
                let file =
                    if is_private { merged.read_private(&path)? } else { read_committed(&path)? };
                merged.warnings.extend(file.warnings(&unset, |_| true));

                // The files of a root package give other packages only the `DOUDOU_*` entries.
                let is_of_other_package = has_root_package && *folder != package.folder();
                for (name, entry) in file.entries {
                    merged.warnings.extend(misspelling(&name, &entry));
                    let entries = if is_for_command(&name) {
                        &mut merged.for_command
                    } else if is_of_other_package {
                        continue;
                    } else if is_private || is_confidential(&name, &entry.value) {
                        &mut merged.secret
                    } else {
                        &mut merged.public
                    };
                    entries.entry(name).or_insert(entry);
                }
            }
        }
        Ok(merged)
    }

    /// Reads a `.local` file, which may use exported variables. An unset one is an error at once
    /// only in a `DOUDOU_*` entry. For other entries, [`Settings::check_secret`] reports it.
    fn read_private(&mut self, path: &Path) -> Result<Files> {
        let environment: Environment<'_> = &dotenv::process;
        let file = read_file(path, environment)?;
        check_expansions(path, &file, environment, is_for_command)?;
        if let Err(failure) = check_expansions(path, &file, environment, |_| true) {
            self.secret_error.get_or_insert(failure);
        }
        Ok(file)
    }
}

impl Settings {
    /// Reads the files in the package's folder, and then those in the root of the workspace.
    pub(super) fn read(workspace: &Workspace, package: &Package, profile: &str) -> Result<Self> {
        let ProfileFiles { public, secret, mut for_command, exists, warnings, secret_error } =
            ProfileFiles::read(workspace, package, profile)?;

        let base_path = development_folder(workspace, package).join(".env");
        let base = read_file(&base_path, &unset)?;
        check_expansions(&base_path, &base, &unset, |name| INHERITED.contains(&name))?;
        // A mistake in a developer's own file doesn't concern production.
        let local = Files::of_file(&base_path.with_file_name(".env.local"), &unset);
        let names = base.entries.keys().chain(local.entries.keys());
        let development = names.filter(|name| production_may_need(name)).cloned().collect();
        let mut inherited = base.entries;
        inherited
            .retain(|name, _| INHERITED.contains(&name.as_str()) && !public.contains_key(name));

        let secret_error = secret_error.or(parse(&[&secret]).err());
        let config = parse(&[&public, &inherited])?;

        let mut take = |name: &str| {
            for_command.remove(name).map(|entry| entry.value).filter(|value| !value.is_empty())
        };
        let destination = Destination {
            context: take("DOUDOU_CONTEXT"),
            namespace: take("DOUDOU_NAMESPACE"),
            platform: take("DOUDOU_PLATFORM"),
        };
        let gateway = take("DOUDOU_GATEWAY");
        let host = take("DOUDOU_HOST").map(|host| host.to_lowercase());
        if let Some((name, entry)) = for_command.first_key_value() {
            return Err(failure!("{}: {name} is not a known variable", location(entry))
                .help(format!("the command reads {}", output::list(COMMAND_VARIABLES))));
        }

        Ok(Self {
            public,
            inherited,
            secret,
            destination,
            gateway,
            host,
            config,
            secret_file: package.folder().join(format!(".env.{profile}.local")),
            exists,
            development,
            warnings,
            secret_error,
        })
    }

    /// Returns a value that the files set and that isn't empty, including the secret ones.
    pub(super) fn value(&self, name: &str) -> Option<&str> {
        self.entry(name).map(|entry| &*entry.value)
    }

    /// Like [`Self::value`], but returns the whole assignment.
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
        match &self.secret_error {
            Some(error) => {
                Err(Failure { message: error.message.clone(), help: error.help.clone() })
            }
            None => Ok(()),
        }
    }

    /// Prints the warnings about the syntax and the names in the profile's files.
    pub(super) fn warn(&self) {
        self.warnings.iter().for_each(output::warning);
    }

    /// Names the variables that development has and the profile lacks. `is_provided` tells which
    /// come from elsewhere.
    pub(super) fn note_missing(&self, is_provided: impl Fn(&str) -> bool) {
        let is_set = |name: &str| {
            self.secret.contains_key(name)
                || self.public.contains_key(name)
                || self.inherited.contains_key(name)
        };
        let missing: Vec<&String> =
            self.development.iter().filter(|name| !is_set(name) && !is_provided(name)).collect();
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

fn is_for_command(name: &str) -> bool {
    name.starts_with("DOUDOU_")
}

/// Whether production may need a variable that is set for development.
fn production_may_need(name: &str) -> bool {
    EASILY_MISSED.contains(&name) || !FOR_DEVELOPMENT.iter().any(|prefix| name.starts_with(prefix))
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

/// Reads a profile's committed file, which can't use exported variables.
fn read_committed(path: &Path) -> Result<Files> {
    let file = read_file(path, &unset)?;
    check_expansions(path, &file, &unset, |_| true)?;
    Ok(file)
}

/// Refuses a value that lost its text to an unset variable: it would replace a good one. Only the
/// names that `is_used` accepts are checked.
fn check_expansions(
    path: &Path,
    file: &Files,
    environment: Environment<'_>,
    is_used: fn(&str) -> bool,
) -> Result<()> {
    // A value is empty because of an unset variable if it has text once every variable is set.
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

/// Returns a warning about a name that resembles a known one, and about any unknown `GDD_*`.
fn misspelling(name: &str, entry: &Entry) -> Option<String> {
    let known = || {
        VARIABLES
            .iter()
            .map(|variable| variable.name)
            .chain(COMMAND_VARIABLES)
            .chain(doudou_connect::settings::names())
    };
    if is_for_command(name) || known().any(|candidate| candidate == name) {
        return None;
    }

    let upper = name.to_ascii_uppercase();
    let has_runtime_prefix = upper.starts_with("GDD_");
    let hint = match doudou_text::closest(&upper, known()) {
        Some(meant) if has_runtime_prefix || meant.len().abs_diff(name.len()) <= 1 => {
            format!("; did you mean {meant}?")
        }
        None if has_runtime_prefix => String::new(),
        _ => return None,
    };
    Some(format!("{}: {name} is not a known variable{hint}", location(entry)))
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
