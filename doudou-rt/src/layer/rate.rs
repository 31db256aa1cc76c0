//! Rate limits. The algorithm (GCRA) is a few lines, so it needs no dependency.

use std::collections::HashMap;
use std::fmt;
use std::hash::{BuildHasher, Hash, RandomState};
use std::net::{IpAddr, Ipv6Addr};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use bytes::Bytes;
use http::header::{HeaderMap, HeaderValue, RETRY_AFTER};
use http::{Request, Response};
use tower_layer::Layer;
use tower_service::Service;

use super::{Answer, any_body};
use crate::body::Incoming;
use crate::error::Message;
use crate::{Body, BoxError, Problem};

/// Number of separately locked maps, to reduce contention.
const SHARDS: usize = 16;

/// Minimum size of a shard before expired keys are removed.
const MIN_SWEEP_SIZE: usize = 1024;

/// A sustained request rate and a burst size.
///
/// The algorithm is GCRA, which acts like a token bucket, not like a fixed or sliding window. The
/// default burst is 1. A limit can't be changed, reset or turned off at run time. For several
/// limits, add one layer for each.
///
/// ```
/// use doudou_rt::layer::Rate;
///
/// let one_every_six_seconds = Rate::per_minute(10);
/// let ten_at_once = Rate::per_minute(10).burst(10);
/// let hourly = Rate::new(100, std::time::Duration::from_secs(3600)).burst(100);
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rate {
    /// Time between requests at the sustained rate, in nanoseconds.
    pub(crate) interval: u64,
    pub(crate) burst: u32,
}

impl Rate {
    /// Allows one request every `time / requests`. Zero requests count as one. A zero `time`
    /// disables the limit.
    pub fn new(requests: u32, time: Duration) -> Self {
        let nanos = u64::try_from(time.as_nanos()).unwrap_or(u64::MAX);
        Self { interval: nanos / u64::from(requests.max(1)), burst: 1 }
    }

    /// Allows `requests` per second, evenly spaced.
    pub fn per_second(requests: u32) -> Self {
        Self::new(requests, Duration::from_secs(1))
    }

    /// Allows `requests` per minute, evenly spaced.
    pub fn per_minute(requests: u32) -> Self {
        Self::new(requests, Duration::from_secs(60))
    }

    /// Sets the number of requests allowed at once after a pause. The default and minimum is 1.
    #[must_use]
    pub fn burst(self, requests: u32) -> Self {
        Self { burst: requests.max(1), ..self }
    }

    /// Checks a request at `now` against the theoretical arrival time `busy`. Returns the next
    /// theoretical arrival time, or the time to wait if the request is rejected.
    ///
    /// This is the generic cell rate algorithm (ITU-T I.371), in nanoseconds since a start.
    pub(crate) fn admit(self, busy: u64, now: u64) -> Result<u64, Duration> {
        let tolerance = self.interval.saturating_mul(u64::from(self.burst) - 1);
        let early = busy.saturating_sub(now);
        if early > tolerance {
            return Err(Duration::from_nanos(early - tolerance));
        }
        Ok(busy.max(now).saturating_add(self.interval))
    }
}

/// Limits the total request rate. Excess requests get a 429 with `retry-after`.
#[doc(alias("throttle"))]
pub fn rate_limit(rate: Rate) -> RateLimitLayer {
    RateLimitLayer(Arc::new(Limiter::new(rate, Scope::All(AtomicU64::new(0)))))
}

/// Limits the request rate of each client. Excess requests get a 429 with `retry-after`.
///
/// A client is an IPv4 address or an IPv6 /64 network. Behind a proxy, set `GDD_TRUSTED_PROXIES`.
///
/// Outside of a [`Server`](crate::Server), every request needs a [`Peer`](crate::Peer) extension. A
/// request without one is logged and gets a 500.
pub fn rate_limit_per_client(rate: Rate) -> RateLimitLayer<IpAddr> {
    keyed(
        rate,
        Box::new(|request| Some(client(request.body().peer().ip()))),
        KeyKind::ClientAddress,
    )
}

/// Limits the request rate for each key that `key` returns. Excess requests get a 429 with
/// `retry-after`. Requests without a key aren't limited.
///
/// The key can be a route's name from [`Service::find`](crate::Service::find), a header that a
/// gateway has verified, or a value that includes the client's `request.body().peer().ip()`.
///
/// A key uses memory until its burst allowance has recovered. Don't use a key that callers can
/// choose freely: they could bypass the limit by changing it.
///
/// Outside of a [`Server`](crate::Server), `key` sees an empty body whose `peer()` is the
/// [`Peer`](crate::Peer) extension, or `0.0.0.0:0` without one.
///
/// ```
/// use doudou_rt::layer::{Rate, rate_limit_per};
///
/// let per_tenant = rate_limit_per(Rate::per_second(10).burst(20), |request| {
///     Some(request.headers().get("x-tenant")?.clone())
/// });
/// ```
pub fn rate_limit_per<K, F>(rate: Rate, key: F) -> RateLimitLayer<K>
where
    K: Hash + Eq + Send + 'static,
    F: Fn(&Request<Incoming>) -> Option<K> + Send + Sync + 'static,
{
    keyed(rate, Box::new(key), KeyKind::Custom)
}

