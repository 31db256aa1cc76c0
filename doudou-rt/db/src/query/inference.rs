//! Chooses [`Optional`] for a filter whose marker nothing else decides, as in
//! `db.count(a.and(Filter::raw(…)))`.
//!
//! Inference ignores the defaults of type parameters. But it takes an associated type from a trait
//! object before it tries impls, and thereby binds the parameters of the trait. Should a compiler
//! stop doing so, only such calls are affected: they need `Condition::raw`.
//!
//! The first read decides, so a later delete of the same filter doesn't compile. Preferring
//! `Required` would instead break code that reads a filter and then passes it on as a `Filter<T>`.

use super::presence::Optional;

/// Holds for every type and marker.
pub trait Preference<P> {
    type Unit;
}

impl<Any: ?Sized, P> Preference<P> for Any {
    type Unit = ();
}

/// `(): Settled<P>` always holds, and makes `P` `Optional` if it is unknown at that point.
pub trait Settled<P> {}

impl<P> Settled<P> for () where dyn Preference<Optional, Unit = ()>: Preference<P, Unit = ()> {}
