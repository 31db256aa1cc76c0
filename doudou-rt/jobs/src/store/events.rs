//! The SQL for the table of pub/sub events, which gives each topic one order without gaps.
//!
//! Auto-increment ids become visible out of order, so a reader that followed them would skip an
//! event that commits late. Each event therefore gets its `place`, the next sequence number of its
//! topic, only after its commit. One statement numbers a batch of events. A unique index makes it
//! fail if another process has already used these numbers. So places have no gaps, and become
//! visible in order.
//!
//! That statement runs outside any explicit transaction, so a suspended process holds no lock.
//!
//! A topic's oldest events expire first. The last expired row is kept, with its content erased. So
//! if the row at a reader's position exists, all later events exist too. After a restore from a
//! backup, a different event can have the same place. Each row has a random `mark`, which lets a
//! reader detect that.
//!
//! Two alternatives were rejected. A counter per key would make publishers wait for each other, and
//! transaction snapshots can be read only on PostgreSQL.

use std::fmt;
use std::sync::Arc;

use doudou_db::{Bound, Error, Result};
use doudou_model::declared::names::EVENTS;

use super::Store;
use super::batch::{CHUNK, padded_length};
use crate::signals::Signals;

/// The `WHERE` clause, with order and limit, that selects a topic's first row at or after a given
/// place (sequence number).
const FIRST_FROM: &str = "topic = ? AND place >= ? ORDER BY place LIMIT 1";

/// A reader's position in a topic: an event's sequence number and its random mark. The default is
/// the position before the first event.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Position {
    pub(crate) place: i64,
    mark: i64,
}

impl Position {
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (place, mark) = text.split_once('-')?;
        Some(Self { place: place.parse().ok()?, mark: i64::from_str_radix(mark, 16).ok()? })
    }

    /// Whether all events after this position still exist. `first` is the topic's first row at or
    /// after the position.
    pub(crate) fn is_kept_with(self, first: Option<&Event>) -> bool {
        match first {
            Some(first) if self == Self::default() => first.is_first_ever(),
            Some(first) => first.position == self,
            None => self == Self::default(),
        }
    }
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{:x}", self.place, self.mark)
    }
}

/// An event of a topic that has been given its sequence number.
#[derive(Debug)]
pub struct Event {
    /// The event's position in the order of its topic.
    pub position: Position,
    /// The event's value, as JSON.
    pub payload: String,
    pub(crate) placed_at: i64,
    /// The digest of the event's topic, key and tenant, by which readers filter. It is empty once
    /// the event has expired.
    pub(crate) line: String,
    pub(crate) context: String,
}

impl Event {
    fn of_row(row: (i64, i64, i64, String, String, String)) -> Self {
        let (place, mark, placed_at, line, payload, context) = row;
        Self { position: Position { place, mark }, placed_at, line, payload, context }
    }

    fn is_first_ever(&self) -> bool {
        self.position.place == 1 && !self.line.is_empty()
    }
}

/// An event to insert.
pub(crate) struct NewEvent {
    pub(crate) line: String,
    pub(crate) payload: String,
    pub(crate) context: String,
}

/// The result of an attempt to give a batch of events their sequence numbers.
pub(crate) enum NumberingOutcome {
    /// No event was waiting for a sequence number.
    Idle,
    Numbered {
        has_more: bool,
    },
    /// Nothing was numbered, because another process is numbering the events or has just done so.
    Lost,
}

/// The events between two positions, and the rows that show whether any are missing.
#[derive(Default)]
pub(crate) struct Page {
    pub(crate) events: Vec<Event>,
    /// The topic's first row at or after the start position.
    pub(crate) start_row: Option<Event>,
    /// The topic's first row at or after the end position.
    pub(crate) end_row: Option<Event>,
}

/// The parts of the query for one page of events.
struct PageQuery {
    index: &'static str,
    /// The SQL after `WHERE`.
    rest: String,
    arguments: Vec<Bound>,
}

