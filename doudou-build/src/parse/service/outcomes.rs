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

/// Searches a method, and the functions of its module that it names, for what they pass to `Ok`,
/// `Err`, `ok_or` and the like. Returns the place, name and habit of each foreign value.
/// `responders` are the types whose statuses the method would lose.
pub(super) fn foreign(
    method: &ImplItemFn,
    siblings: &[Item],
    responders: &BTreeSet<&str>,
) -> Vec<(Ident, String, &'static Habit)> {
    let mut search = Search::default();
    let mut block = method.block.clone();
    Discarded.visit_block_mut(&mut block);
    search.visit_block_mut(&mut block);
    let called = words(&block);
    let mut follow = |signature: &Signature, block: &Block| {
        if called.contains(&signature.ident.to_string()) {
            let known = search.errors.len();
            search.visit_block_mut(&mut block.clone());
            if words(&signature.output).contains("anyhow") {
                search.wrapped.extend_from_slice(&search.errors[known..]);
            }
        }
    };
    for item in siblings {
        match item {
            Item::Fn(function) => follow(&function.sig, &function.block),
            Item::Impl(block) if block.trait_.is_none() => {
                for item in &block.items {
                    let ImplItem::Fn(function) = item else { continue };
                    follow(&function.sig, &function.block);
                }
            }
            _ => {}
        }
    }
    let mut values: Vec<_> = search.errors.iter().map(|path| (path, true)).collect();
    if let Some(syn::Stmt::Expr(Expr::Call(call), None)) = method.block.stmts.last()
        && head(&call.func).is_some_and(|path| path.is_ident("Ok"))
    {
        values.extend(call.args.first().and_then(head).map(|path| (path, false)));
    }
    let declared = words(&method.sig.output);
    let habits = values.into_iter().filter_map(|(path, is_error)| {
        let names = segments_of(path);
        let habit = match (&names.iter().map(String::as_str).collect::<Vec<_>>()[..], is_error) {
            (names, _) if names.iter().any(|name| declared.contains(*name)) => return None,
            (names @ [.., last], true)
                if last.starts_with(char::is_uppercase)
                    && names.iter().any(|name| responders.contains(name)) =>
            {
                "+converted"
            }
            (
                [.., "StatusCode" | "HttpResponse", _]
                | [.., "Status" | "ValidationError", "new"]
                | ["sqlx", _, "RowNotFound"],
                true,
            ) => "+Status",
            ([.., "Status", name], true) if name.starts_with(char::is_lowercase) => {
                status_of(name).map(|_| "+Status")?
            }
            ([name] | [.., "error", name], true) => {
                status_of(name.strip_prefix("Error")?).map(|_| "+Status")?
            }
            (
                ["Json"]
                | [.., "axum" | "web", "Json"]
                | [.., "Response", "new"]
                | [.., "HttpResponse" | "StatusCode", _],
                false,
            ) => "+Ok",
            _ => return None,
        };
        Some((path.segments.last()?.ident.clone(), names.join("::"), Habit::named(habit)))
    });
    let wrapped = search.wrapped.iter().filter_map(|path| {
        let names = segments_of(path);
        let [.., ty, name] = &names[..] else { return None };
        status_of(name).filter(|_| ty == "Error" && name.starts_with(char::is_lowercase))?;
        Some((path.segments.last()?.ident.clone(), names.join("::"), Habit::named("+wrapped")))
    });
    habits.chain(wrapped).collect()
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

/// Collects the heads of errors.
#[derive(Default)]
struct Search {
    errors: Vec<Path>,
    /// The errors that are wrapped in an `anyhow::Error`.
    wrapped: Vec<Path>,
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
            Expr::Call(_) if head(value).is_some_and(|path| matches!(&segments_of(path)[..], [.., ty, name] if ty == "Status" && name != "new")) => Some(&*value),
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
