//! Builds the model's methods from the service trait.

mod access;
mod anyhow;
mod auth_errors;
mod errors;
mod implementations;
mod keep;
mod nested_errors;
mod outcomes;
mod package_files;
mod pitfalls;
mod places;
mod result;
mod rows;
mod unused;
mod warnings;
mod wire_format;

use std::collections::HashMap;

use syn::spanned::Spanned;
use syn::{Item, ItemTrait, TraitItem};

use super::attributes::operation::OperationSyntax;
use super::contract::{self, MethodSyntax, ParamSyntax};
use super::finding::Finding;
use super::habits::Habit;
use super::inspect;
use super::modules::{ItemId, ModuleId, Resolved, segments_of};
use super::state::Types;
use super::types::externs::is_builtin;
use super::{Options, RouteStyle, attributes, cfg};
use crate::diagnostics::{Diagnostic, Reporter, Span};
use crate::model::{Method, Param, PathTemplate, Place, Type, TypeKind, TypeRef, Verb, ident_text};
use places::place_params;

/// Finds the file's one `#[service]` trait. Reports an error if the file has none or several; of
/// several, the first is returned.
pub(crate) fn find(types: &mut Types<'_>, module: ModuleId) -> Option<(ItemId, ItemTrait)> {
    let mut services: Vec<(ItemId, ItemTrait)> = Vec::new();
    for (index, item) in types.modules.items(module).iter().enumerate() {
        if let Item::Trait(item) = &**item
            && is_service(item)
        {
            services.push(((module, index), item.clone()));
        }
    }

    for (_, item) in &services {
        check_attribute_order(types, module, item);
    }
    for (_, second) in services.iter().skip(1) {
        let message = "a file can declare only one service";
        let finding = Finding::new(second.ident.span(), message, "a second one")
            .with_help("move it to a file of its own and call `compile` for that file too");
        types.modules.found(module, finding, Reporter::Build);
    }
    if services.is_empty() {
        let error = missing_service_error(types, module);
        types.modules.diagnostics.push(error);
    }
    services.into_iter().next()
}

fn is_service(item: &ItemTrait) -> bool {
    item.attrs.iter().any(|attribute| {
        attribute.path().segments.last().is_some_and(|segment| segment.ident == "service")
    })
}

/// Reports each of doudou's attributes that a trait has above `#[service]`.
fn check_attribute_order(types: &mut Types<'_>, module: ModuleId, item: &ItemTrait) {
    for attribute in &item.attrs {
        let name = inspect::last_name(attribute.path());
        if name == "service" {
            break;
        }
        if attributes::is_ours(attribute, attributes::Target::Trait) {
            let message = format!("`#[{name}]` must be below `#[service]`");
            let help = "rustc reads attributes from the top, so put `#[doudou_rt::service]` first";
            types.refuse::<()>(module, attribute.span(), message, Some(help.into()));
        }
    }
}

/// Returns the error for a module without a service. It points at the item that was most likely
/// meant as one, or else at the start of the file.
fn missing_service_error(types: &Types<'_>, module: ModuleId) -> Diagnostic {
    let items = types.modules.items(module);
    if let Some(container) = items.iter().find(|item| may_contain_service(item)) {
        let message = "the build script doesn't look for the service in a macro or an inner module";
        return Diagnostic::error(message, types.modules.span(module, container.span()), "")
            .with_help(Habit::named("macro_rules").cure);
    }

    let first_trait = items.iter().find_map(|item| match &**item {
        Item::Trait(item) => Some(item),
        _ => None,
    });
    if let Some(item) = first_trait {
        let span = types.modules.span(module, item.ident.span());
        return Diagnostic::error("no trait here is a service", span, "is it this one?")
            .with_help(format!("put `#[doudou_rt::service]` above `trait {}`", item.ident));
    }

    let start_of_file = Span::new(types.modules.file(module), 0..0);
    Diagnostic::error("there is no service in this file", start_of_file, "")
        .with_help("declare one: `#[doudou_rt::service] pub trait Usersvc { … }`")
}

