//! Services to put before the measured one in a tuple.

use std::future::ready;
use std::sync::LazyLock;

use doudou_rt::codec::Lookup;
use doudou_rt::http::{Method, Request};
use doudou_rt::{Body, Description, Response, Route, Service};

/// The routes of each filler.
static TABLES: LazyLock<[(&[Route], Lookup); 63]> = LazyLock::new(|| {
    std::array::from_fn(|number| {
        let paths = [format!("/page/s{number}"), format!("/user/{{id}}/s{number}")];
        let routes = &*paths.map(|path| Route::new("get", "GET", path.leak())).to_vec().leak();
        (routes, Lookup::new(routes))
    })
});

/// A service that routes as a generated one does.
#[derive(Clone)]
struct Filler<const N: usize>;

impl<const N: usize> Service for Filler<N> {
    const IS_GENERATED: bool = true;
    const SENDS_ONLY_JSON: bool = true;

    fn descriptions() -> impl Iterator<Item = Description> {
        std::iter::once(Description {
            name: "Filler",
            routes: TABLES[N].0,
            openapi: None,
            peer: false,
        })
    }

    fn route(method: &Method, path: &str) -> Option<usize> {
        TABLES[N].1.route(method, path)
    }

    fn call(self, _: Request<Body>) -> impl Future<Output = Response> + Send {
        ready(Response::new(Body::empty()))
    }
}

/// Returns nested tuples of 64 services, of which `last` is the last.
pub fn before(last: impl Service) -> impl Service {
    macro_rules! sevens {
        ($($n:literal)+) => {($((
            Filler::<$n>, Filler::<{ $n + 1 }>, Filler::<{ $n + 2 }>, Filler::<{ $n + 3 }>,
            Filler::<{ $n + 4 }>, Filler::<{ $n + 5 }>, Filler::<{ $n + 6 }>,
        )),+)};
    }
    (sevens!(0 7 14 21 28 35 42), (sevens!(49 56), last))
}
