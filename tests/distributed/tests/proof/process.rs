//! The processes of a service: this test program, started again.

use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use doudou_distributed_tests::Tokens;
use doudou_distributed_tests::bank::App;
use doudou_distributed_tests::bank::api::{BankClient, BankServer};
use doudou_rt::client::outbox;
use doudou_rt::db::Db;
use doudou_rt::idempotency::{CallerId, CallerTenant};
use doudou_rt::jobs::{Kind, Running};
use doudou_rt::registry::StaticList;
use doudou_rt::{Authenticate, Caller, Credentials, Result};

use crate::proxy::{Proxy, serve};

/// Has the service's name, its database and the nodes of the other service, one on each line.
const ORDERS: &str = "DOUDOU_BANK_PROCESS";

/// Short, so that the calls of a dead or paused process are soon taken over.
pub(super) const LEASE: Duration = Duration::from_secs(2);

/// Like [`Tokens`], for a bank whose accounts may be tenants.
struct Customers;

#[derive(Clone)]
struct Customer(String);

impl Authenticate for Customers {
    type Principal = Customer;

    async fn authenticate(
        &self,
        credentials: Credentials<'_>,
        caller: &Caller<'_>,
    ) -> Result<Customer> {
        Tokens.authenticate(credentials, caller).await.map(Customer)
    }
}

impl CallerId for Customer {
    fn caller_id(&self) -> String {
        self.0.clone()
    }

    fn caller_tenant(&self) -> CallerTenant {
        CallerTenant::Implied
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn is_a_replica_if_a_proof_asks_for_one() {
    let Ok(orders) = std::env::var(ORDERS) else { return };
    let [name, url, nodes] = orders.lines().collect::<Vec<_>>()[..] else { panic!("{orders}") };
    std::thread::spawn(|| {
        let _ = std::io::stdin().read_line(&mut String::new());
        std::process::exit(0);
    });
    if let Some(sheds) = name.strip_prefix("board, shedding: ") {
        return super::history::run_replica(sheds == "true", url, nodes).await;
    }
    let db = Db::connect(url).await.unwrap();
    if ["press", "archive"].contains(&name) {
        return super::topics::run_replica(name, db, nodes).await;
    }
    let other = BankClient::discover(nodes.parse::<StaticList>().unwrap()).unwrap();
    // Each process has another token.
    let other = other.with_bearer(&format!("{name}:{}", std::process::id()));
    let (other, delivery) = outbox(&format!("{name}.bank"), other);
    let poison = Kind::new("poison", async |_| std::process::exit(9)).attempts(1);
    let mut running = Running::prepare(delivery.with(poison).lease(LEASE), &db).await.unwrap();
    println!("\nat {}", serve(BankServer::new(App { db, other }, Customers)).await);
    running.begin();
    std::future::pending::<()>().await;
}

pub(super) fn signal(name: &str, process: u32) {
    let status = Command::new("sh").args(["-c", &format!("kill -{name} {process}")]).status();
    assert!(status.unwrap().success());
}

struct Process(Child);

impl Drop for Process {
    fn drop(&mut self) {
        let _ = (self.0.kill(), self.0.wait());
    }
}

pub(super) struct Replicas {
    orders: String,
    nodes: Vec<(Arc<Proxy>, Option<Process>)>,
}

impl Replicas {
    pub(super) async fn new(name: &str, url: &str) -> Self {
        let mut nodes = Vec::new();
        for _ in 0..3 {
            nodes.push((Proxy::new(|number| number % 8 == 3).await, None));
        }
        Self { orders: format!("{name}\n{url}\n"), nodes }
    }

    /// Returns the URLs of the nodes as a static list.
    pub(super) fn nodes(&self) -> String {
        self.nodes.iter().map(|node| &*node.0.url).collect::<Vec<_>>().join(",")
    }

    pub(super) fn dropped(&self) -> u32 {
        self.nodes.iter().map(|node| node.0.dropped()).sum()
    }

    pub(super) async fn start(&mut self, other_nodes: &str) {
        self.orders += other_nodes;
        self.replace(&[0, 1, 2]).await;
    }

    /// Kills these processes, and starts new ones.
    pub(super) async fn replace(&mut self, nodes: &[usize]) {
        for &node in nodes {
            self.nodes[node].0.lead_to(None);
            self.nodes[node].1 = None;
        }
        for &node in nodes {
            let mut command = Command::new(std::env::current_exe().unwrap());
            command
                .args(["is_a_replica_if_a_proof_asks_for_one", "--nocapture"])
                .env(ORDERS, &self.orders);
            let command =
                command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
            let mut process = Process(command.spawn().unwrap());
            let output = process.0.stdout.take().unwrap();
            let errors = process.0.stderr.take().unwrap();
            let errors = std::thread::spawn(|| std::io::read_to_string(errors).unwrap());
            let (found, address) = tokio::sync::oneshot::channel();
            std::thread::spawn(|| {
                let mut lines = BufReader::new(output).lines().map_while(Result::ok);
                let _ = found.send(lines.find_map(|line| line.strip_prefix("at ")?.parse().ok()));
                lines.count()
            });
            let address = address.await.unwrap();
            assert!(address.is_some(), "a replica didn't start: {}", errors.join().unwrap());
            self.nodes[node].0.lead_to(address);
            self.nodes[node].1 = Some(process);
        }
    }

    /// Replaces the processes that have ended by themselves.
    pub(super) async fn revive(&mut self) {
        for node in 0..self.nodes.len() {
            if self.nodes[node].1.as_mut().unwrap().0.try_wait().unwrap().is_some() {
                self.replace(&[node]).await;
            }
        }
    }

    /// Breaks the connections to a process.
    pub(super) fn cut(&self, node: usize) {
        self.nodes[node].0.cut.notify_waiters();
    }

    /// Makes the proxies answer some connections with a maintenance page.
    pub(super) fn lie(&self) {
        self.nodes.iter().for_each(|(proxy, _)| proxy.lies.store(4, Ordering::Relaxed));
    }

    pub(super) async fn pause(&self, node: usize, time: Duration) {
        let process = self.nodes[node].1.as_ref().unwrap().0.id();
        signal("STOP", process);
        tokio::time::sleep(time).await;
        signal("CONT", process);
    }
}
