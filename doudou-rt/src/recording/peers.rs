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
        let Self(reason, cure) = *self;
        f.write_str(reason)?;
        if let Some(cure) = cure {
            write!(f, "; {cure}")?;
        }
        Ok(())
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

impl Question {
    /// Returns the reason to show for a member whose answer is empty or unreadable.
    fn unanswered(&self) -> Silence {
        match self {
            Self::Status => Silence(
                "doesn't answer for its state",
                Some("update its doudou, or set GDD_MANAGE_ENABLE=on"),
            ),
            Self::List(_) => Silence(
                "doesn't answer for its requests",
                Some("update its doudou, or set GDD_RECORD=on"),
            ),
            Self::Parts(_) | Self::Edges => {
                Silence("doesn't record", Some("update it, or set GDD_RECORD=on"))
            }
        }
    }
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
        members.active().filter(|member| member.name != members.this && is_server(member)).collect()
    }

    /// Asks members at the same time. Returns each name with its reply, or the reason for none.
    pub(crate) async fn ask<T: DeserializeOwned + Send + 'static>(
        &self,
        members: &[&Member],
        question: &Question,
    ) -> BTreeMap<Arc<str>, Result<T, Silence>> {
        let unanswered = question.unanswered();
        let question: Arc<[u8]> = serde_json::to_vec(question).unwrap_or_default().into();
        let mut tasks = JoinSet::new();
        for (index, member) in members.iter().enumerate() {
            let Member { name, address, .. } = (*member).clone();
            let questions = self.questions.clone();
            let question = question.clone();
            tasks.spawn(async move {
                if index >= MAX_MEMBERS {
                    let reason = Silence("wasn't asked, because the cluster is too large", None);
                    return (name, Err(reason));
                }
                let answer = questions.ask(address, &question, REPLY_TIMEOUT).await;
                let reply = match answer.as_deref() {
                    None => Err(Silence("doesn't answer", None)),
                    Some(REFUSED) => Err(Silence(
                        "answers only members with a key",
                        Some("set GDD_MEM_SECRET_KEY on all nodes"),
                    )),
                    Some(answer) => serde_json::from_slice(answer).map_err(|_| unanswered),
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
        let mut services = BTreeMap::new();
        // From the earliest, so that a member that stopped later replaces it.
        for member in former.iter().rev() {
            if let Some(record) = &member.record
                && record.port != 0
            {
                services.insert(record.service.clone(), member.clone());
            }
        }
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
        let member = member_at(&members, origin)
            .or_else(|| former.iter().find(|member| listens_at(member, origin, &members)))?;
        let record = member.record.as_ref()?;
        Some(record.service.clone())
    }
}

/// Whether a member is neither a seed nor only a client. One without a record counts as a server.
fn is_server(member: &Member) -> bool {
    let Some(record) = &member.record else { return true };
    let is_seed = matches!(&*record.services, [only] if only.name == "seed");
    record.port != 0 && !is_seed
}

/// Returns the member that serves an origin, preferably a running one.
pub(super) fn member_at<'a>(members: &'a Members, origin: &str) -> Option<&'a Member> {
    members.active().chain(&members.all).find(|member| listens_at(member, origin, members))
}

/// Whether a member serves the origin `SCHEME://HOST:PORT`.
pub(super) fn listens_at(member: &Member, origin: &str, members: &Members) -> bool {
    let authority = origin.split_once("://").and_then(|(_, rest)| rest.rsplit_once(':'));
    let (Some((host, port)), Some(record)) = (authority, &member.record) else { return false };
    if port.parse() != Ok(record.port) {
        return false;
    }

    let ip = host.trim_matches(['[', ']']).parse::<IpAddr>().ok();
    let has_ip = ip == Some(member.address.ip());
    let has_name = record.host.as_ref().is_some_and(|name| name.eq_ignore_ascii_case(host));
    // A loopback origin means a member on this machine.
    let is_loopback = host == "localhost" || ip.is_some_and(|ip| ip.is_loopback());
    has_ip || has_name || (is_loopback && own_ip(members) == Some(member.address.ip()))
}

fn own_ip(members: &Members) -> Option<IpAddr> {
    Some(members.get(&members.this)?.address.ip())
}
