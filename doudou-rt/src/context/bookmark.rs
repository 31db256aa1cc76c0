//! Carries the bookmarks of read replicas over HTTP: in a header, and in a cookie for browsers.

use std::sync::Arc;

pub(crate) use doudou_context::bookmark::{Bookmark, HEADER, is_used};
use doudou_context::bookmark::{Caller, Writes};
use http::header::{
    ACCESS_CONTROL_EXPOSE_HEADERS, CACHE_CONTROL, CONTENT_LANGUAGE, COOKIE, SET_COOKIE,
};
use http::{HeaderMap, HeaderValue, Method};

const COOKIE_PREFIX: &str = "doudou-bookmark=";
/// The cookie lasts as long as the largest `DB_REPLICA_MAX_LAG`. After that time, each replica in
/// use has the write.
const COOKIE_ATTRIBUTES: &str = "Max-Age=300; Path=/; HttpOnly; SameSite=Lax";

/// Returns whether the value of a `cookie` header may have a bookmark.
#[inline(never)]
pub(crate) fn is_in_cookies(cookies: &HeaderValue) -> bool {
    memchr::memmem::find(cookies.as_bytes(), COOKIE_PREFIX.as_bytes()).is_some()
}

/// Returns whether the value of a `content-language` header is a bookmark. The TypeScript client
/// sends this private-use tag to other origins, because CORS allows that header without a preflight.
#[inline]
pub(crate) fn is_language_tag(value: &[u8]) -> bool {
    value.starts_with(b"x-doudou-")
}

/// Returns the caller of a request with these headers.
#[inline(never)]
pub(crate) fn caller(headers: &HeaderMap) -> Arc<Caller> {
    let values = |name| headers.get_all(name).into_iter().map(HeaderValue::as_bytes);
    let cookies = values(COOKIE).flat_map(|line| line.split(|byte| *byte == b';'));
    let in_cookies =
        cookies.filter_map(|pair| pair.trim_ascii().strip_prefix(COOKIE_PREFIX.as_bytes()));
    let in_language_tags = values(CONTENT_LANGUAGE).filter(|value| is_language_tag(value));
    let bookmarks = values(HEADER).chain(in_cookies).chain(in_language_tags);
    Caller::of_request(Bookmark::of(bookmarks))
}

/// Adds a bookmark to the response of a request that may have written.
///
/// The bookmark is always new. One that the request has already used would not cover a concurrent
/// write of the same client, whose bookmark it may replace.
#[inline(never)]
pub(crate) fn send(caller: Option<&Caller>, method: &Method, response: &mut HeaderMap) {
    // A request without a caller began before the process knew of any replica.
    match caller.map_or(Writes::Own, Caller::writes) {
        Writes::None => return,
        // Otherwise one busy background task would make all responses uncacheable.
        Writes::Detached if method.is_safe() => return,
        Writes::Detached | Writes::Own => {}
    }
    let bookmark = Bookmark::now();
    if let Ok(cookie) = format!("{COOKIE_PREFIX}{bookmark}; {COOKIE_ATTRIBUTES}").try_into() {
        // These calls fail only if the header map is full.
        let _ = response.try_append(SET_COOKIE, cookie);
        let _ = response.try_insert(HEADER, bookmark.into());
    }
    // A CORS layer has already run.
    if response.contains_key(ACCESS_CONTROL_EXPOSE_HEADERS) {
        let _ = response.try_append(ACCESS_CONTROL_EXPOSE_HEADERS, HEADER.into());
    }
    // A shared cache would give this cookie to other clients, in place of their newer ones.
    if method.is_safe() {
        let _ = response.try_append(CACHE_CONTROL, HeaderValue::from_static("private"));
    }
}

/// Makes the caller's later reads see all commits so far, as if it had written.
#[cfg(feature = "jobs")]
pub(crate) fn advance() {
    if is_used() {
        super::Current::note_write();
    }
}

/// Notes the write that the response of another service reports. It also removes the cookie, which
/// a method with a `set-cookie` header of its own doesn't expect.
#[cfg(feature = "client")]
pub(crate) fn receive(response: &mut HeaderMap) {
    static NAME: http::HeaderName = HEADER;
    if !response.keys().any(|name| *name == NAME) {
        return;
    }
    super::Current::note_write();
    let is_other = |cookie: &&HeaderValue| !cookie.as_bytes().starts_with(COOKIE_PREFIX.as_bytes());
    let others: Vec<_> = response.get_all(SET_COOKIE).iter().filter(is_other).cloned().collect();
    response.remove(SET_COOKIE);
    response.extend(others.into_iter().map(|cookie| (SET_COOKIE, cookie)));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scripts_can_read_a_bookmark_and_shared_caches_do_not_store_it() {
        let exposed = (ACCESS_CONTROL_EXPOSE_HEADERS, HeaderValue::from_static("etag"));
        let mut response = HeaderMap::from_iter([exposed]);
        send(None, &Method::GET, &mut response);
        let exposed: Vec<_> = response.get_all(ACCESS_CONTROL_EXPOSE_HEADERS).into_iter().collect();
        assert_eq!(exposed, ["etag", "x-doudou-bookmark"]);
        assert_eq!(response[CACHE_CONTROL], "private");
    }
}
