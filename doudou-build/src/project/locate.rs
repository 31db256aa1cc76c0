//! Finds the module of a source file by following `mod` items from the crate roots.

use std::path::{Path, PathBuf};

use super::manifest::{Manifest, Targets};
use super::{declarations, files};
use crate::error::Error;
use crate::model::identifiers::escape;
use crate::parse::cfg::{Cfg, Features};
use crate::parse::modules::{GeneratedFile, ModuleId, Modules, encoding};
use crate::source::{Sources, Unreadable, same_file};

/// The inputs of the search.
pub(crate) struct Locator<'a> {
    /// The package that includes the generated code.
    pub(crate) manifest: &'a Manifest,
    /// The directory that the build script's paths are relative to.
    pub(crate) root: &'a Path,
    /// The source file of the service.
    pub(crate) file: &'a Path,
    /// The value of `Builder::module`.
    pub(crate) module: Option<&'a str>,
    pub(crate) output: GeneratedFile,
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
    /// Finds the file's module, and reads it with its descendants.
    pub(crate) fn locate(&self) -> Result<Located, Error> {
        let mut searched = Vec::new();
        let mut located = self.search(&mut searched)?;

        // An edit to one of these files could change the result, so the build script watches them.
        for tree in &searched {
            for path in tree.sources.paths() {
                located.modules.sources.watch(path);
            }
        }
        for path in &self.manifest.files {
            located.modules.sources.watch(path);
        }

        // Both sides of a shared contract must find the same service for it.
        let other =
            self.containing_package().filter(|home| !same_file(&home.dir, &self.manifest.dir));
        declarations::adopt_service(other.as_ref().unwrap_or(self.manifest), &mut located.modules);
        Ok(located)
    }

    /// Searches the own package, then the package that contains the file, and finally derives the
    /// module from the file's path. `searched` receives the crates that lack the file.
    fn search(&self, searched: &mut Vec<Modules>) -> Result<Located, Error> {
        let explicit = self.module.map(module_path).transpose()?;
        // `.module("users::svc")` may start with the name of a crate.
        let first_segment = explicit.as_ref().map(|path| &*path[0]);
        let named_crate =
            first_segment.filter(|segment| !["crate", "self", "super"].contains(segment));
        let is_known_crate = named_crate.is_some_and(|name| self.manifest.has_crate(name));

        if !is_known_crate
            && let Some(located) = self.search_own_package(explicit.as_deref(), searched)?
        {
            return Ok(located);
        }
        if let Some(located) = self.search_containing_package(named_crate) {
            return Ok(located);
        }

        // Without a manifest, no crate is known, so any such name is taken for one.
        let foreign = is_known_crate || (named_crate.is_some() && self.manifest.files.is_empty());
        let path = match explicit {
            Some(path) => path,
            None => self.conventional_path()?,
        };
        let undeclared = self.undeclared(&path, searched);
        let (modules, module) = self.load(path)?;
        Ok(Located { modules, module, foreign, undeclared })
    }

    /// Searches the package of the build script. `explicit` is the path of `Builder::module`.
    ///
    /// Returns `None` if the file isn't found, or if `explicit` may be a module of another of the
    /// package's crates. It is an error if it certainly is none.
    fn search_own_package(
        &self,
        explicit: Option<&[String]>,
        searched: &mut Vec<Modules>,
    ) -> Result<Option<Located>, Error> {
        let Some((mut tree, module)) = self.find(self.manifest, &Features::Reported, searched)
        else {
            return Ok(None);
        };

        let Some(path) = explicit.filter(|path| path[0] == "crate") else {
            let library = self.library_for_program(&mut tree, module, searched);
            // The library's own tree can't show that the program compiles the generated code.
            if library.is_some() {
                tree.compiled = Some(true);
            }
            return Ok(Some(enter_module(tree, module, library.as_deref())));
        };
        let below_root = &path[1..];
        if tree.undeclared(below_root).is_none() {
            return Ok(Some(enter_module(tree, module, None)));
        }

        // Another crate of the package may declare the file under the given path.
        for root in self.manifest.crate_roots(self.file, Targets::All) {
            if let Some(mut other) = self.open(&root, self.manifest, &Features::Reported)
                && other.undeclared(below_root).is_none()
            {
                return Ok(None);
            }
        }
        Err(Error::option(format!(
            "there is no module `{}`: write `.module({:?})`, or remove the call",
            path.join("::"),
            tree.rust_path(module),
        )))
    }

    /// Searches the package whose directory contains the file. Generated code calls its crate
    /// `named_crate`, or else by the name that it has as a dependency; it must have one of them.
    fn search_containing_package(&self, named_crate: Option<&str>) -> Option<Located> {
        let package = self.containing_package()?;
        let crate_name = match named_crate {
            Some(name) => name.to_owned(),
            None => self.manifest.name_of(&package)?,
        };
        // Cargo tells a build script only the features of its own package.
        let is_own = same_file(&package.dir, &self.manifest.dir);
        let features = if is_own { Features::Reported } else { Features::Unknown };

        let (mut tree, module) = self.find(&package, &features, &mut Vec::new())?;
        for file in &package.files {
            tree.sources.watch(file);
        }
        Some(enter_module(tree, module, Some(&crate_name)))
    }

    /// Returns the name of the library if it declares the service but only a program of the package
    /// includes the generated code. `searched` receives the programs that were read.
    fn library_for_program(
        &self,
        tree: &mut Modules,
        module: ModuleId,
        searched: &mut Vec<Modules>,
    ) -> Option<String> {
        let crate_root = tree.sources.paths().next()?;
        let library = self.manifest.library_at(crate_root)?;
        if tree.includes_output() {
            return None;
        }

        // The first root is the library's.
        let roots = self.manifest.crate_roots(self.file, Targets::LibraryAndBinaries);
        for root in roots.iter().skip(1) {
            let program = searched.push_mut(self.open(root, self.manifest, &Features::Reported)?);
            if program.includes_output() {
                // A program that may have such a module itself keeps the paths with `crate`.
                let lacks_module = program.undeclared(&tree.path(module)[1..]).is_some();
                return if lacks_module { Some(library) } else { None };
            }
        }
        None
    }

    /// Reads the manifest of the package whose directory contains the file.
    fn containing_package(&self) -> Option<Manifest> {
        let file = self.file.canonicalize().ok()?;
        file.ancestors().skip(1).find(|dir| dir.join("Cargo.toml").is_file()).map(Manifest::read)
    }

    /// Searches the crates of a package: first along the file's path, then everywhere. Returns the
    /// crate that has the file, and the file's module. `searched` receives the other crates that
    /// were read.
    fn find(
        &self,
        package: &Manifest,
        features: &Features,
        searched: &mut Vec<Modules>,
    ) -> Option<(Modules, ModuleId)> {
        // A build script that names the module has no need for a slow search.
        let is_thorough = self.module.is_none();
        let targets = if is_thorough { Targets::All } else { Targets::LibraryAndBinaries };
        for root in package.crate_roots(self.file, targets) {
            let Some(mut tree) = self.open(&root, package, features) else { continue };
            match tree.find_file(self.file, false) {
                Some(module) => return Some((tree, module)),
                None => searched.push(tree),
            }
        }
        if !is_thorough {
            return None;
        }

        // This time, all modules are read.
        for (index, tree) in searched.iter_mut().enumerate() {
            if let Some(module) = tree.find_file(self.file, true) {
                return Some((searched.remove(index), module));
            }
        }
        None
    }

    /// Returns a tree with only the root file of a crate, or `None` if that can't be read.
    fn open(&self, root: &Path, package: &Manifest, features: &Features) -> Option<Modules> {
        let mut tree = self.empty_tree(root.parent()?, package, features);
        tree.load_root(root)?;
        Some(tree)
    }

    /// Returns a tree without modules for a crate of `package`, with that package's `cfg` options and
    /// dependencies.
    fn empty_tree(&self, crate_dir: &Path, package: &Manifest, features: &Features) -> Modules {
        let mut cfg = Cfg { features: features.clone(), ..Cfg::default() };
        cfg.options.extend(package.constant_cfgs().into_iter().map(|option| (option, true)));
        // The builder's options come last, so they win.
        cfg.options.extend(self.cfg.options.clone());

        let mut tree = Modules::new(Sources::new(&self.manifest.dir), crate_dir);
        tree.crates = package.crates(&cfg);
        tree.cfg = Some(cfg);
        tree.runtime = package.runtime_alias();
        let library_root = package.library();
        if library_root.is_file() {
            tree.library = package.library_at(&library_root);
        }
        tree.output = self.output.clone();
        tree.extern_types.clone_from(&self.extern_types);
        tree
    }

    /// Reads the file as the module `path`, without a `mod` item that confirms it. The module is
    /// `None` if the file isn't UTF-8.
    fn load(&self, mut path: Vec<String>) -> Result<(Modules, Option<ModuleId>), Error> {
        let crate_dir = files::crate_dir(self.root, self.file, path.len() - 1);
        let mut tree = self.empty_tree(&crate_dir, self.manifest, &Features::Reported);

        // In the tree, the root is always `crate`. Only generated code uses another name for it.
        let crate_name = escape(&path[0]);
        if crate_name != "crate" {
            tree.crate_name = Some(crate_name);
        }
        path[0] = "crate".to_owned();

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

    /// Derives the module from the file's path: `src/api/users.rs` is `crate::api::users`.
    fn conventional_path(&self) -> Result<Vec<String>, Error> {
        match &files::module_parts(self.root, self.file)[..] {
            [root] if root == "lib" || root == "main" => module_path("crate"),
            parts => module_path(&closest_module_path(&format!("crate::{}", parts.join("::")))),
        }
    }

    /// Returns an error message if it is certain that no crate declares the module `path`. `crates`
    /// are those that were searched for the file.
    fn undeclared(&self, path: &[String], crates: &mut [Modules]) -> Option<String> {
        let (first, below_root) = path.split_first()?;
        if first != "crate" {
            return None;
        }

        // Every crate must lack the module. The message is about the first one.
        let mut gaps = Vec::new();
        for tree in &mut *crates {
            gaps.push(tree.undeclared(below_root)?);
        }
        let (missing_name, parent_file) = gaps.into_iter().next()?;
        // With an explicit module, the tests and examples were not searched.
        if self.manifest.crate_roots(self.file, Targets::All).len() != crates.len() {
            return None;
        }

        let file = crates.first()?.sources.relative(self.file);
        let is_at_usual_path = self.file.starts_with(self.manifest.dir.join("src"))
            && files::below_src(self.root, self.file) == below_root;
        let attribute =
            if is_at_usual_path { "" } else { ", with a `#[path = \"…\"]` to the file" };
        Some(format!(
            "{file} is not a module of this crate: add `pub mod {};` to {parent_file}{attribute}",
            escape(missing_name)
        ))
    }
}

