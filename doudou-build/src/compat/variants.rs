//! Compares unions: each variant that the sender may use must fit a variant of the receiver.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::rc::Rc;

use super::document::Pointer;
use super::graph::{Graph, PairId};
use super::normal::Alternative;
use super::pair::{Context, Finding, Outcome, Pair};
use super::variant::{Similarity, Variant};
use super::{ChangeKind, Direction, Effect, Side};

/// A variant of the sender.
pub(super) struct Sent {
    /// The variants of the receiver that may accept it, the most similar first.
    pub(super) candidates: Vec<Candidate>,
    /// The finding that applies if the receiver has no such variant.
    unmatched: Finding,
    role: Role,
}

/// The meaning of a sent variant in the union of an envelope's answers.
///
/// Another program's document describes all those answers as one object, which has the result's
/// data. A change of that data must be reported for the result, and not as a new variant.
#[derive(Clone, Copy, PartialEq)]
enum Role {
    /// The answer with the code of success. It chooses its counterpart first.
    Result,
    /// The answer with any other code. It may share its counterpart.
    AnyError,
    /// A declared error, or a variant of any other union.
    Other,
}

impl Role {
    /// `success` has the key of the envelope's code and the code of success, if the union is one.
    fn of(variant: &Variant<'_>, success: Option<(&str, &str)>) -> Self {
        let Some((key, code)) = success else { return Self::Other };
        match variant.enums.get(key) {
            Some(codes) if codes.contains_key(code) => Self::Result,
            Some(_) => Self::Other,
            None => Self::AnyError,
        }
    }
}

/// Returns the field in which the first of `variants` has only the code of success.
fn code_key<'a>(variants: &[Variant<'a>], success_code: &str) -> Option<&'a str> {
    let mut fields = variants.first()?.enums.iter();
    let (key, _) =
        fields.find(|(_, codes)| codes.len() == 1 && codes.contains_key(success_code))?;
    Some(key)
}

/// A variant of the receiver that may accept a sent variant.
pub(super) struct Candidate {
    /// The comparison of the two variants.
    pub(super) pair: PairId,
    /// The position among the receiver's variants.
    receiver: usize,
    similarity: Similarity,
}

/// A variant of the receiver that has values in common with a sent variant.
struct Overlap {
    /// The position among the receiver's variants.
    receiver: usize,
    similarity: Similarity,
}

/// Finds the candidates for each variant of the sender, and adds their pairs to the graph.
/// [`assign`] later chooses among them.
pub(super) fn compare<'a>(
    graph: &mut Graph<'a>,
    [old, new]: [&[Rc<Alternative<'a>>]; 2],
    context: &Context,
) -> Outcome {
    let direction = context.direction;
    let [senders, receivers] =
        direction.order([Variant::all(&graph.old, old), Variant::all(&graph.new, new)]);
    let [sender_side, receiver_side] = direction.order([Side::Old, Side::New]);
    let index = Index::new(&receivers);

    let mut outcome = Outcome::default();
    for receiver in &receivers {
        outcome.received.push(unmatched(receiver, receiver_side, index.tag, context));
    }

    let success_code = match direction {
        Direction::Request => None,
        Direction::Response => graph.success_code.clone(),
    };
    let success = success_code.as_deref().and_then(|code| Some((code_key(&senders, code)?, code)));

    let split_senders = senders.into_iter().flat_map(|sender| index.split(sender));
    for (position, sender) in split_senders.enumerate() {
        let mut candidates = Vec::new();
        for Overlap { receiver, similarity } in best_overlaps(graph, &index, &sender, position) {
            let [old_variant, new_variant] = direction.order([&sender, &receivers[receiver]]);
            let pair = add_pair(graph, old_variant, new_variant, context);
            candidates.push(Candidate { pair, receiver, similarity });
        }
        let unmatched = unmatched(&sender, sender_side, index.tag, context);
        outcome.sent.push(Sent { candidates, unmatched, role: Role::of(&sender, success) });
    }
    outcome
}

/// Returns the receiver's variants that share the most enum fields with `sender`, and then the most
/// fields. The most similar is first; among equals, the one nearest to the sender's own `position`.
fn best_overlaps<'a>(
    graph: &Graph<'a>,
    index: &Index<'_, 'a>,
    sender: &Variant<'a>,
    position: usize,
) -> Vec<Overlap> {
    let mut overlaps = Vec::new();
    for receiver in index.candidates(sender) {
        let has_budget = graph.old.spend(1 + sender.alternative.size() / 16);
        if !has_budget {
            break;
        }
        if let Some(similarity) = sender.similarity(&index.variants[receiver]) {
            overlaps.push(Overlap { receiver, similarity });
        }
    }
    overlaps
        .sort_by_key(|overlap| (Reverse(overlap.similarity), overlap.receiver.abs_diff(position)));

    // A more general variant must not hide a change: the receiver would lose fields.
    if let Some(best) = overlaps.first() {
        let most_shared = best.similarity.shared;
        overlaps.retain(|overlap| overlap.similarity.shared == most_shared);
    }
    overlaps
}

/// Adds the comparison of an old and a new variant to the graph.
fn add_pair<'a>(
    graph: &mut Graph<'a>,
    old: &Variant<'a>,
    new: &Variant<'a>,
    context: &Context,
) -> PairId {
    let [old_union, new_union] = &context.at;
    let at = [declaration(old, old_union), declaration(new, new_union)];
    let alternatives = [Rc::clone(&old.alternative), Rc::clone(&new.alternative)];
    graph.add(Pair::Alternatives(alternatives), context.moved(at))
}

