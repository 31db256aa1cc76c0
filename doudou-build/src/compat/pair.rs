//! An old and a new schema, and the result of comparing their top level.

use std::rc::Rc;

use serde_json::Value;

use super::document::{Node, Pointer};
use super::graph::PairId;
use super::normal::{Alternative, Normal};
use super::variants::Sent;
use super::{ChangeKind, Direction, Effect, Impact};

/// Two things to compare. Here and in other arrays of two, the old one is first.
pub(super) enum Pair<'a> {
    Usages([Usage<'a>; 2]),
    Schemas([Rc<Normal<'a>>; 2]),
    /// One alternative of each schema.
    Alternatives([Rc<Alternative<'a>>; 2]),
}

/// The schema of a body, parameter, field or item as it is written there.
#[derive(Clone)]
pub(super) struct Usage<'a> {
    /// The schemas that all apply.
    pub(super) nodes: Vec<Node<'a>>,
    /// The values that a discriminator allows here. Empty for other fields.
    pub(super) values: Vec<Value>,
}

impl<'a> From<&[Node<'a>]> for Usage<'a> {
    fn from(nodes: &[Node<'a>]) -> Self {
        Self { nodes: nodes.to_vec(), values: Vec::new() }
    }
}

/// The encoding of a value.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Medium {
    Json,
    /// A parameter or header, which is absent instead of `null`.
    Text,
    /// An object whose fields are parameters.
    Form,
}

/// The circumstances in which a pair is compared.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Context {
    pub(super) direction: Direction,
    pub(super) medium: Medium,
    /// The locations to report.
    pub(super) at: [Pointer; 2],
}

impl Context {
    pub(super) fn moved(&self, at: [Pointer; 2]) -> Self {
        Self { at, ..*self }
    }

    pub(super) fn finding(&self, kind: ChangeKind, effect: Effect, text: &str) -> Finding {
        let impact = effect.impact(self.direction);
        Finding {
            kind,
            impact,
            is_wider: effect.wider,
            context: self.clone(),
            text: text.to_owned(),
        }
    }
}

/// A change of a schema.
#[derive(Clone)]
pub(super) struct Finding {
    pub(super) kind: ChangeKind,
    pub(super) impact: Impact,
    pub(super) is_wider: bool,
    pub(super) context: Context,
    /// The message without the name of the location.
    pub(super) text: String,
}

#[derive(Default)]
pub(super) struct Outcome {
    pub(super) findings: Vec<Finding>,
    /// The nested pairs, which must all be compatible.
    pub(super) children: Vec<PairId>,
    /// The variants that the sender of a union may use.
    pub(super) sent: Vec<Sent>,
    /// For each variant of the receiver, the finding that applies if no sent variant matches it.
    pub(super) received: Vec<Finding>,
}
