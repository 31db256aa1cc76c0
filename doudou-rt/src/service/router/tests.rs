use std::cell::Cell;
use std::sync::LazyLock;

use http::Request;

use super::*;
use crate::Description;
use crate::codec::Lookup;

thread_local! {
    /// Number of route lookups and clones of services.
    static WORK: Cell<usize> = const { Cell::new(0) };
    /// Whether the hand-written services match any path.
    static ENABLED: Cell<bool> = const { Cell::new(true) };
}

/// The routes of each service. The last two overlap with those of the other services.
static TABLES: LazyLock<Vec<(&[Route], Lookup)>> = LazyLock::new(|| {
    let table = |number: usize| {
        let overlap = ["/o/{a}/b", "/o/a/{b}", "/o/{a}/{b}", "/o/{*rest}"][number % 4];
        let routes = [
            ("GET", format!("/s{number}")),
            ("GET", format!("/api/{{id}}/s{number}")),
            ("GET", overlap.to_owned()),
            (["PUT", "POST", "GET"][number % 3], "/o/a/b".to_owned()),
        ];
        let routes = &*routes.map(|(verb, path)| Route::new("", verb, path.leak())).to_vec().leak();
        (routes, Lookup::new(routes))
    };
    (0..64).map(table).collect()
});

/// Answers with the status `200 + N`. A hand-written one also matches paths in upper case.
struct One<const N: usize, const GENERATED: bool = true>;

impl<const N: usize, const GENERATED: bool> Clone for One<N, GENERATED> {
    fn clone(&self) -> Self {
        WORK.set(WORK.get() + 1);
        Self
    }
}

impl<const N: usize, const GENERATED: bool> Service for One<N, GENERATED> {
    const IS_GENERATED: bool = GENERATED;

    fn descriptions() -> impl Iterator<Item = Description> {
        std::iter::once(Description { name: "", routes: TABLES[N].0, openapi: None, peer: false })
    }

    fn route(method: &Method, path: &str) -> Option<usize> {
        WORK.set(WORK.get() + 1);
        if !GENERATED && !ENABLED.get() {
            return None;
        }
        TABLES[N].1.route(method, &if GENERATED { path.to_owned() } else { path.to_lowercase() })
    }

    fn call(self, _: Request<Body>) -> impl Future<Output = Response> + Send {
        std::future::ready(crate::codec::empty(200 + N as u16).unwrap())
    }
}

/// Returns the status of a GET request, and the work that it took.
async fn get(router: &Router, path: &str) -> (u16, usize) {
    let (parts, body) = Request::get(path).body(Body::empty()).unwrap().into_parts();
    WORK.set(0);
    let response = router.call(router.find(&Method::GET, path), parts, body).await;
    (response.status().as_u16(), WORK.get())
}

#[tokio::test]
async fn the_last_of_64_services_takes_no_more_work_than_a_single_one() {
    let eight = (One::<0>, One::<1>, One::<2>, One::<3>, One::<0>, One::<1>, One::<2>, One::<3>);
    let last = (One::<0>, One::<1>, One::<2>, One::<3>, One::<0>, One::<1>, One::<2>, One::<63>);
    let e = || eight.clone();
    let many = Router::new((e(), e(), e(), e(), e(), e(), e(), last));
    let single = Router::new(One::<63>);
    for path in ["/s63", "/%7363", "/api/7/s63"] {
        assert_eq!(get(&single, path).await, (263, 2));
        assert!(matches!(get(&many, path).await, (263, ..=2)), "{path}");
    }
}

#[tokio::test]
async fn the_routes_of_a_handwritten_service_can_change() {
    for at_start in [false, true] {
        ENABLED.set(at_start);
        let router = Router::new((One::<0>, One::<2, false>, One::<5>));
        for (enabled, status) in [(false, 205), (true, 202)] {
            ENABLED.set(enabled);
            assert_eq!(get(&router, "/o/a/b").await.0, status);
            assert_eq!(router.find(&Method::GET, "/s2").is_some(), enabled);
            assert_eq!(get(&router, "/s0").await, (200, 1));
        }
    }
}

#[test]
fn the_router_matches_as_the_tuple_does() {
    fn compare<T: Service>(services: T) {
        let router = Router::new(services);
        let paths = "/s0 /s3 /S2 /S1 /api/1/s1 /API/1/s2 /o/a/b /o/%61/b /o/x/b /o/a/x /o/x/x /o/x \
                     /o/x/y/z /o//b /s0/ / * ";
        for path in paths.split(' ') {
            for method in [Method::GET, Method::HEAD, Method::PUT, Method::POST, Method::OPTIONS] {
                let found = router.find(&method, path).map(|found| router.index(found));
                assert_eq!(found, T::route(&method, path), "{method} {path}");
            }
        }
    }
    compare((One::<0>, One::<1>, One::<2>, One::<3>));
    compare(((One::<1>, One::<2, false>), One::<3>, One::<0>));
}
