//! Finds the module of a source file by following `mod` items from the crate roots.

use std::path::{Path, PathBuf};

use super::files;
use super::manifest::Manifest;
use crate::error::Error;
use crate::model::identifiers::escape;
use crate::parse::cfg::{Cfg, Features};
use crate::parse::modules::{ModuleId, Modules, encoding};
use crate::source::{Sources, Unreadable, same_file};

/// The inputs of the search.
pub(crate) struct Locator<'a> {
    /// The package that includes the generated code.
    pub(crate) manifest: &'a Manifest,
    /// The directory that the build script's paths are relative to.
    pub(crate) root: &'a Path,
    pub(crate) file: &'a Path,
    /// The value of `Builder::module`.
    pub(crate) module: Option<&'a str>,
    /// The names by which the generated file can be included, and its path.
    pub(crate) output: ([&'a str; 2], PathBuf),
    pub(crate) cfg: Cfg,
    pub(crate) extern_types: Vec<String>,
}

/// A source file in its module tree.
pub(crate) struct Located {
    pub(crate) modules: Modules,
    /// The file's module, or `None` if the file isn't UTF-8.
    pub(crate) module: Option<ModuleId>,
    /// Whether the file is compiled in another crate than the generated code.
    pub(crate) foreign: bool,
    /// An error message if no `mod` item declares the file.
    pub(crate) undeclared: Option<String>,
}

impl Locator<'_> {
    pub(crate) fn locate(&self) -> Result<Located, Error> {
        let mut searched = Vec::new();
        let mut located = self.search(&mut searched)?;
        let read = searched.iter().flat_map(|tree| tree.sources.paths());
        for path in read.chain(self.manifest.files.iter().map(|path| &**path)) {
            located.modules.sources.watch(path);
        }
        Ok(located)
    }

    /// Searches the own package, then the package that contains the file, and finally derives the
    /// module from the file's path. `searched` receives the crates that lack the file.
    fn search(&self, searched: &mut Vec<Modules>) -> Result<Located, Error> {
        let explicit = self.module.map(module_path).transpose()?;
        let first = explicit.as_ref().map(|path| &*path[0]);
        let named_crate = first.filter(|segment| !["crate", "self", "super"].contains(segment));
        let is_crate = named_crate.is_some_and(|name| self.manifest.has_crate(name));
        if !is_crate && let Some((mut tree, module)) = self.find(self.manifest, false, searched) {
            let Some(path) = explicit.as_deref().filter(|path| path[0] == "crate") else {
                let library = self.library_for_program(&mut tree, module, searched);
                tree.compiled = library.as_ref().map(|_| true);
                return Ok(found(tree, module, library.as_deref()));
            };
            if tree.undeclared(&path[1..]).is_none() {
                return Ok(found(tree, module, None));
            }
            // Another crate of the package may declare the file under the given path.
            let roots = self.manifest.crate_roots(self.file, true);
            let mut others = roots.iter().filter_map(|root| self.open(root, self.manifest, false));
            if others.all(|mut other| other.undeclared(&path[1..]).is_some()) {
                return Err(Error::option(format!(
                    "there is no module `{}`: write `.module({:?})`, or remove the call",
                    path.join("::"),
                    tree.rust_path(module),
                )));
            }
        }
        if let Some(home) = self.home()
            && let Some(name) = named_crate.map(str::to_owned).or(self.manifest.name_of(&home))
            && let is_other = !same_file(&home.dir, &self.manifest.dir)
            && let Some((mut tree, module)) = self.find(&home, is_other, &mut Vec::new())
        {
            home.files.iter().for_each(|file| tree.sources.watch(file));
            return Ok(found(tree, module, Some(&name)));
        }
        let foreign = is_crate || (named_crate.is_some() && self.manifest.files.is_empty());
        let path = explicit.map_or_else(|| self.conventional_path(), Ok)?;
        let undeclared = self.undeclared(&path, searched);
        let (modules, module) = self.load(path)?;
        Ok(Located { modules, module, foreign, undeclared })
    }

    /// Returns the name of the library if it declares the service but only a program of the package
    /// includes the generated code.
    fn library_for_program(
        &self,
        tree: &mut Modules,
        module: ModuleId,
        searched: &mut Vec<Modules>,
    ) -> Option<String> {
        let library = self.manifest.library_at(tree.sources.paths().next()?)?;
        let (names, output) = &self.output;
        if tree.includes(names, output) {
            return None;
        }
        for root in self.manifest.crate_roots(self.file, false).iter().skip(1) {
            let program = searched.push_mut(self.open(root, self.manifest, false)?);
            if program.includes(names, output) {
                return program.undeclared(&tree.path(module)[1..]).map(|_| library);
            }
        }
        None
    }

    /// Reads the manifest of the package whose directory contains the file.
    fn home(&self) -> Option<Manifest> {
        let file = self.file.canonicalize().ok()?;
        file.ancestors().skip(1).find(|dir| dir.join("Cargo.toml").is_file()).map(Manifest::read)
    }

    /// Searches the crates of a package: first along the file's path, then everywhere.
    fn find(
        &self,
        package: &Manifest,
        foreign: bool,
        searched: &mut Vec<Modules>,
    ) -> Option<(Modules, ModuleId)> {
        // A build script that names the module has no need for a slow search.
        let thorough = self.module.is_none();
        for root in package.crate_roots(self.file, thorough) {
            let Some(mut tree) = self.open(&root, package, foreign) else { continue };
            match tree.find_file(self.file, false) {
                Some(module) => return Some((tree, module)),
                None => searched.push(tree),
            }
        }
        let mut trees = searched.iter_mut().enumerate().filter(|_| thorough);
        let (at, module) =
            trees.find_map(|(at, tree)| Some((at, tree.find_file(self.file, true)?)))?;
        Some((searched.remove(at), module))
    }

    fn open(&self, root: &Path, package: &Manifest, foreign: bool) -> Option<Modules> {
        let mut tree = self.empty_tree(root.parent()?, package, foreign);
        tree.load_root(root).map(|_| tree)
    }

    fn empty_tree(&self, crate_dir: &Path, package: &Manifest, foreign: bool) -> Modules {
        let mut tree = Modules::new(Sources::new(&self.manifest.dir), crate_dir);
        let constant = package.constant_cfgs().into_iter().map(|option| (option, true));
        let options = constant.chain(self.cfg.options.clone()).collect();
        let features = if foreign { Features::Unknown } else { Features::Reported };
        tree.crates = package.crates(tree.cfg.insert(Cfg { options, features, for_tables: false }));
        tree.runtime = package.runtime_alias();
        tree.library =
            package.library_at(&package.library()).filter(|_| package.library().is_file());
        tree.output = (self.output.0.map(str::to_owned), self.output.1.clone());
        tree.extern_types.clone_from(&self.extern_types);
        tree
    }

    /// Reads the file as the module `path`, without a `mod` item that confirms it.
    fn load(&self, mut path: Vec<String>) -> Result<(Modules, Option<ModuleId>), Error> {
        let crate_dir = files::crate_dir(self.root, self.file, path.len() - 1);
        let mut tree = self.empty_tree(&crate_dir, self.manifest, false);
        let first = std::mem::replace(&mut path[0], "crate".to_owned());
        tree.crate_name = Some(escape(&first)).filter(|name| name != "crate");
        match tree.load(self.file, path, None) {
            Ok((module, _)) => Ok((tree, Some(module))),
            Err(Unreadable::Io(source)) => {
                Err(Error::Read { path: PathBuf::from(self.file), source })
            }
            Err(Unreadable::Encoding(span)) => {
                tree.diagnostics.push(encoding(span));
                tree.broken = true;
                Ok((tree, None))
            }
        }
    }

    fn conventional_path(&self) -> Result<Vec<String>, Error> {
        match &files::module_parts(self.root, self.file)[..] {
            [root] if root == "lib" || root == "main" => module_path("crate"),
            parts => module_path(&identifiers(&format!("crate::{}", parts.join("::")))),
        }
    }

    /// Returns an error message if it is certain that no crate declares the module `path`.
    fn undeclared(&self, path: &[String], crates: &mut [Modules]) -> Option<String> {
        let (_, path) = path.split_first().filter(|(first, _)| *first == "crate")?;
        let gaps: Option<Vec<_>> = crates.iter_mut().map(|tree| tree.undeclared(path)).collect();
        let (name, parent) = gaps?.into_iter().next()?;
        // With an explicit module, the tests and examples were not searched.
        let roots = self.manifest.crate_roots(self.file, true);
        let file =
            crates.first().filter(|_| roots.len() == crates.len())?.sources.relative(self.file);
        let src = self.manifest.dir.join("src");
        let is_usual = self.file.starts_with(src) && files::below_src(self.root, self.file) == path;
        let attribute = if is_usual { "" } else { ", with a `#[path = \"…\"]` to the file" };
        Some(format!(
            "{file} is not a module of this crate: add `pub mod {};` to {parent}{attribute}",
            escape(name)
        ))
    }
}

