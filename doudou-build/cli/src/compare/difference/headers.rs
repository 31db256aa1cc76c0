//! Compares the headers that callers depend on, except those of CORS.

use std::collections::BTreeSet;

use doudou_text::secret::{HIDDEN, is_secret_name};

use super::{ABSENT, Difference, Ignored, Kind};
use crate::compare::server::Answer;

/// The headers that describe the connection, the server or one exchange, and the validators of
/// caches. So do those that start with one of [`SKIPPED_PREFIXES`].
const SKIPPED: [&str; 20] = [
    "accept-ranges",
    "age",
    "alt-svc",
    "connection",
    "content-length",
    "date",
    "etag",
    "expires",
    "keep-alive",
    "last-modified",
    "pragma",
    "server",
    "server-timing",
    "traceparent",
    "transfer-encoding",
    "vary",
    "via",
    "x-application-context",
    "x-powered-by",
    "x-request-id",
];
const SKIPPED_PREFIXES: [&str; 3] = ["access-control-", "x-doudou-", "x-envoy-"];

/// The headers that change what a caller does, even if only the new service sends them.
const ALWAYS: [&str; 5] =
    ["cache-control", "content-disposition", "content-type", "location", "set-cookie"];

pub(super) fn find(answers: [&Answer; 2], ignored: &Ignored) -> Vec<Difference> {
    let [old_answer, _] = answers;
    let names = old_answer.headers.keys().map(doudou_rt::http::HeaderName::as_str);
    let mut differences = Vec::new();
    for name in names.chain(ALWAYS).collect::<BTreeSet<_>>() {
        if !is_compared(name) || ignored.has_header(name) {
            continue;
        }
        let values = answers.map(|answer| meaning(answer, name));
        let [old, new] = &values;
        if old == new || (name == "cache-control" && only_restricts(&values)) {
            continue;
        }
        let is_value = values.iter().all(Option::is_some) && name != "set-cookie";
        let kind = if is_value { Kind::Value } else { Kind::Shape };
        let shown = values.map(|value| match value {
            None => ABSENT.to_owned(),
            // Only the names of cookies are compared.
            Some(_) if is_secret_name(name) && name != "set-cookie" => HIDDEN.to_owned(),
            Some(value) => value,
        });
        differences.push(Difference::new(format!("header {name}"), kind, shown));
    }
    differences
}

/// Whether only the new service has a `Cache-Control`, and it lets no cache keep the answer longer.
/// A service of doudou adds `private` and `no-store` by itself.
fn only_restricts([old, new]: &[Option<String>; 2]) -> bool {
    const RESTRICTIONS: [&str; 6] =
        ["max-age=0", "must-revalidate", "no-cache", "no-store", "no-transform", "private"];
    let Some(new) = new else { return false };
    old.is_none() && new.split(", ").all(|directive| RESTRICTIONS.contains(&directive))
}

pub(super) fn is_compared(name: &str) -> bool {
    !SKIPPED.contains(&name) && !SKIPPED_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
}

/// Returns the lines of a header.
pub(super) fn lines(answer: &Answer, name: &str) -> Vec<String> {
    let all = answer.headers.get_all(name).iter();
    all.map(|value| String::from_utf8_lossy(value.as_bytes()).into_owned()).collect()
}

/// Returns the items of a header that is a list, in lower case.
pub(super) fn items(lines: &[String]) -> BTreeSet<String> {
    let all = lines.iter().flat_map(|line| line.split(','));
    all.map(|item| item.trim().to_lowercase()).filter(|item| !item.is_empty()).collect()
}

/// Returns a header's value in a form that is equal if it means the same to a caller.
fn meaning(answer: &Answer, name: &str) -> Option<String> {
    let lines = lines(answer, name);
    let first = lines.first()?;
    Some(match name {
        "content-type" => media_type(first),
        "set-cookie" => {
            let names = lines.iter().map(|line| line.split('=').next().unwrap_or_default().trim());
            Vec::from_iter(names.collect::<BTreeSet<_>>()).join(", ")
        }
        "allow" | "cache-control" => Vec::from_iter(items(&lines)).join(", "),
        // Behind the proxy, both services have one address.
        _ => lines.join(", ").replace(&format!("{}/", answer.origin), "/"),
    })
}

/// Returns a media type without the parameters that are a default or random.
fn media_type(text: &str) -> String {
    let text = text.to_lowercase().replace([' ', '"'], "");
    let matters = |part: &&str| *part != "charset=utf-8" && !part.starts_with("boundary=");
    text.split(';').filter(matters).collect::<Vec<_>>().join("; ")
}
