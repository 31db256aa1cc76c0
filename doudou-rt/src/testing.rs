//! Calls a service in memory, for tests: no socket, no port, no server to stop.
//!
//! Wrap the [`Client`] returned by [`client`] in a generated client to call the generated server in
//! the same process. Encoding, decoding, authentication and error conversion run as they do over
//! HTTP.
//!
//! A declared error arrives as a `ClientError::Service` with its variant, and any other error as a
//! `ClientError::Problem`. To inspect the app's state, keep a clone of its `Db` or `Arc`. To test
//! `#[roles]` with a replaced `Authenticate`, also implement `has_role` there.
//!
//! `Service::call` sends a raw `http::Request` to a generated server. It returns an
//! `http::Response`, whose body you read with http-body-util's `collect`. The request extension
//! `doudou_rt::Peer` sets the client's IP address. Cookies aren't kept between requests, so send a
//! session cookie with each request.
//!
//! To call a service that isn't implemented yet, add `.mock(true)` in `build.rs`. For a trait
//! `Wishes`, `WishesMock::with_seed(7)` then implements the trait with fake data, which is always
//! the same for the same seed.
//!
//! ```
//! use doudou_rt::client::{Client, ClientError};
//! use doudou_rt::{Error, testing};
//! # use doudou_rt::{Body, Description, Response, Service, http};
//! # #[derive(Clone)]
//! # struct UsersvcServer;
//! # impl UsersvcServer {
//! #     fn new(_: Users) -> Self { Self }
//! # }
//! # impl Service for UsersvcServer {
//! #     fn descriptions() -> impl Iterator<Item = Description> { std::iter::empty() }
//! #     fn route(_: &http::Method, _: &str) -> Option<usize> { None }
//! #     async fn call(self, request: http::Request<Body>) -> Response {
//! #         Response::new(Body::from(format!("{:?}", request.uri().path())))
//! #     }
//! # }
//! # struct Users;
//! # struct UsersvcClient(Client);
//! # impl From<Client> for UsersvcClient {
//! #     fn from(client: Client) -> Self { Self(client) }
//! # }
//! # impl UsersvcClient {
//! #     async fn get_name(&self, id: u64) -> Result<String, ClientError> {
//! #         self.0.request(http::Method::GET).literal("/users/").path("id", &id).send().await
//! #     }
//! # }
//!
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> Result<(), ClientError> {
//! let users = UsersvcClient::from(testing::client(UsersvcServer::new(Users)));
//! assert_eq!(users.get_name(7).await?, "/users/7");
//! # Ok(())
//! # }
//! ```

use std::future::poll_fn;
use std::net::{Ipv4Addr, SocketAddr};
use std::pin::pin;

use http::header::{CONTENT_LENGTH, HOST, HeaderValue};
use http::uri::{PathAndQuery, Uri};
use http::{HeaderMap, Method, Request};
use http_body::Body as _;

use crate::client::Client;
use crate::context::Current;
use crate::{Body, Peer, Response, Service};

/// The client address of in-memory calls.
const PEER: SocketAddr = SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::LOCALHOST), 0);

/// A client that calls `service` directly; several services are called as a tuple.
///
/// The features of [`Server`](crate::Server) don't apply: layers, limits, timeouts, the root path
/// and `/go-doudou/`. A panic in the service propagates to the caller, so the test fails with its
/// message. Redirects aren't followed.
///
/// # Cancel safety
///
/// Dropping a call cancels the handler, like a stream reset in HTTP/2.
#[must_use]
pub fn client<S: Service>(service: S) -> Client {
    let ask_for_peer = S::descriptions().any(|description| description.peer);
    Client::in_memory(move |mut request| {
        let service = service.clone();
        receive(&mut request);
        if ask_for_peer {
            request.extensions_mut().insert(Peer(PEER));
        }
        Box::pin(async move {
            let is_head = request.method() == Method::HEAD;
            let mut current = Current::with_deadline(request.headers());
            let work = service.call(request);
            #[cfg(feature = "quotas")]
            let work =
                crate::context::charges::IN_MEMORY.scope(std::cell::RefCell::default(), work);
            let mut work = pin!(work);
            let mut response = poll_fn(|context| match &mut current {
                Some(current) => current.during(|| work.as_mut().poll(context)),
                None => work.as_mut().poll(context),
            })
            .await;
            crate::envelope::hide_status(&mut response);
            announce_length(&mut response);
            if is_head { response.map(|_| Body::empty()) } else { response }
        })
    })
}

/// Like [`client`], and signed in with these claims. The service must use
/// [`Jwt::test`](crate::Jwt::test). The token is sent in each way that its `#[security]` accepts.
///
/// ```text
/// let ada = ShopClient::from(testing::signed_in(ShopServer::new(app, Jwt::test()), &claims));
/// ```
///
/// The claims may have any type, such as a `serde_json::json!` with `roles` and `scope`.
///
/// # Panics
///
/// Panics if the claims are no struct or map.
#[cfg(feature = "jwt")]
#[must_use]
pub fn signed_in<S: Service>(service: S, claims: &impl serde::Serialize) -> Client {
    use crate::{KeyPlace, Scheme};

    let token = crate::jwt::test_token(claims).unwrap_or_else(|error| panic!("{error:?}"));
    let schemes = S::descriptions()
        .flat_map(|description| description.routes)
        .flat_map(|route| route.security);
    schemes.fold(client(service), |client, scheme| match *scheme {
        Scheme::Basic => client,
        Scheme::Bearer => client.with_bearer(&token),
        Scheme::Token { prefix } => {
            client.with_api_key(KeyPlace::Header, "authorization", &format!("{prefix} {token}"))
        }
        Scheme::ApiKey { place, name } => client.with_api_key(place, name, &token),
    })
}

