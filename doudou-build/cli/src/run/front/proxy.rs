//! Passes each request to a replica or to the front end, on a connection of its own.

use std::convert::Infallible;
use std::error::Error;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use doudou_rt::{Body, Problem};
use http_body_util::Either;
use hyper::body::Incoming;
use hyper::header::HeaderValue;
use hyper::{Request, Response, StatusCode, Version, client, server, upgrade};
use hyper_util::rt::{TokioExecutor, TokioIo};
use regex::Regex;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

use super::folder;
use crate::gateway::{HEADER, Route};
use crate::run::signals::POLL_INTERVAL;

/// The path of the documentation page.
pub(super) const DOCUMENTATION: &str = "/_doc";

pub(super) struct Routing {
    pub(super) targets: Vec<Target>,
    pub(super) web: Option<Web>,
    pub(super) page: Result<String, String>,
}

pub(super) struct Target {
    pub(super) route: Route,
    pub(super) path: Regex,
    /// The `host:port` of each running process.
    pub(super) replicas: Vec<String>,
    /// The number of requests so far, which selects the replica.
    pub(super) turn: AtomicUsize,
}

/// The front end.
#[derive(Clone)]
pub(super) enum Web {
    /// The `host:port` of a development server.
    Server(String),
    Folder(PathBuf),
}

type Current = watch::Receiver<Option<Arc<Routing>>>;
type Answer = Response<Either<Incoming, Body>>;

pub(super) async fn serve(listener: TcpListener, current: Current) {
    loop {
        let Ok((stream, _)) = listener.accept().await else {
            tokio::time::sleep(POLL_INTERVAL).await;
            continue;
        };
        let _ = stream.set_nodelay(true);
        tokio::spawn(serve_connection(stream, current.clone()));
    }
}

async fn serve_connection(stream: TcpStream, current: Current) -> hyper::Result<()> {
    // gRPC callers begin with the preface of HTTP/2.
    let mut start = [0; 3];
    let is_http2 = stream.peek(&mut start).await.is_ok() && start == *b"PRI";
    let service = hyper::service::service_fn(move |request| answer(request, current.clone()));
    let stream = TokioIo::new(stream);
    if is_http2 {
        server::conn::http2::Builder::new(TokioExecutor::new())
            .serve_connection(stream, service)
            .await
    } else {
        server::conn::http1::Builder::new().serve_connection(stream, service).with_upgrades().await
    }
}

async fn answer(request: Request<Incoming>, mut current: Current) -> Result<Answer, Infallible> {
    let routing = current.wait_for(Option::is_some).await.ok().and_then(|latest| latest.clone());
    Ok(match routing {
        Some(routing) => routing.answer(request).await,
        None => problem(503, "`doudou run` is stopping".to_owned()),
    })
}

impl Routing {
    async fn answer(&self, request: Request<Incoming>) -> Answer {
        let path = request.uri().path();
        let method = crate::gateway::routed_method(request.method(), request.headers());
        let matches = |target: &&Target| {
            target.route.methods().contains(&method) && target.path.is_match(path)
        };
        let unknown =
            || problem(404, format!("no method with `#[expose]` has the route {method} {path}"));
        let address = match (self.targets.iter().find(matches), &self.web) {
            (Some(target), _) if target.replicas.is_empty() => {
                return problem(503, format!("{} is not running", target.route.package));
            }
            (Some(Target { replicas, turn, .. }), _) => {
                &replicas[turn.fetch_add(1, Relaxed) % replicas.len()]
            }
            (None, _) if path == DOCUMENTATION => {
                return match self.page.clone() {
                    Ok(page) => folder::response("html", page.into()).map(Either::Right),
                    Err(reason) => problem(500, reason),
                };
            }
            // No browser uses HTTP/2 without TLS.
            (None, _) if request.version() == Version::HTTP_2 => return unknown(),
            (None, Some(Web::Server(address))) => address,
            (None, Some(Web::Folder(root))) => {
                return folder::serve(root, &request)
                    .map_or_else(unknown, |file| file.map(Either::Right));
            }
            (None, None) => return unknown(),
        };
        let answer = forward(request, address).await;
        answer.unwrap_or_else(|error| problem(502, format!("{address} doesn't answer: {error}")))
    }
}

async fn forward(
    mut request: Request<Incoming>,
    address: &str,
) -> Result<Answer, Box<dyn Error + Send + Sync>> {
    let stream = TcpStream::connect(address).await?;
    stream.set_nodelay(true)?;
    let stream = TokioIo::new(stream);
    for name in ["forwarded", "x-forwarded-host", "x-forwarded-proto"] {
        request.headers_mut().remove(name);
    }
    request.headers_mut().insert(HEADER, HeaderValue::from_static("1"));
    request.headers_mut().insert("x-forwarded-for", HeaderValue::from_static("127.0.0.1"));
    if request.version() == Version::HTTP_2 {
        let (mut sender, connection) =
            client::conn::http2::handshake(TokioExecutor::new(), stream).await?;
        tokio::spawn(connection);
        return Ok(sender.send_request(request).await?.map(Either::Left));
    }
    let (mut sender, connection) = client::conn::http1::handshake(stream).await?;
    tokio::spawn(connection.with_upgrades());
    let browser = upgrade::on(&mut request);
    let mut response = sender.send_request(request).await?;
    // Development servers reload the page through a WebSocket.
    if response.status() == StatusCode::SWITCHING_PROTOCOLS {
        let server = upgrade::on(&mut response);
        tokio::spawn(async {
            let mut browser = TokioIo::new(browser.await.ok()?);
            let mut server = TokioIo::new(server.await.ok()?);
            tokio::io::copy_bidirectional(&mut browser, &mut server).await.ok()
        });
    }
    Ok(response.map(Either::Left))
}

fn problem(status: u16, detail: String) -> Answer {
    Problem::new(status).with_detail(detail).into_response().map(Either::Right)
}
