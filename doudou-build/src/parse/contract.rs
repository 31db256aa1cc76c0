//! Syntax checks that need only the trait.
//!
//! `#[service]` runs them to report errors. The build script runs them to skip invalid methods.

use proc_macro2::Span;
use quote::ToTokens;
use syn::spanned::Spanned;
use syn::{
    Attribute, FnArg, GenericArgument, Ident, ItemTrait, Pat, PathArguments, ReceiverKind,
    ReturnType, TraitItem, TraitItemFn, Type,
};

use super::attributes::operation::{self, OperationSyntax};
use super::attributes::{self, Route, Target, body, separator, statuses};
use super::cfg;
use super::finding::Finding;
use super::habits::Habit;
use super::inspect::{is_static_str, last_name, types_of, words};
use crate::model::{Verb, closest, ident_text};

/// A method's syntax with its attributes parsed.
pub(crate) struct MethodSyntax<'a> {
    pub(crate) function: &'a TraitItemFn,
    pub(crate) route: Option<Route>,
    pub(crate) status: Option<u16>,
    pub(crate) params: Vec<ParamSyntax<'a>>,
    /// The return type, which may be an alias of `Result`.
    pub(crate) result: &'a Type,
    pub(crate) operation: OperationSyntax,
}

/// A parameter's syntax with its attributes parsed.
pub(crate) struct ParamSyntax<'a> {
    pub(crate) ident: &'a Ident,
    pub(crate) ty: &'a Type,
    pub(crate) attrs: &'a [Attribute],
    pub(crate) place: Option<PlaceSyntax>,
    pub(crate) limit: Option<u64>,
    pub(crate) default: Option<serde_json::Value>,
}

/// A parameter's location attribute.
pub(crate) struct PlaceSyntax {
    /// The attribute's name, such as `header`; `text` or `bytes` for `#[body(…)]`.
    pub(crate) kind: &'static str,
    /// The name on the wire, when one is given.
    pub(crate) name: Option<(String, Span)>,
    pub(crate) separator: Option<char>,
    /// Whether the attribute is `#[form(multipart)]`.
    pub(crate) is_multipart: bool,
    pub(crate) media_types: Vec<String>,
}

impl PlaceSyntax {
    /// Parses a location attribute whose name is `kind`, such as `#[header("x-tenant")]`.
    fn read(kind: &'static str, attribute: &Attribute) -> Result<Self, Finding> {
        if kind == "body" {
            let body::BodySyntax { kind, media_types } = body::read(attribute)?;
            return Ok(Self {
                kind,
                name: None,
                separator: None,
                is_multipart: false,
                media_types,
            });
        }

        // Each option is removed from this copy, so that only the wire name remains.
        let mut attribute = attribute.clone();
        let separator = separator::take(&mut attribute)?;
        let is_multipart =
            kind == "form" && separator.is_none() && separator::take_multipart(&mut attribute);
        let name = attributes::wire_name(&attribute)?;
        Ok(Self { kind, name, separator, is_multipart, media_types: Vec::new() })
    }
}

/// Returns all errors that can be found without resolving types or evaluating conditions.
#[must_use]
pub fn check(item: &ItemTrait) -> Vec<Finding> {
    // That macro has rewritten every method, so other findings would be untrue.
    if is_rewritten_by_async_trait(item) {
        return vec![Habit::named("#async_trait").finding(&item.ident, "#[async_trait]")];
    }

    let mut findings = check_trait(item);
    // `check_trait` has reported the errors of these attributes.
    let inherited = OperationSyntax::read(&item.attrs, &mut Vec::new());
    for member in &item.items {
        match member {
            // The build script checks it after evaluating the conditions.
            TraitItem::Fn(function) if is_conditional(function) => {}
            TraitItem::Fn(function) => {
                if let Err(errors) = read_method(function, &inherited) {
                    findings.extend(errors);
                }
            }
            TraitItem::Macro(call) => {
                let name = last_name(&call.mac.path) + "!";
                findings.push(Habit::named("macro_rules").finding(call, name));
            }
            other => findings.push(not_a_method(other)),
        }
    }
    findings
}

