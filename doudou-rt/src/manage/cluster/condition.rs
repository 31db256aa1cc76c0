//! The displayed state of a member, and its icon.

use super::super::html::Html;
use crate::registry::{Member, MemberState};

/// The displayed state of a member. Each has a distinct shape in `marks.svg`, so colour is not
/// needed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Condition {
    Alive,
    /// Alive, but shutting down.
    Draining,
    Suspect,
    Left,
    Dead,
}

impl Condition {
    pub(super) const ALL: [Self; 5] =
        [Self::Alive, Self::Draining, Self::Suspect, Self::Left, Self::Dead];

    pub(super) fn of(member: &Member) -> Self {
        match member.state {
            MemberState::Alive if is_draining(member) => Self::Draining,
            MemberState::Alive => Self::Alive,
            MemberState::Suspect => Self::Suspect,
            MemberState::Left => Self::Left,
            _ => Self::Dead,
        }
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Alive => "alive",
            Self::Draining => "draining",
            Self::Suspect => "suspect",
            Self::Left => "left",
            Self::Dead => "dead",
        }
    }

    /// The inline icon, shown next to a label.
    pub(super) fn mark(self) -> Html {
        Html::element(
            "svg",
            [("class", &"mark"), ("viewBox", &"-7 -7 14 14"), ("aria-hidden", &"true")],
            &self.sign(),
        )
    }

    /// The icon for the diagram, centred on the origin.
    pub(super) fn sign(self) -> Html {
        let place = format_args!("#mark-{}", self.name());
        Html::element("use", [("href", &place)], &Html::default())
    }
}

pub(super) fn is_draining(member: &Member) -> bool {
    member.record.as_ref().is_some_and(|record| record.draining)
}
