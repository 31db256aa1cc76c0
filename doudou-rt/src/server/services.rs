//! The services of a server and the checks of their routes.

use std::sync::Arc;
use std::time::Duration;

use http::Method;

use super::{Conflict, ServeError, WrongAnnotation};
use crate::config::duration;
use crate::path::template::probe;
use crate::service::Router;
use crate::{Description, Route, Service};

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
        let timeout = |route: &'static Route| {
            let Some(value) = route.annotation("timeout") else { return Ok(None) };
            let wrong = WrongAnnotation { route: *route, value };
            let timeout = duration(value).filter(|timeout| !timeout.is_zero());
            timeout.map(Some).ok_or(ServeError::Timeout(wrong))
        };
        let timeouts: Vec<_> = self.routes().map(timeout).collect::<Result<_, _>>()?;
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
        let routes: Vec<(usize, &Description, &Route)> = (0..)
            .zip(&self.descriptions)
            .flat_map(|(number, description)| {
                description.routes.iter().map(move |route| (number, description, route))
            })
            .collect();
        let conflict = |&(number, description, route): &(usize, &Description, &Route)| {
            let method = Method::from_bytes(route.method.as_bytes()).ok()?;
            let found = self.router.index(self.router.find(&method, &probe(route.path))?);
            let &(winner_number, winner, taken_by) = routes.get(found)?;
            (winner_number < number).then_some(Conflict {
                service: description.name,
                route: *route,
                winner: winner.name,
                taken_by: *taken_by,
            })
        };
        let conflicts: Vec<Conflict> = routes.iter().filter_map(conflict).collect();
        if conflicts.is_empty() { Ok(()) } else { Err(ServeError::Conflicts(conflicts)) }
    }
}