/// Whether a method has the lifetime `'async_trait`, which `#[async_trait]` adds.
fn is_rewritten_by_async_trait(item: &ItemTrait) -> bool {
    item.items.iter().any(|member| {
        let TraitItem::Fn(function) = member else { return false };
        function.sig.generics.lifetimes().any(|param| param.lifetime.ident == "async_trait")
    })
}

/// Returns the error for an item of the trait that syn parses as neither a method nor a macro call.
fn not_a_method(item: &TraitItem) -> Finding {
    // A `pub async fn` is such an item too.
    let first_word = item.to_token_stream().into_iter().find_map(|token| match token {
        proc_macro2::TokenTree::Ident(word) => Some(word),
        _ => None,
    });
    if let Some(word) = first_word
        && word == "pub"
    {
        let message = "the items of a trait have no visibility of their own";
        return Finding::over(&word, message, "").with_help("remove `pub`");
    }

    let help = match item {
        TraitItem::Type(ty) if ty.ident.to_string().ends_with("Stream") => {
            Habit::named("Stream").cure
        }
        _ => "declare it outside the trait",
    };
    Finding::over(item, "a service can contain only methods", "not a method").with_help(help)
}

/// Whether a method or one of its parameters has a `cfg_attr`, which only the build script evaluates.
pub(crate) fn is_conditional(function: &TraitItemFn) -> bool {
    if cfg::is_conditional(&function.attrs) {
        return true;
    }
    function.sig.inputs.iter().any(|input| match input {
        FnArg::Typed(param) => cfg::is_conditional(&param.attrs),
        FnArg::Receiver(_) => false,
    })
}

/// Checks the trait's own attributes, generics and qualifiers.
pub(crate) fn check_trait(item: &ItemTrait) -> Vec<Finding> {
    let mut findings = Vec::new();
    if !item.generics.params.is_empty() {
        findings.push(
            Finding::over(&item.generics, "a service can't be generic", "")
                .with_help("make the type that implements the service generic instead"),
        );
    }
    if let Some(token) = &item.unsafety {
        findings.push(Finding::new(token.span(), "a service can't be `unsafe`", ""));
    }

    let operation = OperationSyntax::read(&item.attrs, &mut findings);
    operation.check(&mut findings);
    for attribute in &item.attrs {
        findings.extend(attributes::stray(attribute, Target::Trait));
    }
    findings
}

/// Removes the service language's attributes so that rustc accepts the trait.
pub fn strip_attributes(item: &mut ItemTrait) {
    strip(&mut item.attrs, Target::Trait);
    for item in &mut item.items {
        if let TraitItem::Fn(function) = item {
            strip_method(function);
        }
    }
}

fn strip_method(function: &mut TraitItemFn) {
    strip(&mut function.attrs, Target::Method);
    for input in &mut function.sig.inputs {
        if let FnArg::Typed(param) = input {
            strip(&mut param.attrs, Target::Parameter);
        }
    }
}

/// Removes the service language's attributes from a list, also from inside each `cfg_attr`.
///
/// Misplaced and misspelled ones are removed too, because [`check`] reports them.
fn strip(attrs: &mut Vec<Attribute>, target: Target) {
    attrs.retain(|attribute| {
        !attributes::is_ours(attribute, target) && attributes::stray(attribute, target).is_none()
    });
    attrs.retain_mut(|attribute| strip_inside_cfg_attr(attribute, target));
}

