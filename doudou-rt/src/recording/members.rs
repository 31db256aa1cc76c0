//! Asks the other members of the cluster for their records, and answers them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use doudou_cluster::{Member, Members};
use doudou_context::recording::{Kind, Origin};
use serde::{Deserialize, Serialize};

use super::part::{MissingPart, Part, Span, caller};
use super::peers::{Silence, listens_at, member_at};
use super::{Filter, Peers, Question, Records, Summary};

/// Up to this size all members are asked, which also finds jobs and nodes behind a proxy.
const SMALL_CLUSTER: usize = 16;

/// Maximum number of a node's callers on the map, and of its callees.
const MAX_NEIGHBOURS: usize = 30;

/// The name of all callers that aren't recorded services.
const CLIENTS: &str = "clients";

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Reply {
    Parts(Vec<Part>),
    Edges(BTreeSet<(String, String)>),
    List(Vec<Summary>),
}

/// The matching requests of a cluster.
#[derive(Serialize)]
pub(crate) struct List {
    /// The requests, from the newest.
    pub(crate) requests: Vec<Summary>,
    /// A sentence for each reason why requests may be absent.
    pub(crate) notes: Vec<String>,
}

/// The parts of a request that the cluster remembers.
#[derive(Default)]
pub(super) struct Gathered {
    pub(super) parts: Vec<Part>,
    members: Option<Arc<Members>>,
    /// For each member that was asked, the reason why it may lack a part.
    asked: BTreeMap<Arc<str>, Silence>,
}

impl Records {
    /// Answers a member's question about the records.
    pub(crate) fn reply(&self, question: Question) -> Option<Vec<u8>> {
        let reply = match question {
            Question::Parts(id) => Reply::Parts(self.parts(&id)),
            Question::Edges => Reply::Edges(self.edges()),
            Question::List(filter) => Reply::List(self.own_list(&Filter::parse(&filter).ok()?)),
            Question::Status => return None,
        };
        serde_json::to_vec(&reply).ok()
    }

    /// Lists the requests and jobs of all members. The error is a mistake in the parameters.
    pub(crate) async fn list(&self, parameters: &[(String, String)]) -> Result<List, String> {
        let filter = Filter::parse(parameters)?;
        let mut requests = self.own_list(&filter);
        let mut notes = Vec::new();
        if let Some(cluster) = &self.cluster {
            let members = cluster.registry.members();
            let mut others = Peers::servers(&members);
            others.retain(|member| {
                member
                    .record
                    .as_ref()
                    .is_none_or(|record| filter.covers(&record.service, &member.name))
            });
            for (name, reply) in cluster.ask(&others, &Question::List(parameters.to_vec())).await {
                match reply {
                    Ok(Reply::List(more)) => requests.extend(more),
                    Ok(_) => {}
                    Err(reason) => notes.push(format!("{name} {reason}.")),
                }
            }
        }
        requests.sort_by(|one, other| one.age_ms.total_cmp(&other.age_ms));
        if requests.len() > filter.limit {
            requests.truncate(filter.limit);
            notes.push(format!(
                "Only the newest {} are listed; a filter finds older ones.",
                filter.limit
            ));
        }
        Ok(List { requests, notes })
    }

    /// Collects the parts of a request, following its calls and its callers from node to node.
    pub(super) async fn gather(&self, id: &str) -> Gathered {
        let mut gathered = Gathered { parts: self.parts(id), ..Gathered::default() };
        let Some(cluster) = &self.cluster else { return gathered };
        let members = cluster.registry.members();
        gathered.asked.insert(members.this.clone(), FORGOTTEN);
        let asks_all = members.active().count() <= SMALL_CLUSTER || gathered.parts.is_empty();
        loop {
            let is_wanted = |member: &&Member| {
                !gathered.asked.contains_key(&member.name)
                    && (asks_all
                        || gathered.parts.iter().any(|part| involves(part, member, &members)))
            };
            let next: Vec<&Member> =
                Peers::servers(&members).into_iter().filter(is_wanted).collect();
            if next.is_empty() {
                break;
            }
            for (name, reply) in cluster.ask(&next, &Question::Parts(id.to_owned())).await {
                let reason = match reply {
                    Ok(Reply::Parts(parts)) => {
                        gathered.parts.extend(parts);
                        FORGOTTEN
                    }
                    Ok(_) => FORGOTTEN,
                    Err(reason) => reason,
                };
                gathered.asked.insert(name, reason);
            }
        }
        gathered.members = Some(members);
        gathered
    }

