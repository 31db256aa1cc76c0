//! Recognises where a project keeps its handlers.

use doudou_build::syntax::{ident_text, segments_of};
use syn::{Expr, ImplItem, ImplItemFn, Item, ItemImpl, Stmt};

use crate::generate::tree::{Crates, Scope};
use crate::new::database::handlers::{self, Layout};

/// Returns the layout of the implementation `block`, which is in the module `scope`. It has a file
/// per table if one of its methods forwards to a file that this module declares.
pub(super) fn of(crates: &Crates, scope: Scope, block: &ItemImpl) -> Layout {
    let is_child_file = |name: String| {
        crates.trees[scope.tree].items(scope.module).iter().any(
            |item| matches!(&**item, Item::Mod(child) if child.ident == name && child.content.is_none()),
        )
    };
    let forwards = block.items.iter().any(|item| match item {
        ImplItem::Fn(method) => forwarded_to(method).is_some_and(is_child_file),
        _ => false,
    });
    if forwards { Layout::FilePerTable } else { Layout::OneFile }
}

/// Returns `book` for a method `get_book` whose whole body is `book::get_book(…).await`.
fn forwarded_to(method: &ImplItemFn) -> Option<String> {
    let [Stmt::Expr(Expr::Await(awaited), None)] = &method.block.stmts[..] else { return None };
    let Expr::Call(call) = &*awaited.base else { return None };
    let Expr::Path(function) = &*call.func else { return None };
    match &segments_of(&function.path)[..] {
        [module, name] if *name == ident_text(&method.sig.ident) => Some(module.clone()),
        _ => None,
    }
}

/// Whether a new module of handlers can't have this name in the implementation's module `scope`.
pub(super) fn is_taken(crates: &Crates, scope: Scope, name: &str) -> bool {
    !crates.can_declare_module(scope, name) || handlers::RESERVED.contains(&name)
}
