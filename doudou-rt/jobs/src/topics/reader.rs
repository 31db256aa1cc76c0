//! Reads the events of some keys in order. A reader queries the table until it has caught up, and
//! then receives new events from its feed.

use std::collections::VecDeque;
use std::fmt;
use std::future::poll_fn;
use std::sync::Arc;

use doudou_db::Error;
use doudou_model::own_tables::ERASED_LINE;

use super::feed::{Feed, LARGEST_QUEUE, Lines, Next, Seat, weight};
use super::subscription::Origin;
use crate::store::events::{Event, Log, Page, Position};
use crate::store::subscriptions::{KEPT, SINCE};

/// The sizes of a page from the table. The first is small, because events may be large.
const PAGES: [usize; 3] = [16, 64, 256];

/// The reason why a reader can't go on.
#[derive(Debug)]
pub enum ReadError {
    /// The event id has an invalid format.
    Malformed,
    /// Events after the position have expired, or the position was lost in a restore.
    Gone,
    /// The database failed. Concurrent readers may share one error.
    Database(Arc<Error>),
}

impl From<Arc<Error>> for ReadError {
    fn from(error: Arc<Error>) -> Self {
        Self::Database(error)
    }
}

impl From<Error> for ReadError {
    fn from(error: Error) -> Self {
        Self::Database(Arc::new(error))
    }
}

/// An item that a reader returns: an event or a heartbeat.
#[derive(Debug)]
pub enum Entry {
    /// The next event.
    Event(Arc<Event>),
    /// A heartbeat: the reader has returned all events up to this position, and up to this time on
    /// the database's clock.
    Complete(Position, i64),
}

impl Entry {
    /// Returns the position that the reader has reached.
    pub fn position(&self) -> Position {
        match self {
            Self::Event(event) => event.position,
            Self::Complete(position, _) => *position,
        }
    }

    /// Returns the facts that a subscription needs, as JSON.
    pub fn origin(&self) -> String {
        match self {
            Self::Event(event) => Origin::write(event.placed_at, &event.context),
            Self::Complete(_, time) => Origin::write(*time, "null"),
        }
    }
}

/// A reader of some keys, or of a whole topic.
pub struct Reader {
    feed: Arc<Feed>,
    seat: Seat,
    start: Position,
    /// The position up to which the events were returned or are in `page`.
    position: Position,
    page: VecDeque<Event>,
    page_size: usize,
}

/// Runs statements in a separate task. A slow client may leave its stream unpolled for a long time,
/// and a suspended query would hold a database connection meanwhile.
async fn detached<T: Send + 'static>(
    work: impl Future<Output = Result<T, ReadError>> + Send + 'static,
) -> Result<T, ReadError> {
    tokio::spawn(work).await.map_err(|error| Error::Other(error.into()))?
}

/// Returns the position that an id stands for.
async fn resolve(log: &Log, id: &str) -> Result<Position, ReadError> {
    let Some(time) = id.strip_prefix(SINCE).or_else(|| id.strip_prefix(KEPT)) else {
        return Position::parse(id).ok_or(ReadError::Malformed);
    };
    let time = time.parse().ok().filter(|time| *time >= 0).ok_or(ReadError::Malformed)?;
    let (position, has_lost_some) = log.position_at(time).await?;
    // The time 0 stands for the oldest stored event, and `KEPT` accepts that events have expired.
    let needs_every_event = time > 0 && id.starts_with(SINCE);
    if has_lost_some && needs_every_event {
        return Err(ReadError::Gone);
    }
    Ok(position)
}

/// Reads up to `size` events between two positions. Returns `None` if `until` is no longer in the
/// table; the feed has then been refreshed, and the caller must ask it for a new end position.
async fn read_page(
    feed: Arc<Feed>,
    lines: Lines,
    after: Position,
    until: Position,
    size: usize,
) -> Result<Option<Vec<Event>>, ReadError> {
    let log = &feed.log;
    let Page { events, start_row, end_row } =
        log.between(lines.as_deref(), after, until, size).await?;

    // The page has no gaps only if the query's snapshot contains both `after` and `until`.
    if !after.is_kept_with(start_row.as_ref()) {
        // A server that ends before the position may lag, or may have been restored.
        let lags = start_row.is_none() && log.primary_has(after).await?;
        return Err(if lags { lag_error() } else { ReadError::Gone });
    }
    if after.place > until.place {
        return Err(lag_error());
    }
    if !until.is_kept_with(end_row.as_ref()) {
        // The feed is yet to notice a restore.
        feed.refresh().await?;
        return Ok(None);
    }
    Ok(Some(events))
}