/// The SQL for a list of event ids.
struct IdList {
    /// An expression for the position of `id` in the list, counted from 1.
    rank: String,
    /// The SQL that follows `id` in a test for membership.
    is_listed: String,
    /// The arguments, which each of the two expressions needs.
    arguments: Vec<Bound>,
}

/// Access to the stored events of one topic, through a connection pool or inside a transaction.
#[derive(Clone)]
pub(crate) struct Log {
    pub(crate) store: Store,
    pub(crate) topic: &'static str,
    /// The retention time of an event, in milliseconds.
    pub(crate) keep: i64,
}

/// Extends the error about a missing events table with instructions for creating it.
fn explained(error: Error) -> Error {
    let Error::Schema(cause) = error else { return error };
    Error::Schema(format!(
        "cannot use a topic: {cause}; `Db::release`, `Db::sync` and `doudou ddl sync` create the \
         table if the package of the domain enables doudou-rt's feature `topics`"
    ))
}

/// Returns a subquery for a topic's highest sequence number, or 0. Its one parameter is the topic.
fn last_place(table: &str) -> String {
    format!("(SELECT coalesce(max(place), 0) FROM {table} WHERE topic = ? AND place > 0)")
}

impl Log {
    /// Whether an event gets its sequence number directly in its `INSERT`. That is safe on a
    /// database with a single writer, where events commit in the order of their inserts.
    pub(crate) fn numbers_at_once(&self) -> bool {
        self.store.dialect.has_one_writer
    }

    /// Inserts an event, and calls `committed` once the insert has been committed.
    pub(crate) async fn insert(
        &self,
        event: NewEvent,
        committed: impl FnOnce() + Clone + Send + 'static,
    ) -> Result<()> {
        let table = self.store.table(EVENTS);
        let mark = (doudou_context::random() >> 16).cast_signed();
        let mut arguments: Vec<Bound> = vec![self.topic.into(), mark.into()];
        arguments.extend([event.line, event.payload, event.context].map(Bound::from));
        let mut columns = "topic, mark, line, payload, context".to_owned();
        let mut values = "?, ?, ?, ?, ?".to_owned();
        if self.numbers_at_once() {
            columns += ", place, placed_at, expires_at";
            values +=
                &format!(", {} + 1, {now}, {now} + ?", last_place(&table), now = self.store.now());
            arguments.extend([self.topic.into(), self.keep.into()]);
        }
        let sql = format!("INSERT INTO {table} ({columns}) VALUES ({values})");
        self.store.db.execute_then(&sql, arguments, committed).await.map(drop).map_err(explained)
    }

    /// Fails if the server's default isolation level is `READ UNCOMMITTED`, because readers would
    /// then see events that may still be rolled back.
    pub(crate) async fn require_committed_reads(&self) -> Result<()> {
        let Some(sql) = self.store.dialect.dirty_reads else { return Ok(()) };
        if self.store.db.query::<(String, String)>(sql, ()).await?.is_empty() {
            return Ok(());
        }
        let cure = "topics need READ COMMITTED or a stricter level as the server's default";
        Err(Error::Config(cure.to_owned()))
    }

    fn id_list(&self, ids: &[i64]) -> IdList {
        if self.store.dialect.has_arrays {
            return IdList {
                rank: "array_position(?::bigint[], id)".to_owned(),
                is_listed: "= ANY(?)".to_owned(),
                arguments: vec![ids.to_vec().into()],
            };
        }
        // Pad the list to a power of 4 by repeating the last id, so that few distinct statements
        // need to be prepared.
        let size = padded_length(ids.len());
        let cases: String = (1..=size).map(|rank| format!(" WHEN ? THEN {rank}")).collect();
        IdList {
            rank: format!("CASE id{cases} END"),
            is_listed: format!("IN (?{})", ",?".repeat(size - 1)),
            arguments: (0..size).map(|at| ids[at.min(ids.len() - 1)].into()).collect(),
        }
    }

