//! A service with each kind of stream.

use std::time::Duration;

use doudou_rt::db::Db;
use doudou_rt::topics::Topic;
use doudou_rt::{Authenticate, Caller, Credentials, Error, EventStream, Result};
use futures_util::{StreamExt as _, stream};

pub const NOTES: Topic<String> = Topic::new("feed.notes");

#[doudou_rt::service]
#[security(none)]
pub trait Feed {
    /// Sends the notes with the keys 1 and 2.
    #[get("/Notes")]
    async fn notes(&self, #[header] last_event_id: Option<String>) -> Result<EventStream<String>>;

    /// Sends the same for a moment.
    #[get("/Guarded")]
    #[security(bearer)]
    async fn guarded(&self, #[header] last_event_id: Option<String>)
    -> Result<EventStream<String>>;

    /// Sends an empty text with the id `first`, and waits.
    #[get("/Quiet")]
    async fn quiet(&self) -> Result<EventStream<String>>;

    /// Sends an empty text without an id, and fails.
    #[get("/Failing")]
    async fn failing(&self) -> Result<EventStream<String>>;
}

pub struct App(pub Db);

impl Feed for App {
    async fn notes(&self, last_event_id: Option<String>) -> Result<EventStream<String>> {
        NOTES.stream_keys(&self.0, [1, 2], last_event_id).await
    }

    async fn guarded(&self, last_event_id: Option<String>) -> Result<EventStream<String>> {
        Ok(self.notes(last_event_id).await?.with_max_age(Duration::from_millis(300)))
    }

    async fn quiet(&self) -> Result<EventStream<String>> {
        let events = stream::iter([Ok(String::new())]).chain(stream::pending());
        Ok(EventStream::new(events).with_ids(|_| "first"))
    }

    async fn failing(&self) -> Result<EventStream<String>> {
        Ok(EventStream::new(stream::iter([Ok(String::new()), Err(Error::forbidden("no more"))])))
    }
}

pub struct Anyone;

impl Authenticate for Anyone {
    type Principal = ();

    async fn authenticate(&self, _: Credentials<'_>, _: &Caller<'_>) -> Result<()> {
        Ok(())
    }
}
