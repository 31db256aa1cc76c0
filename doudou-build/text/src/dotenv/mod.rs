//! Reads `.env` files for the server, the ORM and the commands.
//!
//! The syntax is that of godotenv and Docker Compose, except that a `$` which names no variable is
//! kept. dotenvy can't be used: it reads `pa$word` as `pa`. No message shows a value.

mod parse;
mod profile;
#[cfg(test)]
mod tests;
mod value;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{env, fmt, fs, io};

pub use profile::{Profile, Selection};

/// The variable that names the profile.
pub const PROFILE: &str = "GDD_ENV";

/// The message for a malformed line.
pub const SYNTAX: &str = "expected `NAME=value` with matching quotes; single-quote a value that \
                          has spaces, `#` or `$`: NAME='a b'";

/// Variables for which an empty value selects a free port.
const PORTS: [&str; 2] = ["GDD_PORT", "GDD_MEM_PORT"];

/// A lookup in the process environment.
pub type Environment<'a> = &'a dyn Fn(&str) -> Option<String>;

/// Looks a variable up in the environment of this process.
pub fn process(name: &str) -> Option<String> {
    env::var(name).ok()
}

/// Whether `name` is valid as a profile, which becomes a part of file names.
pub fn is_profile(name: &str) -> bool {
    name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_'))
}

/// The merged content of `.env` files.
#[derive(Debug, Default)]
pub struct Files {
    /// The files that exist, by descending precedence.
    pub paths: Vec<PathBuf>,
    /// The effective assignment of each name.
    pub entries: BTreeMap<String, Entry>,
    /// The first error. The other lines and files are still read.
    pub error: Option<Error>,
    /// The selected profile.
    pub profile: Profile,
    profile_warnings: Vec<String>,
}

/// An assignment in a file.
#[derive(Debug)]
pub struct Entry {
    /// The value, without quotes and with variables expanded.
    pub value: String,
    /// The path of the file that contains the assignment.
    pub file: PathBuf,
    /// Line number, starting at 1.
    pub line: usize,
    /// Whether an unset variable expanded to nothing, other than in `NAME=${OTHER}`.
    pub is_truncated: bool,
    /// Warnings about the assignment. Each is printed after the variable's name.
    warnings: Vec<String>,
}

impl Entry {
    /// Returns `file:line`.
    pub fn location(&self) -> String {
        format!("{}:{}", self.file.display(), self.line)
    }
}

/// An error in the `.env` files.
#[derive(Debug)]
pub enum Error {
    /// A file can't be read or decoded.
    Unreadable(PathBuf, io::Error),
    /// The line with this number is malformed.
    Line(PathBuf, usize),
    /// `GDD_ENV` has this invalid value.
    Profile(String),
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unreadable(file, error) => write!(f, "{} can't be read: {error}", file.display()),
            Self::Line(file, line) => write!(f, "{}:{line}: {SYNTAX}", file.display()),
            Self::Profile(_) => {
                write!(f, "{PROFILE} must be a name of ASCII letters, digits, `-` and `_`")
            }
        }
    }
}

impl std::error::Error for Error {}

impl Files {
    /// Reads the first directory that has any files: the working directory, the package directory
    /// (when started by cargo), or the parent of the working directory.
    pub fn find() -> Self {
        Self::search(&process)
    }

    fn search(environment: Environment<'_>) -> Self {
        let package = env::var_os("CARGO_MANIFEST_DIR").map(PathBuf::from);
        let package = package.filter(|package| env::current_dir().ok().as_ref() != Some(package));
        let mut files = Self::of_directory(Path::new(""), environment);
        for directory in package.into_iter().chain(["..".into()]) {
            if !files.paths.is_empty() {
                break;
            }
            // Keep the hints from the directories in which no file was read.
            let mut next = Self::of_directory(&directory, environment);
            next.profile_warnings.append(&mut files.profile_warnings);
            next.profile.others.append(&mut files.profile.others);
            files = next;
        }
        files
    }

    /// Reads `.env.{profile}.local`, `.env.local`, `.env.{profile}` and `.env`. The profile comes
    /// from the environment, `.env.local` or `.env`.
    pub fn of_directory(directory: &Path, environment: Environment<'_>) -> Self {
        let read = |name: &str| Self::if_present(&directory.join(name), environment);
        let exported = exported_profile(environment);
        let base = read(".env");
        let named_by_base = base.named_profile();

        // Tests must not depend on a developer's local overrides.
        let selected_without_local = exported.as_ref().or(named_by_base.as_ref());
        let is_test = selected_without_local.is_some_and(|profile| profile.name == "test");
        let local = if is_test { Self::default() } else { read(".env.local") };
        let selected = exported.or_else(|| local.named_profile()).or(named_by_base);

        let mut files = Self::default();
        let mut profile_local = Self::default();
        let mut profile_base = Self::default();
        match selected.filter(|profile| !profile.name.is_empty()) {
            Some(profile) if !is_profile(&profile.name) => {
                files.error = Some(Error::Profile(profile.name));
            }
            Some(mut profile) => {
                profile_local = profile.read(directory, ".local", environment);
                profile_base = profile.read(directory, "", environment);
                profile.list_others(directory);
                profile.note_repeated(&local);
                profile.note_repeated(&base);
                files.profile = profile;
            }
            None => files.warn_of_unread_dev_files(directory),
        }

        for file in [profile_local, local, profile_base, base] {
            files.append(file);
        }
        files
    }

