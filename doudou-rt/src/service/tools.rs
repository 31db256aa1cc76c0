//! The tables that the generator writes for methods with `#[tool]`.

use std::fmt;
use std::sync::Arc;

use http::request::Parts;

use super::arguments::Location;
use super::{BoxFuture, Response, Route};

/// The tools of one service.
#[derive(Debug, Clone)]
pub struct Tools {
    /// The name of the service.
    pub service: &'static str,
    /// The version of its package.
    pub version: &'static str,
    /// The doc comment of its trait.
    pub docs: &'static str,
    /// The tools, in the order of the trait.
    pub tools: &'static [Tool],
    /// The route of all messages except calls. It has the schemes of all tools, and no roles.
    pub route: &'static Route,
    /// The service's authentication, if it has one.
    pub guard: Option<Guard>,
}

/// A method that is a tool.
#[derive(Debug)]
pub struct Tool {
    /// The name that clients call.
    pub name: &'static str,
    /// The method's route.
    pub route: &'static Route,
    /// The entry of `tools/list`, as JSON.
    pub definition: &'static str,
    /// The input schema that a call is checked against, as JSON. It has all aliases, and `x-name` is
    /// an argument's name in [`arguments`](Self::arguments).
    pub schema: &'static str,
    /// The name and the location of each argument.
    pub arguments: &'static [(&'static str, Location)],
    /// The kind of a successful response.
    pub output: Output,
}

/// The kind of a method's response body.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Output {
    /// No body.
    Empty,
    /// A JSON object.
    Object,
    /// Any other JSON value.
    Value,
    /// Plain text.
    Text,
}

/// Authenticates a request for a route without calling a method.
#[derive(Clone)]
pub struct Guard(pub(crate) Arc<Check>);

/// Returns the refusal of a request, or `None` if it is accepted.
type Check = dyn Fn(&'static Route, Parts) -> BoxFuture<Option<Response>> + Send + Sync;

impl fmt::Debug for Guard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Guard").finish_non_exhaustive()
    }
}