fn keyed<K: Hash + Eq>(rate: Rate, key: Box<KeyOf<K>>, kind: KeyKind) -> RateLimitLayer<K> {
    let shards = std::array::from_fn(|_| Mutex::default());
    let keyed = Keyed { key, kind, hasher: RandomState::new(), shards };
    RateLimitLayer(Arc::new(Limiter::new(rate, Scope::Each(Box::new(keyed)))))
}

/// Returns the key of a client: its IPv4 address, or the /64 network of its IPv6 address.
fn client(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() >> 64 << 64).into(),
        address => address,
    }
}

/// The shared state of a rate limit.
struct Limiter<K> {
    rate: Rate,
    start: Instant,
    scope: Scope<K>,
}

enum Scope<K> {
    /// The theoretical arrival time of the next request.
    All(AtomicU64),
    Each(Box<Keyed<K>>),
}

/// The reason for rejecting a request.
enum Denied {
    RetryAfter(Duration),
    NoPeer,
}

type KeyOf<K> = dyn Fn(&Request<Incoming>) -> Option<K> + Send + Sync;

#[derive(Clone, Copy, PartialEq, Eq)]
enum KeyKind {
    /// The key is derived from the client address, so a request without one is an error.
    ClientAddress,
    Custom,
}

struct Keyed<K> {
    key: Box<KeyOf<K>>,
    kind: KeyKind,
    hasher: RandomState,
    shards: [Mutex<Shard<K>>; SHARDS],
}

struct Shard<K> {
    /// The theoretical arrival time of each key's next request.
    busy: HashMap<K, u64>,
    /// Number of keys that triggers the next removal of expired keys.
    sweep_size: usize,
}

impl<K> Default for Shard<K> {
    fn default() -> Self {
        Self { busy: HashMap::new(), sweep_size: MIN_SWEEP_SIZE }
    }
}

impl<K: Hash + Eq> Limiter<K> {
    fn new(rate: Rate, scope: Scope<K>) -> Self {
        Self { rate, start: Instant::now(), scope }
    }

    /// Returns the request if it is within the limit.
    fn admit<Q: 'static>(&self, request: Request<Q>) -> Result<Request<Q>, Denied> {
        let now = u64::try_from(self.start.elapsed().as_nanos()).unwrap_or(u64::MAX);
        match &self.scope {
            Scope::All(busy) => {
                self.admit_one(busy, now).map_err(Denied::RetryAfter)?;
                Ok(request)
            }
            Scope::Each(keyed) => {
                if keyed.kind == KeyKind::ClientAddress && any_body::peer(&request).is_none() {
                    return Err(Denied::NoPeer);
                }
                let (key, request) = any_body::inspect(request, &keyed.key);
                if let Some(key) = key {
                    keyed.admit(self.rate, key, now).map_err(Denied::RetryAfter)?;
                }
                Ok(request)
            }
        }
    }

    fn admit_one(&self, busy: &AtomicU64, now: u64) -> Result<(), Duration> {
        let mut seen = busy.load(Ordering::Relaxed);
        loop {
            let next = self.rate.admit(seen, now)?;
            match busy.compare_exchange_weak(seen, next, Ordering::Relaxed, Ordering::Relaxed) {
                Ok(_) => return Ok(()),
                Err(other) => seen = other,
            }
        }
    }
}

impl<K: Hash + Eq> Keyed<K> {
    fn admit(&self, rate: Rate, key: K, now: u64) -> Result<(), Duration> {
        let shard = self.hasher.hash_one(&key) as usize % SHARDS;
        let mut shard = self.shards[shard].lock().unwrap_or_else(PoisonError::into_inner);
        shard.admit(rate, key, now)
    }
}

impl<K: Hash + Eq> Shard<K> {
    fn admit(&mut self, rate: Rate, key: K, now: u64) -> Result<(), Duration> {
        if self.busy.len() >= self.sweep_size {
            self.busy.retain(|_, busy| *busy > now);
            // Doubling keeps the amortised cost per key constant.
            self.sweep_size = MIN_SWEEP_SIZE.max(2 * self.busy.len());
            self.busy.shrink_to(self.sweep_size);
        }
        let busy = self.busy.entry(key).or_default();
        *busy = rate.admit(*busy, now)?;
        Ok(())
    }
}

/// The layer returned by [`rate_limit`] and its variants. Clones share the limit.
pub struct RateLimitLayer<K = ()>(Arc<Limiter<K>>);

