//! `doudou diff`: compares two versions of an API, its tables and its jobs.

mod answers;
mod folders;
mod grpc;
mod jobs;
mod outboxes;
mod public;
mod tables;
mod widths;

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
#[derive(Clone, Copy)]
struct Version<'a> {
    document: &'a str,
    source: Option<&'a Declared>,
}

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
    let old_name = arguments.old.as_str();
    let new_name = arguments.new.as_deref();
    if arguments.all && (is_document(old_name) || new_name.is_some_and(is_document)) {
        return Err(failure!("--all compares git revisions, not documents")
            .help("compare a document with one package: doudou diff -p NAME FILE"));
    }
    let mut tally = Tally::default();
    if let Some(new_name) = new_name
        && is_document(old_name)
        && is_document(new_name)
    {
        let old = read_document(old_name)?;
        let new = read_document(new_name)?;
        tally.compare(Version::of_document(&old), Version::of_document(&new))?;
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
    let old = Side::open(Some(old_name), inside, &workspace)?;
    let new = Side::open(new_name, inside, &workspace)?;

    let mut compared_folders = Vec::new();
    for package in packages {
        if arguments.all {
            output::bold(&package.name);
            tally.prefix = format!("{}/", files::relative(package.folder(), &workspace.root));
        }
        let folders = [&old, &new].map(|side| side.folder(package, &workspace));
        tally.compare_package(package, [&old, &new], &folders, arguments.service.as_deref())?;
        if let [Some(old_folder), Some(new_folder)] = &folders {
            tally.compare_stored_data(old_folder, new_folder)?;
        }
        compared_folders.extend(folders.into_iter().flatten());
    }

    if arguments.all
        && let Side::Revision(old) = &old
    {
        tally.report_removed_packages(&old.members(&workspace), &new, &compared_folders);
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
                    failure.help.get_or_insert_with(|| {
                        "compare with a revision that builds, or with an OpenAPI document"
                            .to_owned()
                    });
                    failure
                })?
            }
        };
        Ok(Some(Api::Source(services)))
    }
}

impl<'a> Version<'a> {
    fn of_document(document: &'a str) -> Self {
        Self { document, source: None }
    }

    fn of_source(source: &'a Declared) -> Self {
        Self { document: &source.document, source: Some(source) }
    }
}

impl Api<'_> {
    fn is_public(&self) -> bool {
        match self {
            Self::Document(json) => public::exists_in(json),
            Self::Source(services) => {
                services.iter().any(|service| public::exists_in(&service.document))
            }
        }
    }

    /// Returns the only service. It fails if the source declares several.
    fn single(&self) -> Result<Version<'_>> {
        match self {
            Self::Document(json) => Ok(Version::of_document(json)),
            Self::Source(services) => Ok(Version::of_source(Declared::only(services)?)),
        }
    }
}

impl Tally {
    /// Compares a package on the old and the new side. `folders` are its source folders there.
    fn compare_package(
        &mut self,
        package: &Package,
        [old_side, new_side]: [&Side; 2],
        folders: &[Option<PathBuf>; 2],
        service: Option<&str>,
    ) -> Result<()> {
        let [old_folder, new_folder] = folders;
        let old_api = old_side.api(old_folder.as_deref(), service)?;
        let new_api = new_side.api(new_folder.as_deref(), service)?;
        if let (Some(Api::Source(old)), Some(Api::Source(new))) = (&old_api, &new_api) {
            for grpc::BreakingChange { message, is_public } in grpc::changes(old, new)? {
                self.report_in(is_public, &self.prefixed(&message));
            }
        }

        let name = &package.name;
        match (old_api, new_api) {
            (None, None) => output::line(format_args!("neither revision has the service {name}")),
            (None, Some(_)) => {
                output::line(format_args!("{name} is new, so it has no callers yet"));
            }
            (Some(old), None) => {
                self.report_in(old.is_public(), &format!("the package `{name}` was removed"));
            }
            (Some(Api::Source(old)), Some(Api::Source(new))) if old.len() > 1 || new.len() > 1 => {
                self.compare_by_name(&old, &new)?;
            }
            (Some(old), Some(new)) => {
                let old = old.single()?;
                let new = new.single()?;
                self.compare(old, new)?;
                if let (Some(old), Some(new)) = (old.source, new.source)
                    && let Some(change) = answers::rename(old, new)
                {
                    self.report(&change);
                }
            }
        }
        Ok(())
    }

    /// Compares each old service of a package with the new service of the same name.
    fn compare_by_name(
        &mut self,
        old_services: &[Declared],
        new_services: &[Declared],
    ) -> Result<()> {
        for old in old_services {
            if let Some(new) = new_services.iter().find(|new| new.model.name == old.model.name) {
                self.compare(Version::of_source(old), Version::of_source(new))?;
            } else {
                let change = format!("the service `{}` was removed", old.model.name);
                self.report_in(public::exists_in(&old.document), &change);
            }
        }
        Ok(())
    }

