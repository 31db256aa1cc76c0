//! A search field that filters the rows of a page's table.

use http::header::CONTENT_TYPE;

use super::with_headers;
use crate::Response;

/// The field and its note. They need JavaScript, so they are hidden until the script runs.
pub(super) const FIELD: &str = "<input id=\"filter\" type=\"search\" placeholder=\"Filter\" \
                                aria-label=\"Filter the rows by words\" hidden>\
                                <p id=\"no-match\" role=\"status\" hidden>No row matches.</p>";

/// Serves the script.
pub(super) fn script() -> Response {
    with_headers([(CONTENT_TYPE, "text/javascript; charset=utf-8")], include_str!("filter.js"))
}
