//! Protocol tests with a few nodes in virtual time.

mod bounds;
mod hooks;
mod hostile;
mod join_status;
mod names;
mod net;
mod partitions;
mod records;
mod released;
mod rules;
mod unreachable;

use std::time::Duration;

use net::{Net, addr, record, sealed, settings};

const SECOND: Duration = Duration::from_secs(1);
