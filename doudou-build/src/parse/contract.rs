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
use super::inspect::{last_name, types_of};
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
    let mut lifetimes = item.items.iter().flat_map(|item| match item {
        TraitItem::Fn(function) => function.sig.generics.lifetimes().collect::<Vec<_>>(),
        _ => Vec::new(),
    });
    if lifetimes.any(|param| param.lifetime.ident == "async_trait") {
        return vec![Habit::named("#async_trait").finding(&item.ident, "#[async_trait]")];
    }
    let mut findings = check_trait(item);
    let inherited = OperationSyntax::read(&item.attrs, &mut Vec::new());
    for item in &item.items {
        match item {
            TraitItem::Fn(function) if is_conditional(function) => {}
            TraitItem::Fn(function) => {
                findings.extend(read_method(function, &inherited).err().unwrap_or_default());
            }
            TraitItem::Macro(call) => {
                findings.push(
                    Habit::named("macro_rules").finding(call, last_name(&call.mac.path) + "!"),
                );
            }
            other => {
                let first = other.to_token_stream().into_iter().find_map(|token| match token {
                    proc_macro2::TokenTree::Ident(word) => Some(word),
                    _ => None,
                });
                if let Some(word) = first.filter(|word| word == "pub") {
                    let message = "the items of a trait have no visibility of their own";
                    findings.push(Finding::over(&word, message, "").with_help("remove `pub`"));
                    continue;
                }
                let help = match other {
                    TraitItem::Type(ty) if ty.ident.to_string().ends_with("Stream") => {
                        Habit::named("Stream").cure
                    }
                    _ => "declare it outside the trait",
                };
                findings.push(
                    Finding::over(other, "a service can contain only methods", "not a method")
                        .with_help(help),
                );
            }
        }
    }
    findings
}