fn found(mut modules: Modules, module: ModuleId, crate_name: Option<&str>) -> Located {
    let foreign = crate_name.is_some();
    modules.crate_name = crate_name.map(escape);
    modules.enter(module);
    Located { modules, module: Some(module), foreign, undeclared: None }
}

/// Splits a module path into its segments, without `r#`. The result is never empty.
fn module_path(text: &str) -> Result<Vec<String>, Error> {
    let plain = text.trim().trim_start_matches("::").replace("r#", "");
    let valid = identifiers(&plain);
    if valid == plain {
        return Ok(plain.split("::").map(str::to_owned).collect());
    }
    Err(Error::option(format!("`{text}` is not a module path: write `.module({valid:?})`")))
}

/// Returns the valid module path that is closest to a text.
fn identifiers(text: &str) -> String {
    let text = text.strip_suffix(".rs").unwrap_or(text).replacen("src/", "crate/", 1);
    let segments = text.split([':', '/']).filter(|segment| !segment.is_empty()).map(|segment| {
        let name = segment.replace(
            |character: char| character.is_ascii() && !character.is_ascii_alphanumeric(),
            "_",
        );
        if name.starts_with(|character: char| character.is_ascii_digit()) {
            format!("_{name}")
        } else {
            name
        }
    });
    segments.reduce(|path, name| path + "::" + &name).unwrap_or_else(|| "crate".to_owned())
}
