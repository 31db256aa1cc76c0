//! Inserts imported operations into a service's trait and its implementation.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use doudou_build::tooling;
use doudou_link::tooling::attributes::ends_with;
use quote::ToTokens;
use syn::spanned::Spanned;
use syn::{Attribute, Ident, Item, ItemImpl, ItemTrait};

use crate::generate::methods::implementations;
use crate::generate::tree::{Crates, Scope};
use crate::import::envelope::{Envelope, EnvelopeKeys};
use crate::import::model::{Api, Method};
use crate::import::token_header;
use crate::import::write::{Additions, Writer};
use crate::outcome::{Result, failure};
use crate::project::{Declared, Journal, Package, table_modules};
use crate::{files, output};

/// The module of new operations without a usable tag, and of the new types of several tags.
pub(super) const UNTAGGED: &str = "more";

const INHERITS_SECURITY: &str = "has the trait's `#[security]`, although the document names no \
    credentials; if it is public, add `#[security(none)]`, and if it is for administrators, `#[roles]`";
const EXPOSED: &str = "the trait has `#[expose]`, so the next `doudou routes` sends callers to the \
    new `todo!` handlers";
const STRICT: &str = "the trait has no `#[lenient]`, so it refuses sloppy requests that the old \
    server may accept";

/// The service's trait and its implementation, as the files have them.
pub(super) struct Site<'a> {
    pub(super) declared: &'a Declared,
    pub(super) crates: Crates,
    /// The module of the trait.
    pub(super) home: Scope,
    declaration: ItemTrait,
    /// The module of the implementation.
    pub(super) scope: Scope,
    block: ItemImpl,
    /// The folder `src` of the package with the declarations.
    pub(super) sources: PathBuf,
    /// The modules that the ORM generates, which handlers import by their names.
    pub(super) table_modules: Vec<String>,
    pub(super) is_secured: bool,
}

impl<'a> Site<'a> {
    pub(super) fn read(package: &Package, declared: &'a Declared) -> Result<Self> {
        let service = &declared.model;
        let mut crates = Crates::read(package)?;
        let (home, declaration) = crates.find_trait(service)?;
        let mut blocks = implementations(&mut crates, home, service);
        blocks.retain(|(_, block)| block.self_ty.to_token_stream().to_string() == "App");
        let Some((scope, block)) = blocks.pop() else {
            return Err(failure!("{} has no `impl {} for App`", package.name, service.name)
                .help("the new handlers take that type; `type App = …;` can stand for yours"));
        };
        let folder = package.declarations().folder();
        Ok(Self {
            declared,
            crates,
            home,
            declaration,
            scope,
            block,
            sources: folder.join("src"),
            table_modules: table_modules(folder),
            is_secured: service.methods.iter().any(|method| !method.security.is_empty()),
        })
    }

    /// Whether the trait has a document's envelope. The user has corrected a guessed one, so any
    /// envelope stands for that.
    pub(super) fn has_envelope(&self, envelope: &Envelope) -> bool {
        if !envelope.is_stated {
            return self.has("envelope");
        }
        let EnvelopeKeys { code, message, data } = &envelope.keys;
        let keys = (code.as_str(), message.as_deref(), data.as_str());
        tooling::has_envelope(&self.declared.model, &envelope.success_code, keys)
    }

    /// Returns an attribute of the trait.
    fn attribute(&self, name: &str) -> Option<&Attribute> {
        self.declaration.attrs.iter().find(|attribute| ends_with(attribute.path(), &[name]))
    }

    fn has(&self, attribute: &str) -> bool {
        self.attribute(attribute).is_some()
    }

    /// Whether a method without a `#[security]` of its own needs credentials.
    fn is_secured_by_default(&self) -> bool {
        let Some(security) = self.attribute("security") else { return false };
        !security.parse_args::<Ident>().is_ok_and(|scheme| scheme == "none")
    }

