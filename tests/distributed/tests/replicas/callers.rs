//! Read-your-writes across the processes of a service.

use std::cell::Cell;
use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use doudou_distributed_tests::dao::entry;
use doudou_distributed_tests::ledger::api::{LedgerClient, LedgerServer};
use doudou_distributed_tests::ledger::{App, Way, audit};
use doudou_rt::client::reqwest::{self, Method};
use doudou_rt::db::Db;
use doudou_rt::jobs::{Running, Worker};
use futures_util::future::join_all;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::connect;
use super::servers::{Replicated, Server};
use crate::proxy::serve;
use crate::until;

/// Has the primary, the replicas and the role, one on each line. The role is `worker`, `plain`, or
/// the URL of the instance to call.
const ORDERS: &str = "DOUDOU_LEDGER_PROCESS";
const HEADER: &str = "x-doudou-bookmark";
const WAYS: [Way; 4] = [Way::Patch, Way::RawSql, Way::Transaction, Way::Task];

#[tokio::test]
async fn is_an_instance_if_a_test_asks_for_one() {
    let Ok(orders) = std::env::var(ORDERS) else { return };
    let [url, replicas, role] = orders.lines().collect::<Vec<_>>()[..] else { panic!("{orders}") };
    let db = connect(url, replicas, "5m").await.unwrap();
    let mut worker = Running::prepare(Worker::default().with(audit()), &db).await.unwrap();
    if role == "worker" {
        worker.begin();
    }
    let app = App { db, upstream: LedgerClient::new(role).ok() };
    println!("\nat {}", serve(LedgerServer::new(app)).await);
    let _ = tokio::task::spawn_blocking(|| std::io::stdin().lines().count()).await;
}

/// This test program, started again. It ends when its input is closed.
struct Instance {
    url: String,
    process: Child,
}

impl Instance {
    fn start(url: &str, replicas: &str, role: &str) -> Self {
        let mut command = Command::new(std::env::current_exe().unwrap());
        command.args(["is_an_instance_if_a_test_asks_for_one", "--nocapture"]);
        command.env(ORDERS, [url, replicas, role].join("\n"));
        let mut process = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let mut lines = BufReader::new(process.stdout.as_mut().unwrap()).lines();
        let url =
            lines.find_map(|line| Some(format!("http://{}", line.ok()?.strip_prefix("at ")?)));
        Self { url: url.unwrap(), process }
    }
}

impl Drop for Instance {
    fn drop(&mut self) {
        let _ = (self.process.kill(), self.process.wait());
    }
}

/// A foreign client, which returns the latest bookmark in a cookie or in the header.
#[derive(Default)]
struct Caller {
    http: reqwest::Client,
    has_cookies: bool,
    bookmark: Option<String>,
}

impl Caller {
    async fn call(&mut self, method: Method, instance: &Instance, path: &str) -> i64 {
        let [sent, received] =
            if self.has_cookies { ["cookie", "set-cookie"] } else { [HEADER; 2] };
        let is_read = method == Method::GET;
        let mut request = self.http.request(method, format!("{}{path}", instance.url));
        if let Some(bookmark) = &self.bookmark {
            request = request.header(sent, format!("a=b; {bookmark}"));
        }
        let response = request.header("idempotency-key", "once").send().await.unwrap();
        let new = response.headers().get(received).map(|value| value.to_str().unwrap().to_owned());
        let body = response.text().await.unwrap();
        assert_eq!(new.is_none(), is_read, "{path}: {body}");
        if let Some(new) = new {
            self.bookmark = new.split(';').next().map(str::to_owned);
        }
        body.parse().expect(&body)
    }

    async fn set(&mut self, instance: &Instance, id: i32, balance: i64, way: Way) {
        let path = format!("/balances/{id}/{balance}/{way:?}");
        assert_eq!(self.call(Method::PUT, instance, &path).await, balance, "{path}");
    }

    async fn balance(&mut self, instance: &Instance, id: i32) -> i64 {
        self.call(Method::GET, instance, &format!("/balances/{id}")).await
    }

    async fn port(&mut self, instance: &Instance) -> i64 {
        self.call(Method::GET, instance, "/port").await
    }
}

pub(super) async fn run_all(servers: &Replicated) {
    let start = |role| Instance::start(&servers.primary.url, &servers.list(), role);
    let instances = ["plain", "worker"].map(start);
    for instance in &instances {
        for replica in &servers.replicas {
            until("a replica", async || Caller::default().port(instance).await == replica.port)
                .await;
        }
    }
    replicas_share_the_reads_of_other_callers(servers, &instances).await;
    servers.pause().await;
    a_write_reaches_the_request_and_the_next_one(&instances).await;
    a_write_reaches_its_job(&servers.primary.admin, &instances).await;
    a_replayed_response_has_a_bookmark(&instances).await;
    a_bookmark_passes_through_clients_and_services(&instances).await;
    a_forged_bookmark_moves_only_its_own_reads(servers, &instances[0]).await;
    no_read_is_stale_under_random_delays(servers, &instances).await;
}

fn number(variable: &str, default: u64) -> u64 {
    std::env::var(variable).map_or(default, |text| text.parse().unwrap())
}

