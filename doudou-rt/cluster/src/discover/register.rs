//! Keeps a server listed in a registry that takes requests and heartbeats.

use std::time::Duration;

use tokio::sync::watch;
use tokio::time::timeout;

use super::backoff::Backoff;
use super::failures::{self, OutageReporter};
use super::{Announce, BoxError, OwnEndpoint};
use crate::{EndpointState, TARGET};

/// Interval of heartbeats.
const RENEW_INTERVAL: Duration = Duration::from_secs(5);

/// Initial retry delay.
const FIRST_RETRY_DELAY: Duration = Duration::from_millis(500);

/// The longest retry delay. It is short, because after a restart of the registry, callers that
/// don't use doudou find no node until it has registered again.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(2);

/// The requests that list a server in a registry. Each type with this trait has [`Announce`].
///
/// An endpoint is registered at startup and after each change, and is renewed every 5 s. Failures
/// are retried with backoff, logged once, and shown in the overview, so an error must have no
/// secret. At shutdown, the endpoint is registered as draining, and is then deregistered.
///
/// Give each request a timeout of a few seconds.
pub trait Register: Send + Sync + 'static {
    /// The registry's name in lower case, for logs, metrics and the overview.
    const PROVIDER: &'static str;

    /// Adds an endpoint, or replaces the entry that has the same service, host and port.
    fn register(&self, own: &OwnEndpoint) -> impl Future<Output = Result<(), BoxError>> + Send;

    /// Sends a heartbeat for an unchanged endpoint, and registers it again if the registry has
    /// forgotten it. By default, this calls [`register`](Self::register).
    fn renew(&self, own: &OwnEndpoint) -> impl Future<Output = Result<(), BoxError>> + Send {
        self.register(own)
    }

    /// Removes an endpoint.
    fn deregister(&self, own: &OwnEndpoint) -> impl Future<Output = Result<(), BoxError>> + Send;

    /// Returns whether a later process has registered the same entry, as when it has taken over
    /// the socket. A stopping server then leaves the entry alone. Default: `false`.
    fn is_replaced(&self, _own: &OwnEndpoint) -> impl Future<Output = bool> + Send {
        std::future::ready(false)
    }
}

impl<R: Register> Announce for R {
    async fn announce(
        &self,
        mut own: watch::Receiver<Vec<OwnEndpoint>>,
        has_registered: watch::Sender<bool>,
    ) {
        let mut backoff = Backoff::new(FIRST_RETRY_DELAY, MAX_RETRY_DELAY);
        let mut outage = OutageReporter::of_registration(R::PROVIDER);
        let mut sent: Vec<OwnEndpoint> = Vec::new();
        loop {
            let current = own.borrow_and_update().clone();
            // After a failure, it is unknown what the registry has.
            let is_renewal = current == sent && !backoff.is_failing();
            let is_gone = |old: &&OwnEndpoint| !current.iter().any(|new| is_same_entry(old, new));
            deregister_all(self, sent.iter().filter(is_gone)).await;
            let result = register_all(self, &current, is_renewal).await;

            let wait = match result {
                Ok(()) => {
                    outage.end();
                    has_registered.send_replace(true);
                    let has_recovered = backoff.succeeded();
                    if has_recovered || sent.is_empty() {
                        log_registered(R::PROVIDER, &current);
                    }
                    RENEW_INTERVAL
                }
                Err(error) => {
                    failures::count(R::PROVIDER, "register");
                    if !backoff.is_failing() {
                        tracing::warn!(
                            target: TARGET, provider = R::PROVIDER, error,
                            "the registration failed; retrying"
                        );
                    }
                    outage.report(error);
                    backoff.failed()
                }
            };
            sent = current;

            // A change ends the wait early. The channel closes when the server stops.
            let is_stopping = matches!(timeout(wait, own.changed()).await, Ok(Err(_)));
            if is_stopping {
                break;
            }
        }
        deregister_all(self, sent.iter()).await;
    }
}

/// Returns the name for messages. In some registries, callers must use this spelling.
fn written_name(own: &OwnEndpoint) -> &str {
    own.spellings.first().unwrap_or(&own.service)
}

fn is_same_entry(old: &OwnEndpoint, new: &OwnEndpoint) -> bool {
    old.service == new.service && old.host == new.host && old.port == new.port
}

/// Returns whether this server is stopping and a later process has taken over its entry.
async fn belongs_to_successor(registry: &impl Register, own: &OwnEndpoint) -> bool {
    own.state == EndpointState::Draining && registry.is_replaced(own).await
}

/// Registers or renews each endpoint, even if another is refused. Returns the first error.
async fn register_all(
    registry: &impl Register,
    endpoints: &[OwnEndpoint],
    is_renewal: bool,
) -> Result<(), String> {
    let mut first_error = None;
    for own in endpoints {
        if belongs_to_successor(registry, own).await {
            continue;
        }
        let result =
            if is_renewal { registry.renew(own).await } else { registry.register(own).await };
        if let Err(error) = result {
            first_error.get_or_insert_with(|| format!("{}: {error}", written_name(own)));
        }
    }
    match first_error {
        Some(error) => Err(error),
        None => Ok(()),
    }
}

