//! Writes the messages of a round trip to the socket that is shared with sqlx, and reads the
//! responses. The [parent module](super) explains the design.
//!
//! A round trip has a single `Sync`, so the server skips everything after the first error.
//!
//! Existing drivers can't do this. sqlx has no pipelining: it waits for `ReadyForQuery` before each
//! `Parse` and `Bind`. tokio-postgres has pipelining, but ends each statement with `Sync`, so a
//! write would be autocommitted if the `BEGIN` before it failed. It also owns its session, so
//! `Db::sqlx` could not take part in a transaction, and `Error::Other` would no longer hold sqlx's
//! error.

use std::{io, mem};

use super::exchange::{Command, Results, Trip, Work};
use super::fields::malformed;
use super::messages::{Format, Messages};
use super::physical::PostgresPhysical;
use super::responses::Parser;
use super::rows::RawRows;
use super::server::IDENTIFY;

const PIPELINED: &str = "only a connection with a pipeline gets here";

impl PostgresPhysical {
    pub(super) async fn pipeline(&mut self, work: Work<'_>) -> sqlx::Result<()> {
        self.shared_socket.as_mut().expect(PIPELINED).drain(&mut self.inner).await?;
        let messages = self.write(work);
        self.shared_socket.as_mut().expect(PIPELINED).send(&messages.0).await?;
        Ok(self.receive(|_| false).await?)
    }

    pub(super) async fn finish_trip(
        &mut self,
        received: sqlx::Result<()>,
    ) -> sqlx::Result<Results> {
        self.tenure.is_spoiled |= received.is_err();
        let results = Results(mem::take(&mut self.trip.results));
        if !self.trip.error.is_empty() || !self.trip.notices.is_empty() {
            Box::pin(self.report()).await?;
        }
        received.map(|()| results)
    }

    /// Replays the round trip's notices and error to sqlx, which logs the notices and builds the
    /// `sqlx::Error`. Fails with that error, if there is one.
    async fn report(&mut self) -> sqlx::Result<()> {
        self.trip.current = RawRows::default();
        let mut messages = mem::take(&mut self.trip.notices);
        messages.extend(&self.trip.error);
        let shared_socket = self.shared_socket.as_mut().expect(PIPELINED);
        let replayed = shared_socket.replay(&mut self.inner, &messages, self.status).await;
        if self.trip.error.is_empty() {
            self.tenure.is_spoiled |= replayed.is_err();
            return Ok(());
        }
        // sqlx should have failed with the server's error.
        replayed?;
        Err(malformed().into())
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
                    let name = self.statements.identify_name();
                    if name.is_empty() || !self.statements.has_identify {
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

    /// Reads and parses the server's responses until `ReadyForQuery`, or until `is_enough` returns
    /// `true`.
    pub(super) async fn receive(&mut self, is_enough: impl Fn(&Trip) -> bool) -> io::Result<()> {
        let Self { shared_socket, trip, local, identity, status, statements, is_pooled, .. } = self;
        let has_identify = &mut statements.has_identify;
        let mut parser =
            Parser { trip, local, identity, status, has_identify, is_pooled: *is_pooled };
        let take = |message: &[u8]| Ok(parser.read(message)? || is_enough(parser.trip));
        shared_socket.as_mut().expect(PIPELINED).receive(take).await
    }
}
