//! Dispatches to the health checks and the pages, which are enabled separately.

use std::net::IpAddr;
use std::sync::Arc;

use http::Method;
use http::request::Parts;

use super::{Health, JOBS, Manage, json_response, method_not_allowed, not_found, protect};
use crate::config::{Config, ConfigError, WrongValue};
use crate::{Response, Route};

const LIVE: &str = "/go-doudou/health/live";
pub(crate) const READY: &str = "/go-doudou/health/ready";

/// The enabled paths under `/go-doudou/`, and that of `GDD_READY_PATH`.
pub(crate) struct Endpoints {
    pub(crate) pages: Option<Manage>,
    pub(crate) health: Option<Arc<Health>>,
    /// The second path of the readiness check. It is set only together with `health`.
    pub(crate) ready_path: Option<String>,
}

impl Endpoints {
    /// Reads `GDD_READY_PATH`. Fails if the path would hide a route, or couldn't be served.
    pub(crate) fn ready_path(
        config: &Config,
        mut routes: impl Iterator<Item = &'static Route>,
        serves_health: bool,
    ) -> Result<Option<String>, ConfigError> {
        let path = config.ready_path.clone();
        if path.is_empty() {
            return Ok(None);
        }
        let accepts = if !serves_health {
            "unset while the server's health checks are off"
        } else if routes.any(|route| route.path == path) {
            "a path that no method of the service has"
        } else {
            return Ok(Some(path));
        };
        Err(ConfigError::Values(vec![WrongValue { name: "GDD_READY_PATH", value: path, accepts }]))
    }

    fn is_ready_path(&self, path: &str) -> bool {
        self.ready_path.as_deref() == Some(path)
    }

    /// Whether `path` is that of a health check.
    pub(crate) fn is_health(path: &str) -> bool {
        matches!(path, LIVE | READY)
    }

    /// Whether a request for `path` bypasses the service.
    pub(crate) fn owns(&self, path: &str) -> bool {
        let is_page = Manage::owns(path) && (self.pages.is_some() || self.serves(path));
        is_page || self.is_ready_path(path)
    }

    /// Whether the management route `path` is enabled.
    pub(crate) fn serves(&self, path: &str) -> bool {
        if Self::is_health(path) {
            return self.health.is_some();
        }
        match &self.pages {
            Some(pages) => path != JOBS || pages.frame.has_jobs,
            None => false,
        }
    }

    /// Answers a request from `peer`.
    ///
    /// Health checks need no password, but show errors only to callers with access to the pages.
    pub(crate) async fn answer(&self, head: Parts, peer: IpAddr) -> Response {
        let path = head.uri.path();
        let is_health = Self::is_health(path) || self.is_ready_path(path);
        if !is_health && let Some(pages) = &self.pages {
            return pages.answer(head, peer).await;
        }

        let is_read = matches!(head.method, Method::GET | Method::HEAD);
        let mut response = match &self.health {
            None => not_found("GDD_HEALTH_ENABLE is off"),
            Some(_) if !is_read => method_not_allowed(),
            Some(_) if path == LIVE => json_response(&serde_json::json!({ "state": "alive" })),
            Some(health) if self.is_ready_path(path) => health.actuator_response().await,
            Some(health) => {
                let has_access = |pages: &Manage| pages.access.refuse(&head, peer).is_none();
                health.response(self.pages.as_ref().is_some_and(has_access)).await
            }
        };
        protect(response.headers_mut());
        response
    }
}
