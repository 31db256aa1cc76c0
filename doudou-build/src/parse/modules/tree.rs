//! The data of the module tree, and its accessors.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::{Path, PathBuf};
use std::rc::Rc;

use proc_macro2::Span as SynSpan;
use syn::Item;

use super::crates::Crates;
use super::generated::MacroCalls;
use super::reexports::Reexports;
use super::syntax::{Visibility, to_diagnostic};
use crate::diagnostics::{Diagnostic, Reporter};
use crate::model::Package;
use crate::model::identifiers::escape;
use crate::model::names::Suggestions;
use crate::parse::cfg::Cfg;
use crate::parse::finding::Finding;
use crate::source::{Sources, Span};

/// The index of a module.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct ModuleId(pub(super) usize);

/// An item: its module, and its index in that module.
pub type ItemId = (ModuleId, usize);

/// The target of a path.
#[derive(Debug)]
pub enum Resolved {
    /// An item whose source was read.
    Item(ItemId),
    /// A path that begins with the name of another crate, or a name of the prelude.
    Extern(Vec<String>),
}

/// The target of a path during name resolution. Unlike [`Resolved`], it can be a module.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Target {
    /// A module whose source was read.
    Module(ModuleId),
    /// An item whose source was read.
    Item(ItemId),
    /// A path that begins with the name of another crate, or a name of the prelude.
    Extern(Vec<String>),
}

impl Target {
    /// Converts the target of the type path `written`. Returns `None` if that path means a module.
    pub(super) fn resolved(self, written: &[String]) -> Option<Resolved> {
        match self {
            Self::Item(id) => Some(Resolved::Item(id)),
            Self::Extern(path) => {
                Some(Resolved::Extern(path.iter().map(|name| escape(name)).collect()))
            }
            // A primitive type wins over a module of the same name.
            Self::Module(_) if written.len() == 1 => Some(Resolved::Extern(written.to_vec())),
            Self::Module(_) => None,
        }
    }
}

/// The kind of item that a name is looked up as.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(super) enum Namespace {
    /// Types, traits and modules.
    Types,
    /// Constants, statics and functions.
    Values,
    /// The variants of enums. The target of a variant is its enum.
    Variants,
}

/// The declaration that brings a name into a module.
#[derive(Debug, Clone)]
pub(super) enum Binding {
    /// The item with this index.
    Item(Namespace, usize),
    /// The `mod` item with this index.
    Module(usize),
    /// The path of a `use`. A leading `::` is an empty first segment.
    Import(Vec<String>),
}

/// The directories in which the files of a module's children are found.
#[derive(Debug, Clone, Default)]
pub(super) struct Dirs {
    /// The directory that holds `child.rs` or `child/mod.rs`.
    pub(super) children: PathBuf,
    /// The directory that `#[path]` attributes are relative to.
    pub(super) base: PathBuf,
}

/// The file that the build script generates for the service.
#[derive(Clone, Default)]
pub(crate) struct GeneratedFile {
    /// The names by which a crate can include it.
    pub(crate) names: [String; 2],
    pub(crate) path: PathBuf,
}

