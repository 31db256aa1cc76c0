//! The setting of `#[expose]`.

/// Whether a method is reachable through the public address of its workspace.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Exposure {
    #[default]
    Private,
    Public,
    /// Public, together with the server's MCP endpoint.
    WithTools,
}

impl super::Method {
    /// Whether `#[expose]` makes the method a part of the workspace's public API.
    #[must_use]
    pub fn is_exposed(&self) -> bool {
        self.exposure != Exposure::Private
    }
}
