//! Load shedding on a running server. A deadline that has passed makes a queue shed at once, so
//! most of these tests need no surge. doudou-context simulates those.

mod order;

use std::sync::atomic::Ordering;
use std::time::Duration;

use doudou_distributed_tests::busy::api::BusyServer;
use doudou_distributed_tests::busy::{App, client};
use doudou_distributed_tests::dao::{self, entry};
use doudou_rt::client::reqwest::{self, RequestBuilder, Response};
use doudou_rt::db::{self, Db, Options};
use doudou_rt::{Config, Server, layer};
use doudou_test_support::needs;
use futures_util::future::join_all;
use tokio::task::JoinHandle;

use crate::until;

on_each!(a_shed_request_leaves_no_write_and_the_node_stays_ready);

struct Node {
    app: App,
    url: String,
    http: reqwest::Client,
}

fn config() -> Config {
    Config { host: "127.0.0.1".to_owned(), port: 0, manage_enable: true, ..Config::default() }
}

async fn memory() -> Db {
    Db::test_on("sqlite::memory:", dao::TABLES).await
}

impl Node {
    /// Starts a server that relays its calls to `next`.
    async fn start(db: Db, sheds: bool, next: &[Self]) -> Self {
        let urls = next.iter().map(|node| &*node.url).collect::<Vec<_>>().join(",");
        let app = App::new(db.clone(), (!next.is_empty()).then(|| client(&urls)));
        let config = Config { ready_timeout: Duration::from_secs(20), ..config() };
        let mut server = Server::new(BusyServer::new(app.clone())).config(config);
        if sheds {
            server = server.load_shedding(true);
        }
        let bound = server.ready_check("database", db.ready()).bind().await.unwrap();
        let url = format!("http://{}", bound.local_addr());
        tokio::spawn(bound.serve(std::future::pending()));
        Self { app, url, http: reqwest::Client::new() }
    }

    /// Starts a node that sheds every request after a millisecond.
    async fn full() -> Self {
        let mut options = Options::new("sqlite::memory:").unwrap();
        options.wait = Duration::from_millis(1);
        let db = Db::connect_with(options).await.unwrap();
        let node = Self::start(db.clone(), true, &[]).await;
        let keep = |connection| node.app.blocked.lock().unwrap().push(connection);
        until("the connection", async || db.connection().await.map(keep).is_ok()).await;
        node
    }

    /// Returns a request whose deadline has passed.
    fn expired(&self, steps: &str) -> RequestBuilder {
        self.http.post(format!("{}/run/{steps}/{steps}", self.url)).header("x-request-timeout", 0)
    }

