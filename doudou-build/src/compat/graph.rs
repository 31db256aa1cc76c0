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
    ids: HashMap<([usize; 2], Context), PairId>,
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
        let (vertices, ids, normals) = Default::default();
        Self { old, new, success_code, vertices, ids, normals }
    }

    /// Returns the normal form of a schema in `document`, which is computed once.
    pub(super) fn normal(&mut self, document: &Document<'a>, usage: &Usage<'a>) -> Rc<Normal<'a>> {
        let mut ids: Vec<usize> = usage.nodes.iter().map(super::Node::id).collect();
        ids.sort_unstable();
        ids.dedup();
        let entry =
            self.normals.entry((ids, usage.values.iter().map(ToString::to_string).collect()));
        entry.or_insert_with(|| Rc::new(Normal::of(document, &usage.nodes, &usage.values))).clone()
    }

    /// Adds a pair, unless the graph has it already.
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

    fn outcome(&mut self, id: PairId) -> Rc<Outcome> {
        if let Some(outcome) = &self.vertices[id].outcome {
            return Rc::clone(outcome);
        }
        let (pair, context) = &*Rc::clone(&self.vertices[id].pair);
        let outcome = match pair {
            _ if !self.old.spend(0) => Outcome::default(),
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
            match requirement.candidates.pop_front() {
                Some(next) if self.search(next, &mut pending) => pending.push(requirement),
                Some(next) => self.vertices[next].dependents.push(requirement),
                None => {
                    let owner = &mut self.vertices[requirement.owner];
                    owner.breaks = Some(true);
                    pending.append(&mut owner.dependents);
                }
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
        let children = outcome.children.iter().map(|child| [*child].into());
        let choices = outcome
            .sent
            .iter()
            .map(|sent| sent.candidates.iter().map(|candidate| candidate.pair).collect());
        pending.extend(children.chain(choices).map(|candidates| Requirement { owner, candidates }));
        let breaks = outcome.findings.iter().any(|finding| finding.impact == Impact::Breaking);
        *self.vertices[owner].breaks.insert(breaks)
    }

    /// Returns the findings of a pair at any depth, except those that an earlier call returned.
    pub(super) fn findings(&mut self, root: PairId) -> Vec<Finding> {
        let mut findings = Vec::new();
        let mut queue = VecDeque::from([root]);
        while let Some(id) = queue.pop_front() {
            if !std::mem::replace(&mut self.vertices[id].reported, true) {
                let outcome = self.outcome(id);
                findings.extend_from_slice(&outcome.findings);
                queue.extend(&outcome.children);
                queue.extend(variants::assign(self, &outcome, &mut findings));
            }
        }
        findings
    }
}
