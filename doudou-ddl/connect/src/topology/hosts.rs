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
    let mut hosts: Vec<_> = hosts.iter().map(|host| (silence::since(&host.key()), host)).collect();
    hosts.sort_by_key(|(silent_since, _)| *silent_since);
    for (_, host) in hosts.iter().skip(1).filter(|(_, host)| silence::claim_probe(&host.key())) {
        tokio::spawn(probe(H::clone(host)));
    }
    let mut failures = Vec::new();
    let mut best: Option<(H::Connection, Rank)> = None;
    for (silent_since, host) in hosts {
        if best.as_ref().is_some_and(|(_, rank)| *rank == 0 || silent_since.is_some()) {
            break;
        }
        let loser = match silence::watch(host.key(), host.open()).await {
            Ok(found) if best.as_ref().is_some_and(|(_, rank)| *rank <= found.1) => Some(found),
            Ok(found) => best.replace(found),
            Err(failure) => {
                failures.push((host, failure));
                None
            }
        };
        if let Some((connection, _)) = loser {
            H::close(connection).await;
        }
    }
    best.ok_or(failures)
}

/// Joins the causes of several hosts for a message. A single one needs no name.
pub fn list_causes(causes: &[(String, String)]) -> String {
    match causes {
        [(_, cause)] => cause.clone(),
        _ => causes
            .iter()
            .map(|(host, cause)| format!("{host}: {cause}"))
            .collect::<Vec<_>>()
            .join("; "),
    }
}

/// Finds out whether a silent host answers again.
async fn probe<H: Host>(host: H) {
    if let Ok((connection, _)) = silence::watch(host.key(), host.open()).await {
        H::close(connection).await;
    }
}

/// Connects to the only address. If that has lately led to both roles, its read-only servers are
/// refused, because their reads may be stale.
async fn open_only<H: Host>(host: &H) -> Result<(H::Connection, Rank), H::Failure> {
    static BALANCERS: Mutex<BTreeMap<String, Instant>> = Mutex::new(BTreeMap::new());
    let balancers = || BALANCERS.lock().unwrap_or_else(PoisonError::into_inner);
    let mut logins = 0;
    loop {
        let (connection, rank) = host.open().await?;
        logins += 1;
        if rank != READ_ONLY {
            if logins > 1 {
                balancers().insert(host.key(), Instant::now());
            }
            return Ok((connection, rank));
        }
        let is_recent = |seen: &Instant| seen.elapsed() < BALANCER_DETECTION_TTL;
        if logins == LOGINS && !balancers().get(&host.key()).is_some_and(is_recent) {
            return Ok((connection, rank));
        }
        H::close(connection).await;
        if logins == LOGINS {
            return Err(host.unfit("the load balancer leads only to read-only servers"));
        }
    }
}
