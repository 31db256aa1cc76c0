//! Retries and cancels jobs: `POST jobs/{id}/retry`, `POST jobs/failed/cancel?kind=…` and so on.

use http::header::{ACCEPT, ALLOW, HOST, HeaderValue, LOCATION, ORIGIN};
use http::request::Parts;
use http::{Method, StatusCode};
use percent_encoding::percent_decode_str;

use crate::jobs::Queue;
use crate::manage::{json_response, not_found, with_headers};
use crate::{Problem, Response};

/// Whether a page of another origin has made a browser send the request. The browser would add the
/// password by itself.
fn is_cross_origin(head: &Parts) -> bool {
    let text = |name: &str| head.headers.get(name).map(|it| it.to_str().unwrap_or_default());
    // Browsers send this header only over HTTPS and to their own machine.
    if let Some(site) = text("sec-fetch-site") {
        return !matches!(site, "same-origin" | "none");
    }
    let host = text(HOST.as_str()).or(head.uri.authority().map(http::uri::Authority::as_str));
    text(ORIGIN.as_str()).is_some_and(|origin| {
        origin.split_once("://").is_none_or(|(_, authority)| Some(authority) != host)
    })
}

/// Answers a request for `jobs/{path}`.
pub(in crate::manage) async fn act(queues: &[Queue], path: &str, head: &Parts) -> Response {
    let Some((target, action @ ("retry" | "cancel"))) = path.split_once('/') else {
        return not_found("there is no such page");
    };
    if head.method != Method::POST {
        let mut response = Problem::new(405).into_response();
        response.headers_mut().insert(ALLOW, HeaderValue::from_static("POST"));
        return response;
    }
    if is_cross_origin(head) {
        return Problem::new(403)
            .with_detail("this request came from another site")
            .into_response();
    }
    let (target, kind) = (percent_decode_str(target).decode_utf8_lossy(), super::kind(head));
    let mut jobs = 0;
    for Queue { store, .. } in queues {
        let changed = match (&*target, &kind, action) {
            ("failed", None, _) => {
                return Problem::new(400).with_detail("name the job: `?kind=…`").into_response();
            }
            ("failed", Some(kind), "retry") => store.retry_failed(kind).await,
            ("failed", Some(kind), _) => store.cancel_failed(kind).await,
            (id, _, "retry") => store.retry(id).await.map(u64::from),
            (id, ..) => store.cancel(id).await.map(u64::from),
        };
        match changed {
            Ok(changed) => jobs += changed,
            Err(error) => return Problem::new(503).with_detail(error).into_response(),
        }
    }
    if jobs > 0 {
        tracing::info!(
            action,
            id = &*target,
            kind,
            jobs,
            "jobs were changed on the management page"
        );
    }
    let accepted = head.headers.get(ACCEPT).and_then(|it| it.to_str().ok()).unwrap_or_default();
    if accepted.contains("text/html") {
        let mut response = with_headers([(LOCATION, "../../jobs")], "");
        *response.status_mut() = StatusCode::SEE_OTHER;
        response
    } else if jobs == 0 && target != "failed" {
        not_found("no such job is stored; a running one can't be retried")
    } else {
        json_response(&serde_json::json!({ "jobs": jobs }))
    }
}
