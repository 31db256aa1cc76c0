//! Scripted nodes and a manual provider.

use std::io;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use doudou_rt::client::{Balance, Client, ClientBuilder, ClientError, Retries};
use doudou_rt::http::{HeaderMap, Method, Request, Response};
use doudou_rt::registry::{Discover, Endpoint, Endpoints};
use futures_util::StreamExt;
use futures_util::stream::once;
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt, Full, StreamBody};
use hyper::body::{Frame, Incoming};
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::{AbortHandle, JoinSet};

/// Generous deadline for conditions that must become true.
pub(crate) const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

/// A budget that does not depend on the speed of the machine.
pub(crate) const AMPLE_RETRIES: Retries = Retries { attempts: 3, percent: 0, per_second: u32::MAX };

/// The scripted reaction to a request.
pub(crate) enum Act {
    /// Answers with a status and a number.
    Answer(u16, u32),
    /// Responds with a status and `Retry-After` in seconds.
    RetryAfter(u16, u32),
    /// Redirects to `/moved` with this status.
    Redirect(u16),
    /// Responds with a status and these headers.
    Headers(u16, Vec<(&'static str, String)>),
    /// Responds with 200, a content type unless it is empty, and a body.
    Text(&'static str, &'static str),
    /// Answers after a while.
    After(Duration, u32),
    /// Sends less of the body than `Content-Length` declares.
    BreakOff,
    /// Reads the request and ends the connection.
    HangUp,
    /// Sends the head, but no body.
    Silence,
    /// Never responds.
    Wait,
}

/// The requests that a node has received.
#[derive(Default)]
pub(crate) struct Seen {
    requests: AtomicUsize,
    given_up: AtomicUsize,
    pub(crate) heads: Mutex<Vec<(Method, HeaderMap)>>,
    pub(crate) bodies: Mutex<Vec<Bytes>>,
}

impl Seen {
    pub(crate) fn requests(&self) -> usize {
        self.requests.load(Ordering::SeqCst)
    }

    /// Returns the number of requests that the client cancelled.
    pub(crate) fn given_up(&self) -> usize {
        self.given_up.load(Ordering::SeqCst)
    }
}

/// A node that stops when dropped.
pub(crate) struct Node {
    pub(crate) address: SocketAddr,
    pub(crate) seen: Arc<Seen>,
    accepting: AbortHandle,
}

impl Node {
    /// Starts a node. `act` receives the request number, starting at 0.
    pub(crate) async fn start(act: impl Fn(usize) -> Act + Send + Sync + 'static) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let seen = Arc::new(Seen::default());
        let act = Arc::new(act);
        let of_node = seen.clone();
        let accepting = tokio::spawn(async move {
            let mut connections = JoinSet::new();
            loop {
                let (stream, _) = listener.accept().await.unwrap();
                let seen = of_node.clone();
                let act = act.clone();
                let service = service_fn(move |request| answer(seen.clone(), act.clone(), request));
                let http = hyper::server::conn::http1::Builder::new();
                connections.spawn(http.serve_connection(TokioIo::new(stream), service));
            }
        });
        Self { address, seen, accepting: accepting.abort_handle() }
    }

    /// A node that answers with a number.
    pub(crate) async fn answering(number: u32) -> Self {
        Self::start(move |_| Act::Answer(200, number)).await
    }

    pub(crate) fn endpoint(&self) -> Endpoint {
        Endpoint::new(&format!("http://{}", self.address))
    }

    pub(crate) fn requests(&self) -> usize {
        self.seen.requests()
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        self.accepting.abort();
    }
}

struct GivenUp<'a>(Option<&'a Seen>);

impl Drop for GivenUp<'_> {
    fn drop(&mut self) {
        if let Some(seen) = self.0 {
            seen.given_up.fetch_add(1, Ordering::SeqCst);
        }
    }
}

async fn answer(
    seen: Arc<Seen>,
    act: Arc<impl Fn(usize) -> Act>,
    request: Request<Incoming>,
) -> io::Result<Response<UnsyncBoxBody<Bytes, io::Error>>> {
    let (parts, body) = request.into_parts();
    let mut given_up = GivenUp(Some(&seen));
    let index = seen.requests.fetch_add(1, Ordering::SeqCst);
    seen.heads.lock().unwrap().push((parts.method, parts.headers));
    if let Ok(body) = body.collect().await {
        seen.bodies.lock().unwrap().push(body.to_bytes());
    }
    let number = |status: u16, number: u32| {
        let response =
            Response::builder().status(status).header("content-type", "application/json");
        let body = Full::from(number.to_string()).map_err(|never| match never {});
        response.body(body.boxed_unsync()).unwrap()
    };
    let response = match act(index) {
        Act::Answer(status, value) => number(status, value),
        Act::RetryAfter(status, seconds) => {
            let mut response = number(status, 0);
            response.headers_mut().insert("retry-after", seconds.into());
            response
        }
        Act::Redirect(status) => {
            let mut response = number(status, 0);
            response.headers_mut().insert("location", "/moved?token=s3cret".parse().unwrap());
            response
        }
        Act::Headers(status, headers) => {
            let mut response = number(status, 0);
            for (name, value) in headers {
                response.headers_mut().insert(name, value.as_bytes().try_into().unwrap());
            }
            response
        }
        Act::Text(content_type, text) => {
            let mut response = Response::builder();
            if !content_type.is_empty() {
                response = response.header("content-type", content_type);
            }
            response.body(Full::from(text).map_err(|never| match never {}).boxed_unsync()).unwrap()
        }
        Act::After(time, value) => {
            tokio::time::sleep(time).await;
            number(200, value)
        }
        Act::BreakOff => {
            let frame = Frame::data(Bytes::from_static(b"1"));
            let breaks = async {
                // Let the first chunk be flushed.
                tokio::time::sleep(Duration::from_millis(20)).await;
                Err(io::Error::other("it broke"))
            };
            let body = StreamBody::new(once(async { Ok(frame) }).chain(once(breaks)));
            let response = Response::builder().header("content-length", 100);
            response.body(body.boxed_unsync()).unwrap()
        }
        Act::HangUp => {
            given_up.0 = None;
            return Err(io::Error::other("hung up"));
        }
        Act::Silence => {
            Response::new(StreamBody::new(futures_util::stream::pending()).boxed_unsync())
        }
        Act::Wait => std::future::pending().await,
    };
    given_up.0 = None;
    Ok(response)
}