    /// Gives the next sequence numbers to a batch of the oldest committed events that have none
    /// yet.
    pub(crate) async fn number(&self) -> Result<NumberingOutcome> {
        let Self { store, topic, keep } = self;
        let table = store.table(EVENTS);
        let sql = format!(
            "SELECT id, {} FROM {} WHERE topic = ? AND place IS NULL ORDER BY place, id LIMIT {CHUNK}",
            last_place(&table),
            store.by(EVENTS, "new")
        );
        let waiting: Vec<(i64, i64)> =
            store.db.query(&sql, (*topic, *topic)).await.map_err(explained)?;
        let Some(&(_, last)) = waiting.first() else { return Ok(NumberingOutcome::Idle) };

        let ids: Vec<_> = waiting.iter().map(|(id, _)| *id).collect();
        let IdList { rank, is_listed, arguments: listed } = self.id_list(&ids);
        // `id - id` makes the sum a 64-bit integer. `coalesce` and `BETWEEN` make the planner use
        // the primary key. With only the list of ids, it would scan the table while that is small,
        // and keep the cached plan as the table grows.
        let mut sql = format!(
            "UPDATE {} SET place = id - id + ? + {rank}, placed_at = {now}, expires_at = {now} + ? \
             WHERE id BETWEEN ? AND ? AND id {is_listed} AND coalesce(place, 0) = 0",
            store.by_id(EVENTS),
            now = store.now(),
        );
        let keep_and_id_range = [*keep, ids[0], ids[ids.len() - 1]].map(Bound::from);
        let mut arguments = [&[last.into()], &*listed, &keep_and_id_range, &listed].concat();

        // Take a lock and recheck the last sequence number, so that a process which loses the race
        // updates nothing. It would otherwise cause a duplicate key error in the server's log. This
        // is skipped on Citus, which rejects volatile functions here.
        if let Some(try_lock) = store.dialect.try_lock
            && !store.db.is_distributed()
        {
            sql += &format!(" AND {try_lock} AND {} = ?", last_place(&table));
            arguments.extend([format!("{table} {topic}").into(), (*topic).into(), last.into()]);
        }
        match store.db.execute(&sql, arguments).await {
            Ok(0) | Err(Error::Duplicate(_) | Error::Deadlock) => Ok(NumberingOutcome::Lost),
            Ok(_) => Ok(NumberingOutcome::Numbered { has_more: waiting.len() == CHUNK }),
            Err(error) => Err(error),
        }
    }

    /// Wakes the topic's readers after events have been numbered: in this process, and in other
    /// processes if the database has notifications.
    pub(crate) fn announce(&self, signals: &Arc<Signals>) {
        signals.wake(self.topic.into(), std::time::Duration::ZERO);
        if let Some(sql) = self.store.dialect.notify {
            Arc::clone(signals).notify(self.store.db.pool(), sql, self.topic.into());
        }
    }

    /// Returns a query for events that uses `index` and has `rest` after its `WHERE`. Its first
    /// parameter is a sequence number; events up to that number are returned without their payload.
    fn query(&self, index: &str, rest: &str) -> String {
        format!(
            "SELECT place, mark, placed_at, line, CASE WHEN place > ? THEN payload ELSE '' END \
             AS payload, context FROM {} WHERE {rest}",
            self.store.by(EVENTS, index)
        )
    }

    /// Reads the events that match `rest`, using `index`. Events with a sequence number up to
    /// `known` are returned without their payload.
    async fn select(
        &self,
        index: &str,
        known: i64,
        rest: &str,
        arguments: impl IntoIterator<Item = Bound>,
    ) -> Result<Vec<Event>> {
        let arguments: Vec<_> = [known.into()].into_iter().chain(arguments).collect();
        let rows = self.store.db.query(&self.query(index, rest), arguments).await;
        Ok(rows.map_err(explained)?.into_iter().map(Event::of_row).collect())
    }

    /// Returns the topic's first row with a sequence number of at least `place`, without its
    /// payload.
    async fn first_from(&self, place: i64) -> Result<Option<Event>> {
        Ok(self
            .select("place", i64::MAX, FIRST_FROM, [self.topic.into(), place.into()])
            .await?
            .pop())
    }

