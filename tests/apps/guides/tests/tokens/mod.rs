//! Tokens and logins, on the services of the guides. `tests/run tokens` runs the tests that need a
//! real provider or a browser.

// A failed setup step fails the test.

mod credentials;
mod hooks;
mod kubernetes;
mod logins;
mod mock;
mod own;
mod page;
mod provider;
mod purposes;
mod schemes;
mod shapes;
mod tools;

use std::time::{Duration, Instant};

use bookshop::orders::{self, Customer, api::OrdersClient};
use doudou_rt::{Config, Jwt, Server, Service, db::Db, layer::Rate, logins::Quota, testing};

/// Calls a method that needs the scope `orders:read`. Returns the orders, or the error's text.
async fn call(tokens: &Jwt<Customer>, token: &str) -> String {
    let client = OrdersClient::from(testing::client(orders::server(tokens.clone())));
    let result = client.with_bearer(token).get_orders().await;
    result.map_or_else(|error| error.to_string(), |orders| orders.concat())
}

#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    assert!(parts.iter().all(|part| text.contains(part)), "`{text}` lacks one of {parts:?}");
}

/// Starts a server that ends with the test, and returns its base URL.
async fn serve(service: impl Service) -> String {
    let config = Config { banner: false, manage_enable: true, ..Config::default() };
    let bound = Server::new(service).config(config).listen("127.0.0.1:0").bind().await.unwrap();
    let url = format!("http://{}", bound.local_addr());
    tokio::spawn(bound.serve(std::future::pending()));
    url
}

/// Returns a quota of `burst` requests and then one per day, which waits for a slow database.
fn daily(db: &Db, burst: u32) -> Quota {
    let day = Duration::from_hours(24);
    Quota::new(db, "daily", Rate::new(1, day).burst(burst)).with_timeout(day)
}

async fn until(mut condition: impl AsyncFnMut() -> bool) {
    let start = Instant::now();
    while !condition().await {
        assert!(start.elapsed() < Duration::from_secs(120), "the condition never held");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}
