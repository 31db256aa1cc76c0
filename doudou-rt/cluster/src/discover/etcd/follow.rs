//! Lists the nodes of a service in etcd and watches for changes.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use etcd_client::{GetOptions, KeyValue, WatchOptions};
use tokio::time::{Instant, sleep, sleep_until};

use super::super::backoff::Backoff;
use super::super::failures::{self, OutageReporter};
use super::super::last_known::LastKnown;
use super::super::watched::Publisher;
use super::connection::{Connected, Connection, within};
use super::{EtcdFormat, Settings, value};
use crate::Endpoint;

const TARGET: &str = "doudou_rt::registry::discover::etcd::follow";

/// Initial retry delay.
pub(super) const FIRST_RETRY_DELAY: Duration = Duration::from_millis(250);

/// Maximum retry delay.
pub(super) const MAX_RETRY_DELAY: Duration = Duration::from_secs(5);

/// Number of keys per page.
const PAGE: i64 = 500;

/// Maximum size of an etcd response, in bytes.
const LARGEST_ANSWER: usize = 64 << 20;

/// Publishes the nodes of a service.
pub(super) async fn follow(
    connection: Arc<Connection>,
    settings: Arc<Settings>,
    service: String,
    publisher: Publisher,
) {
    let mut follower = Follower {
        keys: settings.keys_of(&service),
        format: settings.format,
        outage: OutageReporter::of_discovery("etcd", &service),
        service,
        publisher,
        // A node needs time to notice its lost lease, and to back off.
        view: LastKnown::new(settings.lease * 2 + MAX_RETRY_DELAY),
        backoff: Backoff::new(FIRST_RETRY_DELAY, MAX_RETRY_DELAY),
    };
    loop {
        let error = match connection.client().await {
            Ok(connected) => {
                let Err(error) = follower.listen(&connected).await;
                connection.forget(&connected).await;
                error
            }
            Err(error) => error,
        };
        failures::count("etcd", "watch");
        if !follower.backoff.is_failing() {
            tracing::warn!(
                target: TARGET,
                service = follower.service,
                error,
                "the etcd watch failed; keeping the last endpoints and retrying"
            );
        }
        follower.outage.report(error);
        sleep(follower.backoff.failed()).await;
    }
}

struct Follower {
    format: EtcdFormat,
    service: String,
    keys: String,
    publisher: Publisher,
    view: LastKnown,
    backoff: Backoff,
    outage: OutageReporter,
}

impl Follower {
    /// Lists the service's nodes, then watches for changes until an error occurs.
    async fn listen(&mut self, connected: &Connected) -> Result<Infallible, String> {
        loop {
            let revision = self.list(connected).await?;
            self.publish();
            let mut client =
                connected.client.watch_client().max_decoding_message_size(LARGEST_ANSWER);
            let options = WatchOptions::new().with_prefix().with_start_revision(revision + 1);
            let mut stream = within(client.watch(self.keys.as_str(), Some(options))).await?;
            let compacted = loop {
                let message = tokio::select! {
                    message = stream.message() => message.map_err(|error| error.to_string())?,
                    () = at(self.view.next_expiry()) => {
                        self.view.expire(Instant::now());
                        self.publish();
                        continue;
                    }
                };
                let message = message.ok_or("etcd ended the stream")?;
                if message.canceled() && message.compact_revision() != 0 {
                    break message.compact_revision();
                }
                if message.canceled() {
                    return Err(format!("etcd cancelled the watch: {}", message.cancel_reason()));
                }
                self.outage.end();
                if self.backoff.succeeded() {
                    tracing::info!(
                        target: TARGET, service = self.service,
                        "the etcd watch recovered"
                    );
                }
                for kv in message.events().iter().filter_map(|event| event.kv()) {
                    self.take(kv);
                }
                if !message.events().is_empty() {
                    self.publish();
                }
            };
            // etcd has compacted the missed changes, so list again.
            failures::count("etcd", "compacted");
            tracing::info!(
                target: TARGET,
                service = self.service,
                compacted,
                "etcd compacted its history; listing the nodes again"
            );
        }
    }

    /// Lists the nodes and returns the etcd revision of that list.
    async fn list(&mut self, connected: &Connected) -> Result<i64, String> {
        let mut client = connected.client.kv_client().max_decoding_message_size(LARGEST_ANSWER);
        let mut nodes = BTreeMap::new();
        let mut from = self.keys.clone().into_bytes();
        let mut revision = 0;
        loop {
            // Revision 0 means the latest. Later pages use the revision of the first.
            let options = GetOptions::new()
                .with_range(end(&self.keys))
                .with_limit(PAGE)
                .with_revision(revision);
            let answer = within(client.get(from.as_slice(), Some(options))).await?;
            if revision == 0 {
                revision = answer.header().ok_or("etcd's answer has no header")?.revision();
            }
            for kv in answer.kvs() {
                if let Some((name, endpoint)) = self.read(kv) {
                    nodes.insert(name, endpoint);
                }
            }
            match answer.kvs().last() {
                Some(last) if answer.more() => from = [last.key(), &[0]].concat(),
                _ => break,
            }
        }
        self.view.replace(nodes, Instant::now());
        Ok(revision)
    }

    /// Applies a watch event.
    fn take(&mut self, kv: &KeyValue) {
        // A key that was deleted has no version.
        let read = if kv.version() == 0 { None } else { self.read(kv) };
        match (read, self.name(kv)) {
            (Some((name, endpoint)), _) => self.view.put(name, endpoint),
            (None, Some(name)) => self.view.remove(&name),
            (None, None) => {}
        }
    }

    /// Decodes a node's name and endpoint. Invalid entries are logged and skipped.
    fn read(&self, kv: &KeyValue) -> Option<(String, Endpoint)> {
        let name = self.name(kv).ok_or_else(|| "the key has no node name".to_owned());
        let read = name.and_then(|name| {
            value::check_name(&name).map_err(|reason| format!("the name of the node {reason}"))?;
            let endpoint = value::read(self.format, &name, kv.value())?;
            Ok((name, endpoint))
        });
        match read {
            Ok(node) => Some(node),
            Err(error) => {
                failures::count("etcd", "value");
                let key: String = String::from_utf8_lossy(kv.key()).chars().take(200).collect();
                tracing::warn!(
                    target: TARGET,
                    service = self.service,
                    ?key,
                    error,
                    "skipping an invalid etcd entry"
                );
                None
            }
        }
    }

    fn name(&self, kv: &KeyValue) -> Option<String> {
        let name = kv.key().strip_prefix(self.keys.as_bytes())?;
        Some(str::from_utf8(name).ok()?.to_owned())
    }

    fn publish(&self) {
        self.publisher.publish(self.view.endpoints());
    }
}

/// Returns the exclusive end of the range for a prefix that ends with a slash.
fn end(keys: &str) -> Vec<u8> {
    let mut end = keys.as_bytes().to_vec();
    if let Some(last) = end.last_mut() {
        *last += 1;
    }
    end
}

/// Sleeps until `moment`, or forever if it is `None`.
async fn at(moment: Option<Instant>) {
    match moment {
        Some(moment) => sleep_until(moment).await,
        None => std::future::pending().await,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_range_of_a_service_ends_where_its_keys_do() {
        assert_eq!(end("/doudou/users/"), b"/doudou/users0");
    }
}
