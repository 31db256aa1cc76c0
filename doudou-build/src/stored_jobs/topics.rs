//! Finds the topics of a crate, and their names.

use quote::ToTokens;
use syn::visit_mut::{self, VisitMut};
use syn::{
    Expr, ExprCall, ExprLit, GenericArgument, Ident, Item, ItemFn, Lit, PathArguments, Type,
};

use super::Stored;
use crate::parse::modules::{ModuleId, Modules, Resolved, segments_of};

/// Maximum number of constants that are followed to find a name. Without it, a cycle wouldn't end.
const LONGEST_CHAIN: usize = 32;

/// A topic as it is written.
pub(super) struct Topic {
    pub(super) module: ModuleId,
    /// The stored name, or its expression if it is computed.
    name: String,
    pub(super) is_computed: bool,
    ident: Ident,
    /// The type of the events, or `_` if it is unknown.
    event: Type,
}

impl Topic {
    fn new(
        modules: &mut Modules,
        module: ModuleId,
        name: &Expr,
        ident: &Ident,
        event: Type,
    ) -> Self {
        let text = text_of(modules, module, name, 0);
        let is_computed = text.is_none();
        let name = text.unwrap_or_else(|| name.to_token_stream().to_string());
        Self { module, name, is_computed, ident: ident.clone(), event }
    }

    pub(super) fn stored(&self) -> Stored<'_> {
        let arguments = vec![("event".to_owned(), &self.event)];
        let kind = self.name.clone();
        Stored { kind, ident: &self.ident, arguments, is_scheduled: false, is_topic: true }
    }
}

/// Returns the topics in the constants of modules, and then all others, whose types are unknown.
pub(super) fn find(modules: &mut Modules) -> Vec<Topic> {
    let mut topics = Vec::new();
    let mut others = Vec::new();
    for module in modules.ids() {
        for item in modules.items(module).to_vec() {
            if let Some(Declaration { ident, name, event }) = declaration(&item) {
                topics.push(Topic::new(modules, module, name, ident, event.clone()));
            } else if !matches!(*item, Item::Mod(_)) {
                let mut calls = Calls { modules, module, topics: &mut others };
                calls.visit_item_mut(&mut (*item).clone());
            }
        }
    }
    for other in others {
        if topics.iter().all(|topic| topic.name != other.name) {
            topics.push(other);
        }
    }
    topics
}

/// The parts of `IDENT: Topic<Event> = Topic::new(name)`.
struct Declaration<'a> {
    ident: &'a Ident,
    name: &'a Expr,
    event: &'a Type,
}

/// Returns the parts of a constant or a static whose type is `Topic`.
fn declaration(item: &Item) -> Option<Declaration<'_>> {
    let (ident, ty, mut value) = match item {
        Item::Const(item) => (&item.ident, &*item.ty, &*item.expr),
        Item::Static(item) => (&item.ident, &*item.ty, &*item.expr),
        _ => return None,
    };
    let Type::Path(ty) = ty else { return None };
    let last = ty.path.segments.last().filter(|last| last.ident == "Topic")?;
    let PathArguments::AngleBracketed(generics) = &last.arguments else { return None };
    let GenericArgument::Type(event) = generics.args.first()? else { return None };

    // Skip the method calls that follow `Topic::new(name)`.
    while let Expr::MethodCall(call) = value {
        value = &call.receiver;
    }
    let Expr::Call(new) = value else { return None };
    Some(Declaration { ident, name: new.args.first()?, event })
}

/// Evaluates a string literal, or a constant that leads to one.
fn text_of(modules: &mut Modules, module: ModuleId, value: &Expr, depth: usize) -> Option<String> {
    match value {
        Expr::Lit(ExprLit { lit: Lit::Str(text), .. }) => Some(text.value()),
        Expr::Path(path) if depth < LONGEST_CHAIN => {
            let (module, item) = modules.resolve_value(module, &segments_of(&path.path))?;
            let Item::Const(constant) = &*item else { return None };
            text_of(modules, module, &constant.expr, depth + 1)
        }
        _ => None,
    }
}

/// Collects the calls of `Topic::new` outside of tests.
struct Calls<'a> {
    modules: &'a mut Modules,
    module: ModuleId,
    topics: &'a mut Vec<Topic>,
}

impl Calls<'_> {
    /// Returns the topic that a call creates, if the function is `Topic::new`.
    fn topic(&mut self, call: &ExprCall) -> Option<Topic> {
        let Expr::Path(function) = &*call.func else { return None };
        let new = function.path.segments.last().filter(|last| last.ident == "new")?;
        if call.args.len() != 1 {
            return None;
        }
        let name = call.args.first()?;

        let mut ty = segments_of(&function.path);
        ty.pop();
        match self.modules.resolve(self.module, &ty) {
            Some(Resolved::Item(_)) => return None,
            Some(Resolved::Extern(path)) => ty = path,
            None => {}
        }
        // A bare name comes from a glob, or from an import within the function.
        let is_topic = ty == ["Topic"] || ty.join("::").ends_with("topics::Topic");
        if !is_topic {
            return None;
        }
        Some(Topic::new(self.modules, self.module, name, &new.ident, syn::parse_quote!(_)))
    }
}

impl VisitMut for Calls<'_> {
    fn visit_expr_call_mut(&mut self, call: &mut ExprCall) {
        if let Some(topic) = self.topic(call) {
            self.topics.push(topic);
        }
        visit_mut::visit_expr_call_mut(self, call);
    }

    fn visit_item_fn_mut(&mut self, item: &mut ItemFn) {
        let mut names = item.attrs.iter().filter_map(|attribute| attribute.path().segments.last());
        if !names.any(|name| name.ident == "test") {
            visit_mut::visit_item_fn_mut(self, item);
        }
    }
}