fn lag_error() -> ReadError {
    Error::Connection("a database server lags behind the stream's position".into()).into()
}

/// Returns how many of the first `events` fit into `LARGEST_QUEUE` bytes.
fn count_fitting(events: &[Event]) -> usize {
    let mut bytes = 0;
    for (at, event) in events.iter().enumerate() {
        bytes += weight(event);
        if bytes > LARGEST_QUEUE {
            return at;
        }
    }
    events.len()
}

impl Reader {
    pub(super) async fn open(
        feed: Arc<Feed>,
        lines: Lines,
        after: Option<&str>,
    ) -> Result<Self, ReadError> {
        detached(Self::enter(feed, lines, after.map(str::to_owned))).await
    }

    async fn enter(
        feed: Arc<Feed>,
        lines: Lines,
        after: Option<String>,
    ) -> Result<Self, ReadError> {
        let start = match after {
            Some(id) => Some(resolve(&feed.log, &id).await?),
            None => None,
        };
        // After this refresh, the feed has reached every position that another replica may have
        // sent to the client.
        feed.refresh().await?;
        let (seat, head) = feed.enter(lines);
        let start = start.unwrap_or(head);
        let mut reader =
            Self { feed, seat, start, position: start, page: VecDeque::new(), page_size: PAGES[0] };
        if start != head {
            reader.catch_up(head).await?;
        }
        Ok(reader)
    }

    /// Returns the position after which the reader began.
    pub fn start(&self) -> Position {
        self.start
    }

    /// Waits for the next entry.
    pub async fn next(&mut self) -> Result<Entry, ReadError> {
        loop {
            match self.advance().await? {
                Entry::Event(event) if event.line == ERASED_LINE => {}
                entry => return Ok(entry),
            }
        }
    }

    async fn advance(&mut self) -> Result<Entry, ReadError> {
        loop {
            if let Some(event) = self.page.pop_front() {
                return Ok(Entry::Event(Arc::new(event)));
            }
            self.page.shrink_to_fit();
            let next =
                poll_fn(|context| self.feed.poll(&self.seat, self.position, context.waker()));
            let entry = match next.await {
                Next::Event(event) => Entry::Event(event),
                Next::Complete(position, time) => Entry::Complete(position, time),
                Next::CutOff => {
                    return Err(Error::Connection("the database is unreachable".into()).into());
                }
                Next::Passed(position) => {
                    self.position = position;
                    continue;
                }
                Next::Behind(until) => {
                    Box::pin(self.catch_up(until)).await?;
                    continue;
                }
            };
            self.position = entry.position();
            return Ok(entry);
        }
    }

    /// Reads a page of the events up to a position.
    async fn catch_up(&mut self, until: Position) -> Result<(), ReadError> {
        let lines = self.seat.lines.clone();
        let page = read_page(Arc::clone(&self.feed), lines, self.position, until, self.page_size);
        let Some(mut events) = detached(page).await? else { return Ok(()) };

        // Keep at least one event, so that the reader advances.
        let count = count_fitting(&events).max(1);
        let is_last_page = events.len() < self.page_size && count >= events.len();
        events.truncate(count);
        self.position = match events.last() {
            Some(last) if !is_last_page => last.position,
            _ => until,
        };
        self.page_size = PAGES.into_iter().find(|size| *size > count).unwrap_or(self.page_size);
        self.page = events.into();
        Ok(())
    }
}

impl Drop for Reader {
    fn drop(&mut self) {
        self.feed.leave(&self.seat);
    }
}

impl fmt::Debug for Reader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Reader").field("position", &self.position).finish_non_exhaustive()
    }
}
