//! Brute-force protection. It slows down password attempts, but has no account lockout, which an
//! attacker could trigger for another user's account.
//!
//! Each limit is a leaky bucket in one row: a failure adds an interval to the row's lifetime.

use std::net::IpAddr;
use std::sync::Once;
use std::time::Duration;

use http::HeaderMap;
use http::header::RETRY_AFTER;
use ipnet::IpNet;

use crate::db;
use crate::error::Message;
use crate::idempotency::lasting::Lasting;
use crate::login_table::{Table, digest};
use crate::{Context, Problem, Result};

/// Time for which an address is known to an account after a login.
const KNOWN_ADDRESS_LIFETIME: Duration = Duration::from_hours(90 * 24);

#[derive(Clone)]
struct Bucket {
    id: String,
    /// The number of failures that cause no wait.
    burst: u32,
    /// The time after which one failure is forgotten.
    interval: Duration,
}

/// The source of an attempt.
#[derive(Clone, Copy)]
pub(super) struct Client {
    pub(super) ip: Option<IpAddr>,
    /// Whether a page of an unlisted origin has sent it. Such a page has limits of its own, because
    /// it could use the owner's browser, and so the owner's address.
    pub(super) is_foreign: bool,
}

/// The limits of one attempt.
#[derive(Clone)]
pub(super) struct Throttle {
    table: Table,
    ip: Option<IpAddr>,
    /// The failures for this account from this address.
    pair: Bucket,
    /// The failures from this address.
    address: Bucket,
    /// The failures from this network.
    network: Bucket,
    /// The failures for this account.
    account: Bucket,
    /// The attempts that this network keeps while the account's limit is used up.
    reserve: Bucket,
    /// The id of the row that records a login to this account from this address.
    known: String,
}

/// The state of the limits before an attempt.
#[derive(Clone)]
pub(super) struct Allowed {
    uses_reserve: bool,
    has_failed: bool,
    known_for: Duration,
}

impl Throttle {
    pub(super) fn new(table: Table, account: &str, Client { ip, is_foreign }: Client) -> Self {
        // One subscriber has at least a /64 of IPv6, and often a /48.
        let [address, network] = [64, 48].map(|bits| {
            let block = ip.map(|ip| IpNet::new(ip, bits).unwrap_or(ip.into()).trunc());
            let block = block.map(|block| block.to_string()).unwrap_or_default();
            format!("{block} {is_foreign}")
        });
        let bucket = |parts: &[&str], burst, seconds| Bucket {
            id: digest(parts),
            burst,
            interval: Duration::from_secs(seconds),
        };
        Self {
            table,
            ip,
            network: bucket(&["network", &network], 500, 1),
            pair: bucket(&["pair", account, &address], 5, 120),
            address: bucket(&["address", &address], 100, 5),
            account: bucket(&["account", account], 20, 60),
            reserve: bucket(&["reserve", account, &network], 1, 900),
            known: digest(&["known", account, &address]),
        }
    }

    /// Fails with a 429 if the caller must wait.
    pub(super) async fn check(&self) -> Result<Allowed> {
        let Self { table, pair, address, network, account, reserve, known, .. } = self;
        let rows = table
            .find_all(&[&pair.id, &address.id, &network.id, &account.id, &reserve.id, known])
            .await?;
        let level = |id: &str| {
            rows.iter().find(|row| row.id == id).map_or(Duration::ZERO, |row| row.remaining)
        };
        let wait = |bucket: &Bucket| {
            level(&bucket.id).saturating_sub(bucket.interval * (bucket.burst - 1))
        };
        let known_for = level(known);
        let for_account = wait(account).min(wait(reserve));
        let longest = if known_for.is_zero() {
            [pair, address, network].map(wait).into_iter().fold(for_account, Duration::max)
        } else {
            wait(pair)
        };
        if !longest.is_zero() {
            return Err(too_many("failed logins", longest).into());
        }
        let has_failed = !level(&pair.id).is_zero();
        Ok(Allowed { uses_reserve: !wait(account).is_zero(), has_failed, known_for })
    }

    /// Records the outcome of an attempt: at once, or else with the `lasting` writes of its request.
    pub(super) async fn record(
        self,
        is_right: bool,
        allowed: Allowed,
        lasting: Option<&Lasting>,
    ) -> db::Result<()> {
        let pool = self.table.0.clone();
        let write = move |db| async move {
            let mut throttle = self;
            throttle.table = Table(db);
            if is_right {
                throttle.record_success(&allowed).await
            } else {
                throttle.record_failure(&allowed).await
            }
        };
        match lasting {
            Some(lasting) => lasting.add(write),
            None => write(pool).await?,
        }
        Ok(())
    }

    async fn record_failure(&self, allowed: &Allowed) -> db::Result<()> {
        // The limits bound these lines too. The name is omitted, because it may be a password.
        let address = self.ip.map(tracing::field::display);
        tracing::info!(address, account = &self.account.id[..12], "a login has failed");
        let third = if allowed.uses_reserve { &self.reserve } else { &self.account };
        for bucket in [&self.pair, &self.address, &self.network, third] {
            self.table.extend(&bucket.id, "failures", bucket.interval).await?;
        }
        Ok(())
    }

    /// Always writes, so that no guess succeeds while failures can't be recorded.
    async fn record_success(&self, allowed: &Allowed) -> db::Result<()> {
        if allowed.has_failed {
            self.table.delete(&self.pair.id).await?;
        }
        let missing =
            KNOWN_ADDRESS_LIFETIME.saturating_sub(allowed.known_for).max(Duration::from_millis(1));
        self.table.extend(&self.known, "known", missing).await
    }
}

/// Returns a 429 with `Retry-After`.
pub(super) fn too_many(things: &str, wait: Duration) -> Problem {
    let seconds = wait.as_secs() + u64::from(wait.subsec_nanos() > 0);
    let headers = HeaderMap::from_iter([(RETRY_AFTER, seconds.into())]);
    Problem::new(429)
        .with_code("TooManyAttempts")
        .with_detail(format_args!("too many {things}; try again in {seconds} s"))
        .with("retry_after", seconds)
        .with_message(Message { headers, body: None, is_declared: true })
}

/// Returns the address of the client, and warns once if it seems to be that of a proxy.
pub(super) fn address<P>(context: &Context<P>) -> Option<IpAddr> {
    static WARNING: Once = Once::new();
    let ip = context.peer().map(|peer| peer.ip().to_canonical());
    let lines = ["x-forwarded-for", "forwarded"].map(|name| context.headers().get_all(name));
    let reported: String = lines.iter().flatten().filter_map(|line| line.to_str().ok()).collect();
    if ip.is_none_or(|ip| !reported.is_empty() && !reported.contains(&ip.to_string())) {
        WARNING.call_once(|| {
            tracing::warn!(
                "the IP address of a login is unknown, so all such clients share the same \
                 brute-force limits; list your proxy in GDD_TRUSTED_PROXIES"
            );
        });
    }
    ip
}