    /// Whether the event at `position` exists on the primary. It uses a locking read, which a load
    /// balancer never sends to a read replica that may lag.
    pub(crate) async fn primary_has(&self, position: Position) -> Result<bool> {
        let rest = format!("topic = ? AND place = ?{}", self.store.dialect.for_update);
        let arguments = [self.topic.into(), position.place.into()];
        let found = self.select("place", i64::MAX, &rest, arguments).await?;
        Ok(found.iter().any(|event| event.position == position))
    }

    /// Returns the position of the topic's newest numbered event.
    pub(crate) async fn head(&self) -> Result<Position> {
        let rest = "topic = ? AND place > 0 ORDER BY place DESC LIMIT 1";
        let last = self.select("place", i64::MAX, rest, [self.topic.into()]).await?.pop();
        Ok(last.map_or_default(|event| event.position))
    }

    /// Returns the next batch of events after `position`, and whether more may follow. Returns
    /// `None` if some events after that position no longer exist.
    pub(crate) async fn after(&self, position: Position) -> Result<Option<(Vec<Event>, bool)>> {
        let rest = format!("topic = ? AND place >= ? ORDER BY place LIMIT {CHUNK}");
        let arguments = [self.topic.into(), position.place.into()];
        let mut events = self.select("place", position.place, &rest, arguments).await?;
        let has_more = events.len() == CHUNK;
        if !position.is_kept_with(events.first()) {
            return Ok(None);
        }
        events.retain(|event| event.position.place > position.place);
        Ok(Some((events, has_more)))
    }

    /// Returns up to `limit` events between `after` (excluded) and `until` (included), optionally
    /// only those with one of the key digests `lines`.
    ///
    /// It also returns the first row at or after each of the two positions, so that the caller can
    /// detect missing events. A single statement reads all of this, from one snapshot.
    pub(crate) async fn between(
        &self,
        lines: Option<&[String]>,
        after: Position,
        until: Position,
        limit: usize,
    ) -> Result<Page> {
        let page_query = self.page_query(lines, after, until, limit);
        let page = self.query(page_query.index, &page_query.rest);
        let end = self.query("place", FIRST_FROM);
        let sql = format!(
            "SELECT 0, a.* FROM ({end}) a UNION ALL SELECT 1, b.* FROM ({end}) b \
             UNION ALL SELECT 2, c.* FROM ({page}) c"
        );
        let mut arguments: Vec<Bound> = Vec::new();
        for position in [after, until] {
            arguments.extend([i64::MAX.into(), self.topic.into(), position.place.into()]);
        }
        arguments.push(0_i64.into());
        arguments.extend(page_query.arguments);
        let rows: Vec<(u32, _, _, _, _, _, _)> =
            self.store.db.query(&sql, arguments).await.map_err(explained)?;

        let mut page = Page::default();
        for (subquery, place, mark, placed_at, line, payload, context) in rows {
            let event = Event::of_row((place, mark, placed_at, line, payload, context));
            match subquery {
                0 => page.start_row = Some(event),
                1 => page.end_row = Some(event),
                _ => page.events.push(event),
            }
        }
        page.events.sort_by_key(|event| event.position.place);
        Ok(page)
    }

    /// Builds the query for one page of events.
    fn page_query(
        &self,
        lines: Option<&[String]>,
        after: Position,
        until: Position,
        limit: usize,
    ) -> PageQuery {
        let range = format!("= ? AND place > ? AND place <= ? ORDER BY place LIMIT {limit}");
        let bounds = |first: &str| vec![first.into(), after.place.into(), until.place.into()];
        let Some(lines) = lines else {
            let rest = format!("topic {range}");
            return PageQuery { index: "place", rest, arguments: bounds(self.topic) };
        };
        if let [line] = lines {
            let rest = format!("line {range}");
            return PageQuery { index: "line", rest, arguments: bounds(line) };
        }

        // Query each key digest (`line`) separately and merge the results, because `line IN (…)`
        // would sort all later events for every page. The list is padded to a power of 2 with a
        // value that matches nothing, so that few statements need to be prepared.
        let count = lines.len().next_power_of_two();
        let table = self.store.by(EVENTS, "line");
        let one =
            format!("SELECT place FROM (SELECT place FROM {table} WHERE line {range}) AS one");
        let all = vec![one; count].join(" UNION ALL ");
        let first = format!("SELECT place FROM ({all}) AS merged ORDER BY place LIMIT {limit}");
        let places = if self.store.dialect.has_arrays {
            format!("= ANY(ARRAY({first}))")
        } else {
            format!("IN (SELECT place FROM ({first}) AS page)")
        };
        let padded = (0..count).flat_map(|at| bounds(lines.get(at).map_or("-", String::as_str)));
        let arguments = [self.topic.into()].into_iter().chain(padded).collect();
        let rest = format!("topic = ? AND place {places} ORDER BY place");
        PageQuery { index: "place", rest, arguments }
    }

