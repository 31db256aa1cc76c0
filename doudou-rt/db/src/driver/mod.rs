//! The pool and its connections, on top of the traits that each database implements.

mod connection;
pub(crate) mod errors;
mod hints;
mod idle;
#[cfg(any(feature = "mysql", feature = "postgres"))]
pub(crate) mod kill;
mod physical;
mod pool;
mod prepared;
#[cfg(any(feature = "mysql", feature = "postgres"))]
pub(crate) mod remote;
#[cfg(any(feature = "mysql", feature = "postgres"))]
pub(crate) mod replicas;
#[cfg(any(feature = "mysql", feature = "postgres"))]
pub(crate) mod role;
mod running;
pub(crate) mod snapshot;

pub(crate) use connection::Connection;
pub(crate) use physical::{
    Access, Attempt, BatchedRead, Batching, Cancel, ConnectionSource, Damage, Event, Failure,
    Outcome, PhysicalConnection, Script, Search, Step, StoredCode,
};
#[cfg(any(feature = "mysql", feature = "pipeline"))]
pub(crate) use pool::Place;
pub(crate) use pool::Pool;
pub use pool::in_background;
pub(crate) use prepared::{Keep, Prepared};

tokio::task_local! {
    /// Set while a transaction begins that only reads, and so needs no lock of the whole database.
    pub(crate) static ONLY_READS: ();
}