/// Whether an item is a macro or an inner module that has the words `trait` and `service`.
fn may_contain_service(item: &Item) -> bool {
    if !matches!(item, Item::Macro(_) | Item::Mod(_)) {
        return false;
    }
    let words = inspect::words(item);
    words.contains("trait") && words.contains("service")
}

/// Parses the trait's methods. Invalid methods are skipped; `#[service]` reports them.
pub(crate) fn read_methods(
    types: &mut Types<'_>,
    module: ModuleId,
    item: &ItemTrait,
    options: &Options,
) -> Vec<Method> {
    for finding in contract::check(item) {
        types.modules.found(module, finding, Reporter::Rustc);
    }
    if !contract::check_trait(item).is_empty() {
        return Vec::new();
    }

    let service_name = ident_text(&item.ident);
    // `check_trait` has found no errors in these attributes.
    let inherited = OperationSyntax::read(&item.attrs, &mut Vec::new());
    let functions = item.items.iter().filter_map(|item| match item {
        TraitItem::Fn(function) if cfg::hold(&function.attrs) => Some(function),
        _ => None,
    });
    let mut methods = Vec::new();
    for function in functions {
        match contract::read_method(function, &inherited) {
            Ok(mut syntax) => {
                syntax.params.retain(|param| cfg::hold(param.attrs));
                if let Some(method) = read_method(types, module, &service_name, &syntax, options) {
                    methods.push(method);
                }
            }
            // `contract::check` skips a method with a `cfg_attr`, so its errors are still new.
            Err(findings) if contract::is_conditional(function) => {
                for finding in findings {
                    types.modules.found(module, finding, Reporter::Build);
                }
            }
            Err(_) => {}
        }
    }

    unify_paths(&mut methods);
    methods
}

/// Gives routes on the same path the parameter names of the first one.
///
/// OpenAPI allows one spelling per path, and the names do not appear in requests.
pub(crate) fn unify_paths(methods: &mut [Method]) {
    let mut first_paths = HashMap::new();
    for method in methods {
        let unnamed = method.path.unnamed();
        let first_path = first_paths.entry(unnamed).or_insert_with(|| method.path.clone());

        for param in method.params.iter_mut().filter(|param| param.place == Place::Path) {
            let mut renames = method.path.params().zip(first_path.params());
            if let Some((_, new_name)) = renames.find(|(old_name, _)| *old_name == param.wire) {
                param.wire = new_name.to_owned();
            }
        }
        method.path = first_path.clone();
    }
}

