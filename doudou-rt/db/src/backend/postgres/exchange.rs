//! One round trip: the commands that have waited for it, and a statement.
//!
//! A pipeline sends them together. Otherwise [`super::plain`] sends the two parts in turn.

use std::borrow::Cow;
use std::collections::VecDeque;
use std::time::Instant;
use std::{io, mem};

use doudou_schema::postgres::names::string;

use super::errors;
use super::fields::malformed;
use super::link::PostgresLink;
use super::rows::RawRows;
use super::server::Identity;
use super::statements::{Described, Preparation};
use super::types::Description;

/// The status of a session outside a transaction.
pub(super) const IDLE: u8 = b'I';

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

/// The state of the latest round trip. It outlasts a dropped future, so that its session can be stopped.
#[derive(Default)]
pub(super) struct Trip {
    /// The commands that have not completed.
    pub(super) commands: VecDeque<Command>,
    pub(super) fetch: bool,
    pub(super) current: RawRows,
    pub(super) results: Vec<RawRows>,
    pub(super) description: Option<Description>,
    pub(super) notices: Vec<u8>,
    pub(super) error: Vec<u8>,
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
                #[cfg(feature = "pipeline")]
                false => self.pipeline(work).await,
                _ => Box::pin(self.send_commands()).await,
            };
            let is_lost = received.as_ref().is_err_and(errors::is_lost);
            let start = start.filter(|_| is_lost && self.trip.commands.len() == count);
            match start.and_then(|start| self.server.wait.checked_sub(start.elapsed())) {
                Some(time_left) => Box::pin(self.reconnect(time_left)).await?,
                None => break received,
            }
            commands = mem::take(&mut self.trip.commands);
        };
        #[cfg(feature = "pipeline")]
        if !is_plain {
            return self.finish_trip(received).await;
        }
        received?;
        self.is_lent = false;
        Box::pin(self.send_work(work)).await
    }
}
