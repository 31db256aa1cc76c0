//! The responses of an overloaded server.

use doudou_context::overload::{Resource, Ticket, Verdict};
use http::StatusCode;
use http::header::{HeaderName, HeaderValue, RETRY_AFTER};

use crate::service::Panicked;
use crate::{Problem, Response};

/// Tells a client that the node is busy, and not broken. Its values follow.
pub(crate) const X_OVERLOADED: HeaderName = HeaderName::from_static("x-overloaded");
/// The node has shed the request, which another node may take.
pub(crate) const HERE: &str = "node";
/// The same for a request that must not run twice, after its handler began. It needs a value of its
/// own, because clients of 0.1.9 retry every request after [`HERE`].
pub(crate) const STARTED: &str = "started";
/// A service that the node called is overloaded. Retries at each level would multiply its load.
const CALLEE: &str = "callee";
/// The same, but the request may have had an effect.
pub(crate) const MIDWAY: &str = "midway";

/// Tells whether the handler of a shed request began: `true` or `false`.
pub(crate) const X_HANDLER_BEGAN: HeaderName = HeaderName::from_static("x-handler-began");

fn unavailable(code: &str, cause: &str, ticket: &Ticket) -> Response {
    let (began, outcome) = if ticket.is_at_entrance() {
        ("false", "had no effect, so repeat it later")
    } else {
        ("true", "was stopped before it wrote to the database")
    };
    let detail = format_args!("{cause}; the request {outcome}");
    let mut response = Problem::new(503).with_code(code).with_detail(detail).into_response();
    response.headers_mut().insert(RETRY_AFTER, HeaderValue::from_static("1"));
    response.headers_mut().insert(X_HANDLER_BEGAN, HeaderValue::from_static(began));
    response
}

fn refusal(place: &'static str, ticket: &Ticket) -> Response {
    let mut response = unavailable("overloaded", Problem::OVERLOADED, ticket);
    response.headers_mut().insert(X_OVERLOADED, HeaderValue::from_static(place));
    response
}

/// Returns the response that replaces an unfinished handler, if a queue has refused its request.
#[cold]
pub(crate) fn shed(ticket: &mut Ticket) -> Option<Response> {
    let Some((resource, Verdict::Refused)) = ticket.overload else { return None };
    if ticket.has_effect() {
        ticket.overload = Some((resource, Verdict::Delayed));
        return None;
    }

    ticket.overload = Some((resource, Verdict::Shed));
    if resource == Resource::Database {
        // The node may be broken, so clients count this as a failure.
        return Some(unavailable("database_unavailable", "the database is unavailable", ticket));
    }
    Some(refusal(HERE, ticket))
}

/// Keeps clients from repeating a shed request that isn't idempotent, if its handler began.
pub(crate) fn forbid_retry(ticket: &Ticket, response: &mut Response) {
    let handler_began = ticket.is_request() && !ticket.is_at_entrance();
    if handler_began
        && let Some(place) = response.headers_mut().get_mut(X_OVERLOADED)
        && *place == HERE
    {
        *place = HeaderValue::from_static(STARTED);
    }
}

/// Passes the overload of another service on to the client, if the request has failed after it.
#[cold]
pub(crate) fn mark_failure(ticket: &mut Ticket, response: &mut Response) {
    let status = response.status();
    let is_shed = matches!(ticket.overload, Some((_, Verdict::Shed)));
    let has_panicked = response.extensions().get::<Panicked>().is_some();
    let met_overloaded_callee =
        ticket.overload == Some((Resource::Callee, Verdict::Delayed)) && !has_panicked;

    // A handler may relay the response of another service, after work of its own.
    let is_from_handler = ticket.is_request() && !is_shed;
    let is_relayed = is_from_handler && response.headers().contains_key(X_OVERLOADED);
    if is_from_handler {
        response.headers_mut().remove(X_HANDLER_BEGAN);
    }
    if !status.is_server_error() || !(met_overloaded_callee || is_relayed) {
        return;
    }

    let may_shed = ticket.sheds && !ticket.has_effect();
    if met_overloaded_callee && status == StatusCode::INTERNAL_SERVER_ERROR && may_shed {
        ticket.overload = Some((Resource::Callee, Verdict::Shed));
        *response = refusal(CALLEE, ticket);
    } else {
        // Fails only if the header map is full.
        let _ = response.headers_mut().try_insert(X_OVERLOADED, HeaderValue::from_static(MIDWAY));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_relayed_refusal_invites_no_retry() {
        let mut response = refusal(HERE, &Ticket::NONE);
        mark_failure(&mut Ticket::new(None, true, true), &mut response);
        assert_eq!(response.headers()[X_OVERLOADED], MIDWAY);
        assert!(!response.headers().contains_key(X_HANDLER_BEGAN));
    }
}
