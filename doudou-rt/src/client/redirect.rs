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
    // Other calls notice a page when they decode the body.
    let accepts_any_body = matches!(mode, ReadMode::Declared(declared) if declared.accepts_any_body())
        || request.method == Method::HEAD;
    let mut count = 0;
    let mut is_temporary = false;
    let refusal = loop {
        let is_result = mode.variant(response.status(), response.headers()).is_some();
        let Some(url) = target(&response).filter(|_| !is_result) else {
            return Ok(response);
        };
        let status = response.status().as_u16();
        // Credentials must not reach another origin.
        if url.origin() != response.url().origin() {
            break Refusal::Origin;
        }
        // After a change to GET, a success would not mean that the write was processed.
        if !matches!((status, &request.method), (307 | 308, _) | (_, &Method::GET | &Method::HEAD))
        {
            break Refusal::Method;
        }
        if count == LIMIT {
            break Refusal::Limit;
        }
        let mut next = request.to(base_url).map_err(ClientError::Request)?;
        *next.url_mut() = url;
        let next = http.execute(next).await.map_err(|error| request.failed(error))?;
        is_temporary |= !matches!(status, 301 | 308);
        if accepts_any_body && is_temporary && is_page(&next) {
            break Refusal::Page;
        }
        count += 1;
        response = next;
    };
    response.extensions_mut().insert(refusal);
    Ok(response)
}

/// Describes a redirect that ended a call. Returns `None` for any other response.
pub(super) fn describe(response: &Response) -> Option<String> {
    let location =
        response.headers().get(LOCATION).filter(|_| response.status().is_redirection())?;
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
