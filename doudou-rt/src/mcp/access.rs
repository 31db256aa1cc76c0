//! Checks the origin, the form and the credentials of a request to the endpoint.

use std::net::IpAddr;
use std::sync::Arc;

use bytes::Bytes;
use http::header::{ALLOW, ORIGIN};
use http::request::Parts;
use http::{HeaderMap, HeaderValue, Method, Uri};

use super::{Endpoint, Guard, Tool};
use crate::codec::{self, BodyKind, Rejection};
use crate::config::origin::Origins;
use crate::{Authenticate, Body, Problem, Response};

/// Hides the type of a service's authentication.
pub fn guard(auth: &Arc<impl Authenticate>) -> Guard {
    let auth = auth.clone();
    Guard(Arc::new(move |route, head| {
        let auth = auth.clone();
        Box::pin(async move {
            codec::admit(&*auth, route, &head).await.err().map(Rejection::into_response)
        })
    }))
}

/// Returns a 405 that names the `allowed` methods.
pub(super) fn wrong_method(allowed: &'static str, detail: &str) -> Rejection {
    let headers = HeaderMap::from_iter([(ALLOW, HeaderValue::from_static(allowed))]);
    Rejection::with_headers(Problem::new(405).with_detail(detail), headers)
}

impl Endpoint {
    /// Reads the body of a message, unless its head is refused.
    pub(crate) async fn read(&self, head: &Parts, mut body: Body) -> Result<Bytes, Rejection> {
        if !head.headers.get_all(ORIGIN).iter().all(|origin| self.allows(origin)) {
            let detail = "this origin is not listed in GDD_CORS_ORIGINS";
            return Err(Problem::new(403).with_detail(detail).into());
        }
        if head.method != Method::POST {
            let detail = "connect an MCP client with the transport Streamable HTTP to this URL";
            return Err(wrong_method("POST", detail));
        }
        codec::read(BodyKind::JSON.at_most(self.limit), &head.headers, &mut body).await
    }

    /// Whether an origin is allowed by `GDD_CORS_ORIGINS`, or is a loopback address. It isn't
    /// compared with `Host`, because the two agree after a DNS rebinding.
    fn allows(&self, origin: &HeaderValue) -> bool {
        match &self.origins {
            Some(Origins::Any) => true,
            Some(Origins::Listed(listed)) if listed.contains(origin) => true,
            _ => Uri::try_from(origin.as_bytes())
                .is_ok_and(|uri| uri.host().is_some_and(is_loopback)),
        }
    }

    /// Returns the refusal of a message that is no call. If all tools need credentials, one of the
    /// services must accept the caller.
    pub(crate) async fn refusal(&self, head: &Parts) -> Option<Response> {
        if self.all_tools().any(|tool| tool.route.security.is_empty() || tool.route.anonymous) {
            return None;
        }
        let mut refusals = Vec::new();
        for service in &self.services {
            // Each `?` accepts the caller: this service has no guard, or its guard doesn't refuse.
            let Guard(check) = service.guard.as_ref()?;
            let refusal = check(service.route, head.clone()).await?;
            refusals.push(refusal);
        }
        // Return the first refusal with the highest status. A 401 must not hide the outage of a
        // provider.
        refusals.into_iter().rev().max_by_key(Response::status)
    }

    /// Returns the refusal that the caller would get from the route of a tool.
    pub(crate) async fn refusal_of(&self, tool: &Tool, head: Parts) -> Option<Response> {
        let (service, _) = self.tools[tool.name];
        let Guard(check) = self.services[service].guard.as_ref()?;
        check(tool.route, head).await
    }
}

fn is_loopback(host: &str) -> bool {
    host == "localhost"
        || host.trim_matches(['[', ']']).parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
}
