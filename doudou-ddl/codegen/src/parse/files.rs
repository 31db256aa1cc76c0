//! The files of a domain: the module tree, or every file of the folder.

use std::collections::{BTreeMap, HashSet};
use std::io;
use std::path::{Path, PathBuf};

use doudou_build::Diagnostic;
use doudou_build::syntax::{ItemId, Modules, Sources, Unreadable, encoding};

use super::definition::{self, Definition};
use doudou_model::parallel;

/// An error that prevents reading a domain.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ParseError {
    /// The folder or file doesn't exist.
    #[error("`{}` doesn't exist: create the folder, or name another with --domain", path.display())]
    NotFound {
        /// The requested path.
        path: PathBuf,
    },
    /// The folder or file exists but can't be read.
    #[error("{} can't be read: {source}", path.display())]
    Read {
        /// The file or the folder.
        path: PathBuf,
        /// The I/O error.
        source: io::Error,
    },
}

/// Whether the modules keep their syntax trees.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Syntax {
    Keep,
    /// Lets several threads parse the files.
    Discard,
}

/// Reads every module of a domain.
pub(super) fn read(
    domain: &Path,
    syntax: Syntax,
) -> Result<(Modules, BTreeMap<ItemId, Definition>), ParseError> {
    let absolute = std::path::absolute(domain).map_err(|source| unreadable(domain, source))?;
    let root = root_file(&absolute);
    let is_folder = absolute.is_dir();
    if root.is_none() && !is_folder {
        return Err(ParseError::NotFound { path: domain.to_owned() });
    }

    let place = Location::of(&absolute);
    let mut modules = Modules::new(Sources::new(&place.package), &place.crate_dir);
    modules.configure_for_tables(&place.package);

    // The module tree is loaded file by file, so their texts are read in parallel beforehand.
    let files = if is_folder { rust_files(&absolute)? } else { Vec::new() };
    let prefetched = parallel::map(&files, |file| modules.sources.prefetch(file));
    modules.sources.add_prefetched(prefetched.into_iter().flatten());
    if syntax == Syntax::Discard {
        modules.defer();
    }

    // Without a root file, each file of the folder is a module, declared or not.
    let starting_files = if root.is_some() { root.as_slice() } else { files.as_slice() };
    let loaded = load_all(&mut modules, &place, starting_files)?;
    let definitions = definitions(&mut modules);

    // In an incomplete tree, a `mod` declaration may be in the part that couldn't be read.
    if !modules.broken {
        warn_of_unreached(&mut modules, files.iter().filter(|file| !loaded.contains(*file)));
    }
    Ok((modules, definitions))
}

/// Loads each of `files` that isn't a submodule of an earlier one. Returns the paths of all loaded
/// files, including those of submodules.
fn load_all(
    modules: &mut Modules,
    place: &Location,
    files: &[PathBuf],
) -> Result<HashSet<PathBuf>, ParseError> {
    let mut loaded = HashSet::new();
    let mut next_source = 0;
    for file in files {
        if !loaded.contains(file) {
            load(modules, place, file)?;
        }
        // Loading a file also loads its submodules, which get the following numbers.
        while let Some(path) = modules.sources.path(next_source) {
            loaded.insert(path.to_owned());
            next_source += 1;
        }
    }
    Ok(loaded)
}

/// Parses the deferred files, and returns the definitions of all modules.
fn definitions(modules: &mut Modules) -> BTreeMap<ItemId, Definition> {
    let parsed = parallel::map(&modules.deferred_files(), |file| {
        let (outline, items) = file.parse();
        (outline, definition::read_all(file.module, &items))
    });
    let (outlines, deferred): (_, Vec<_>) = parsed.into_iter().unzip();
    modules.complete(outlines);
    let others = modules.ids().map(|module| definition::read_all(module, modules.items(module)));
    others.chain(deferred).flatten().collect()
}

/// Returns the folder of the package that contains a domain.
pub(super) fn package_of(domain: &Path) -> PathBuf {
    Location::of(&std::path::absolute(domain).unwrap_or_else(|_| domain.to_owned())).package
}

