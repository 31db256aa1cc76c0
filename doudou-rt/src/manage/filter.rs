//! A search field that filters the rows of a page's table.

use http::header::CONTENT_TYPE;

use super::with_headers;
use crate::Response;

/// HTML of the search field and its note. Both need JavaScript and are hidden until it runs.
pub(super) const FIELD: &str = "<input id=\"filter\" type=\"search\" placeholder=\"Filter\" \
                                aria-label=\"Filter the rows by words\" hidden>\
                                <p id=\"no-match\" role=\"status\" hidden>No row matches.</p>";

/// Serves the script that filters the table rows.
pub(super) fn script() -> Response {
    with_headers([(CONTENT_TYPE, "text/javascript; charset=utf-8")], include_str!("filter.js"))
}
