//! Reads `.env` files for the server, the ORM and the commands.
//!
//! The syntax is that of godotenv and Docker Compose, except that a `$` which names no variable is
//! kept. dotenvy can't be used: it reads `pa$word` as `pa`. No message shows a value.

mod parse;
#[cfg(test)]
mod tests;
mod value;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{env, fmt, fs, io};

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
        let package = env::var_os("CARGO_MANIFEST_DIR").map(PathBuf::from);
        let package = package.filter(|package| env::current_dir().ok().as_ref() != Some(package));
        let mut files = Self::default();
        for directory in [Some(PathBuf::new()), package, Some("..".into())].into_iter().flatten() {
            if files.paths.is_empty() {
                files.append(Self::of_directory(&directory, &process));
            }
        }
        files
    }

    /// Reads `.env.{profile}.local`, `.env.local`, `.env.{profile}` and `.env`. The profile comes
    /// from the environment, `.env.local` or `.env`.
    pub fn of_directory(directory: &Path, environment: Environment<'_>) -> Self {
        let read = |name: &str| match directory.join(name) {
            // Python's virtual environments are often directories named `.env`.
            path if path.is_dir() || matches!(path.try_exists(), Ok(false)) => Self::default(),
            path => Self::of_file(&path, environment),
        };
        let trimmed = |name: &str| name.trim().to_owned();
        let named_by = |files: &Self| files.entries.get(PROFILE).map(|it| trimmed(&it.value));
        let exported = environment(PROFILE).filter(|name| !name.is_empty()).map(|it| trimmed(&it));
        let base = read(".env");
        // Tests must not depend on a developer's local overrides.
        let is_test = exported.clone().or_else(|| named_by(&base)).is_some_and(|it| it == "test");
        let mut local = if is_test { Self::default() } else { read(".env.local") };
        let profile = exported.or_else(|| named_by(&local)).or_else(|| named_by(&base));
        let profile = profile.unwrap_or_default();

        let mut files = Self::default();
        let [own_local, own] = [".local", ""].map(|suffix| {
            if profile.is_empty() {
                let path = directory.join(format!(".env.dev{suffix}"));
                if path.is_file() {
                    files.profile_warnings.push(format!(
                        "{} is not read because {PROFILE} is not set, although go-doudou would \
                         read it; set {PROFILE}=dev to use it",
                        path.display()
                    ));
                }
                Self::default()
            } else if is_profile(&profile) {
                read(&format!(".env.{profile}{suffix}")).without_profile(&profile)
            } else {
                Self { error: Some(Error::Profile(profile.clone())), ..Self::default() }
            }
        });
        // A `.env.local` that selects the profile is meant for it.
        if !is_development(&profile) && named_by(&local).as_ref() != Some(&profile) {
            local.warn_of_other_database(&own);
        }
        for file in [own_local, local, own, base] {
            files.append(file);
        }
        files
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

    /// Removes `GDD_ENV` from a profile's file, which can't select another profile.
    fn without_profile(mut self, profile: &str) -> Self {
        if let Some(entry) = self.entries.remove(PROFILE).filter(|it| it.value.trim() != profile) {
            self.profile_warnings.push(format!(
                "{}: {PROFILE} has no effect here; set it in the environment, .env.local or .env",
                entry.location()
            ));
        }
        self
    }

    /// Adds a warning to each variable that selects another database than the profile's file does.
    fn warn_of_other_database(&mut self, profile: &Self) {
        for name in ["DATABASE_URL", "DB_HOST", "DB_PORT", "DB_SCHEMA"] {
            if let Some(entry) = self.entries.get_mut(name)
                && let Some(hidden) = profile.entries.get(name)
                && !hidden.value.is_empty()
                && hidden.value != entry.value
            {
                entry.warnings.push(format!(
                    "overrides {}, so the profile's database is not used; set the intended value \
                     in {}.local or in the environment",
                    hidden.location(),
                    hidden.file.display()
                ));
            }
        }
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
        self.error.take().map_or(Ok(self), Err)
    }

    /// Returns the assignment of `name`, unless the environment overrides it. An empty environment
    /// variable counts as an override only for `GDD_PORT` and `GDD_MEM_PORT`.
    pub fn entry(&self, name: &str, environment: Environment<'_>) -> Option<&Entry> {
        let overrides = |value: String| !value.is_empty() || PORTS.contains(&name);
        self.entries.get(name).filter(|_| !environment(name).is_some_and(overrides))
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
            let was_hidden = (environment(name).is_some() && !entry.value.is_empty()).then_some(
                "applies although it is empty in the environment: an empty variable doesn't hide \
                 the file's value, unlike in go-doudou and earlier versions",
            );
            for warning in entry.warnings.iter().map(String::as_str).chain(was_hidden) {
                warnings.push(format!("{}: {name} {warning}", entry.location()));
            }
        }
        warnings
    }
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
