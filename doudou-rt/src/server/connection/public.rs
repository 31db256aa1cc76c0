//! Limits the requests of the public address to the exposed methods.
//!
//! Every generated proxy configuration sets `x-doudou-public`. Its routes aren't enough: they may be
//! those of another version, lack the traits of a library, or be matched against a decoded path.

use http::Method;

use super::port::Shared;
use crate::manage::Manage;

impl Shared {
    /// Whether the public address may reach `path`, which includes the root path.
    #[inline(never)]
    pub(super) fn is_public(&self, method: &Method, path: &str) -> bool {
        let root = &self.config.route_root_path;
        #[cfg(feature = "mcp")]
        if let Some(endpoint) = &self.tools
            && endpoint.target(root, path).is_some()
        {
            return endpoint.all_tools().all(|tool| tool.route.is_exposed);
        }
        #[cfg(feature = "grpc")]
        if let Some(target) = self.rpcs.as_ref().and_then(|rpcs| rpcs.target(root, path)) {
            use crate::grpc::protocols::Target;
            return matches!(target, Target::Method(rpc) if rpc.route.is_exposed);
        }
        if let Some(route) = self.pipeline.route(self.pipeline.index(method, path)) {
            return route.is_exposed;
        }
        // A CORS preflight matches no route.
        method == Method::OPTIONS && root.strip(path).is_some_and(|inner| !Manage::owns(&inner))
    }
}
