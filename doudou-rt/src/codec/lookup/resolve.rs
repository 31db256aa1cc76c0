//! Returns the route and the path parameters of a request. If the server has already found the
//! route, it usually isn't searched again.

use std::borrow::Cow;

use http::request::Parts;
use http::uri::PathAndQuery;

use super::Lookup;
use crate::Route;
use crate::path::canonical;
use crate::service::RouteError;

/// A canonical path that doesn't borrow from its request.
#[derive(Debug)]
pub enum OwnedPath {
    Shared(PathAndQuery),
    Rewritten(String),
}

impl OwnedPath {
    fn of(request: &Parts) -> Self {
        match (canonical(request.uri.path()), request.uri.path_and_query()) {
            (Cow::Borrowed(_), Some(path)) => Self::Shared(path.clone()),
            (path, _) => Self::Rewritten(path.into_owned()),
        }
    }

    fn as_str(&self) -> &str {
        match self {
            Self::Shared(path) => path.path(),
            Self::Rewritten(path) => path,
        }
    }
}

impl Lookup {
    /// Returns the index of the route of a request, which is `known` if the server has found it.
    ///
    /// # Errors
    /// Fails if no route matches the path and the HTTP method.
    #[inline]
    pub fn operation(
        &'static self,
        known: Option<usize>,
        request: &Parts,
    ) -> Result<usize, RouteError> {
        match known {
            Some(operation) => Ok(operation),
            None => self.search_request(request),
        }
    }

    #[inline(never)]
    fn search_request(&'static self, request: &Parts) -> Result<usize, RouteError> {
        self.search(&request.method, &canonical(request.uri.path()), &mut [])
    }

    /// Like [`operation`](Self::operation), and returns the path parameters as [`find`](Self::find)
    /// does. They borrow from `path`.
    ///
    /// # Errors
    /// Fails if no route matches the path and the HTTP method.
    pub fn resolve<'p, const N: usize>(
        &'static self,
        known: Option<usize>,
        request: &Parts,
        path: &'p mut Option<OwnedPath>,
    ) -> Result<(usize, [&'p str; N]), RouteError> {
        let mut values = [""; N];
        let operation = self.fill(known, request, path, &mut values)?;
        Ok((operation, values))
    }

    /// The part of [`resolve`](Self::resolve) that doesn't depend on the number of parameters.
    fn fill<'p>(
        &'static self,
        known: Option<usize>,
        request: &Parts,
        path: &'p mut Option<OwnedPath>,
        values: &mut [&'p str],
    ) -> Result<usize, RouteError> {
        let positions_by_route =
            self.positions.get_or_init(|| self.routes.iter().map(positions).collect());
        // A known route saves the search only if each of its parameters is one whole segment.
        let known = if let Some(route) = known
            && let Some(Some(positions)) = positions_by_route.get(route)
        {
            if positions.is_empty() {
                return Ok(route);
            }
            Some((route, positions))
        } else {
            None
        };

        let path = path.insert(OwnedPath::of(request)).as_str();
        let Some((route, positions)) = known else {
            return self.search(&request.method, path, values);
        };

        // For short paths, a set of characters is faster than the search for a single one.
        let mut segments = path.split(['/']).enumerate();
        for (value, position) in values.iter_mut().zip(positions) {
            let (_, segment) =
                segments.find(|(at, _)| at == position).ok_or(RouteError::NotFound)?;
            *value = segment;
        }
        Ok(route)
    }
}

/// Returns the indexes of the segments that are parameters, or `None` if any parameter is not
/// exactly one segment.
fn positions(route: &Route) -> Option<Vec<usize>> {
    let mut positions = Vec::new();
    for (at, segment) in route.path.split('/').enumerate() {
        if !segment.contains('{') {
            continue;
        }
        let name = segment.strip_prefix('{')?.strip_suffix('}')?;
        // The segment has several parameters, or a rest parameter.
        if name.contains(['{', '*']) {
            return None;
        }
        positions.push(at);
    }
    Some(positions)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_known_route_has_the_same_values_as_a_search() {
        static LOOKUP: Lookup = Lookup::new(&[
            Route::new("", "GET", "/users"),
            Route::new("", "GET", "/users/{id}/posts/{post}"),
            Route::new("", "GET", "/{a}/{b}"),
            Route::new("", "GET", "/a/compare/{base}...{head}"),
            Route::new("", "GET", "/v2/{*name}/tags/{tag}"),
        ]);
        for target in [
            "/users",
            "/%75sers/%31%2f/posts/2?a=/b",
            "http://h/x/y",
            "/a/compare/x...y",
            "/v2/a/b/tags/c",
            "/",
        ] {
            let request = http::Request::get(target).body(()).unwrap().into_parts().0;
            let path = canonical(request.uri.path());
            for known in [None, LOOKUP.route(&request.method, &path)] {
                let expected = LOOKUP.find::<2>(&request.method, &path);
                assert_eq!(LOOKUP.resolve(known, &request, &mut None), expected, "{target}");
            }
        }
    }

    #[test]
    fn a_literal_route_is_found_despite_needless_escapes() {
        static LOOKUP: Lookup =
            Lookup::new(&[Route::new("", "GET", "/{page}"), Route::new("", "GET", "/admin")]);
        assert_eq!(LOOKUP.route(&http::Method::GET, "/%61dmin"), Some(1));
    }
}
