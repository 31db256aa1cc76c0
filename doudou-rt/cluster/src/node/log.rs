//! Log lines for startup and membership changes.

use std::net::SocketAddr;

use super::sockets::Sockets;
use super::{Node, TARGET};
use crate::{Event, EventKind, Plaintext};

/// Warns if a node with a key still accepts unencrypted gossip from other machines.
pub(super) fn start<S: Sockets>(node: &Node<S>) {
    let settings = &node.config.settings;
    if node.local_addr().ip().is_loopback() {
        return;
    }
    if !settings.keys.is_empty() && settings.plaintext != Plaintext::Rejected {
        doudou_text::log!(
            target: TARGET, WARN,
            "gossip on {} still accepts unencrypted messages; remove `none` from \
             GDD_MEM_SECRET_KEY once all nodes have `KEY,none`",
            node.local_addr()
        );
    }
}

/// Logs the advertised host name or address.
pub(super) fn address<S: Sockets>(node: &Node<S>, host: Option<&str>, address: SocketAddr) {
    if node.config.is_quiet {
        return;
    }
    let settings = &node.config.settings;
    let name = &*settings.name;
    let cluster = &*settings.cluster;
    let seeds = settings.seeds.len();
    let address = match host {
        Some(host) => format!("{host}:{}", address.port()),
        None => address.to_string(),
    };
    tracing::info!(target: TARGET, name, cluster, seeds, "gossip address is {address}");
}

/// Logs an event, unless it concerns the local node.
pub(super) fn event<S: Sockets>(event: &Event, own_name: &str, node: &Node<S>) {
    let member = &*event.member;
    match event.kind {
        // The protocol logs conflicts itself, with both addresses.
        EventKind::Conflicted => {}
        _ if node.config.is_quiet || member == own_name => {}
        EventKind::Updated => tracing::debug!(target: TARGET, member, "a node was updated"),
        kind => tracing::info!(target: TARGET, member, "a node {}", happened(kind)),
    }
}

fn happened(kind: EventKind) -> &'static str {
    match kind {
        EventKind::Joined => "joined",
        EventKind::Suspected => "is suspect",
        EventKind::Restored => "recovered",
        EventKind::Left => "left",
        EventKind::Died => "was declared dead",
        EventKind::Updated => "was updated",
        EventKind::Conflicted => "has a duplicate name",
    }
}
