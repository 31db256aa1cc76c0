//! The way of one request from hyper to the service, and of its response back.

pub(super) mod detached;
pub(super) mod dispatch;
mod event_streams;
mod exchange;
pub(super) mod outgoing;
