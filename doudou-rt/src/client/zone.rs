//! The zone that a client prefers if the program names none.

use doudou_text::is_first;

use crate::config::process::{non_empty, published_zone, switch};

/// Returns `GDD_MEM_ZONE` if `GDD_PREFER_ZONE` is on. `uses_gossip` is whether the client's nodes
/// are members of this node's cluster, and so probably have zones too.
///
/// A client is usually built before its server, so it can't wait for that server's `Config`.
pub(super) fn of_variables(uses_gossip: bool) -> Option<String> {
    let zone = non_empty("GDD_MEM_ZONE")?;
    // `Config::from_env` reports an invalid value.
    let is_preferred = switch("GDD_PREFER_ZONE");
    let is_undecided = is_preferred.is_none() && published_zone().is_none();
    if is_undecided && uses_gossip && is_first("client", "zone", 1) {
        doudou_text::log!(
            WARN,
            "GDD_MEM_ZONE is set, but this node's calls ignore zones; set GDD_PREFER_ZONE=on to \
             prefer its own zone, or `off` to end this warning"
        );
    }
    if is_preferred == Some(true) { Some(zone) } else { None }
}
