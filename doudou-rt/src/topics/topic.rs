//! A topic with the type of its events.

use std::collections::BTreeSet;
use std::fmt::{self, Display};
use std::marker::PhantomData;
use std::time::Duration;

use doudou_jobs::topics::{self as engine, Entry, ReadError};
use futures_util::stream;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::body::events::{Item, Start, TopicEntry};
use crate::context::bookmark;
use crate::db::{self, Db};
use crate::{Error, EventStream, ProblemType as _, Result, StreamError};

/// A pub/sub topic: a named sequence of events of type `T`, stored in the service's database.
///
/// Each event has a key, such as the id of an organisation. With a tenant's handle, keys are scoped
/// to that tenant. In a multi-tenant database, a handle from neither `tenant` nor `all_tenants`
/// fails with `db::Error::Unsupported`.
#[doc(alias("pub/sub", "event bus"))]
pub struct Topic<T> {
    untyped: engine::Topic,
    events: PhantomData<fn(T) -> T>,
}

impl<T> Topic<T> {
    /// Declares a topic. `name` must stay the same in all releases, and differ from that of any
    /// other topic in the database.
    ///
    /// # Panics
    ///
    /// If `name` is empty, has more than 190 bytes, or has surrounding spaces. In a constant, that
    /// fails the build.
    #[must_use]
    pub const fn new(name: &'static str) -> Self {
        assert!(
            !name.is_empty() && name.len() <= 190 && name.trim_ascii().len() == name.len(),
            "the name of a topic has 1 to 190 bytes, and no surrounding spaces"
        );
        let untyped = engine::Topic { name, keep: Duration::from_hours(7 * 24) };
        Self { untyped, events: PhantomData }
    }

    /// Sets the time for which new events are kept. Default: 7 days. Expired events are deleted
    /// within a minute, provided that any topic of the database is in use.
    ///
    /// ```
    /// # use doudou_rt::topics::Topic;
    /// const TYPING: Topic<u64> = Topic::new("chat.typing").keep(std::time::Duration::from_mins(10));
    /// ```
    #[must_use]
    pub const fn keep(mut self, time: Duration) -> Self {
        self.untyped.keep = time;
        self
    }

    /// Returns the id of the last event.
    ///
    /// To keep a client's list up to date, read this id before you load the list, and let the
    /// client pass it as `last_event_id`. The stream then contains every change that the list
    /// lacks. It may also repeat changes that the list already has.
    ///
    /// # Errors
    ///
    /// The database fails.
    pub async fn position(self, db: &Db) -> db::Result<String> {
        let position = self.untyped.position(db).await?;
        // A list from a read replica must have all changes before this position.
        bookmark::advance();
        Ok(position.to_string())
    }
}