    /// Returns the pairs of caller and callee in this node's records.
    pub(crate) fn edges(&self) -> BTreeSet<(String, String)> {
        let mut callers = BTreeSet::new();
        let mut origins = BTreeSet::new();
        for recording in self.recorder.recordings() {
            let entry = recording.entry();
            if matches!(entry.origin, Origin::Request { .. }) {
                let name = match caller(&entry) {
                    Some(caller) => caller.service,
                    None => CLIENTS.to_owned(),
                };
                callers.insert(name);
            }
            for span in entry.spans.iter().filter(|span| span.kind == Kind::Call) {
                if let Some((_method, origin)) = entry.text(span.text).split_once(' ') {
                    origins.insert(origin.to_owned());
                }
            }
        }
        let callees = origins.iter().map(|origin| self.callee(origin)).collect();

        let mut edges = BTreeSet::new();
        for caller in limited(callers, "callers") {
            edges.insert((caller, self.service.clone()));
        }
        for callee in limited(callees, "callees") {
            edges.insert((self.service.clone(), callee));
        }
        edges
    }

    /// Returns the service at an origin, or the origin if its service is unknown.
    pub(crate) fn callee(&self, origin: &str) -> String {
        let service = self.cluster.as_ref().and_then(|cluster| cluster.service_at(origin));
        service.or_else(|| super::origins::service_at(origin)).unwrap_or_else(|| origin.to_owned())
    }
}

/// Replaces the names beyond the limit by their number.
fn limited(names: BTreeSet<String>, noun: &str) -> Vec<String> {
    let rest = names.len().saturating_sub(MAX_NEIGHBOURS);
    let mut shown: Vec<String> = names.into_iter().take(MAX_NEIGHBOURS).collect();
    if rest > 0 {
        shown.push(format!("{rest} more {noun}"));
    }
    shown
}

/// The reason why a member that has answered may lack a part.
const FORGOTTEN: Silence =
    Silence("has no record: the request still runs, or newer ones have displaced it", None);

impl Gathered {
    /// Returns a sentence for each reason why parts may be absent.
    pub(super) fn notes(&self) -> Vec<String> {
        let silent = self.asked.iter().filter(|(_, reason)| **reason != FORGOTTEN);
        let mut notes: Vec<_> = silent.map(|(name, reason)| format!("{name} {reason}.")).collect();
        for Part { earlier, summary, .. } in self.parts.iter().filter(|part| part.earlier > 0) {
            notes.push(format!(
                "{earlier} earlier records with this id on {} are left out.",
                summary.node
            ));
        }
        let mut others = self.members.iter().flat_map(|members| Peers::servers(members));
        if others.any(|member| !self.asked.contains_key(&member.name)) {
            notes.push("Only members along the calls were asked, so a job may be absent.".into());
        }
        notes
    }

    /// Explains why a call to an origin has no part.
    pub(super) fn why_missing(&self, origin: &str) -> MissingPart {
        let Some(member) = self.members.as_ref().and_then(|members| member_at(members, origin))
        else {
            let reason = format!("no record from {origin}: it is not a member of this cluster");
            return MissingPart { is_member: false, reason };
        };
        let reason = match self.asked.get(&member.name) {
            Some(reason) => *reason,
            None if member.state.is_active() => Silence("wasn't asked", None),
            None => Silence("is no longer running", None),
        };
        MissingPart { is_member: true, reason: format!("{} {reason}", member.name) }
    }
}

/// Whether a part has called a member, or was called by the member's service.
fn involves(part: &Part, member: &Member, members: &Members) -> bool {
    let is_caller =
        member.record.as_ref().is_some_and(|record| record.service == part.summary.caller);
    let mut called_origins = part.spans.iter().filter_map(Span::origin);
    is_caller || called_origins.any(|origin| listens_at(member, origin, members))
}
