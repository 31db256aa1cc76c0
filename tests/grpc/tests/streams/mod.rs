//! The scenarios of server-sent events, over each protocol that streams.

mod reader;
pub mod svc;

use std::net::{TcpListener, TcpStream};
use std::process::Command;
use std::time::{Duration, Instant};

use doudou_rt::db::Db;
use doudou_rt::server::Handle;
use doudou_rt::{Config, Server};
use doudou_test_support::program::{self, Program, WAIT_TIMEOUT};
use futures_util::future::join_all;
use tonic::Code;

use reader::Protocol::{self, Connect, ConnectJson, Grpc, GrpcWeb, Sse};
use reader::{Reader, Step};
use svc::NOTES;

doudou_rt::include_service!(mod api, "feed");
doudou_rt::include_tables!(mod dao, "domain");

const ALL: [Protocol; 5] = [Sse, Grpc, GrpcWeb, Connect, ConnectJson];
const HEARTBEAT: (&str, &str) = ("x-stream-heartbeat", "1");

/// A server that ends with its test.
struct Site {
    db: Db,
    address: String,
    handle: Handle,
    protocol: Protocol,
}

impl Site {
    async fn start(protocol: Protocol) -> Self {
        let db = Db::test_on("sqlite::memory:", dao::TABLES).await;
        let db: Db = (*db.all_tenants()).clone();
        // It pings about once a second.
        let idle_timeout = Duration::from_secs(2);
        let config =
            Config { host: "127.0.0.1".into(), port: 0, idle_timeout, ..Config::default() };
        let service = api::FeedServer::new(svc::App(db.clone()), svc::Anyone);
        let bound = Server::new(service).config(config).bind().await.unwrap();
        let site =
            Self { db, address: bound.local_addr().to_string(), handle: bound.handle(), protocol };
        tokio::spawn(bound.serve(std::future::pending()));
        site
    }

    async fn open(&self, name: &str, headers: &[(&str, &str)]) -> Reader {
        Reader::open(&self.address, self.protocol, name, headers).await
    }

    async fn resume(&self, id: &str) -> Reader {
        self.open("Notes", &[HEARTBEAT, ("last-event-id", id)]).await
    }

    /// Publishes a note, and returns its id.
    async fn publish(&self, key: u8, text: &str) -> String {
        NOTES.publish(&self.db, key, &text.to_owned()).await.unwrap();
        NOTES.position(&self.db).await.unwrap()
    }
}

/// Runs a scenario over all protocols at once.
async fn on_each(scenario: impl AsyncFn(Site)) {
    join_all(ALL.map(async |protocol| scenario(Site::start(protocol).await).await)).await;
}

fn event(text: &str, id: &str) -> Step {
    Step::Event(text.to_owned(), id.to_owned())
}

#[tokio::test]
async fn a_stream_begins_with_its_position_and_resumes_without_a_gap() {
    on_each(async |site| {
        let start = site.publish(1, "earlier").await;
        let mut cut = site.open("Notes", &[("x-stream-heartbeat", "3600")]).await;
        assert_eq!(cut.headers["x-stream-start"], start);
        assert_eq!(cut.step().await, Step::Heartbeat(start.clone()), "{:?}", site.protocol);
        drop(cut);
        let first = site.publish(2, "").await;
        site.publish(3, "of another key").await;
        let second = site.publish(1, "b").await;
        let mut resumed = site.resume(&start).await;
        assert_eq!(resumed.news().await, event("", &first));
        assert_eq!(resumed.news().await, event("b", &second));
        assert_eq!(site.resume(&first).await.news().await, event("b", &second));
    })
    .await;
}

#[tokio::test]
async fn a_quiet_topic_tells_its_position() {
    on_each(async |site| {
        let start = site.publish(1, "earlier").await;
        let later = site.publish(3, "of another key").await;
        let mut reader = site.resume(&start).await;
        let old = Step::Heartbeat(start);
        assert_eq!(reader.step().await, old);
        // Heartbeats repeat the old position until the topic has been read. After ten seconds, the
        // topic would tell its position anyway.
        let began = Instant::now();
        let mut step = reader.step().await;
        while step == old && began.elapsed() < Duration::from_secs(8) {
            step = reader.step().await;
        }
        assert_eq!(step, Step::Heartbeat(later), "{:?}", site.protocol);
    })
    .await;
}

#[tokio::test]
async fn a_quiet_stream_has_heartbeats() {
    on_each(async |site| {
        let mut reader = site.open("Quiet", &[HEARTBEAT]).await;
        assert_eq!(reader.step().await, event("", "first"));
        if site.protocol == Sse {
            return assert_eq!(reader.step().await, Step::Heartbeat(String::new()));
        }
        for _ in 0..2 {
            assert_eq!(reader.step().await, Step::Heartbeat("first".to_owned()));
        }
        for wrong in ["0", "true", "3601"] {
            let mut refused = site.open("Quiet", &[("x-stream-heartbeat", wrong)]).await;
            assert_eq!(refused.step().await, Step::End(Code::InvalidArgument));
        }
    })
    .await;
}

