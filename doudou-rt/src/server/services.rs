//! The services of a server and the checks of their routes.

use std::sync::Arc;
use std::time::Duration;

use http::Method;

use super::{Conflict, ServeError, WrongAnnotation};
use crate::config::duration;
use crate::path::template::probe;
use crate::service::Router;
use crate::{Config, Description, Route, Service};

/// The services of a server, in matching order.
pub(super) struct Services {
    pub(super) descriptions: Vec<Description>,
    pub(super) router: Arc<Router>,
}

impl Services {
    pub(super) fn of<T: Service>(service: T) -> Self {
        Self { descriptions: T::descriptions().collect(), router: Arc::new(Router::new(service)) }
    }

    /// The routes of all services, by their index.
    pub(super) fn routes(&self) -> impl Iterator<Item = &'static Route> {
        self.descriptions.iter().flat_map(|description| description.routes)
    }

    /// Returns each route's `timeout` annotation; empty if no route has one.
    pub(super) fn timeouts(&self) -> Result<Box<[Option<Duration>]>, ServeError> {
        let timeouts: Vec<_> = self.routes().map(timeout_of).collect::<Result<_, _>>()?;
        let has_any = timeouts.iter().any(Option::is_some);
        Ok(if has_any { timeouts.into() } else { Box::default() })
    }

    /// The names of the services.
    pub(super) fn names(&self) -> String {
        let names: Vec<&str> =
            self.descriptions.iter().map(|description| description.name).collect();
        names.join(", ")
    }

    /// The route of the MCP endpoint, if any method is a tool.
    #[cfg_attr(not(feature = "mcp"), allow(clippy::unused_self))]
    pub(super) fn tool_route(&self) -> Option<&'static Route> {
        #[cfg(feature = "mcp")]
        if let Some(tools) = self.router.tools.first() {
            return Some(tools.route);
        }
        None
    }

    /// Whether any method needs the peer address.
    pub(super) fn need_peer(&self) -> bool {
        self.descriptions.iter().any(|description| description.peer)
    }

    /// Fails if a service shadows a route of a later one, or if tools collide.
    pub(super) fn check(&self) -> Result<(), ServeError> {
        #[cfg(feature = "mcp")]
        if let Some(conflict) = crate::mcp::conflict(&self.router.tools, self.routes()) {
            return Err(ServeError::Tools(conflict));
        }
        let conflicts = self.conflicts();
        if conflicts.is_empty() { Ok(()) } else { Err(ServeError::Conflicts(conflicts)) }
    }

    /// Fails outside development if a method has `#[undecided_access]`.
    pub(super) fn check_access(&self, config: &Config) -> Result<(), ServeError> {
        let is_undecided = |route: &&Route| route.annotation("#[undecided_access]").is_some();
        match self.routes().find(is_undecided) {
            Some(route) if !config.is_development() => {
                Err(ServeError::UndecidedAccess { method: route.name })
            }
            _ => Ok(()),
        }
    }

    /// Returns the routes whose requests go to an earlier service.
    fn conflicts(&self) -> Vec<Conflict> {
        let mut routes = Vec::new();
        for (position, description) in self.descriptions.iter().enumerate() {
            for route in description.routes {
                routes.push(ServiceRoute { position, service: description.name, route });
            }
        }

        let mut conflicts = Vec::new();
        for declared in &routes {
            if let Some(index) = self.index_of_receiver(declared.route)
                && let Some(winner) = routes.get(index)
                && winner.position < declared.position
            {
                conflicts.push(Conflict {
                    service: declared.service,
                    route: *declared.route,
                    winner: winner.service,
                    taken_by: *winner.route,
                });
            }
        }
        conflicts
    }

    /// Routes a sample request for `route`, and returns the index of the route that receives it.
    fn index_of_receiver(&self, route: &Route) -> Option<usize> {
        let method = Method::from_bytes(route.method.as_bytes()).ok()?;
        let found = self.router.find(&method, &probe(route.path))?;
        Some(self.router.index(found))
    }
}

/// A route with the service that declares it.
struct ServiceRoute {
    /// The position of the service in the matching order.
    position: usize,
    service: &'static str,
    route: &'static Route,
}

/// Parses the `timeout` annotation of a route. Fails unless it is a duration above zero.
fn timeout_of(route: &'static Route) -> Result<Option<Duration>, ServeError> {
    let Some(value) = route.annotation("timeout") else { return Ok(None) };
    match duration(value) {
        Some(timeout) if !timeout.is_zero() => Ok(Some(timeout)),
        _ => Err(ServeError::Timeout(WrongAnnotation { route, value })),
    }
}
