//! The examples of the pages on the server.

mod shelf_svc;

use std::sync::Arc;
use std::time::Duration;

use doudou_rt::db::Db;
use doudou_rt::layer::{self, Rate};
use doudou_rt::server::Incoming;
use doudou_rt::{Download, EventStream, Result, Server, Service, http};

use crate::{dao, visits};

doudou_rt::include_service!(mod api, "excerpts_server_shelf_svc");

trait Mailer {}

pub struct App {
    mailer: Arc<dyn Mailer + Send + Sync>,
}

#[tokio::main]
async fn main() -> Result<()> {
    doudou_rt::init_logging();
    Server::new(visits::server()).run().await?;
    Ok(())
}

fn download() -> Result<Download> {
    let report = Download::new("title,price\nEmma,900\n");
    Ok(report.with_content_type("text/csv").with_file_name("report.csv"))
}

async fn in_a_test(server: impl Service) -> Result<()> {
    let db = Db::test(dao::TABLES).await;

    let request = http::Request::post("/books")
        .header("content-type", "application/json")
        .body(doudou_rt::Body::from("{"))?;
    let response = doudou_rt::Service::call(server, request).await;
    assert_eq!(response.status(), 400);
    Ok(())
}

async fn in_a_handler(token: &str) -> Result<()> {
    let text = tokio::task::spawn_blocking(|| std::fs::read_to_string("terms.txt")).await??;

    doudou_rt::spawn(async move { tracing::info!("refreshing the cache") });

    tracing::info!(token, "signed in"); // hidden
    tracing::info!("got {token}"); // not hidden
    Ok(())
}

fn rates() {
    let one_every_six_seconds = Rate::per_minute(10);
    let ten_at_once = Rate::per_minute(10).burst(10);

    let exports = Rate::new(2, Duration::from_hours(1));
    let searches = Rate::new(900, Duration::from_hours(24)).burst(100);
}

fn long_stream(stream: EventStream<String>) -> Result<EventStream<String>> {
    Ok(stream.with_max_age(Duration::from_hours(1)))
}

fn pass_data(request: &mut http::Request<Incoming>, country: Option<http::HeaderValue>) {
    request.headers_mut().remove("x-country");
    if let Some(country) = country {
        request.headers_mut().insert("x-country", country);
    }
}

async fn optional_layer(service: impl Service, is_public: bool) -> Result<()> {
    let server = Server::new(service);
    let limit = is_public.then(|| layer::rate_limit(Rate::per_second(100).burst(100)));
    let server = server.layer(tower::util::option_layer(limit));
    Ok(server.run().await?)
}

fn stop<S>(server: &Server<S>) {
    let handle = server.handle();
    handle.shutdown();
}
