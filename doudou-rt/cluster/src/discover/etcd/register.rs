//! Maintains a node's key and lease in etcd.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use etcd_client::{Client, Compare, CompareOp, Error, PutOptions, Txn, TxnOp};
use tokio::runtime::Handle;
use tokio::sync::{oneshot, watch};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout};

use super::super::backoff::Backoff;
use super::super::failures::{self, OutageReporter};
use super::EtcdError;
use super::connection::{Connected, Connection, within};
use super::follow::{FIRST_RETRY_DELAY, MAX_RETRY_DELAY};

const TARGET: &str = "doudou_rt::registry::discover::etcd::register";

/// Interval between checks that the key still exists.
const KEY_CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// The gRPC status code `NOT_FOUND`.
const NOT_FOUND: i32 = 5;

/// Keeps a node registered in etcd.
///
/// Dropping it withdraws the node in the background. If the process exits first, the key expires
/// with its lease.
#[derive(Debug)]
pub struct Registration {
    /// Stops the registration task when signalled or dropped.
    stop: oneshot::Sender<()>,
    task: JoinHandle<Result<(), String>>,
    registered: watch::Receiver<bool>,
}

impl Registration {
    pub(super) fn begin(
        runtime: &Handle,
        connection: Arc<Connection>,
        lease: Duration,
        key: String,
        value: String,
    ) -> Self {
        let (stop, stopped) = oneshot::channel();
        let (status, registered) = watch::channel(false);
        let registrar = Registrar {
            connection,
            duration: lease,
            key,
            value,
            lease: None,
            is_written: false,
            status,
            outage: OutageReporter::of_registration("etcd"),
        };
        let task = runtime.spawn(registrar.work(stopped));
        Self { stop, task, registered }
    }

    /// Returns whether the node was registered at the last contact with etcd.
    #[must_use]
    pub fn is_registered(&self) -> bool {
        *self.registered.borrow()
    }

    /// Waits until the node is registered. Add a timeout, since this waits throughout an etcd
    /// outage.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future has no effect.
    pub async fn registered(&self) {
        // Cannot fail: the task outlives `self`.
        let _ = self.registered.clone().wait_for(|registered| *registered).await;
    }

    /// Withdraws the node. Watchers see the change immediately.
    ///
    /// # Errors
    ///
    /// Fails if etcd does not confirm within 5 seconds. The key then expires with its lease.
    ///
    /// # Cancel safety
    ///
    /// If the future is dropped, the withdrawal continues in the background.
    pub async fn withdraw(self) -> Result<(), EtcdError> {
        let Self { stop, task, .. } = self;
        drop(stop);
        let refuse = |reason: String| {
            Err(EtcdError(format!(
                "couldn't withdraw the node from etcd; its key expires with the lease: {reason}"
            )))
        };
        match task.await {
            Ok(Ok(())) => Ok(()),
            Ok(Err(reason)) => refuse(reason),
            Err(error) => refuse(error.to_string()),
        }
    }
}

struct Registrar {
    connection: Arc<Connection>,
    /// Requested lease duration.
    duration: Duration,
    key: String,
    value: String,
    /// Id of the current lease.
    lease: Option<i64>,
    /// Whether the key was written under the current lease. Until then it may hold the value of an
    /// earlier process.
    is_written: bool,
    status: watch::Sender<bool>,
    outage: OutageReporter,
}

impl Registrar {
    /// Keeps the node registered until `stopped` completes, then withdraws it.
    async fn work(mut self, mut stopped: oneshot::Receiver<()>) -> Result<(), String> {
        let mut backoff = Backoff::new(FIRST_RETRY_DELAY, MAX_RETRY_DELAY);
        loop {
            let error = tokio::select! {
                biased;
                _ = &mut stopped => break,
                Err(error) = self.hold(&mut backoff) => error,
            };
            failures::count("etcd", "register");
            if !backoff.is_failing() {
                tracing::warn!(
                    target: TARGET,
                    key = self.key,
                    error,
                    "the etcd registration failed; retrying"
                );
            }
            self.outage.report(error);
            tokio::select! {
                _ = &mut stopped => break,
                () = sleep(backoff.failed()) => {}
            }
        }
        self.withdraw().await
    }

