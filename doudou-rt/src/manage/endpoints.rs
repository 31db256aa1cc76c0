//! Dispatches to the health checks and the pages, which are enabled separately.

use std::net::IpAddr;
use std::sync::Arc;

use http::Method;
use http::request::Parts;

use super::{Health, JOBS, Manage, json_response, method_not_allowed, not_found, protect};
use crate::Response;

const LIVE: &str = "/go-doudou/health/live";
const READY: &str = "/go-doudou/health/ready";

/// The enabled paths under `/go-doudou/`.
pub(crate) struct Endpoints {
    pub(crate) pages: Option<Manage>,
    pub(crate) health: Option<Arc<Health>>,
}

impl Endpoints {
    /// Whether `path` is that of a health check.
    pub(crate) fn is_health(path: &str) -> bool {
        matches!(path, LIVE | READY)
    }

    /// Whether a request for `path` bypasses the service.
    pub(crate) fn owns(&self, path: &str) -> bool {
        Manage::owns(path) && (self.pages.is_some() || self.serves(path))
    }

    /// Whether the management route `path` is enabled.
    pub(crate) fn serves(&self, path: &str) -> bool {
        match &self.pages {
            _ if Self::is_health(path) => self.health.is_some(),
            Some(pages) => path != JOBS || pages.frame.has_jobs,
            None => false,
        }
    }

    /// Answers a request from `peer`.
    ///
    /// Health checks need no password, but show errors only to callers with access to the pages.
    pub(crate) async fn answer(&self, head: Parts, peer: IpAddr) -> Response {
        let path = head.uri.path();
        let mut response = match (&self.pages, &self.health) {
            (Some(pages), _) if !Self::is_health(path) => return pages.answer(head, peer).await,
            (_, None) => not_found("GDD_HEALTH_ENABLE is off"),
            _ if !matches!(head.method, Method::GET | Method::HEAD) => method_not_allowed(),
            _ if path == LIVE => json_response(&serde_json::json!({ "state": "alive" })),
            (pages, Some(health)) => {
                let has_access = |pages: &Manage| pages.access.refuse(&head, peer).is_none();
                health.response(pages.as_ref().is_some_and(has_access)).await
            }
        };
        protect(response.headers_mut());
        response
    }
}
