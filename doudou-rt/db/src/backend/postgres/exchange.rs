//! Performs one round trip: sends the deferred commands, such as `BEGIN`, followed by a statement.
//!
//! The pipeline sends both parts together. Without it, [`super::plain`] sends one after the other.

use std::borrow::Cow;
use std::collections::VecDeque;
use std::time::Instant;
use std::{io, mem};

use doudou_model::postgres::names::string;

use super::errors;
use super::fields::malformed;
use super::physical::PostgresPhysical;
use super::rows::RawRows;
use super::server::Identity;
use super::statements::{Described, Preparation};
use super::types::Description;

/// The transaction status in `ReadyForQuery` of a session that is not in a transaction.
pub(super) const IDLE: u8 = b'I';

/// An internal statement, such as `BEGIN` or `SAVEPOINT`. It can be deferred and sent together with
/// the next statement, which doesn't depend on its response.
pub(super) enum Command {
    Begin(Cow<'static, str>),
    Plain(Cow<'static, str>),
    /// Reads the current value of the named setting before it is first changed, so that it can be
    /// restored.
    Original(String),
    /// Asks which server process the pooler has assigned, so that a statement can be cancelled. The
    /// server sends this response before it starts the next statement.
    Identify,
    /// Selects this random number after application code has used the sqlx connection.
    ///
    /// Getting the number back proves that no earlier responses are left unread. sqlx alone can't
    /// tell, because it loses count after an interrupted `COPY`.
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

/// The main request of a round trip, which is sent after the deferred commands.
#[derive(Clone, Copy)]
pub(super) enum Work<'a> {
    None,
    /// Runs a statement without arguments, and discards its rows.
    Simple(&'a str),
    /// Runs a query without arguments, and returns its rows.
    Query(&'a str),
    /// Runs a query without arguments as a named prepared statement, which is closed in the same
    /// round trip.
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

/// The progress of the latest round trip. It is stored in the connection and not in the future, so
/// that after a cancellation the server's session can still be identified and stopped.
#[derive(Default)]
pub(super) struct Trip {
    /// The deferred commands of this round trip for which the server has not yet reported
    /// completion.
    pub(super) commands: VecDeque<Command>,
    pub(super) fetch: bool,
    pub(super) current: RawRows,
    pub(super) results: Vec<RawRows>,
    pub(super) description: Option<Description>,
    pub(super) notices: Vec<u8>,
    pub(super) error: Vec<u8>,
}

impl Trip {
    /// After an error, returns whether a deferred command failed, which means that the main
    /// statement did not run.
    pub(super) fn has_failed_early(&self) -> bool {
        !self.commands.is_empty()
    }

    pub(super) fn awaits_identity(&self) -> bool {
        matches!(self.commands.back(), Some(Command::Identify))
    }
}

/// The results of a round trip's main request, one for each execution of the statement.
pub(super) struct Results(pub(super) Vec<RawRows>);

impl Results {
    pub(super) fn last(mut self) -> io::Result<RawRows> {
        self.0.pop().ok_or_else(malformed)
    }
}

impl PostgresPhysical {
    /// Queues an internal statement, to be sent at the start of the next round trip.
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
        let is_plain = self.is_lent || self.shared_socket.is_none();

        // A pooler closes the connection if it has no server session available. If nothing has run
        // yet (a read, or the start of a transaction), reconnect and retry until `DB_WAIT_MS` is
        // over.
        let may_reconnect = self.is_pooled
            && self.status == IDLE
            && matches!(commands.front(), Some(Command::Begin(_) | Command::Identify));
        let start = if may_reconnect { Some(Instant::now()) } else { None };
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
            let has_run_nothing = self.trip.commands.len() == count;
            let time_left = match start {
                Some(start) if is_lost && has_run_nothing => {
                    self.server.wait.checked_sub(start.elapsed())
                }
                _ => None,
            };
            let Some(time_left) = time_left else { break received };
            Box::pin(self.reconnect(time_left)).await?;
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
