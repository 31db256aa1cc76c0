//! Inserts the types, methods and tests of a table into a service.

use std::path::PathBuf;

use doudou_build::model::{Method, Segment, Service, Verb};
use doudou_build::syntax::{ident_text, segments_of};
use doudou_ddl::parse::bindings::TableBinding;
use doudou_link::tooling::attributes::ends_with;
use doudou_link::tooling::paths;
use doudou_schema::declared::{Table, Type};
use quote::ToTokens;
use regex::{Captures, Regex};
use syn::spanned::Spanned;
use syn::{Attribute, Item, ItemImpl, ItemTrait, TraitItem};

use super::layout;
use crate::files::TextFile;
use crate::generate::methods::implementations;
use crate::generate::tree::{Crates, Definition, Scope};
use crate::new::database::code::{for_table, requests, shared_types};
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
        let mut found = Vec::new();
        for (scope, block) in implementations(&mut crates, home, service) {
            if let syn::Type::Path(ty) = &*block.self_ty
                && (scope.tree == home.tree || crates.is_in_declarations(home))
                && block.generics.params.is_empty()
                && let Definition::Item(module, index) =
                    crates.resolve(scope, &segments_of(&ty.path))
                && let Item::Struct(state) = &*crates.item(module, index)
            {
                let is_db = |field: &&syn::Field| matches!(&field.ty, syn::Type::Path(ty) if ends_with(&ty.path, &["Db"]));
                let mut fields: Vec<_> = state
                    .fields
                    .iter()
                    .filter(is_db)
                    .filter_map(|field| field.ident.as_ref())
                    .collect();
                let has_usual = fields.iter().any(|name| *name == "db");
                fields.retain(|name| !has_usual || *name == "db");
                let is_plain = state.fields.len() == 1 && compact(&state.fields).contains("pubdb:");
                found.extend(
                    fields.iter().map(|db| (scope, block.clone(), db.to_string(), is_plain)),
                );
            }
        }
        let Ok([(scope, block, db, is_plain)]) = <[_; 1]>::try_from(found) else {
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

    /// Describes the methods that a table lacks. Returns `None` if an earlier run has added them.
    pub(super) fn resource(&self, binding: &TableBinding) -> Result<Option<Resource>> {
        let TableBinding { table, module, layout, .. } = binding;
        let import = pattern(&format!("::(r#)?{}astable;$", regex::escape(module)));
        let folder = self.child("mod").with_file_name("");
        if self.crates.items().iter().any(|(scope, item)| {
            matches!(&**item, Item::Use(item) if import.is_match(&compact(item)))
                && self.crates.file(*scope).parent() == Some(&*folder)
        }) {
            return Ok(None);
        } else if table.is_view {
            return Err(failure!("it is a view"));
        } else if table.tenant().is_some() {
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
                || needs_file && layout::is_taken(&self.crates, self.scope, name)
        };
        let name = module.trim_end_matches('_');
        let mut resource =
            Resource::new(table, name.to_owned(), layout.path.clone(), fields.collect(), is_taken)?;
        let keys = resource.key.len();
        for (part, verb, keys) in [
            ("list", Verb::Get, 0),
            ("get", Verb::Get, keys),
            ("add", Verb::Post, 0),
            ("delete", Verb::Delete, keys),
            ("update", Verb::Put, keys),
        ] {
            let has_route = |method: &Method| match &method.path.segments[..] {
                [Segment::Literal(first), rest @ ..] if method.verb == verb && first == name => {
                    rest.len() == keys
                        && rest.iter().all(|segment| matches!(segment, Segment::Param(_)))
                }
                _ => false,
            };
            let mut methods = self.service.methods.iter();
            if let Some(own) =
                methods.find(|method| method.name == format!("{part}_{name}") || has_route(method))
            {
                output::line(format_args!("Kept your method `{}`", own.name));
                resource.parts.retain(|other| *other != part);
            }
        }
        Ok(Some(resource).filter(|resource| resource.parts.iter().any(|part| resource.has(part))))
    }

    fn is_in_scope(&self, name: &str) -> bool {
        self.crates.is_in_scope(self.home, name)
    }

    /// Finds the generated method that reads a page. Returns its name, and the paths of its page
    /// and its error in the crate of the trait.
    fn paging(&mut self) -> Option<[String; 3]> {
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
        Some([name.to_owned(), page?, error?])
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
        let shorten = |found: &Captures<'_>| {
            let path = paths::split(&self.path_in(scope, &found[0]));
            let meant = self.crates.resolve(scope, &path);
            let start =
                (0..path.len()).rfind(|at| self.crates.resolve(scope, &path[*at..]) == meant);
            path[start.unwrap_or(0)..].join("::")
        };
        pattern(CRATE_PATH).replace_all(&code, shorten).into_owned()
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
        let home = self.crates.file(self.home);
        let mut edits = Vec::new();
        if ["list", "add", "update"].iter().any(|part| resource.has(part)) {
            let call =
                pattern(&format!(r#"include_tables!.*mod(\w+),"{}""#, regex::escape(domain)));
            let root = self.crates.root(self.home.tree);
            let dao =
                items.iter().filter(|(scope, _)| Some(*scope) == root).find_map(|(_, item)| {
                    Some(format!("crate::{}", &call.captures(&compact(&**item))?[1]))
                });
            let dao = dao.ok_or_else(|| {
                failure!("the crate's root has no `include_tables!`").help("move that line there")
            })?;
            let may_cross_crates =
                self.layout == Layout::FilePerTable || self.crates.is_in_declarations(self.home);
            let visibility = if may_cross_crates { "pub" } else { "pub(crate)" };
            journal.write(&self.child(&resource.module), &requests(resource, &dao, visibility))?;
            let line = format!("pub mod {};", resource.module);
            edits.push((home.clone(), vec![self.declare_module(self.home, &line)]));
        }
        if self.paging().is_none() {
            // Equal names would change the schema names of the existing types.
            let free = |name: &str| {
                let mut name = name.to_owned();
                while self.is_in_scope(&name)
                    || items.iter().any(|scoped_item| {
                        ident(&scoped_item.1).is_some_and(|own| own.starts_with(&name))
                    })
                {
                    name.insert_str(0, "Crud");
                }
                name
            };
            let [page, error] = ["Page", "ApiError"].map(free);
            let case: String = resource
                .case
                .iter()
                .map(|case| format!("\n#[serde(rename_all = {case:?})]"))
                .collect();
            let values = [("Page", &*page), ("Error", &error), ("case", &case)];
            let types = shared_types(&values, Some(self.service));
            edits.push((
                home,
                vec![(self.declaration.span().byte_range().end, format!("\n{}", types.trim_end()))],
            ));
            let [page, error] = [page, error].map(|name| format!("{}::{name}", self.module()));
            let values = [("page", "page_of_rows"), ("Page", &page), ("Error", &error)];
            let paging = self.localise(&fill(template!("tables/page.rs.in"), &values), self.scope);
            // This path is filled in last, because it isn't one of the trait's crate.
            let mut paging = fill(&paging, &[("App", &compact(&self.block.self_ty))]);
            if !resource.has("list") {
                paging.insert_str(0, "#[allow(dead_code)] // Until a table gets a list.\n");
            }
            let end = self.block.span().byte_range().end;
            edits.push((
                self.crates.file(self.scope),
                vec![(end, format!("\n\n{}", paging.trim_end()))],
            ));
        }
        journal.insert(edits)
    }

    /// Returns the offset and the text that add a `mod` item to those of a module.
    fn declare_module(&self, scope: Scope, line: &str) -> (usize, String) {
        let own = self.crates.trees[scope.tree].items(scope.module);
        let module = own
            .iter()
            .find(|item| matches!(&***item, Item::Mod(module) if module.content.is_none()));
        let start = module.or(own.first()).map_or(0, |item| item.span().byte_range().start);
        let gap = if module.is_some() { "" } else { "\n" };
        (start, format!("{line}\n{gap}"))
    }

    /// Adds the methods to the trait, and their handlers in the layout of the project.
    pub(super) fn add_methods(
        mut self,
        resource: &Resource,
        journal: &mut Journal<'_>,
    ) -> Result<()> {
        let [method, page, error] =
            self.paging().ok_or_else(|| failure!("can't find the types of a page and an error"))?;
        let access = self.access();
        let values = [
            ("svc", self.module()),
            ("page", &method),
            ("Page", &page),
            ("Error", &error),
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
                let file = self.handlers_file(resource, &code, [&page, &error]);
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
    /// `shared` has the paths of the page and the error.
    fn handlers_file(&mut self, resource: &Resource, code: &str, shared: [&str; 2]) -> String {
        let code = fill(code, &[("Result", "Result"), ("db", &self.db)]);
        let rewrite = |found: &Captures<'_>| self.path_in(self.scope, &found[0]);
        let code = pattern(CRATE_PATH).replace_all(&code, rewrite).into_owned();
        let [page, error] = shared.map(|path| self.path_in(self.scope, path));
        let svc = self.path_in(self.scope, self.module());
        let written = compact(&self.block.self_ty);
        let state = if written.contains("::") {
            let definition = self.crates.resolve(self.scope, &paths::split(&written));
            self.crates.full_path(&definition, self.scope).unwrap_or(written)
        } else {
            format!("super::{written}")
        };
        Handlers(code)
            .file(&resource.name, &Imports { state: &state, svc: &svc, shared: [&page, &error] })
    }

    /// Appends tests to tests/api.rs. They write only if its `connect` uses `Db::test`.
    pub(super) fn add_test(
        &self,
        resource: &mut Resource,
        table: &Table,
        journal: &mut Journal<'_>,
    ) -> Result<()> {
        let path = journal.package.folder().join("tests/api.rs");
        let library =
            journal.package.targets_of("lib").next().map(|target| target.name.replace('-', "_"));
        let library = library.unwrap_or_default();
        let root = journal
            .package
            .targets_of("lib")
            .next()
            .map(|target| TextFile::read(&target.src_path))
            .transpose()?;
        let is_public = |code: &str| root.as_ref().is_some_and(|root| root.text.contains(code));
        let is_reexported = |module: &str| self.crates.reexports(self.scope.tree, module);
        let svc = self.module().trim_start_matches("crate::");
        let needs_auth = self.service.methods.iter().any(|method| !method.security.is_empty());
        // An imported project has this authenticator.
        let has_auth = (is_public("pub mod auth;") || is_reexported("auth"))
            && TextFile::read(&journal.package.declarations().folder().join("src/auth.rs"))
                .is_ok_and(|file| file.text.contains("pub struct Auth;"));
        if !path.exists()
            && (has_auth || !needs_auth)
            && resource.has("list")
            && self.is_plain
            && is_public("::App;")
            && (is_public("pub mod api,") || is_reexported("api"))
        {
            let auth = if needs_auth { format!(", {library}::auth::Auth") } else { String::new() };
            let values = [
                ("module", &*library),
                ("auth", &auth),
                ("Service", &self.service.name),
                ("tests", ""),
            ];
            journal.write(&path, &fill(template!("tables/tests.rs.in"), &values))?;
        }
        let client = format!("{}Client", self.service.name);
        let found = TextFile::read(&path).ok().and_then(|file| {
            file.parse_rust().ok()?.items.into_iter().find_map(|item| match item {
                Item::Fn(function)
                    if compact(&function.sig) == format!("asyncfnconnect()->{client}") =>
                {
                    Some((file.text.len(), function))
                }
                _ => None,
            })
        });
        let Some((end, connect)) = found else {
            output::warning(format!(
                "no test was added: tests/api.rs has no `async fn connect() -> {client}`"
            ));
            return Ok(());
        };
        // The test inserts the default value of each type.
        let takes_default = |field @ Field { column, ty, .. }: &Field| {
            let is_simple = matches!(
                column.ty,
                Type::Bool
                    | Type::Int { .. }
                    | Type::Double
                    | Type::Decimal
                    | Type::Text
                    | Type::Uuid
            );
            let refers = table.foreign_keys.iter().any(|key| key.columns.contains(&column.name));
            field.in_insert().may_be_omitted() && (column.nullable || !refers)
                || !refers && is_simple && !ty.starts_with("crate::")
        };
        if compact(&connect).contains("Db::test(")
            && !compact(&connect).contains("from_env")
            && (is_public(&self.module().replacen("crate::", "pub mod ", 1)) || is_reexported(svc))
            && table.checks.is_empty()
            && resource.insertable().all(takes_default)
        {
            resource.parts.push("writes");
        }
        let ignore = if self.is_protected() {
            "\n#[ignore = \"give the client credentials first\"]"
        } else {
            ""
        };
        let module = self.module().replacen("crate", &library, 1);
        let tests = for_table(
            template!("tables/test.rs.in"),
            resource,
            &[("svc", &module), ("ignore", ignore)],
        );
        journal.insert(vec![(path, vec![(end, tests)])])
    }
}
