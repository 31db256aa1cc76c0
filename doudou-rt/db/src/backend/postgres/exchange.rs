//! One round trip: the commands that have waited for it, and a statement.
//!
//! With a pipeline, sqlx logs in and this module writes to the same socket. A round trip has one
//! `Sync`, and so stops at its first error. Otherwise [`super::plain`] sends the two parts in turn.
//!
//! sqlx has no pipeline: it awaits `ReadyForQuery` before each `Parse` and `Bind`. tokio-postgres
//! has one, but ends each statement with `Sync`, so a write would commit by itself if the `BEGIN`
//! before it failed. It also owns its session, so `Db::sqlx` could not take part in a transaction,
//! and `Error::Other` would no longer hold sqlx's error.

use std::borrow::Cow;
use std::collections::VecDeque;
use std::time::Instant;
use std::{io, mem};

use doudou_schema::postgres::names::string;
use sqlx::Connection as _;

use super::errors;
use super::link::PostgresLink;
use super::messages::{Fields, Format, Messages, malformed};
use super::rows::RawRows;
use super::server::{IDENTIFY, Identity};
use super::statements::{Described, Preparation};
use super::types::Description;

/// The status of a session outside a transaction.
pub(super) const IDLE: u8 = b'I';
/// The bytes of notices from which a round trip logs no further ones.
const MAX_NOTICES: usize = 1 << 20;
const PIPELINED: &str = "only a connection with a pipeline gets here";