/// A connect timeout that is longer than the two seconds in which Windows reports a refusal.
pub(crate) const REFUSAL_TIMEOUT: Duration = Duration::from_secs(5);

/// Returns an endpoint that refuses connections.
pub(crate) fn closed_port() -> Endpoint {
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let endpoint = Endpoint::new(&format!("http://{}", socket.local_addr().unwrap()));
    // Stay bound without listening, so that no other test gets this port.
    // But macOS would then ignore connections instead of refusing them.
    if cfg!(not(target_os = "macos")) {
        std::mem::forget(socket);
    }
    endpoint
}

/// A provider controlled by the test.
#[derive(Debug)]
pub(crate) struct Manual(pub(crate) watch::Sender<Endpoints>);

impl Manual {
    pub(crate) fn nothing() -> Arc<Self> {
        Arc::new(Self(watch::Sender::new(Endpoints::Unknown)))
    }

    pub(crate) fn of(endpoints: impl IntoIterator<Item = Endpoint>) -> Arc<Self> {
        let told = Self::nothing();
        told.set(endpoints);
        told
    }

    pub(crate) fn set(&self, endpoints: impl IntoIterator<Item = Endpoint>) {
        self.0.send_replace(Endpoints::Known(endpoints.into_iter().collect()));
    }
}

impl Discover for Manual {
    fn watch(&self, _service: &str) -> watch::Receiver<Endpoints> {
        self.0.subscribe()
    }
}

/// Starts building a round-robin client.
pub(crate) fn round_robin(endpoints: impl IntoIterator<Item = Endpoint>) -> ClientBuilder {
    Client::builder("numbers").discover(Manual::of(endpoints)).balance(Balance::RoundRobin)
}

/// Returns a client with one base URL and a load-balanced client.
pub(crate) fn both_clients(endpoint: Endpoint) -> [Client; 2] {
    let single = Client::new(&endpoint.base_url).unwrap();
    [single, round_robin([endpoint]).connect_timeout(REFUSAL_TIMEOUT).build().unwrap()]
}

pub(crate) type Answered = Result<u32, ClientError>;

pub(crate) async fn get(client: &Client) -> Answered {
    client.request(Method::GET).literal("/number").send().await
}

pub(crate) async fn post(client: &Client) -> Answered {
    client.request(Method::POST).literal("/number").json(&7).send().await
}

/// Waits until the condition holds.
pub(crate) async fn until(is_so: impl Fn() -> bool) {
    let wait = async {
        while !is_so() {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(WAIT_TIMEOUT, wait).await.expect("the condition never became true");
}

/// A node that closes each connection after responding, without `Connection: close`.
pub(crate) struct ClosingNode {
    address: SocketAddr,
    closed: Arc<AtomicUsize>,
    accepting: AbortHandle,
}

impl ClosingNode {
    pub(crate) async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let closed = Arc::new(AtomicUsize::new(0));
        let count = closed.clone();
        let accepting = tokio::spawn(async move {
            loop {
                let (mut stream, _) = listener.accept().await.unwrap();
                let mut head = Vec::new();
                while !head.ends_with(b"\r\n\r\n7") {
                    stream.read_buf(&mut head).await.unwrap();
                }
                let answer = b"HTTP/1.1 200 OK\r\ncontent-length: 1\r\n\r\n1";
                stream.write_all(answer).await.unwrap();
                stream.shutdown().await.unwrap();
                count.fetch_add(1, Ordering::SeqCst);
            }
        });
        Self { address, closed, accepting: accepting.abort_handle() }
    }

    pub(crate) fn endpoint(&self) -> Endpoint {
        Endpoint::new(&format!("http://{}", self.address))
    }

    /// Waits until `connections` connections are closed and the client could notice.
    pub(crate) async fn closed(&self, connections: usize) {
        until(|| self.closed.load(Ordering::SeqCst) == connections).await;
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

impl Drop for ClosingNode {
    fn drop(&mut self) {
        self.accepting.abort();
    }
}
