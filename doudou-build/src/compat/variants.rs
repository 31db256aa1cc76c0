//! Compares unions: each variant that the sender may use must fit a variant of the receiver.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};
use std::rc::Rc;

use super::graph::{Graph, PairId};
use super::normal::Alternative;
use super::pair::{Context, Finding, Outcome, Pair};
use super::variant::{Similarity, Variant};
use super::{ChangeKind, Effect, Side};

/// A variant of the sender.
pub(super) struct Sent {
    /// The variants of the receiver that may accept it, the most similar first.
    pub(super) candidates: Vec<Candidate>,
    /// The finding that applies if the receiver has no such variant.
    unmatched: Finding,
}

pub(super) struct Candidate {
    pub(super) pair: PairId,
    /// The position among the receiver's variants.
    receiver: usize,
    similarity: Similarity,
}

/// Finds the candidates for each variant of the sender.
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
    let received =
        receivers.iter().map(|receiver| unmatched(receiver, receiver_side, index.tag, context));
    let mut outcome = Outcome { received: received.collect(), ..Outcome::default() };
    for (position, sender) in senders.into_iter().flat_map(|sender| index.split(sender)).enumerate()
    {
        let mut ranked: Vec<(Similarity, usize)> = (index.candidates(&sender).into_iter())
            .take_while(|_| graph.old.spend(1 + sender.alternative.size() / 16))
            .filter_map(|at| Some((sender.similarity(&receivers[at])?, at)))
            .collect();
        ranked.sort_by_key(|(similarity, at)| (Reverse(*similarity), at.abs_diff(position)));
        // A more general variant must not hide a change: the receiver would lose fields.
        let best = ranked.first().map(|(similarity, _)| similarity.shared);
        ranked.retain(|(similarity, _)| Some(similarity.shared) == best);
        let candidates = ranked.into_iter().map(|(similarity, receiver)| {
            let alternatives = direction
                .order([&sender, &receivers[receiver]])
                .map(|variant| variant.alternative.clone());
            let at = [0, 1].map(|side| {
                alternatives[side]
                    .variant
                    .as_ref()
                    .map_or(&context.at[side], |pointers| &pointers.1)
                    .clone()
            });
            Candidate {
                pair: graph.add(Pair::Alternatives(alternatives), context.moved(at)),
                receiver,
                similarity,
            }
        });
        let unmatched = unmatched(&sender, sender_side, index.tag, context);
        outcome.sent.push(Sent { candidates: candidates.collect(), unmatched });
    }
    outcome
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
        choices
            .push((sent.candidates.iter().find(|candidate| !graph.breaks(candidate.pair)), sent));
    }
    choices.sort_by_key(|(fit, sent)| {
        Reverse((
            fit.or(sent.candidates.first()).map(|candidate| candidate.similarity),
            fit.is_some(),
        ))
    });
    let mut pairs = Vec::new();
    let mut is_free = vec![true; outcome.received.len()];
    for (fit, sent) in choices {
        // A variant that fits nowhere has changed, unless better matches took all its candidates.
        match fit.or_else(|| sent.candidates.iter().find(|candidate| is_free[candidate.receiver])) {
            Some(candidate) => {
                is_free[candidate.receiver] = false;
                pairs.push(candidate.pair);
            }
            None => findings.push(sent.unmatched.clone()),
        }
    }
    findings.extend(
        outcome
            .received
            .iter()
            .zip(is_free)
            .filter(|received| received.1)
            .map(|received| received.0.clone()),
    );
    pairs
}

fn unmatched(variant: &Variant<'_>, side: Side, tag: Option<&str>, context: &Context) -> Finding {
    let name = variant.words(tag);
    let mut context = context.clone();
    if side == Side::New {
        return context.finding(
            ChangeKind::VariantAdded,
            Effect::WIDER,
            &format!("{name} is a variant now"),
        );
    }
    if let Some((listed, _)) = &variant.alternative.variant {
        context.at[0] = listed.clone();
    }
    context.finding(
        ChangeKind::VariantRemoved,
        Effect::NARROWER,
        &format!("{name} is no longer a variant"),
    )
}

/// The receiver's variants by their tag, so that tagged unions are matched in linear time.
struct Index<'v, 'a> {
    variants: &'v [Variant<'a>],
    /// The field that distinguishes the most variants.
    tag: Option<&'a str>,
    by_key: HashMap<&'v str, Vec<usize>>,
    without_key: Vec<usize>,
}

impl<'v, 'a> Index<'v, 'a> {
    fn new(variants: &'v [Variant<'a>]) -> Self {
        let mut distinct: BTreeMap<&str, std::collections::HashSet<_>> = BTreeMap::new();
        for (field, values) in variants.iter().flat_map(|variant| &variant.enums) {
            distinct.entry(field).or_default().insert(values.keys().next());
        }
        let best = distinct.into_iter().max_by_key(|(_, values)| values.len());
        let tag = best.filter(|(_, values)| values.len() > 1).map(|(field, _)| field);
        let mut index = Self { variants, tag, by_key: HashMap::new(), without_key: Vec::new() };
        for (at, variant) in variants.iter().enumerate() {
            let keys = variant.keys(tag);
            index.without_key.extend(keys.is_empty().then_some(at));
            keys.into_iter().for_each(|key| index.by_key.entry(key).or_default().push(at));
        }
        index
    }

    fn candidates(&self, sender: &Variant<'a>) -> Vec<usize> {
        let Some(key) = sender.keys(self.tag).pop() else {
            return (0..self.variants.len()).collect();
        };
        self.by_key.get(key).into_iter().flatten().chain(&self.without_key).copied().collect()
    }

    /// Splits a variant with several tag values, unless one variant of the receiver has them all.
    fn split(&self, sender: Variant<'a>) -> Vec<Variant<'a>> {
        let keys = sender.keys(self.tag);
        let Some(tag) = self.tag.filter(|_| keys.len() > 1) else { return vec![sender] };
        let has_all = |at: usize| {
            let values = self.variants[at].enums.get(tag);
            values.is_some_and(|values| keys.iter().all(|key| values.contains_key(*key)))
        };
        if self.candidates(&sender).into_iter().any(has_all) {
            vec![sender]
        } else {
            sender.split(tag)
        }
    }
}
