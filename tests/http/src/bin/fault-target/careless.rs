//! A service that repeats its input in responses, errors, log lines and panics.

use std::collections::BTreeMap;
use std::iter::once;

use doudou_rt::codec::{self, BodyKind, Part, PartKind};
use doudou_rt::http::{HeaderMap, Method, Request};
use doudou_rt::{
    Body, Description, EventStream, KeyPlace, Problem, Response, Route, Scheme, Service,
};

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
        let (head, body) = request.into_parts();
        let content = read(&head.headers, body).await;
        // Without this punctuation, a secret can be recognized only by its value.
        let text = format!("{content} {} {:?}", head.uri, head.headers).replace(['=', '"'], " ");
        match head.uri.path().split('/').nth(2) {
            Some("error") => {
                return Problem::internal(&std::io::Error::other(text)).into_response();
            }
            Some("panic") => panic!("{text}"),
            Some("task") => drop(tokio::spawn(async move { panic!("{text}") }).await),
            Some(how @ ("stream-error" | "stream-panic")) => {
                let panics = how == "stream-panic";
                let events = EventStream::<u8>::new(futures_util::stream::once(async move {
                    assert!(!panics, "{text}");
                    Err(std::io::Error::other(text).into())
                }));
                return codec::events(200, events).unwrap_or_default();
            }
            Some("download-error") => {
                let pieces = futures_util::stream::iter([Ok("a"), Err(text)]);
                let download = doudou_rt::Download::stream(pieces, None);
                return codec::download(&head.method, &head.headers, 200, download)
                    .unwrap_or_default();
            }
            Some("brief") => panic!("duplicate {}", content.rsplit('"').nth(1).unwrap_or_default()),
            Some("named") => {
                let login = Login { password: Some(content.clone()), user: "shown" };
                let error = std::io::Error::other(format!("mysql://root:{content}@db"));
                tracing::info_span!("span", token = content).in_scope(|| {
                    let error: &dyn std::error::Error = &error;
                    tracing::info!(?login, secret = %content, error, "{login:#?} token={content}");
                });
                drop(tokio::spawn(async move { panic!("{login:#?}") }).await);
            }
            Some("log") => {
                tracing::info_span!("span", %text).in_scope(|| tracing::info!(%text, "{text}"));
            }
            _ => return Problem::new(400).with_detail(text.trim_start()).into_response(),
        }
        Response::default()
    }
}

#[derive(Debug)]
#[allow(dead_code, reason = "only `Debug` reads the fields")]
struct Login {
    password: Option<String>,
    user: &'static str,
}

/// Reads a body according to its content type. An invalid body is empty.
async fn read(headers: &HeaderMap, mut body: Body) -> String {
    const PARTS: &[Part] = &[
        Part { name: "password", kind: PartKind::Text, limit: None },
        Part { name: "login", kind: PartKind::Json, limit: None },
    ];
    let kind = match headers.get("content-type").and_then(|value| value.to_str().ok()) {
        Some("application/json") => BodyKind::JSON,
        Some("application/x-www-form-urlencoded") => BodyKind::FORM,
        Some(other) if other.starts_with("multipart/") => {
            let Ok(mut parts) = codec::multipart(headers, body, PARTS).await else {
                return String::new();
            };
            let login = parts.json::<BTreeMap<String, String>>("login").unwrap_or_default();
            return format!("{:?} {:?}", parts.text("password"), login.values());
        }
        _ => BodyKind::BYTES,
    };
    let bytes = codec::read(kind, headers, &mut body).await.unwrap_or_default();
    String::from_utf8_lossy(&bytes).into_owned()
}
