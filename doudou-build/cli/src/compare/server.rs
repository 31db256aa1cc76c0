//! One of the two services: its address, its connection, and the pace of its requests.

use std::hash::Hasher as _;
use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use doudou_rt::BoxError;
use doudou_rt::http::header::{CONTENT_TYPE, HOST};
use doudou_rt::http::{self, HeaderMap, StatusCode};
use http_body_util::{BodyExt, Full};
use hyper::body::{Bytes, Incoming};
use hyper::client::conn::http1::{self, SendRequest};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep_until, timeout};
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::pki_types::ServerName;
use tokio_rustls::rustls::{self, ClientConfig, RootCertStore};
use url::{Position, Url};

use super::request::Request;

/// The time for one request, with its connection and its whole body.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Maximum size in bytes of a body that is kept.
const MAX_BODY: usize = 16 << 20;

/// A service's response.
pub(super) struct Answer {
    pub(super) status: StatusCode,
    pub(super) headers: HeaderMap,
    pub(super) body: Body,
    /// The scheme and the host at which the service was called.
    pub(super) origin: String,
}

#[derive(PartialEq)]
pub(super) enum Body {
    Whole(Vec<u8>),
    Large {
        length: usize,
        hash: u64,
    },
    /// An event stream, which has no end.
    Unread,
}

impl Answer {
    /// Whether it is no error, also none that an envelope of doudou sends with status 200.
    pub(super) fn is_success(&self) -> bool {
        self.status.as_u16() < 400 && !self.headers.contains_key("x-doudou-status")
    }
}

pub(super) struct Server {
    url: Url,
    /// It is present for `https`.
    tls: Option<TlsConnector>,
    connection: Option<SendRequest<Full<Bytes>>>,
    /// The least time between two requests.
    interval: Duration,
    next_turn: Option<Instant>,
}

impl Server {
    /// `rate` is the most requests per second.
    pub(super) fn new(address: &str, rate: NonZeroU32) -> Result<Self, BoxError> {
        let scheme = if address.contains("://") { "" } else { "http://" };
        let url = Url::parse(&format!("{scheme}{address}"))?;
        if !url.username().is_empty() || url.password().is_some() || url.query().is_some() {
            return Err("write only a host and a path; give credentials with --header".into());
        }
        let tls = match url.scheme() {
            "http" => None,
            "https" => Some(tls_connector()?),
            _ => return Err("the scheme must be http or https".into()),
        };
        let interval = Duration::from_secs(1) / rate.get();
        Ok(Self { url, tls, connection: None, interval, next_turn: None })
    }

    /// Returns the path that precedes that of each request, or an empty text.
    pub(super) fn prefix(&self) -> &str {
        self.url.path().trim_end_matches('/')
    }

    pub(super) fn base_url(&self) -> String {
        format!("{}{}", &self.url[..Position::BeforePath], self.prefix())
    }

    /// Opens a new connection.
    pub(super) async fn connect(&mut self) -> Result<(), BoxError> {
        self.connection = Some(timeout(TIMEOUT, self.open()).await??);
        Ok(())
    }

    async fn open(&self) -> Result<SendRequest<Full<Bytes>>, BoxError> {
        let host = self.url.host_str().unwrap_or_default().trim_matches(['[', ']']);
        let port = self.url.port_or_known_default().unwrap_or_default();
        let stream = TcpStream::connect((host, port)).await?;
        stream.set_nodelay(true)?;
        match &self.tls {
            Some(tls) => {
                let name = ServerName::try_from(host.to_owned())?;
                handshake(tls.connect(name, stream).await?).await
            }
            None => handshake(stream).await,
        }
    }

    /// Sends a request when its turn has come.
    pub(super) async fn send(&mut self, request: &Request) -> Result<Answer, BoxError> {
        self.await_turn().await;
        let late = |_| format!("no whole answer within {} seconds", TIMEOUT.as_secs());
        timeout(TIMEOUT, self.send_now(request)).await.map_err(late)?
    }

    async fn await_turn(&mut self) {
        let now = Instant::now();
        let turn = self.next_turn.map_or(now, |turn| turn.max(now));
        if turn > now {
            sleep_until(turn).await;
        }
        self.next_turn = Some(turn + self.interval);
    }

    async fn send_now(&mut self, request: &Request) -> Result<Answer, BoxError> {
        // The server may just have closed a kept connection. A read is then repeated on a new one,
        // so only a read may use a kept one.
        if let Some(kept) = self.connection.take()
            && request.is_read()
            && let Ok(answer) = self.exchange(kept, request).await
        {
            return Ok(answer);
        }
        let connection = self.open().await?;
        self.exchange(connection, request).await
    }

    async fn exchange(
        &mut self,
        mut connection: SendRequest<Full<Bytes>>,
        request: &Request,
    ) -> Result<Answer, BoxError> {
        let mut sent = http::Request::builder()
            .method(&request.method)
            .uri(format!("{}{}", self.prefix(), request.target))
            .body(Full::new(request.body.clone()))?;
        *sent.headers_mut() = request.headers.clone();
        let host = self.url[Position::BeforeHost..Position::BeforePath].parse()?;
        sent.headers_mut().entry(HOST).or_insert(host);
        // Some servers refuse a write without a length, and hyper states none for an empty body.
        if !request.is_read() {
            sent.headers_mut().insert(http::header::CONTENT_LENGTH, request.body.len().into());
        }

        connection.ready().await?;
        let (head, body) = connection.send_request(sent).await?.into_parts();
        let media_type = head.headers.get(CONTENT_TYPE).map(http::HeaderValue::as_bytes);
        let body = if media_type.is_some_and(|kind| kind.starts_with(b"text/event-stream")) {
            Body::Unread
        } else {
            let body = read(body).await?;
            self.connection = Some(connection);
            body
        };
        let origin = self.url[..Position::BeforePath].to_owned();
        Ok(Answer { status: head.status, headers: head.headers, body, origin })
    }
}

async fn handshake(
    stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
) -> Result<SendRequest<Full<Bytes>>, BoxError> {
    let (sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
    tokio::spawn(connection);
    Ok(sender)
}

async fn read(mut body: Incoming) -> Result<Body, BoxError> {
    let mut kept = Vec::new();
    let mut length = 0;
    let mut hasher = fnv::FnvHasher::default();
    while let Some(frame) = body.frame().await {
        let Ok(data) = frame?.into_data() else { continue };
        length += data.len();
        hasher.write(&data);
        if length <= MAX_BODY {
            kept.extend_from_slice(&data);
        }
    }
    if length <= MAX_BODY {
        Ok(Body::Whole(kept))
    } else {
        Ok(Body::Large { length, hash: hasher.finish() })
    }
}

/// Returns a connector that trusts the system's certificates, or those of `SSL_CERT_FILE`.
fn tls_connector() -> Result<TlsConnector, BoxError> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    #[allow(deprecated, reason = "the driver and the server use ring")]
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let config = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots)
        .with_no_client_auth();
    Ok(Arc::new(config).into())
}
