//! `doudou diff`: compares two versions of an API.

use std::path::Path;
use std::process::Command;

use doudou_build::{Change, Impact, compat_all, tooling};

use crate::arguments::Diff;
use crate::files;
use crate::outcome::{Context, Outcome, Result, failure};
use crate::project::{Declared, Package, Workspace, enter_build_environment};
use crate::{output, tools};

/// One side of the comparison.
enum Version {
    /// An OpenAPI document as JSON.
    Document(String),
    Source(Vec<Declared>),
}

#[derive(Default)]
struct Tally {
    breaking: usize,
    compatible: usize,
}

pub(crate) fn diff(arguments: &Diff) -> Result<Outcome> {
    let names = [Some(&*arguments.old), arguments.new.as_deref()];
    // Before any document is read: a pipe can't be read again after the restart.
    if !names.iter().all(|name| name.is_some_and(is_document)) {
        enter_build_environment(Workspace::load()?.select(&arguments.selection)?)?;
    }
    let (old, new) = (read(names[0], arguments)?, read(names[1], arguments)?);
    let mut tally = Tally::default();
    match (&old, &new) {
        (Version::Source(old), Version::Source(new)) if old.len() > 1 || new.len() > 1 => {
            for old in old {
                if let Some(new) = new.iter().find(|new| new.model.name == old.model.name) {
                    tally.compare(&old.document, &new.document, Some(new))?;
                } else {
                    tally.report(&format!("the service `{}` was removed", old.model.name));
                }
            }
        }
        _ => {
            let (document, source) = new.single()?;
            tally.compare(old.single()?.0, document, source)?;
        }
    }
    let breaking = output::count(tally.breaking, "breaking change");
    output::bold(format_args!("{breaking}, {} compatible", tally.compatible));
    Ok(Outcome::found_if(tally.breaking > 0))
}

impl Version {
    fn single(&self) -> Result<(&str, Option<&Declared>)> {
        match self {
            Self::Document(json) => Ok((json, None)),
            Self::Source(all) => Declared::only(all).map(|only| (&*only.document, Some(only))),
        }
    }
}

impl Tally {
    fn compare(&mut self, old: &str, new: &str, source: Option<&Declared>) -> Result<()> {
        let changes = compat_all(old, new).context("can't compare the documents")?;
        let (breaking, compatible): (Vec<Change>, Vec<Change>) =
            changes.into_iter().partition(|change| change.impact == Impact::Breaking);
        self.compatible += compatible.len();
        match source {
            None => {
                tooling::summarise(&breaking)
                    .iter()
                    .for_each(|change| self.report(&change.message));
            }
            Some(source) => {
                for change in tooling::locate_changes(&source.model, &breaking) {
                    let location = source.diagnostics.locate(change.primary.0);
                    self.report(&format!("{location}: {}", change.message));
                }
            }
        }
        Ok(())
    }

    fn report(&mut self, change: &str) {
        self.breaking += 1;
        output::line(change);
    }
}

fn is_document(name: &str) -> bool {
    let path = Path::new(name);
    path.exists() && !path.is_dir() || files::has_extension(path, &["json", "yaml", "yml"])
}

/// Reads a document, a git revision, or for `None` the working tree.
fn read(name: Option<&str>, arguments: &Diff) -> Result<Version> {
    if let Some(name) = name.filter(|name| is_document(name)) {
        let unreadable = format!("can't read {name}");
        let bytes = std::fs::read(name).context(&unreadable)?;
        let document = tooling::read_document(&bytes).context(&unreadable)?;
        return Ok(Version::Document(document.to_string()));
    }
    let workspace = Workspace::load()?;
    let (package, service) =
        (workspace.select(&arguments.selection)?, arguments.service.as_deref());
    Ok(Version::Source(match name {
        Some(revision) => read_revision(package, revision, service)?,
        None => Declared::read(package, package.folder(), service)?,
    }))
}

/// Checks a revision out into a temporary folder. The repository and its index don't change.
fn read_revision(
    package: &Package,
    revision: &str,
    service: Option<&str>,
) -> Result<Vec<Declared>> {
    let scratch = files::temporary()?;
    let (index, tree) = (scratch.path().join("index"), scratch.path().join("tree"));
    let git = |arguments: &[&str], folder: &Path| {
        tools::capture(
            Command::new("git").args(arguments).current_dir(folder).env("GIT_INDEX_FILE", &index),
        )
    };
    let prefix = git(&["rev-parse", "--show-prefix"], package.folder())?;
    let root = git(&["rev-parse", "--show-toplevel"], package.folder())?;
    git(&["read-tree", "--", revision], root.as_ref()).map_err(|_| {
        failure!("`{revision}` is neither a file nor a git revision")
            .help("name a branch, a tag or a commit; a new repository needs a first commit")
    })?;
    git(&["checkout-index", "--all", &format!("--prefix={}/", tree.display())], root.as_ref())?;
    let folder = tree.join(prefix);
    if !folder.join("Cargo.toml").is_file() {
        return Err(failure!("{} doesn't exist at `{revision}`", package.name));
    }
    Declared::read(package, &folder, service).map_err(|mut failure| {
        failure.message = format!("at `{revision}`: {}", failure.message);
        failure
    })
}