    /// Leaves the format of errors and the envelope to the trait, and notes what else it passes on.
    pub(super) fn adapt(&mut self, api: &mut Api) {
        api.spelling = self.spelling();
        api.error_format = None;
        for variant in api.types.iter_mut().flat_map(|ty| &mut ty.variants) {
            variant.from_problem = false;
        }
        if self.has("envelope") && api.envelope.is_none() {
            for method in &mut api.methods {
                method.attributes.push("envelope(false)".to_owned());
            }
        }
        if self.is_secured_by_default() {
            for method in api.methods.iter().filter(|method| method.security.is_empty()) {
                api.notes.add(&method.origin, INHERITS_SECURITY);
            }
        }
        if self.has("expose") {
            api.notes.add("all operations", EXPOSED);
        }
        if !self.has("lenient") {
            api.notes.add("all operations", STRICT);
        }
    }

    /// Inserts the declarations, the handlers and the types. Returns the code of the handlers.
    /// `header` is that of `--token-header`.
    pub(super) fn insert(
        &self,
        api: &Api,
        header: Option<&str>,
        journal: &mut Journal<'_>,
    ) -> Result<String> {
        let modules = self.new_modules(api);
        let needs_security = api.methods.iter().any(|method| !method.security.is_empty());
        // Documents often lack the authentication. So if the trait has a `#[security]`, a method
        // for which the document names none inherits that, instead of becoming public.
        let states_none = !self.has("security") && self.is_secured;
        let states_security = |method: &Method| !method.security.is_empty() || states_none;
        let Additions { declarations, mut calls, imports, mut handlers, types } =
            Writer::new(api).additions(&modules, states_security);
        if let Some(path) = &api.spelling.principal
            && let Some(local) = self.crates.path_from(path, self.home, self.scope)
            && path.starts_with("crate::")
        {
            // The implementation may be in another crate than the trait.
            for code in handlers.iter_mut().map(|(_, code)| code).chain([&mut calls]) {
                *code = code.replace(path, &local);
            }
        }
        let types_module = match &handlers[..] {
            [(only, _)] => only.clone(),
            _ => self.free_name(UNTAGGED, &BTreeMap::new()),
        };

        // Each insertion is an offset in the file and a text.
        let mut in_trait = vec![
            (self.start_of(self.home), self.missing_imports(self.home, &imports)),
            (self.declaration.brace_token.span.close().byte_range().start, declarations),
        ];
        if needs_security && !self.is_secured {
            self.add_authenticator(header, journal)?;
            if !self.has("security") {
                // The methods that were public stay so.
                let start = self.declaration.vis.span().byte_range().start;
                in_trait.push((start, "#[security(none)]\n".to_owned()));
            }
        }

        let mut header_lines = String::new();
        for (name, text) in &handlers {
            header_lines.extend(["mod ", name, ";\n"]);
            journal.write(&self.handlers_file(name), text)?;
        }
        header_lines.extend(["\n", &self.missing_imports(self.scope, &imports)]);
        let in_implementation = vec![
            (self.start_of(self.scope), header_lines),
            (self.block.brace_token.span.close().byte_range().start, calls),
        ];
        journal.insert(vec![
            (self.crates.file(self.home), in_trait),
            (self.crates.file(self.scope), in_implementation),
        ])?;

        if let Some(types) = types {
            self.add_types(&types_module, &types, journal)?;
        }
        Ok(handlers.into_iter().map(|(_, text)| text).collect())
    }

    /// Adds a child of the module `types`, and that module too if the project has none.
    fn add_types(&self, module: &str, code: &str, journal: &mut Journal<'_>) -> Result<()> {
        let parent = self.types_parent();
        let lines = format!("mod {module};\npub use {module}::*;\n");
        if parent.exists() {
            declare(journal, &parent, &format!("{lines}\n"))?;
        } else {
            let text = format!("//! The types of the imported operations.\n\n{lines}");
            self.add_module("types", &text, journal)?;
        }
        self.share_module("types", journal)?;
        journal.write(&self.types_file(module), code)
    }

