//! Process-wide metrics, which every server exposes.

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

/// Returns the registry for metrics that belong to no server, such as those of clients.
pub(crate) fn shared() -> &'static Registry {
    &SHARED
}