    /// Returns the position from which to read the remaining events that were numbered at `time` or
    /// later. Also returns whether some events from that period have already expired.
    pub(crate) async fn position_at(&self, time: i64) -> Result<(Position, bool)> {
        // Once events have expired, the topic's first row is the last of them.
        let last_expired = self.first_from(1).await?.filter(|first| !first.is_first_ever());
        let has_lost_some = last_expired.as_ref().is_some_and(|event| event.placed_at >= time);

        // Do a binary search for the last event that was numbered before `time`.
        let mut low = last_expired.map_or_default(|event| event.position);
        let mut high = self.head().await?.place;
        while low.place < high {
            let middle = low.place + (high - low.place + 1) / 2;
            match self.first_from(middle).await? {
                Some(event) if event.placed_at < time => low = event.position,
                _ => high = middle - 1,
            }
        }
        Ok((low, has_lost_some))
    }
}

impl Store {
    /// Deletes the expired events of all topics in the background, at most once a minute.
    pub(crate) fn expire_events(&self) {
        self.expire_with(EVENTS, |store| async move { store.expire_events_now().await });
    }

    /// Deletes the expired events of all topics now, including topics that no version declares any
    /// more.
    pub async fn expire_events_now(&self) -> Result<()> {
        let sql = format!(
            "SELECT topic FROM {} WHERE topic > ? AND place > 0 ORDER BY topic, place LIMIT 1",
            self.by(EVENTS, "place")
        );
        let mut topic = String::new();
        while let Some(next) = self.db.query(&sql, (&topic,)).await?.pop() {
            topic = next;
            match self.expire_topic(&topic).await {
                // Ignore the deadlock: another process is deleting the same expired rows.
                Err(Error::Deadlock) => {}
                other => other?,
            }
        }
        Ok(())
    }

    /// Deletes a topic's expired events, except the last one, whose content it erases.
    async fn expire_topic(&self, topic: &str) -> Result<()> {
        let sql = format!(
            "SELECT id, expires_at - {}, line FROM {} WHERE topic = ? AND place > 0 \
             ORDER BY place LIMIT {CHUNK}",
            self.now(),
            self.by(EVENTS, "place")
        );
        loop {
            let mut rows: Vec<(i64, i64, String)> = self.db.query(&sql, (topic,)).await?;
            let expired = rows.iter().take_while(|(_, time_left, _)| *time_left <= 0).count();
            rows.truncate(expired);
            let Some((last, _, line)) = rows.pop() else { return Ok(()) };
            // An empty `line` shows that this row has already been handled.
            if line.is_empty() {
                return Ok(());
            }

            // Delete the earlier rows before erasing the content of the last expired one. In the
            // other order, a reader could find its position intact, and then read the erased row as
            // an event.
            if !rows.is_empty() {
                let ids = rows.iter().map(|(id, ..)| id.to_string()).collect::<Vec<_>>().join(",");
                self.db.execute(&format!("{} id IN ({ids})", self.delete(EVENTS)), ()).await?;
            }
            let table = self.by_id(EVENTS);
            let empty =
                format!("UPDATE {table} SET line = '', payload = '', context = '' WHERE id = ?");
            self.db.execute(&empty, (last,)).await?;
        }
    }
}
