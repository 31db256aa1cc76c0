//! Inserts the types and methods of a table into a service.

mod api_tests;

use std::path::PathBuf;

use doudou_build::model::{Method, Segment, Service, Verb};
use doudou_build::syntax::{ident_text, segments_of};
use doudou_ddl::parse::bindings::TableBinding;
use doudou_link::tooling::attributes::ends_with;
use doudou_link::tooling::paths;
use quote::ToTokens;
use regex::{Captures, Regex};
use syn::spanned::Spanned;
use syn::{Attribute, Item, ItemImpl, ItemStruct, ItemTrait, TraitItem};

use super::layout;
use crate::generate::methods::implementations;
use crate::generate::tree::{Crates, Definition, Scope};
use crate::new::database::attributes::Insertions;
use crate::new::database::code::{for_table, outdated_variant, requests, shared_types};
use crate::new::database::handlers::{Handlers, Imports, Layout};
use crate::new::database::resource::{Field, Resource, Role};
use crate::outcome::{Result, failure};
use crate::output;
use crate::project::Journal;
use crate::project::Package;
use crate::template::{fill, template};

/// Matches a path that starts at the root of its crate.
const CRATE_PATH: &str = r"\bcrate(::\w+)+";

/// Returns the name of a type or a trait.
pub(super) fn ident(item: &Item) -> Option<String> {
    let ident = match item {
        Item::Struct(item) => &item.ident,
        Item::Enum(item) => &item.ident,
        Item::Type(item) => &item.ident,
        Item::Trait(item) => &item.ident,
        _ => return None,
    };
    Some(ident.to_string())
}

/// Whether an attribute says who may call a method.
fn is_guard(attribute: &Attribute) -> bool {
    ends_with(attribute.path(), &["security", "callers"])
}

fn pattern(text: &str) -> Regex {
    Regex::new(text).expect("the pattern is valid")
}

/// Returns code without its comments and spaces.
fn compact(code: &impl ToTokens) -> String {
    code.to_token_stream().to_string().replace(' ', "")
}

/// Returns the struct for which `block` implements a trait, if the package declares it.
fn state_of(crates: &mut Crates, scope: Scope, block: &ItemImpl) -> Option<ItemStruct> {
    let syn::Type::Path(ty) = &*block.self_ty else { return None };
    let Definition::Item(module, index) = crates.resolve(scope, &segments_of(&ty.path)) else {
        return None;
    };
    let Item::Struct(state) = &*crates.item(module, index) else { return None };
    Some(state.clone())
}

/// Returns the names of the fields of the type `Db`. If one is called `db`, the others are omitted.
fn database_fields(state: &ItemStruct) -> Vec<String> {
    let mut names = Vec::new();
    for field in &state.fields {
        if let syn::Type::Path(ty) = &field.ty
            && ends_with(&ty.path, &["Db"])
            && let Some(name) = &field.ident
        {
            names.push(name.to_string());
        }
    }
    if names.iter().any(|name| name == "db") {
        names.retain(|name| name == "db");
    }
    names
}

/// Whether a method's route is `verb` and `/name`, followed by this number of parameters.
fn has_route(method: &Method, verb: Verb, name: &str, parameters: usize) -> bool {
    let [Segment::Literal(first), rest @ ..] = &method.path.segments[..] else { return false };
    method.verb == verb
        && first == name
        && rest.len() == parameters
        && rest.iter().all(|segment| matches!(segment, Segment::Param(_) | Segment::Rest(_)))
}

/// An implementation of the trait, with one database of its state. [`Site`] describes the fields.
struct Candidate {
    scope: Scope,
    block: ItemImpl,
    db: String,
    is_plain: bool,
}

/// The generated method that reads a page of rows.
struct Paging {
    method: String,
    /// The path of its page type, in the crate of the trait.
    page: String,
    /// The path of its error type, in the crate of the trait.
    error: String,
}

/// A service's trait and its implementation, as the files have them now.
pub(super) struct Site<'a> {
    service: &'a Service,
    crates: Crates,
    /// The module of the trait.
    home: Scope,
    declaration: ItemTrait,
    /// The module of the implementation.
    scope: Scope,
    block: ItemImpl,
    /// The field of the state that holds the database.
    db: String,
    /// Whether the state is `App { db }`, which a test can create.
    is_plain: bool,
    layout: Layout,
}

