//! Builds the model's methods from the service trait.

mod access;
mod anyhow;
mod errors;
mod implementations;
mod keep;
mod nested_errors;
mod outcomes;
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
use super::{Options, RouteStyle, cfg};
use crate::diagnostics::{Diagnostic, Reporter, Span};
use crate::model::{Method, Param, PathTemplate, Place, Type, TypeKind, TypeRef, Verb, ident_text};
use places::place_params;

/// Finds the file's one `#[service]` trait.
pub(crate) fn find(types: &mut Types<'_>, module: ModuleId) -> Option<(ItemId, ItemTrait)> {
    let traits: Vec<(ItemId, ItemTrait)> = types
        .modules
        .items(module)
        .iter()
        .enumerate()
        .filter_map(|(at, item)| match &**item {
            Item::Trait(item) => Some(((module, at), item.clone())),
            _ => None,
        })
        .collect();
    let (services, others): (Vec<_>, Vec<_>) =
        traits.into_iter().partition(|(_, item)| is_service(item));
    for (_, item) in &services {
        let above = item.attrs.iter().take_while(|own| inspect::last_name(own.path()) != "service");
        for own in
            above.filter(|own| super::attributes::is_ours(own, super::attributes::Target::Trait))
        {
            let message =
                format!("`#[{}]` must be below `#[service]`", inspect::last_name(own.path()));
            let help = "rustc reads attributes from the top, so put `#[doudou_rt::service]` first";
            types.refuse::<()>(module, own.span(), message, Some(help.into()));
        }
    }
    for (_, second) in services.iter().skip(1) {
        let finding = Finding::new(
            second.ident.span(),
            "a file can declare only one service",
            "a second one",
        )
        .with_help("move it to a file of its own and call `compile` for that file too");
        types.modules.found(module, finding, Reporter::Build);
    }
    if services.is_empty() {
        let start = types.modules.span(module, proc_macro2::Span::call_site());
        let hidden = types.modules.items(module).iter().find_map(|item| {
            let words = inspect::words(item);
            (matches!(**item, Item::Macro(_) | Item::Mod(_))
                && words.contains("trait")
                && words.contains("service"))
            .then(|| item.span())
        });
        let diagnostic = match others.first() {
            _ if let Some(span) = hidden => {
                let message =
                    "the build script doesn't look for the service in a macro or an inner module";
                Diagnostic::error(message, types.modules.span(module, span), "")
                    .with_help(Habit::named("macro_rules").cure)
            }
            Some((_, other)) => {
                let span = types.modules.span(module, other.ident.span());
                Diagnostic::error("no trait here is a service", span, "is it this one?")
                    .with_help(format!("put `#[doudou_rt::service]` above `trait {}`", other.ident))
            }
            None => Diagnostic::error(
                "there is no service in this file",
                Span { start: 0, end: 0, ..start },
                "",
            )
            .with_help("declare one: `#[doudou_rt::service] pub trait Usersvc { … }`"),
        };
        types.modules.diagnostics.push(diagnostic);
    }
    services.into_iter().next()
}

fn is_service(item: &ItemTrait) -> bool {
    item.attrs.iter().any(|attribute| {
        attribute.path().segments.last().is_some_and(|segment| segment.ident == "service")
    })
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
                methods.extend(read_method(
                    types,
                    module,
                    &ident_text(&item.ident),
                    &syntax,
                    options,
                ));
            }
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
    let mut spellings = HashMap::new();
    for method in methods {
        let unnamed = method.path.unnamed();
        let first = spellings.entry(unnamed).or_insert_with(|| method.path.clone());
        for param in method.params.iter_mut().filter(|param| param.place == Place::Path) {
            let mut names = method.path.params().zip(first.params());
            if let Some((_, name)) = names.find(|(own, _)| *own == param.wire) {
                param.wire = name.to_owned();
            }
        }
        method.path = first.clone();
    }
}

