//! A browser's `EventSource`.

use std::path::Path;
use std::process::Command;

use doudou_distributed_tests::dao::TABLES;
use doudou_distributed_tests::press::App;
use doudou_distributed_tests::press::api::PressServer;
use doudou_rt::db::Db;
use doudou_rt::{Config, Server};
use doudou_test_support::{needs, postgres_server};
use tokio::sync::oneshot;

use super::publish;
use crate::proxy::Proxy;
use crate::until;

/// Starts a replica behind a proxy. Returns the function that shuts it down gracefully.
async fn start(url: &str, proxy: &Proxy) -> impl AsyncFnOnce() + use<> {
    let config = Config { host: "127.0.0.1".to_owned(), port: 0, ..Config::default() };
    let app = App(Db::connect(url).await.unwrap());
    let bound = Server::new(PressServer::new(app)).config(config).bind().await.unwrap();
    proxy.lead_to(Some(bound.local_addr()));
    let (stop, stopped) = oneshot::channel::<()>();
    let task = tokio::spawn(bound.serve(async { drop(stopped.await) }));
    async move || {
        drop(stop);
        task.await.unwrap().unwrap();
    }
}

/// Opens the page in Chromium, and returns its notes once it shows the last one.
fn watch(url: &str) -> String {
    let tool = Path::new(env!("CARGO_MANIFEST_DIR")).join("../tools/browser/open");
    let steps = ["--timeout", "300", "--wait", "end;", "--read", "output"];
    let output = Command::new(tool).args(steps).arg(format!("{url}/page")).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice::<serde_json::Value>(&output.stdout).unwrap()["read"].to_string()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_tabs_on_two_replicas_follow_through_a_rolling_restart() {
    needs!(Postgres);
    let database = postgres_server::servers()[0].database("tabs").await;
    let db = Db::connect(&database.url).await.unwrap();
    db.release(TABLES, "press", "1").await.unwrap();
    let mut replicas = Vec::new();
    let mut tabs = Vec::new();
    for _ in 0..2 {
        let proxy = Proxy::new(|_| false).await;
        let stop = start(&database.url, &proxy).await;
        let url = proxy.url.clone();
        let tab = tokio::task::spawn_blocking(move || watch(&url));
        until("the page and its stream", async || proxy.responses() >= 2 || tab.is_finished())
            .await;
        tabs.push(tab);
        replicas.push((proxy, stop));
    }
    let mut restarted = Vec::new();
    for (proxy, stop) in replicas {
        stop().await;
        publish(&db, 1, &["while down"]).await;
        restarted.push(start(&database.url, &proxy).await);
        publish(&db, 1, &["after the start"]).await;
    }
    publish(&db, 1, &["end"]).await;
    for tab in tabs {
        let expected = format!(r#"["{}end;"]"#, "while down;after the start;".repeat(2));
        assert_eq!(tab.await.unwrap(), expected);
    }
}

#[tokio::test]
async fn an_event_source_gets_each_position_as_an_event_with_data() {
    let db = Db::test_on("sqlite::memory:", TABLES).await;
    let address = crate::proxy::serve(PressServer::new(App(db))).await;
    let request =
        doudou_rt::client::reqwest::Client::new().get(format!("http://{address}/notes/1"));
    let request = request.header("accept", "text/event-stream").header("cache-control", "no-cache");
    let first = request.send().await.unwrap().chunk().await.unwrap().unwrap();
    assert!(first.starts_with(b"event: position\ndata:\nid: 0-0\n\n"), "{first:?}");
}