impl<T: Serialize + DeserializeOwned + Send + 'static> Topic<T> {
    /// Stores an event under a key. If `db` is a transaction, the event exists if and only if
    /// that commits. It waits for no other publisher, except for SQLite's single writer.
    ///
    /// # Errors
    ///
    /// `db::Error::Invalid` for more than 64 KiB of JSON, or a key with more than 190 characters or
    /// a NUL. `db::Error::Unsupported` for a value that couldn't be read back, such as NaN.
    pub async fn publish(self, db: &Db, key: impl Display, event: &T) -> db::Result<()> {
        let readable = |json: String| serde_json::from_str::<T>(&json).map(|_| json);
        let payload = serde_json::to_string(event).and_then(readable).map_err(|error| {
            db::Error::Unsupported(format!(
                "an event of the topic `{}` can't be written as JSON and read back: {error}",
                self.untyped.name
            ))
        })?;
        self.untyped.publish(db, key.to_string(), payload).await
    }

    /// Returns the events of a key after `last_event_id`, or else those from now on. The stream
    /// doesn't end, and has the same order on every instance.
    ///
    /// The id `since-0` selects all events that are still kept. `since-N` with a larger `N` selects
    /// the events from the time `N` on, in milliseconds since 1970, and fails if one of them has
    /// expired.
    ///
    /// # Errors
    ///
    /// 410 if events after the id have expired, or the id was lost in a restore of the database.
    /// 400 if the id is malformed, and 503 if the database can't be reached.
    pub async fn stream(
        self,
        db: &Db,
        key: impl Display,
        last_event_id: Option<String>,
    ) -> Result<EventStream<T>> {
        self.stream_keys(db, [key], last_event_id).await
    }

    /// Like [`stream`](Self::stream), with the events of up to 256 keys in the order of the topic. A
    /// browser opens only six HTTP/1.1 connections to a host, so a page should have one stream.
    ///
    /// An id is a position in the whole topic, so a caller may resume with other keys. The events
    /// of an added key start at that position. An event doesn't name its key; put that into `T` if
    /// the caller needs it.
    ///
    /// ```
    /// # use doudou_rt::{db::{Db, Tables}, topics::Topic};
    /// # use futures_util::StreamExt;
    /// const PRICES: Topic<u32> = Topic::new("shop.prices");
    ///
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> doudou_rt::Result<()> {
    /// # let db = Db::test_on("sqlite::memory:", Tables::new(&[]).with_topics()).await;
    /// let start = PRICES.position(&db).await?;
    /// PRICES.publish(&db, "Dune", &900).await?;
    /// PRICES.publish(&db, "Emma", &500).await?;
    ///
    /// let mut prices = PRICES.stream_keys(&db, ["Emma", "Ulysses"], Some(start)).await?;
    /// assert_eq!(prices.next().await.unwrap()?, 500);
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    ///
    /// Those of `stream`, and `db::Error::Invalid` for more than 256 different keys.
    pub fn stream_keys(
        self,
        db: &Db,
        keys: impl IntoIterator<Item: Display>,
        last_event_id: Option<String>,
    ) -> impl Future<Output = Result<EventStream<T>>> + Send {
        let keys = keys.into_iter().map(|key| key.to_string()).collect();
        self.open(db, Some(keys), last_event_id)
    }

    /// Like [`stream`](Self::stream), with the events of all keys and tenants, for
    /// [`subscribe`](super::subscribe). Each also has its key, tenant, request id and trace, so only
    /// other services may call a method that returns it.
    ///
    /// # Errors
    ///
    /// Those of `stream`.
    pub async fn stream_all(
        self,
        db: &Db,
        last_event_id: Option<String>,
    ) -> Result<EventStream<T>> {
        self.open(db, None, last_event_id).await
    }

    /// Opens a stream of the events after the id `requested`. If `keys` is `None`, it has all keys.
    async fn open(
        self,
        db: &Db,
        keys: Option<BTreeSet<String>>,
        requested: Option<String>,
    ) -> Result<EventStream<T>> {
        let after = requested.as_deref().filter(|id| !id.is_empty());
        let has_all_keys = keys.is_none();
        let reader = Box::pin(self.untyped.read(db, keys, after)).await.map_err(refusal)?;
        if after.is_none() {
            // The client may now load its list from a read replica.
            bookmark::advance();
        }
        let start = Start {
            id: reader.start().to_string(),
            requested,
            has_tenant: db.tenant_id().is_some(),
        };

        let items = stream::unfold(reader, move |mut reader| async move {
            let entry = reader.next().await.map_err(refusal);
            let item = entry
                .and_then(|entry| self.item(&entry, has_all_keys))
                .map_err(|error| StreamError::Problem(error.to_problem()));
            Some((item, reader))
        });
        let mut events = EventStream::of_items(items);
        events.start = Some(Box::new(start));
        Ok(events)
    }

    /// Converts an event or a heartbeat to an item of a stream. A heartbeat has no value.
    fn item(self, entry: &Entry, has_all_keys: bool) -> Result<Item<T>> {
        let id = entry.position().to_string();
        let payload = if let Entry::Event(event) = entry { Some(&event.payload) } else { None };
        let decoded = payload.map(|json| serde_json::from_str(json)).transpose();
        let value = decoded.map_err(|error| unreadable_event(self.untyped.name, &id, &error))?;

        let source = if has_all_keys {
            // A subscription needs the origin, and the stored JSON, which may have fields of a
            // later version.
            TopicEntry { id, origin: Some(entry.origin()), json: payload.cloned() }
        } else {
            TopicEntry { id, origin: None, json: None }
        };
        Ok(Item { value, source: Some(Box::new(source)) })
    }
}

/// Logs that an event can't be deserialized, and returns the error for its stream.
fn unreadable_event(topic: &str, id: &str, error: &serde_json::Error) -> Error {
    // Log only the column, because serde's message may quote a value.
    let column = error.column();
    tracing::error!(topic, id, column, "a stream waits at an event of another version");
    Error::unavailable(format!("this version can't read the event {id} of `{topic}`"))
}

fn refusal(error: ReadError) -> Error {
    use db::Error::{Connection, PoolTimeout, ReadOnly, Timeout, Unconfirmed};

    match error {
        ReadError::Malformed => Error::bad_request("the last event's id is not one of a topic"),
        ReadError::Gone => Error::new(
            410,
            "the events after this id have expired, or were lost in a restore; load the data again",
        ),
        ReadError::Database(error) => match &*error {
            Connection(_) | PoolTimeout | ReadOnly | Timeout | Unconfirmed => {
                tracing::warn!("cannot read a topic: {error}");
                Error::unavailable("the events can't be read now")
            }
            _ => match std::sync::Arc::try_unwrap(error) {
                Ok(owned) => Error::from(owned),
                Err(shared) => Error::from(shared),
            },
        },
    }
}

impl<T> Clone for Topic<T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Copy for Topic<T> {}

impl<T> fmt::Debug for Topic<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Topic").field(&self.untyped.name).finish()
    }
}
