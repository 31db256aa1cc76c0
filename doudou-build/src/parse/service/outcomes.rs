//! Finds the errors and responses of other frameworks that a method of an implementation makes.

use std::collections::BTreeSet;

use syn::visit_mut::{self, VisitMut};
use syn::{
    Block, Expr, ExprLet, ExprMethodCall, Ident, ImplItem, ImplItemFn, Item, Local, Pat, Path,
    Signature,
};

use crate::parse::habits::{Habit, status_of};
use crate::parse::inspect::{last_name, words};
use crate::parse::modules::segments_of;

/// A piece of code that reveals a habit of another framework.
pub(super) struct HabitUse {
    /// The token to underline.
    pub(super) ident: Ident,
    /// The code as the message quotes it.
    pub(super) name: String,
    pub(super) habit: &'static Habit,
}

impl HabitUse {
    /// Returns the use of the habit named `habit` at a path, or `None` if the path is empty.
    fn at_path(path: &Path, habit: &str) -> Option<Self> {
        Some(Self {
            ident: path.segments.last()?.ident.clone(),
            name: segments_of(path).join("::"),
            habit: Habit::named(habit),
        })
    }
}

/// Searches a method, and the functions of its module that it names, for the foreign values that
/// they pass to `Ok`, `Err`, `ok_or` and the like. `responders` are the types whose statuses the
/// method would lose.
pub(super) fn foreign(
    method: &ImplItemFn,
    siblings: &[Item],
    responders: &BTreeSet<&str>,
) -> Vec<HabitUse> {
    let search = Search::of_method(method, siblings);
    let return_type = words(&method.sig.output);
    let is_in_return_type =
        |path: &Path| segments_of(path).iter().any(|name| return_type.contains(name));

    let mut uses = Vec::new();
    for path in &search.errors {
        if is_in_return_type(path) {
            continue;
        }
        if is_variant_of(path, responders) {
            uses.extend(HabitUse::at_path(path, "+converted"));
        } else if is_foreign_status(path) {
            uses.extend(HabitUse::at_path(path, "+Status"));
        }
    }
    if let Some(path) = success_value(&method.block)
        && !is_in_return_type(path)
        && is_foreign_response(path)
    {
        uses.extend(HabitUse::at_path(path, "+Ok"));
    }
    for path in &search.wrapped {
        if is_error_with_status(path) {
            uses.extend(HabitUse::at_path(path, "+wrapped"));
        }
    }
    uses
}

/// Returns the [`head`] of `value` if a block ends in `Ok(value)`.
fn success_value(block: &Block) -> Option<&Path> {
    let Some(syn::Stmt::Expr(Expr::Call(call), None)) = block.stmts.last() else { return None };
    if !head(&call.func)?.is_ident("Ok") {
        return None;
    }
    head(call.args.first()?)
}

/// Whether a path has the name of one of the `types` and ends in a capitalized name, like
/// `AppError::NotFound`.
fn is_variant_of(path: &Path, types: &BTreeSet<&str>) -> bool {
    let names = segments_of(path);
    names.last().is_some_and(|last| last.starts_with(char::is_uppercase))
        && names.iter().any(|name| types.contains(name.as_str()))
}

/// Whether a path is an error of another library that has or implies a status.
fn is_foreign_status(path: &Path) -> bool {
    let segments = segments_of(path);
    let names: Vec<&str> = segments.iter().map(String::as_str).collect();
    match names[..] {
        [.., "StatusCode" | "HttpResponse", _]
        | [.., "Status" | "ValidationError", "new"]
        | ["sqlx", _, "RowNotFound"] => true,
        // tonic's `Status::not_found`.
        [.., "Status", name] if name.starts_with(char::is_lowercase) => status_of(name).is_some(),
        // actix-web's `ErrorNotFound`.
        [name] | [.., "error", name] => name.strip_prefix("Error").and_then(status_of).is_some(),
        _ => false,
    }
}

/// Whether a path makes a successful response of another framework.
fn is_foreign_response(path: &Path) -> bool {
    let segments = segments_of(path);
    let names: Vec<&str> = segments.iter().map(String::as_str).collect();
    matches!(
        names[..],
        ["Json"]
            | [.., "axum" | "web", "Json"]
            | [.., "Response", "new"]
            | [.., "HttpResponse" | "StatusCode", _]
    )
}

/// Whether a path is a constructor that is named like a status, such as `Error::not_found`.
fn is_error_with_status(path: &Path) -> bool {
    let names = segments_of(path);
    let [.., ty, name] = &names[..] else { return false };
    ty == "Error" && name.starts_with(char::is_lowercase) && status_of(name).is_some()
}

/// Whether a value starts with a constructor of `Status` other than `new`.
fn is_status_constructor(value: &Expr) -> bool {
    let Some(path) = head(value) else { return false };
    matches!(&segments_of(path)[..], [.., ty, name] if ty == "Status" && name != "new")
}