    /// Compares the jobs, the outboxes and the tables of a package in two source folders.
    fn compare_stored_data(&mut self, old_folder: &Path, new_folder: &Path) -> Result<()> {
        let old = Folders::of(old_folder)?;
        let new = Folders::of(new_folder)?;
        for change in jobs::changes(&old, &new, &self.prefix)? {
            self.report(&change);
        }
        for change in outboxes::changes(&old, &new) {
            self.report(&change);
        }
        self.breaking += tables::report(&old, &new);
        Ok(())
    }

    /// Reports the old service packages that were neither compared nor exist in a new revision.
    fn report_removed_packages(
        &mut self,
        old_packages: &[Package],
        new: &Side,
        compared_folders: &[PathBuf],
    ) {
        for package in old_packages {
            let folder = package.folder();
            let was_compared = compared_folders.iter().any(|compared| compared == folder);
            let is_kept = matches!(new, Side::Revision(new) if new.find(&package.name).is_some());
            if has_service(folder) && !was_compared && !is_kept {
                let was_public = crate::gateway::is_marked(package);
                self.report_in(was_public, &format!("the package `{}` was removed", package.name));
            }
        }
    }

    /// Compares two versions of one service.
    fn compare(&mut self, old: Version<'_>, new: Version<'_>) -> Result<()> {
        let changes =
            compat_all(old.document, new.document).context("can't compare the documents")?;
        let (breaking, compatible): (Vec<Change>, Vec<Change>) =
            changes.into_iter().partition(|change| change.impact == Impact::Breaking);

        self.compatible += compatible.len();
        let risky: Vec<_> = compatible.into_iter().filter(tooling::is_risky).collect();
        for change in self.describe(&risky, new.source) {
            output::line(format_args!("{change} [warning]"));
        }
        self.name_wider_access(old, new, &breaking)?;

        if let Some(source) = new.source {
            for change in answers::changes(old.document, source)? {
                self.report(&change);
            }
        }
        self.report_breaking(old, new, breaking)
    }

    /// Reports the `breaking` changes of the documents, beginning with those of the public API.
    fn report_breaking(
        &mut self,
        old: Version<'_>,
        new: Version<'_>,
        breaking: Vec<Change>,
    ) -> Result<()> {
        // The summary counts the changes of an existing public API, even if there are none.
        if self.public.is_none() && public::exists_in(old.document) {
            self.public = Some(0);
        }
        for change in public::withdrawn(old.document, new.document) {
            self.report_public(&change);
        }

        let changes = public::split(old.document, new.document, breaking)?;
        for change in self.describe(&changes.public, new.source) {
            self.report_public(&change);
        }
        for change in self.describe(&changes.internal, new.source) {
            self.report(&change);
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
        let (old_document, new_document) = match (old.source, new.source) {
            (Some(old), Some(new)) => {
                (tooling::whole_document(&old.model), tooling::whole_document(&new.model))
            }
            _ => (old.document.to_owned(), new.document.to_owned()),
        };
        let mut changes = tooling::wider_access(&old_document, &new_document)
            .context("can't compare the documents")?;
        let reported: HashSet<_> = breaking.iter().map(|change| &change.message).collect();
        changes.retain(|change| !reported.contains(&change.message));
        for change in self.describe(&changes, new.source) {
            output::line(format_args!("{change} [wider access]"));
        }
        Ok(())
    }

    /// Returns the messages of changes. With a `source`, each begins with its location there.
    fn describe(&self, changes: &[Change], source: Option<&Declared>) -> Vec<String> {
        let Some(source) = source else {
            return tooling::summarise(changes)
                .iter()
                .map(|change| change.message.clone())
                .collect();
        };
        let located = tooling::locate_changes(&source.model, changes).into_iter().map(|change| {
            let location = source.diagnostics.locate(change.primary.0);
            format!("{}: {}", self.prefixed(&location), change.message)
        });
        located.collect()
    }

    /// Puts the prefix before a text that begins with a file name.
    fn prefixed(&self, text: &str) -> String {
        // A file below the current folder has its whole path already.
        let relative = text.strip_prefix(&self.prefix).unwrap_or(text);
        format!("{}{relative}", self.prefix)
    }

    fn report_in(&mut self, is_public: bool, change: &str) {
        if is_public { self.report_public(change) } else { self.report(change) }
    }

    fn report_public(&mut self, change: &str) {
        *self.public.get_or_insert(0) += 1;
        self.report(&format!("{change} [public API]"));
    }

    /// Prints and counts a breaking change.
    fn report(&mut self, change: &str) {
        self.breaking += 1;
        output::line(change);
    }

    fn finish(&self) -> Outcome {
        let mut breaking = output::count(self.breaking, "breaking change");
        if let Some(public) = self.public
            && self.breaking > 0
        {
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
