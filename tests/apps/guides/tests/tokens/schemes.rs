//! Tokens in other places than `Authorization: Bearer`, with an optional login.

use bookshop::orders::Customer;
use doudou_rt::http::{Method, Request};
use doudou_rt::{Body, Description, Error, Jwt, KeyPlace, Response, Route, Scheme, Service};
use doudou_rt::{codec, testing};
use serde_json::json;

static ROUTES: [Route; 2] = [
    Route::new("a", "GET", "/prefix")
        .secured(&[Scheme::Token { prefix: "Token" }], &[])
        .or_anonymous(),
    Route::new("b", "GET", "/cookie")
        .secured(&[Scheme::ApiKey { place: KeyPlace::Cookie, name: "session" }], &[]),
];

/// Answers with the caller's name.
#[derive(Clone)]
struct Names(Jwt<Customer>);

impl Service for Names {
    fn descriptions() -> impl Iterator<Item = Description> {
        std::iter::once(Description { name: "Names", routes: &ROUTES, openapi: None, peer: false })
    }

    fn route(_: &Method, path: &str) -> Option<usize> {
        ROUTES.iter().position(|route| route.path == path)
    }

    async fn call(self, request: Request<Body>) -> Response {
        let (parts, _) = request.into_parts();
        let route = Self::find(&parts.method, parts.uri.path()).unwrap();
        match codec::admit(&self.0, route, &parts).await {
            Ok(caller) => {
                Response::new(json!(caller.map(|customer| customer.sub)).to_string().into())
            }
            Err(rejection) => rejection.into_response(),
        }
    }
}

#[tokio::test]
async fn a_signed_in_client_uses_the_schemes_of_its_service() {
    let anonymous = testing::client(Names(Jwt::test()));
    let wrong = anonymous.clone().with_api_key(KeyPlace::Header, "authorization", "Token guess");
    let ada = testing::signed_in(Names(Jwt::test()), &json!({ "sub": "ada" }));
    for (client, path, expected) in [
        (&ada, "/prefix", Ok(Some("ada".to_owned()))),
        (&ada, "/cookie", Ok(Some("ada".to_owned()))),
        (&anonymous, "/prefix", Ok(None)),
        (&anonymous, "/cookie", Err(401)),
        (&wrong, "/prefix", Err(401)),
    ] {
        let answer =
            client.request(Method::GET).literal(path).send::<Option<String>, Error>().await;
        assert_eq!(answer.map_err(|error| error.status().unwrap().as_u16()), expected, "{path}");
    }
}