    /// Returns the profile that `GDD_ENV` names in these files. Its own files aren't read yet.
    fn named_profile(&self) -> Option<Profile> {
        let entry = self.entries.get(PROFILE)?;
        Some(Profile::new(entry.value.trim().to_owned(), Selection::File(entry.file.clone())))
    }

    fn warn_of_unread_dev_files(&mut self, directory: &Path) {
        for name in [".env.dev.local", ".env.dev"] {
            let path = directory.join(name);
            if path.is_file() {
                self.profile_warnings.push(format!(
                    "{} is not read because {PROFILE} is not set, although go-doudou would \
                     read it; set {PROFILE}=dev to use it",
                    path.display()
                ));
            }
        }
    }

    fn if_present(path: &Path, environment: Environment<'_>) -> Self {
        if is_present(path) { Self::of_file(path, environment) } else { Self::default() }
    }

    /// Reads one file, which must exist.
    pub fn of_file(path: &Path, environment: Environment<'_>) -> Self {
        match fs::read(path) {
            Ok(bytes) => Self::parse(path, &bytes, environment),
            Err(error) => Self::unreadable(path, error),
        }
    }

    fn unreadable(path: &Path, error: io::Error) -> Self {
        let error = Some(Error::Unreadable(path.to_owned(), error));
        Self { paths: vec![path.to_owned()], error, ..Self::default() }
    }

    /// Adds files of lower precedence.
    fn append(&mut self, other: Self) {
        for (name, entry) in other.entries {
            self.entries.entry(name).or_insert(entry);
        }
        self.paths.extend(other.paths);
        self.error = self.error.take().or(other.error);
        self.profile_warnings.extend(other.profile_warnings);
    }

    /// Returns the files, or their first error.
    pub fn checked(mut self) -> Result<Self, Error> {
        match self.error.take() {
            Some(error) => Err(error),
            None => Ok(self),
        }
    }

    /// Returns the assignment of `name`, unless the environment overrides it. An empty environment
    /// variable counts as an override only for `GDD_PORT` and `GDD_MEM_PORT`.
    pub fn entry(&self, name: &str, environment: Environment<'_>) -> Option<&Entry> {
        let entry = self.entries.get(name)?;
        match environment(name) {
            Some(exported) if !exported.is_empty() || PORTS.contains(&name) => None,
            _ => Some(entry),
        }
    }

    /// Looks a variable up in the environment of this process, then in the files.
    pub fn var(&self, name: &str) -> Option<String> {
        self.entry(name, &process).map(|entry| entry.value.clone()).or_else(|| process(name))
    }

    /// Returns the warnings about the profile and about the variables that `is_used` selects.
    pub fn warnings(&self, environment: Environment<'_>, is_used: fn(&str) -> bool) -> Vec<String> {
        let mut warnings = self.profile_warnings.clone();
        for name in self.entries.keys().filter(|name| is_used(name)) {
            let Some(entry) = self.entry(name, environment) else { continue };
            for warning in &entry.warnings {
                warnings.push(format!("{}: {name} {warning}", entry.location()));
            }
            // The entry applies, so the variable is empty if the environment has it.
            if environment(name).is_some() && !entry.value.is_empty() {
                warnings.push(format!(
                    "{}: {name} applies although it is empty in the environment: an empty variable \
                     doesn't hide the file's value, unlike in go-doudou",
                    entry.location()
                ));
            }
        }
        warnings
    }
}

/// Returns the profile that `GDD_ENV` names in the environment. Its own files aren't read yet.
fn exported_profile(environment: Environment<'_>) -> Option<Profile> {
    let name = environment(PROFILE).filter(|name| !name.is_empty())?;
    Some(Profile::new(name.trim().to_owned(), Selection::Environment))
}

/// Whether there may be a file. Python's virtual environments are often directories named `.env`.
fn is_present(path: &Path) -> bool {
    !path.is_dir() && !matches!(path.try_exists(), Ok(false))
}

/// Whether a variable is a database setting.
pub fn is_of_database(name: &str) -> bool {
    name == "DATABASE_URL" || name.starts_with("DB_")
}

/// Whether a profile is one for development. Without a profile, a debug build is.
pub fn is_development(profile: &str) -> bool {
    match &*profile.trim().to_lowercase() {
        "" => cfg!(debug_assertions),
        profile => ["dev", "development", "local", "test"].contains(&profile),
    }
}