    /// Takes such a request to its handler. After a long poll, the CPU's queue rightly refuses some
    /// before that, and a client then sends them again.
    fn late(&self, steps: &str) -> JoinHandle<Response> {
        let request = self.expired(steps);
        tokio::spawn(async move {
            for _ in 0..100 {
                let response = request.try_clone().unwrap().send().await.unwrap();
                if has_begun(&response) {
                    return response;
                }
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
            panic!("the handler never began");
        })
    }

    async fn page(&self, path: &str) -> String {
        let response = self.http.get(format!("{}/go-doudou/{path}", self.url)).send().await;
        response.unwrap().error_for_status().unwrap().text().await.unwrap()
    }

    fn calls(&self) -> u32 {
        self.app.calls.load(Ordering::Relaxed)
    }

    /// Returns the response to a request that blocks the pool and then waits for it.
    async fn after_block(&self, steps: &str) -> Response {
        let response = self.late(steps);
        until("the block", async || !self.app.blocked.lock().unwrap().is_empty()).await;
        // The request's timer is due before this one.
        tokio::time::sleep(Duration::from_millis(30)).await;
        self.page("health/live").await;
        self.app.blocked.lock().unwrap().clear();
        response.await.unwrap()
    }
}

fn has_begun(response: &Response) -> bool {
    response.headers().get("x-handler-began").is_none_or(|began| began == "true")
}

#[track_caller]
fn assert_shed(response: &Response, place: &str) {
    assert_eq!(response.status(), 503, "{}", response.url());
    let values =
        ["retry-after", "x-overloaded", "x-handler-began"].map(|name| &response.headers()[name]);
    assert_eq!(values, ["1", place, if place == "node" { "false" } else { "true" }]);
}

async fn a_shed_request_leaves_no_write_and_the_node_stays_ready(db: Db) {
    let node = Node::start(db.clone(), true, &[]).await;
    let size = if db.backend() == db::Backend::Sqlite { 1 } else { db.options().pool_size };
    let held = join_all((0..size).map(|_| db.connection())).await;
    for steps in ["read", "write", "raw", "hold", "both", "ignore.write"] {
        assert_shed(&node.late(steps).await.unwrap(), "started");
    }
    node.page("health/ready").await;
    let text = node.page("status.json").await;
    assert!(text.contains("overloads the connection pool: 6 requests shed"), "{text}");
    assert!(text.contains("POST /run/{steps}/{name}"), "{text}");
    drop(held);
    node.late("write").await.unwrap().error_for_status().unwrap();
    assert_eq!(db.count(entry::all()).await.unwrap(), 1);
}

#[tokio::test]
async fn the_queue_of_writers_sheds_too() {
    let folder = tempfile::tempdir().unwrap();
    let url = format!("sqlite://{}/a.db?mode=rwc", folder.path().display());
    let db = Db::connect(&url).await.unwrap();
    db.sync(dao::TABLES).await.unwrap();
    let node = Node::start(db.clone(), true, &[]).await;
    let held = db.transaction(async |_| {
        for steps in ["write", "raw", "hold", "read.write"] {
            assert_shed(&node.late(steps).await.unwrap(), "started");
        }
        let both = node.late("both");
        until("the handler", async || node.calls() == 5).await;
        node.late("read").await.unwrap().error_for_status().unwrap();
        Ok::<_, db::Error>(both)
    });
    held.await.unwrap().await.unwrap().error_for_status().unwrap();
    assert_eq!(db.list(entry::all().select(entry::NAME)).await.unwrap(), ["both"; 2]);
    assert!(node.page("status.json").await.contains("writer: 4 requests shed"));
}

#[tokio::test]
async fn a_request_with_a_side_effect_runs_to_completion() {
    let node = Node::start(memory().await, true, &[]).await;
    assert_shed(&node.after_block("read.block.tenant.write").await, "started");
    for effect in ["write", "raw", "hold", "sqlx", "mail", "abandon.mail", "spawn", "complete"] {
        let response = node.after_block(&format!("{effect}.block.tenant.write")).await;
        assert!(response.status().is_success(), "{effect}");
    }
    assert!(node.after_block("block.read").await.status().is_success(), "it was admitted");
}

#[tokio::test]
async fn a_server_sheds_nothing_until_it_opts_in() {
    let node = Node::start(memory().await, false, &[]).await;
    assert!(node.after_block("read.block.tenant.write").await.status().is_success());
}

#[tokio::test]
async fn a_saturated_cpu_sheds_through_the_layers() {
    let app = App::new(memory().await, None);
    let server = Server::new(BusyServer::new(app.clone())).config(config()).load_shedding(true);
    let bound = server.layer(layer::cors(["https://a.test"]).unwrap()).bind().await.unwrap();
    let url = format!("http://{}", bound.local_addr());
    tokio::spawn(bound.serve(std::future::pending()));
    let origin = [("origin".parse().unwrap(), "https://a.test".parse().unwrap())];
    let http = reqwest::Client::builder().default_headers(origin.into_iter().collect());
    let node = Node { app, url, http: http.build().unwrap() };
    let count = std::thread::available_parallelism().unwrap().get() + 20;
    for steps in ["compute", "spin"] {
        let before = node.calls();
        let responses = join_all((0..count).map(|_| node.expired(steps).send())).await;
        let mut responses = responses.iter().flatten();
        assert!(responses.clone().any(|response| response.status().is_success()));
        let unbegun = responses.clone().filter(|response| !has_begun(response));
        assert_eq!(unbegun.count() + (node.calls() - before) as usize, count);
        let refusal = responses.find(|response| !response.status().is_success()).expect(steps);
        assert_shed(refusal, if has_begun(refusal) { "started" } else { "node" });
        assert!(refusal.headers().contains_key("access-control-allow-origin"));
    }
    assert!(node.page("status.json").await.contains("overloads the CPU"));
}

#[tokio::test]
async fn a_shed_put_moves_to_another_node_but_a_post_begins_once() {
    let nodes = [Node::full().await, Node::start(memory().await, true, &[]).await];
    let urls = doudou_rt::registry::StaticList::new(nodes.iter().map(|node| &node.url)).unwrap();
    let builder = doudou_rt::client::Client::builder("Busy").discover(urls);
    let builder = builder.balance(doudou_rt::client::Balance::RoundRobin);
    let retries = doudou_rt::client::Retries { percent: 100, ..Default::default() };
    let client = builder.retries(retries).slow_start(Duration::ZERO).build().unwrap();
    let client = doudou_distributed_tests::busy::api::BusyClient::from(client);
    for _ in 0..40 {
        client.put("write".to_owned(), "a".to_owned()).await.unwrap();
    }
    assert!((6..20).contains(&nodes[0].calls()), "{}", nodes[0].calls());
    assert_eq!(nodes[1].app.db.count(entry::all()).await.unwrap(), 40);
    let before = nodes.each_ref().map(Node::calls);
    let results = join_all([(); 2].map(|()| client.run("write".to_owned(), "b".to_owned()))).await;
    assert_eq!(results.iter().flatten().count(), 1);
    assert_eq!(nodes.each_ref().map(Node::calls), before.map(|calls| calls + 1));
}

#[tokio::test]
async fn retries_add_at_most_a_fifth_in_a_chain() {
    let db = memory().await;
    let last = [Node::full().await, Node::full().await];
    let middle = join_all([(); 2].map(|()| Node::start(db.clone(), true, &last))).await;
    let first = Node::start(db, true, &middle).await;
    let call =
        async |steps| first.http.post(format!("{}/run/{steps}/a", first.url)).send().await.unwrap();
    for _ in 0..100 {
        assert!(call("forward").await.headers().contains_key("x-overloaded"));
    }
    let calls = |nodes: &[Node]| nodes.iter().map(Node::calls).sum::<u32>();
    assert_eq!(calls(&middle), 100);
    assert!((101..=120).contains(&calls(&last)), "{}", calls(&last));
    assert_shed(&call("relay").await, "callee");
    let written = call("write.relay").await;
    assert!(written.status() == 500 && written.headers()["x-overloaded"] == "midway");
}

#[tokio::test]
async fn a_request_that_has_called_another_service_runs_to_completion() {
    let next = [Node::start(memory().await, true, &[]).await];
    let node = Node::full().await;
    let caller = Node::start(node.app.db.clone(), true, &next).await;
    let response = caller.http.post(format!("{}/run/relay.write/a", caller.url)).send().await;
    // It fails after `DB_WAIT_MS`, and invites no repeat.
    assert_eq!(response.unwrap().status(), 500);
}

#[tokio::test]
async fn one_method_cannot_take_the_last_connection() {
    needs!(MariaDb);
    let url = &doudou_test_support::mysql_server::mariadb().url;
    let node = Node::start(Db::test_on(url, dao::TABLES).await, true, &[]).await;
    for _ in 1..node.app.db.options().pool_size {
        node.late("block").await.unwrap().error_for_status().unwrap();
    }
    assert_shed(&node.late("block").await.unwrap(), "started");
    client(&node.url).count().await.unwrap();
    node.late("tenant.read").await.unwrap().error_for_status().unwrap();
    // A request that keeps a connection would wait for itself.
    node.app.blocked.lock().unwrap().pop();
    let nested = client(&node.url).run(format!("block{}", ".read".repeat(5)), "a".to_owned());
    nested.await.unwrap();
    node.app.blocked.lock().unwrap().clear();
}

#[tokio::test]
async fn a_shed_request_leaves_its_idempotency_key_unused() {
    let db = memory().await;
    let desk = crate::Desk::new(&db);
    let server = Server::new(desk.server.clone()).config(config()).load_shedding(true);
    let bound = server.bind().await.unwrap();
    let client = crate::DeskClient::new(&format!("http://{}", bound.local_addr())).unwrap();
    tokio::spawn(bound.serve(std::future::pending()));
    let call = || client.order(crate::order("a")).idempotency_key("k");
    let held = db.connection().await.unwrap();
    assert_eq!(call().await.unwrap_err().headers().unwrap()["x-overloaded"], "started");
    drop(held);
    call().await.unwrap();
    assert_eq!(desk.rows().await, ["a"]);
}

#[tokio::test]
async fn a_pile_of_started_requests_throttles_their_method() {
    let node = Node::start(memory().await, true, &[]).await;
    let mut sent = Vec::new();
    let mut refusals = 0;
    while refusals == 0 {
        assert!(node.calls() < 900, "no request was refused");
        sent.extend([(); 3].map(|()| tokio::spawn(node.expired("mail.hold").send())));
        tokio::time::sleep(Duration::from_millis(20)).await;
        let ended = join_all(sent.extract_if(.., |call| call.is_finished())).await;
        refusals += ended
            .iter()
            .map(|call| call.as_ref().unwrap().as_ref().unwrap())
            .filter(|response| response.status() == 503)
            .inspect(|response| assert_shed(response, "node"))
            .count();
    }
    join_all(sent).await;
    assert_eq!(node.app.db.count(entry::all()).await.unwrap(), u64::from(node.calls()));
}

#[tokio::test]
async fn stalled_logins_are_named_and_a_working_pool_stays_ready() {
    needs!(MariaDb);
    let database = doudou_test_support::mysql_server::mariadb().database("logins").await;
    let counter = doudou_test_support::counter::Counter::new(&database.url).await;
    let mut options = Options::new(&counter.url).unwrap();
    options.pool_size = 2;
    let db = Db::connect_with(options).await.unwrap();
    let _held = db.connection().await.unwrap();
    let mut stalled = counter.entrance.lock().await;
    let mut waiting = Box::pin(db.connection());
    assert!(futures_util::FutureExt::now_or_never(&mut waiting).is_none());
    db.ready()().await.unwrap();
    assert!(futures_util::FutureExt::now_or_never(&mut waiting).is_none());
    let node = Node::start(db.clone(), true, &[]).await;
    assert_shed(&node.late("read").await.unwrap(), "started");
    assert!(node.page("prometheus").await.contains(r#"resource="login""#));
    *stalled = true;
    drop((stalled, waiting));
    until("the outage", async || {
        let response = async {
            tokio::time::sleep(Duration::from_millis(400)).await;
            node.late("read").await.unwrap()
        };
        tokio::select! {
            _ = db.connection() => false,
            response = response => {
                !response.headers().contains_key("x-overloaded")
                    && response.text().await.unwrap().contains("database_unavailable")
            }
        }
    })
    .await;
}
