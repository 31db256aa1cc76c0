//! Locates and parses the domain.

use std::path::{Path, PathBuf};

use doudou_build::Severity;
use doudou_build::syntax::{declarations_of, service_of};
use doudou_connect::Target;
use doudou_ddl::Parsed;
use doudou_ddl::model::Mapping;
use doudou_ddl::parse::{declare, has_wide_columns};
use doudou_schema::Kind;
use doudou_schema::declared::Table;

use super::outcome::Failure;
use super::output;
use super::session::Session;

/// Parses the structs and prints all diagnostics. Fails if any of them is an error.
pub(crate) fn declared(session: &Session<'_>) -> Result<Parsed, Failure> {
    let folder = folder(session.common.domain.as_deref())?;
    let parsed = read(&folder, session)?;
    let tables = parsed.schema.tables.len();
    session.detail(&format!("{} declares {tables} tables", folder.display()));
    Ok(parsed)
}

/// Parses the structs in `folder` and prints all diagnostics. Fails if any of them is an error.
pub(crate) fn read(folder: &Path, session: &Session<'_>) -> Result<Parsed, Failure> {
    // Mistakes in the structs are reported before those in the settings.
    let kind = session.database().map_or(Kind::TOLERANT, Target::kind);
    let parsed =
        declare(folder, &session.prefix, kind).map_err(|error| Failure::new(error.to_string()))?;
    let diagnostics = &parsed.diagnostics;
    let warnings = diagnostics.warnings_by_cause();
    let errors = diagnostics.iter().filter(|diagnostic| diagnostic.severity == Severity::Error);
    for diagnostic in warnings.iter().chain(errors) {
        output::tell(&format!("{}\n", output::tame(&diagnostics.render(diagnostic))));
    }
    if diagnostics.has_errors() {
        return Err(Failure::new("the structs have errors; nothing was changed"));
    }
    Ok(parsed)
}

/// Returns the declared tables, which are none without a domain, or `None` if the structs have
/// errors. Prints nothing.
pub(crate) fn tables_if_valid(session: &Session<'_>, prefix: &str) -> Option<Vec<Table>> {
    let Some(path) = find(session.common.domain.as_deref()) else { return Some(Vec::new()) };
    let kind = session.database().map_or(Kind::TOLERANT, Target::kind);
    let parsed = declare(&path, prefix, kind).ok()?;
    (!parsed.diagnostics.has_errors()).then_some(parsed.schema.tables)
}

/// Returns the given domain, or else the default one if it exists.
pub(crate) fn folder(named: Option<&Path>) -> Result<PathBuf, Failure> {
    if let Some(path) = given_or_default(named) {
        return Ok(path);
    }
    let place = match declarations() {
        Some(folder) => format!("in {}", folder.display()),
        None => "here".to_owned(),
    };
    Err(Failure::new(format!(
        "there is neither src/domain nor domain {place}, as a folder or a .rs file: name the \
         structs with --domain, or generate structs with `sync --reverse`",
    )))
}

/// Like [`find`], but returns a given path even if it doesn't exist.
fn given_or_default(named: Option<&Path>) -> Option<PathBuf> {
    find(named).or(named.map(Path::to_owned))
}

/// Fails if the package in the working directory has an invalid key `declarations`, or if it is the
/// package that such a key names.
pub(crate) fn check_package() -> Result<(), Failure> {
    let Ok(here) = std::env::current_dir() else { return Ok(()) };
    if let Err(error) = declarations_of(&here) {
        return Err(Failure::new(format!("{}: {}", error.message, error.help)));
    }
    // From here, a relative path in the service's `.env` would name another database file.
    if let Some(service) = service_of(&here) {
        return Err(Failure::new(format!(
            "this package has only the declarations of a service: run the command in {}, where the \
             service finds its settings",
            service.display()
        )));
    }
    Ok(())
}

/// Returns the relative folder that the package in the working directory names as its
/// `declarations`. [`check_package`] has reported any error.
fn declarations() -> Option<PathBuf> {
    let here = std::env::current_dir().ok()?;
    let folder = declarations_of(&here).ok()??;
    Some(folder.strip_prefix(&here).ok()?.to_owned())
}

/// Finds a folder or file in the places where `doudou_ddl::compile` does. A given path is first
/// taken as relative to the working directory.
fn find(named: Option<&Path>) -> Option<PathBuf> {
    let package = declarations().unwrap_or_default();
    let places = match named {
        Some(named) => {
            [named.to_owned(), package.join("src").join(named), package.join(named)].to_vec()
        }
        None => ["src/domain", "domain"].map(|path| package.join(path)).to_vec(),
    };
    let forms = |path: PathBuf| [path.clone(), path.with_added_extension("rs")];
    let is_domain = |path: &PathBuf| {
        // A file `domain` may be the user's own program.
        path.is_dir() || path.is_file() && (named.is_some() || path.extension().is_some())
    };
    places.into_iter().flat_map(forms).find(is_domain)
}

/// Returns the folder or file to write structs to. It may not exist yet.
pub(crate) fn target(named: Option<&Path>) -> PathBuf {
    if let Some(path) = given_or_default(named) {
        return path;
    }
    let package = declarations().unwrap_or_default();
    package.join(if package.join("src").is_dir() { "src/domain" } else { "domain" })
}

/// Returns the default column types of the package that holds `folder`.
pub(crate) fn mapping(folder: &Path) -> Mapping {
    if has_wide_columns(folder) { Mapping::Wide } else { Mapping::Narrow }
}
