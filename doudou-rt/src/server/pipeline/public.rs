//! Limits the requests of the public address to the exposed methods.
//!
//! Every generated proxy configuration sets [`HEADER`]. Its routes alone aren't enough: they may be
//! those of another version, lack the traits of a library, or be matched against a decoded path.

use http::Method;

use super::Pipeline;
use crate::Problem;

pub(super) const HEADER: &str = "x-doudou-public";

impl Pipeline {
    /// Returns a 404 unless the public address may reach `path`, which includes the root path.
    #[inline(never)]
    pub(crate) fn refuse_private(&self, method: &Method, path: &str) -> Option<Box<Problem>> {
        let is_allowed = match self.index(method, path) {
            Some(index) => self.routes.get(index).is_some_and(|route| route.is_exposed),
            // A proxy has no route that matches the MCP endpoint, unless that is exposed.
            None => {
                let inner = self.root.strip(path).unwrap_or_default();
                method == Method::OPTIONS && !crate::manage::Manage::owns(&inner)
                    || inner == "/mcp"
                    || path.starts_with("/.well-known/oauth-protected-resource")
            }
        };
        (!is_allowed).then(|| Box::new(Problem::new(404).with_detail("this route is not public")))
    }
}
