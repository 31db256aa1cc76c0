//! A connection's cache of statement descriptions (parameter and column types) and prepared
//! statements.
//!
//! A pooler may run each transaction in a different server session. Behind one, named prepared
//! statements are used only if the pooler itself prepares them in each session, as `PgBouncer` can
//! from version 1.21.

use std::collections::HashMap;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher, Hasher};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use sqlx::SqlStr;
use sqlx::postgres::PgStatement;

use super::exchange::Work;
use super::fields::malformed;
#[cfg(feature = "pipeline")]
use super::messages::Messages;
use super::physical::PostgresPhysical;
use super::types::{Column, Description, Type};
use crate::driver::Prepared;

/// The number of statement descriptions that a connection caches if its cache of prepared
/// statements is disabled.
const DESCRIPTIONS: usize = 100;
/// A query that returns a row if `PgBouncer` has given it a name of its own, which shows that the
/// pooler manages prepared statements.
const IS_RENAMED: &str = "SELECT FROM pg_catalog.pg_prepared_statements \
                          WHERE statement = current_query() AND name LIKE 'PGBOUNCER%'";

pub(super) struct Described {
    pub(super) text: SqlStr,
    pub(super) description: Description,
    pub(super) parameters: Vec<Type>,
    pub(super) columns: Arc<[Column]>,
    pub(super) name: String,
    pub(super) is_prepared: AtomicBool,
    /// sqlx's prepared statement. It is set only on a connection without the pipeline.
    pub(super) driver: Option<PgStatement>,
}

/// The way in which a statement is prepared for one execution: as a cached named statement
/// (`Kept`), or by parsing it again.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Preparation {
    Kept,
    /// Parsed again as the unnamed statement, with the parameter types of the cached description.
    Typed,
    /// Parsed again as the unnamed statement, letting the server infer the parameter types. If they
    /// differ from the cached description, the execution must be rolled back.
    Inferred,
}

/// A fast hasher for SQL text that takes eight bytes at a time. It needs no resistance to hash
/// flooding, because the statement cache is small.
#[derive(Default)]
struct TextHasher(u64);

impl Hasher for TextHasher {
    fn write(&mut self, bytes: &[u8]) {
        let (words, rest) = bytes.as_chunks();
        let words = words.iter().map(|word| u64::from_le_bytes(*word));
        for word in words.chain(rest.iter().copied().map(u64::from)) {
            self.0 = (self.0 ^ word).wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(26);
        }
    }

    fn finish(&self) -> u64 {
        self.0
    }
}

/// A statement in the cache.
struct Entry {
    statement: Arc<Described>,
    /// The value of [`Statements::clock`] at its last use, for LRU eviction.
    last_used: u64,
}

#[derive(Default)]
pub(super) struct Statements {
    /// The cached statements by SQL text.
    known: HashMap<SqlStr, Entry, BuildHasherDefault<TextHasher>>,
    /// The number of lookups so far.
    clock: u64,
    capacity: usize,
    weights: Prepared,
    /// Whether sqlx's own statement cache must be cleared before the next statement is prepared. It
    /// matters only without the pipeline.
    pub(super) is_driver_outdated: bool,
    /// Whether the pipeline keeps named prepared statements on the server, instead of parsing a
    /// statement for each execution.
    pub(super) are_kept: bool,
    /// The prefix of this connection's statement names. It is random, so that the names of two
    /// clients can't collide in a pooler's shared session.
    prefix: String,
    /// Whether the internal query that finds the server process is prepared under
    /// [`Self::identify_name`].
    pub(super) has_identify: bool,
    /// The number of times that a pooler's cached statement proved outdated. It is hashed into a
    /// comment in each statement's text, so that the pooler prepares the statement again.
    pub(super) generation: u32,
    /// The names of the statements that the next round trip closes on the server.
    closing: Vec<String>,
}

