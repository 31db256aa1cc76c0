//! Serves the endpoint of the Model Context Protocol through the bridge.

use std::future::ready;
use std::sync::Arc;

use http::header::{ACCEPT, HeaderValue};

use super::bridge::{Bridge, buffer};
use super::dispatch::{Request, Steps};
use super::exchange::Exchange;
use crate::context::bookmark::{self, Bookmark};
use crate::mcp::{Call, Endpoint, Message, Target, arguments};
use crate::server::pipeline::headers::Present;
use crate::{Body, Response};

/// The headers that concern one request. A client sends the same headers with each call, so an
/// idempotency key would make a second write a replay of the first.
const SINGLE_USE: [&str; 7] = [
    "idempotency-key",
    "if-match",
    "if-modified-since",
    "if-none-match",
    "if-range",
    "if-unmodified-since",
    "range",
];

impl Steps {
    /// Returns the endpoint if a request is for it. The usual steps refuse a malformed head.
    #[inline]
    pub(super) fn tools_for(
        &self,
        request: &Request,
        present: Present,
    ) -> Option<(Arc<Endpoint>, Target)> {
        let shared = &*self.connection.shared;
        let endpoint = shared.tools.as_ref()?;
        let target = endpoint.target(&shared.config.route_root_path, request.uri().path())?;
        if self.connection.check_head(request, present).is_some() {
            return None;
        }
        Some((endpoint.clone(), target))
    }

    #[cold]
    pub(super) fn call_tools(
        &self,
        mut request: Request,
        endpoint: Arc<Endpoint>,
        target: Target,
    ) -> Exchange {
        for name in SINGLE_USE {
            request.headers_mut().remove(name);
        }
        // MCP clients return neither headers nor cookies, so a tool sees all earlier commits.
        request.headers_mut().insert(bookmark::HEADER, Bookmark::now().into());
        Bridge::serve(self, request, async move |bridge, body| match target {
            Target::Messages => answer(endpoint, bridge, body).await,
            Target::Metadata => {
                bridge.answer(async move |head| endpoint.metadata(&head.method).await).await
            }
        })
    }
}

/// Reads one MCP message, and answers it.
async fn answer(endpoint: Arc<Endpoint>, bridge: Bridge, body: Body) -> Response {
    let body = match endpoint.read(&bridge.head, body).await {
        Ok(body) => body,
        Err(rejection) => return bridge.answer(|_| ready(rejection.into_response())).await,
    };
    let answer = match endpoint.message(&bridge.head.headers, &body) {
        Message::Call(call) => return call_tool(&endpoint, bridge, &call).await,
        Message::Answered(answer) => answer,
    };

    // A message that calls no tool still passes the layers, and may need credentials.
    let guard = endpoint.clone();
    let guarded =
        async move |head| guard.refusal(&head).await.unwrap_or_else(|| answer.map(Body::from));
    let mut response = bridge.answer(guarded).await;
    endpoint.extend_challenge(response.headers_mut(), &[]);
    response
}

/// Runs a tool as the HTTP request of its method, and converts the response to the tool's result.
async fn call_tool(endpoint: &Arc<Endpoint>, mut bridge: Bridge, call: &Call<'_>) -> Response {
    let tool = call.tool;
    let encoded = endpoint.check(call).and_then(|checked| {
        let values = checked.iter().map(|(name, value)| (name.clone(), &**value));
        arguments::encode(tool, &values.collect())
    });
    let response = match encoded.and_then(|encoded| bridge.prepare(tool.route, encoded)) {
        Ok(request) => {
            bridge.head.headers.insert(ACCEPT, HeaderValue::from_static("application/json"));
            let exchange = bridge
                .start(request, |router, found, head, body| router.call(Some(found), head, body));
            buffer(exchange, endpoint.limit).await
        }
        Err(rejection) => {
            let endpoint = endpoint.clone();
            // As on the route, credentials are checked before arguments.
            let refuse = async move |head| {
                endpoint.refusal_of(tool, head).await.unwrap_or_else(|| rejection.into_response())
            };
            bridge.pass(refuse).await
        }
    };
    endpoint.result(call, response)
}
