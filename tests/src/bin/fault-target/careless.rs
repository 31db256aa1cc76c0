//! A service that repeats its input in responses, errors, log lines and panics.

use std::iter::once;

use doudou_rt::codec::{self, BodyKind};
use doudou_rt::http::{Method, Request};
use doudou_rt::{Body, Description, KeyPlace, Problem, Response, Route, Scheme, Service};

const KEYS: &[Scheme] = &[
    Scheme::ApiKey { place: KeyPlace::Query, name: "sig" },
    Scheme::ApiKey { place: KeyPlace::Header, name: "X-Service-Key" },
    Scheme::ApiKey { place: KeyPlace::Cookie, name: "sid" },
    Scheme::Bearer,
];

const ROUTES: &[Route] =
    &[Route::new("repeat", "POST", "/repeat/{how}/{token}").secured(KEYS, &[])];

#[derive(Debug, Clone)]
pub(crate) struct Careless;

impl Service for Careless {
    fn descriptions() -> impl Iterator<Item = Description> {
        once(Description { name: "Careless", routes: ROUTES, openapi: None, peer: false })
    }

    fn route(method: &Method, path: &str) -> Option<usize> {
        (method == Method::POST && path.starts_with("/repeat/")).then_some(0)
    }

    async fn call(self, request: Request<Body>) -> Response {
        let (head, mut body) = request.into_parts();
        let bytes =
            codec::read(BodyKind::BYTES, &head.headers, &mut body).await.unwrap_or_default();
        // Without this punctuation, a secret can be recognized only by its value.
        let text = format!("{} {} {:?}", String::from_utf8_lossy(&bytes), head.uri, head.headers)
            .replace(['=', '"'], " ");
        match head.uri.path().split('/').nth(2) {
            Some("error") => {
                return Problem::internal(&std::io::Error::other(text)).into_response();
            }
            Some("panic") => panic!("{text}"),
            Some("task") => drop(tokio::spawn(async move { panic!("{text}") }).await),
            Some("log") => {
                tracing::info_span!("span", %text).in_scope(|| tracing::info!(%text, "{text}"));
            }
            _ => return Problem::new(400).with_detail(text.trim_start()).into_response(),
        }
        Response::default()
    }
}
