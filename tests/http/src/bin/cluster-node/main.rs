//! A cluster node for process tests. It responds with `pong` or with its member list, and
//! prints the endpoints that it finds by gossip, or by DNS if `NODE_DNS` is a base URL.

use std::fmt::Write;
use std::iter::once;
use std::time::Duration;

use doudou_rt::http::{Method, Request};
use doudou_rt::registry::{Discover, Dns, Endpoints, Registry};
use doudou_rt::{Body, Description, Response, Route, ServeError, Server, Service};

const ROUTES: &[Route] =
    &[Route::new("ping", "GET", "/ping"), Route::new("members", "GET", "/members")];

/// A service that exposes its registry.
#[derive(Debug, Clone)]
struct Node(Registry);

impl Service for Node {
    fn descriptions() -> impl Iterator<Item = Description> {
        once(Description { name: "Node", routes: ROUTES, openapi: None, peer: false })
    }

    fn route(_: &Method, path: &str) -> Option<usize> {
        ROUTES.iter().position(|route| route.path == path)
    }

    async fn call(self, request: Request<Body>) -> Response {
        let text = match Self::route(request.method(), request.uri().path()) {
            Some(0) => "pong".to_owned(),
            Some(_) => self.members(),
            None => return doudou_rt::Problem::new(404).into_response(),
        };
        Response::new(Body::from(text))
    }
}

impl Node {
    /// Returns one line per member: name, state, past events and whether it is draining.
    fn members(&self) -> String {
        let events = self.0.recent_events();
        let mut text = String::new();
        for member in &self.0.members().all {
            let name = &member.name;
            let state = member.state;
            let draining = member.record.as_ref().is_some_and(|record| record.draining);
            let past = events.iter().filter(|event| event.member == *name);
            let past: Vec<&str> = past.map(|event| event.kind.as_str()).collect();
            let draining = if draining { "draining" } else { "" };
            // Writing to a `String` cannot fail.
            let _ = writeln!(text, "{name} {state} {} {draining}", past.join(","));
        }
        text
    }
}

async fn print_endpoints(provider: impl Discover) {
    let mut endpoints = provider.watch("Node");
    loop {
        if let Endpoints::Known(known) = &*endpoints.borrow_and_update() {
            let urls: Vec<&str> = known.iter().map(|endpoint| &*endpoint.base_url).collect();
            let line = format!("endpoints: {}\n", urls.join(" "));
            let _ = std::io::Write::write_all(&mut std::io::stdout(), line.as_bytes());
        }
        if endpoints.changed().await.is_err() {
            return;
        }
    }
}

#[tokio::main]
async fn main() -> Result<(), ServeError> {
    let registry = Registry::new();
    match std::env::var("NODE_DNS").ok().and_then(|url| Dns::new(&url).ok()) {
        Some(dns) => tokio::spawn(print_endpoints(dns.every(Duration::from_secs(1)))),
        None => tokio::spawn(print_endpoints(registry.clone())),
    };
    Server::new(Node(registry.clone())).registry(registry).run().await
}