fn read_method(
    types: &mut Types<'_>,
    module: ModuleId,
    service: &str,
    syntax: &MethodSyntax<'_>,
    options: &Options,
) -> Option<Method> {
    types.check_single_status(module, &syntax.function.attrs, "last");
    let sig = &syntax.function.sig;
    let name = ident_text(&sig.ident);
    let span = types.modules.span(module, sig.ident.span());
    let (verb, path, route_span) = match &syntax.route {
        Some(route) => (route.verb, route.path.clone(), types.modules.span(module, route.span)),
        None => {
            let (verb, path) = route_of(service, &name, options.route_style);
            if let Some(meant) =
                ["patch", "head"].iter().find(|verb| name.starts_with(&format!("{verb}_")))
                && types.in_signature
            {
                let help = format!(
                    "for {}, write `#[{meant}(\"/…\")]`; to keep this route, `#[post(\"{path}\")]`",
                    meant.to_uppercase()
                );
                types.tolerate(
                    module,
                    sig.ident.span(),
                    format!("`{name}` has the route `POST {path}`"),
                    help,
                );
            }
            if name.contains(char::is_uppercase) && types.in_signature {
                let message = format!("`{name}` has the route `{} {path}`", verb.as_str());
                let help =
                    "write the name in snake case, as in `get_book`, or add a route attribute";
                types.tolerate(module, sig.ident.span(), message, help);
            }
            (verb, path, span)
        }
    };
    if let Some(warning) = syntax.route.as_ref().and_then(|route| route.warning.clone()) {
        types.modules.found(module, warning, Reporter::Build);
    }
    check_placeholders(types, module, &path, &syntax.params)?;
    let (context, rest) = read_context(types, module, &syntax.params);
    let types_of_params: Vec<_> =
        rest.iter().map(|param| (param, types.read(module, param.ty))).collect();
    let result = types.read_result(module, syntax);
    let mut params = Vec::new();
    for (param, ty) in types_of_params {
        params.push((param, ty?));
    }
    let mut params = place_params(types, module, verb, &path, &params, options)?;
    for param in &mut params {
        param
            .ty
            .ty
            .each_named(&mut |id| param.is_checkable &= !types.defs[id.0].garde.is_uncertain);
    }
    let context = context.ok()?;
    let path = path.renamed(|name| {
        let is_it = |(syntax, param): &(&ParamSyntax<'_>, &Param)| {
            param.place == Place::Path && syntax.path_name() == name
        };
        rest.iter().zip(&params).find(is_it).map(|(_, param)| param.wire.clone())
    });
    let (output, error) = result?;
    let operation = &syntax.operation;
    let has_envelope = types.has_envelope(module, syntax, verb, output.as_ref());
    // An envelope needs a body, even without a result.
    let declared_status = syntax.status.or((has_envelope && output.is_none()).then_some(200));
    Some(Method {
        has_envelope,
        kept: types.kept_names(span, &params),
        ident: sig.ident.to_string(),
        span,
        docs: inspect::docs(&syntax.function.attrs),
        summary: operation.summary.clone(),
        tags: if operation.tags.is_empty() {
            vec![service.to_owned()]
        } else {
            operation.tags.clone()
        },
        hidden: operation.hidden,
        exposure: operation.exposure.unwrap_or_default(),
        skips_grpc: operation.skips_grpc,
        context,
        security: operation.security.clone().unwrap_or_default(),
        anonymous: operation.has_none && operation.security != Some(Vec::new()),
        // A method with `none` in its `#[security]` does not inherit roles and scopes.
        roles: operation.roles.clone().filter(|_| !operation.has_none).unwrap_or_default(),
        scopes: operation.scopes.clone().filter(|_| !operation.has_none).unwrap_or_default(),
        callers: operation.callers.clone().unwrap_or_default(),
        annotations: operation.annotations.clone(),
        idempotency_key: operation.idempotency_key,
        tool: operation.tool.clone().map(|tool| if tool.is_empty() { name.clone() } else { tool }),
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

/// Reports the placeholders whose parameter has another location. A server ignores their values,
/// but a client has none to send.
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
            if types.options.client {
                result = types.refuse(module, param.ident.span(), message, Some(help));
            } else {
                types.tolerate(module, param.ident.span(), message, help);
            }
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

/// Splits off a leading `Context` and returns its principal type and the remaining parameters.
fn read_context<'p, 'a>(
    types: &mut Types<'_>,
    module: ModuleId,
    params: &'p [ParamSyntax<'a>],
) -> (Result<Option<String>, ()>, &'p [ParamSyntax<'a>]) {
    let Some((first, rest)) = params.split_first() else { return (Ok(None), params) };
    if let Some(late) = rest.iter().find(|param| principal(types, module, param.ty).is_some()) {
        let finding =
            Finding::new(late.ident.span(), "the `Context` must be the first parameter", "")
                .with_help("move it directly after `&self`");
        types.modules.found(module, finding, Reporter::Build);
        return (Err(()), &[]);
    }
    match principal(types, module, first.ty) {
        None => (Ok(None), params),
        Some(None) => (Ok(Some("()".to_owned())), rest),
        Some(Some(ty)) => (types.rust_text(module, ty).map(Some).ok_or(()), rest),
    }
}

/// Returns `Some` if the type is `Context`, with its type argument if it has one.
fn principal<'t>(
    types: &mut Types<'_>,
    module: ModuleId,
    ty: &'t syn::Type,
) -> Option<Option<&'t syn::Type>> {
    let syn::Type::Path(path) = ty else { return None };
    let segments = segments_of(&path.path);
    let found = types.modules.resolve_across(module, &segments)?;
    let is_context = matches!(found, Resolved::Extern(full) if full == ["doudou_rt", "Context"]);
    is_context.then(|| arguments(&path.path).next())
}

