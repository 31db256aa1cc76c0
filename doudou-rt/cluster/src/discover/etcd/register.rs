//! Maintains a node's key and lease in etcd.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use etcd_client::{
    Client, Compare, CompareOp, Error, LeaseKeepAliveStream, LeaseKeeper, PutOptions, Txn, TxnOp,
};
use tokio::runtime::Handle;
use tokio::sync::{oneshot, watch};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout};

use super::super::backoff::Backoff;
use super::super::failures::{self, OutageReporter};
use super::EtcdError;
use super::connection::{Connected, Connection, within};
use super::follow::{FIRST_RETRY_DELAY, MAX_RETRY_DELAY};
use crate::TARGET;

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

/// The state of the task that keeps one key registered.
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
    /// Publishes whether the node is registered.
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
                Err(error) = self.connect_and_register(&mut backoff) => error,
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

    /// Keeps the node registered over one connection, which is discarded after the first error.
    async fn connect_and_register(&mut self, backoff: &mut Backoff) -> Result<Infallible, String> {
        let mut connected = self.connection.client().await?;
        let Err(error) = self.register_and_renew(&mut connected, backoff).await;
        self.connection.forget(&connected).await;
        Err(error)
    }

    /// Registers the node, or finds it registered, and keeps the lease alive until that fails.
    async fn register_and_renew(
        &mut self,
        connected: &mut Connected,
        backoff: &mut Backoff,
    ) -> Result<Infallible, String> {
        let resumed = self.resume_lease(&mut connected.client).await?;
        let (mut keeper, mut answers) = if let Some(keep_alive) = resumed {
            self.ensure_key().await?;
            keep_alive
        } else {
            let lease = self.grant_lease().await?;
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

        self.renew_lease(&mut keeper, &mut answers).await
    }

    /// Opens a keep-alive stream for the current lease, which may have outlived its connection.
    /// Returns `None` if there is no lease yet, or if it has expired.
    async fn resume_lease(
        &self,
        client: &mut Client,
    ) -> Result<Option<(LeaseKeeper, LeaseKeepAliveStream)>, String> {
        let Some(lease) = self.lease else { return Ok(None) };
        match timeout(self.duration, client.lease_keep_alive(lease)).await {
            Ok(Ok(keep_alive)) => Ok(Some(keep_alive)),
            Ok(Err(Error::LeaseKeepAliveError(_))) => Ok(None),
            Ok(Err(error)) => Err(error.to_string()),
            Err(_) => Err("etcd didn't answer in time".to_owned()),
        }
    }

    /// Replaces the current lease with a new one, and returns its id.
    async fn grant_lease(&mut self) -> Result<i64, String> {
        self.lease = None;
        self.status.send_replace(false);

        let seconds = i64::try_from(self.duration.as_secs()).unwrap_or(i64::MAX);
        let grant = |mut client: Client| async move { client.lease_grant(seconds, None).await };
        let lease = self.connection.call(grant).await?.id();
        self.lease = Some(lease);
        self.is_written = false;
        Ok(lease)
    }

    /// Renews the lease three times per lease duration, and restores the key if it was deleted.
    /// Runs until an error occurs.
    async fn renew_lease(
        &mut self,
        keeper: &mut LeaseKeeper,
        answers: &mut LeaseKeepAliveStream,
    ) -> Result<Infallible, String> {
        let interval = self.duration / 3;
        let mut key_checked_at = Instant::now();
        loop {
            sleep(interval).await;
            let renewal = async {
                keeper.keep_alive().await?;
                answers.message().await
            };
            let answer = match timeout(interval, renewal).await {
                Ok(answer) => answer.map_err(|error| error.to_string())?,
                Err(_) => return Err("etcd didn't answer in time".to_owned()),
            };
            let answer = answer.ok_or("etcd ended the stream")?;
            if answer.ttl() <= 0 {
                self.lease = None;
                self.status.send_replace(false);
                return Err("the lease expired".to_owned());
            }

            if key_checked_at.elapsed() >= KEY_CHECK_INTERVAL {
                self.ensure_key().await?;
                key_checked_at = Instant::now();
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