/// Applies [`strip`] to the attributes inside a `cfg_attr`, and leaves any other attribute unchanged.
/// Returns whether to keep the attribute: `false` if this removed all of its contents.
fn strip_inside_cfg_attr(attribute: &mut Attribute, target: Target) -> bool {
    let mut wrapped = cfg::wrapped(attribute);
    if wrapped.is_empty() {
        return true;
    }
    let syn::Meta::List(list) = &mut attribute.meta else { return true };

    strip(&mut wrapped, target);
    let predicate = list.tokens.clone().into_iter().take_while(|token| token.to_string() != ",");
    let kept = wrapped.iter().map(|attribute| &attribute.meta);
    list.tokens = quote::quote!(#(#predicate)*, #(#kept),*);
    !wrapped.is_empty()
}

/// Parses a method or returns all of its errors.
///
/// `inherited` holds the attributes inherited from the trait.
pub(crate) fn read_method<'a>(
    function: &'a TraitItemFn,
    inherited: &OperationSyntax,
) -> Result<MethodSyntax<'a>, Vec<Finding>> {
    if function.sig.asyncness.is_none() {
        return Err(vec![not_async(&function.sig)]);
    }

    let mut findings = Vec::new();
    check_signature(function, &mut findings);
    let MethodAttributes { route, status } = read_method_attributes(function, &mut findings);
    let operation = OperationSyntax::read(&function.attrs, &mut findings).within(inherited);
    operation.check(&mut findings);

    let params: Vec<_> =
        function.sig.inputs.iter().filter_map(|input| read_param(input, &mut findings)).collect();
    if let Some(route) = &route {
        check_route(function, route, &params, &mut findings);
    } else if findings.is_empty() {
        // After an error, the method may have a route attribute that couldn't be parsed.
        reject_path_params(&params, &mut findings);
    }
    for param in &params {
        check_type(param.ty, &mut findings);
    }

    match read_return_type(function, &mut findings) {
        Some(result) if findings.is_empty() => {
            Ok(MethodSyntax { function, route, status, params, result, operation })
        }
        _ => Err(findings),
    }
}

/// Reports the mismatches between the placeholders of a route and the parameters of its method.
fn check_route(
    function: &TraitItemFn,
    route: &Route,
    params: &[ParamSyntax<'_>],
    findings: &mut Vec<Finding>,
) {
    let mismatches = path_mismatches(route, params);
    if mismatches.is_empty() {
        return;
    }

    // The placeholders may be meant for an extractor, which gets its own message.
    let Some(extractor) = function.sig.inputs.iter().find_map(path_extractor) else {
        findings.extend(mismatches);
        return;
    };
    // An earlier error may be about the same extractor, if it is written as `Path(id): Path<u64>`.
    if findings.is_empty() {
        findings.push(Habit::named("Path").finding(extractor, "Path"));
    }
}

/// Reports each `#[path]` parameter of a method that has no route attribute.
fn reject_path_params(params: &[ParamSyntax<'_>], findings: &mut Vec<Finding>) {
    for param in params.iter().filter(|param| param.location() == Some("path")) {
        let help = format!("add a route: `#[get(\"/…/{{{}}}\")]`", param.path_name());
        let message = "`#[path]` needs a route with a placeholder";
        findings.push(Finding::new(param.ident.span(), message, "").with_help(help));
    }
}

/// Returns a method's return type, and checks its first type argument, which is the success type.
/// Reports a type that can't be a `Result` or an alias of one, and returns `None` for it.
fn read_return_type<'a>(
    function: &'a TraitItemFn,
    findings: &mut Vec<Finding>,
) -> Option<&'a Type> {
    let ReturnType::Type(_, result) = &function.sig.output else {
        findings.push(no_result(function, None));
        return None;
    };
    let result: &Type = result;
    let Type::Path(path) = result else {
        findings.push(no_result(function, Habit::of_syntax(result)));
        return None;
    };

    if let Some(output) = types_of(&path.path).first()
        && !is_unit(output)
    {
        check_type(output, findings);
    }
    Some(result)
}

/// Returns the type of a parameter if it is `Path<…>`, the extractor of other frameworks.
fn path_extractor(input: &FnArg) -> Option<&syn::Path> {
    let FnArg::Typed(param) = input else { return None };
    let Type::Path(ty) = &*param.ty else { return None };
    let is_extractor = last_name(&ty.path) == "Path" && !types_of(&ty.path).is_empty();
    if is_extractor { Some(&ty.path) } else { None }
}

