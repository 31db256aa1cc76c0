//! The page of recorded requests: their list, and the waterfall of one.

mod list;
mod waterfall;

use http::header::{CONTENT_SECURITY_POLICY, CONTENT_TYPE};
use serde_json::json;

use super::frame::{Frame, title};
use super::html::Html;
use super::{json_response, not_found, with_headers, with_type};
use crate::recording::Records;
use crate::{Problem, Response};

/// Content security policy: the script fetches the list, and the filter is a form.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; \
                      img-src 'self' data:; connect-src 'self'; base-uri 'none'; \
                      form-action 'self'; frame-ancestors 'none'";

/// The same for the overview, which has no form.
const FORMLESS: &str = "default-src 'none'; script-src 'self'; style-src 'self'; \
                        img-src 'self' data:; connect-src 'self'; base-uri 'none'; \
                        form-action 'none'; frame-ancestors 'none'";

const OFF: &str = "this node doesn't record requests; set GDD_RECORD=on";
const UNKNOWN: &str = "no node remembers a request with this id; newer ones may have displaced it";

/// Serves the list, or with the parameter `show` the waterfall of a request id.
pub(super) async fn answer(
    records: Option<&Records>,
    frame: &Frame,
    query: &str,
    as_json: bool,
) -> Response {
    let note = |text: &str| page(frame, "requests", &Html::paragraph(&Html::text(text)));
    let Some(records) = records else {
        return if as_json { not_found(OFF) } else { note(&as_sentence(OFF)) };
    };
    let parameters: Vec<(String, String)> =
        form_urlencoded::parse(query.as_bytes()).into_owned().collect();
    if let Some((_, id)) = parameters.iter().find(|(name, _)| name == "show") {
        return match (records.waterfall(id.trim()).await, as_json) {
            (Some(request), true) => json_response(&json!(request)),
            (Some(request), false) => page(frame, "requests", &waterfall::html(&request)),
            (None, true) => {
                Problem::new(404).with_detail(UNKNOWN).with_code("unknown_request").into_response()
            }
            (None, false) => note(&as_sentence(UNKNOWN)),
        };
    }
    match (records.list(&parameters).await, as_json) {
        (Ok(requests), true) => json_response(&json!(requests)),
        (Err(mistake), true) => Problem::new(400).with_detail(mistake).into_response(),
        (requests, false) => page(frame, "requests", &list::html(&parameters, requests)),
    }
}

/// Wraps content that the script refreshes, with pauses of some seconds.
pub(super) fn live(id: &str, seconds: u32, content: &Html) -> Html {
    let mut html = Html::fixed(
        "<p id=\"stale\" role=\"status\" hidden>The node doesn’t answer, so this is out of date.</p>",
    );
    html.push(&Html::element("div", [("id", &id), ("data-refresh", &seconds)], content));
    html
}

/// Serves the script that refreshes the list and copies the curl command.
pub(super) fn script() -> Response {
    with_type("text/javascript; charset=utf-8", include_str!("live.js"))
}

/// Serves a page with the script.
pub(super) fn page(frame: &Frame, path: &str, content: &Html) -> Response {
    let mut main = Html::title(title(path));
    main.push(content);
    let html = frame.html(path, "", &main, "<script src=\"requests/live.js\"></script>\n");
    let policy = if path == "requests" { POLICY } else { FORMLESS };
    with_headers(
        [(CONTENT_TYPE, "text/html; charset=utf-8"), (CONTENT_SECURITY_POLICY, policy)],
        html,
    )
}

/// Turns an error message into a sentence, with a capital letter and a full stop.
fn as_sentence(message: &str) -> String {
    let (first, rest) = message.split_at(1);
    format!("{}{rest}.", first.to_uppercase())
}

/// Adds a parameter to the URL of a page.
pub(super) fn url(page: &str, name: &str, value: &str) -> String {
    format!(
        "{page}{}{name}={}",
        if page.contains('?') { '&' } else { '?' },
        form_urlencoded::byte_serialize(value.as_bytes()).collect::<String>()
    )
}

/// Renders a status, or a word for work that has none.
fn status(status: Option<u16>, failed: bool, is_running: bool) -> Html {
    if is_running {
        return Html::badge("warn", "running");
    }
    match (status, failed) {
        (Some(status @ ..400), _) => Html::badge("good", status),
        (Some(status), _) => Html::badge(if failed { "bad" } else { "" }, status),
        (None, true) => Html::badge("bad", "failed"),
        (None, false) => Html::badge("good", "done"),
    }
}
