//! Follows redirects.
//!
//! reqwest's redirect policy isn't used, because it can't see the method of the request.

use doudou_cluster::syntax::redact_url;
use doudou_text::escape::OneLine;
use http::Method;
use http::header::{CONTENT_DISPOSITION, LOCATION};
use reqwest::{Response, Url};

use super::ClientError;
use super::answer::has_html_type;
use super::exchange::ReadMode;
use super::request::Prepared;
use crate::Problem;

/// Maximum redirects per request.
const LIMIT: usize = 10;

/// The reason why a redirect is the final response. It is stored in the response's extensions.
#[derive(Debug, Clone, Copy, thiserror::Error)]
enum Refusal {
    #[error("was not followed: only 307 and 308 keep the method and body")]
    Method,
    #[error("was not followed: it has another scheme, host or port than the base URL")]
    Origin,
    #[error("was not followed: the limit of {LIMIT} redirects is reached")]
    Limit,
    #[error("leads to an HTML page, such as a sign-in form")]
    Page,
}

/// Follows the redirects that begin with `response`. Returns the final response, or the redirect
/// that was refused or that the method declares.
pub(super) async fn follow(
    http: &reqwest::Client,
    request: &Prepared,
    base_url: &str,
    mode: ReadMode,
    mut response: Response,
) -> Result<Response, ClientError<Problem>> {
    let mut count = 0;
    let mut has_temporary_redirect = false;
    let refusal = loop {
        let is_declared = mode.variant(response.status(), response.headers()).is_some();
        if is_declared {
            return Ok(response);
        }
        let Some(url) = target(&response) else { return Ok(response) };

        let status = response.status().as_u16();
        // Credentials must not reach another origin.
        if url.origin() != response.url().origin() {
            break Refusal::Origin;
        }
        // After a change to GET, a success would not mean that the write was processed.
        let keeps_method = matches!(status, 307 | 308);
        let is_read = request.method == Method::GET || request.method == Method::HEAD;
        if !keeps_method && !is_read {
            break Refusal::Method;
        }
        if count == LIMIT {
            break Refusal::Limit;
        }

        let mut next = request.to(base_url).map_err(ClientError::Request)?;
        *next.url_mut() = url;
        let next = http.execute(next).await.map_err(|error| request.failed(error))?;
        has_temporary_redirect |= !matches!(status, 301 | 308);
        if has_temporary_redirect && accepts_any_body(request, mode) && is_page(&next) {
            break Refusal::Page;
        }
        count += 1;
        response = next;
    };
    response.extensions_mut().insert(refusal);
    Ok(response)
}

/// Whether a call would take an HTML page for its result. Other calls notice a page when they
/// decode the body.
fn accepts_any_body(request: &Prepared, mode: ReadMode) -> bool {
    request.method == Method::HEAD
        || matches!(mode, ReadMode::Declared(expected) if expected.accepts_any_body())
}

/// Describes a redirect that ended a call. Returns `None` for any other response.
pub(super) fn describe(response: &Response) -> Option<String> {
    if !response.status().is_redirection() {
        return None;
    }
    let location = response.headers().get(LOCATION)?;
    let location = OneLine(redact_url(&String::from_utf8_lossy(location.as_bytes())));
    Some(match response.extensions().get::<Refusal>() {
        Some(refusal) => format!("the redirect to `{location}` {refusal}"),
        None => format!("the redirect to `{location}` was not followed"),
    })
}

/// Returns the location of a redirect, without credentials.
fn target(response: &Response) -> Option<Url> {
    if !matches!(response.status().as_u16(), 301..=303 | 307 | 308) {
        return None;
    }
    let location = str::from_utf8(response.headers().get(LOCATION)?.as_bytes()).ok()?;
    let mut url = response.url().join(location).ok()?;
    super::identity::take_credentials(&mut url);
    Some(url)
}

/// Returns whether a response is HTML that is not offered as a file.
fn is_page(response: &Response) -> bool {
    let headers = response.headers();
    response.status().is_success()
        && has_html_type(headers)
        && !headers.contains_key(CONTENT_DISPOSITION)
}