/// Reports a plain `fn`. It may be a helper or a macro's output, so other findings could be untrue.
fn not_async(sig: &syn::Signature) -> Finding {
    let name = &sig.ident;
    let returns_future = words(&sig.output).iter().any(|word| word.ends_with("Future"));
    let (message, help) = if returns_future {
        (
            format!("`#[service]` got `{name}` as a `fn` that returns a future"),
            "write `async fn`; if you did, remove the macro above `#[service]` that rewrites it"
                .to_owned(),
        )
    } else {
        (
            format!("`{name}` isn't async"),
            format!("{}; for a route, write `async fn`", Habit::named("+helper").cure),
        )
    };
    Finding::new(sig.fn_token.span(), message, "").with_help(help)
}

/// Reports generic parameters, a receiver other than `&self`, and the method's misplaced or
/// misspelled attributes.
fn check_signature(function: &TraitItemFn, findings: &mut Vec<Finding>) {
    let sig = &function.sig;
    if !sig.generics.params.is_empty() {
        // A method that is generic over sqlx's `Executor` gets the advice for a database pool.
        let takes_executor = words(sig).iter().any(|word| word.ends_with("Executor"));
        let help = if takes_executor {
            Habit::named("Pool").cure
        } else {
            "use concrete types, and no lifetimes"
        };
        let message = format!("`{}` is generic", sig.ident);
        let label = "a request can't choose type arguments";
        findings.push(Finding::over(&sig.generics, message, label).with_help(help));
    }

    let takes_shared_self = sig.receiver().is_some_and(|receiver| {
        matches!(&receiver.kind, ReceiverKind::Reference(_, _, mutable) if mutable.is_none())
    });
    if !takes_shared_self {
        let span = sig.receiver().map_or_else(|| sig.ident.span(), Spanned::span);
        let is_constructor = words(&sig.output).contains("Self");
        let help = if is_constructor {
            Habit::named("+helper").cure
        } else {
            "requests run concurrently: make `&self` the first parameter, and keep mutable state behind a lock or in a database"
        };
        let message = format!("`{}` doesn't take `&self`", sig.ident);
        findings.push(Finding::new(span, message, "").with_help(help));
    }

    for attribute in &function.attrs {
        findings.extend(attributes::stray(attribute, Target::Method));
    }
}

/// The attributes of a method that [`OperationSyntax`] doesn't cover.
struct MethodAttributes {
    route: Option<Route>,
    /// The status of a successful response.
    status: Option<u16>,
}

/// Parses a method's route attribute and its `#[status]`. Of several, the last valid one applies.
fn read_method_attributes(function: &TraitItemFn, findings: &mut Vec<Finding>) -> MethodAttributes {
    let mut route = None;
    let mut status = None;
    for attribute in &function.attrs {
        let Some(name) = attribute.path().get_ident().map(ToString::to_string) else { continue };
        if let Some(verb) = Verb::from_attribute(&name) {
            if route.is_some() {
                findings.push(
                    Finding::over(attribute, "a method can have only one route", "a second one")
                        .with_help("write a method for each route; one may call the other"),
                );
            }
            match attributes::route(attribute, verb) {
                Ok(read) => route = Some(read),
                Err(finding) => findings.push(finding),
            }
        }
        if name == "status" {
            match attributes::status(attribute, statuses::RESULTS) {
                Ok(read) => status = Some(read),
                Err(finding) => findings.push(finding),
            }
        }
    }
    MethodAttributes { route, status }
}

