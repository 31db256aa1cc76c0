//! Decides which redirects are followed.

use http::Method;
use http::header::LOCATION;
use reqwest::{Response, Url};

/// Maximum redirects per request.
pub(super) const LIMIT: usize = 10;

/// Returns the URL at which to repeat the request, or `None` if the response is final.
///
/// Only 307 and 308 ask for the same method and body. After another redirect, a success would not
/// mean that a write was processed. Other origins are refused, so that credentials do not leak.
pub(super) fn target(method: &Method, response: &Response) -> Option<Url> {
    match (response.status().as_u16(), method) {
        (307 | 308, _) | (301..=303, &Method::GET | &Method::HEAD) => {}
        _ => return None,
    }
    let location = str::from_utf8(response.headers().get(LOCATION)?.as_bytes()).ok()?;
    let mut url = response.url().join(location).ok()?;
    super::identity::take_credentials(&mut url);
    (url.origin() == response.url().origin()).then_some(url)
}
