//! Fair queues with load shedding, for the connection pool, SQLite's writer and the CPU.
//!
//! A queue sheds a request by marking its [`Ticket`]. The server then drops the handler and sends
//! the 503. An error would not do, because a handler could ignore it and write afterwards.

mod abandoned;
mod backlog;
mod order;
mod queue;
#[cfg(test)]
mod tests;
mod throttle;
mod ticket;

pub use abandoned::{finish_abandoned, take_waiter};
pub use backlog::Backlog;
pub use queue::{Parcel, Permit, Queue};
pub use throttle::Throttle;
pub use ticket::{Flow, Harmless, Resource, Ticket, Verdict, harmless};