/// Parses a parameter and its attributes. Returns `None` for `self`, and for a pattern in place of a
/// name, which is reported.
fn read_param<'a>(input: &'a FnArg, findings: &mut Vec<Finding>) -> Option<ParamSyntax<'a>> {
    let FnArg::Typed(param) = input else { return None };
    let Pat::Ident(pattern) = &*param.pat else {
        findings.push(unnamed_param(&param.pat, &param.ty));
        return None;
    };

    let mut place = None;
    let mut limit = None;
    let mut default = None;
    for attribute in &param.attrs {
        findings.extend(attributes::stray(attribute, Target::Parameter));
        let ours = attributes::ATTRIBUTES.iter().find(|spec| attribute.path().is_ident(spec.name));
        let Some(spec) = ours.filter(|spec| spec.targets.contains(&Target::Parameter)) else {
            continue;
        };

        match spec.name {
            "limit" => match operation::limit(attribute) {
                Ok(bytes) => limit = Some(bytes),
                Err(finding) => findings.push(finding),
            },
            "default" => match attributes::default(attribute) {
                Ok(value) => {
                    if default.is_some() {
                        findings.push(Finding::over(attribute, "this is given twice", ""));
                    }
                    default = Some(value);
                }
                Err(finding) => findings.push(finding),
            },
            // These depend on the parameter's type and are parsed in `places`.
            "garde" | "example" => {}
            location => {
                if place.is_some() {
                    let message = "a parameter can have only one location";
                    findings.push(Finding::over(attribute, message, "a second one"));
                }
                match PlaceSyntax::read(location, attribute) {
                    Ok(read) => place = Some(read),
                    Err(finding) => findings.push(finding),
                }
            }
        }
    }

    Some(ParamSyntax {
        ident: &pattern.ident,
        ty: &param.ty,
        attrs: &param.attrs,
        place,
        limit,
        default,
    })
}

/// Returns the error for a parameter that has a pattern in place of a name.
fn unnamed_param(pattern: &Pat, ty: &Type) -> Finding {
    let message = "a parameter needs a name";
    let Pat::TupleStruct(extractor) = pattern else {
        return Finding::over(pattern, message, "")
            .with_help("write `name: Type`; the name is used in the request");
    };

    // A pattern such as `Json(user)` is probably an extractor of another framework.
    let name = last_name(&extractor.path);
    if let Some(habit) = Habit::find(&name) {
        return habit.around(ty).finding(extractor, name);
    }
    let advice = Habit::named("+FromRequest").cure;
    Finding::over(extractor, message, "")
        .with_help(format!("write `name: Type`; in place of an extractor, {advice}"))
}

/// Returns an error for each placeholder without a parameter, and for each `#[path]` parameter
/// without a placeholder.
fn path_mismatches(route: &Route, params: &[ParamSyntax<'_>]) -> Vec<Finding> {
    let is_placeholder = |name: &str| route.path.params().any(|placeholder| placeholder == name);
    let names: Vec<String> = params.iter().map(ParamSyntax::path_name).collect();
    let unmatched_names: Vec<&str> =
        names.iter().map(String::as_str).filter(|name| !is_placeholder(name)).collect();

    let mut mismatches = Vec::new();
    for placeholder in route.path.params() {
        if names.iter().any(|name| name == placeholder) {
            continue;
        }
        let message = format!("no parameter is named `{placeholder}`");
        let label = format!("`{{{placeholder}}}` has no value");
        let help = placeholder_help(placeholder, &unmatched_names);
        mismatches.push(Finding::new(route.span, message, label).with_help(help));
    }

    for (param, name) in params.iter().zip(&names) {
        if param.location() == Some("path") && !is_placeholder(name) {
            let message = format!("`{name}` isn't in the path `{}`", route.path);
            let help = format!("add `{{{name}}}` to the path, or remove `#[path]`");
            mismatches.push(Finding::new(param.ident.span(), message, "").with_help(help));
        }
    }
    mismatches
}

/// Returns the help for a placeholder without a parameter. `unmatched_names` are the names of the
/// parameters that aren't in the path.
fn placeholder_help(placeholder: &str, unmatched_names: &[&str]) -> String {
    let candidates = unmatched_names.iter().copied().filter(|name| name.len() > 1);
    match closest(placeholder, candidates) {
        Some(suggestion) => format!("did you mean `{{{suggestion}}}`?"),
        None if unmatched_names.is_empty() => format!("add the parameter: `{placeholder}: u64`"),
        None => format!(
            "rename the parameter that it stands for, or add `{placeholder}: u64`; each segment is \
             matched by name to one parameter, never to a struct or tuple"
        ),
    }
}

impl ParamSyntax<'_> {
    /// Returns the kind of the parameter's location attribute, if it has one.
    pub(crate) fn location(&self) -> Option<&'static str> {
        self.place.as_ref().map(|place| place.kind)
    }

    /// Returns the placeholder name that would refer to this parameter.
    pub(crate) fn path_name(&self) -> String {
        match &self.place {
            Some(PlaceSyntax { kind: "path", name: Some((name, _)), .. }) => name.clone(),
            _ => ident_text(self.ident),
        }
    }
}

