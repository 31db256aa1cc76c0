//! Panics of the service's code that runs before or after its `call`.

use doudou_rt::codec::{ErrorFormat, Rejection, RouteError};
use doudou_rt::http::{Method, Request};
use doudou_rt::{Body, Description, Response, Service};

use crate::server::service::{Running, config, is_problem};
use crate::server::wire::Wire;

/// Answers 404. The path selects the function that panics.
#[derive(Clone)]
struct Faulty;

impl Service for Faulty {
    fn descriptions() -> impl Iterator<Item = Description> {
        std::iter::once(Description { name: "Faulty", routes: &[], openapi: None, peer: false })
    }

    fn route(_: &Method, path: &str) -> Option<usize> {
        assert_ne!(path, "/route");
        None
    }

    fn envelope(_: &Method, path: &str) -> Option<ErrorFormat> {
        assert_ne!(path, "/envelope");
        (path == "/conversion").then_some(ErrorFormat::Custom(|_| panic!("no conversion")))
    }

    fn call(self, _: Request<Body>) -> impl Future<Output = Response> + Send {
        std::future::ready(Rejection::from(RouteError::NotFound).into_response())
    }
}

#[tokio::test]
async fn a_panic_of_an_error_conversion_is_a_plain_500() {
    ErrorFormat::enable();
    let server = Running::serve(Faulty, config()).await;
    let mut wire = Wire::connect(&server.address).await;
    for (path, status) in [("/conversion", 500), ("/envelope", 500), ("/other", 404)] {
        let answer = wire.get(path).await;
        assert!(is_problem(&answer, status), "{path}: {answer:?}");
        assert!(answer.header("x-request-id").is_some(), "{path}: {answer:?}");
    }
}

#[tokio::test]
async fn a_request_is_answered_although_its_routing_panics() {
    let server = Running::serve(Faulty, config()).await;
    let mut wire = Wire::connect(&server.address).await;
    assert!(is_problem(&wire.get("/route").await, 404));
    wire.request("GET", "/route", "Host: second\r\n").await;
    assert!(is_problem(&wire.answer().await.unwrap(), 400));
}
