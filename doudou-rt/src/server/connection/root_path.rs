//! Removes the root path from request URIs.

use std::sync::{Mutex, PoisonError};

use bytes::{BufMut, BytesMut};
use http::Uri;
use http::uri::PathAndQuery;

use crate::path::RootPath;

/// Removes the root path, so that layers and services see paths as `svc.rs` declares them.
///
/// A [`Uri`] cannot be sliced. The requests of a connection reuse one buffer for the new path.
#[derive(Default)]
pub(crate) struct RootStripper {
    buffer: Mutex<BytesMut>,
}

impl RootStripper {
    /// Strips the root from `uri`. Returns false and changes nothing if the path is outside it.
    pub(crate) fn strip(&self, root: &RootPath, uri: &mut Uri) -> bool {
        let Some(path) = root.strip(uri.path()) else { return false };
        let query = uri.query();
        let path = {
            let mut buffer = self.buffer.lock().unwrap_or_else(PoisonError::into_inner);
            buffer.reserve(path.len() + query.map_or(0, |query| query.len() + 1));
            buffer.put_slice(path.as_bytes());
            if let Some(query) = query {
                buffer.put_u8(b'?');
                buffer.put_slice(query.as_bytes());
            }
            buffer.split().freeze()
        };
        // Cannot fail: the parts come from a valid URI.
        let Ok(path) = PathAndQuery::from_maybe_shared(path) else { return false };
        let mut parts = std::mem::take(uri).into_parts();
        parts.path_and_query = Some(path);
        let Ok(stripped) = Uri::from_parts(parts) else { return false };
        *uri = stripped;
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_keeps_all_but_the_root() {
        let stripper = RootStripper::default();
        let root = "/api".parse().unwrap();
        for (outer, inner) in [
            ("/api/users?id=1&x=?", "/users?id=1&x=?"),
            ("/api", "/"),
            ("/api?x", "/?x"),
            ("/a%70i/a%2fb?%70", "/a%2Fb?%70"),
            ("http://host:80/api/users", "http://host:80/users"),
        ] {
            let mut uri: Uri = outer.parse().unwrap();
            assert!(stripper.strip(&root, &mut uri));
            assert_eq!(uri, inner);
        }
        for outside in ["/users", "/", "*", "host:80", "http://host/apis"] {
            let mut uri: Uri = outside.parse().unwrap();
            assert!(!stripper.strip(&root, &mut uri));
            assert_eq!(uri, outside);
        }
    }

    #[test]
    fn one_request_after_another_takes_no_more_memory() {
        let stripper = RootStripper::default();
        let root = "/api".parse().unwrap();
        let strip = |outer: &str| {
            let mut uri: Uri = outer.parse().unwrap();
            assert!(stripper.strip(&root, &mut uri));
            uri
        };
        let first = strip("/api/users/1234?page=1");
        let place = first.path().as_ptr();
        // The buffer of an open request is not reused.
        let second = strip("/api/users/5678");
        assert_eq!(first, "/users/1234?page=1");
        assert_eq!(second, "/users/5678");
        drop((first, second));
        let mut places = vec![place];
        for number in 0..100 {
            let uri = strip(&format!("/api/users/{number}"));
            assert_eq!(uri.path(), format!("/users/{number}"));
            places.push(uri.path().as_ptr());
        }
        places[1..].windows(2).for_each(|pair| assert_eq!(pair[0], pair[1]));
    }
}