/// A statement of the link's own, whose answer the next statement doesn't depend on.
pub(super) enum Command {
    Begin(Cow<'static, str>),
    Plain(Cow<'static, str>),
    /// Reads the value that a setting has before its first change.
    Original(String),
    /// Finds the session behind a pooler. Its answer is sent before the next statement starts.
    Identify,
    /// Selects this random number, to prove that other code has left no answers unread. sqlx
    /// doesn't count those of an interrupted `COPY`.
    Fence(i64),
}

impl Command {
    pub(super) fn sql(&self) -> Cow<'_, str> {
        match self {
            Self::Begin(sql) | Self::Plain(sql) => Cow::Borrowed(sql),
            Self::Original(name) => {
                format!("SELECT current_setting({}, true)", string(name)).into()
            }
            Self::Identify => Identity::query().into(),
            Self::Fence(number) => format!("SELECT '{number}'::int8").into(),
        }
    }
}

/// The part of a round trip after its commands.
#[derive(Clone, Copy)]
pub(super) enum Work<'a> {
    None,
    /// A statement without arguments whose rows are not needed.
    Simple(&'a str),
    /// A query without arguments.
    Query(&'a str),
    /// The same, under a name that lasts only for this round trip.
    NamedQuery {
        name: &'a str,
        sql: &'a str,
    },
    Describe {
        name: &'a str,
        sql: &'a str,
    },
    /// Runs a statement once for each list of arguments.
    Run {
        statement: &'a Described,
        preparation: Preparation,
        lists: &'a [Vec<u8>],
        fetch: bool,
    },
}

/// The state of the latest round trip. It outlasts a dropped future, for [`PostgresLink::receive`].
#[derive(Default)]
pub(super) struct Trip {
    /// The commands that have not completed.
    pub(super) commands: VecDeque<Command>,
    fetch: bool,
    current: RawRows,
    results: Vec<RawRows>,
    pub(super) description: Option<Description>,
    notices: Vec<u8>,
    error: Vec<u8>,
}

impl Trip {
    /// Returns whether an error concerns a command, so that the statement has not run.
    pub(super) fn has_failed_early(&self) -> bool {
        !self.commands.is_empty()
    }

    pub(super) fn awaits_identity(&self) -> bool {
        matches!(self.commands.back(), Some(Command::Identify))
    }
}

/// The results of a round trip's work.
pub(super) struct Results(pub(super) Vec<RawRows>);

impl Results {
    pub(super) fn last(mut self) -> io::Result<RawRows> {
        self.0.pop().ok_or_else(malformed)
    }
}

impl PostgresLink {
    /// Adds a command to the next round trip.
    pub(super) fn defer(&mut self, sql: impl Into<Cow<'static, str>>) {
        self.pending.push_back(Command::Plain(sql.into()));
    }

    pub(super) async fn exchange(&mut self, work: Work<'_>) -> sqlx::Result<Results> {
        let mut commands = mem::take(&mut self.pending);
        if self.is_pooled && self.wants_identity && self.identity.is_none() {
            commands.push_back(Command::Identify);
        }
        if self.is_lent {
            commands.push_back(Command::Fence(doudou_context::random().cast_signed()));
        }
        let is_plain = self.is_lent || self.line.is_none();
        // A pooler that has no session to give closes the connection. A read, or a transaction that
        // has only begun, then moves to another one within `DB_WAIT_MS`.
        let may_move = self.is_pooled
            && self.status == IDLE
            && matches!(commands.front(), Some(Command::Begin(_) | Command::Identify));
        let start = may_move.then(Instant::now);
        let count = commands.len();
        let fetch = !matches!(work, Work::Simple(_) | Work::Run { fetch: false, .. });
        let received = loop {
            self.trip = Trip { commands, fetch, ..Trip::default() };
            let received = match is_plain {
                true => Box::pin(self.send_commands()).await,
                false => self.pipeline(work).await,
            };
            let is_lost = received.as_ref().is_err_and(errors::is_lost);
            let start = start.filter(|_| is_lost && self.trip.commands.len() == count);
            match start.and_then(|start| self.server.wait.checked_sub(start.elapsed())) {
                Some(time_left) => Box::pin(self.reconnect(time_left)).await?,
                None => break received,
            }
            commands = mem::take(&mut self.trip.commands);
        };
        if is_plain {
            received?;
            self.is_lent = false;
            return Box::pin(self.send_work(work)).await;
        }
        self.tenure.is_spoiled |= received.is_err();
        let results = Results(mem::take(&mut self.trip.results));
        if !self.trip.error.is_empty() || !self.trip.notices.is_empty() {
            Box::pin(self.report()).await?;
        }
        received.map(|()| results)
    }

    async fn pipeline(&mut self, work: Work<'_>) -> sqlx::Result<()> {
        // The driver stops reading at an error.
        self.inner.flush().await?;
        let messages = self.write(work);
        self.line.as_mut().expect(PIPELINED).send(&messages.0).await?;
        Ok(self.receive(|_| false).await?)
    }

    /// Logs the notices of the round trip, and fails with its error.
    async fn report(&mut self) -> sqlx::Result<()> {
        self.trip.current = RawRows::default();
        let mut messages = mem::take(&mut self.trip.notices);
        messages.extend(&self.trip.error);
        let line = self.line.as_mut().expect(PIPELINED);
        let replayed = line.replay(&mut self.inner, &messages, self.status).await;
        if self.trip.error.is_empty() {
            self.tenure.is_spoiled |= replayed.is_err();
            return Ok(());
        }
        replayed.and(Err(malformed().into()))
    }

    fn write(&mut self, work: Work<'_>) -> Messages {
        let mut messages = Messages(Vec::with_capacity(512));
        if let Work::Simple(sql) = work
            && self.trip.commands.is_empty()
        {
            messages.query(sql);
            return messages;
        }
        self.statements.write_closes(&mut messages);
        for command in &self.trip.commands {
            match command {
                Command::Identify => {
                    let name = self.statements.own_name();
                    if name.is_empty() || !self.statements.has_own {
                        messages.parse(name, IDENTIFY, &[]);
                    }
                    messages.run(name, Format::Binary);
                    messages.flush();
                }
                _ => messages.run_once(&command.sql(), Format::Text),
            }
        }
        match work {
            Work::None => {}
            Work::Simple(sql) => messages.run_once(sql, Format::Text),
            Work::Query(sql) => messages.run_once(sql, Format::Binary),
            Work::NamedQuery { name, sql } => {
                messages.parse(name, sql, &[]);
                messages.run(name, Format::Binary);
                messages.close(name);
            }
            Work::Describe { name, sql } => {
                messages.parse(name, sql, &[]);
                messages.describe(name);
            }
            Work::Run { statement, preparation, lists, fetch } => {
                let name = self.statements.write_parse(
                    &mut messages,
                    statement,
                    preparation,
                    self.is_pooled,
                );
                let format = if fetch { Format::Binary } else { Format::Text };
                for arguments in lists {
                    messages.run_with(name, arguments, format);
                }
            }
        }
        messages.sync();
        messages
    }

    /// Reads answers until the round trip ends, or until `is_enough`.
    pub(super) async fn receive(&mut self, is_enough: impl Fn(&Trip) -> bool) -> io::Result<()> {
        let Self { line, trip, local, identity, status, statements, is_pooled, .. } = self;
        let take = |message: &[u8]| {
            let mut fields = Fields(message);
            let [kind, ..] = fields.bytes::<5>()?;
            match kind {
                // `DataRow`.
                b'D' if trip.fetch || !trip.commands.is_empty() => trip.current.add(fields)?,
                // `CommandComplete`, whose text ends with a count, and `EmptyQueryResponse`.
                b'C' | b'I' => {
                    let mut rows = mem::take(&mut trip.current);
                    match trip.commands.pop_front() {
                        None => {
                            let count = fields.text().ok().and_then(|tag| tag.rsplit(' ').next());
                            rows.affected = count.and_then(|count| count.parse().ok()).unwrap_or(0);
                            trip.results.push(rows);
                        }
                        Some(Command::Identify) => {
                            *identity = Some(Identity::read(&rows)?);
                            statements.has_own = true;
                        }
                        Some(Command::Original(name)) => {
                            local.note_original(name, rows.value(0, 0));
                        }
                        Some(_) => {}
                    }
                }
                b't' => trip.description = Some(Description::of_parameters(fields)?),
                b'T' if let Some(described) = &mut trip.description => {
                    described.add_columns(fields)?;
                }
                b'E' => trip.error = message.to_vec(),
                b'N' if trip.notices.len() < MAX_NOTICES => trip.notices.extend(message),
                // `ReadyForQuery`.
                b'Z' if trip.commands.is_empty() || !trip.error.is_empty() => {
                    [*status] = fields.bytes()?;
                    identity.take_if(|_| *is_pooled && *status == IDLE);
                    return Ok(true);
                }
                // Acknowledgements, notifications, changed settings, and unwanted rows or notices.
                b'1' | b'2' | b'3' | b'n' | b'A' | b'S' | b'D' | b'T' | b'N' => {}
                _ => return Err(malformed()),
            }
            Ok(is_enough(trip))
        };
        line.as_mut().expect(PIPELINED).receive(take).await
    }
}
