//! The markers for whether a filter may have optional parts.

/// Marks a [`Filter`](super::Filter) that may have optional parts.
#[derive(Debug)]
pub enum Optional {}

/// Marks a filter without optional parts, which is a [`Condition`](super::Condition).
#[derive(Debug)]
pub enum Required {}

/// A marker for whether a filter may have optional parts: [`Optional`] or [`Required`].
pub trait Presence {
    /// The marker of two combined filters. It is `Required` only if both are `Required`.
    type With<Other: Presence>: Presence;
    /// `Other` if [`Self::With`] drops it, so that no later use can decide it.
    #[doc(hidden)]
    type Dropped<Other>;
}

impl Presence for Optional {
    type With<Other: Presence> = Self;
    type Dropped<Other> = Other;
}

impl Presence for Required {
    type With<Other: Presence> = Other;
    type Dropped<Other> = ();
}