/// Lets a client call as the service of this name, for methods with `#[callers]`. Only servers in
/// this process accept it, and they need no keys.
///
/// ```
/// # use doudou_rt::{Service, client::Client, testing};
/// # fn test<StockClient: From<Client>>(server: impl Service) {
/// let stock = StockClient::from(testing::as_service("orders", testing::client(server)));
/// # }
/// ```
#[cfg(feature = "identity")]
#[must_use]
pub fn as_service(name: &str, client: impl Into<Client>) -> Client {
    client.into().playing(name)
}

/// Gives a request the form that it has on a server: a `host` header, a relative URI and a
/// `content-length`.
fn receive(request: &mut Request<Body>) {
    let uri = std::mem::take(request.uri_mut());
    let host = uri.authority().and_then(|host| HeaderValue::try_from(host.as_str()).ok());
    let path = uri.path_and_query().cloned();
    *request.uri_mut() = Uri::from(path.unwrap_or_else(|| PathAndQuery::from_static("/")));
    if let Some(host) = host {
        request.headers_mut().entry(HOST).or_insert(host);
    }
    let length = request.body().size_hint().exact().filter(|length| *length > 0);
    set_length(length, request.headers_mut());
}

/// Adds `content-length` to a response whose status allows a body, if the length is known.
fn announce_length(response: &mut Response) {
    if response.status().is_informational() || response.status() == 204 {
        return;
    }
    let length = response.body().size_hint().exact();
    set_length(length, response.headers_mut());
}

fn set_length(length: Option<u64>, headers: &mut HeaderMap) {
    if let Some(length) = length {
        headers.entry(CONTENT_LENGTH).or_insert_with(|| length.into());
    }
}

#[cfg(test)]
mod tests {
    use http::StatusCode;

    use super::*;
    use crate::client::ClientError;
    use crate::{Description, Error, Problem, Route};

    /// Echoes properties of the request.
    #[derive(Clone)]
    struct Mirror<const PEER: bool>;

    impl<const PEER: bool> Service for Mirror<PEER> {
        fn descriptions() -> impl Iterator<Item = Description> {
            const ROUTES: &[Route] = &[];
            let description =
                Description { name: "Mirror", routes: ROUTES, openapi: None, peer: PEER };
            std::iter::once(description)
        }

        fn route(_: &Method, _: &str) -> Option<usize> {
            None
        }

        async fn call(self, request: Request<Body>) -> Response {
            let (parts, _) = request.into_parts();
            match parts.uri.path() {
                "/panic" => panic!("the service gave up"),
                "/away" => {
                    let mut response = Response::new(Body::from("moved"));
                    *response.status_mut() = StatusCode::TEMPORARY_REDIRECT;
                    response.headers_mut().insert("location", HeaderValue::from_static("/"));
                    response
                }
                "/problem" => Problem::new(409).with_detail("taken").into_response(),
                _ => {
                    let header =
                        |name| parts.headers.get(name).and_then(|value| value.to_str().ok());
                    let peer = parts.extensions.get().map(|&Peer(peer)| peer.to_string());
                    let uri = parts.uri.to_string();
                    let seen = (uri, header("host"), header("content-length"), peer);
                    Response::new(Body::from(serde_json::to_vec(&seen).unwrap()))
                }
            }
        }
    }

    type Seen = (String, Option<String>, Option<String>, Option<String>);

    #[tokio::test]
    async fn in_memory_requests_have_host_length_and_peer() {
        let client = client(Mirror::<true>);
        let request = client.request(Method::POST).literal("/a").path("b", "ü/").query("c", "d e");
        let (uri, host, length, peer): Seen =
            request.json(&[1, 2]).send::<_, Error>().await.unwrap();
        assert_eq!(uri, "/a%C3%BC%2F?c=d+e");
        assert_eq!(host.as_deref(), Some("localhost"));
        assert_eq!(length.as_deref(), Some("5"));
        assert_eq!(peer.as_deref(), Some("127.0.0.1:0"));
    }

    #[tokio::test]
    async fn an_empty_request_has_no_content_length_or_unrequested_peer() {
        let request = client(Mirror::<false>).request(Method::GET);
        let (uri, _, length, peer): Seen = request.send::<_, Error>().await.unwrap();
        assert_eq!((uri.as_str(), length, peer), ("/", None, None));
    }

    #[tokio::test]
    async fn a_head_response_has_a_content_length_and_no_body() {
        let request = client(Mirror::<false>).request(Method::HEAD);
        let call = request.send_with::<_, Error>(|answer| {
            let length: usize = answer.header("content-length")?;
            Ok((length, answer.json::<Seen, Error>().is_err()))
        });
        let (length, is_empty) = call.await.unwrap();
        assert!(length > 10 && is_empty);
    }

    #[tokio::test]
    async fn problems_and_redirects_are_returned_as_problem_errors() {
        let answer = async |path: &str| {
            let request = client(Mirror::<false>).request(Method::GET).literal(path);
            match request.send_empty::<Error>().await.unwrap_err() {
                ClientError::Problem(problem) => (problem.status.as_u16(), problem.detail),
                error => panic!("{error:?}"),
            }
        };
        assert_eq!(answer("/problem").await, (409, Some("taken".into())));
        assert_eq!(
            answer("/away").await,
            (307, Some("the redirect to `/` was not followed".into()))
        );
    }

    #[tokio::test]
    #[should_panic(expected = "the service gave up")]
    async fn a_panic_goes_on_to_the_test() {
        let request = client(Mirror::<false>).request(Method::GET).literal("/panic");
        let _ = request.send_empty::<Error>().await;
    }
}
