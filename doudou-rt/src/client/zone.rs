//! The zone that a client prefers if the program names none.

use doudou_text::is_first;

use crate::config::Overrides;
use crate::config::process::non_empty;
use crate::config::variables::PREFER_ZONE;

/// Returns `GDD_MEM_ZONE` if `GDD_PREFER_ZONE` is on. `uses_gossip` is whether the client's nodes
/// are members of this node's cluster, and so probably have zones too.
pub(super) fn of_process(uses_gossip: bool) -> Option<String> {
    let zone = non_empty("GDD_MEM_ZONE")?;
    // `Config::from_env` reports an invalid value.
    let is_preferred = Overrides::default().given(&PREFER_ZONE).ok()?;
    if is_preferred.is_none() && uses_gossip && is_first("client", "zone", 1) {
        doudou_text::log!(
            target: "doudou_rt::client", WARN,
            "GDD_MEM_ZONE is set, but this node's calls ignore zones; set GDD_PREFER_ZONE=on to \
             prefer its own zone, or `off` to end this warning"
        );
    }
    if is_preferred == Some(true) { Some(zone) } else { None }
}
