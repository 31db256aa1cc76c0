//! Completes a route that the server has already found, or else finds it.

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
        known.map_or_else(|| self.search_request(request), Ok)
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
        Ok((self.fill(known, request, path, &mut values)?, values))
    }

    fn fill<'p>(
        &'static self,
        known: Option<usize>,
        request: &Parts,
        path: &'p mut Option<OwnedPath>,
        values: &mut [&'p str],
    ) -> Result<usize, RouteError> {
        let all = self.positions.get_or_init(|| self.routes.iter().map(positions).collect());
        let known = known.and_then(|route| Some((route, all.get(route)?.as_deref()?)));
        if let Some((route, [])) = known {
            return Ok(route);
        }
        let path = path.insert(OwnedPath::of(request)).as_str();
        let Some((route, positions)) = known else {
            return self.search(&request.method, path, values);
        };
        // For short paths, a set of characters is faster than the search for a single one.
        let mut segments = path.split(['/']).enumerate();
        for (value, position) in values.iter_mut().zip(positions) {
            *value = segments.find(|(at, _)| at == position).ok_or(RouteError::NotFound)?.1;
        }
        Ok(route)
    }
}

/// Returns the indexes of the segments that are parameters, or `None` if any parameter is not
/// exactly one segment.
fn positions(route: &Route) -> Option<Vec<usize>> {
    let parameters = route.path.split('/').enumerate().filter(|(_, text)| text.contains('{'));
    parameters
        .map(|(at, text)| {
            let name = text.strip_prefix('{')?.strip_suffix('}')?;
            (!name.contains(['{', '*'])).then_some(at)
        })
        .collect()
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
