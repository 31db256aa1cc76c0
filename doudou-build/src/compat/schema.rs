//! Compares the sets of values that two schemas allow.

use std::rc::Rc;

use super::document::{Document, Pointer};
use super::graph::Graph;
use super::normal::{Normal, Types, unwrap};
use super::pair::{Context, Finding, Medium, Outcome, Pair, Usage};
use super::{ChangeKind, Direction, Effect, constraints, variants};

/// A usage with its references followed.
struct Resolved<'a> {
    normal: Rc<Normal<'a>>,
    /// Whether the usage adds `null` to the declared schema.
    adds_null: bool,
    /// The location of the usage itself.
    used: Pointer,
    /// The location of the schema that it refers to. Equal to `used` if that is written in place.
    declared: Pointer,
}

impl Resolved<'_> {
    fn allows_null(&self) -> bool {
        self.adds_null || self.normal.null
    }

    fn is_typed(&self) -> bool {
        self.normal.alternatives.iter().all(|alternative| alternative.types != Types::ALL)
    }
}

/// Follows the references of a usage. One without schemas has the location `parent`.
fn resolve<'a>(
    graph: &mut Graph<'a>,
    document: &Document<'a>,
    usage: &Usage<'a>,
    parent: &Pointer,
) -> Resolved<'a> {
    let mut usage = usage.clone();
    let mut adds_null = false;
    let location = |usage: &Usage<'_>| usage.nodes.last().map_or(parent, |node| &node.at).clone();
    let used = location(&usage);
    if let [only] = &mut usage.nodes[..] {
        let unwrapped = unwrap(document, only);
        *only = unwrapped.node;
        adds_null = unwrapped.null && usage.values.is_empty();
    }
    let target = location(&usage);
    let declared = if target.is_inside(&used) { used.clone() } else { target };
    Resolved { normal: graph.normal(document, &usage), adds_null, used, declared }
}

/// Compares the nullability of two usages, and links to the comparison of their schemas.
pub(super) fn compare_usages<'a>(
    graph: &mut Graph<'a>,
    [old, new]: &[Usage<'a>; 2],
    context: &Context,
) -> Outcome {
    let old = resolve(graph, &graph.old.clone(), old, &context.at[0]);
    let new = resolve(graph, &graph.new.clone(), new, &context.at[1]);

    // A change is in the declaration, unless the usage now names another type.
    let used = context.moved([old.used.clone(), new.used.clone()]);
    let declared = if old.declared == new.declared || is_renamed(graph, &old, &new) {
        context.moved([old.declared.clone(), new.declared.clone()])
    } else {
        used.clone()
    };

    let mut outcome = Outcome::default();
    let null_changed = old.allows_null() != new.allows_null();
    // An untyped schema allows `null` anyway, so that isn't reported separately.
    if null_changed && context.medium == Medium::Json && old.is_typed() && new.is_typed() {
        let (effect, text) = if new.allows_null() {
            (Effect::WIDER, "`null` is now allowed")
        } else {
            (Effect::NARROWER, "`null` is no longer allowed")
        };
        let is_in_declaration = old.adds_null == new.adds_null && old.declared == new.declared;
        let at = if is_in_declaration { &declared } else { &used };
        outcome.findings.push(at.finding(ChangeKind::Null, effect, text));
    }
    outcome.children.push(graph.add(Pair::Schemas([old.normal, new.normal]), declared));
    outcome
}

/// Whether two declarations count as one schema under two names: they have the same JSON types, and
/// neither is a named schema that the other document has too.
fn is_renamed(graph: &Graph<'_>, old: &Resolved<'_>, new: &Resolved<'_>) -> bool {
    let exists_in = |document: &Document<'_>, at: &Pointer| {
        at.schema_name().is_some() && document.node(at).is_some()
    };
    old.normal.types() == new.normal.types()
        && !exists_in(&graph.new, &old.declared)
        && !exists_in(&graph.old, &new.declared)
}

/// Compares the top level of two schemas in their normal form.
pub(super) fn compare<'a>(
    graph: &mut Graph<'a>,
    [old, new]: &[Rc<Normal<'a>>; 2],
    context: &Context,
) -> Outcome {
    if let Some(outcome) = compare_item_or_list(graph, old, new, context) {
        return outcome;
    }
    if let ([old], [new]) = (&old.alternatives[..], &new.alternatives[..]) {
        return constraints::compare(graph, old, new, context);
    }

    // At least one schema is a union.
    let is_untyped = |normal: &Normal<'_>| normal.alternatives.len() == 1 && normal.is_any();
    let gains_or_loses_type = (is_untyped(old) || is_untyped(new)) && old.types() != new.types();
    let have_common_type = old.types().has(new.types());
    if gains_or_loses_type || !have_common_type {
        let findings = vec![type_change(old.types(), new.types(), context)];
        return Outcome { findings, ..Outcome::default() };
    }
    variants::compare(graph, [&old.alternatives[..], &new.alternatives[..]], context)
}

/// Compares a parameter or part that was one value or a list with one that is a list. As text, one
/// value is a list with one item.
fn compare_item_or_list<'a>(
    graph: &mut Graph<'a>,
    old: &Normal<'a>,
    new: &Normal<'a>,
    context: &Context,
) -> Option<Outcome> {
    if context.medium != Medium::Text || context.direction != Direction::Request {
        return None;
    }
    let [one, other] = &old.alternatives[..] else { return None };
    let [new_list] = &new.alternatives[..] else { return None };
    let (old_list, old_single) =
        if one.types == Types::ARRAY { (one, other) } else { (other, one) };
    let are_lists = old_list.types == Types::ARRAY && new_list.types == Types::ARRAY;
    if !are_lists || old_single.types.has(Types::ARRAY) {
        return None;
    }
    let new_items = Normal::of(&graph.new, &new_list.items, &[]);
    let [new_item] = &new_items.alternatives[..] else { return None };

    let lists = Pair::Alternatives([Rc::clone(old_list), Rc::clone(new_list)]);
    let items = Pair::Alternatives([Rc::clone(old_single), Rc::clone(new_item)]);
    let children = vec![graph.add(lists, context.clone()), graph.add(items, context.clone())];
    Some(Outcome { children, ..Outcome::default() })
}

pub(super) fn type_change(old: Types, new: Types, context: &Context) -> Finding {
    let effect = Effect { narrower: new.lacks(old), wider: old.lacks(new) };
    let text = format!("the type changed from {} to {}", old.words(), new.words());
    context.finding(ChangeKind::Type, effect, &text)
}
