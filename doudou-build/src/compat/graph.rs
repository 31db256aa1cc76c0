//! The graph of schema pairs, and the search for breaking changes in it.
//!
//! Each pair is evaluated once and nothing recurses, so references may be long or cyclic.

use std::collections::{HashMap, VecDeque};
use std::rc::Rc;

use super::document::Document;
use super::normal::{Normal, value_text};
use super::pair::{Context, Finding, Outcome, Pair, Usage};
use super::{Impact, constraints, envelope, schema, variants};

/// The position of a pair in the graph.
pub(super) type PairId = usize;

pub(super) struct Graph<'a> {
    pub(super) old: Document<'a>,
    pub(super) new: Document<'a>,
    /// The JSON text of the code of success, if the new document has an envelope.
    pub(super) success_code: Option<String>,
    vertices: Vec<Vertex<'a>>,
    /// The pairs of schemas, by the addresses of their normal forms and their context.
    ids: HashMap<([usize; 2], Context), PairId>,
    /// The normal forms, by the ids of a usage's nodes and the text of its values.
    normals: HashMap<(Vec<usize>, Vec<String>), Rc<Normal<'a>>>,
}

struct Vertex<'a> {
    pair: Rc<(Pair<'a>, Context)>,
    outcome: Option<Rc<Outcome>>,
    /// Whether the pair is known to break clients. `None` until a search reaches it.
    breaks: Option<bool>,
    /// The requirements that currently rely on this pair being compatible.
    dependents: Vec<Requirement>,
    reported: bool,
}

/// A condition for `owner` to be compatible: one of the candidates must be.
struct Requirement {
    owner: PairId,
    candidates: VecDeque<PairId>,
}

impl<'a> Graph<'a> {
    pub(super) fn new(old: Document<'a>, new: Document<'a>) -> Self {
        let success_code = envelope::success_code(&new).map(value_text);
        Self {
            old,
            new,
            success_code,
            vertices: Vec::new(),
            ids: HashMap::new(),
            normals: HashMap::new(),
        }
    }

    /// Returns the normal form of a schema in `document`, which is computed once.
    pub(super) fn normal(&mut self, document: &Document<'a>, usage: &Usage<'a>) -> Rc<Normal<'a>> {
        let mut ids: Vec<usize> = usage.nodes.iter().map(super::Node::id).collect();
        ids.sort_unstable();
        ids.dedup();
        let values = usage.values.iter().map(ToString::to_string).collect();
        let entry = self.normals.entry((ids, values));
        entry.or_insert_with(|| Rc::new(Normal::of(document, &usage.nodes, &usage.values))).clone()
    }

    /// Adds a pair and returns its id. Two schemas that the graph has already keep their id.
    pub(super) fn add(&mut self, pair: Pair<'a>, context: Context) -> PairId {
        self.old.spend(1);
        let next = self.vertices.len();
        if let Pair::Schemas(normals) = &pair {
            let key = (normals.each_ref().map(|normal| Rc::as_ptr(normal).addr()), context.clone());
            let id = *self.ids.entry(key).or_insert(next);
            if id != next {
                return id;
            }
        }
        let pair = Rc::new((pair, context));
        self.vertices.push(Vertex {
            pair,
            outcome: None,
            breaks: None,
            dependents: Vec::new(),
            reported: false,
        });
        next
    }

    /// Compares the top level of a pair, once. Beyond the work limit, the outcome is empty.
    fn outcome(&mut self, id: PairId) -> Rc<Outcome> {
        if let Some(outcome) = &self.vertices[id].outcome {
            return Rc::clone(outcome);
        }
        let (pair, context) = &*Rc::clone(&self.vertices[id].pair);
        let has_budget = self.old.spend(0);
        let outcome = match pair {
            _ if !has_budget => Outcome::default(),
            Pair::Usages(usages) => schema::compare_usages(self, usages, context),
            Pair::Schemas(normals) => schema::compare(self, normals, context),
            Pair::Alternatives([old, new]) => constraints::compare(self, old, new, context),
        };
        Rc::clone(self.vertices[id].outcome.insert(Rc::new(outcome)))
    }

    /// Whether a pair has a breaking change at any depth.
    ///
    /// Pairs count as compatible until one is found to break. The requirements that relied on it
    /// then move on to their next candidate, or break their owner.
    pub(super) fn breaks(&mut self, id: PairId) -> bool {
        let mut pending = Vec::new();
        self.search(id, &mut pending);
        while let Some(mut requirement) = pending.pop() {
            if self.vertices[requirement.owner].breaks == Some(true) {
                continue;
            }
            let Some(candidate) = requirement.candidates.pop_front() else {
                // All candidates break, so the owner does too.
                let owner = &mut self.vertices[requirement.owner];
                owner.breaks = Some(true);
                pending.append(&mut owner.dependents);
                continue;
            };

            let candidate_breaks = self.search(candidate, &mut pending);
            if candidate_breaks {
                pending.push(requirement);
            } else {
                self.vertices[candidate].dependents.push(requirement);
            }
        }
        self.vertices[id].breaks == Some(true)
    }

    /// Queues the requirements of a pair at its first visit. Returns whether it is known to break.
    fn search(&mut self, owner: PairId, pending: &mut Vec<Requirement>) -> bool {
        if let Some(breaks) = self.vertices[owner].breaks {
            return breaks;
        }
        let outcome = self.outcome(owner);
        for &child in &outcome.children {
            pending.push(Requirement { owner, candidates: VecDeque::from([child]) });
        }
        for sent in &outcome.sent {
            let candidates = sent.candidates.iter().map(|candidate| candidate.pair).collect();
            pending.push(Requirement { owner, candidates });
        }

        let breaks = outcome.findings.iter().any(|finding| finding.impact == Impact::Breaking);
        self.vertices[owner].breaks = Some(breaks);
        breaks
    }

    /// Returns the findings of a pair at any depth, except those that an earlier call returned.
    pub(super) fn findings(&mut self, root: PairId) -> Vec<Finding> {
        let mut findings = Vec::new();
        let mut queue = VecDeque::from([root]);
        while let Some(id) = queue.pop_front() {
            if self.vertices[id].reported {
                continue;
            }
            self.vertices[id].reported = true;

            let outcome = self.outcome(id);
            findings.extend_from_slice(&outcome.findings);
            queue.extend(&outcome.children);
            queue.extend(variants::assign(self, &outcome, &mut findings));
        }
        findings
    }
}
