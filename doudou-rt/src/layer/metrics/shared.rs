//! What is counted for the whole process, and shown by each of its servers.

use std::sync::LazyLock;

use prometheus::Registry;

static SHARED: LazyLock<Registry> = LazyLock::new(|| {
    let registry = Registry::new();
    if let Some(failures) = doudou_cluster::discover::failure_counter() {
        // The first registration cannot collide with another.
        let _ = registry.register(Box::new(failures));
    }
    registry
});

/// The metrics of what belongs to no server or is there before it, such as clients.
pub(crate) fn shared() -> &'static Registry {
    &SHARED
}
