//! Parses svc.rs into the model and collects all errors.
//!
//! `state` has the struct `Types`, and the modules above it add their methods. `types` reads the
//! uses of types and `definitions` the bodies of structs and enums. `rules` checks the validation
//! rules of requests, and `service` builds the methods. `attributes` has one parser per attribute.

pub mod attribute_table;
mod attributes;
pub(crate) mod cfg;
pub(crate) mod contract;
mod defaults;
mod definitions;
pub(crate) mod finding;
mod habits;
pub(crate) mod inspect;
pub(crate) mod job_syntax;
pub(crate) mod links;
pub(crate) mod modules;
mod rules;
mod service;
mod state;
pub mod table_attributes;
mod traits;
mod types;

use std::collections::BTreeMap;
use std::sync::OnceLock;

use syn::spanned::Spanned;

pub use attributes::{ATTRIBUTES, AttributeSpec, Target};

use crate::model::{Case, ExternType, Method, Package, Service, ident_text};
use modules::{ModuleId, Modules};
pub(crate) use service::unify_paths;
use state::Types;

/// The builder options that affect parsing.
#[derive(Debug, Clone, Default)]
pub(crate) struct Options {
    pub(crate) case: Case,
    pub(crate) route_style: RouteStyle,
    pub(crate) externs: BTreeMap<String, ExternType>,
    /// The names of the package's dependencies in Rust code.
    pub(crate) dependencies: Vec<String>,
    /// Whether the server is generated, which validates requests.
    pub(crate) server: bool,
    /// Whether the client is generated.
    pub(crate) client: bool,
    /// Whether the package of a server leaves the runtime's feature `garde` off.
    pub(crate) omits_garde: bool,
    /// Whether the package enables the runtime's feature `logins`.
    pub(crate) has_logins: bool,
    /// The crates whose types need a feature that the package doesn't enable, each with that feature.
    pub(crate) missing_features: Vec<(&'static str, &'static str)>,
}

/// The rule that derives a route's path from a method name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum RouteStyle {
    /// Each word is a segment: `page_users` is `/page/users`.
    #[default]
    Words,
    /// The service name, then the method name: `page_users` of `Usersvc` is
    /// `/usersvc/pageusers`.
    Method,
}

/// Reads the service in the module `root`, without its invalid methods. Errors are added to the
/// module tree, which is returned.
pub(crate) fn parse(
    mut modules: Modules,
    root: ModuleId,
    package: Package,
    options: &Options,
) -> (Modules, Option<Service>) {
    let description = modules.docs(root);
    // Callers and the document know the service by the package that serves it.
    let package = modules.service_package.take().unwrap_or(package);
    let mut types = Types::new(modules, options);
    let service = read_service(&mut types, root, package, description, options);
    finish(types, service)
}

/// Reads and checks the service of the module `root`. [`finish`] adds its types.
///
/// Returns `None` if the module tree is incomplete, or if the module has no service that generated
/// code can name.
fn read_service(
    types: &mut Types<'_>,
    root: ModuleId,
    package: Package,
    description: String,
    options: &Options,
) -> Option<Service> {
    if types.modules.broken {
        return None;
    }
    let (trait_id, item) = service::find(types, root)?;
    let trait_path = types.reach(root, trait_id, item.ident.span(), &item.ident)?;
    let methods = service::read_methods(types, root, &item, options);

    types.check_requests(&methods);
    types.warn_of_habits(root, &item, &methods);
    types.warn_of_mixed_case(&methods);
    types.find_openings(trait_id, &methods);
    types.check_extern_paths(root, types.modules.span(root, item.ident.span()));
    types.check_garde_feature(&methods);

    let auth_errors = types.read_auth_errors(root, &methods);
    let assembled = assemble(types, root, &item, package, methods);
    let service = Service { rust: trait_path, description, auth_errors, ..assembled };
    if options.server {
        types.check_pitfalls(root, &item, &service);
    }
    Some(service)
}

/// Reads a trait that no file declares as a service in the module `root`. Its code can't be emitted.
pub(crate) fn parse_trait(
    modules: Modules,
    root: ModuleId,
    item: &syn::ItemTrait,
    package: Package,
    options: &Options,
) -> (Modules, Service) {
    let mut types = Types::new(modules, options);
    // No code names the types, so they may be private.
    types.in_signature = false;
    let methods = service::read_methods(&mut types, root, item, options);
    let service = assemble(&mut types, root, item, package, methods);
    let (modules, service) = finish(types, Some(service));
    (modules, service.expect("a service was passed"))
}

/// Reads the attributes of the trait, and builds a service from them and from `methods`.
///
/// The service's path, description and types stay empty.
fn assemble(
    types: &mut Types<'_>,
    root: ModuleId,
    item: &syn::ItemTrait,
    package: Package,
    methods: Vec<Method>,
) -> Service {
    Service {
        has_rpcs: false,
        name: ident_text(&item.ident),
        rust: String::new(),
        span: types.modules.span(root, item.ident.span()),
        extent: types.modules.span(root, item.span()),
        docs: inspect::docs(&item.attrs),
        description: String::new(),
        package,
        methods,
        types: Vec::new(),
        errors: Vec::new(),
        auth_errors: Vec::new(),
        error_format: types.read_error_format(root, &item.attrs),
        envelope: types.read_envelope(root, &item.attrs),
        invalid_status: types.read_invalid_status(root, &item.attrs).unwrap_or(400),
        is_lenient: types.read_lenient(root, &item.attrs),
        costly_types: Vec::new(),
        checked_types: crate::model::buffering::checked_types(&types.defs),
        takes_violations: types.takes_violations(),
        deprecated: OnceLock::new(),
        method_names: OnceLock::new(),
        problem_schema: OnceLock::new(),
        query_keys: OnceLock::new(),
        nested_keys: OnceLock::new(),
        // The error format may have added some.
        generated_types: std::mem::take(&mut types.generated),
    }
}

/// Moves the types and error enums that were read into the service, and returns the module tree,
/// which holds the diagnostics.
fn finish(mut types: Types<'_>, service: Option<Service>) -> (Modules, Option<Service>) {
    types.finish_names();
    let Types { modules, mut defs, errors, ruled, .. } = types;
    for (def, has_rules) in defs.iter_mut().zip(ruled) {
        def.ruled = has_rules && def.validates;
    }

    let costly_types = crate::model::buffering::costly_types(&defs);
    let service = service.map(|service| Service { types: defs, errors, costly_types, ..service });
    (modules, service)
}
