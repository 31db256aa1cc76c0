//! Implements [`Service`] for tuples of services.

use std::future::ready;

use futures_util::future::Either;
use http::{Method, Request};

use super::route_error::{method_not_allowed, options_response};
use super::{RouteError, Router};
use crate::error::ErrorFormat;
use crate::{Body, Description, Response, Route, Service};

/// The HTTP methods that routes can have, probed to build the `allow` header.
pub(super) const METHODS: [Method; 6] =
    [Method::GET, Method::HEAD, Method::POST, Method::PUT, Method::DELETE, Method::PATCH];

/// Routes a request to the first service that matches it.
///
/// Unmatched requests are answered here, because the `allow` header depends on both services. The
/// server sends all other requests directly to their service.
impl<A: Service, B: Service> Service for (A, B) {
    fn descriptions() -> impl Iterator<Item = Description> {
        A::descriptions().chain(B::descriptions())
    }

    fn route(method: &Method, path: &str) -> Option<usize> {
        if let Some(index) = A::route(method, path) {
            return Some(index);
        }
        let offset: usize = A::descriptions().map(|description| description.routes.len()).sum();
        Some(offset + B::route(method, path)?)
    }

    fn find(method: &Method, path: &str) -> Option<&'static Route> {
        A::find(method, path).or_else(|| B::find(method, path))
    }

    fn envelope(method: &Method, path: &str) -> Option<ErrorFormat> {
        let first = A::envelope(method, path);
        let second = B::envelope(method, path);
        let fallback = first.or(second)?;

        // The service that has the path decides, even if it has no format. A route for the
        // request's method takes precedence over routes for other methods.
        for method in std::iter::once(method).chain(&METHODS) {
            if A::route(method, path).is_some() {
                return first;
            }
            if B::route(method, path).is_some() {
                return second;
            }
        }
        Some(fallback)
    }

    fn call(self, request: Request<Body>) -> impl Future<Output = Response> + Send {
        let method = request.method();
        let path = request.uri().path();
        if A::route(method, path).is_some() {
            return Either::Left(self.0.call_matched(request));
        }
        Either::Right(if B::route(method, path).is_some() {
            Either::Left(self.1.call_matched(request))
        } else {
            Either::Right(ready(unmatched::<Self>(method, path)))
        })
    }

    fn add_to_router(self, router: &mut Router) {
        self.0.add_to_router(router);
        self.1.add_to_router(router);
    }

    fn call_matched(self, request: Request<Body>) -> impl Future<Output = Response> + Send {
        if A::route(request.method(), request.uri().path()).is_some() {
            Either::Left(self.0.call_matched(request))
        } else {
            Either::Right(self.1.call_matched(request))
        }
    }
}

/// Builds the response to a request without a matching route.
fn unmatched<S: Service>(method: &Method, path: &str) -> Response {
    let has_route = |method: &&Method| S::route(method, path).is_some();
    let mut allow: Vec<&str> = METHODS.iter().filter(has_route).map(Method::as_str).collect();
    let response = if allow.is_empty() {
        RouteError::NotFound.into_response()
    } else {
        allow.push("OPTIONS");
        let allow = allow.join(", ");
        if *method == Method::OPTIONS {
            options_response(allow.into())
        } else {
            method_not_allowed(allow.into())
        }
    };
    match S::envelope(method, path) {
        Some(format) => format.apply(response),
        None => response,
    }
}

/// A longer tuple is a pair of its first service and the tuple of the others.
macro_rules! longer {
    ($first:ident $($other:ident)+) => {
        impl<$first: Service, $($other: Service),+> Service for ($first, $($other),+) {
            fn descriptions() -> impl Iterator<Item = Description> {
                <($first, ($($other),+))>::descriptions()
            }

            fn route(method: &Method, path: &str) -> Option<usize> {
                <($first, ($($other),+))>::route(method, path)
            }

            fn find(method: &Method, path: &str) -> Option<&'static Route> {
                <($first, ($($other),+))>::find(method, path)
            }

            fn envelope(method: &Method, path: &str) -> Option<ErrorFormat> {
                <($first, ($($other),+))>::envelope(method, path)
            }

            fn call(self, request: Request<Body>) -> impl Future<Output = Response> + Send {
                #[allow(non_snake_case)]
                let ($first, $($other),+) = self;
                ($first, ($($other),+)).call(request)
            }

            fn add_to_router(self, router: &mut Router) {
                #[allow(non_snake_case)]
                let ($first, $($other),+) = self;
                $first.add_to_router(router);
                $($other.add_to_router(router);)+
            }

            fn call_matched(
                self,
                request: Request<Body>,
            ) -> impl Future<Output = Response> + Send {
                #[allow(non_snake_case)]
                let ($first, $($other),+) = self;
                ($first, ($($other),+)).call_matched(request)
            }
        }
    };
}

longer!(A B C);
longer!(A B C D);
longer!(A B C D E);
longer!(A B C D E F);
longer!(A B C D E F G);
longer!(A B C D E F G H);

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    thread_local! {
        static LOOKUPS: Cell<usize> = const { Cell::new(0) };
    }

    #[derive(Clone, Copy)]
    struct Counted<const MATCHES: bool>;

    impl<const MATCHES: bool> Service for Counted<MATCHES> {
        fn descriptions() -> impl Iterator<Item = Description> {
            std::iter::empty()
        }

        fn route(_: &Method, _: &str) -> Option<usize> {
            LOOKUPS.set(LOOKUPS.get() + 1);
            MATCHES.then_some(0)
        }

        fn call(self, _: Request<Body>) -> impl Future<Output = Response> + Send {
            assert!(MATCHES);
            ready(Response::default())
        }
    }

    #[tokio::test]
    async fn lookups_grow_linearly_with_the_services() {
        let no = Counted::<false>;
        let services = (no, no, no, no, no, no, no, Counted::<true>);
        assert_eq!(services.call(Request::default()).await.status(), 200);
        assert!(LOOKUPS.get() <= 2 * 8, "{}", LOOKUPS.get());
    }
}