/// Returns the constant or constructor that a value starts with.
fn head(value: &Expr) -> Option<&Path> {
    match value {
        Expr::Path(value) => Some(&value.path),
        Expr::Struct(value) => Some(&value.path),
        Expr::Call(call) => head(&call.func),
        Expr::Closure(closure) => head(&closure.body),
        Expr::Tuple(tuple) => head(tuple.elems.first()?),
        Expr::MethodCall(call)
            if ["into", "json", "body", "finish"].iter().any(|name| call.method == name) =>
        {
            head(&call.receiver)
        }
        Expr::Block(value) if let Some(syn::Stmt::Expr(last, None)) = value.block.stmts.last() => {
            head(last)
        }
        _ => None,
    }
}

/// Removes the names of the functions whose errors a method discards, as in `load(id).await.ok()`.
struct Discarded;

impl Discarded {
    /// The methods of `Result` that drop the error.
    const DROPPING: [&str; 8] = [
        "is_err",
        "is_ok",
        "is_ok_and",
        "map_or",
        "ok",
        "unwrap_or",
        "unwrap_or_default",
        "unwrap_or_else",
    ];

    /// The methods of `Result` that pass the error on.
    const PASSING: [&str; 4] = ["and_then", "inspect", "inspect_err", "map"];

    /// Renames the function that returns `result`. Its arguments stay, because they may have a `?`.
    fn forget_source(result: &mut Expr) {
        match result {
            Expr::Await(inner) => Self::forget_source(&mut inner.base),
            Expr::MethodCall(call) if Self::PASSING.iter().any(|name| call.method == name) => {
                Self::forget_source(&mut call.receiver);
            }
            Expr::MethodCall(call) => call.method = Ident::new("discarded", call.method.span()),
            Expr::Call(call) => *call.func = syn::parse_quote!(discarded),
            _ => {}
        }
    }
}

impl VisitMut for Discarded {
    fn visit_expr_method_call_mut(&mut self, call: &mut ExprMethodCall) {
        if Self::DROPPING.iter().any(|name| call.method == name) {
            Self::forget_source(&mut call.receiver);
        }
        visit_mut::visit_expr_method_call_mut(self, call);
    }

    fn visit_expr_let_mut(&mut self, condition: &mut ExprLet) {
        if matches!(&*condition.pat, Pat::TupleStruct(pattern) if pattern.path.is_ident("Ok")) {
            Self::forget_source(&mut condition.expr);
        }
        visit_mut::visit_expr_let_mut(self, condition);
    }

    fn visit_local_mut(&mut self, local: &mut Local) {
        if let Some(init) = &mut local.init
            && (matches!(local.pat, Pat::Wild(_)) || init.diverge.is_some())
        {
            Self::forget_source(&mut init.expr);
        }
        visit_mut::visit_local_mut(self, local);
    }
}

/// Collects the [`head`] of each error that a function makes.
#[derive(Default)]
struct Search {
    errors: Vec<Path>,
    /// The errors that are wrapped in an `anyhow::Error`.
    wrapped: Vec<Path>,
}

impl Search {
    /// Searches a method, and the functions of its module whose errors it may pass on.
    fn of_method(method: &ImplItemFn, siblings: &[Item]) -> Self {
        let mut search = Self::default();
        let mut body = method.block.clone();
        Discarded.visit_block_mut(&mut body);
        search.visit_block_mut(&mut body);

        let called = words(&body);
        for item in siblings {
            match item {
                Item::Fn(function) => {
                    search.visit_if_called(&function.sig, &function.block, &called);
                }
                Item::Impl(block) if block.trait_.is_none() => {
                    for item in &block.items {
                        let ImplItem::Fn(function) = item else { continue };
                        search.visit_if_called(&function.sig, &function.block, &called);
                    }
                }
                _ => {}
            }
        }
        search
    }

    /// Searches a function if its name is in `called`.
    fn visit_if_called(&mut self, signature: &Signature, body: &Block, called: &BTreeSet<String>) {
        if !called.contains(&signature.ident.to_string()) {
            return;
        }
        let errors_before = self.errors.len();
        self.visit_block_mut(&mut body.clone());
        if words(&signature.output).contains("anyhow") {
            self.wrapped.extend_from_slice(&self.errors[errors_before..]);
        }
    }
}

impl VisitMut for Search {
    fn visit_macro_mut(&mut self, call: &mut syn::Macro) {
        if ["anyhow", "bail"].contains(&&*last_name(&call.path))
            && let Ok(value) = call.parse_body()
        {
            self.wrapped.extend(head(&value).cloned());
            self.errors.extend(head(&value).cloned());
        }
    }

    fn visit_expr_mut(&mut self, value: &mut Expr) {
        let error = match &*value {
            Expr::Call(call) if head(&call.func).is_some_and(|path| path.is_ident("Err")) => {
                call.args.first()
            }
            Expr::Call(_) if is_status_constructor(value) => Some(&*value),
            Expr::MethodCall(call)
                if ["ok_or", "ok_or_else", "map_err", "context"]
                    .iter()
                    .any(|name| call.method == name) =>
            {
                call.args.first()
            }
            _ => None,
        };
        self.errors.extend(error.and_then(head).cloned());
        visit_mut::visit_expr_mut(self, value);
    }
}