/// One module, with its items and the names that are in scope in it.
#[derive(Default)]
pub(super) struct Module {
    /// The segments of the module's path without `r#`, such as `["crate", "svc", "vo"]`.
    pub(super) path: Vec<String>,
    /// The index of the module's source file. `None` for a plain directory and for a module of
    /// a crate that isn't read.
    pub(super) file: Option<usize>,
    /// The module whose `mod` item declares this one, if that item was seen.
    pub(super) parent: Option<ModuleId>,
    pub(super) dirs: Dirs,
    /// The inner attributes of the file.
    pub(super) attributes: Vec<syn::Attribute>,
    pub(super) items: Vec<Rc<Item>>,
    /// For each name, the items and imports that bring it into the module.
    pub(super) bindings: BTreeMap<String, Vec<(Binding, Visibility)>>,
    /// Glob imports that are not resolved yet.
    pub(super) pending_globs: Vec<(Vec<String>, Visibility)>,
    /// The modules whose names this one imports with a resolved glob.
    pub(super) globs: BTreeMap<ModuleId, Visibility>,
    /// The paths of all glob imports as they are written, also of unresolved ones.
    pub(super) glob_paths: BTreeSet<String>,
    /// Whether a macro is among the items.
    pub(super) has_macros: bool,
    /// The modules that re-export this one with a glob.
    pub(super) exported_by: Vec<ModuleId>,
    /// Types that implement serde's traits without the derives.
    pub(super) by_hand: BTreeSet<String>,
    /// Types that implement garde's `Validate` without the derive, each with its named context.
    pub(super) validated_by_hand: HashMap<String, Option<syn::Path>>,
    /// Names of the children and functions that a `cfg` disables.
    pub(super) disabled: BTreeSet<String>,
    /// The parse error of the file. Reported only if the module turns out to be needed.
    pub(super) error: Option<Diagnostic>,
    /// Warnings about unknown `cfg`s and macros by item name. Reported only if the name is looked up.
    pub(super) warnings: BTreeMap<String, Vec<Diagnostic>>,
}

impl Module {
    /// Returns the index of the first item among the bindings of a name that is a type and no trait.
    fn declared_type(&self, bindings: &[(Binding, Visibility)]) -> Option<usize> {
        for (binding, _) in bindings {
            if let Binding::Item(Namespace::Types, index) = *binding
                && !matches!(*self.items[index], Item::Trait(_))
            {
                return Some(index);
            }
        }
        None
    }
}

/// The modules that have been read so far.
#[derive(Default)]
pub struct Modules {
    /// The files that were read.
    pub sources: Sources,
    /// The errors and warnings found in the source files.
    pub diagnostics: Vec<Diagnostic>,
    /// Whether a required file is missing or can't be parsed, so that the tree is incomplete.
    pub broken: bool,
    /// Overrides the environment when `#[cfg]` is evaluated.
    pub(crate) cfg: Option<Cfg>,
    pub(crate) crates: Crates,
    /// Paths through direct dependencies, as Rust code, by the target that they were followed to.
    pub(super) routes: HashMap<Target, String>,
    /// The name of `doudou_rt` in this crate, if Cargo.toml renames it.
    pub(crate) runtime: Option<String>,
    /// Paths of extern types that the build script describes. Glob imports can supply them.
    pub(crate) extern_types: Vec<String>,
    /// The name by which generated code refers to this crate, if it isn't `crate`.
    pub(crate) crate_name: Option<String>,
    /// The name of the package's library in Rust code.
    pub(crate) library: Option<String>,
    /// The package that names the trait's package as its `declarations`.
    pub(crate) service_package: Option<Package>,
    pub(crate) output: GeneratedFile,
    /// Whether the generated code is compiled, once that is known.
    pub(crate) compiled: Option<bool>,
    /// Lints that the crate root forbids.
    pub(crate) forbidden: Vec<String>,
    /// Files of undeclared modules that were looked for and don't exist.
    pub(crate) missing: BTreeSet<PathBuf>,
    pub(super) modules: Vec<Module>,
    /// The directory of the crate root.
    pub(crate) crate_dir: PathBuf,
    /// The module of the service.
    pub(super) entry: Option<ModuleId>,
    pub(super) by_path: HashMap<Vec<String>, ModuleId>,
    /// For each name, the modules that declare it or import it by name.
    pub(super) by_name: HashMap<String, BTreeSet<ModuleId>>,
    /// For each name, the names that `use … as …` gives it.
    pub(super) aliases: HashMap<String, BTreeSet<String>>,
    /// Resolved imports. `None` also marks an import that is being resolved, which ends cycles.
    pub(super) imports: HashMap<(ModuleId, Vec<String>, Namespace), Option<Target>>,
    /// While globs are being resolved: modules whose globs must be resolved too.
    pub(super) glob_queue: Option<Vec<ModuleId>>,
    /// The modules with a glob import that isn't private and may be unresolved.
    pub(super) pending_exporters: BTreeSet<ModuleId>,
    pub(super) reexports: Reexports,
    pub(super) macro_calls: MacroCalls,
    /// The modules whose files wait to be parsed. `None` if files are parsed at once.
    pub(super) deferred: Option<Vec<ModuleId>>,
    /// Whether the crate includes a generated file, for the files that were searched for.
    pub(super) included: HashMap<PathBuf, bool>,
    /// Limits the searches for names that are similar to an unknown one.
    pub suggestions: Suggestions,
    /// Cached paths for generated code, by target and by depth of the viewing module.
    pub(super) paths: HashMap<(Target, usize), Option<String>>,
}

