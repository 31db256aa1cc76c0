//! Compares what CORS lets a page do, by the rules of the Fetch standard.
//!
//! Servers spell one permission in many ways, such as `*` or the page's origin, and 200 or 204. So
//! the permissions are compared instead of the headers.

use std::collections::BTreeSet;

use doudou_rt::http::HeaderName;
use doudou_rt::http::header::{
    ACCESS_CONTROL_REQUEST_HEADERS, ACCESS_CONTROL_REQUEST_METHOD, ORIGIN,
};

use super::headers::{is_compared, items, lines};
use super::{ABSENT, Difference, Ignored, Kind};
use crate::compare::request::Request;
use crate::compare::server::Answer;

const ALLOW_ORIGIN: &str = "access-control-allow-origin";
const ALLOW_CREDENTIALS: &str = "access-control-allow-credentials";
const ALLOW_METHODS: &str = "access-control-allow-methods";
const ALLOW_HEADERS: &str = "access-control-allow-headers";
const EXPOSE_HEADERS: &str = "access-control-expose-headers";

/// The methods that need no permission.
const SIMPLE_METHODS: [&str; 3] = ["get", "head", "post"];

/// The response headers that a page can always read, and the one that it never can.
const NEVER_EXPOSED: [&str; 4] =
    ["cache-control", "content-language", "content-type", "set-cookie"];

/// A response, as a browser judges it for a page of one origin.
struct Judged<'a> {
    answer: &'a Answer,
    origin: &'a str,
}

impl Judged<'_> {
    fn allows_origin(&self) -> bool {
        let allowed = lines(self.answer, ALLOW_ORIGIN);
        allowed == [self.origin] || allowed == ["*"]
    }

    fn allows_credentials(&self) -> bool {
        lines(self.answer, ALLOW_ORIGIN) == [self.origin]
            && lines(self.answer, ALLOW_CREDENTIALS) == ["true"]
    }

    /// Whether the list in a header names an item.
    fn names(&self, header: &str, item: &str) -> bool {
        items(&lines(self.answer, header)).contains(item)
    }

    /// Whether the list in a header covers an item, for a request without cookies.
    fn covers(&self, header: &str, item: &str) -> bool {
        self.names(header, item) || self.names(header, "*") && item != "authorization"
    }
}

/// Collects the permissions that only one of two answers gives.
struct Comparison<'a> {
    judged: [Judged<'a>; 2],
    /// The first word of the fields' names.
    prefix: &'static str,
    ignored: &'a Ignored,
    differences: Vec<Difference>,
}

impl<'a> Comparison<'a> {
    fn new(
        request: &'a Request,
        answers: [&'a Answer; 2],
        prefix: &'static str,
        ignored: &'a Ignored,
    ) -> Option<Self> {
        let origin = request.headers.get(ORIGIN)?.to_str().ok()?;
        let judged = answers.map(|answer| Judged { answer, origin });
        Some(Self { judged, prefix, ignored, differences: Vec::new() })
    }

    /// Returns the answer of the old service.
    fn old(&self) -> &Judged<'a> {
        &self.judged[0]
    }

    /// Compares the permission for `subject`, which a `header` gives. Returns whether both give it.
    fn check(&mut self, header: &str, subject: &str, allows: impl Fn(&Judged<'a>) -> bool) -> bool {
        let [old, new] = self.judged.each_ref().map(&allows);
        if old != new && !self.ignored.has_header(header) {
            let shown = self.judged.each_ref().map(|judged| {
                let verdict = if allows(judged) { "allows" } else { "refuses" };
                let value = lines(judged.answer, header).join(", ");
                let value = if value.is_empty() { ABSENT } else { &value };
                format!("{verdict} {subject}: status {}, {value}", judged.answer.status.as_u16())
            });
            let field = format!("{} {header}", self.prefix);
            self.differences.push(Difference::new(field, Kind::Shape, shown));
        }
        old && new
    }

    /// Compares the permission for an item of a list. With cookies, `*` stands only for itself.
    fn check_item(&mut self, header: &str, item: &str) {
        let both_cover = self.check(header, item, |judged| judged.covers(header, item));
        let both_allow_cookies = self.judged.iter().all(Judged::allows_credentials);
        if both_cover && both_allow_cookies && self.old().names(header, item) {
            let subject = format!("{item} with cookies");
            self.check(header, &subject, |judged| judged.names(header, item));
        }
    }
}

/// Compares the answers to a preflight.
pub(super) fn of_preflight(
    request: &Request,
    answers: [&Answer; 2],
    ignored: &Ignored,
) -> Vec<Difference> {
    let Some(mut comparison) = Comparison::new(request, answers, "preflight", ignored) else {
        return Vec::new();
    };
    let passes = |judged: &Judged<'_>| judged.answer.status.is_success() && judged.allows_origin();
    if !comparison.check(ALLOW_ORIGIN, "the origin", passes) {
        return comparison.differences;
    }
    comparison.check(ALLOW_CREDENTIALS, "cookies", Judged::allows_credentials);

    for method in requested_items(request, ACCESS_CONTROL_REQUEST_METHOD) {
        if !SIMPLE_METHODS.contains(&&*method) {
            comparison.check_item(ALLOW_METHODS, &method);
        }
    }
    for name in requested_items(request, ACCESS_CONTROL_REQUEST_HEADERS) {
        comparison.check_item(ALLOW_HEADERS, &name);
    }
    comparison.differences
}

/// Returns the methods or the headers that a header of a preflight asks for, in lower case.
fn requested_items(request: &Request, header: HeaderName) -> BTreeSet<String> {
    let values = request.headers.get_all(header).iter().filter_map(|value| value.to_str().ok());
    items(&values.map(str::to_owned).collect::<Vec<_>>())
}

/// Compares the answers to the request itself.
pub(super) fn of_response(
    request: &Request,
    answers: [&Answer; 2],
    ignored: &Ignored,
) -> Vec<Difference> {
    let Some(mut comparison) = Comparison::new(request, answers, "header", ignored) else {
        return Vec::new();
    };
    if !comparison.check(ALLOW_ORIGIN, "the origin", Judged::allows_origin) {
        return comparison.differences;
    }
    comparison.check(ALLOW_CREDENTIALS, "cookies", Judged::allows_credentials);

    // A page depends only on the headers that the old service lets it read.
    let [old, new] = answers;
    for name in old.headers.keys().map(HeaderName::as_str) {
        // A header that the old service names for pages matters, even if it is an `ETag`.
        let is_named = comparison.old().names(EXPOSE_HEADERS, name);
        let is_covered = comparison.old().covers(EXPOSE_HEADERS, name);
        let is_shared = is_compared(name) && new.headers.contains_key(name);
        if !NEVER_EXPOSED.contains(&name) && (is_named || is_covered && is_shared) {
            comparison.check_item(EXPOSE_HEADERS, name);
        }
    }
    comparison.differences
}