    async fn hold(&mut self, backoff: &mut Backoff) -> Result<Infallible, String> {
        let mut connected = self.connection.client().await?;
        let Err(error) = self.hold_over(&mut connected, backoff).await;
        self.connection.forget(&connected).await;
        Err(error)
    }

    /// Registers the node, or finds it registered, and keeps the lease alive until that fails.
    async fn hold_over(
        &mut self,
        connected: &mut Connected,
        backoff: &mut Backoff,
    ) -> Result<Infallible, String> {
        let client = &mut connected.client;
        let kept = match self.lease {
            // The lease may have outlived the connection.
            Some(lease) => match timeout(self.duration, client.lease_keep_alive(lease)).await {
                Ok(Ok(kept)) => Some(kept),
                Ok(Err(Error::LeaseKeepAliveError(_))) => None,
                Ok(Err(error)) => return Err(error.to_string()),
                Err(_) => return Err("etcd didn't answer in time".to_owned()),
            },
            None => None,
        };
        let (mut keeper, mut answers) = if let Some(kept) = kept {
            self.ensure_key().await?;
            kept
        } else {
            self.lease = None;
            self.status.send_replace(false);
            let seconds = i64::try_from(self.duration.as_secs()).unwrap_or(i64::MAX);
            let grant = |mut client: Client| async move { client.lease_grant(seconds, None).await };
            let lease = self.connection.call(grant).await?.id();
            self.lease = Some(lease);
            self.is_written = false;
            self.ensure_key().await?;
            // The requests may have moved to another member.
            *connected = self.connection.client().await?;
            within(connected.client.lease_keep_alive(lease)).await?
        };
        self.status.send_replace(true);
        self.outage.end();
        if backoff.succeeded() {
            tracing::info!(target: TARGET, key = self.key, "the node is registered in etcd again");
        } else {
            tracing::info!(target: TARGET, key = self.key, "the node is registered in etcd");
        }
        let mut checked = Instant::now();
        loop {
            sleep(self.duration / 3).await;
            let answer = async {
                keeper.keep_alive().await?;
                answers.message().await
            };
            let answer = match timeout(self.duration / 3, answer).await {
                Ok(answer) => answer.map_err(|error| error.to_string())?,
                Err(_) => return Err("etcd didn't answer in time".to_owned()),
            };
            let answer = answer.ok_or("etcd ended the stream")?;
            if answer.ttl() <= 0 {
                self.lease = None;
                self.status.send_replace(false);
                return Err("the lease expired".to_owned());
            }
            if checked.elapsed() >= KEY_CHECK_INTERVAL {
                self.ensure_key().await?;
                checked = Instant::now();
            }
        }
    }

    /// Writes the key once per lease, and later only if it is missing, so that the value of a newer
    /// process is not overwritten.
    async fn ensure_key(&mut self) -> Result<(), String> {
        let Some(lease) = self.lease else { return Ok(()) };
        let options = PutOptions::new().with_lease(lease);
        let write = TxnOp::put(self.key.as_str(), self.value.as_str(), Some(options));
        let is_missing = Compare::create_revision(self.key.as_str(), CompareOp::Equal, 0);
        let conditions = if self.is_written { vec![is_missing] } else { Vec::new() };
        let txn = &Txn::new().when(conditions).and_then([write]);
        self.connection.call(|mut client| async move { client.txn(txn.clone()).await }).await?;
        self.is_written = true;
        Ok(())
    }

    /// Revokes the lease, which deletes the key.
    async fn withdraw(&mut self) -> Result<(), String> {
        let Some(lease) = self.lease else { return Ok(()) };
        let revoked = self.connection.call(|mut client| async move {
            match client.lease_revoke(lease).await {
                // The lease has already expired.
                Err(Error::GRpcStatus(status)) if i32::from(status.code()) == NOT_FOUND => Ok(()),
                revoked => revoked.map(drop),
            }
        });
        let revoked = revoked.await;
        match &revoked {
            Ok(()) => {
                tracing::info!(target: TARGET, key = self.key, "an etcd registration is withdrawn");
            }
            Err(error) => {
                failures::count("etcd", "withdraw");
                tracing::warn!(
                    target: TARGET,
                    key = self.key,
                    error,
                    "couldn't withdraw the node from etcd; its key expires with the lease"
                );
            }
        }
        revoked
    }
}
