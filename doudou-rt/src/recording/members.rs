//! Asks the other members of the cluster for their records, and answers them.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use doudou_cluster::node::{Asker, Questions};
use doudou_cluster::{Member, Members};
use doudou_context::recording::{Kind, Origin};
use serde::{Deserialize, Serialize};
use tokio::task::JoinSet;

use super::Records;
use super::part::{Part, Span, caller};
use crate::registry::Registry;

/// The time that a member has to answer.
const TIMEOUT: Duration = Duration::from_secs(3);

/// Up to this size all members are asked, which also finds jobs and nodes behind a proxy.
const SMALL_CLUSTER: usize = 16;

/// Maximum number of members that are asked for one page.
const MAX_ASKED: usize = 64;

/// Maximum number of pairs on the map of services.
const MAX_EDGES: usize = 60;

/// The name of all callers that aren't recorded services.
const CLIENTS: &str = "clients";

/// The cluster of a node that records.
pub(super) struct Cluster {
    pub(super) registry: Registry,
    pub(super) questions: Arc<Questions>,
    /// Whether the management pages have a password.
    pub(super) has_password: bool,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Question {
    Parts(String),
    Edges,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Reply {
    Parts(Vec<Part>),
    Edges(BTreeSet<(String, String)>),
    Refused,
}

/// The parts of a request that the cluster remembers.
#[derive(Default)]
pub(super) struct Gathered {
    pub(super) parts: Vec<Part>,
    members: Option<Arc<Members>>,
    /// For each member that was asked, the reason why it may lack a part.
    asked: BTreeMap<Arc<str>, &'static str>,
}

impl Records {
    pub(super) fn answer_members(self: &Arc<Self>) {
        let Some(cluster) = &self.cluster else { return };
        let records = Arc::downgrade(self);
        cluster.questions.answer_with(move |asker, question| {
            let reply = records.upgrade().and_then(|records| records.reply(asker, question));
            reply.and_then(|reply| serde_json::to_vec(&reply).ok()).unwrap_or_default()
        });
    }

    fn reply(&self, asker: Asker, question: &[u8]) -> Option<Reply> {
        if !self.cluster.as_ref()?.admits(asker) {
            return Some(Reply::Refused);
        }
        Some(match serde_json::from_slice(question).ok()? {
            Question::Parts(id) => Reply::Parts(self.parts(&id)),
            Question::Edges => Reply::Edges(self.own_edges()),
        })
    }

    /// Collects the parts of a request, following its calls and its callers from node to node.
    pub(super) async fn gather(&self, id: &str) -> Gathered {
        let mut gathered = Gathered { parts: self.parts(id), ..Gathered::default() };
        let Some(cluster) = &self.cluster else { return gathered };
        let members = cluster.registry.members();
        gathered.asked.insert(members.this.clone(), FORGOTTEN);
        let is_small = members.active().count() <= SMALL_CLUSTER;
        loop {
            let is_wanted = |member: &&Member| {
                !gathered.asked.contains_key(&member.name)
                    && (is_small || gathered.parts.iter().any(|it| involves(it, member, &members)))
            };
            let room = MAX_ASKED.saturating_sub(gathered.asked.len());
            let next: Vec<&Member> = members.active().filter(is_wanted).take(room).collect();
            if next.is_empty() {
                break;
            }
            for (name, reply) in cluster.ask(&next, &Question::Parts(id.to_owned())).await {
                let reason = match reply {
                    Ok(Reply::Parts(parts)) => {
                        gathered.parts.extend(parts);
                        FORGOTTEN
                    }
                    Ok(_) => "answers only members with a key; set GDD_MEM_SECRET_KEY on all nodes",
                    Err(reason) => reason,
                };
                gathered.asked.insert(name, reason);
            }
        }
        gathered.members = Some(members);
        gathered
    }

    /// Returns the pairs of caller and callee in the records of one member of each service.
    pub(crate) async fn edges(&self) -> Vec<(String, String)> {
        let mut edges = self.own_edges();
        if let Some(cluster) = &self.cluster {
            let members = cluster.registry.members();
            let mut services = BTreeSet::from([self.service.as_str()]);
            let mut others = Vec::new();
            for member in members.active() {
                if let Some(record) = &member.record
                    && others.len() < MAX_ASKED
                    && services.insert(&record.service)
                {
                    others.push(member);
                }
            }
            for (_, reply) in cluster.ask(&others, &Question::Edges).await {
                if let Ok(Reply::Edges(more)) = reply {
                    edges.extend(more);
                }
            }
        }
        edges.into_iter().take(MAX_EDGES).collect()
    }

    fn own_edges(&self) -> BTreeSet<(String, String)> {
        let (mut callers, mut origins) = (BTreeSet::new(), BTreeSet::new());
        for recording in self.recorder.recordings() {
            let entry = recording.entry();
            if matches!(entry.origin, Origin::Request { .. }) {
                callers.insert(caller(&entry).map_or_else(|| CLIENTS.to_owned(), |(_, name)| name));
            }
            for span in entry.spans.iter().filter(|span| span.kind == Kind::Call) {
                origins.extend(entry.text(span.text).split_once(' ').map(|(_, it)| it.to_owned()));
            }
        }
        let members = self.cluster.as_ref().map(|cluster| cluster.registry.members());
        let callees = origins.into_iter().map(|origin| {
            let member = members.as_ref().and_then(|members| member_at(members, &origin));
            member.and_then(|it| it.record.as_ref()).map_or(origin, |it| it.service.clone())
        });
        let incoming = callers.into_iter().map(|caller| (caller, self.service.clone()));
        let outgoing = callees.map(|callee| (self.service.clone(), callee));
        incoming.take(MAX_EDGES / 2).chain(outgoing.take(MAX_EDGES / 2)).collect()
    }
}

const FORGOTTEN: &str = "has no record: the request still runs, or newer ones have displaced it";

impl Cluster {
    /// Whether the asker may read the records. Without a key anyone can reach the gossip port, so
    /// the rule of the management pages applies: this machine, and only without a password.
    fn admits(&self, asker: Asker) -> bool {
        let is_here = asker.ip.is_loopback() || own_ip(&self.registry.members()) == Some(asker.ip);
        asker.has_key || is_here && !self.has_password
    }

    /// Asks members at the same time. Returns each name with its reply, or the reason for none.
    async fn ask(
        &self,
        members: &[&Member],
        question: &Question,
    ) -> BTreeMap<Arc<str>, Result<Reply, &'static str>> {
        const SILENT: &str = "doesn't answer";
        const NOT_RECORDING: &str = "doesn't record; update it, or set GDD_RECORD=on";
        let question: Arc<[u8]> = serde_json::to_vec(question).unwrap_or_default().into();
        let mut tasks = JoinSet::new();
        for member in members {
            let (name, address) = (member.name.clone(), member.address);
            let (questions, question) = (self.questions.clone(), question.clone());
            tasks.spawn(async move {
                let answer = questions.ask(address, &question, TIMEOUT).await.ok_or(SILENT);
                let read = |it: Vec<u8>| serde_json::from_slice(&it).map_err(|_| NOT_RECORDING);
                (name, answer.and_then(read))
            });
        }
        tasks.join_all().await.into_iter().collect()
    }
}

impl Gathered {
    /// Returns whether a member listens at an origin, and why its part is missing.
    pub(super) fn why_missing(&self, origin: &str) -> (bool, String) {
        let Some(member) = self.members.as_ref().and_then(|it| member_at(it, origin)) else {
            return (false, format!("no record from {origin}: it is not a member of this cluster"));
        };
        let reason = match self.asked.get(&member.name) {
            Some(reason) => reason,
            None if member.state.is_active() => "wasn't asked, because too many nodes took part",
            None => "is no longer running",
        };
        (true, format!("{} {reason}", member.name))
    }
}

/// Whether a part has called a member, or was called by the member's service.
fn involves(part: &Part, member: &Member, members: &Members) -> bool {
    let is_caller = member.record.as_ref().is_some_and(|it| it.service == part.summary.caller);
    is_caller
        || part.spans.iter().filter_map(Span::origin).any(|it| listens_at(member, it, members))
}

fn member_at<'a>(members: &'a Members, origin: &str) -> Option<&'a Member> {
    members.active().chain(&members.all).find(|member| listens_at(member, origin, members))
}

/// Whether a member serves the origin `SCHEME://HOST:PORT`.
fn listens_at(member: &Member, origin: &str, members: &Members) -> bool {
    let authority = origin.split_once("://").and_then(|(_, rest)| rest.rsplit_once(':'));
    let (Some((host, port)), Some(record)) = (authority, &member.record) else { return false };
    let ip = host.trim_matches(['[', ']']).parse::<IpAddr>().ok();
    let is_local = host == "localhost" || ip.is_some_and(|ip| ip.is_loopback());
    port.parse() == Ok(record.port)
        && (ip == Some(member.address.ip())
            || record.host.as_ref().is_some_and(|name| name.eq_ignore_ascii_case(host))
            || is_local && own_ip(members) == Some(member.address.ip()))
}

fn own_ip(members: &Members) -> Option<IpAddr> {
    Some(members.get(&members.this)?.address.ip())
}