/// Returns the location at which a variant is declared. One that no `oneOf` or `anyOf` lists has
/// that of its whole `schema`.
fn declaration(variant: &Variant<'_>, schema: &Pointer) -> Pointer {
    match &variant.alternative.variant {
        Some(location) => location.declared_at.clone(),
        None => schema.clone(),
    }
}

/// A sent variant, with the first of its candidates that has no breaking change.
struct Choice<'o> {
    sent: &'o Sent,
    compatible: Option<&'o Candidate>,
}

/// Chooses a candidate for each sent variant and returns the chosen pairs. Adds a finding for each
/// variant that is left over.
pub(super) fn assign(
    graph: &mut Graph<'_>,
    outcome: &Outcome,
    findings: &mut Vec<Finding>,
) -> Vec<PairId> {
    let mut choices = Vec::new();
    for sent in &outcome.sent {
        let compatible = sent.candidates.iter().find(|candidate| !graph.breaks(candidate.pair));
        choices.push(Choice { sent, compatible });
    }
    // An envelope's result chooses first. The best matches follow: by similarity, and then those
    // that are compatible.
    choices.sort_by_key(|choice| {
        let preferred = choice.compatible.or(choice.sent.candidates.first());
        let similarity = preferred.map(|candidate| candidate.similarity);
        Reverse((choice.sent.role == Role::Result, similarity, choice.compatible.is_some()))
    });

    let mut pairs = Vec::new();
    let mut is_free = vec![true; outcome.received.len()];
    for Choice { sent, compatible } in choices {
        // A variant that fits nowhere has changed, unless better matches took all its candidates.
        let free = sent.candidates.iter().find(|candidate| is_free[candidate.receiver]);
        let shared = if sent.role == Role::AnyError { sent.candidates.first() } else { None };
        match compatible.or(free).or(shared) {
            Some(candidate) => {
                is_free[candidate.receiver] = false;
                pairs.push(candidate.pair);
            }
            None => findings.push(sent.unmatched.clone()),
        }
    }

    for (receiver, finding) in outcome.received.iter().enumerate() {
        if is_free[receiver] {
            findings.push(finding.clone());
        }
    }
    pairs
}

/// Returns the finding for a variant that only the document `side` has: it was added or removed.
fn unmatched(variant: &Variant<'_>, side: Side, tag: Option<&str>, context: &Context) -> Finding {
    let name = variant.words(tag);
    if side == Side::New {
        let text = format!("{name} is a variant now");
        return context.finding(ChangeKind::VariantAdded, Effect::WIDER, &text);
    }

    // The finding points at the variant's entry in the old union.
    let [mut old_at, new_at] = context.at.clone();
    if let Some(location) = &variant.alternative.variant {
        old_at = location.listed_at.clone();
    }
    let text = format!("{name} is no longer a variant");
    context.moved([old_at, new_at]).finding(ChangeKind::VariantRemoved, Effect::NARROWER, &text)
}

/// The receiver's variants by their tag, so that tagged unions are matched in linear time.
struct Index<'v, 'a> {
    variants: &'v [Variant<'a>],
    /// The field that distinguishes the most variants.
    tag: Option<&'a str>,
    /// The positions of the variants, by each of their [`Variant::keys`].
    by_key: HashMap<&'v str, Vec<usize>>,
    /// The positions of the variants without a key, which may accept any sender.
    without_key: Vec<usize>,
}

impl<'v, 'a> Index<'v, 'a> {
    fn new(variants: &'v [Variant<'a>]) -> Self {
        let tag = find_tag(variants);
        let mut index = Self { variants, tag, by_key: HashMap::new(), without_key: Vec::new() };
        for (position, variant) in variants.iter().enumerate() {
            let keys = variant.keys(tag);
            if keys.is_empty() {
                index.without_key.push(position);
            }
            for key in keys {
                index.by_key.entry(key).or_default().push(position);
            }
        }
        index
    }

    /// Returns the positions of the variants that may accept `sender`: those with its key, and those
    /// without any. For a sender without a key, these are all variants.
    fn candidates(&self, sender: &Variant<'a>) -> Vec<usize> {
        // After `split`, one key is enough: some variant has all of them, or there is only one.
        let Some(key) = sender.keys(self.tag).pop() else {
            return (0..self.variants.len()).collect();
        };
        let with_key = self.by_key.get(key).into_iter().flatten();
        with_key.chain(&self.without_key).copied().collect()
    }

    /// Splits a variant with several tag values, unless one variant of the receiver has them all.
    fn split(&self, sender: Variant<'a>) -> Vec<Variant<'a>> {
        let Some(tag) = self.tag else { return vec![sender] };
        let keys = sender.keys(self.tag);
        if keys.len() <= 1 {
            return vec![sender];
        }

        let has_all_keys = |position: usize| {
            let values = self.variants[position].enums.get(tag);
            values.is_some_and(|values| keys.iter().all(|key| values.contains_key(*key)))
        };
        if self.candidates(&sender).into_iter().any(has_all_keys) {
            vec![sender]
        } else {
            sender.split(tag)
        }
    }
}

/// Returns the field that distinguishes the most variants, judged by the first value that each
/// variant lists for it. Returns `None` if no field distinguishes any.
fn find_tag<'a>(variants: &[Variant<'a>]) -> Option<&'a str> {
    let mut first_values: BTreeMap<&'a str, HashSet<Option<&String>>> = BTreeMap::new();
    for variant in variants {
        for (&field, values) in &variant.enums {
            first_values.entry(field).or_default().insert(values.keys().next());
        }
    }

    let (field, values) = first_values.into_iter().max_by_key(|(_, values)| values.len())?;
    if values.len() > 1 { Some(field) } else { None }
}
