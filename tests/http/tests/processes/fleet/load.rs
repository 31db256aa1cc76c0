//! A closed-loop load generator.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use doudou_http_tests::cases::minimal::api::PingerClient;
use doudou_rt::Config;
use doudou_rt::client::{Balance, Client};
use doudou_rt::registry::{Discover, Endpoints, Membership, Registry, StaticList};
use tokio::runtime::Runtime;
use tokio::task::JoinHandle;

use crate::fleet::process::{Fleet, MEM_PORT, Node, WAIT_TIMEOUT, new_ip};

/// Number of concurrent callers.
const CALLERS: usize = 16;

/// Callers that each send the next request as soon as the last one completes.
pub(crate) struct Load {
    runtime: Runtime,
    /// Keeps the client in the cluster while the load runs.
    membership: Option<Membership>,
    callers: Vec<JoinHandle<Vec<Call>>>,
    over: Arc<AtomicBool>,
    calls: Arc<AtomicUsize>,
}

/// A completed call.
pub(crate) struct Call {
    /// The name of the responding node, or the error.
    pub(crate) answer: Result<String, String>,
}

/// All calls of a load.
pub(crate) struct Calls(pub(crate) Vec<Call>);

impl Load {
    /// Starts callers that use a static list.
    pub(crate) fn on(fleet: &Fleet, balance: Balance) -> Self {
        let nodes = StaticList::new(fleet.base_urls()).unwrap();
        Self::begin(runtime(), None, nodes, balance)
    }

    /// Starts callers that use gossip, once all nodes are discovered.
    pub(crate) fn in_cluster(fleet: &Fleet, balance: Balance) -> Self {
        let runtime = runtime();
        let seed = |node: &Node| format!("{}:{MEM_PORT}", node.ip);
        let config = Config {
            host: new_ip(),
            mem_name: "callers".to_owned(),
            mem_port: MEM_PORT,
            mem_seed: fleet.nodes.iter().map(seed).collect(),
            ..Config::default()
        };
        let membership = runtime.block_on(Registry::join(&config)).unwrap();
        let registry = membership.registry().clone();
        let mut endpoints = registry.watch("Pinger");
        let all = endpoints.wait_for(
            |known| matches!(known, Endpoints::Known(known) if known.len() == fleet.nodes.len()),
        );
        runtime.block_on(async {
            assert!(
                tokio::time::timeout(WAIT_TIMEOUT, all).await.is_ok(),
                "the callers don't join"
            );
        });
        Self::begin(runtime, Some(membership), registry, balance)
    }

    fn begin(
        runtime: Runtime,
        membership: Option<Membership>,
        provider: impl Discover,
        balance: Balance,
    ) -> Self {
        let client = Client::builder("Pinger").discover(provider).balance(balance).build().unwrap();
        let client = PingerClient::from(client);
        let over = Arc::<AtomicBool>::default();
        let calls = Arc::<AtomicUsize>::default();
        let callers = (0..CALLERS)
            .map(|_| {
                let client = client.clone();
                let over = over.clone();
                let calls = calls.clone();
                runtime.spawn(async move {
                    let mut done = Vec::new();
                    while !over.load(Ordering::Relaxed) {
                        let answer = client.get_ping().await.map_err(|error| format!("{error:?}"));
                        done.push(Call { answer });
                        calls.fetch_add(1, Ordering::Relaxed);
                    }
                    done
                })
            })
            .collect();
        Self { runtime, membership, callers, over, calls }
    }

    /// Waits until `calls` calls have completed in total.
    pub(crate) fn wait_for_calls(&self, calls: usize) {
        while self.calls.load(Ordering::Relaxed) < calls {
            std::thread::sleep(Duration::from_millis(5));
        }
    }

    /// Waits for `calls` more calls.
    pub(crate) fn wait_for_more(&self, calls: usize) {
        self.wait_for_calls(self.calls.load(Ordering::Relaxed) + calls);
    }

    pub(crate) fn end(self) -> Calls {
        self.over.store(true, Ordering::Relaxed);
        let mut calls = Vec::new();
        for caller in self.callers {
            calls.extend(self.runtime.block_on(caller).unwrap());
        }
        if let Some(membership) = self.membership {
            self.runtime.block_on(membership.leave());
        }
        Calls(calls)
    }
}

impl Calls {
    /// Asserts that all calls succeeded.
    #[track_caller]
    pub(crate) fn assert_none_failed(&self) {
        let failed: Vec<&String> =
            self.0.iter().filter_map(|call| call.answer.as_ref().err()).collect();
        let count = failed.len();
        assert!(count == 0, "{count} of {} calls failed: {:?}", self.0.len(), failed.first());
    }

    /// Counts the responses per node.
    pub(crate) fn by_node(&self) -> HashMap<&str, usize> {
        let mut counts = HashMap::new();
        for name in self.0.iter().filter_map(|call| call.answer.as_deref().ok()) {
            *counts.entry(name).or_default() += 1;
        }
        counts
    }
}

fn runtime() -> Runtime {
    tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap()
}
