//! Sends questions to the other members of the cluster, and finds the member behind an address.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use doudou_cluster::node::{Asker, Questions};
use doudou_cluster::{Member, Members, Plaintext, Record};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::task::JoinSet;

use crate::Config;
use crate::config::secret_keys;
use crate::registry::Registry;

/// The reason why a member gave no reply, worded to follow its name, and the cure.
#[derive(Clone, Copy, PartialEq)]
pub(crate) struct Silence(pub(crate) &'static str, pub(crate) Option<&'static str>);

impl fmt::Display for Silence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0)?;
        self.1.map_or(Ok(()), |cure| write!(f, "; {cure}"))
    }
}

/// The time that a member has to answer.
const REPLY_TIMEOUT: Duration = Duration::from_secs(4);

/// Maximum number of members that are asked at once, and of former members that are remembered.
const MAX_MEMBERS: usize = 256;

/// The response to a member that may not read.
const REFUSED: &[u8] = br#""refused""#;

/// A question as JSON. A member that doesn't know it, or can't answer it, sends an empty answer.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Question {
    Parts(String),
    /// Only members that don't know `Status` ask this.
    Edges,
    List(Vec<(String, String)>),
    Status,
}

/// The cluster of a node.
pub(crate) struct Peers {
    pub(crate) registry: Registry,
    questions: Arc<Questions>,
    /// Whether the management pages have a password.
    has_password: bool,
    pub(crate) has_seeds: bool,
    /// The effect of `none` in `GDD_MEM_SECRET_KEY`.
    pub(crate) plaintext: Plaintext,
    /// Members that have stopped, from the latest. Recorded calls still have their addresses.
    former: Mutex<VecDeque<Member>>,
}

impl Peers {
    pub(crate) fn new(config: &Config, registry: Registry, questions: Arc<Questions>) -> Arc<Self> {
        let has_password = !config.manage_pass.expose().is_empty();
        let keys = secret_keys(config.mem_secret_key.expose());
        Arc::new(Self {
            registry,
            questions,
            has_password,
            has_seeds: !config.mem_seed.is_empty(),
            plaintext: keys.map_or(Plaintext::Rejected, |keys| keys.plaintext),
            former: Mutex::default(),
        })
    }

    /// Sets the function that answers members with the right to read. It may block.
    pub(crate) fn answer_with(
        self: &Arc<Self>,
        answer: impl Fn(Question) -> Option<Vec<u8>> + Send + Sync + 'static,
    ) {
        let peers = Arc::downgrade(self);
        self.questions.answer_with(move |asker, question| {
            if !peers.upgrade().is_some_and(|peers| peers.admits(asker)) {
                return REFUSED.to_vec();
            }
            serde_json::from_slice(question).ok().and_then(&answer).unwrap_or_default()
        });
    }

    /// Whether the asker may read the records. Without a key anyone can reach the gossip port, so
    /// the rule of the management pages applies: this machine, and only without a password.
    fn admits(&self, asker: Asker) -> bool {
        let is_here = asker.ip.is_loopback() || own_ip(&self.registry.members()) == Some(asker.ip);
        asker.has_key || is_here && !self.has_password
    }

    /// Returns the other running members, without seeds and those that are only clients.
    pub(crate) fn servers(members: &Members) -> Vec<&Member> {
        let serves = |member: &&Member| {
            member.record.as_ref().is_none_or(|record| {
                record.port != 0 && !matches!(&*record.services, [only] if only.name == "seed")
            })
        };
        members.active().filter(|member| member.name != members.this).filter(serves).collect()
    }

    /// Asks members at the same time. Returns each name with its reply, or the reason for none.
    pub(crate) async fn ask<T: DeserializeOwned + Send + 'static>(
        &self,
        members: &[&Member],
        question: &Question,
    ) -> BTreeMap<Arc<str>, Result<T, Silence>> {
        let unable = match question {
            Question::Status => Silence(
                "doesn't answer for its state",
                Some("update its doudou, or set GDD_MANAGE_ENABLE=on"),
            ),
            Question::List(_) => Silence(
                "doesn't answer for its requests",
                Some("update its doudou, or set GDD_RECORD=on"),
            ),
            _ => Silence("doesn't record", Some("update it, or set GDD_RECORD=on")),
        };
        let question: Arc<[u8]> = serde_json::to_vec(question).unwrap_or_default().into();
        let mut tasks = JoinSet::new();
        for (index, member) in members.iter().enumerate() {
            let Member { name, address, .. } = (*member).clone();
            let questions = self.questions.clone();
            let question = question.clone();
            tasks.spawn(async move {
                if index >= MAX_MEMBERS {
                    return (
                        name,
                        Err(Silence("wasn't asked, because the cluster is too large", None)),
                    );
                }
                let reply = match questions.ask(address, &question, REPLY_TIMEOUT).await.as_deref()
                {
                    None => Err(Silence("doesn't answer", None)),
                    Some(REFUSED) => Err(Silence(
                        "answers only members with a key",
                        Some("set GDD_MEM_SECRET_KEY on all nodes"),
                    )),
                    Some(answer) => serde_json::from_slice(answer).map_err(|_| unable),
                };
                (name, reply)
            });
        }
        tasks.join_all().await.into_iter().collect()
    }

    /// Remembers the members that have stopped, before the registry forgets them.
    pub(crate) fn remember_former(&self) {
        let mut former = self.former.lock().unwrap_or_else(PoisonError::into_inner);
        for member in &self.registry.members().all {
            if !member.state.is_active() && !former.contains(member) {
                former.push_front(member.clone());
            }
        }
        former.truncate(MAX_MEMBERS);
    }

    /// Returns each service without a running member, and the member that stopped last.
    pub(crate) fn vanished(&self) -> BTreeMap<String, Member> {
        self.remember_former();
        let former = self.former.lock().unwrap_or_else(PoisonError::into_inner);
        let services = former.iter().rev().filter_map(|member| {
            let record = member.record.as_ref().filter(|record| record.port != 0)?;
            Some((record.service.clone(), member.clone()))
        });
        let mut services: BTreeMap<_, _> = services.collect();
        for record in self.registry.members().active().filter_map(|member| member.record.as_ref()) {
            services.remove(&record.service);
        }
        services
    }

    /// Returns the latest record of each running or former member.
    pub(crate) fn records(&self) -> BTreeMap<Arc<str>, Arc<Record>> {
        let members = self.registry.members();
        let former = self.former.lock().unwrap_or_else(PoisonError::into_inner);
        let all = former.iter().rev().chain(&members.all);
        all.filter_map(|member| Some((member.name.clone(), member.record.clone()?))).collect()
    }

    /// Returns the service of the member that listens at an origin, or did so last.
    pub(super) fn service_at(&self, origin: &str) -> Option<String> {
        let members = self.registry.members();
        let former = self.former.lock().unwrap_or_else(PoisonError::into_inner);
        let stopped = || former.iter().find(|member| listens_at(member, origin, &members));
        Some(member_at(&members, origin).or_else(stopped)?.record.as_ref()?.service.clone())
    }
}

pub(super) fn member_at<'a>(members: &'a Members, origin: &str) -> Option<&'a Member> {
    members.active().chain(&members.all).find(|member| listens_at(member, origin, members))
}

/// Whether a member serves the origin `SCHEME://HOST:PORT`.
pub(super) fn listens_at(member: &Member, origin: &str, members: &Members) -> bool {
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