    /// Adds a module to the root of the trait's crate.
    fn add_module(&self, name: &str, code: &str, journal: &mut Journal<'_>) -> Result<()> {
        let root = self.crates.root(self.home.tree);
        let Some(root) = root.filter(|root| !self.crates.is_in_scope(*root, name)) else {
            return Err(failure!("the import needs `crate::{name}`, but that isn't src/{name}.rs")
                .help("move your module there, or rename it"));
        };
        journal.write(&self.sources.join(format!("{name}.rs")), code)?;
        declare(journal, &self.crates.file(root), &format!("pub mod {name};\n"))
    }

    /// Lets the handlers name a module of the trait's crate as `crate::name`, if they are in another.
    fn share_module(&self, name: &str, journal: &mut Journal<'_>) -> Result<()> {
        let Some(root) = self.crates.root(self.scope.tree) else { return Ok(()) };
        if root.tree == self.home.tree || self.crates.reexports(root.tree, name) {
            return Ok(());
        }
        let mut items = self.crates.trees[root.tree].items(root.module).iter();
        if items.any(|item| matches!(&**item, Item::Mod(module) if module.ident == name)) {
            return Err(failure!(
                "the new handlers need `crate::{name}` to be that of the trait's crate"
            )
            .help("move your module of that name into that crate, or rename it"));
        }
        match self.crates.path_from(&format!("crate::{name}"), self.home, root) {
            Some(path) if !self.crates.is_in_scope(root, name) => {
                declare(journal, &self.crates.file(root), &format!("pub use {path};\n\n"))
            }
            _ => Ok(()),
        }
    }

    /// Returns the file of the module `types`, which may not exist.
    pub(super) fn types_parent(&self) -> PathBuf {
        let in_folder = self.sources.join("types/mod.rs");
        if in_folder.exists() { in_folder } else { self.sources.join("types.rs") }
    }

    fn handlers_file(&self, module: &str) -> PathBuf {
        self.crates.child_file(self.scope, module)
    }

    pub(super) fn types_file(&self, module: &str) -> PathBuf {
        self.sources.join(format!("types/{module}.rs"))
    }

    /// Returns the offset of a module's first item.
    fn start_of(&self, scope: Scope) -> usize {
        let items = self.crates.trees[scope.tree].items(scope.module);
        items.first().map_or(0, |item| item.span().byte_range().start)
    }

    /// Returns a `use` for each of these paths that a module lacks.
    fn missing_imports(&self, scope: Scope, paths: &[&str]) -> String {
        let tree = &self.crates.trees[scope.tree];
        let mut imports = String::new();
        for &path in paths {
            let name = path.rsplit("::").next().unwrap_or(path);
            let is_imported = if name == "*" {
                self.crates.has_glob_of(scope, "types")
            } else {
                tree.names_in_scope(scope.module).any(|in_scope| in_scope == name)
            };
            if !is_imported {
                imports.extend(["use ", path, ";\n"]);
            }
        }
        imports
    }

    /// Whether the trait's crate has a module `auth`.
    pub(super) fn has_auth_module(&self) -> bool {
        let root = self.crates.root(self.home.tree);
        self.sources.join("auth.rs").exists()
            || root.is_some_and(|root| self.crates.is_in_scope(root, "auth"))
    }

    fn add_authenticator(&self, header: Option<&str>, journal: &mut Journal<'_>) -> Result<()> {
        let server = format!("the second argument of `{}Server::new`", self.declaration.ident);
        let steps = if self.has_auth_module() {
            format!("implement `Authenticate`, and pass it as {server}")
        } else {
            self.add_module("auth", &token_header::authenticator(header), journal)?;
            let path = files::relative(&self.sources.join("auth.rs"), journal.package.folder());
            format!("implement {path}, and pass `auth::Auth` as {server}")
        };
        // The trait names the principal, so the module is among the declarations. The handlers name
        // it too.
        self.share_module("auth", journal)?;
        output::note(format!("the new operations need credentials: {steps}"));
        Ok(())
    }
}

/// Inserts lines before the first item of a file.
fn declare(journal: &mut Journal<'_>, path: &Path, lines: &str) -> Result<()> {
    journal.edit(path, |file| {
        let first = file.parse_rust()?.items.first().map(|item| item.span().byte_range().start);
        file.insert(first.unwrap_or(file.text.len()), lines);
        Ok(())
    })
}
