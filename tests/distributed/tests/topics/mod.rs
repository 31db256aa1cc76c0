//! Topics and subscriptions within one process. `proof::topics` has several.

mod browser;
mod connections;
mod outages;
mod releases;
mod streams;
mod subscriptions;

use std::time::Duration;

use doudou_distributed_tests::press::api::{PressClient, PressServer};
use doudou_distributed_tests::press::{App, NOTES, Note};
use doudou_rt::db::Db;
use doudou_rt::{EventStream, StreamError, testing};
use futures_util::StreamExt as _;

fn client(db: &Db) -> PressClient {
    testing::client(PressServer::new(App(db.clone()))).into()
}

fn note(key: i64, name: &str) -> Note {
    Note { name: name.to_owned(), key }
}

async fn publish(db: &Db, key: i64, names: &[&str]) {
    for name in names {
        NOTES.publish(db, key, &note(key, name)).await.unwrap();
    }
}

/// Numbers all events, and returns the id of the last one.
async fn settled(db: &Db) -> String {
    NOTES.stream(db, 0, None).await.unwrap();
    NOTES.position(db).await.unwrap()
}

fn oldest() -> Option<String> {
    Some("since-0".to_owned())
}

/// Waits for the next item. The limit only keeps a broken run from hanging.
async fn next<T>(events: &mut EventStream<T>) -> Result<T, StreamError> {
    tokio::time::timeout(Duration::from_mins(5), events.next()).await.unwrap().unwrap()
}

/// Returns the names of the next notes.
async fn names(events: &mut EventStream<Note>, count: usize) -> Vec<String> {
    let mut names = Vec::new();
    while names.len() < count {
        names.push(next(events).await.unwrap().name);
    }
    names
}

/// Returns the status of the problem with which a stream ends next.
async fn ending<T: std::fmt::Debug>(events: &mut EventStream<T>) -> u16 {
    match next(events).await {
        Err(StreamError::Problem(problem)) => problem.status.as_u16(),
        other => panic!("{other:?}"),
    }
}

/// Leaves the events as the restore of a backup does that was made at an event.
pub(crate) async fn restore(db: &Db, id: &str) {
    let place: i64 = id.split_once('-').unwrap().0.parse().unwrap();
    db.execute("DELETE FROM doudou_events WHERE place > ?", (place,)).await.unwrap();
}
