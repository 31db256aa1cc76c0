//! The guide to Nacos and Consul.

use doudou_rt::client::Client;
use doudou_rt::http::Method;
use doudou_rt::registry::discover::{OwnEndpoint, Polled, Register, Resolve, Resolved};
use doudou_rt::registry::{Endpoint, EndpointState};
use doudou_rt::{BoxError, Error};
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone)]
struct Directory(Client);

#[derive(Serialize, Deserialize)]
struct Entry {
    host: String,
    port: u16,
    is_ready: bool,
    callee: Option<u64>,
}

impl Resolve for Directory {
    const PROVIDER: &'static str = "directory";
    type State = ();

    async fn resolve(&self, service: &str, (): &mut ()) -> Result<Resolved, BoxError> {
        let request = self.0.request(Method::GET).literal("/entries");
        let request = request.query("service", &service.to_lowercase());
        let entries = request.send::<Vec<Entry>, Error>().await?;
        let endpoints = entries.into_iter().map(|entry| {
            let mut endpoint = Endpoint::at("http", &entry.host, entry.port, "")?;
            endpoint.callee = entry.callee;
            if !entry.is_ready {
                endpoint.state = EndpointState::Unready;
            }
            Ok(endpoint)
        });
        Ok(endpoints.collect())
    }
}

impl Register for Directory {
    const PROVIDER: &'static str = "directory";

    async fn register(&self, own: &OwnEndpoint) -> Result<(), BoxError> {
        self.send(Method::PUT, own).await
    }

    async fn deregister(&self, own: &OwnEndpoint) -> Result<(), BoxError> {
        self.send(Method::DELETE, own).await
    }
}

impl Directory {
    async fn send(&self, method: Method, own: &OwnEndpoint) -> Result<(), BoxError> {
        let is_ready = own.state == EndpointState::Alive;
        let entry = Entry { host: own.host.clone(), port: own.port, is_ready, callee: own.callee };
        let request = self.0.request(method).literal("/entries").query("service", &own.service);
        let request = request.json(&entry).timeout(std::time::Duration::from_secs(3));
        Ok(request.send_empty::<Error>().await?)
    }
}

fn use_directory(directory: Directory, service: impl doudou_rt::Service) -> Result<(), BoxError> {
    let provider = Polled::new(directory.clone()).every(std::time::Duration::from_secs(1));
    let prices = Client::discover("prices", provider)?;
    let server = doudou_rt::Server::new(service).announce(directory);
    Ok(())
}

mod main {
    use doudou_rt::{Result, Server};

    use crate as bookshop;

    fn nacos() -> Result<()> {
        let nacos = doudou_registries::Nacos::from_env()?;
        let server = Server::new(bookshop::offers::server(nacos.clone())?).announce(nacos);
        Ok(())
    }

    fn consul(service: impl doudou_rt::Service) -> Result<()> {
        let consul = doudou_registries::Consul::from_env()?;
        let server = Server::new(service).announce(consul);
        Ok(())
    }
}