async fn deregister_all<R: Register>(registry: &R, endpoints: impl Iterator<Item = &OwnEndpoint>) {
    let provider = R::PROVIDER;
    for own in endpoints {
        if belongs_to_successor(registry, own).await {
            continue;
        }
        let service = written_name(own);
        match registry.deregister(own).await {
            Ok(()) => tracing::info!(target: TARGET, provider, service, "the node is deregistered"),
            Err(error) => {
                failures::count(provider, "withdraw");
                tracing::warn!(
                    target: TARGET, provider, service, error = error.to_string(),
                    "couldn't deregister the node; its entry stays until it expires"
                );
            }
        }
    }
}

fn log_registered(provider: &str, endpoints: &[OwnEndpoint]) {
    for own in endpoints {
        let OwnEndpoint { host, port, .. } = own;
        let service = written_name(own);
        tracing::info!(target: TARGET, provider, service, host, port, "the node is registered");
    }
}

#[cfg(test)]
#[cfg(feature = "test-util")]
mod tests {
    use std::sync::{Arc, Mutex};

    use tokio::time::sleep;

    use super::*;
    use crate::discover::outages;
    use crate::discover::own::tests::endpoints_of;

    /// Records its requests, and refuses those that contain a text.
    #[derive(Clone, Default)]
    struct Recorder {
        requests: Arc<Mutex<Vec<String>>>,
        refused: Arc<Mutex<Option<&'static str>>>,
    }

    impl Recorder {
        fn receive(&self, verb: &str, own: &OwnEndpoint) -> Result<(), BoxError> {
            let request = format!("{verb} {} {} {:?}", own.service, own.host, own.state);
            let is_refused =
                self.refused.lock().unwrap().is_some_and(|refused| request.contains(refused));
            self.requests.lock().unwrap().push(request);
            if is_refused { Err("refused by the recorder".into()) } else { Ok(()) }
        }

        async fn requests_within(&self, millis: u64) -> Vec<String> {
            sleep(Duration::from_millis(millis)).await;
            std::mem::take(&mut self.requests.lock().unwrap())
        }

        fn start(&self, endpoints: Vec<OwnEndpoint>) -> watch::Sender<Vec<OwnEndpoint>> {
            let (sender, receiver) = watch::channel(endpoints);
            let recorder = self.clone();
            tokio::spawn(
                async move { recorder.announce(receiver, watch::Sender::default()).await },
            );
            sender
        }
    }

    impl Register for Recorder {
        const PROVIDER: &'static str = "recorder";

        async fn register(&self, own: &OwnEndpoint) -> Result<(), BoxError> {
            self.receive("register", own)
        }

        async fn renew(&self, own: &OwnEndpoint) -> Result<(), BoxError> {
            self.receive("renew", own)
        }

        async fn deregister(&self, own: &OwnEndpoint) -> Result<(), BoxError> {
            self.receive("deregister", own)
        }
    }

    #[tokio::test(start_paused = true)]
    async fn an_endpoint_is_renewed_followed_and_deregistered() {
        let recorder = Recorder::default();
        let own = recorder.start(endpoints_of("")[..1].to_vec());
        let expected = ["register ordersvc 10.0.0.7 Alive", "renew ordersvc 10.0.0.7 Alive"];
        assert_eq!(recorder.requests_within(6000).await, expected);

        own.send_modify(|own| own[0].state = EndpointState::Unready);
        assert_eq!(recorder.requests_within(1).await, ["register ordersvc 10.0.0.7 Unready"]);

        own.send_modify(|own| own[0].host = "moved".to_owned());
        let expected = ["deregister ordersvc 10.0.0.7 Unready", "register ordersvc moved Unready"];
        assert_eq!(recorder.requests_within(1).await, expected);

        drop(own);
        assert_eq!(recorder.requests_within(60_000).await, ["deregister ordersvc moved Unready"]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_refused_name_is_reported_and_retried_and_keeps_no_other_out() {
        let cause = || {
            let outage = outages().into_iter().find(|outage| outage.provider == "recorder");
            outage.map(|outage| outage.cause.clone())
        };
        let recorder = Recorder::default();
        *recorder.refused.lock().unwrap() = Some("ordersvc");
        let _own = recorder.start(endpoints_of(""));
        let both = ["register ordersvc 10.0.0.7 Alive", "register usersvc 10.0.0.7 Alive"];
        assert_eq!(recorder.requests_within(1).await, both);
        assert_eq!(cause().unwrap(), "Ordersvc: refused by the recorder");

        *recorder.refused.lock().unwrap() = None;
        assert_eq!(recorder.requests_within(500).await, both);
        assert_eq!(cause(), None);
    }
}
