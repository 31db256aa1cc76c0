//! An operation of a document and its route.

use super::document::Node;
use super::words;
use crate::document::percent_decoded;

/// An operation and its location in the document.
#[derive(Debug, Clone)]
pub(super) struct Operation<'a> {
    pub(super) path: &'a str,
    /// The path of the server's URL, without a trailing slash.
    pub(super) base: String,
    pub(super) verb: &'static str,
    /// The path item, whose settings apply to all its operations.
    pub(super) item: Node<'a>,
    pub(super) node: Node<'a>,
    pub(super) id: Option<&'a str>,
}

impl Operation<'_> {
    /// Returns the operation's name as shown in messages.
    pub(super) fn name(&self) -> String {
        words::operation_name(&self.node, self.verb, self.path)
    }

    pub(super) fn route(&self) -> String {
        words::route(self.verb, self.path)
    }

    /// Returns the route as it is on the wire: the method, and the path without parameter names.
    pub(super) fn wire(&self) -> (&'static str, String) {
        (self.verb, percent_decoded(&without_names(&format!("{}{}", self.base, self.path))))
    }
}

/// Returns the path of a server's URL, with the defaults of its variables.
pub(super) fn base_path(server: &Node<'_>) -> String {
    let template = server.text("url").unwrap_or_default();
    let mut url = String::new();
    // Literal text and the names of variables alternate.
    for (position, piece) in template.split(['{', '}']).enumerate() {
        if position % 2 == 1 {
            url.push_str(server.value["variables"][piece]["default"].as_str().unwrap_or(""));
        } else {
            url.push_str(piece);
        }
    }

    let without_scheme = url.split_once("//").map_or(&*url, |(_, rest)| rest);
    let Some(path_start) = without_scheme.find('/') else { return String::new() };
    without_scheme[path_start..].trim_end_matches('/').to_owned()
}

/// Turns `/users/{id}` into `/users/{}`.
fn without_names(path: &str) -> String {
    let mut bare = String::new();
    let mut rest = path;
    while let Some((before, tail)) = rest.split_once('{') {
        let Some((_, behind)) = tail.split_once('}') else { break };
        bare.push_str(before);
        bare.push_str("{}");
        rest = behind;
    }
    bare + rest
}

#[cfg(test)]
mod tests {
    use super::without_names;

    #[test]
    fn path_comparison_ignores_parameter_names() {
        assert_eq!(without_names("/a/{b}/c/{d}"), "/a/{}/c/{}");
        assert_eq!(without_names("/a/{b"), "/a/{b");
        assert_eq!(without_names("}/{"), "}/{");
    }
}
