//! Finds the outboxes and subscriptions whose stored work no worker of the new version would continue.

use std::collections::{BTreeMap, BTreeSet};

use syn::visit::{self, Visit};
use syn::{Attribute, Expr, ExprCall, ExprLit, ItemConst, ItemFn, ItemMod, Lit};

use super::folders::Folders;
use crate::files::{self, TextFile};
use crate::output;

/// A function whose first argument names stored work.
struct Named {
    function: &'static str,
    /// Text that an importing file contains. Other crates have functions of the same name.
    import: &'static str,
    arguments: usize,
    noun: &'static str,
    /// The result of a new name.
    loss: &'static str,
}

const NAMED: [Named; 2] = [
    Named {
        function: "outbox",
        import: "outbox",
        arguments: 2,
        noun: "outbox",
        loss: "its outbox calls would never be delivered; keep its worker until none is left",
    },
    Named {
        function: "subscribe",
        import: "topics::",
        arguments: 3,
        noun: "subscription",
        loss: "the events that it has yet to get would be missed; keep the name",
    },
];

/// Returns the breaking changes between two versions.
pub(super) fn changes(old: &Folders, new: &Folders) -> Vec<String> {
    let mut changes = Vec::new();
    for named @ Named { noun, loss, .. } in &NAMED {
        let [old, new] = [old, new].map(|folders| names(folders, named));
        if old.contains(&None) || new.contains(&None) {
            output::warning(format_args!(
                "the name of one {noun} isn't compared: it is no string literal or constant"
            ));
        }
        let lost = old.difference(&new).flatten();
        changes.extend(
            lost.map(|name| format!("the {noun} `{name}` was removed or renamed, so {loss}")),
        );
    }
    changes
}

/// Returns the names that a package passes to a function, with `None` for those that are computed.
fn names(folders: &Folders, named: &'static Named) -> BTreeSet<Option<String>> {
    let mut collector = Collector { named, arguments: Vec::new(), constants: BTreeMap::new() };
    for folder in folders.distinct() {
        for path in files::rust_files(&folder.join("src")) {
            let Ok(file) = TextFile::read(&path) else { continue };
            let Ok(syntax) = file.parse_rust() else { continue };
            let earlier = collector.arguments.len();
            collector.visit_file(&syntax);
            // Without the import, the calls are of another function. The constants still count.
            if !file.text.contains(named.import) {
                collector.arguments.truncate(earlier);
            }
        }
    }

    let mut names = BTreeSet::new();
    for argument in &collector.arguments {
        // Paths aren't resolved, so a name stands for every constant that has it.
        match last_name(argument).and_then(|name| collector.constants.get(&name)) {
            Some(values) => names.extend(values.iter().map(string_literal)),
            None => {
                names.insert(string_literal(argument));
            }
        }
    }
    names
}

fn string_literal(expression: &Expr) -> Option<String> {
    match expression {
        Expr::Lit(ExprLit { lit: Lit::Str(text), .. }) => Some(text.value()),
        _ => None,
    }
}

/// Collects the calls of one function, and all constants, outside of tests.
struct Collector {
    named: &'static Named,
    /// The first argument of each call of the function.
    arguments: Vec<Expr>,
    /// The values of all constants, by their names.
    constants: BTreeMap<String, Vec<Expr>>,
}

fn last_name(expression: &Expr) -> Option<String> {
    let Expr::Path(path) = expression else { return None };
    Some(path.path.segments.last()?.ident.to_string())
}

/// Whether an item has `#[test]`, `#[tokio::test]` or `#[cfg(test)]`.
fn is_test(attributes: &[Attribute]) -> bool {
    attributes.iter().any(|attribute| {
        attribute.path().segments.last().is_some_and(|last| last.ident == "test")
            || attribute.parse_args::<syn::Ident>().is_ok_and(|option| option == "test")
    })
}

impl Visit<'_> for Collector {
    fn visit_expr_call(&mut self, call: &ExprCall) {
        let Named { function, arguments, .. } = self.named;
        if call.args.len() == *arguments
            && last_name(&call.func).is_some_and(|name| name == *function)
        {
            self.arguments.push(call.args[0].clone());
        }
        visit::visit_expr_call(self, call);
    }

    fn visit_item_const(&mut self, item: &ItemConst) {
        self.constants.entry(item.ident.to_string()).or_default().push((*item.expr).clone());
    }

    fn visit_item_fn(&mut self, item: &ItemFn) {
        if !is_test(&item.attrs) {
            visit::visit_item_fn(self, item);
        }
    }

    fn visit_item_mod(&mut self, item: &ItemMod) {
        if !is_test(&item.attrs) {
            visit::visit_item_mod(self, item);
        }
    }
}
