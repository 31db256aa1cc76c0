//! Changes jobs: `POST jobs/{id}/retry`, `POST jobs/failed/cancel?kind=…` and so on.

use doudou_jobs::{Action, Filter, State, qualified};
use http::header::{ACCEPT, ALLOW, HOST, HeaderValue, LOCATION, ORIGIN};
use http::request::Parts;
use http::{Method, StatusCode};
use percent_encoding::percent_decode_str;

use super::parameter;
use crate::jobs::Queue;
use crate::manage::{json_response, not_found, with_headers};
use crate::{Problem, Response};

/// The jobs to which an action applies.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Scope {
    /// The job whose id is the target.
    OneJob,
    /// The jobs in this state that match the filters.
    InState(State),
    /// A kind as a whole, which is paused or resumed.
    WholeKind,
}

impl Scope {
    fn of(target: &str, action: &str) -> Self {
        match (target, action) {
            (_, "pause" | "resume") => Self::WholeKind,
            ("failed", _) => Self::InState(State::Failed),
            ("waiting", _) => Self::InState(State::Waiting),
            _ => Self::OneJob,
        }
    }
}

/// Splits `{target}/{action}`. Returns `None` if there is no such action for the target.
fn split_path(path: &str) -> Option<(&str, &str)> {
    let (target, action) = path.split_once('/')?;
    let exists = match action {
        "pause" | "resume" => target == "all",
        "skip" => target == "subscription",
        "retry" | "cancel" => true,
        _ => false,
    };
    if exists { Some((target, action)) } else { None }
}

/// Returns a 400 response if the query has a parameter that is no filter of the scope. Ignoring a
/// misspelt filter would select too many jobs.
fn refuse_unknown_filter(head: &Parts, scope: Scope) -> Option<Response> {
    let known: &[&str] = match scope {
        Scope::OneJob => return None,
        Scope::InState(_) => &["kind", "key", "error", "tenant"],
        Scope::WholeKind => &["kind"],
    };
    let mut pairs = form_urlencoded::parse(head.uri.query().unwrap_or_default().as_bytes());
    let (name, _) = pairs.find(|(name, _)| !known.contains(&&**name))?;
    let detail = format!("`{name}` is no filter of this action; it takes {}", known.join(", "));
    Some(Problem::new(400).with_detail(detail).into_response())
}

/// Whether a page of another origin has made a browser send the request. The browser would add the
/// password by itself.
fn is_cross_origin(head: &Parts) -> bool {
    let text = |name: &str| head.headers.get(name).map(|value| value.to_str().unwrap_or_default());
    // Browsers send this header only over HTTPS and to their own machine.
    if let Some(site) = text("sec-fetch-site") {
        return !matches!(site, "same-origin" | "none");
    }

    let Some(origin) = text(ORIGIN.as_str()) else { return false };
    let Some((_scheme, origin_host)) = origin.split_once("://") else { return true };
    let host = text(HOST.as_str()).or(head.uri.authority().map(http::uri::Authority::as_str));
    Some(origin_host) != host
}

/// Pauses or resumes a kind. Returns 1, or 0 if the database and its worker don't know the kind.
async fn set_paused(queue: &Queue, kind: &str, is_paused: bool) -> doudou_db::Result<u64> {
    if !queue.runs(kind) && !queue.store.kinds().await?.iter().any(|stored| stored == kind) {
        return Ok(0);
    }
    if is_paused {
        queue.store.pause(kind).await?;
    } else {
        queue.store.resume(kind).await?;
    }
    Ok(1)
}

/// Answers a request for `jobs/{path}`.
pub(in crate::manage) async fn act(queues: &[Queue], path: &str, head: &Parts) -> Response {
    let Some((target, action)) = split_path(path) else {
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
    let scope = Scope::of(&target, action);
    if let Some(refusal) = refuse_unknown_filter(head, scope) {
        return refusal;
    }
    let kind = parameter(head, "kind");
    let key = parameter(head, "key");
    let error = parameter(head, "error");
    let tenant = parameter(head, "tenant");
    if scope != Scope::OneJob && tenant.is_some() && key.is_none() {
        return Problem::new(400)
            .with_detail("`tenant` names the owner of a key; add `&key=…`")
            .into_response();
    }
    let key = key.map(|key| qualified(tenant.as_deref(), key));

    let mut jobs = 0;
    for queue in queues {
        if matches!(queue.exists().await, Ok(false)) {
            continue;
        }
        let store = &queue.store;
        let changed = match (scope, &kind) {
            (Scope::OneJob, _) if action == "retry" => store.retry(&target).await.map(u64::from),
            (Scope::OneJob, _) => store.cancel(&target).await.map(u64::from),
            (Scope::InState(state), Some(kind)) => {
                let filter = Filter { kind, state, key: key.as_deref(), error: error.as_deref() };
                let action = if action == "retry" { Action::Retry } else { Action::Cancel };
                store.change_all(filter, action).await
            }
            (Scope::WholeKind, Some(kind)) => set_paused(queue, kind, action == "pause").await,
            (_, None) => {
                return Problem::new(400).with_detail("name the job: `?kind=…`").into_response();
            }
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
    } else if jobs == 0 && !matches!(scope, Scope::InState(_)) {
        not_found("no such job is stored; a running one can't be retried")
    } else {
        json_response(&serde_json::json!({ "jobs": jobs }))
    }
}

/// Returns the redirect to the page, if a browser has sent the request.
fn back_to_page(head: &Parts) -> Option<Response> {
    let accept = head.headers.get(ACCEPT)?.to_str().ok()?;
    if !accept.contains("text/html") {
        return None;
    }
    let mut response = with_headers([(LOCATION, "../../jobs")], "");
    *response.status_mut() = StatusCode::SEE_OTHER;
    Some(response)
}

/// Answers a request for `jobs/subscription/skip?name=…`.
#[cfg_attr(not(feature = "topics"), allow(unused_variables, clippy::unused_async))]
async fn skip(queues: &[Queue], head: &Parts) -> Response {
    #[cfg(feature = "topics")]
    for queue in queues {
        let name = parameter(head, "name").unwrap_or_default();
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
