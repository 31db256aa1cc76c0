//! Finds and calls the service of a request, at a cost that doesn't depend on the number of
//! generated services.
//!
//! The services of a tuple are matched in order, and startup rejects a route that an earlier one
//! hides. The server finds a route once, and passes it to the metrics, the layers and the service.

mod paths;

use std::fmt;

use http::Method;
use http::request::Parts;

use self::paths::{Paths, TextMap};
use super::tuple::METHODS;
use super::{BoxFuture, Response, Route, Service};
use crate::Body;
use crate::error::ErrorFormat;
use crate::path::canonical;

/// A matched route.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Match {
    /// Index of the service in the flattened tuple.
    member: usize,
    /// Index among the routes of that service.
    route: usize,
}

/// The methods of [`Service`] that the server needs, as a trait object.
trait DynService: Send + Sync {
    fn route(&self, method: &Method, path: &str) -> Option<usize>;

    fn error_format(&self, method: &Method, path: &str) -> Option<ErrorFormat>;

    fn call(&self, route: Option<usize>, parts: Parts, body: Body) -> BoxFuture<Response>;
}

/// A service as a [`DynService`].
struct Erased<T>(T);

impl<T: Service> DynService for Erased<T> {
    fn route(&self, method: &Method, path: &str) -> Option<usize> {
        T::route(method, path)
    }

    fn error_format(&self, method: &Method, path: &str) -> Option<ErrorFormat> {
        T::envelope(method, path)
    }

    fn call(&self, route: Option<usize>, parts: Parts, body: Body) -> BoxFuture<Response> {
        self.0.call_routed(route, parts, body)
    }
}

/// A service that is not a tuple.
struct Member {
    service: Box<dyn DynService>,
    /// Number of routes of the services before it.
    offset: usize,
}

/// The services of a server, with nested tuples flattened.
pub struct Router {
    /// The service or tuple as it was given. It answers the requests without a route.
    whole: Box<dyn DynService>,
    members: Vec<Member>,
    /// The declared routes of all members, in order.
    routes: Vec<&'static Route>,
    /// The matches by path and method, for the routes without parameters that precede all
    /// hand-written members.
    literals: TextMap<Vec<(Method, Match)>>,
    /// The paths of the generated members.
    paths: Paths,
    /// The indexes of the other members, which may match paths that they don't declare.
    handwritten: Vec<usize>,
    /// Whether [`Service::SENDS_ONLY_JSON`] holds for all members.
    pub(crate) sends_only_json: bool,
    /// The tools of the members that have any.
    #[cfg(feature = "mcp")]
    pub(crate) tools: Vec<super::tools::Tools>,
    #[cfg(feature = "grpc")]
    pub(crate) rpcs: Vec<&'static super::rpc::Rpcs>,
}

impl Router {
    /// Creates the router of a service, or of a tuple of services.
    pub(crate) fn new<T: Service>(service: T) -> Self {
        let mut router = Self::empty(Box::new(Erased(service.clone())));
        service.add_to_router(&mut router);
        router.resolve_literals();
        router
    }

    fn empty(whole: Box<dyn DynService>) -> Self {
        Self {
            whole,
            members: Vec::new(),
            routes: Vec::new(),
            literals: TextMap::default(),
            paths: Paths::default(),
            handwritten: Vec::new(),
            sends_only_json: true,
            #[cfg(feature = "mcp")]
            tools: Vec::new(),
            #[cfg(feature = "grpc")]
            rpcs: Vec::new(),
        }
    }

    /// Adds a service that is not a tuple.
    pub(super) fn add<T: Service>(&mut self, service: T) {
        self.sends_only_json &= T::SENDS_ONLY_JSON;
        #[cfg(feature = "mcp")]
        self.tools.extend(service.tools());
        #[cfg(feature = "grpc")]
        self.rpcs.extend(T::rpcs());

        let offset = self.routes.len();
        for description in T::descriptions() {
            self.routes.extend(description.routes);
        }
        self.push(Member { service: Box::new(Erased(service)), offset }, T::IS_GENERATED);
    }

    /// Appends a member whose routes are the last ones in `routes`. Only a generated member is
    /// indexed by its paths.
    fn push(&mut self, member: Member, is_generated: bool) {
        let index = self.members.len();
        if is_generated {
            for route in &self.routes[member.offset..] {
                self.paths.insert(route.path, index);
            }
        } else {
            self.handwritten.push(index);
        }
        self.members.push(member);
    }

