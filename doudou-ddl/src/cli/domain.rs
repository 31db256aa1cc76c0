//! Locates and parses the domain directory.

use std::path::{Path, PathBuf};

use doudou_ddl::Parsed;
use doudou_ddl::parse::parse;

use super::outcome::Failure;
use super::output;
use super::session::Session;

const USUAL: [&str; 2] = ["src/domain", "domain"];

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
    let parsed = parse(folder, &session.prefix).map_err(|error| Failure::new(error.to_string()))?;
    let diagnostics = &parsed.diagnostics;
    for found in diagnostics.iter() {
        output::tell(&format!("{}\n", output::tame(&diagnostics.render(found))));
    }
    if diagnostics.has_errors() {
        return Err(Failure::new("the structs have errors; nothing was changed"));
    }
    Ok(parsed)
}

/// Returns the given directory, or the first default one that exists.
fn folder(named: Option<&Path>) -> Result<PathBuf, Failure> {
    match named {
        Some(named) => Ok(named.to_owned()),
        None => usual().ok_or_else(|| {
            Failure::new(
                "there is neither src/domain nor domain here: give the structs' directory with \
                 --domain, or generate structs with `sync --reverse`",
            )
        }),
    }
}

fn usual() -> Option<PathBuf> {
    USUAL.iter().map(PathBuf::from).find(|folder| folder.is_dir())
}

/// Returns the directory to write structs to. It may not exist yet.
pub(crate) fn target(named: Option<&Path>) -> PathBuf {
    let fresh = || PathBuf::from(if Path::new("src").is_dir() { "src/domain" } else { "domain" });
    named.map(Path::to_owned).or_else(usual).unwrap_or_else(fresh)
}
