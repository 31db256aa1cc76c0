//! Registration and discovery in external registries.

mod names;
#[cfg(feature = "etcd")]
mod real;
mod scripted_nacos;
mod settings;
mod shutdown;

use doudou_rt::Config;
use doudou_rt::config::Mode;
use doudou_rt::registry::{Endpoint, Endpoints};
use tokio::sync::watch;
use tokio::time::timeout;

use crate::registry::node::WAIT_TIMEOUT;
use crate::registry::rollouts::system::config;

/// Returns the settings of a server without gossip.
fn alone(name: &str) -> Config {
    Config { mode: Mode::Mono, ..config(name, &[]) }
}

/// Waits until the endpoints fit, and returns them.
async fn listed(
    receiver: &mut watch::Receiver<Endpoints>,
    mut fits: impl FnMut(&[Endpoint]) -> bool,
) -> Vec<Endpoint> {
    let mut found = Vec::new();
    let wait = receiver.wait_for(|endpoints| {
        let Endpoints::Known(known) = endpoints else { return false };
        found = known.to_vec();
        fits(known)
    });
    let is_reached = timeout(WAIT_TIMEOUT, wait).await.is_ok();
    assert!(is_reached, "the endpoints stay {found:#?}");
    found
}