/// Returns the root file of the domain's module tree.
fn root_file(domain: &Path) -> Option<PathBuf> {
    if domain.is_file() {
        return Some(domain.to_owned());
    }
    let mut beside = domain.as_os_str().to_owned();
    beside.push(".rs");
    [domain.join("mod.rs"), beside.into()].into_iter().find(|file| file.is_file())
}

/// The position of a domain within its package.
struct Location {
    package: PathBuf,
    /// The folder of the crate root.
    crate_dir: PathBuf,
}

impl Location {
    fn of(domain: &Path) -> Self {
        let around = domain.parent().unwrap_or(domain);
        let package = domain.ancestors().find(|dir| dir.join("Cargo.toml").is_file());
        let package = package.unwrap_or(around).to_owned();
        let src = package.join("src");
        let crate_dir = if domain.starts_with(&src) { src } else { around.to_owned() };
        Self { package, crate_dir }
    }

    /// The path of the module in a file: `["crate", "domain", "user"]`.
    fn module(&self, file: &Path) -> Vec<String> {
        let below = file.strip_prefix(&self.crate_dir).unwrap_or(file).with_extension("");
        let mut path = vec!["crate".to_owned()];
        path.extend(below.iter().map(|part| part.to_string_lossy().into_owned()));
        // `mod.rs` is named after its folder; `lib.rs` and `main.rs` are the crate root.
        if path.last().is_some_and(|last| last == "mod")
            || [["crate", "lib"], ["crate", "main"]].iter().any(|root| path == root)
        {
            path.pop();
        }
        path
    }
}

fn load(modules: &mut Modules, place: &Location, file: &Path) -> Result<(), ParseError> {
    match modules.load(file, place.module(file), None) {
        Ok(_) => Ok(()),
        Err(Unreadable::Io(source)) => Err(unreadable(file, source)),
        Err(Unreadable::Encoding(span)) => {
            modules.broken = true;
            modules.diagnostics.push(encoding(span));
            Ok(())
        }
    }
}

fn unreadable(path: &Path, source: io::Error) -> ParseError {
    ParseError::Read { path: path.to_owned(), source }
}

/// Lists the Rust files below a folder, parent modules first.
fn rust_files(folder: &Path) -> Result<Vec<PathBuf>, ParseError> {
    let failed = |source| unreadable(folder, source);
    let mut entries = Vec::new();
    for entry in std::fs::read_dir(folder).map_err(failed)? {
        let entry = entry.map_err(failed)?;
        let name = entry.file_name();
        let kind = entry.file_type().map_err(failed)?;
        let is_folder = kind.is_dir() || kind.is_symlink() && entry.path().is_dir();
        entries.push((is_folder, name != "mod.rs", name));
    }
    // `false` sorts first, so the order is `mod.rs`, the other files by name, and then the folders.
    entries.sort();

    let mut files = Vec::new();
    for (is_folder, _, name) in entries {
        let path = folder.join(name);
        if is_folder {
            files.extend(rust_files(&path)?);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            files.push(path);
        }
    }
    Ok(files)
}

/// Warns about files without a `mod` declaration, whose tables would be ignored silently.
fn warn_of_unreached<'a>(modules: &mut Modules, files: impl Iterator<Item = &'a PathBuf>) {
    for file in files {
        let stem = file.file_stem().map(|stem| stem.to_string_lossy().into_owned());
        let name = stem.unwrap_or_default();
        let span = match modules.sources.read(file) {
            Ok(number) => modules.sources.begin(number),
            Err(Unreadable::Encoding(span)) => span,
            Err(Unreadable::Io(_)) => continue,
        };
        modules.diagnostics.push(
            Diagnostic::warning(
                "this file has no `mod` declaration, so its tables are ignored",
                span,
                "",
            )
            .with_help(format!("write `mod {name};` in the parent module, or remove the file")),
        );
    }
}