/// Whether a method or one of its parameters has a `cfg_attr`, which only the build script evaluates.
pub(crate) fn is_conditional(function: &TraitItemFn) -> bool {
    let mut inputs = function.sig.inputs.iter();
    cfg::is_conditional(&function.attrs)
        || inputs
            .any(|input| matches!(input, FnArg::Typed(param) if cfg::is_conditional(&param.attrs)))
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
    OperationSyntax::read(&item.attrs, &mut findings).check(&mut findings);
    findings.extend(item.attrs.iter().filter_map(|a| attributes::stray(a, Target::Trait)));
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

fn strip(attrs: &mut Vec<Attribute>, target: Target) {
    attrs.retain(|a| !attributes::is_ours(a, target) && attributes::stray(a, target).is_none());
    attrs.retain_mut(|attribute| {
        let mut inner = cfg::wrapped(attribute);
        if let syn::Meta::List(list) = &mut attribute.meta
            && !inner.is_empty()
        {
            strip(&mut inner, target);
            let predicate =
                list.tokens.clone().into_iter().take_while(|token| token.to_string() != ",");
            let kept = inner.iter().map(|attribute| &attribute.meta);
            list.tokens = quote::quote!(#(#predicate)*, #(#kept),*);
            return !inner.is_empty();
        }
        true
    });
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
    let (route, status) = read_method_attributes(function, &mut findings);
    let operation = OperationSyntax::read(&function.attrs, &mut findings).within(inherited);
    operation.check(&mut findings);
    let params: Vec<_> =
        function.sig.inputs.iter().filter_map(|input| read_param(input, &mut findings)).collect();
    if let Some(route) = &route {
        // The placeholders may be meant for an extractor, which gets its own message.
        let mut wrong = Vec::new();
        check_path(route, &params, &mut wrong);
        match function.sig.inputs.iter().find_map(path_extractor).filter(|_| !wrong.is_empty()) {
            Some(path) if findings.is_empty() => {
                findings.push(Habit::named("Path").finding(path, "Path"));
            }
            Some(_) => {}
            None => findings.extend(wrong),
        }
    } else if findings.is_empty() {
        for param in params.iter().filter(|param| param.location() == Some("path")) {
            let help = format!("add a route: `#[get(\"/…/{{{}}}\")]`", param.path_name());
            let message = "`#[path]` needs a route with a placeholder";
            findings.push(Finding::new(param.ident.span(), message, "").with_help(help));
        }
    }
    for param in &params {
        check_type(param.ty, &mut findings);
    }
    match &function.sig.output {
        ReturnType::Type(_, result) if let Type::Path(path) = &**result => {
            if let [output, ..] = types_of(&path.path)[..]
                && !is_unit(output)
            {
                check_type(output, &mut findings);
            }
            if findings.is_empty() {
                return Ok(MethodSyntax { function, route, status, params, result, operation });
            }
        }
        ReturnType::Type(_, ty) => findings.push(no_result(function, Habit::of_syntax(ty))),
        ReturnType::Default => findings.push(no_result(function, None)),
    }
    Err(findings)
}

/// Returns the type of a parameter if it is `Path<…>`.
fn path_extractor(input: &FnArg) -> Option<&syn::Path> {
    let FnArg::Typed(param) = input else { return None };
    let Type::Path(ty) = &*param.ty else { return None };
    (last_name(&ty.path) == "Path" && !types_of(&ty.path).is_empty()).then_some(&ty.path)
}

/// Reports a plain `fn`. It may be a helper or a macro's output, so other findings could be untrue.
fn not_async(sig: &syn::Signature) -> Finding {
    let name = &sig.ident;
    let output = super::inspect::words(&sig.output);
    let (message, help) = if output.iter().any(|word| word.ends_with("Future")) {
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

fn check_signature(function: &TraitItemFn, findings: &mut Vec<Finding>) {
    let sig = &function.sig;
    if !sig.generics.params.is_empty() {
        let is_executor = super::inspect::words(sig).iter().any(|word| word.ends_with("Executor"));
        findings.push(
            Finding::over(
                &sig.generics,
                format!("`{}` is generic", sig.ident),
                "a request can't choose type arguments",
            )
            .with_help(if is_executor {
                Habit::named("Pool").cure
            } else {
                "use concrete types, and no lifetimes"
            }),
        );
    }
    let takes_self = sig.receiver().is_some_and(|receiver| {
        matches!(&receiver.kind, ReceiverKind::Reference(_, _, mutable) if mutable.is_none())
    });
    if !takes_self {
        let span = sig.receiver().map_or_else(|| sig.ident.span(), Spanned::span);
        let help = if super::inspect::words(&sig.output).contains("Self") {
            Habit::named("+helper").cure
        } else {
            "requests run concurrently: make `&self` the first parameter, and keep mutable state behind a lock or in a database"
        };
        findings.push(
            Finding::new(span, format!("`{}` doesn't take `&self`", sig.ident), "").with_help(help),
        );
    }
    for attribute in &function.attrs {
        findings.extend(attributes::stray(attribute, Target::Method));
    }
}

fn read_method_attributes(
    function: &TraitItemFn,
    findings: &mut Vec<Finding>,
) -> (Option<Route>, Option<u16>) {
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
    (route, status)
}

fn read_param<'a>(input: &'a FnArg, findings: &mut Vec<Finding>) -> Option<ParamSyntax<'a>> {
    let FnArg::Typed(param) = input else { return None };
    let Pat::Ident(pattern) = &*param.pat else {
        findings.push(match &*param.pat {
            Pat::TupleStruct(pattern)
                if let Some(habit) = Habit::find(&last_name(&pattern.path)) =>
            {
                habit.around(&param.ty).finding(pattern, last_name(&pattern.path))
            }
            Pat::TupleStruct(pattern) => Finding::over(pattern, "a parameter needs a name", "")
                .with_help(format!(
                    "write `name: Type`; in place of an extractor, {}",
                    Habit::named("+FromRequest").cure
                )),
            other => Finding::over(other, "a parameter needs a name", "")
                .with_help("write `name: Type`; the name is used in the request"),
        });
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
            "limit" => {
                match operation::limit(attribute) {
                    Ok(bytes) => limit = Some(bytes),
                    Err(finding) => findings.push(finding),
                }
                continue;
            }
            "default" => {
                match attributes::default(attribute).map(|value| default.replace(value)) {
                    Ok(None) => {}
                    Ok(_) => findings.push(Finding::over(attribute, "this is given twice", "")),
                    Err(finding) => findings.push(finding),
                }
                continue;
            }
            // These depend on the parameter's type and are parsed in `places`.
            "garde" | "example" => continue,
            _ => {}
        }
        if place.is_some() {
            findings.push(Finding::over(
                attribute,
                "a parameter can have only one location",
                "a second one",
            ));
        }
        match PlaceSyntax::read(spec.name, attribute) {
            Ok(read) => place = Some(read),
            Err(finding) => findings.push(finding),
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

/// Checks that path placeholders and path parameters correspond one to one.
fn check_path(route: &Route, params: &[ParamSyntax<'_>], findings: &mut Vec<Finding>) {
    let names: Vec<String> = params.iter().map(ParamSyntax::path_name).collect();
    let free: Vec<_> = names
        .iter()
        .filter(|name| route.path.params().all(|placeholder| placeholder != *name))
        .collect();
    for name in route.path.params() {
        if names.iter().any(|other| other == name) {
            continue;
        }
        let message = format!("no parameter is named `{name}`");
        let finding = Finding::new(route.span, message, format!("`{{{name}}}` has no value"));
        let suggestion =
            closest(name, free.iter().map(|name| &***name).filter(|candidate| candidate.len() > 1));
        findings.push(match suggestion {
            Some(suggestion) => finding.with_help(format!("did you mean `{{{suggestion}}}`?")),
            None if free.is_empty() => {
                finding.with_help(format!("add the parameter: `{name}: u64`"))
            }
            None => finding.with_help(format!(
                "rename the parameter that it stands for, or add `{name}: u64`; each segment is \
                 matched by name to one parameter, never to a struct or tuple"
            )),
        });
    }
    for (param, name) in params.iter().zip(&names) {
        let in_path = route.path.params().any(|other| other == name);
        if param.location() == Some("path") && !in_path {
            findings.push(
                Finding::new(
                    param.ident.span(),
                    format!("`{name}` isn't in the path `{}`", route.path),
                    "",
                )
                .with_help(format!("add `{{{name}}}` to the path, or remove `#[path]`")),
            );
        }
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

/// Reports a method whose return type isn't a `Result`.
pub(super) fn no_result(function: &TraitItemFn, habit: Option<&Habit>) -> Finding {
    let sig = &function.sig;
    let at: &dyn ToTokens = if let ReturnType::Type(_, ty) = &sig.output { ty } else { &sig.ident };
    let help = "write `-> Result<T>` or `-> Result<T, E>`; `Result<()>` for an empty response";
    Finding::over(&at, format!("`{}` doesn't return a `Result`", sig.ident), "")
        .with_help(habit.map_or(help, |habit| habit.cure))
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
        Type::Path(path) => {
            for segment in &path.path.segments {
                let PathArguments::AngleBracketed(arguments) = &segment.arguments else { continue };
                for argument in &arguments.args {
                    match argument {
                        // A slice can be owned by a pointer, as in `Box<[T]>`.
                        GenericArgument::Type(Type::Slice(slice)) => {
                            check_type(&slice.elem, findings);
                        }
                        GenericArgument::Type(inner) if !is_unit(inner) => {
                            check_type(inner, findings);
                        }
                        _ => {}
                    }
                }
            }
        }
        Type::Array(array) => check_type(&array.elem, findings),
        Type::Paren(inner) => check_type(&inner.elem, findings),
        Type::Group(inner) => check_type(&inner.elem, findings),
        // The build script knows whether it must be deserialized.
        _ if super::inspect::is_static_str(ty) => {}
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
            let items = tuple.elems.iter().filter(|item| !is_unit(item));
            items.for_each(|item| check_type(item, findings));
        }
        Type::Slice(_) => refuse("slices can't be deserialized", "take a `Vec`"),
        Type::Ptr(_) => refuse("pointers are local to a process", "send the value"),
        Type::Never(_) => refuse("`!` has no value", "return `()`"),
        _ => refuse("unsupported kind of type", "use a concrete type"),
    }
}
