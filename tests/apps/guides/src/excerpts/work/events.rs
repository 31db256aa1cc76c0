//! Excerpts from the page on topics and event streams.

use std::time::Duration;

use doudou_rt::{EventStream, Result, db::Db, topics::Topic};

use crate::{dao::book, sales::Sale};

const SALES: Topic<Sale> = Topic::new("excerpts.sales");
const TYPING: Topic<u64> = Topic::new("chat.typing").keep(Duration::from_mins(10));

async fn several_keys(db: Db, last_event_id: Option<String>) -> Result<EventStream<Sale>> {
    SALES.stream_keys(&db, [7, 8, 9], last_event_id).await
}

async fn list(db: Db) -> Result<()> {
    let position = SALES.position(&db).await?;
    let books = db.list(book::all()).await?;
    Ok(())
}

#[expect(clippy::unnecessary_wraps, reason = "the excerpt is the body of a service's method")]
fn from_a_task() -> Result<EventStream<u32>> {
    let (sender, mut receiver) = tokio::sync::mpsc::channel::<Result<u32>>(16);
    tokio::spawn(async move { sender.send(Ok(100)).await });
    Ok(EventStream::new(futures_util::stream::poll_fn(move |cx| receiver.poll_recv(cx))))
}