impl<'a> Site<'a> {
    pub(super) fn read(package: &Package, service: &'a Service) -> Result<Self> {
        let mut crates = Crates::read(package)?;
        let (home, declaration) = crates.find_trait(service)?;
        let mut candidates = Vec::new();
        for (scope, block) in implementations(&mut crates, home, service) {
            let is_in_supported_crate = scope.tree == home.tree || crates.is_in_declarations(home);
            if !is_in_supported_crate || !block.generics.params.is_empty() {
                continue;
            }
            let Some(state) = state_of(&mut crates, scope, &block) else { continue };
            let is_plain = state.fields.len() == 1 && compact(&state.fields).contains("pubdb:");
            for db in database_fields(&state) {
                candidates.push(Candidate { scope, block: block.clone(), db, is_plain });
            }
        }

        let Ok([Candidate { scope, block, db, is_plain }]) = <[_; 1]>::try_from(candidates) else {
            return Err(failure!("can't tell which database the methods of `{}` use", service.name)
                .help("implement the trait in its own crate, for one struct with a field `db: Db` and no generics"));
        };
        let layout = layout::of(&crates, scope, &block);
        Ok(Self { service, crates, home, declaration, scope, block, db, is_plain, layout })
    }

    /// Returns the path of the trait's module.
    fn module(&self) -> &'a str {
        self.service.rust.rsplit_once("::").map_or("crate", |(module, _)| module)
    }

    /// Returns the file for a child of the trait's module.
    fn child(&self, name: &str) -> PathBuf {
        self.crates.child_file(self.home, name)
    }

    pub(super) fn is_protected(&self) -> bool {
        self.declaration.attrs.iter().any(is_guard) || !self.access().is_empty()
    }

    /// Returns the attributes with which the new methods state their access, each on a new line.
    ///
    /// If only methods have guards, a method without one would be public. The new ones then get
    /// the guards of the first method that refuses anonymous callers.
    fn access(&self) -> String {
        if self.declaration.attrs.iter().any(is_guard) {
            return String::new();
        }
        let mut guarded: Vec<_> = self.service.methods.iter().collect();
        guarded.retain(|method| !method.security.is_empty() || !method.callers.is_empty());
        let Some(model) = guarded.into_iter().min_by_key(|method| method.anonymous) else {
            return String::new();
        };

        let mut lines = String::new();
        for item in &self.declaration.items {
            if let TraitItem::Fn(function) = item
                && ident_text(&function.sig.ident) == model.name
            {
                for guard in function.attrs.iter().filter(|attribute| is_guard(attribute)) {
                    let written = self.crates.text(self.home).get(guard.span().byte_range());
                    lines.extend(["\n    ", written.unwrap_or_default()]);
                }
            }
        }
        lines
    }

    /// Returns the attribute that keeps the new methods from production, on a new line. They need none
    /// if the trait restricts them to roles or callers, or keeps them from production itself.
    fn undecided(&self) -> &'static str {
        let has = |names: &[&str]| {
            self.declaration.attrs.iter().any(|attribute| ends_with(attribute.path(), names))
        };
        let is_inherited = has(&["undecided_access"]) && !has(&["security"]);
        if is_inherited || has(&["roles", "callers"]) { "" } else { "\n    #[undecided_access]" }
    }

    /// Describes the methods that a table lacks. Returns `None` if an earlier run has added them.
    pub(super) fn resource(&self, binding: &TableBinding) -> Result<Option<Resource>> {
        let TableBinding { table, module, layout, .. } = binding;
        if self.has_requests_for(module) {
            return Ok(None);
        }
        if table.is_view {
            return Err(failure!("it is a view"));
        }
        if table.tenant().is_some() {
            return Err(failure!(
                "it has tenants, and only your code knows the tenant of a caller: generate the \
                 methods before you add `#[dd(tenant)]`, as in docs/guides/crud.md#tables-with-tenants"
            ));
        }

        let fields = binding.fields.iter().zip(&table.columns).map(|(written, column)| {
            let mut field = Field::new(written.ident.clone(), &written.ty, column, table);
            field.access.clone_from(&written.access);
            field.role = if written.deleted { Role::Deleted } else { Role::Ordinary };
            field.is_set_on_delete = written.is_set_on_delete();
            field
        });
        let is_taken = |name: &str| {
            let needs_file = self.layout == Layout::FilePerTable;
            self.child(name).exists()
                || self.is_in_scope(name)
                || (needs_file && layout::is_taken(&self.crates, self.scope, name))
        };
        let name = module.trim_end_matches('_');
        let mut resource =
            Resource::new(table, name.to_owned(), layout.path.clone(), fields.collect(), is_taken)?;
        self.omit_existing_methods(&mut resource);
        let lacks_methods = resource.parts.iter().any(|part| resource.has(part));
        if lacks_methods { Ok(Some(resource)) } else { Ok(None) }
    }

    /// Whether a file in the folder of the requests imports the ORM's `module` as `table`, as the
    /// generated requests do.
    fn has_requests_for(&self, module: &str) -> bool {
        let import = pattern(&format!("::(r#)?{}astable;$", regex::escape(module)));
        let folder = self.child("mod").with_file_name("");
        self.crates.items().iter().any(|(scope, item)| {
            matches!(&**item, Item::Use(item) if import.is_match(&compact(item)))
                && self.crates.file(*scope).parent() == Some(&*folder)
        })
    }

    /// Removes the operations of a resource whose name or route a method has already.
    fn omit_existing_methods(&self, resource: &mut Resource) {
        let name = &resource.name;
        let key_length = resource.key.len();
        for (part, verb, parameters) in [
            ("list", Verb::Get, 0),
            ("get", Verb::Get, key_length),
            ("add", Verb::Post, 0),
            ("delete", Verb::Delete, key_length),
            ("update", Verb::Put, key_length),
        ] {
            let existing = self.service.methods.iter().find(|method| {
                method.name == format!("{part}_{name}") || has_route(method, verb, name, parameters)
            });
            if let Some(existing) = existing {
                output::line(format_args!("Kept your method `{}`", existing.name));
                resource.parts.retain(|other| *other != part);
            }
        }
    }

    fn is_in_scope(&self, name: &str) -> bool {
        self.crates.is_in_scope(self.home, name)
    }

    /// Finds the generated method that reads a page, by its signature.
    fn paging(&mut self) -> Option<Paging> {
        let signature = pattern(
            r"asyncfn(\w+)<T:[\w:]*Keyed>\(&self,query:[\w:]*Query<T>,token:Option<String>,size:Option<u32>,?\)->[\w:]*Result<([\w:]+)<T>,([\w:]+)>",
        );
        let items = self.crates.items().into_iter().filter(|(scope, _)| *scope == self.scope);
        let code: String = items
            .filter_map(|(_, item)| match &*item {
                Item::Impl(block) if block.self_ty == self.block.self_ty => Some(compact(block)),
                _ => None,
            })
            .collect();
        let (_, [name, page, error]) = signature.captures(&code)?.extract();
        let [page, error] = [page, error].map(|path| {
            let definition = self.crates.resolve(self.scope, &paths::split(path));
            self.crates.full_path(&definition, self.home)
        });
        Some(Paging { method: name.to_owned(), page: page?, error: error? })
    }

    /// Completes code for a module, with the shortest paths that are valid there. Its paths are those
    /// of the trait's crate.
    fn localise(&mut self, code: &str, scope: Scope) -> String {
        let is_usual = matches!(
            self.crates.resolve(scope, &["Result".to_owned()]),
            Definition::Extern(path) if path == ["Result"] || path == ["doudou_rt", "Result"]
        );
        let result = if is_usual { "Result" } else { "std::result::Result" };
        let code = fill(code, &[("Result", result), ("db", &self.db)]);
        let shorten = |captures: &Captures<'_>| self.shortest_path(scope, &captures[0]);
        pattern(CRATE_PATH).replace_all(&code, shorten).into_owned()
    }

    /// Returns the shortest ending of a path of the trait's crate that means the same in `scope`.
    fn shortest_path(&mut self, scope: Scope, path: &str) -> String {
        let segments = paths::split(&self.path_in(scope, path));
        let meant = self.crates.resolve(scope, &segments);
        let start = (0..segments.len())
            .rfind(|&start| self.crates.resolve(scope, &segments[start..]) == meant);
        segments[start.unwrap_or(0)..].join("::")
    }

    /// Rewrites a path of the trait's crate for a module that may be in another crate.
    fn path_in(&self, scope: Scope, path: &str) -> String {
        self.crates.path_from(path, self.home, scope).unwrap_or_else(|| path.to_owned())
    }

    /// Adds the module of a table's requests. Also adds the page and the error that all tables
    /// share, unless they exist.
    pub(super) fn add_types(
        mut self,
        resource: &Resource,
        domain: &str,
        journal: &mut Journal<'_>,
    ) -> Result<()> {
        let items = self.crates.items();
        let type_names: Vec<String> = items.iter().filter_map(|(_, item)| ident(item)).collect();
        let mut edits = Vec::new();
        if ["list", "add", "update"].iter().any(|part| resource.has(part)) {
            let dao = self.dao_path(domain)?;
            let may_cross_crates =
                self.layout == Layout::FilePerTable || self.crates.is_in_declarations(self.home);
            let visibility = if may_cross_crates { "pub" } else { "pub(crate)" };
            journal.write(&self.child(&resource.module), &requests(resource, &dao, visibility))?;
            let line = format!("pub mod {};", resource.module);
            edits.push((self.crates.file(self.home), vec![self.declare_module(self.home, &line)]));
        }
        if self.paging().is_none() {
            edits.extend(self.paging_edits(resource, &type_names));
        }
        journal.insert(edits)
    }

    /// Gives the error that all tables share the variant for an outdated version, unless it has it.
    pub(super) fn add_outdated_variant(mut self, journal: &mut Journal<'_>) -> Result<()> {
        let unknown = || failure!("can't find the error enum of the generated methods");
        let paging = self.paging().ok_or_else(unknown)?;
        let definition = self.crates.resolve(self.home, &paths::split(&paging.error));
        let Definition::Item(scope, index) = definition else { return Err(unknown()) };
        let Item::Enum(item) = &*self.crates.item(scope, index) else { return Err(unknown()) };
        if item.variants.iter().any(|variant| variant.ident == "Outdated") {
            return Ok(());
        }
        let last = item.variants.last().ok_or_else(unknown)?;
        let insertion = (last.span().byte_range().start, outdated_variant(Some(self.service)));
        journal.insert(vec![(self.crates.file(scope), vec![insertion])])
    }

    /// Returns the path of the module that `include_tables!` declares for a domain.
    fn dao_path(&self, domain: &str) -> Result<String> {
        let call = pattern(&format!(r#"include_tables!.*mod(\w+),"{}""#, regex::escape(domain)));
        let root = self.crates.root(self.home.tree);
        for (scope, item) in self.crates.items() {
            if Some(scope) != root {
                continue;
            }
            let code = compact(&*item);
            if let Some(captures) = call.captures(&code) {
                return Ok(format!("crate::{}", &captures[1]));
            }
        }
        Err(failure!("the crate's root has no `include_tables!`").help("move that line there"))
    }

    /// Returns the edits that add the page and the error after the trait, and the method that reads
    /// a page after the implementation. `type_names` has the package's types and traits.
    fn paging_edits(
        &mut self,
        resource: &Resource,
        type_names: &[String],
    ) -> Vec<(PathBuf, Insertions)> {
        let page = self.free_type_name("Page", type_names);
        let error = self.free_type_name("ApiError", type_names);
        let case = match &resource.case {
            Some(case) => format!("\n#[serde(rename_all = {case:?})]"),
            None => String::new(),
        };
        let values = [("Page", &*page), ("Error", &error), ("case", &case), ("outdated", "")];
        let types = shared_types(&values, Some(self.service));

        let page_path = format!("{}::{page}", self.module());
        let error_path = format!("{}::{error}", self.module());
        let values = [("page", "page_of_rows"), ("Page", &page_path), ("Error", &error_path)];
        let method = self.localise(&fill(template!("tables/page.rs.in"), &values), self.scope);
        // This path is filled in last, because it isn't one of the trait's crate.
        let mut method = fill(&method, &[("App", &compact(&self.block.self_ty))]);
        if !resource.has("list") {
            method.insert_str(0, "#[allow(dead_code)] // Until a table gets a list.\n");
        }

        let after_trait =
            (self.declaration.span().byte_range().end, format!("\n{}", types.trim_end()));
        let after_block =
            (self.block.span().byte_range().end, format!("\n\n{}", method.trim_end()));
        vec![
            (self.crates.file(self.home), vec![after_trait]),
            (self.crates.file(self.scope), vec![after_block]),
        ]
    }

    /// Puts `Crud` before a name until the trait's module doesn't use it, and no type's name begins
    /// with it. Equal names would change the schema names of the existing types.
    fn free_type_name(&self, name: &str, existing: &[String]) -> String {
        let mut name = name.to_owned();
        while self.is_in_scope(&name) || existing.iter().any(|other| other.starts_with(&name)) {
            name.insert_str(0, "Crud");
        }
        name
    }

    /// Returns the offset and the text that add a `mod` item to those of a module.
    fn declare_module(&self, scope: Scope, line: &str) -> (usize, String) {
        let items = self.crates.trees[scope.tree].items(scope.module);
        let module = items
            .iter()
            .find(|item| matches!(&***item, Item::Mod(module) if module.content.is_none()));
        let start = module.or(items.first()).map_or(0, |item| item.span().byte_range().start);
        let gap = if module.is_some() { "" } else { "\n" };
        (start, format!("{line}\n{gap}"))
    }

    /// Adds the methods to the trait, and their handlers in the layout of the project.
    pub(super) fn add_methods(
        mut self,
        resource: &Resource,
        journal: &mut Journal<'_>,
    ) -> Result<()> {
        let paging =
            self.paging().ok_or_else(|| failure!("can't find the types of a page and an error"))?;
        let access = self.access() + self.undecided();
        let values = [
            ("svc", self.module()),
            ("page", &paging.method),
            ("Page", &paging.page),
            ("Error", &paging.error),
            ("access", &access),
        ];
        let declarations = for_table(template!("tables/declarations.rs.in"), resource, &values);
        let end_of_trait = self.declaration.brace_token.span.close().byte_range().start;
        let in_trait = vec![(end_of_trait, self.localise(&declarations, self.home))];

        let code = for_table(template!("tables/methods.rs.in"), resource, &values);
        let handlers = Handlers(self.localise(&code, self.scope));
        let end_of_block = self.block.brace_token.span.close().byte_range().start;
        let module = &resource.module;
        let in_implementation = match self.layout {
            Layout::OneFile => vec![(end_of_block, handlers.methods())],
            Layout::FilePerTable => {
                let file = self.handlers_file(resource, &code, &paging);
                journal.write(&self.crates.child_file(self.scope, module), &file)?;
                vec![
                    self.declare_module(self.scope, &format!("mod {module};")),
                    (end_of_block, handlers.forwarders(module)),
                ]
            }
        };
        journal.insert(vec![
            (self.crates.file(self.home), in_trait),
            (self.crates.file(self.scope), in_implementation),
        ])
    }

    /// Returns the file with the handlers in `code`, for a child of the implementation's module.
    fn handlers_file(&mut self, resource: &Resource, code: &str, paging: &Paging) -> String {
        let code = fill(code, &[("Result", "Result"), ("db", &self.db)]);
        let rewrite = |captures: &Captures<'_>| self.path_in(self.scope, &captures[0]);
        let code = pattern(CRATE_PATH).replace_all(&code, rewrite).into_owned();
        let page = self.path_in(self.scope, &paging.page);
        let error = self.path_in(self.scope, &paging.error);
        let svc = self.path_in(self.scope, self.module());
        let written = compact(&self.block.self_ty);
        let state = if written.contains("::") {
            let definition = self.crates.resolve(self.scope, &paths::split(&written));
            self.crates.full_path(&definition, self.scope).unwrap_or(written)
        } else {
            format!("super::{written}")
        };
        Handlers(code)
            .file(&resource.name, &Imports { state: &state, svc: &svc, page: &page, error: &error })
    }
}
