//! Changes jobs: `POST jobs/{id}/retry`, `POST jobs/failed/cancel?kind=…` and so on.

use doudou_jobs::{Action, Filter, State, qualified};
use http::header::{ACCEPT, ALLOW, HOST, HeaderValue, LOCATION, ORIGIN};
use http::request::Parts;
use http::{Method, StatusCode};
use percent_encoding::percent_decode_str;

use crate::jobs::Queue;
use crate::manage::{json_response, not_found, with_headers};
use crate::{Problem, Response};

const FILTERS: [&str; 4] = ["kind", "key", "error", "tenant"];

/// Whether a page of another origin has made a browser send the request. The browser would add the
/// password by itself.
fn is_cross_origin(head: &Parts) -> bool {
    let text = |name: &str| head.headers.get(name).map(|value| value.to_str().unwrap_or_default());
    // Browsers send this header only over HTTPS and to their own machine.
    if let Some(site) = text("sec-fetch-site") {
        return !matches!(site, "same-origin" | "none");
    }
    let host = text(HOST.as_str()).or(head.uri.authority().map(http::uri::Authority::as_str));
    text(ORIGIN.as_str()).is_some_and(|origin| {
        origin.split_once("://").is_none_or(|(_, authority)| Some(authority) != host)
    })
}

/// Pauses or resumes a kind. Returns 1, or 0 if the database and its worker don't know the kind.
async fn set_paused(queue: &Queue, kind: &str, is_paused: bool) -> doudou_db::Result<u64> {
    if !queue.runs(kind) && !queue.counts().await?.iter().any(|count| count.kind == kind) {
        return Ok(0);
    }
    let store = &queue.store;
    if is_paused { store.pause(kind).await } else { store.resume(kind).await }.map(|()| 1)
}

/// Answers a request for `jobs/{path}`.
pub(in crate::manage) async fn act(queues: &[Queue], path: &str, head: &Parts) -> Response {
    let Some(
        (target @ "all", action @ ("pause" | "resume"))
        | (target @ "subscription", action @ "skip")
        | (target, action @ ("retry" | "cancel")),
    ) = path.split_once('/')
    else {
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
    if action == "skip" {
        return skip(queues, head).await;
    }
    let target = percent_decode_str(target).decode_utf8_lossy();
    let is_one_job =
        !matches!((&*target, action), ("failed" | "waiting", _) | (_, "pause" | "resume"));
    let [kind, key, error, tenant] = FILTERS.map(|name| super::parameter(head, name));
    // A misspelt filter would select too many jobs.
    let known = if target == "all" { &FILTERS[..1] } else { &FILTERS };
    let mut pairs = form_urlencoded::parse(head.uri.query().unwrap_or_default().as_bytes());
    if !is_one_job && let Some((name, _)) = pairs.find(|(name, _)| !known.contains(&&**name)) {
        let detail = format!("`{name}` is no filter of this action; it takes {}", known.join(", "));
        return Problem::new(400).with_detail(detail).into_response();
    }
    if !is_one_job && tenant.is_some() && key.is_none() {
        return Problem::new(400)
            .with_detail("`tenant` names the owner of a key; add `&key=…`")
            .into_response();
    }
    let key = key.map(|key| qualified(tenant.as_deref(), key));
    let mut jobs = 0;
    for queue @ Queue { store, .. } in queues {
        if matches!(queue.exists().await, Ok(false)) {
            continue;
        }
        let changed = match (&*target, &kind, action) {
            (_, None, _) if !is_one_job => {
                return Problem::new(400).with_detail("name the job: `?kind=…`").into_response();
            }
            (_, Some(kind), "pause" | "resume") => set_paused(queue, kind, action == "pause").await,
            ("failed" | "waiting", Some(kind), _) => {
                let state = if target == "failed" { State::Failed } else { State::Waiting };
                let filter = Filter { kind, state, key: key.as_deref(), error: error.as_deref() };
                let action = if action == "retry" { Action::Retry } else { Action::Cancel };
                store.change_all(filter, action).await
            }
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
    if let Some(page) = back_to_page(head) {
        page
    } else if jobs == 0 && !matches!(&*target, "failed" | "waiting") {
        not_found("no such job is stored; a running one can't be retried")
    } else {
        json_response(&serde_json::json!({ "jobs": jobs }))
    }
}

/// Returns the redirect to the page, if a browser has sent the request.
fn back_to_page(head: &Parts) -> Option<Response> {
    head.headers.get(ACCEPT)?.to_str().ok()?.contains("text/html").then(|| {
        let mut response = with_headers([(LOCATION, "../../jobs")], "");
        *response.status_mut() = StatusCode::SEE_OTHER;
        response
    })
}

/// Answers a request for `jobs/subscription/skip?name=…`.
#[cfg_attr(not(feature = "topics"), allow(unused_variables, clippy::unused_async))]
async fn skip(queues: &[Queue], head: &Parts) -> Response {
    #[cfg(feature = "topics")]
    for queue in queues {
        let name = super::parameter(head, "name").unwrap_or_default();
        match super::subscriptions::skip(queue, &name).await {
            Ok(false) => {}
            Ok(true) => {
                tracing::warn!(name, "a subscription skips its lost events, as the page was asked");
                let skipped = || json_response(&serde_json::json!({ "skipped": name }));
                return back_to_page(head).unwrap_or_else(skipped);
            }
            Err(error) => return Problem::new(503).with_detail(error).into_response(),
        }
    }
    back_to_page(head).unwrap_or_else(|| not_found("no subscription of this name has lost events"))
}
