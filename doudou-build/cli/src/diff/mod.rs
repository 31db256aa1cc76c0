//! `doudou diff`: compares two versions of an API, its tables and its jobs.

mod answers;
mod folders;
mod grpc;
mod jobs;
mod outboxes;
mod public;
mod tables;

use std::collections::HashSet;
use std::path::{Path, PathBuf};

use doudou_build::{Change, Impact, compat_all, tooling};

use crate::arguments::Diff;
use crate::outcome::{Context, Outcome, Result, failure};
use crate::project::{
    Declared, Package, Revision, Workspace, enter_build_environment, has_service,
};
use crate::{files, output};
use folders::Folders;

/// One side of the comparison.
enum Side {
    /// An OpenAPI document as JSON.
    Document(String),
    Revision(Revision),
    WorkingTree,
}

/// The API of one package on one side.
enum Api<'a> {
    Document(&'a str),
    Source(Vec<Declared>),
}

/// The document of one service, and its source if that is known.
type Version<'a> = (&'a str, Option<&'a Declared>);

#[derive(Default)]
struct Tally {
    breaking: usize,
    compatible: usize,
    /// The breaking changes of the public API; `None` if the old side exposes nothing.
    public: Option<usize>,
    /// Precedes each file name. With `--all`, it is the package's folder.
    prefix: String,
}

pub(crate) fn diff(arguments: &Diff) -> Result<Outcome> {
    let names = [Some(&*arguments.old), arguments.new.as_deref()];
    if arguments.all && names.into_iter().flatten().any(is_document) {
        return Err(failure!("--all compares git revisions, not documents")
            .help("compare a document with one package: doudou diff -p NAME FILE"));
    }
    let mut tally = Tally::default();
    if let [Some(old), Some(new)] = names
        && is_document(old)
        && is_document(new)
    {
        tally.compare((&read_document(old)?, None), (&read_document(new)?, None))?;
        return Ok(tally.finish());
    }
    // Before any document is read: a pipe can't be read again after the restart.
    enter_build_environment(None)?;
    let workspace = Workspace::load()?;
    let packages = if arguments.all {
        workspace.packages.iter().filter(|package| has_service(package.folder())).collect()
    } else {
        vec![workspace.select(&arguments.selection)?]
    };
    let inside = if arguments.all { &workspace.root } else { packages[0].folder() };
    let open = |name| Side::open(name, inside, &workspace);
    let old = open(names[0])?;
    let new = open(names[1])?;
    let mut compared = Vec::new();
    for package in packages {
        if arguments.all {
            output::bold(&package.name);
            tally.prefix = format!("{}/", files::relative(package.folder(), &workspace.root));
        }
        let folders = [&old, &new].map(|side| side.folder(package, &workspace));
        tally.compare_package(package, [&old, &new], &folders, arguments.service.as_deref())?;
        if let [Some(old), Some(new)] = &folders {
            let old = &Folders::of(old)?;
            let new = &Folders::of(new)?;
            jobs::changes(old, new, &tally.prefix)?.iter().for_each(|change| tally.report(change));
            outboxes::changes(old, new).iter().for_each(|change| tally.report(change));
            tally.breaking += tables::report(old, new);
        }
        compared.extend(folders.into_iter().flatten());
    }
    if arguments.all
        && let Side::Revision(old) = &old
    {
        for package in old.members(&workspace) {
            let is_kept = matches!(&new, Side::Revision(new) if new.find(&package.name).is_some());
            let folder = package.folder();
            if has_service(folder) && !compared.iter().any(|other| other == folder) && !is_kept {
                let was_public = crate::gateway::is_marked(&package);
                tally.report_in(was_public, &format!("the package `{}` was removed", package.name));
            }
        }
    }
    Ok(tally.finish())
}

impl Side {
    /// Reads a document, a git revision, or for `None` the working tree.
    fn open(name: Option<&str>, inside: &Path, workspace: &Workspace) -> Result<Self> {
        Ok(match name {
            Some(name) if is_document(name) => Self::Document(read_document(name)?),
            Some(name) => Self::Revision(Revision::check_out(name, inside, workspace)?),
            None => Self::WorkingTree,
        })
    }

