//! The Model Context Protocol, for methods with `#[tool]`.
//!
//! This is not built on rmcp. A stateless server that has only tools needs five messages, and its
//! calls must enter the server as HTTP requests. rmcp would add about twenty crates for sessions,
//! streams and schema macros that would stay unused, and its releases would set the pace of ours.

mod access;
pub(crate) mod arguments;
mod formats;
mod message;
mod result;
mod schema;
mod sign_in;

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde_json::value::RawValue;
use serde_json::{Value, json};

pub use crate::service::arguments::{Arity, Location};
pub use crate::service::tools::{Guard, Output, Tool, Tools};
pub use access::guard;
pub(crate) use message::{Call, Message};

use crate::codec::Rejection;
use crate::config::origin::Origins;
use crate::path::RootPath;
use crate::service::Router;
use crate::{Config, ConfigError, Route};
use sign_in::{METADATA, SignIn};

/// The path of the endpoint, below the root path.
pub(crate) const PATH: &str = "/mcp";

/// The tools of all services of a server, and the settings of their endpoint.
pub(crate) struct Endpoint {
    services: Vec<Tools>,
    /// Each tool by its name, with the index of its service.
    tools: BTreeMap<&'static str, (usize, &'static Tool)>,
    /// The schema that the arguments of each tool are checked against.
    schemas: BTreeMap<&'static str, Value>,
    origins: Option<Origins>,
    sign_in: Option<SignIn>,
    /// Maximum size of a message and of a result, in bytes.
    pub(crate) limit: u64,
}

/// The resource that a request's path names.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Target {
    Messages,
    Metadata,
}

/// Describes the first name or path that is taken twice.
pub(crate) fn conflict(
    services: &[Tools],
    mut routes: impl Iterator<Item = &'static Route>,
) -> Option<String> {
    if services.is_empty() {
        return None;
    }
    let mut owners = BTreeMap::new();
    for Tools { service, tools, .. } in services {
        for Tool { name, .. } in *tools {
            if let Some(first) = owners.insert(name, service) {
                return Some(format!(
                    "{first} and {service} both have the tool `{name}`; rename one with \
                     `#[tool(\"other_name\")]`"
                ));
            }
        }
    }
    let route = routes.find(|route| route.path == PATH)?;
    Some(format!("`{}` has the path {PATH}, which serves the tools; give it another", route.name))
}

impl Endpoint {
    /// Returns `None` if there are no tools.
    pub(crate) fn new(services: &[Tools], config: &Config) -> Result<Option<Self>, ConfigError> {
        if services.is_empty() {
            return Ok(None);
        }
        let mut tools = BTreeMap::new();
        for (index, service) in services.iter().enumerate() {
            tools.extend(service.tools.iter().map(|tool| (tool.name, (index, tool))));
        }
        // A schema that can't be read has no properties, so every argument is refused.
        let schemas = tools
            .values()
            .map(|(_, tool)| (tool.name, serde_json::from_str(tool.schema).unwrap_or_default()));
        Ok(Some(Self {
            services: services.to_vec(),
            schemas: schemas.collect(),
            tools,
            origins: config.allowed_origins()?,
            sign_in: SignIn::new(config.public_mcp_url()?)?,
            limit: config.mcp_limit,
        }))
    }

    /// Returns the resource at a path, which includes the root path. Clients look for the metadata
    /// outside the root path.
    pub(crate) fn target(&self, root: &RootPath, path: &str) -> Option<Target> {
        if path.strip_suffix(PATH) == Some(root.as_str()) {
            return Some(Target::Messages);
        }
        let sign_in = self.sign_in.as_ref()?;
        let path = path.strip_prefix(root.as_str()).unwrap_or(path);
        if path == sign_in.path || path == METADATA { Some(Target::Metadata) } else { None }
    }

    /// Whether a route with parameters also matches one of the endpoint's paths.
    pub(crate) fn overlaps(&self, router: &Router) -> bool {
        let is_routed = |path: &str| router.has_path(&http::Method::POST, path);
        if let Some(sign_in) = &self.sign_in
            && (is_routed(&sign_in.path) || is_routed(METADATA))
        {
            return true;
        }
        is_routed(PATH)
    }

    /// Checks the arguments of a call, and returns them in the form that its method reads.
    pub(crate) fn check<'a>(
        &self,
        Call { tool, arguments, .. }: &Call<'a>,
    ) -> Result<BTreeMap<String, Cow<'a, RawValue>>, Rejection> {
        schema::check(&self.schemas[tool.name], arguments)
    }

    pub(crate) fn all_tools(&self) -> impl Iterator<Item = &'static Tool> {
        self.services.iter().flat_map(|service| service.tools)
    }

    /// Returns the server's name and version.
    fn identity(&self) -> Value {
        let names: Vec<_> = self.services.iter().map(|tools| tools.service).collect();
        json!({ "name": names.join(", "), "version": self.services[0].version })
    }
}
