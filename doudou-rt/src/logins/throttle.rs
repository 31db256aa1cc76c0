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

impl Bucket {
    /// Returns the time until the next attempt is allowed. `level` is the row's remaining lifetime.
    fn wait(&self, level: Duration) -> Duration {
        level.saturating_sub(self.interval * (self.burst - 1))
    }
}

/// The source of an attempt.
#[derive(Clone, Copy)]
pub(super) struct Client {
    pub(super) ip: Option<IpAddr>,
    /// Whether a page of an unlisted origin has sent it. Such a page has limits of its own, because
    /// it could use the owner's browser, and so the owner's address.
    pub(super) is_foreign: bool,
}

impl Client {
    /// Returns the text that identifies the clients that share an IPv6 prefix of this length.
    fn group(self, ipv6_prefix_bits: u8) -> String {
        let block = match self.ip {
            // The prefix is too long for IPv4, so such an address stands for itself.
            Some(ip) => IpNet::new(ip, ipv6_prefix_bits).unwrap_or(ip.into()).trunc().to_string(),
            None => String::new(),
        };
        format!("{block} {}", self.is_foreign)
    }
}

/// The limits of one attempt.
#[derive(Clone)]
pub(super) struct Throttle {
    table: Table,
    /// Whether the outcome is a lasting write. That runs in the transaction of the request, or on
    /// the pool if the request is aborted.
    is_in_transaction: bool,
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
    /// Whether the account is over its limit, so that a failure counts against the reserve.
    uses_reserve: bool,
    /// Whether failures for this account from this address are on record.
    has_failed: bool,
    /// The time for which the address stays known to the account. Zero if it isn't known.
    known_for: Duration,
}

impl Throttle {
    pub(super) fn new(table: Table, account: &str, client: Client) -> Self {
        // One subscriber has at least a /64 of IPv6, and often a /48.
        let address = client.group(64);
        let network = client.group(48);
        Self {
            table,
            is_in_transaction: false,
            ip: client.ip,
            network: Bucket {
                id: digest(&["network", &network]),
                burst: 500,
                interval: Duration::from_secs(1),
            },
            pair: Bucket {
                id: digest(&["pair", account, &address]),
                burst: 5,
                interval: Duration::from_mins(2),
            },
            address: Bucket {
                id: digest(&["address", &address]),
                burst: 100,
                interval: Duration::from_secs(5),
            },
            account: Bucket {
                id: digest(&["account", account]),
                burst: 20,
                interval: Duration::from_mins(1),
            },
            reserve: Bucket {
                id: digest(&["reserve", account, &network]),
                burst: 1,
                interval: Duration::from_mins(15),
            },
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
        let wait = |bucket: &Bucket| bucket.wait(level(&bucket.id));

        let known_for = level(known);
        let longest = if known_for.is_zero() {
            // The network's reserved attempt passes even if the account is over its limit.
            let for_account = wait(account).min(wait(reserve));
            for_account.max(wait(pair)).max(wait(address)).max(wait(network))
        } else {
            // A known address is exempt from the other limits.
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
        let is_in_transaction = lasting.is_some();
        let write = move |db| async move {
            let mut throttle = self;
            throttle.table = Table(db);
            throttle.is_in_transaction = is_in_transaction;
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
        // The limits also bound the rate of this log line. It omits the account's name, which may
        // be a password.
        let address = self.ip.map(tracing::field::display);
        tracing::info!(address, account = &self.account.id[..12], "a login has failed");
        let account_or_reserve = if allowed.uses_reserve { &self.reserve } else { &self.account };
        for bucket in [&self.pair, &self.address, &self.network, account_or_reserve] {
            self.extend(&bucket.id, "failures", bucket.interval).await?;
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
        self.extend(&self.known, "known", missing).await
    }

    /// Adds to the lifetime of a row, and creates a missing one.
    async fn extend(&self, id: &str, kind: &str, time: Duration) -> db::Result<()> {
        if self.is_in_transaction {
            self.table.insert_or_lock(id, kind).await?;
        }
        self.table.extend(id, kind, time).await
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
    let is_unknown = match ip {
        // If a proxy reports only other addresses, this one is probably the proxy's own.
        Some(ip) => !reported.is_empty() && !reported.contains(&ip.to_string()),
        None => true,
    };
    if is_unknown {
        WARNING.call_once(|| {
            tracing::warn!(
                "the IP address of a login is unknown, so all such clients share the same \
                 brute-force limits; list your proxy in GDD_TRUSTED_PROXIES"
            );
        });
    }
    ip
}
