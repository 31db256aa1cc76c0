//! The selected profile: how it was selected, and the assignments in its own files.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{env, fs, io, iter};

use super::{
    Entry, Environment, Error, Files, PROFILE, is_development, is_present, is_profile, process,
};

/// The endings of `.env.*` files that are no profiles.
const NO_PROFILES: &str = "local example sample template dist defaults bak backup old orig swp";
pub(super) const ZONE: &str = "DB_TIME_ZONE";

/// The way in which a profile was selected.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Selection {
    /// There is no profile.
    #[default]
    None,
    /// `GDD_ENV` in this file.
    File(PathBuf),
    /// `GDD_ENV` in the environment.
    Environment,
    /// `--env` with its name.
    Name,
    /// `--env` with the path of its only file.
    Path,
}

/// A profile, or the file of `--env`.
#[derive(Debug, Default)]
pub struct Profile {
    /// The name, or the path of the file.
    pub name: String,
    /// The way in which it was selected.
    pub selection: Selection,
    /// Its own files that exist, by descending precedence.
    pub paths: Vec<PathBuf>,
    /// The assignments of those files, as if no other source overrode any of their variables.
    /// One that is empty because of an unset variable counts as truncated.
    pub entries: BTreeMap<String, Entry>,
    /// The variables whose values only repeat those of `.env` or `.env.local`.
    pub repeated: Vec<String>,
    /// The files of the other profiles that may have been meant, if this one has none.
    pub others: Vec<String>,
}

impl Profile {
    pub(super) fn new(name: String, selection: Selection) -> Self {
        Self { name, selection, ..Self::default() }
    }

    /// Whether it is a profile for development.
    pub fn is_development(&self) -> bool {
        self.selection != Selection::Path && is_development(&self.name)
    }

    /// Reads its file with this suffix, if that exists.
    pub(super) fn read(
        &mut self,
        directory: &Path,
        suffix: &str,
        environment: Environment<'_>,
    ) -> Files {
        let path = directory.join(format!(".env.{}{suffix}", self.name));
        let mut files =
            if is_present(&path) { self.add(&path, environment) } else { Files::default() };
        // A profile's file can't select another profile.
        if let Some(entry) = files.entries.remove(PROFILE)
            && entry.value.trim() != self.name
        {
            files.profile_warnings.push(format!(
                "{}: {PROFILE} has no effect here; set it in the environment, .env.local or .env",
                entry.location()
            ));
        }
        files
    }

    /// Reads a file of its own. That may be a pipe, which can be read only once.
    fn add(&mut self, path: &Path, environment: Environment<'_>) -> Files {
        self.paths.push(path.to_owned());
        let bytes = match fs::read(path) {
            Ok(bytes) => bytes,
            Err(error) => return Files::unreadable(path, error),
        };
        let files = Files::parse(path, &bytes, environment);

        // A value that is empty only in `files` is empty because of an unset variable.
        let with_all_set =
            Files::parse(path, &bytes, &|name| environment(name).or(Some("set".into())));
        let is_empty = |parsed: &Files, name: &str| {
            parsed.entries.get(name).is_none_or(|entry| entry.value.is_empty())
        };

        // The environment can also override a variable that the file's own URL refers to. So the
        // profile's entries are parsed without the environment's values for the file's variables.
        let without_overrides =
            |name: &str| if files.entries.contains_key(name) { None } else { environment(name) };
        for (name, mut entry) in Files::parse(path, &bytes, &without_overrides).entries {
            entry.is_truncated = is_empty(&files, &name) && !is_empty(&with_all_set, &name);
            self.entries.entry(name).or_insert(entry);
        }
        files
    }

    /// Notes which of its variables have the same value in `shared`, a `.env` or `.env.local`.
    pub(super) fn note_repeated(&mut self, shared: &Files) {
        for (name, entry) in &self.entries {
            if shared.entries.get(name).is_some_and(|other| other.value == entry.value) {
                self.repeated.push(name.clone());
            }
        }
    }

    /// Fills [`others`](Self::others) from the files in `directory`, if this profile has no file.
    pub(super) fn list_others(&mut self, directory: &Path) {
        if !self.paths.is_empty() {
            return;
        }

        let mut others = Vec::new();
        let entries = fs::read_dir(directory.join(".")).into_iter().flatten().flatten();
        for entry in entries {
            if let Ok(file) = entry.file_name().into_string()
                && profile_of(&file).is_some_and(|other| self.may_be_mistaken_for(other))
            {
                others.push(file);
            }
        }
        others.sort();
        self.others = others;
    }

    /// Whether the profile `other` may have been meant instead of this one.
    fn may_be_mistaken_for(&self, other: &str) -> bool {
        // Development needs no file, so only `dev` beside `.env.development` is suspicious.
        if self.is_development() {
            other.starts_with(&self.name) || self.name.starts_with(other)
        } else {
            !is_development(other)
        }
    }
}

