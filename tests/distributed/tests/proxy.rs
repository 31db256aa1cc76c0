//! An address that leads to a service, and loses some of its responses.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

pub(crate) struct Proxy {
    pub(crate) url: String,
    target: Mutex<Option<SocketAddr>>,
    responses: AtomicU32,
    dropped: AtomicU32,
    /// The number of next connections that get a maintenance page.
    pub(crate) lies: AtomicU32,
    /// Breaks the open connections.
    pub(crate) cut: tokio::sync::Notify,
    /// Makes the open connections drop all data, without closing them.
    pub(crate) freeze: tokio::sync::Notify,
    /// Chooses the responses to lose by their number, from 0.
    drops: fn(u32) -> bool,
}

impl Proxy {
    pub(crate) async fn new(drops: fn(u32) -> bool) -> Arc<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let (target, responses, dropped, lies) = Default::default();
        let proxy = Arc::new(Self {
            url,
            target,
            responses,
            dropped,
            lies,
            cut: Default::default(),
            freeze: Default::default(),
            drops,
        });
        let own = Arc::clone(&proxy);
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(Arc::clone(&own).relay(client));
            }
        });
        proxy
    }

    /// Sets the address for new connections. Without one, they are closed.
    pub(crate) fn lead_to(&self, target: Option<SocketAddr>) {
        *self.target.lock().unwrap() = target;
    }

    pub(crate) fn dropped(&self) -> u32 {
        self.dropped.load(Ordering::Relaxed)
    }

    pub(crate) fn responses(&self) -> u32 {
        self.responses.load(Ordering::Relaxed)
    }

    pub(crate) async fn wait_for_response(&self) {
        crate::until("a response", async || self.responses() > 0).await;
    }

    async fn relay(self: Arc<Self>, mut client: TcpStream) -> Option<()> {
        if self
            .lies
            .try_update(Ordering::Relaxed, Ordering::Relaxed, |left| left.checked_sub(1))
            .is_ok()
        {
            let page = "HTTP/1.1 200 OK\r\ncontent-type: text/html\r\ncontent-length: 9\r\n\
                        connection: close\r\n\r\nBack soon";
            client.read_u8().await.ok()?;
            client.write_all(page.as_bytes()).await.ok()?;
            return client.read_to_end(&mut Vec::new()).await.ok().map(drop);
        }
        let target = (*self.target.lock().unwrap())?;
        let mut server = TcpStream::connect(target).await.ok()?;
        let _ = (client.set_nodelay(true), server.set_nodelay(true));
        let (mut from_client, mut to_client) = client.split();
        let (mut from_server, mut to_server) = server.split();
        let responses = async {
            let mut buffer = vec![0; 4096];
            loop {
                let length =
                    from_server.read(&mut buffer).await.ok().filter(|length| *length > 0)?;
                if buffer.starts_with(b"HTTP/")
                    && (self.drops)(self.responses.fetch_add(1, Ordering::Relaxed))
                {
                    self.dropped.fetch_add(1, Ordering::Relaxed);
                    return None;
                }
                to_client.write_all(&buffer[..length]).await.ok()?;
            }
        };
        tokio::select! {
            _ = tokio::io::copy(&mut from_client, &mut to_server) => None,
            end = responses => end,
            () = self.freeze.notified() => std::future::pending().await,
            () = self.cut.notified() => None,
        }
    }
}

/// Serves on a free port of this machine, until the runtime ends.
pub(crate) async fn serve(service: impl doudou_rt::Service) -> SocketAddr {
    let config = doudou_rt::Config { host: "127.0.0.1".to_owned(), port: 0, ..Default::default() };
    let bound = doudou_rt::Server::new(service).config(config).bind().await.unwrap();
    let address = bound.local_addr();
    tokio::spawn(bound.serve(std::future::pending()));
    address
}