/// Resolves the route and the types of a method of the trait named `service`. Returns `None` after
/// reporting errors.
fn read_method(
    types: &mut Types<'_>,
    module: ModuleId,
    service: &str,
    syntax: &MethodSyntax<'_>,
    options: &Options,
) -> Option<Method> {
    types.check_single_status(module, &syntax.function.attrs);
    let sig = &syntax.function.sig;
    let name = ident_text(&sig.ident);
    let span = types.modules.span(module, sig.ident.span());
    let MethodRoute { verb, path, route_span } =
        read_route(types, module, service, syntax, options.route_style);
    check_placeholders(types, module, &path, &syntax.params)?;

    // All types are read before the first error ends this function, so that each error is reported.
    let (context, request_params) = read_context(types, module, &syntax.params);
    let param_types: Vec<_> =
        request_params.iter().map(|param| types.read(module, param.ty)).collect();
    let result = types.read_result(module, syntax);

    let mut typed_params = Vec::new();
    for (param, ty) in request_params.iter().zip(param_types) {
        typed_params.push((param, ty?));
    }
    let mut params = place_params(types, module, verb, &path, &typed_params, options)?;
    for param in &mut params {
        param.ty.ty.each_named(&mut |id| {
            // The type may lack garde's derive in the build that compiles the generated code.
            if types.defs[id.0].garde.is_uncertain {
                param.is_checkable = false;
            }
        });
    }

    let context = match context {
        ContextParam::Absent => None,
        ContextParam::Present { principal } => Some(principal),
        ContextParam::Invalid => return None,
    };
    let path = path.renamed(|placeholder| wire_name_of(placeholder, request_params, &params));
    let (output, error) = result?;

    let has_envelope = types.has_envelope(module, syntax, verb, output.as_ref());
    let declared_status = match syntax.status {
        // An envelope needs a body, even without a result.
        None if has_envelope && output.is_none() => Some(200),
        status => status,
    };

    let operation = &syntax.operation;
    let tags =
        if operation.tags.is_empty() { vec![service.to_owned()] } else { operation.tags.clone() };
    // A method with `none` in its `#[security]` does not inherit roles and scopes.
    let (roles, scopes) = if operation.has_none {
        (Vec::new(), Vec::new())
    } else {
        (operation.roles.clone().unwrap_or_default(), operation.scopes.clone().unwrap_or_default())
    };
    let tool = match operation.tool.as_deref() {
        // A `#[tool]` without an argument has the name of its method.
        Some("") => Some(name.clone()),
        tool => tool.map(str::to_owned),
    };

    Some(Method {
        has_envelope,
        kept: types.kept_names(span, &params),
        ident: sig.ident.to_string(),
        span,
        docs: inspect::docs(&syntax.function.attrs),
        summary: operation.summary.clone(),
        tags,
        hidden: operation.hidden,
        exposure: operation.exposure.unwrap_or_default(),
        skips_grpc: operation.skips_grpc,
        context,
        security: operation.security.clone().unwrap_or_default(),
        // `#[security(none)]` has no schemes: authentication is absent, not optional.
        anonymous: operation.has_none && operation.security != Some(Vec::new()),
        is_undecided: operation.is_undecided && roles.is_empty() && operation.callers.is_none(),
        roles,
        scopes,
        callers: operation.callers.clone().unwrap_or_default(),
        annotations: operation.annotations.clone(),
        idempotency_key: operation.idempotency_key,
        tool,
        deprecated: inspect::is_deprecated(&syntax.function.attrs),
        verb,
        path,
        route_span,
        params,
        status: success_status(types, declared_status, output.as_ref()),
        output,
        error,
        name,
    })
}

/// The route of a method, from its attribute or from its name.
struct MethodRoute {
    verb: Verb,
    path: PathTemplate,
    /// Span of the attribute's path, or of the method's name if there is no attribute.
    route_span: Span,
}

/// Returns the route of a method's attribute, or else derives one from the method's name. Reports
/// a route that is probably unintended.
fn read_route(
    types: &mut Types<'_>,
    module: ModuleId,
    service: &str,
    syntax: &MethodSyntax<'_>,
    style: RouteStyle,
) -> MethodRoute {
    if let Some(route) = &syntax.route {
        if let Some(finding) = &route.foreign_literal {
            types.modules.refuse_unless_kept(module, finding.clone());
        }
        let route_span = types.modules.span(module, route.span);
        return MethodRoute { verb: route.verb, path: route.path.clone(), route_span };
    }

    let ident = &syntax.function.sig.ident;
    let (verb, path) = route_of(service, &ident_text(ident), style);
    // `parse_trait` clears this flag: it reads traits whose methods aren't served as routes.
    if types.in_signature {
        warn_of_misleading_name(types, module, ident, verb, &path);
    }
    MethodRoute { verb, path, route_span: types.modules.span(module, ident.span()) }
}