/// Returns the profile that a file with this name belongs to.
fn profile_of(file: &str) -> Option<&str> {
    let name = file.strip_prefix(".env.")?;
    let name = name.strip_suffix(".local").unwrap_or(name);
    let is_excluded = NO_PROFILES.split(' ').any(|excluded| excluded == name);
    if is_profile(name) && !is_excluded { Some(name) } else { None }
}

impl Files {
    /// Reads the files of `--env`: a file with this path, or else the profile with this name.
    pub fn of_argument(argument: &Path) -> Self {
        if let Some(name) = argument.to_str()
            && !name.is_empty()
            && is_profile(name)
            && !is_present(argument)
        {
            return Self::of_name(name);
        }
        Self::of_path(argument)
    }

    /// Reads the files that `doudou deploy` does: also those in the root of a workspace, but not
    /// a developer's `.env.local`, unless the profile is for development.
    fn of_name(name: &str) -> Self {
        let mut profile = Profile::new(name.to_owned(), Selection::Name);
        let directories: Vec<_> = [PathBuf::new()].into_iter().chain(workspace_root()).collect();
        let mut files = Self::default();

        // Add the files by descending precedence.
        for directory in &directories {
            files.append(profile.read(directory, ".local", &process));
        }
        let local = Self::first_present(&directories, ".env.local");
        profile.note_repeated(&local);
        let mut unused = Self::default();
        if profile.is_development() && name != "test" {
            files.append(local);
        } else {
            unused = local;
        }

        for directory in &directories {
            files.append(profile.read(directory, "", &process));
        }
        let base = Self::first_present(&directories, ".env");
        profile.note_repeated(&base);
        files.append(base);
        // The first comparison with `.env.local` didn't include the profile's main file.
        profile.note_repeated(&unused);

        // The deployed service doesn't get that zone. The prefix applies only with `--pre`.
        if let Some(zone) = unused.entries.remove(ZONE)
            && files.entry(ZONE, &process).is_none()
            && process(ZONE).is_none_or(|value| value.is_empty())
        {
            files.profile_warnings.push(format!(
                "{}: {ZONE} doesn't apply to the profile `{name}`; move it to .env, which all \
                 environments share",
                zone.location()
            ));
        }
        files.keep_table_settings(unused);

        if profile.paths.is_empty() {
            let cause =
                format!("it is no file, and no profile with .env.{name} or .env.{name}.local");
            files.error = Some(Error::Unreadable(name.into(), io::Error::other(cause)));
        }
        Self { profile, ..files }
    }

    /// Reads the file of this name in the first of the `directories` that has one.
    fn first_present(directories: &[PathBuf], name: &str) -> Self {
        for directory in directories {
            let path = directory.join(name);
            if is_present(&path) {
                return Self::of_file(&path, &process);
            }
        }
        Self::default()
    }

    fn of_path(path: &Path) -> Self {
        let mut profile = Profile::new(path.display().to_string(), Selection::Path);
        let mut files = profile.add(path, &process);

        // The file replaces those that are usually read. A name like `.env.prod` selects their
        // profile.
        let implied_profile = path.file_name().and_then(|file| profile_of(file.to_str()?));
        let replaced = Self::search(&|name| match implied_profile {
            Some(implied) if name == PROFILE => Some(implied.to_owned()),
            _ => process(name),
        });
        files.keep_table_settings(replaced);
        Self { profile, ..files }
    }

    /// Takes the prefix and the time zone from files that `--env` replaces, unless these have their
    /// own. They describe the tables, not the database.
    fn keep_table_settings(&mut self, mut replaced: Self) {
        for name in ["DB_PREFIX", ZONE, "DB_TIME_ZONE_CONFIRMED"] {
            if let Some(entry) = replaced.entries.remove(name) {
                self.paths.push(entry.file.clone());
                self.entries.entry(name.to_owned()).or_insert(entry);
            }
        }
    }
}

/// Returns the root of the workspace above the working directory. Returns `None` if the root is a
/// package too, because its files then belong to that package.
fn workspace_root() -> Option<PathBuf> {
    let has_table =
        |manifest: &str, table| manifest.lines().any(|line| line.trim_start().starts_with(table));
    let depth = env::current_dir().ok()?.ancestors().count();
    for levels_up in 0..depth {
        let directory: PathBuf = iter::repeat_n("..", levels_up).collect();
        let Ok(manifest) = fs::read_to_string(directory.join("Cargo.toml")) else { continue };
        if !has_table(&manifest, "[workspace") {
            continue;
        }
        if levels_up == 0 || has_table(&manifest, "[package") {
            return None;
        }
        return Some(directory);
    }
    None
}
