//! A service that publishes notes, and an archive that subscribes to them.

use std::time::Duration;

use doudou_rt::db::Db;
use doudou_rt::jobs::Worker;
use doudou_rt::topics::{Topic, subscribe};
use doudou_rt::{Download, Error, EventStream, Result};
use serde::{Deserialize, Serialize};

use crate::dao::entry;

doudou_rt::include_service!(pub mod api, "press");

pub const NOTES: Topic<Note> = Topic::new("press.notes");
pub const SUBSCRIPTION: &str = "archive.notes";

/// Shows the names of the notes with the key 1.
const PAGE: &str = "<link rel=icon href=data:,><output></output><script>\
    new EventSource('/notes/1').onmessage = event => \
    document.querySelector('output').append(JSON.parse(event.data).name + ';')</script>";

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Note {
    pub name: String,
    pub key: i64,
}

#[doudou_rt::service]
pub trait Press {
    /// Stores and publishes a note in a transaction that lasts `millis`. With `regret`, it fails.
    #[post("/notes")]
    async fn publish(&self, #[query] millis: u64, #[query] regret: bool, body: Note) -> Result<()>;

    #[get("/notes/{key}")]
    async fn watch(
        &self,
        key: i64,
        #[header] last_event_id: Option<String>,
    ) -> Result<EventStream<Note>>;

    #[get("/notes")]
    async fn watch_all(&self, #[header] last_event_id: Option<String>)
    -> Result<EventStream<Note>>;

    /// Forgets to pass the id on.
    async fn get_forgetful(&self) -> Result<EventStream<Note>>;

    async fn get_page(&self) -> Result<Download>;
}

pub struct App(pub Db);

impl Press for App {
    async fn publish(&self, millis: u64, regret: bool, body: Note) -> Result<()> {
        let work = async |db: Db| {
            NOTES.publish(&db, body.key, &body).await?;
            db.insert(entry::New { name: body.name, amount: body.key }).await?;
            tokio::time::sleep(Duration::from_millis(millis)).await;
            if regret { Err(Error::new(402, "regretted")) } else { Ok(()) }
        };
        self.0.transaction(work).await
    }

    async fn watch(&self, key: i64, last_event_id: Option<String>) -> Result<EventStream<Note>> {
        NOTES.stream(&self.0, key, last_event_id).await
    }

    async fn watch_all(&self, last_event_id: Option<String>) -> Result<EventStream<Note>> {
        NOTES.stream_all(&self.0, last_event_id).await
    }

    async fn get_forgetful(&self) -> Result<EventStream<Note>> {
        NOTES.stream(&self.0, 1, None).await
    }

    async fn get_page(&self) -> Result<Download> {
        Ok(Download::new(PAGE).with_content_type("text/html"))
    }
}

#[doudou_rt::jobs]
pub trait Archive {
    /// On a busy machine, the proof's short lease may expire more often than the default allows.
    #[job(attempts = 1000)]
    async fn file(&self, db: Db, note: Note) -> Result<()>;
}

pub struct Shelf;

impl Archive for Shelf {
    async fn file(&self, db: Db, note: Note) -> Result<()> {
        db.insert(entry::New { name: note.name, amount: note.key }).await?;
        Ok(())
    }
}

/// Returns the worker that files the notes of a press.
pub fn archive(press: api::PressClient) -> Worker {
    let notes = subscribe(SUBSCRIPTION, move |after| press.watch_all(after), ArchiveJobs::file);
    Worker::from(notes).and(ArchiveWorker::new(Shelf))
}