/// Warns if a method's name suggests another route than `verb` and `path`, which were derived from it.
fn warn_of_misleading_name(
    types: &mut Types<'_>,
    module: ModuleId,
    ident: &syn::Ident,
    verb: Verb,
    path: &PathTemplate,
) {
    let name = ident_text(ident);

    // `route_of` doesn't take these two prefixes for verbs.
    for prefix in ["patch", "head"] {
        if name.starts_with(&format!("{prefix}_")) {
            let message = format!("`{name}` has the route `POST {path}`");
            let help = format!(
                "for {}, write `#[{prefix}(\"/…\")]`; to keep this route, `#[post(\"{path}\")]`",
                prefix.to_uppercase()
            );
            types.warn(module, ident.span(), message, help);
        }
    }

    if name.contains(char::is_uppercase) {
        let message = format!("`{name}` has the route `{} {path}`", verb.as_str());
        let help = "write the name in snake case, as in `get_book`, or add a route attribute";
        types.warn(module, ident.span(), message, help);
    }
}

/// Returns the wire name of the path parameter that a placeholder refers to. `written` and `params`
/// list the same parameters in the same order.
fn wire_name_of(
    placeholder: &str,
    written: &[ParamSyntax<'_>],
    params: &[Param],
) -> Option<String> {
    for (syntax, param) in written.iter().zip(params) {
        if param.place == Place::Path && syntax.path_name() == placeholder {
            return Some(param.wire.clone());
        }
    }
    None
}

/// Rejects the placeholders whose parameter has another location: the server would ignore their
/// values. Returns `None` after an error.
fn check_placeholders(
    types: &mut Types<'_>,
    module: ModuleId,
    path: &PathTemplate,
    params: &[ParamSyntax<'_>],
) -> Option<()> {
    let mut result = Some(());
    for name in path.params() {
        let named: Vec<_> = params.iter().filter(|param| param.path_name() == name).collect();
        if let [param] = named[..]
            && param.location().is_some_and(|kind| kind != "path")
        {
            let message = format!("`{name}` is in the path, but its attribute puts it elsewhere");
            let help = format!("remove the attribute, or remove `{{{name}}}` from the path");
            result = types.refuse(module, param.ident.span(), message, Some(help));
        }
    }
    result
}

/// Returns a method's status: the declared one, that of its first result variant, or the default.
fn success_status(types: &mut Types<'_>, declared: Option<u16>, output: Option<&TypeRef>) -> u16 {
    let Some(output) = output else { return declared.unwrap_or(204) };
    if let Type::Named(id) = output.ty
        && let TypeKind::Reply(reply) = &types.defs[id.0].kind
        && let Some(first) = reply.variants.first().map(|variant| variant.statuses.first())
    {
        if declared.is_some() {
            let message = "the variants of this result already have statuses";
            types.report(output.span, message, "remove `#[status]` from the method");
        }
        return first;
    }
    declared.unwrap_or(200)
}

/// The `Context` parameter of a method.
enum ContextParam {
    Absent,
    Present {
        /// The type `P` of `Context<P>` as Rust code; `()` for a plain `Context`.
        principal: String,
    },
    /// An error was reported for it.
    Invalid,
}

/// Splits off a leading `Context`, and returns it with the remaining parameters. A `Context` in
/// another position is reported, and then no parameters remain.
fn read_context<'p, 'a>(
    types: &mut Types<'_>,
    module: ModuleId,
    params: &'p [ParamSyntax<'a>],
) -> (ContextParam, &'p [ParamSyntax<'a>]) {
    let Some((first, rest)) = params.split_first() else { return (ContextParam::Absent, params) };
    let misplaced = rest.iter().find(|param| context_path(types, module, param.ty).is_some());
    if let Some(param) = misplaced {
        let finding =
            Finding::new(param.ident.span(), "the `Context` must be the first parameter", "")
                .with_help("move it directly after `&self`");
        types.modules.found(module, finding, Reporter::Build);
        return (ContextParam::Invalid, &[]);
    }

    let Some(path) = context_path(types, module, first.ty) else {
        return (ContextParam::Absent, params);
    };
    let principal = match inspect::types_of(path).first() {
        Some(argument) => types.principal_code(module, argument),
        None => Some("()".to_owned()),
    };
    match principal {
        Some(principal) => (ContextParam::Present { principal }, rest),
        None => (ContextParam::Invalid, rest),
    }
}

