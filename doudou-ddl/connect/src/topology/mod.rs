//! Chooses among several servers, and refuses the topologies on which a guarantee would not hold.

mod hosts;
mod silence;

pub use hosts::{Host, READ_ONLY, Rank, choose, list_causes};

use crate::Error;

/// Returns the warning about an unsafe topology, if `DB_ALLOW_UNSAFE_TOPOLOGY` allows it.
///
/// # Errors
/// Otherwise fails with the problem, the way out and the name of that variable.
pub fn refuse_or_warn(is_allowed: bool, problem: &str, way_out: &str) -> Result<String, Error> {
    if is_allowed {
        Ok(format!("DB_ALLOW_UNSAFE_TOPOLOGY is set, but {problem}; {way_out}"))
    } else {
        Err(Error::Topology(format!(
            "{problem}; {way_out}. DB_ALLOW_UNSAFE_TOPOLOGY=true accepts the risk"
        )))
    }
}