/// Returns the error for a method whose return type isn't a `Result`. If that type is a habit of
/// another framework, the habit's advice is the help.
pub(super) fn no_result(function: &TraitItemFn, habit: Option<&Habit>) -> Finding {
    let sig = &function.sig;
    let underlined: &dyn ToTokens = match &sig.output {
        ReturnType::Type(_, ty) => ty,
        ReturnType::Default => &sig.ident,
    };
    let help = match habit {
        Some(habit) => habit.cure,
        None => "write `-> Result<T>` or `-> Result<T, E>`; `Result<()>` for an empty response",
    };
    let message = format!("`{}` doesn't return a `Result`", sig.ident);
    Finding::over(&underlined, message, "").with_help(help)
}

pub(crate) fn is_unit(ty: &Type) -> bool {
    matches!(ty, Type::Tuple(tuple) if tuple.elems.is_empty())
}

/// Rejects types that cannot be serialized, at any nesting depth.
fn check_type(ty: &Type, findings: &mut Vec<Finding>) {
    let mut refuse = |label: &str, help: &str| {
        let help = Habit::of_syntax(ty).map_or(help, |habit| habit.cure);
        findings.push(Finding::over(ty, "this type can't be serialized", label).with_help(help));
    };
    match ty {
        // The build script explains the extractor `Path<(u64, u64)>`.
        Type::Path(path) if last_name(&path.path) == "Path" => {}
        Type::Path(path) => check_type_arguments(&path.path, findings),
        Type::Array(array) => check_type(&array.elem, findings),
        Type::Paren(inner) => check_type(&inner.elem, findings),
        Type::Group(inner) => check_type(&inner.elem, findings),
        // The build script knows whether it must be deserialized.
        _ if is_static_str(ty) => {}
        Type::Reference(reference) => {
            let owned = match &*reference.elem {
                Type::Path(path) if path.path.is_ident("str") => "write `String`",
                Type::Slice(_) => "take a `Vec`",
                _ => "take the value itself",
            };
            refuse("references can't be deserialized", owned);
        }
        Type::ImplTrait(_) => refuse("`impl Trait` has no schema", "use a concrete type"),
        Type::TraitObject(_) => refuse("`dyn Trait` has no schema", "use a concrete type"),
        Type::FnPtr(_) => refuse("code can't be sent", "send the data that the code would work on"),
        _ if is_unit(ty) => refuse("`()` carries no data", "remove the parameter"),
        Type::Tuple(_) if Habit::of_syntax(ty).is_some() => {
            refuse("a tuple is sent as a JSON array", "write a struct");
        }
        Type::Tuple(tuple) => {
            for item in tuple.elems.iter().filter(|item| !is_unit(item)) {
                check_type(item, findings);
            }
        }
        Type::Slice(_) => refuse("slices can't be deserialized", "take a `Vec`"),
        Type::Ptr(_) => refuse("pointers are local to a process", "send the value"),
        Type::Never(_) => refuse("`!` has no value", "return `()`"),
        _ => refuse("unsupported kind of type", "use a concrete type"),
    }
}

/// Applies [`check_type`] to the type arguments of a path. `()` is allowed as one.
fn check_type_arguments(path: &syn::Path, findings: &mut Vec<Finding>) {
    for segment in &path.segments {
        let PathArguments::AngleBracketed(arguments) = &segment.arguments else { continue };
        for argument in &arguments.args {
            match argument {
                // A slice can be owned by a pointer, as in `Box<[T]>`.
                GenericArgument::Type(Type::Slice(slice)) => check_type(&slice.elem, findings),
                GenericArgument::Type(inner) if !is_unit(inner) => check_type(inner, findings),
                _ => {}
            }
        }
    }
}