    /// Fills `literals`, so that a path without parameters takes one look-up instead of a search.
    fn resolve_literals(&mut self) {
        // `find` asks a single service directly.
        if self.members.len() == 1 {
            return;
        }

        // A hand-written `route` may change its result while the server runs, so only the matches
        // of the members before it can be stored.
        let first_handwritten = self.handwritten.first().copied().unwrap_or(self.members.len());
        let stable_routes = match self.members.get(first_handwritten) {
            Some(member) => &self.routes[..member.offset],
            None => &self.routes[..],
        };

        for route in stable_routes {
            let has_parameters = route.path.contains('{');
            if !has_parameters
                && let Ok(method) = route.method.parse()
                && let Some(found) = self.search(&method, route.path)
                && found.member < first_handwritten
            {
                self.literals.entry(route.path).or_default().push((method, found));
            }
        }
    }

    /// Whether all services are generated.
    pub(crate) fn is_generated(&self) -> bool {
        self.handwritten.is_empty()
    }

    /// Whether [`call`](Self::call) has a use for a match. A single hand-written service has none.
    pub(crate) fn uses_matches(&self) -> bool {
        self.is_generated() || self.members.len() > 1
    }

    /// Returns the route of the first service that matches.
    #[inline]
    pub(crate) fn find(&self, method: &Method, path: &str) -> Option<Match> {
        if self.members.len() == 1 {
            return Some(Match { member: 0, route: self.whole.route(method, path)? });
        }
        self.find_literal(method, path).or_else(|| self.search(method, path))
    }

    /// Whether the path has a route for `method` or for any usual method.
    pub(crate) fn has_path(&self, method: &Method, path: &str) -> bool {
        [method].into_iter().chain(&METHODS).any(|method| self.find(method, path).is_some())
    }

    /// Returns the stored match of a route without parameters.
    #[inline(never)]
    fn find_literal(&self, method: &Method, path: &str) -> Option<Match> {
        let matches = self.literals.get(path)?;
        let (_, found) = matches.iter().find(|(declared, _)| declared == method)?;
        Some(*found)
    }

    /// Returns the match of the earliest member, and tries only those that may have the path.
    fn search(&self, method: &Method, path: &str) -> Option<Match> {
        let mut earliest: Option<Match> = None;
        let mut try_members = |members: &[usize]| {
            for &member in members {
                // Each list is in ascending order, so its remaining members can't win either.
                if earliest.is_some_and(|found| found.member <= member) {
                    break;
                }
                if let Some(route) = self.members[member].service.route(method, path) {
                    earliest = Some(Match { member, route });
                }
            }
        };

        self.paths.visit(&canonical(path), &mut try_members);
        try_members(&self.handwritten);
        earliest
    }

    /// Returns the error format of the service that is responsible for a request.
    pub(crate) fn error_format(&self, method: &Method, path: &str) -> Option<ErrorFormat> {
        let found = if self.uses_matches() { self.find(method, path) } else { None };
        self.service(found).error_format(method, path)
    }

    /// Returns the index of a match among the routes of all services.
    pub(crate) fn index(&self, found: Match) -> usize {
        self.members[found.member].offset.saturating_add(found.route)
    }

    /// Returns the route of a match, unless its service doesn't declare it.
    pub(crate) fn route(&self, found: Match) -> Option<&'static Route> {
        self.routes.get(self.index(found)).copied()
    }

    /// Returns the future that answers a request. `found` is its match, if that is known.
    #[inline]
    pub(crate) fn call(
        &self,
        found: Option<Match>,
        parts: Parts,
        body: Body,
    ) -> BoxFuture<Response> {
        self.service(found).call(found.map(|found| found.route), parts, body)
    }

    /// Returns the member of a match, or else the whole service or tuple.
    #[inline]
    fn service(&self, found: Option<Match>) -> &dyn DynService {
        // An index that can panic would make the compiler copy the request in `call`.
        let member = found.and_then(|found| self.members.get(found.member));
        member.map_or(&*self.whole, |member| &*member.service)
    }
}

impl fmt::Debug for Router {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Router").field("routes", &self.routes).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