/// The types between the angle brackets of a path.
fn arguments(path: &syn::Path) -> impl Iterator<Item = &syn::Type> {
    let arguments = path.segments.last().and_then(|last| match &last.arguments {
        syn::PathArguments::AngleBracketed(arguments) => Some(&arguments.args),
        _ => None,
    });
    arguments.into_iter().flatten().filter_map(|argument| match argument {
        syn::GenericArgument::Type(ty) => Some(ty),
        _ => None,
    })
}

impl Types<'_> {
    /// Returns the Rust code for a type that needs no schema.
    fn rust_text(&mut self, module: ModuleId, ty: &syn::Type) -> Option<String> {
        let syn::Type::Path(path) = ty else {
            return self.refuse(
                module,
                ty.span(),
                "the principal must be a named type",
                Some("write a struct".into()),
            );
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
        let inner: Option<Vec<_>> =
            arguments(&path.path).map(|ty| self.rust_text(module, ty)).collect();
        let inner = inner?.join(", ");
        Some(if inner.is_empty() { name } else { format!("{name}<{inner}>") })
    }
}

/// Derives a route from a method name: `get_user_posts` is `GET /user/posts`.
fn route_of(service: &str, name: &str, style: RouteStyle) -> (Verb, PathTemplate) {
    let words: Vec<&str> = name.split('_').filter(|word| !word.is_empty()).collect();
    let verb = words.first().and_then(|first| match *first {
        "get" | "post" | "put" | "delete" => Verb::from_attribute(first),
        _ => None,
    });
    let words = if verb.is_some() { &words[1..] } else { &words[..] };
    let path = match style {
        RouteStyle::Words => PathTemplate::literal(words.iter().copied()),
        RouteStyle::Method => {
            let method = (!words.is_empty()).then(|| words.concat().to_lowercase());
            PathTemplate::literal([service.to_lowercase()].into_iter().chain(method))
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
