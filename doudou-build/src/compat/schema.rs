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
    used: Pointer,
    declared: Pointer,
}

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
        let found = unwrap(document, only);
        *only = found.node;
        adds_null = found.null && usage.values.is_empty();
    }
    let declared = Some(location(&usage)).filter(|at| !at.is_inside(&used));
    let declared = declared.unwrap_or_else(|| used.clone());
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
    let is_renamed = || {
        let exists = |at: &Pointer, other: &Document<'_>| {
            at.schema_name().is_some() && other.node(at).is_some()
        };
        old.normal.types() == new.normal.types()
            && !exists(&old.declared, &graph.new)
            && !exists(&new.declared, &graph.old)
    };
    let used = context.moved([old.used.clone(), new.used.clone()]);
    let declared = if old.declared == new.declared || is_renamed() {
        context.moved([old.declared.clone(), new.declared.clone()])
    } else {
        used.clone()
    };
    let mut outcome = Outcome::default();
    let [was, is] = [&old, &new].map(|resolved| resolved.adds_null || resolved.normal.null);
    // An untyped schema allows `null` anyway, so that isn't reported separately.
    let is_typed = |resolved: &Resolved<'_>| {
        resolved.normal.alternatives.iter().all(|alternative| alternative.types != Types::ALL)
    };
    if was != is && context.medium == Medium::Json && is_typed(&old) && is_typed(&new) {
        let (effect, text) = if is {
            (Effect::WIDER, "`null` is now allowed")
        } else {
            (Effect::NARROWER, "`null` is no longer allowed")
        };
        let is_shared = old.adds_null == new.adds_null && old.declared == new.declared;
        let at = if is_shared { &declared } else { &used };
        outcome.findings.push(at.finding(ChangeKind::Null, effect, text));
    }
    outcome.children.push(graph.add(Pair::Schemas([old.normal, new.normal]), declared));
    outcome
}

pub(super) fn compare<'a>(
    graph: &mut Graph<'a>,
    [old, new]: &[Rc<Normal<'a>>; 2],
    context: &Context,
) -> Outcome {
    let is_untyped = |normal: &Normal<'_>| normal.alternatives.len() == 1 && normal.is_any();
    if let Some(outcome) = compare_item_or_list(graph, old, new, context) {
        return outcome;
    }
    match (&old.alternatives[..], &new.alternatives[..]) {
        ([old], [new]) => constraints::compare(graph, old, new, context),
        _ if (is_untyped(old) || is_untyped(new)) && old.types() != new.types()
            || !old.types().has(new.types()) =>
        {
            let findings = vec![type_change(old.types(), new.types(), context)];
            Outcome { findings, ..Outcome::default() }
        }
        (old, new) => variants::compare(graph, [old, new], context),
    }
}

/// Compares a parameter or part that was one value or a list with one that is a list. As text, one
/// value is a list with one item.
fn compare_item_or_list<'a>(
    graph: &mut Graph<'a>,
    old: &Normal<'a>,
    new: &Normal<'a>,
    context: &Context,
) -> Option<Outcome> {
    let ([one, other], [new]) = (&old.alternatives[..], &new.alternatives[..]) else { return None };
    let (list, single) = if one.types == Types::ARRAY { (one, other) } else { (other, one) };
    let is_text = context.medium == Medium::Text && context.direction == Direction::Request;
    if !is_text || [list.types, new.types] != [Types::ARRAY; 2] || single.types.has(Types::ARRAY) {
        return None;
    }
    let [item] = Normal::of(&graph.new, &new.items, &[]).alternatives.try_into().ok()?;
    let pairs = [[list.clone(), new.clone()], [single.clone(), item]];
    let children = pairs.map(|pair| graph.add(Pair::Alternatives(pair), context.clone())).into();
    Some(Outcome { children, ..Outcome::default() })
}

pub(super) fn type_change(old: Types, new: Types, context: &Context) -> Finding {
    let effect = Effect { narrower: new.lacks(old), wider: old.lacks(new) };
    let text = format!("the type changed from {} to {}", old.words(), new.words());
    context.finding(ChangeKind::Type, effect, &text)
}
