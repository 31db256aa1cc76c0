//! The guide's relay from a topic to NATS JetStream. It needs `nats-server`.

use std::process::{Child, Command, Stdio};
use std::time::Duration;

use doudou_rt::Result;
use doudou_rt::db::{Db, Options, SyncMode};
use doudou_rt::jobs::{Attempt, TestWorker, Worker};
use doudou_rt::topics::{Topic, subscribe};
use doudou_test_support::mysql_server;
use doudou_test_support::postgres_server;

const SALES: Topic<Sale> = Topic::new("bookshop.sales");

#[derive(serde::Serialize, serde::Deserialize)]
pub struct Sale {
    title: String,
}

#[doudou_rt::jobs]
pub trait Relay {
    async fn forward(&self, attempt: Attempt, sale: Sale) -> Result<()>;
}

pub struct Nats(async_nats::jetstream::Context);

impl Relay for Nats {
    async fn forward(&self, attempt: Attempt, sale: Sale) -> Result<()> {
        let mut headers = async_nats::HeaderMap::new();
        // JetStream drops a repeat of this id within its `duplicate_window`.
        headers.insert("Nats-Msg-Id", attempt.id());
        let payload = serde_json::to_vec(&sale)?.into();
        // The second `await` waits until the stream has stored it.
        self.0.publish_with_headers("sales", headers, payload).await?.await?;
        Ok(())
    }
}

/// Fails after each first attempt, as a process does that dies before it records its work.
struct Forgetful(Nats);

impl Relay for Forgetful {
    async fn forward(&self, attempt: Attempt, sale: Sale) -> Result<()> {
        let is_first = attempt.number() == 1;
        self.0.forward(attempt, sale).await?;
        if is_first { Err(doudou_rt::Error::unavailable("died")) } else { Ok(()) }
    }
}

struct Process(Child);

impl Drop for Process {
    fn drop(&mut self) {
        let _ = (self.0.kill(), self.0.wait());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn each_event_reaches_the_stream_once_and_in_order() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let port = mysql_server::free_port().to_string();
    let mut command = Command::new("nats-server");
    command.args(["-js", "-a", "127.0.0.1", "-p", &port, "-sd"]).arg(folder.path());
    let _process = Process(command.stderr(Stdio::null()).spawn()?);
    let options = async_nats::ConnectOptions::new().retry_on_initial_connect();
    let nats = async_nats::jetstream::new(options.connect(format!("127.0.0.1:{port}")).await?);
    let stream = nats.create_stream("sales").await?;

    let database = postgres_server::servers()[0].database("relay").await;
    let mut options = Options::new(&database.url)?;
    options.sync = SyncMode::Apply;
    let db = Db::connect_with(options).await?;
    let events = db.clone();
    let open = move |after| {
        let db = events.clone();
        async move { SALES.stream_all(&db, after).await }
    };
    let sales = subscribe("bookshop.nats", open, RelayJobs::forward);
    let worker = Worker::from(sales).and(RelayWorker::new(Forgetful(Nats(nats))));
    let worker = TestWorker::new(worker, &db).await;
    let titles = ["Emma", "Dune", "Ulysses"];
    for title in titles {
        SALES.publish(&db, 7, &Sale { title: title.to_owned() }).await?;
    }
    assert_eq!(worker.advance(Duration::from_mins(1)).await.len(), 2 * titles.len());

    assert_eq!(stream.get_info().await?.state.messages, 3);
    for (sequence, title) in (1..).zip(titles) {
        let message = stream.get_raw_message(sequence).await?;
        assert_eq!(serde_json::from_slice::<Sale>(&message.payload)?.title, title);
    }
    Ok(())
}
