//! The guide to Redis, with a real server.

use std::process::Command;
use std::time::{Duration, Instant};

use bookshop::dao::{self, book};
use bookshop::prices::{self, Redis, api::PricesClient};
use doudou_rt::client::Client;
use doudou_rt::db::Db;
use doudou_rt::{Config, Server};
use doudou_test_support::program::{self, Program};
use serde_json::Value;

/// A value as Spring's `GenericJackson2JsonRedisSerializer` writes it.
const LOGIN: &str = r#"{"@class":"shop.Login","userId":7,"name":"ada"}"#;

fn start_redis(ip: &str) -> Program {
    let mut command = Command::new("redis-server");
    command.args(["--bind", ip, "--save", "", "--protected-mode", "no"]);
    let home = program::home(env!("CARGO_TARGET_TMPDIR"), "redis");
    let path = std::env::var("PATH").unwrap();
    let mut server = program::start(&mut command, home, [("PATH", &*path)]);
    server.wait_for_log("Ready to accept connections");
    server
}

/// The guide's service with one book, which costs 990.
struct Shop {
    url: String,
    redis_ip: String,
    db: Db,
}

impl Shop {
    async fn start(redis_ip: &str) -> Self {
        let db = Db::test(dao::TABLES).await;
        db.insert(book::New { title: "Emma".into(), price: 990 }).await.unwrap();
        let redis = Redis::new(&format!("redis://{redis_ip}")).unwrap();
        let server = Server::new(prices::server(db.clone(), redis.clone()));
        let server = server.ready_check("redis", move || redis.clone().ping());
        let config = Config { manage_enable: true, ..Config::default() };
        let bound = server.config(config).record(true).listen("127.0.0.1:0").bind().await.unwrap();
        let url = format!("http://{}", bound.local_addr());
        tokio::spawn(bound.serve(std::future::pending()));
        Self { url, redis_ip: redis_ip.to_owned(), db }
    }

    /// Sends a command as another program would.
    fn redis<T: redis::FromRedisValue>(&self, command: &redis::Cmd) -> T {
        let mut client = redis::Client::open(format!("redis://{}", self.redis_ip)).unwrap();
        command.query(&mut client).unwrap()
    }

    async fn price(&self) -> u32 {
        PricesClient::from(Client::new(&self.url).unwrap()).get_priced(1).await.unwrap().price
    }

    /// Returns the status.
    async fn set_price(&self, token: &str, price: u32) -> u16 {
        let client = PricesClient::from(Client::new(&self.url).unwrap().with_bearer(token));
        client
            .set_price(1, price)
            .await
            .map_or_else(|error| error.status().unwrap().as_u16(), |()| 204)
    }

    async fn set_price_in_database(&self, price: u32) {
        self.db.update_where(book::ID.eq(1), [book::PRICE.set(price)]).await.unwrap();
    }

    async fn get(&self, path: &str) -> reqwest::Response {
        let client = reqwest::Client::builder().no_proxy().build().unwrap();
        client
            .get(format!("{}{path}", self.url))
            .header("x-request-id", "r-1")
            .send()
            .await
            .unwrap()
    }

    async fn wait_for_readiness(&self, status: u16) {
        let start = Instant::now();
        while self.get("/go-doudou/health/ready").await.status() != status {
            assert!(start.elapsed() < program::WAIT_TIMEOUT, "the probe never gets {status}");
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }
}

#[tokio::test]
async fn the_cache_is_cleared_by_a_user_with_a_token_of_spring() {
    let ip = program::new_ip();
    let _redis = start_redis(&ip);
    let shop = Shop::start(&ip).await;
    shop.wait_for_readiness(200).await;
    assert_eq!(shop.price().await, 990);
    shop.set_price_in_database(1).await;
    assert_eq!(shop.price().await, 990);
    assert!((1..=60).contains(&shop.redis::<i64>(&redis::Cmd::ttl("bookshop:book:1"))));

    assert_eq!(shop.set_price("t-1", 1250).await, 401);
    shop.redis::<()>(&redis::Cmd::set_ex("login:t-1", LOGIN, 1800));
    // Redis closes the service's connection, as after its idle timeout.
    shop.redis::<()>(redis::cmd("CLIENT").arg(&["KILL", "TYPE", "normal"]));
    assert_eq!(shop.set_price("t-1", 1250).await, 204);
    assert_eq!(shop.price().await, 1250);

    shop.redis::<()>(&redis::Cmd::set("bookshop:book:1", r#"{"of":"another version"}"#));
    assert_eq!(shop.price().await, 1250);
}

#[tokio::test]
async fn reads_go_on_while_redis_is_down_or_frozen() {
    let ip = program::new_ip();
    let shop = Shop::start(&ip).await;
    let assert_outage = async |price| {
        shop.set_price_in_database(price).await;
        assert_eq!(shop.price().await, price);
        assert_eq!(shop.set_price("t-1", 1).await, 503);
        shop.wait_for_readiness(503).await;
    };
    assert_outage(100).await;

    for (signal, price) in [("KILL", 200), ("STOP", 300)] {
        let mut redis = start_redis(&ip);
        shop.redis::<()>(&redis::Cmd::set("login:t-1", LOGIN));
        assert_eq!(shop.set_price("t-1", 1).await, 204);
        shop.wait_for_readiness(200).await;
        redis.signal(signal);
        if signal == "KILL" {
            redis.wait();
        }
        assert_outage(price).await;
    }
}

#[tokio::test]
async fn a_command_is_a_span_of_the_trace() {
    if doudou_test_support::ran_in_own_process() {
        return;
    }
    doudou_rt::init_logging();
    let ip = program::new_ip();
    let _redis = start_redis(&ip);
    let shop = Shop::start(&ip).await;
    assert_eq!(shop.get("/priced/1").await.status(), 200);
    let trace = shop.get("/go-doudou/requests.json?show=r-1").await.text().await.unwrap();
    let trace: Value = trace.parse().unwrap();
    let lines = trace["lines"].as_array().unwrap();
    assert_eq!(lines.iter().filter(|line| line["name"] == "redis").count(), 2, "{trace}");
}