/// Returns the path of a type as it is written, if that type is `doudou_rt::Context`.
fn context_path<'t>(
    types: &mut Types<'_>,
    module: ModuleId,
    ty: &'t syn::Type,
) -> Option<&'t syn::Path> {
    let syn::Type::Path(written) = ty else { return None };
    match types.modules.resolve_across(module, &segments_of(&written.path))? {
        Resolved::Extern(full) if full == ["doudou_rt", "Context"] => Some(&written.path),
        _ => None,
    }
}

impl Types<'_> {
    /// Returns a principal type as generated code must spell it, or `None` after reporting an error.
    /// Unlike the types of requests and responses, it needs no schema.
    fn principal_code(&mut self, module: ModuleId, ty: &syn::Type) -> Option<String> {
        let syn::Type::Path(path) = ty else {
            let message = "the principal must be a named type";
            return self.refuse(module, ty.span(), message, Some("write a struct".into()));
        };
        let name = match self.modules.resolve(module, &segments_of(&path.path)) {
            Some(Resolved::Item(id)) => {
                let ident = &path.path.segments.last()?.ident;
                self.reach(module, id, path.path.span(), ident)?
            }
            Some(Resolved::Extern(full)) if full.len() > 1 => format!("::{}", full.join("::")),
            Some(Resolved::Extern(full)) if is_builtin(&full[0]) => full.concat(),
            _ => return self.unknown(module, &path.path),
        };

        let mut arguments = Vec::new();
        for argument in inspect::types_of(&path.path) {
            arguments.push(self.principal_code(module, argument)?);
        }
        if arguments.is_empty() {
            return Some(name);
        }
        Some(format!("{name}<{}>", arguments.join(", ")))
    }
}

/// Derives a route from a method name: `get_user_posts` is `GET /user/posts`. A name that doesn't
/// start with the word `get`, `post`, `put` or `delete` gets `POST`.
fn route_of(service: &str, name: &str, style: RouteStyle) -> (Verb, PathTemplate) {
    let words: Vec<&str> = name.split('_').filter(|word| !word.is_empty()).collect();
    let verb = words.first().and_then(|first| match *first {
        "get" | "post" | "put" | "delete" => Verb::from_attribute(first),
        _ => None,
    });
    let path_words = if verb.is_some() { &words[1..] } else { &words[..] };

    let path = match style {
        RouteStyle::Words => PathTemplate::literal(path_words.iter().copied()),
        RouteStyle::Method => {
            let mut segments = vec![service.to_lowercase()];
            if !path_words.is_empty() {
                segments.push(path_words.concat().to_lowercase());
            }
            PathTemplate::literal(segments)
        }
    };
    (verb.unwrap_or(Verb::Post), path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_method_name_determines_verb_and_path() {
        for (name, verb, words, method) in [
            ("get_books", Verb::Get, "/books", "/usersvc/books"),
            ("page_users", Verb::Post, "/page/users", "/usersvc/pageusers"),
            ("post_select_books", Verb::Post, "/select/books", "/usersvc/selectbooks"),
            ("get", Verb::Get, "/", "/usersvc"),
            ("getaway", Verb::Post, "/getaway", "/usersvc/getaway"),
            ("patch_user", Verb::Post, "/patch/user", "/usersvc/patchuser"),
            ("put_user", Verb::Put, "/user", "/usersvc/user"),
            ("delete_user", Verb::Delete, "/user", "/usersvc/user"),
            ("get_2fa", Verb::Get, "/2fa", "/usersvc/2fa"),
        ] {
            let route = |style| {
                let (verb, path) = route_of("Usersvc", name, style);
                (verb, path.to_string())
            };
            assert_eq!(route(RouteStyle::Words), (verb, words.to_owned()));
            assert_eq!(route(RouteStyle::Method), (verb, method.to_owned()));
        }
    }
}