    /// Returns the source folder of a package, or `None` for a document or a revision without it.
    fn folder(&self, package: &Package, workspace: &Workspace) -> Option<PathBuf> {
        match self {
            Self::Document(_) => None,
            Self::Revision(revision) => {
                revision.folder_of(package, workspace).filter(|folder| has_service(folder))
            }
            Self::WorkingTree => Some(package.folder().to_owned()),
        }
    }

    /// Returns the API in a folder of this side, or `None` if the side lacks the package.
    fn api(&self, folder: Option<&Path>, service: Option<&str>) -> Result<Option<Api<'_>>> {
        let services = match (self, folder) {
            (Self::Document(json), _) => return Ok(Some(Api::Document(json))),
            (_, None) => return Ok(None),
            (Self::WorkingTree, Some(folder)) => Declared::read(folder, service)?,
            (Self::Revision(revision), Some(folder)) => {
                Declared::read(folder, service).map_err(|mut failure| {
                    failure.message = format!("at `{}`: {}", revision.name, failure.message);
                    failure
                })?
            }
        };
        Ok(Some(Api::Source(services)))
    }
}

impl Api<'_> {
    fn is_public(&self) -> bool {
        match self {
            Self::Document(json) => public::exists_in(json),
            Self::Source(all) => all.iter().any(|service| public::exists_in(&service.document)),
        }
    }

    fn single(&self) -> Result<Version<'_>> {
        match self {
            Self::Document(json) => Ok((json, None)),
            Self::Source(all) => Declared::only(all).map(|only| (&*only.document, Some(only))),
        }
    }
}

impl Tally {
    /// Compares a package on the old and the new side. `folders` are its source folders there.
    fn compare_package(
        &mut self,
        package: &Package,
        sides: [&Side; 2],
        folders: &[Option<PathBuf>; 2],
        service: Option<&str>,
    ) -> Result<()> {
        let api = |index: usize| sides[index].api(folders[index].as_deref(), service);
        let name = &package.name;
        let apis = (api(0)?, api(1)?);
        if let (Some(Api::Source(old)), Some(Api::Source(new))) = &apis {
            for (change, is_public) in grpc::changes(old, new)? {
                let change = change.strip_prefix(&self.prefix).unwrap_or(&change);
                self.report_in(is_public, &format!("{}{change}", self.prefix));
            }
        }
        match apis {
            (None, None) => output::line(format_args!("neither revision has the service {name}")),
            (None, Some(_)) => {
                output::line(format_args!("{name} is new, so it has no callers yet"));
            }
            (Some(old), None) => {
                self.report_in(old.is_public(), &format!("the package `{name}` was removed"));
            }
            (Some(Api::Source(old)), Some(Api::Source(new))) if old.len() > 1 || new.len() > 1 => {
                for old in old {
                    if let Some(new) = new.iter().find(|new| new.model.name == old.model.name) {
                        self.compare((&old.document, Some(&old)), (&new.document, Some(new)))?;
                    } else {
                        let change = format!("the service `{}` was removed", old.model.name);
                        self.report_in(public::exists_in(&old.document), &change);
                    }
                }
            }
            (Some(old), Some(new)) => {
                let old = old.single()?;
                let new = new.single()?;
                self.compare(old, new)?;
                if let Some(change) =
                    old.1.zip(new.1).and_then(|(old, new)| answers::rename(old, new))
                {
                    self.report(&change);
                }
            }
        }
        Ok(())
    }

