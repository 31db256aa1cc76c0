//! The server, the client, the OpenAPI document and serde agree on the wire format.

mod echo;
mod errors;
mod mock;
mod ordinary;
mod places;
mod requests;
mod responses;
mod routes;
mod samples;
mod shop;
mod shop_rules;

use std::net::SocketAddr;

use doudou_rt::client::reqwest;
use doudou_rt::config::RootPath;
use doudou_rt::server::Stack;
use doudou_rt::{Config, Server, Service};
use tokio::sync::oneshot;

/// An in-process server that stops when dropped.
struct Running {
    address: SocketAddr,
    _stop: oneshot::Sender<()>,
}

impl Running {
    async fn start(service: impl Service) -> Self {
        Self::below(RootPath::default(), service).await
    }

    /// Starts the server under a root path, which also enables the management pages.
    async fn below(root: RootPath, service: impl Service) -> Self {
        let config = Config {
            host: "127.0.0.1".into(),
            port: 0,
            banner: false,
            manage_enable: !root.is_empty(),
            route_root_path: root,
            ..Config::default()
        };
        Self::serve(Server::new(service).config(config)).await
    }

    /// Starts a server with these environment variables.
    async fn with(server: Server<impl Stack + Sync>, settings: &[(&str, &str)]) -> Self {
        let usual = [("GDD_HOST", "127.0.0.1"), ("GDD_PORT", "0"), ("GDD_BANNER", "off")];
        let config = Config::from_lookup(|name| {
            let (_, value) = settings.iter().chain(&usual).find(|(key, _)| *key == name)?;
            Some((*value).into())
        });
        Self::serve(server.config(config.unwrap())).await
    }

    async fn serve(server: Server<impl Stack + Sync>) -> Self {
        let bound = server.bind().await.unwrap();
        let address = bound.local_addr();
        let (stop, stopped) = oneshot::channel::<()>();
        // Dropping the sender stops the server as well as sending does.
        tokio::spawn(bound.serve(async { drop(stopped.await) }));
        Self { address, _stop: stop }
    }

    fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Builds a request without the generated client.
    fn raw(&self, method: &str, path: &str) -> reqwest::RequestBuilder {
        let client = reqwest::Client::builder().no_proxy().build().unwrap();
        client.request(method.parse().unwrap(), format!("{}{path}", self.url()))
    }
}
