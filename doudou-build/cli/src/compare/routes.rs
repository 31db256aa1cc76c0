//! Names the route of a request. In a project, that is a route of its service.

use regex::RegexSet;

use super::request::Request;
use crate::arguments::Selection;
use crate::files;
use crate::gateway::{self, Escapes};
use crate::outcome::{Context, Result};
use crate::project::{Workspace, enter_build_environment, has_service};

/// A group of requests in the report, such as `GET /books/{id}`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Route {
    pub(super) path: String,
    pub(super) method: String,
}

impl std::fmt::Display for Route {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} {}", self.method, self.path)
    }
}

pub(super) enum Routes {
    /// The command runs outside of a project.
    Unknown,
    Served {
        routes: Vec<gateway::Route>,
        /// The path of each of `routes`.
        paths: RegexSet,
        /// The path of the new service's base URL.
        prefix: String,
    },
}

impl Routes {
    /// Reads the routes of the service in the current folder, if there is one.
    pub(super) fn read(selection: &Selection, prefix: &str) -> Result<Self> {
        let current = files::current_dir()?;
        let is_in_project = current.ancestors().any(|folder| folder.join("Cargo.toml").is_file());
        if !is_in_project && selection.package.is_none() {
            return Ok(Self::Unknown);
        }
        let workspace = Workspace::load()?;
        if !workspace.packages.iter().any(|package| has_service(package.folder())) {
            return Ok(Self::Unknown);
        }
        let package = workspace.select(selection)?;
        enter_build_environment(Some(package))?;

        let root = package.settings()?.route_root_path.to_string();
        let routes = gateway::method_routes(package, root)?;
        let patterns = routes.iter().map(|route| format!("^{}$", route.path.regex(Escapes::Kept)));
        let paths = RegexSet::new(patterns).context("can't match the routes")?;
        Ok(Self::Served { routes, paths, prefix: prefix.to_owned() })
    }

    /// Returns the route of a request, or `None` if the project's service lacks it.
    pub(super) fn find(&self, request: &Request) -> Option<Route> {
        let method = gateway::routed_method(&request.method, &request.headers);
        let Self::Served { routes, paths, prefix } = self else {
            return Some(Route { path: without_ids(request.target.path()), method: method.into() });
        };

        let mut best: Option<&gateway::Route> = None;
        for index in paths.matches(&format!("{prefix}{}", request.target.path())) {
            let route = &routes[index];
            if route.methods().contains(&method)
                && best.is_none_or(|best| route.path.precedes(&best.path))
            {
                best = Some(route);
            }
        }
        // A HEAD, or an OPTIONS that is no preflight, proves nothing about the method's own answer.
        Some(Route { path: best?.path.text.clone(), method: method.into() })
    }

    /// Lists the routes of the project's service that have no `#[expose]`, or `None` outside of one.
    pub(super) fn private(&self) -> Option<Vec<Route>> {
        let Self::Served { routes, .. } = self else { return None };
        let mut private = Vec::new();
        for route in routes.iter().filter(|route| !route.is_public) {
            private.push(Route { path: route.path.text.clone(), method: route.verb.into() });
        }
        private.sort();
        Some(private)
    }
}

/// Replaces the segments that look like ids: numbers, and long texts with a digit, such as UUIDs.
/// Drops the parameters of a segment, such as `;jsessionid=…`.
fn without_ids(path: &str) -> String {
    const SHORTEST_TEXT_ID: usize = 16;
    let is_id = |segment: &str| {
        let digits = segment.bytes().filter(u8::is_ascii_digit).count();
        digits > 0 && (digits == segment.len() || segment.len() >= SHORTEST_TEXT_ID)
    };
    let mut segments = Vec::new();
    for segment in path.split('/') {
        let (name, _parameters) = segment.split_once(';').unwrap_or((segment, ""));
        segments.push(if is_id(name) { "{id}" } else { name });
    }
    segments.join("/")
}