async fn replicas_share_the_reads_of_other_callers(
    servers: &Replicated,
    instances: &[Instance; 2],
) {
    let mut writer = Caller::default();
    let mut reader = Caller::default();
    let mut ports = Vec::new();
    for round in 0..number("DOUDOU_PAIRS", 200) as usize / 5 {
        let write = writer.set(&instances[0], 0, round as i64, Way::Patch);
        ports.push(tokio::join!(write, reader.port(&instances[1])).1);
        ports.push(reader.port(&instances[0]).await);
    }
    let served = |server: &Server| ports.iter().filter(|port| **port == server.port).count();
    let [first, second] = servers.replicas.each_ref().map(served);
    eprintln!("the replicas served {first} and {second} of {} other reads", ports.len());
    assert!((first + second) * 10 >= ports.len() * 9 && first.min(second) * 5 >= ports.len());
}

async fn a_write_reaches_the_request_and_the_next_one([one, other]: &[Instance; 2]) {
    let mut balances = 1..;
    for has_cookies in [false, true] {
        for (way, balance) in WAYS.into_iter().zip(&mut balances) {
            let mut caller = Caller { has_cookies, ..Caller::default() };
            caller.set(one, 1, balance, way).await;
            assert_eq!(caller.balance(other, 1).await, balance, "{way:?}");
        }
    }
    for (language, expected) in [("x-doudou-0-a1", "8"), ("en", "0")] {
        let request = reqwest::Client::default().get(format!("{}/balances/1", one.url));
        let response = request.header("content-language", language).send().await.unwrap();
        assert_eq!(response.text().await.unwrap(), expected);
    }
    assert_eq!(Caller::default().balance(one, 1).await, 0, "the replicas are paused");
}

async fn a_write_reaches_its_job(primary: &Db, [plain, _]: &[Instance; 2]) {
    Caller::default().set(plain, 2, 5, Way::Audited).await;
    until("the job", async || primary.exists(entry::all()).await.unwrap()).await;
    assert_eq!(primary.one(entry::all()).await.unwrap().amount, 5);
}

async fn a_replayed_response_has_a_bookmark([one, other]: &[Instance; 2]) {
    for mut caller in [Caller::default(), Caller::default()] {
        assert_eq!(caller.call(Method::POST, one, "/balances/3/5").await, 5);
        assert_eq!(caller.balance(other, 3).await, 5);
    }
}

async fn a_bookmark_passes_through_clients_and_services(instances: &[Instance; 2]) {
    let [one, other] =
        instances.each_ref().map(|instance| Instance::start("sqlite::memory:", "", &instance.url));
    // The first call teaches a service that replicas are involved.
    for balance in 1..3 {
        let mut caller = Caller { has_cookies: true, ..Caller::default() };
        caller.set(&one, 4, balance, Way::Patch).await;
        assert_eq!(caller.balance(&other, 4).await, balance);
    }
    assert_eq!(Caller::default().balance(&one, 4).await, 0, "callers share no bookmark");

    let [one, other] =
        instances.each_ref().map(|instance| LedgerClient::new(&instance.url).unwrap());
    one.set(4, 9, Way::Patch).await.unwrap();
    assert_eq!(other.balance(4).await.unwrap(), 9);
}

/// Also resumes the replication.
async fn a_forged_bookmark_moves_only_its_own_reads(servers: &Replicated, instance: &Instance) {
    let mut forger = Caller::default();
    for text in ["'; DROP TABLE account", "-1", &"9".repeat(4000)] {
        forger.bookmark = Some(text.to_owned());
        assert_eq!(forger.port(instance).await, servers.primary.port);
        assert_ne!(Caller::default().port(instance).await, servers.primary.port);
    }
    servers.resume().await;
    until("a replica", async || forger.port(instance).await != servers.primary.port).await;
}

async fn no_read_is_stale_under_random_delays(servers: &Replicated, instances: &[Instance; 2]) {
    const CALLERS: i32 = 4;
    let pairs = number("DOUDOU_PAIRS", 200);
    let seed = number("DOUDOU_SEED", 1);
    let [done, on_replicas, stale_for_others] = [0; 3].map(Cell::new);
    let delay = async |(number, replica): (u64, &Server)| {
        let mut random = StdRng::seed_from_u64(seed * 100 + number);
        while done.get() < pairs {
            replica.pause().await;
            tokio::time::sleep(Duration::from_millis(random.random_range(0..400))).await;
            replica.resume().await;
            tokio::time::sleep(Duration::from_millis(random.random_range(0..800))).await;
        }
    };
    let write_and_read = async |id: i32| {
        let mut random = StdRng::seed_from_u64(seed * 100 + id as u64);
        let mut caller = Caller { has_cookies: id % 2 == 0, ..Caller::default() };
        let mut stranger = Caller::default();
        while done.get() < pairs {
            let balance = done.replace(done.get() + 1) as i64 + 1;
            let writer = random.random_range(0..2);
            let reader = &instances[1 - writer];
            caller.set(&instances[writer], id, balance, WAYS[random.random_range(0..4)]).await;
            assert_eq!(caller.balance(reader, id).await, balance, "seed {seed}");
            let is_on_replica = caller.port(reader).await != servers.primary.port;
            on_replicas.update(|count| count + u64::from(is_on_replica));
            let is_stale = stranger.balance(reader, id).await != balance;
            stale_for_others.update(|count| count + u64::from(is_stale));
        }
    };
    let delays = join_all((0..).zip(&servers.replicas).map(delay));
    tokio::join!(delays, join_all((10..10 + CALLERS).map(write_and_read)));
    eprintln!(
        "{pairs} pairs saw no stale value; a replica served the next read after {} of them, and \
         {} reads without a bookmark were stale",
        on_replicas.get(),
        stale_for_others.get()
    );
}