#[tokio::test]
async fn a_caller_that_asks_for_no_heartbeats_gets_only_events() {
    let calls = [Grpc, GrpcWeb, Connect, ConnectJson].map(async |protocol| {
        let site = Site::start(protocol).await;
        let start = site.publish(1, "earlier").await;
        site.publish(3, "of another key").await;
        let mut reader = site.open("Notes", &[("last-event-id", &start)]).await;
        assert_eq!(reader.headers["x-stream-start"], start);
        // Meanwhile, the topic tells its position to the stream.
        let mut other = site.resume(&start).await;
        for _ in 0..3 {
            assert!(matches!(other.step().await, Step::Heartbeat(_)));
        }
        let id = site.publish(1, "a").await;
        assert_eq!(reader.step().await, event("a", &id), "{protocol:?}");
    });
    join_all(calls).await;
}

#[tokio::test]
async fn an_error_follows_the_events_before_it() {
    on_each(async |site| {
        let mut reader = site.open("Failing", &[HEARTBEAT]).await;
        assert_eq!(reader.news().await, event("", ""));
        assert_eq!(reader.news().await, Step::End(Code::PermissionDenied), "{:?}", site.protocol);
    })
    .await;
}

#[tokio::test]
async fn a_shutdown_does_not_look_like_the_end() {
    on_each(async |site| {
        let mut reader = site.open("Notes", &[HEARTBEAT]).await;
        let id = site.publish(1, "a").await;
        assert_eq!(reader.news().await, event("a", &id));
        site.handle.shutdown();
        let expected = if site.protocol == Sse { Step::Cut } else { Step::End(Code::Unavailable) };
        assert_eq!(reader.news().await, expected, "{:?}", site.protocol);
    })
    .await;
}

#[tokio::test]
async fn a_protected_stream_is_interrupted_at_its_age_and_resumes() {
    on_each(async |site| {
        let mut reader = site.open("Guarded", &[HEARTBEAT]).await;
        let start = reader.headers["x-stream-start"].to_str().unwrap().to_owned();
        assert_eq!(reader.news().await, Step::End(Code::Unavailable), "{:?}", site.protocol);
        let id = site.publish(1, "a").await;
        assert_eq!(site.resume(&start).await.news().await, event("a", &id));
    })
    .await;
}

#[tokio::test]
async fn a_reader_far_behind_catches_up_until_its_events_have_expired() {
    on_each(async |site| {
        let start = site.publish(1, "earlier").await;
        let mut expected = Vec::new();
        for number in 0..40 {
            let text = format!("{number:9000}");
            expected.push(event(&text, &site.publish(number % 2 + 1, &text).await));
        }
        let mut reader = site.resume(&start).await;
        for step in expected {
            assert!(reader.news().await == step, "{:?}", site.protocol);
        }
        site.db.execute("DELETE FROM doudou_events WHERE place < 9", ()).await.unwrap();
        assert_eq!(site.resume(&start).await.news().await, Step::End(Code::FailedPrecondition));
    })
    .await;
}

/// Starts nginx before a server, with its defaults apart from read timeouts of five seconds.
fn nginx(site: &Site) -> (Program, String) {
    let ip = program::new_ip();
    let address = TcpListener::bind((&*ip, 0)).unwrap().local_addr().unwrap().to_string();
    let upstream = &site.address;
    let (listen, pass) = match site.protocol {
        Grpc => ("http2", format!("grpc_pass grpc://{upstream}; grpc_read_timeout 5s")),
        _ => ("", format!("proxy_pass http://{upstream}; proxy_read_timeout 5s")),
    };
    let paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
    let paths = paths.map(|name| format!("{name}_temp_path {name};")).concat();
    let settings = format!(
        "daemon off; master_process off; pid pid; events {{}} http {{ access_log off; {paths} \
         server {{ listen {address} {listen}; location / {{ {pass}; }} }} }}"
    );
    let home = program::home(env!("CARGO_TARGET_TMPDIR"), "nginx");
    std::fs::write(home.join("nginx.conf"), settings).unwrap();
    let path = std::env::var("PATH").unwrap() + ":/usr/sbin";
    let mut command = Command::new("nginx");
    command.args(["-p", ".", "-e", "stderr", "-c", "nginx.conf"]);
    let mut nginx = program::start(&mut command, home, [("PATH", &*path)]);
    let start = Instant::now();
    while TcpStream::connect(&address).is_err() {
        assert!(nginx.is_running() && start.elapsed() < WAIT_TIMEOUT, "nginx does not listen");
        std::thread::sleep(Duration::from_millis(10));
    }
    (nginx, address)
}

#[tokio::test]
async fn a_quiet_stream_outlasts_the_read_timeout_of_nginx() {
    let mut sites = Vec::new();
    for protocol in [Grpc, GrpcWeb, Connect, ConnectJson] {
        let mut site = Site::start(protocol).await;
        let (proxy, address) = nginx(&site);
        site.address = address;
        sites.push((site, proxy));
    }
    let calls = sites.iter().map(async |(site, _)| {
        let mut beating = site.open("Notes", &[HEARTBEAT]).await;
        let mut silent = site.open("Notes", &[]).await;
        if site.protocol == Grpc {
            // Pings keep it open.
            tokio::time::sleep(Duration::from_secs(8)).await;
        } else {
            assert_eq!(silent.step().await, Step::Cut, "{:?}", site.protocol);
            tokio::time::sleep(Duration::from_secs(2)).await;
        }
        let id = site.publish(1, "a").await;
        assert_eq!(beating.news().await, event("a", &id), "{:?}", site.protocol);
        if site.protocol != Grpc {
            let start = silent.headers["x-stream-start"].to_str().unwrap();
            silent = site.open("Notes", &[("last-event-id", start)]).await;
        }
        assert_eq!(silent.step().await, event("a", &id), "{:?}", site.protocol);
    });
    join_all(calls).await;
}
