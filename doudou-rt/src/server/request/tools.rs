//! Serves the endpoint of the Model Context Protocol through the bridge.

use std::future::ready;
use std::sync::Arc;

use super::bridge::Bridge;
use super::dispatch::{Request, Steps};
use super::exchange::Exchange;
use crate::mcp::{Call, Endpoint, Message, Target};
use crate::server::pipeline::headers::Present;
use crate::{Body, Response};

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
        self.connection.check_head(request, present).is_none().then(|| (endpoint.clone(), target))
    }

    #[cold]
    pub(super) fn call_tools(
        &self,
        request: Request,
        endpoint: Arc<Endpoint>,
        target: Target,
    ) -> Exchange {
        Bridge::serve(self, request, async move |bridge, body| match target {
            Target::Messages => answer(endpoint, bridge, body).await,
            Target::Metadata => {
                bridge.answer(async move |head| endpoint.metadata(&head.method).await).await
            }
        })
    }
}

async fn answer(endpoint: Arc<Endpoint>, bridge: Bridge, body: Body) -> Response {
    let body = match endpoint.read(&bridge.head, body).await {
        Ok(body) => body,
        Err(rejection) => return bridge.answer(|_| ready(rejection.into_response())).await,
    };
    let answer = match endpoint.message(&bridge.head.headers, &body) {
        Message::Call(call) => return call_tool(&endpoint, bridge, &call).await,
        Message::Answered(answer) => answer,
    };
    let guard = endpoint.clone();
    let guarded =
        async move |head| guard.refusal(&head).await.unwrap_or_else(|| answer.map(Body::from));
    let mut response = bridge.answer(guarded).await;
    endpoint.extend_challenge(response.headers_mut(), &[]);
    response
}

async fn call_tool(endpoint: &Arc<Endpoint>, bridge: Bridge, call: &Call<'_>) -> Response {
    let tool = call.tool;
    let response = match bridge.encode(tool.route, tool.arguments, &call.arguments) {
        Ok(request) => bridge.call(request, endpoint.limit).await,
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