    fn compare(&mut self, before: Version<'_>, (new, source): Version<'_>) -> Result<()> {
        let (old, _) = before;
        let changes = compat_all(old, new).context("can't compare the documents")?;
        let (breaking, compatible): (Vec<Change>, Vec<Change>) =
            changes.into_iter().partition(|change| change.impact == Impact::Breaking);
        self.compatible += compatible.len();
        let risky: Vec<_> = compatible.into_iter().filter(tooling::is_risky).collect();
        for change in self.describe(&risky, source) {
            output::line(format_args!("{change} [warning]"));
        }
        self.name_wider_access(before, (new, source), &breaking)?;
        if let Some((old, new)) = before.1.zip(source) {
            self.compare_editions(old, new);
        }
        if let Some(source) = source {
            answers::changes(old, source)?.iter().for_each(|change| self.report(change));
        }
        self.public = self.public.or(public::exists_in(old).then_some(0));
        public::withdrawn(old, new).iter().for_each(|change| self.report_in(true, change));
        for (changes, is_public) in public::split(old, new, breaking)?.iter().zip([true, false]) {
            self.describe(changes, source)
                .iter()
                .for_each(|change| self.report_in(is_public, change));
        }
        Ok(())
    }

    /// Prints the methods that admit more callers than before, unless `breaking` has the change.
    fn name_wider_access(
        &self,
        old: Version<'_>,
        new: Version<'_>,
        breaking: &[Change],
    ) -> Result<()> {
        // A hidden method is in no document, but can be called all the same.
        let documents = match old.1.zip(new.1) {
            Some(both) => {
                <[_; 2]>::from(both).map(|service| tooling::whole_document(&service.model))
            }
            None => [old.0, new.0].map(str::to_owned),
        };
        let mut changes = tooling::wider_access(&documents[0], &documents[1])
            .context("can't compare the documents")?;
        let reported: HashSet<_> = breaking.iter().map(|change| &change.message).collect();
        changes.retain(|change| !reported.contains(&change.message));
        for change in self.describe(&changes, new.1) {
            output::line(format_args!("{change} [wider access]"));
        }
        Ok(())
    }

    /// Names the methods that the edition closes to API keys with scopes, or no longer does.
    fn compare_editions(&mut self, old: &Declared, new: &Declared) {
        let [(before, refused), (after, refuses)] =
            [old, new].map(|service| tooling::unscoped_methods(&service.model));
        for name in after.iter().filter(|name| refused != refuses && before.contains(name)) {
            let keys = "the API keys of `Sessions` that have scopes";
            if refuses {
                self.report(&format!("with the edition, `{name}` now refuses {keys}"));
            } else {
                output::line(format_args!("`{name}` now admits {keys} [wider access]"));
            }
        }
    }

    fn describe(&self, changes: &[Change], source: Option<&Declared>) -> Vec<String> {
        let Some(source) = source else {
            return tooling::summarise(changes)
                .iter()
                .map(|change| change.message.clone())
                .collect();
        };
        let located = tooling::locate_changes(&source.model, changes).into_iter().map(|change| {
            let location = source.diagnostics.locate(change.primary.0);
            // A file below the current folder has its whole path already.
            let location = location.strip_prefix(&self.prefix).unwrap_or(&location);
            format!("{}{location}: {}", self.prefix, change.message)
        });
        located.collect()
    }

    fn report_in(&mut self, is_public: bool, change: &str) {
        if !is_public {
            return self.report(change);
        }
        *self.public.get_or_insert(0) += 1;
        self.report(&format!("{change} [public API]"));
    }

    fn report(&mut self, change: &str) {
        self.breaking += 1;
        output::line(change);
    }

    fn finish(&self) -> Outcome {
        let mut breaking = output::count(self.breaking, "breaking change");
        if let Some(public) = self.public.filter(|_| self.breaking > 0) {
            breaking +=
                &format!(" ({public} of the public API, {} internal)", self.breaking - public);
        }
        output::bold(format_args!("{breaking}, {} compatible", self.compatible));
        Outcome::found_if(self.breaking > 0)
    }
}

fn is_document(name: &str) -> bool {
    let path = Path::new(name);
    path.exists() && !path.is_dir() || files::has_extension(path, &["json", "yaml", "yml"])
}

/// Returns an OpenAPI document as JSON.
fn read_document(name: &str) -> Result<String> {
    let unreadable = format!("can't read {name}");
    let bytes = std::fs::read(name).context(&unreadable)?;
    Ok(tooling::read_document(&bytes).context(&unreadable)?.to_string())
}
