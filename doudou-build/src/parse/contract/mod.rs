//! Syntax checks that need only the trait.
//!
//! `#[service]` runs them to report errors. The build script runs them to skip invalid methods.

mod param;
mod route;
mod strip;
mod types;

use quote::ToTokens;
use syn::spanned::Spanned;
use syn::{FnArg, ItemTrait, ReceiverKind, ReturnType, TraitItem, TraitItemFn, Type};

use super::attributes::operation::OperationSyntax;
use super::attributes::{self, Route, Target, statuses};
use super::cfg;
use super::finding::Finding;
use super::habits::Habit;
use super::inspect::{last_name, types_of, words};
use crate::model::Verb;
pub(crate) use param::ParamSyntax;
use param::read_param;
use route::{check_route, reject_path_params};
pub use strip::strip_attributes;
use types::check_type;
pub(crate) use types::is_unit;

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