impl std::fmt::Debug for Modules {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(self.modules.iter().map(|module| &module.path)).finish()
    }
}

impl Modules {
    /// Creates an empty tree for the crate whose root file is in `crate_dir`.
    pub fn new(sources: Sources, crate_dir: &Path) -> Self {
        Self { sources, crate_dir: crate_dir.to_owned(), ..Self::default() }
    }

    /// Records a finding in a module's file.
    pub(crate) fn found(&mut self, module: ModuleId, finding: Finding, reporter: Reporter) {
        self.diagnostics.push(to_diagnostic(self.file(module), finding, reporter));
    }

    /// Reports an error that the comment `// doudou: keep` can lift.
    pub(crate) fn refuse_unless_kept(&mut self, module: ModuleId, finding: Finding) {
        let error = to_diagnostic(self.file(module), finding, Reporter::Build);
        self.diagnostics.push(error.unless_kept());
    }

    /// Lists the modules that have a file, parents before their children.
    pub fn ids(&self) -> impl Iterator<Item = ModuleId> + use<> {
        // The ids are collected, so that the caller may change the tree while it iterates.
        let mut ids = Vec::new();
        for (index, module) in self.modules.iter().enumerate() {
            if module.file.is_some() {
                ids.push(ModuleId(index));
            }
        }
        ids.into_iter()
    }

    /// Returns the index of a module's file in [`Self::sources`], or `usize::MAX` if it has none.
    pub fn file(&self, module: ModuleId) -> usize {
        self.modules[module.0].file.unwrap_or(usize::MAX)
    }

    /// Converts a span of a module's syntax tree to a source location.
    pub fn span(&self, module: ModuleId, span: SynSpan) -> Span {
        Span::new(self.file(module), span.byte_range())
    }

    /// Returns the items of a module in source order, without those that a `cfg` disables.
    pub fn items(&self, module: ModuleId) -> &[Rc<Item>] {
        &self.modules[module.0].items
    }

    /// Returns the item with the given id.
    pub fn item(&self, (module, index): ItemId) -> Rc<Item> {
        Rc::clone(&self.modules[module.0].items[index])
    }

    /// Returns the path at which an item is declared, such as `crate::svc::r#type::User`.
    pub(crate) fn path_to(&self, module: ModuleId, name: &str) -> String {
        format!("{}::{}", self.rust_path(module), escape(name))
    }

    /// Returns the path of a module as Rust code.
    pub(crate) fn rust_path(&self, module: ModuleId) -> String {
        let segments = self.path(module);
        let mut code = if self.dependency(module).is_some() {
            escape(&segments[0])
        } else {
            self.crate_name.as_deref().unwrap_or("crate").to_owned()
        };
        for name in segments.iter().skip(1) {
            code += "::";
            code += &escape(name);
        }
        code
    }

    /// Lists the types that a module declares, then the names that it imports.
    pub fn names_in_scope(&self, module: ModuleId) -> impl Iterator<Item = &str> {
        let scope = &self.modules[module.0];
        let declared = scope
            .bindings
            .iter()
            .filter(move |(_, bindings)| scope.declared_type(bindings).is_some());
        let imported = scope.bindings.iter().filter(|(_, bindings)| {
            bindings.iter().any(|(binding, _)| matches!(binding, Binding::Import(_)))
        });
        declared.chain(imported).map(|(name, _)| name.as_str())
    }