impl Statements {
    pub(super) fn new(capacity: usize, is_pipelined: bool) -> Self {
        Self {
            capacity: if capacity == 0 { DESCRIPTIONS } else { capacity },
            are_kept: is_pipelined && capacity > 0,
            prefix: format!("doudou_{:x}", doudou_context::random()),
            ..Self::default()
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.known.is_empty()
    }

    /// Returns the prepared statement name of the internal query that finds the server process. It
    /// is empty if named statements aren't used.
    pub(super) fn identify_name(&self) -> &str {
        if self.are_kept { &self.prefix } else { "" }
    }

    /// Evicts the statements whose last use was at or before `time`. The next round trip closes
    /// them on the server.
    fn forget_until(&mut self, time: u64) {
        for (_, entry) in self.known.extract_if(|_, entry| entry.last_used <= time) {
            if self.are_kept {
                self.closing.push(entry.statement.name.clone());
            }
        }
    }

    pub(super) fn forget(&mut self) {
        self.forget_until(u64::MAX);
        self.weights = Prepared::default();
        self.is_driver_outdated = true;
    }

    pub(super) fn forget_one(&mut self, text: &SqlStr) {
        let Some(entry) = self.known.remove(text) else { return };
        self.is_driver_outdated = true;
        if self.are_kept {
            self.closing.push(entry.statement.name.clone());
        }
    }

    pub(super) fn get(&mut self, text: &SqlStr) -> Option<Arc<Described>> {
        self.clock += 1;
        let entry = self.known.get_mut(text)?;
        entry.last_used = self.clock;
        Some(Arc::clone(&entry.statement))
    }

    /// Accounts for the size of a new statement, and evicts all cached statements if the total
    /// would exceed the limit.
    pub(super) fn weigh(&mut self, text: &SqlStr, arguments: usize) {
        if self.weights.make_room(text.as_str(), arguments) {
            self.forget_until(u64::MAX);
            self.is_driver_outdated = true;
        }
    }

    /// Evicts the least recently used statement if the cache is full.
    pub(super) fn make_room(&mut self) {
        if self.known.len() >= self.capacity {
            let oldest = self.known.values().map(|entry| entry.last_used).min();
            self.forget_until(oldest.unwrap_or(0));
        }
    }

    pub(super) fn add(&mut self, statement: Described) -> Arc<Described> {
        let statement = Arc::new(statement);
        let entry = Entry { statement: Arc::clone(&statement), last_used: self.clock };
        self.known.insert(statement.text.clone(), entry);
        statement
    }

    /// Adapts the cache after a reconnect: keeps the descriptions, but marks every statement as not
    /// prepared.
    pub(super) fn move_to(&mut self, new: &Self) {
        for entry in self.known.values() {
            entry.statement.is_prepared.store(false, Ordering::Relaxed);
        }
        self.has_identify = false;
        self.are_kept &= new.are_kept;
    }
}

#[cfg(feature = "pipeline")]
impl Statements {
    pub(super) fn write_closes(&mut self, messages: &mut Messages) {
        self.closing.drain(..).for_each(|name| messages.close(&name));
    }

    /// Appends `Parse` and `Describe` for a statement, unless it is already prepared on the server.
    /// Returns the statement name to execute.
    pub(super) fn write_parse<'a>(
        &self,
        messages: &mut Messages,
        statement: &'a Described,
        preparation: Preparation,
        is_pooled: bool,
    ) -> &'a str {
        let Described { text, parameters, description, name, is_prepared, .. } = statement;
        if preparation != Preparation::Kept || !self.are_kept {
            let types = if preparation == Preparation::Inferred { &[] } else { &parameters[..] };
            messages.parse("", text.as_str(), types);
            messages.describe("");
            return "";
        }
        if !is_prepared.load(Ordering::Relaxed) {
            // A pooler reuses prepared statements with the same text, even after their tables have
            // changed. A comment with a hash of the description makes the text differ.
            let version =
                BuildHasherDefault::<DefaultHasher>::new().hash_one((description, self.generation));
            messages.parse(name, &format!("{}\n/* {version:x} */", text.as_str()), parameters);
            messages.describe(name);
        } else if is_pooled {
            // Describe the statement on each run. The pooler may silently prepare it again in this
            // session, and it may then have different columns.
            messages.describe(name);
        }
        name
    }
}

impl PostgresPhysical {
    /// Returns a statement's parameter and column types, from the cache or else from the server.
    pub(super) async fn describe(
        &mut self,
        text: &SqlStr,
        arguments: usize,
    ) -> sqlx::Result<Arc<Described>> {
        #[cfg(feature = "pipeline")]
        if self.shared_socket.is_some() {
            return match self.statements.get(text) {
                Some(statement) => Ok(statement),
                None => Box::pin(self.describe_new(text, arguments)).await,
            };
        }
        self.describe_plainly(text, arguments).await
    }
}

#[cfg(feature = "pipeline")]
impl PostgresPhysical {
    /// Tests whether the pooler supports named prepared statements, and stops using them if it
    /// doesn't.
    pub(super) async fn probe_pooler(&mut self) -> sqlx::Result<()> {
        if self.statements.are_kept {
            let name = self.statements.prefix.clone();
            let found = self.exchange(Work::NamedQuery { name: &name, sql: IS_RENAMED }).await;
            self.statements.are_kept = match found {
                Err(sqlx::Error::Database(_)) if !self.tenure.is_spoiled => false,
                found => found?.last()?.count > 0,
            };
        }
        Ok(())
    }

    async fn describe_new(
        &mut self,
        text: &SqlStr,
        arguments: usize,
    ) -> sqlx::Result<Arc<Described>> {
        let cache = &mut self.statements;
        cache.weigh(text, arguments);
        cache.make_room();
        let name = format!("{}_{}", cache.prefix, cache.clock);

        // Behind a pooler, describe the unnamed statement. For a named one, the pooler would use
        // its cached version, which may be outdated.
        let is_prepared = cache.are_kept && !self.is_pooled;
        let work =
            Work::Describe { name: if is_prepared { &name } else { "" }, sql: text.as_str() };
        self.exchange(work).await?;
        let description = self.trip.description.take().ok_or_else(malformed)?;
        if let Err(error) = self.look_up(&description).await {
            self.statements.closing.push(name);
            return Err(error);
        }

        let types = &self.memory.types;
        let parameters = description.parameters.iter().map(|oid| types.get(*oid)).collect();
        let columns = types.columns(&description).collect();
        Ok(self.statements.add(Described {
            text: text.clone(),
            description,
            parameters,
            columns,
            name,
            is_prepared: is_prepared.into(),
            driver: None,
        }))
    }
}
