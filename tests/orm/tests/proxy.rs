//! An address that leads to a server which a test can replace or freeze.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

pub(crate) struct Proxy {
    /// The URL of the first server, with the address of the proxy.
    pub(crate) url: String,
    /// The address for new connections.
    target: Arc<std::sync::Mutex<String>>,
    /// The address whose connections pass no data.
    frozen: watch::Sender<String>,
    connections: Arc<AtomicU64>,
}

pub(crate) fn address(url: &str) -> &str {
    url.rsplit('@').next().unwrap().split('/').next().unwrap()
}

impl Proxy {
    pub(crate) async fn new(url: &str) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let own = url.replace(address(url), &listener.local_addr().unwrap().to_string());
        let target = Arc::new(std::sync::Mutex::new(address(url).to_owned()));
        let connections = Arc::<AtomicU64>::default();
        let proxy = Self {
            url: own,
            target: Arc::clone(&target),
            frozen: watch::Sender::default(),
            connections: Arc::clone(&connections),
        };
        let frozen = proxy.frozen.subscribe();
        tokio::spawn(async move {
            while let Ok((mut client, _)) = listener.accept().await {
                connections.fetch_add(1, Ordering::Relaxed);
                let target = target.lock().unwrap().clone();
                let mut frozen = frozen.clone();
                tokio::spawn(async move {
                    let mut server = TcpStream::connect(&target).await.unwrap();
                    tokio::select! {
                        biased;
                        _ = async { frozen.wait_for(|address| *address == target).await.map(drop) } => {}
                        _ = tokio::io::copy_bidirectional(&mut client, &mut server) => return,
                    }
                    std::future::pending::<()>().await;
                });
            }
        });
        proxy
    }

    /// Returns the number of connections that it has accepted.
    pub(crate) fn connections(&self) -> u64 {
        self.connections.load(Ordering::Relaxed)
    }

    pub(crate) fn lead_to(&self, url: &str) {
        address(url).clone_into(&mut self.target.lock().unwrap());
    }

    /// Makes a server stop answering, without closing its connections.
    pub(crate) fn freeze(&self, url: &str) {
        self.frozen.send_replace(address(url).to_owned());
    }
}