impl<K> Clone for RateLimitLayer<K> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl<K> fmt::Debug for RateLimitLayer<K> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RateLimitLayer").field("rate", &self.0.rate).finish_non_exhaustive()
    }
}

impl<S, K> Layer<S> for RateLimitLayer<K> {
    type Service = RateLimit<S, K>;

    fn layer(&self, inner: S) -> RateLimit<S, K> {
        RateLimit { inner, limiter: self.0.clone() }
    }
}

/// A service wrapped by a [`RateLimitLayer`].
pub struct RateLimit<S, K = ()> {
    inner: S,
    limiter: Arc<Limiter<K>>,
}

impl<S: Clone, K> Clone for RateLimit<S, K> {
    fn clone(&self) -> Self {
        Self { inner: self.inner.clone(), limiter: self.limiter.clone() }
    }
}

impl<S: fmt::Debug, K> fmt::Debug for RateLimit<S, K> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RateLimit").field("inner", &self.inner).finish_non_exhaustive()
    }
}

impl<S, K, Q, B> Service<Request<Q>> for RateLimit<S, K>
where
    Q: 'static,
    S: Service<Request<Q>, Response = Response<B>>,
    K: Hash + Eq,
    B: http_body::Body<Data = Bytes, Error: Into<BoxError>> + Send + 'static,
{
    type Response = Response<Body>;
    type Error = S::Error;
    type Future = Answer<S::Future>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, request: Request<Q>) -> Self::Future {
        match self.limiter.admit(request) {
            Ok(request) => Answer::passed(self.inner.call(request)),
            Err(Denied::RetryAfter(wait)) => Answer::refused(refusal(wait).into_response()),
            Err(Denied::NoPeer) => {
                let error = std::io::Error::other(
                    "`rate_limit_per_client` needs the client address: insert a `doudou_rt::Peer` \
                     into the request extensions before this layer",
                );
                Answer::refused(Problem::internal(&error).into_response())
            }
        }
    }
}

/// Returns the 429 of a rate limit.
pub(crate) fn refusal(wait: Duration) -> Problem {
    // Round up, so that the retry isn't rejected again.
    let seconds = wait.as_secs() + u64::from(wait.subsec_nanos() > 0);
    let detail = format_args!("too many requests; try again after {seconds} s");
    let headers = HeaderMap::from_iter([(RETRY_AFTER, HeaderValue::from(seconds))]);
    let message = Message { headers, body: None, is_declared: true };
    Problem::new(429).with_detail(detail).with_message(message)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: u64 = 1_000_000_000;

    #[test]
    fn admitted_requests_match_the_rate_and_burst() {
        let rate = Rate::per_second(10).burst(3);
        let mut busy = 0;
        let mut came = 0;
        // One request per millisecond, for ten seconds.
        for millis in 0..10_000 {
            if let Ok(next) = rate.admit(busy, millis * (SECOND / 1000)) {
                busy = next;
                came += 1;
            }
        }
        assert_eq!(came, 3 - 1 + 100);
    }

    #[test]
    fn the_reported_wait_time_is_exact() {
        for rate in [Rate::per_second(3), Rate::per_minute(7).burst(4), Rate::new(1, Duration::MAX)]
        {
            let mut busy = 0;
            let mut wait = None;
            for _ in 0..10 {
                match rate.admit(busy, 5) {
                    Ok(next) => busy = next,
                    Err(told) => wait = Some(told),
                }
            }
            let wait = u64::try_from(wait.unwrap().as_nanos()).unwrap();
            assert!(rate.admit(busy, 5 + wait).is_ok(), "{rate:?}");
            assert!(rate.admit(busy, 5 + wait - 1).is_err(), "{rate:?}");
        }
    }

    #[test]
    fn idle_keys_are_evicted() {
        let rate = Rate::per_second(1);
        let mut shard = Shard::default();
        for key in 0..100 * MIN_SWEEP_SIZE {
            // A thousand keys are busy at any time.
            shard.admit(rate, key, key as u64 * (SECOND / 1000)).unwrap();
            assert!(shard.busy.len() <= 2 * MIN_SWEEP_SIZE);
        }
        assert!(
            shard
                .admit(
                    rate,
                    100 * MIN_SWEEP_SIZE - 1,
                    (100 * MIN_SWEEP_SIZE) as u64 * (SECOND / 1000)
                )
                .is_err()
        );
    }

    #[test]
    fn addresses_of_one_network_are_one_client() {
        let of = |text: &str| client(text.parse().unwrap());
        assert_eq!(of("2001:db8:1:2:3::4"), of("2001:db8:1:2:ffff::"));
        assert_ne!(of("2001:db8:1:2::"), of("2001:db8:1:3::"));
        assert_eq!(of("::ffff:1.2.3.4"), of("1.2.3.4"));
        assert_ne!(of("1.2.3.4"), of("1.2.3.5"));
    }
}