    /// Lists the structs, enums and aliases with this name in the modules that were read.
    pub(crate) fn declarations(&self, name: &str) -> impl Iterator<Item = ItemId> {
        let candidates = self.by_name.get(name).into_iter().flatten();
        candidates.filter_map(move |&id| {
            let module = &self.modules[id.0];
            let index = module.declared_type(module.bindings.get(name)?)?;
            Some((id, index))
        })
    }

    /// Whether a type implements serde's traits without the derives.
    pub(crate) fn is_by_hand(&self, module: ModuleId, name: &str) -> bool {
        self.modules[module.0].by_hand.contains(name)
    }

    /// Whether a type's own module implements `Validate` for it.
    pub(crate) fn is_validated_by_hand(&self, module: ModuleId, name: &str) -> bool {
        self.modules[module.0].validated_by_hand.contains_key(name)
    }

    /// Returns the context with which a type's own module implements `Validate`, unless it is `()`.
    pub(crate) fn context_by_hand(&self, module: ModuleId, name: &str) -> Option<syn::Path> {
        self.modules[module.0].validated_by_hand.get(name)?.clone()
    }

    /// Returns the segments of a module's path, such as `["crate", "svc", "vo"]`.
    pub(crate) fn path(&self, module: ModuleId) -> &[String] {
        &self.modules[module.0].path
    }

    /// Lists a module and the modules that declare it, innermost first.
    pub(super) fn ancestors(&self, module: ModuleId) -> impl Iterator<Item = ModuleId> {
        std::iter::successors(Some(module), |module| self.modules[module.0].parent)
    }

    /// Adds a module to the tree, under its path.
    pub(super) fn insert(&mut self, module: Module) -> ModuleId {
        let id = ModuleId(self.modules.len());
        self.by_path.insert(module.path.clone(), id);
        self.modules.push(module);
        id
    }

    /// Brings a name into a module. Earlier bindings of that name remain.
    pub(super) fn bind(&mut self, module: ModuleId, name: String, to: Binding, vis: Visibility) {
        self.index_name(module, &name);
        self.modules[module.0].bindings.entry(name).or_default().push((to, vis));
    }

    /// Records in `by_name` that a module declares or imports a name.
    pub(super) fn index_name(&mut self, module: ModuleId, name: &str) {
        // Unlike `entry`, this copies only a new name.
        if let Some(modules) = self.by_name.get_mut(name) {
            modules.insert(module);
        } else {
            self.by_name.insert(name.to_owned(), BTreeSet::from([module]));
        }
    }

    /// Records a `use path::*` in a module. It is resolved when a lookup first needs it.
    pub(super) fn declare_glob(&mut self, module: ModuleId, path: Vec<String>, vis: Visibility) {
        // A private glob has the depth of its module as its visibility.
        let is_reexport = vis < self.path(module).len();
        if is_reexport {
            self.pending_exporters.insert(module);
        }
        self.modules[module.0].glob_paths.insert(path.join("::"));
        self.modules[module.0].pending_globs.push((path, vis));
    }

    /// Whether a module has a `use …::*`.
    pub(crate) fn has_globs(&self, module: ModuleId) -> bool {
        !self.modules[module.0].glob_paths.is_empty()
    }

    /// Whether a module has `use path::*`.
    pub(crate) fn has_glob(&self, module: ModuleId, path: &str) -> bool {
        self.modules[module.0].glob_paths.contains(path)
    }

    /// Whether a macro may declare items in a module.
    pub(crate) fn has_macros(&self, module: ModuleId) -> bool {
        self.modules[module.0].has_macros
    }

    /// Lists the modules whose private names the module at `viewer` can see.
    pub(super) fn enclosing(&self, viewer: &[String]) -> impl Iterator<Item = ModuleId> {
        (1..=viewer.len()).filter_map(|length| self.by_path.get(&viewer[..length]).copied())
    }
}
