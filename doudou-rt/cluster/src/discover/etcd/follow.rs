//! Lists the nodes of a service in etcd and watches for changes.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use etcd_client::{GetOptions, KeyValue, WatchOptions, WatchStream};
use tokio::time::{Instant, sleep, sleep_until};

use super::super::backoff::Backoff;
use super::super::failures::{self, OutageReporter};
use super::super::last_known::LastKnown;
use super::super::watched::Publisher;
use super::connection::{Connected, Connection, within};
use super::{EtcdFormat, Settings, value};
use crate::{Endpoint, TARGET};

/// Initial retry delay.
pub(super) const FIRST_RETRY_DELAY: Duration = Duration::from_millis(250);

/// Maximum retry delay.
pub(super) const MAX_RETRY_DELAY: Duration = Duration::from_secs(5);

/// Number of keys per page.
const PAGE_SIZE: i64 = 500;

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
        key_prefix: settings.keys_of(&service),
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

/// The state of the task that watches one service.
struct Follower {
    format: EtcdFormat,
    service: String,
    key_prefix: String,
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
            let mut stream = within(client.watch(self.key_prefix.as_str(), Some(options))).await?;
            let compacted = self.watch_until_compacted(&mut stream).await?;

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

    /// Publishes the changes that `stream` reports, and removes suspects when they expire. Returns
    /// the compacted revision if etcd cancels the watch because of a compaction.
    async fn watch_until_compacted(&mut self, stream: &mut WatchStream) -> Result<i64, String> {
        loop {
            let message = tokio::select! {
                message = stream.message() => message.map_err(|error| error.to_string())?,
                () = wait_until(self.view.next_expiry()) => {
                    self.view.expire(Instant::now());
                    self.publish();
                    continue;
                }
            };
            let message = message.ok_or("etcd ended the stream")?;
            if message.canceled() && message.compact_revision() != 0 {
                return Ok(message.compact_revision());
            }
            if message.canceled() {
                return Err(format!("etcd cancelled the watch: {}", message.cancel_reason()));
            }

            self.outage.end();
            if self.backoff.succeeded() {
                tracing::info!(target: TARGET, service = self.service, "the etcd watch recovered");
            }

            for kv in message.events().iter().filter_map(|event| event.kv()) {
                self.apply_event(kv);
            }
            if !message.events().is_empty() {
                self.publish();
            }
        }
    }

    /// Lists the nodes and returns the etcd revision of that list.
    async fn list(&mut self, connected: &Connected) -> Result<i64, String> {
        let mut client = connected.client.kv_client().max_decoding_message_size(LARGEST_ANSWER);
        let mut nodes = BTreeMap::new();
        let mut from = self.key_prefix.clone().into_bytes();
        let mut revision = 0;
        loop {
            // Revision 0 means the latest. Later pages use the revision of the first.
            let options = GetOptions::new()
                .with_range(range_end(&self.key_prefix))
                .with_limit(PAGE_SIZE)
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
                // Appending a zero byte gives the smallest key after the last one.
                Some(last) if answer.more() => from = [last.key(), &[0]].concat(),
                _ => break,
            }
        }
        self.view.replace(nodes, Instant::now());
        Ok(revision)
    }

    /// Applies a watch event. A node is removed if its key was deleted or has become invalid.
    fn apply_event(&mut self, kv: &KeyValue) {
        // A key that was deleted has no version.
        let is_deleted = kv.version() == 0;
        if !is_deleted && let Some((name, endpoint)) = self.read(kv) {
            self.view.put(name, endpoint);
        } else if let Some(name) = self.node_name(kv) {
            self.view.remove(&name);
        }
    }

    /// Returns a node's name and endpoint. Invalid entries are logged and skipped.
    fn read(&self, kv: &KeyValue) -> Option<(String, Endpoint)> {
        match self.decode(kv) {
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

    fn decode(&self, kv: &KeyValue) -> Result<(String, Endpoint), String> {
        let name = self.node_name(kv).ok_or("the key has no node name")?;
        value::check_name(&name).map_err(|reason| format!("the name of the node {reason}"))?;
        let endpoint = value::read(self.format, &name, kv.value())?;
        Ok((name, endpoint))
    }

    fn node_name(&self, kv: &KeyValue) -> Option<String> {
        let name = kv.key().strip_prefix(self.key_prefix.as_bytes())?;
        Some(str::from_utf8(name).ok()?.to_owned())
    }

    fn publish(&self) {
        self.publisher.publish(self.view.endpoints());
    }
}

/// Returns the exclusive end of the range for a prefix that ends with a slash.
fn range_end(prefix: &str) -> Vec<u8> {
    let mut end = prefix.as_bytes().to_vec();
    if let Some(last) = end.last_mut() {
        *last += 1;
    }
    end
}

/// Sleeps until `moment`, or forever if it is `None`.
async fn wait_until(moment: Option<Instant>) {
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
        assert_eq!(range_end("/doudou/users/"), b"/doudou/users0");
    }
}
