//! The standard gRPC health check service, `grpc.health.v1.Health`, which reports the server's
//! readiness or liveness.
//!
//! Its request and response each have a single field with the number 1. prost encodes `String` and
//! `i32` in just that way, so they serve as the message types.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use connectrpc::ConnectError;
use futures_util::{Stream, stream};
use prost::Message as _;
use tokio::sync::watch;

use super::endpoint::Endpoint;
use crate::manage::Health;

const SERVING: i32 = 1;
const NOT_SERVING: i32 = 2;
const SERVICE_UNKNOWN: i32 = 3;

/// The interval at which a `Watch` call polls the server's readiness.
const READINESS_POLL_INTERVAL: Duration = Duration::from_millis(500);

/// The check that a health request asks for, chosen by its service name.
#[derive(Clone)]
pub(crate) enum Probe {
    Liveness,
    Readiness(Arc<Health>),
    Unknown,
}

impl Probe {
    pub(crate) fn new(endpoint: &Endpoint, health: &Arc<Health>, request: Bytes) -> Self {
        match String::decode(request).as_deref() {
            Ok("liveness") => Self::Liveness,
            Ok(name) if name.is_empty() || endpoint.services.contains(name) => {
                Self::Readiness(health.clone())
            }
            _ => Self::Unknown,
        }
    }

    async fn status(&self) -> i32 {
        match self {
            Self::Unknown => SERVICE_UNKNOWN,
            Self::Readiness(health) if !health.is_ready().await => NOT_SERVING,
            _ => SERVING,
        }
    }

    pub(crate) async fn check(self) -> Result<Bytes, ConnectError> {
        match self.status().await {
            SERVICE_UNKNOWN => Err(ConnectError::not_found(
                "unknown service; name none for readiness, or `liveness`",
            )),
            status => Ok(status.encode_to_vec().into()),
        }
    }

    /// Implements `Watch`: streams the current health status and each later change, until `stop`
    /// becomes true at shutdown.
    pub(crate) fn watch(
        self,
        stop: watch::Receiver<bool>,
    ) -> impl Stream<Item = Result<Bytes, ConnectError>> {
        stream::try_unfold((self, stop, None), async |(probe, mut stop, last_sent)| {
            loop {
                // `has_changed` fails if the sender has been dropped.
                let is_stopped = *stop.borrow() || stop.has_changed().is_err();
                let status = probe.status().await;
                if last_sent != Some(status) {
                    let message = Bytes::from(status.encode_to_vec());
                    return Ok(Some((message, (probe, stop, Some(status)))));
                }
                if is_stopped {
                    return Err(super::status::shutdown());
                }
                let _ = tokio::time::timeout(READINESS_POLL_INTERVAL, stop.changed()).await;
            }
        })
    }
}
