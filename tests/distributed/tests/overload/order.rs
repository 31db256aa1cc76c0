//! The queues don't let an older write undo a newer one.

use std::time::{Duration, Instant};

use doudou_distributed_tests::dao::{self, entry};
use doudou_rt::db::{self, Db};
use doudou_test_support::program::WAIT_TIMEOUT;
use futures_util::future::join_all;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::sleep;

use super::{Node, memory};
use crate::until;

on_each!(no_other_method_overtakes_an_abandoned_write);

impl Node {
    /// Sends a request without a deadline, and waits until its handler has begun.
    async fn begin(&self, method: &str, steps: &str, name: u32) -> TcpStream {
        let before = self.calls();
        let mut stream = TcpStream::connect(self.url.trim_start_matches("http://")).await.unwrap();
        let request = format!("{method} /run/{steps}/{name} HTTP/1.1\r\nhost: a\r\n\r\n");
        stream.write_all(request.as_bytes()).await.unwrap();
        until("the handler", async || self.calls() > before).await;
        // Meanwhile, the handler reaches its queue.
        self.page("health/live").await;
        stream
    }

    /// Abandons three POSTs, and then sends a PUT.
    async fn abandon_and_put(&self, steps: &str) -> TcpStream {
        for name in 0..3 {
            drop(self.begin("POST", steps, name).await);
        }
        self.page("health/live").await;
        self.begin("PUT", "mail.write", 3).await
    }

    /// Asserts that the rows `0..count` are written in that order, and deletes them.
    async fn assert_ordered(&self, count: u64) {
        let db = &self.app.db;
        until("all writes", async || db.count(entry::all()).await.unwrap() == count).await;
        let names = db.list(entry::all().sort(entry::ID.asc()).select(entry::NAME)).await.unwrap();
        assert_eq!(names, (0..count).map(|name| name.to_string()).collect::<Vec<_>>());
        db.execute("DELETE FROM entry", ()).await.unwrap();
    }
}

/// Whether the node sheds load, and the steps of a write that it can't shed.
const KEPT: [(bool, &str); 3] = [(false, "write"), (false, "nested"), (true, "mail.write")];

async fn no_other_method_overtakes_an_abandoned_write(db: Db) {
    for (sheds, steps) in KEPT {
        let node = Node::start(db.clone(), sheds, &[]).await;
        let size = if db.backend() == db::Backend::Sqlite { 1 } else { db.options().pool_size };
        let mut held = join_all((0..size).map(|_| db.connection())).await;
        let _put = node.abandon_and_put(steps).await;
        held.pop();
        node.assert_ordered(4).await;
    }
}

#[tokio::test]
async fn the_queue_of_writers_keeps_that_order_too() {
    let folder = tempfile::tempdir().unwrap();
    let url = format!("sqlite://{}/a.db?mode=rwc", folder.path().display());
    let db = Db::connect(&url).await.unwrap();
    db.sync(dao::TABLES).await.unwrap();
    for (sheds, steps) in KEPT {
        let node = Node::start(db.clone(), sheds, &[]).await;
        let held = db.transaction(async |_| Ok::<_, db::Error>(node.abandon_and_put(steps).await));
        let _put = held.await.unwrap();
        node.assert_ordered(4).await;
    }
}

#[tokio::test]
async fn an_abandoned_request_keeps_its_place_between_its_statements_for_a_while() {
    for (sheds, method) in [(false, "POST"), (false, "PUT"), (true, "POST"), (true, "PUT")] {
        let node = Node::start(memory().await, sheds, &[]).await;
        for steps in ["mail.read.mail.read.write", "mail.write.hang"] {
            let held = node.app.db.connection().await.unwrap();
            drop(node.begin("POST", steps, 0).await);
            let _newer = node.begin(method, "mail.write", 1).await;
            // The place is kept for a second, so the clock stands still until the first write. A
            // blocking task keeps it from advancing by itself.
            let (release, released) = std::sync::mpsc::channel::<()>();
            tokio::task::spawn_blocking(move || released.recv_timeout(WAIT_TIMEOUT));
            tokio::time::pause();
            drop(held);
            let start = Instant::now();
            while !node.app.db.exists(entry::all()).await.unwrap() {
                assert!(start.elapsed() < WAIT_TIMEOUT, "nothing is written");
            }
            tokio::time::resume();
            drop(release);
            node.assert_ordered(2).await;
        }
    }
}

#[tokio::test]
async fn without_shedding_a_surge_of_posts_keeps_its_order() {
    let node = Node::start(memory().await, false, &[]).await;
    let held = node.app.db.connection().await.unwrap();
    let mut callers = Vec::new();
    for name in 0..40 {
        callers.push(node.begin("POST", "write", name).await);
        sleep(Duration::from_millis(40)).await;
    }
    drop(held);
    node.assert_ordered(40).await;
}

#[tokio::test]
async fn an_abandoned_write_without_an_effect_is_shed() {
    let node = Node::start(memory().await, true, &[]).await;
    // Unread bytes precede the disconnect of a TLS client too.
    for last_words in ["", "\r\n"] {
        // It has had a connection, so only the disconnect can shed it.
        let mut stream = node.begin("POST", "block.write", 0).await;
        stream.write_all(last_words.as_bytes()).await.unwrap();
        node.page("health/live").await;
        stream.shutdown().await.unwrap();
        let mut start = [0; 12];
        stream.read_exact(&mut start).await.unwrap();
        assert_eq!(&start, b"HTTP/1.1 503");
        node.app.blocked.lock().unwrap().clear();
    }
    node.assert_ordered(0).await;
}
