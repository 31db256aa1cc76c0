//! Checks that the placeholders of a route match the parameters of its method.

use syn::{FnArg, TraitItemFn, Type};

use super::param::ParamSyntax;
use crate::model::closest;
use crate::parse::attributes::Route;
use crate::parse::finding::Finding;
use crate::parse::habits::Habit;
use crate::parse::inspect::{last_name, types_of};

/// Reports the mismatches between the placeholders of a route and the parameters of its method.
pub(super) fn check_route(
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
pub(super) fn reject_path_params(params: &[ParamSyntax<'_>], findings: &mut Vec<Finding>) {
    for param in params.iter().filter(|param| param.location() == Some("path")) {
        let help = format!("add a route: `#[get(\"/…/{{{}}}\")]`", param.path_name());
        let message = "`#[path]` needs a route with a placeholder";
        findings.push(Finding::new(param.ident.span(), message, "").with_help(help));
    }
}

/// Returns the type of a parameter if it is `Path<…>`, the extractor of other frameworks.
fn path_extractor(input: &FnArg) -> Option<&syn::Path> {
    let FnArg::Typed(param) = input else { return None };
    let Type::Path(ty) = &*param.ty else { return None };
    let is_extractor = last_name(&ty.path) == "Path" && !types_of(&ty.path).is_empty();
    if is_extractor { Some(&ty.path) } else { None }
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
