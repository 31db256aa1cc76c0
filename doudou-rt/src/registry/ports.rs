//! The ports that a node registers, which `GDD_PUBLISHED_PORTS` may replace.

use super::JoinError;
use crate::Config;

/// The ports of a node. Each is `None` if the node lacks it, or if it isn't known in advance.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Ports {
    pub(crate) service: Option<u16>,
    pub(crate) manage: Option<u16>,
    pub(crate) gossip: Option<u16>,
}

impl Ports {
    /// Turns the listening ports into those at which other machines reach them.
    pub(crate) fn published(self, config: &Config) -> Result<Self, JoinError> {
        let published = config.port_mapping()?;
        let listening = [self.service, self.manage, self.gossip];
        // This also catches a pair in the wrong order.
        if let Some((inner, outer)) =
            published.iter().find(|(inner, _)| !listening.contains(&Some(**inner)))
        {
            return Err(JoinError::Node(format!(
                "GDD_PUBLISHED_PORTS has `{outer}:{inner}`, but {inner} is not this node's \
                 GDD_PORT, GDD_MANAGE_PORT or GDD_MEM_PORT; write the published port first, as for \
                 `docker run -p`"
            )));
        }
        let publish = |port: u16| published.get(&port).copied().unwrap_or(port);
        Ok(Self {
            service: self.service.map(publish),
            manage: self.manage.map(publish),
            gossip: self.gossip.map(publish),
        })
    }
}