/// Reads the descendants of the module that was found, and returns it as the result of the search.
/// `crate_name` is the name of its crate, unless that crate also compiles the generated code.
fn enter_module(mut modules: Modules, module: ModuleId, crate_name: Option<&str>) -> Located {
    let foreign = crate_name.is_some();
    modules.crate_name = crate_name.map(escape);
    modules.enter(module);
    Located { modules, module: Some(module), foreign, undeclared: None }
}

/// Splits a module path into its segments, without `r#`. The result is never empty.
fn module_path(text: &str) -> Result<Vec<String>, Error> {
    let plain = text.trim().trim_start_matches("::").replace("r#", "");
    let valid = closest_module_path(&plain);
    if valid == plain {
        return Ok(plain.split("::").map(str::to_owned).collect());
    }
    Err(Error::option(format!("`{text}` is not a module path: write `.module({valid:?})`")))
}

/// Returns the valid module path that is closest to a text, which may be the path of a file:
/// `src/my-api.rs` becomes `crate::my_api`.
fn closest_module_path(text: &str) -> String {
    let path = text.strip_suffix(".rs").unwrap_or(text).replacen("src/", "crate/", 1);
    let segments: Vec<String> =
        path.split([':', '/']).filter(|segment| !segment.is_empty()).map(to_identifier).collect();
    if segments.is_empty() { "crate".to_owned() } else { segments.join("::") }
}

/// Replaces each ASCII character that is no letter or digit with `_`, and puts `_` before a leading
/// digit.
fn to_identifier(segment: &str) -> String {
    let is_invalid = |character: char| character.is_ascii() && !character.is_ascii_alphanumeric();
    let name = segment.replace(is_invalid, "_");
    if name.starts_with(|character: char| character.is_ascii_digit()) {
        format!("_{name}")
    } else {
        name
    }
}
