//! The cluster registry as JSON, a superset of the standalone format.

use serde::Serialize;
use serde_json::value::RawValue;

use super::super::times::seconds;
use super::{View, started};
use crate::registry::{Member, Record, ServedService};

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Document<'a> {
    mode: &'static str,
    cluster: &'a str,
    /// Name of the responding node.
    this: Option<&'a str>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    join_problems: Vec<String>,
    nodes: Vec<Node<'a>>,
    /// Membership events, newest first.
    events: Vec<Event<'a>>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Node<'a> {
    name: &'a str,
    state: &'static str,
    /// Seconds since 1970, like all timestamps here.
    since: u64,
    generation: u64,
    address: String,
    #[serde(flatten)]
    details: Option<Details<'a>>,
}

/// The node's record; absent until it has been received.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Details<'a> {
    service: &'a str,
    services: &'a [ServedService],
    host: String,
    base_url: Option<String>,
    manage_url: Option<String>,
    draining: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    unready: bool,
    weight: u32,
    zone: &'a str,
    started_at: u64,
    uptime_seconds: u64,
    doudou_version: &'a str,
    rust_version: &'a str,
    build_user: &'a str,
    build_time: &'a str,
    /// The node's application data, passed through verbatim to preserve numbers and key order.
    data: Option<&'a RawValue>,
}

#[derive(Serialize)]
struct Event<'a> {
    at: u64,
    node: &'a str,
    kind: &'static str,
}

pub(super) fn text(view: &View, label: &str) -> serde_json::Result<String> {
    let events = view.events.iter().rev();
    serde_json::to_string(&Document {
        mode: "micro",
        cluster: label,
        this: view.this().map(|this| &*this.name),
        join_problems: view.join_problems(),
        nodes: view.members.all.iter().map(|member| node(view, member)).collect(),
        events: events
            .map(|event| Event {
                at: seconds(event.at),
                node: &event.member,
                kind: event.kind.as_str(),
            })
            .collect(),
    })
}

fn node<'a>(view: &View, member: &'a Member) -> Node<'a> {
    Node {
        name: &member.name,
        state: member.state.as_str(),
        since: seconds(member.since),
        generation: member.generation,
        address: member.address.to_string(),
        details: member.record.as_ref().map(|record| details(view, member, record)),
    }
}

fn details<'a>(view: &View, member: &Member, record: &'a Record) -> Details<'a> {
    let start = started(record.registered_at);
    let end = if member.state.is_active() { view.now } else { member.since };
    Details {
        service: &record.service,
        services: &record.services,
        host: record.host.clone().unwrap_or_else(|| member.address.ip().to_string()),
        base_url: record.base_url(member.address),
        manage_url: record.manage_url(member.address),
        draining: record.draining,
        unready: record.unready,
        weight: record.weight,
        zone: &record.zone,
        started_at: seconds(start),
        uptime_seconds: end.duration_since(start).unwrap_or_default().as_secs(),
        doudou_version: &record.doudou_version,
        rust_version: &record.rust_version,
        build_user: &record.build_user,
        build_time: &record.build_time,
        data: serde_json::from_str(&record.data).ok(),
    }
}
