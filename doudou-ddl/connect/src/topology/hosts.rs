//! The selector that all database servers share: it logs in to the best host of a list.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use super::silence;

/// The fitness of a server. The lowest wins, and 0 ends the search.
pub type Rank = u32;

/// The rank of a read-only server where a writer is preferred.
pub const READ_ONLY: Rank = Rank::MAX;

/// The logins after which a single address is taken to lead to no writer. A TCP load balancer gives
/// each login another server.
const LOGINS: usize = 6;

/// The time for which an address counts as a load balancer after it has led to both roles. A single
/// server that becomes writable between two logins looks the same, so this must end.
const BALANCER_DETECTION_TTL: Duration = Duration::from_mins(1);

/// The time for which an address counts as one read-only server after all logins have led there.
const SOLE_SERVER_TTL: Duration = Duration::from_mins(1);

/// The findings about the addresses that are alone in their URL, by their keys.
static FINDINGS: Mutex<BTreeMap<String, (Finding, Instant)>> = Mutex::new(BTreeMap::new());

/// What the logins to one address have shown.
#[derive(Clone)]
enum Finding {
    /// It has led to both roles.
    Balancer,
    /// It has led only to the read-only server with this name.
    SoleServer(String),
}

impl Finding {
    /// Returns the finding about an address, unless it has expired.
    fn of(key: &str) -> Option<Self> {
        let findings = FINDINGS.lock().unwrap_or_else(PoisonError::into_inner);
        let (finding, since) = findings.get(key)?;
        let lifetime = match finding {
            Self::Balancer => BALANCER_DETECTION_TTL,
            Self::SoleServer(_) => SOLE_SERVER_TTL,
        };
        if since.elapsed() < lifetime { Some(finding.clone()) } else { None }
    }

    fn set(key: String, finding: Option<Self>) {
        let mut findings = FINDINGS.lock().unwrap_or_else(PoisonError::into_inner);
        match finding {
            Some(finding) => findings.insert(key, (finding, Instant::now())),
            None => findings.remove(&key),
        };
    }
}

/// An address with the means to log in there.
pub trait Host: Clone + Send + Sync + 'static {
    /// An open connection.
    type Connection: Send;
    /// The reason why the host can't be used.
    type Failure: Send;

    /// Returns a text that identifies the address within the process.
    fn key(&self) -> String;

    /// Logs in, within a time limit. Fails also if the server's role excludes it.
    fn open(&self) -> impl Future<Output = Result<(Self::Connection, Rank), Self::Failure>> + Send;

    /// Returns a text that tells the server of a connection from others behind the same address.
    fn server_name(
        connection: &mut Self::Connection,
    ) -> impl Future<Output = Option<String>> + Send;

    /// Ends a session that was not chosen.
    fn close(connection: Self::Connection) -> impl Future<Output = ()> + Send;

    /// Returns a passing failure with this cause.
    fn unfit(&self, cause: &str) -> Self::Failure;
}

/// Connects to the host with the lowest rank. Hosts that were silent before are tried only if no
/// other one can be used.
///
/// # Errors
/// Fails with the cause for each host.
pub async fn choose<H: Host>(hosts: &[H]) -> Result<(H::Connection, Rank), Vec<(&H, H::Failure)>> {
    if let [host] = hosts {
        return open_only(host).await.map_err(|failure| vec![(host, failure)]);
    }

    // The hosts that have answered come first, in the order of the list. The silent ones follow,
    // beginning with the one that was tried longest ago.
    let mut hosts: Vec<_> = hosts.iter().map(|host| (silence::since(&host.key()), host)).collect();
    hosts.sort_by_key(|(silent_since, _)| *silent_since);

    // The search may never reach a silent host, so a background task notices its return. The first
    // host needs none, because it is always tried.
    for (_, host) in hosts.iter().skip(1) {
        if silence::claim_probe(&host.key()) {
            tokio::spawn(probe(H::clone(host)));
        }
    }

    let mut failures = Vec::new();
    let mut best: Option<(H::Connection, Rank)> = None;
    for (silent_since, host) in hosts {
        // No rank is better than 0, and a usable host is better than the wait for a silent one.
        let best_rank = best.as_ref().map(|(_, rank)| *rank);
        if best_rank == Some(0) || (best_rank.is_some() && silent_since.is_some()) {
            break;
        }

        let (connection, rank) = match silence::watch(host.key(), host.open()).await {
            Ok(found) => found,
            Err(failure) => {
                failures.push((host, failure));
                continue;
            }
        };

        // Of two hosts with the same rank, the earlier one wins.
        if best_rank.is_some_and(|best_rank| best_rank <= rank) {
            H::close(connection).await;
        } else if let Some((former_best, _)) = best.replace((connection, rank)) {
            H::close(former_best).await;
        }
    }
    best.ok_or(failures)
}

/// Joins the causes of several hosts for a message. A single one needs no name.
pub fn list_causes(causes: &[(String, String)]) -> String {
    if let [(_, cause)] = causes {
        return cause.clone();
    }
    let named: Vec<_> = causes.iter().map(|(host, cause)| format!("{host}: {cause}")).collect();
    named.join("; ")
}

/// Finds out whether a silent host answers again.
async fn probe<H: Host>(host: H) {
    if let Ok((connection, _)) = silence::watch(host.key(), host.open()).await {
        H::close(connection).await;
    }
}

/// Connects to the only address. It may be a load balancer, so a login that reaches a read-only
/// server is repeated, up to [`LOGINS`] in all.
///
/// If none reaches a writer, the last one is used. But if the address has lately led to both roles,
/// its read-only servers are refused, because their reads may be stale.
async fn open_only<H: Host>(host: &H) -> Result<(H::Connection, Rank), H::Failure> {
    // The names of the read-only servers that the logins have reached.
    let mut servers = Vec::new();
    loop {
        let (mut connection, rank) = host.open().await?;
        let finding = Finding::of(&host.key());
        if rank != READ_ONLY {
            // The address has led to both roles, or its one server has become writable.
            if !servers.is_empty() {
                Finding::set(host.key(), Some(Finding::Balancer));
            } else if matches!(finding, Some(Finding::SoleServer(_))) {
                Finding::set(host.key(), None);
            }
            return Ok((connection, rank));
        }

        let name = H::server_name(&mut connection).await;
        if let Some(Finding::SoleServer(known)) = &finding {
            // Further logins would only reach this server again.
            if name.as_ref() == Some(known) {
                return Ok((connection, rank));
            }
            Finding::set(host.key(), None);
        }
        servers.push(name);

        let is_last = servers.len() == LOGINS;
        if is_last && !matches!(finding, Some(Finding::Balancer)) {
            // Remember a single server, so that later connections to it need only one login.
            if servers.iter().all(|name| *name == servers[0]) {
                Finding::set(host.key(), servers.swap_remove(0).map(Finding::SoleServer));
            }
            return Ok((connection, rank));
        }
        H::close(connection).await;
        if is_last {
            return Err(host.unfit("the load balancer leads only to read-only servers"));
        }
    }
}
