//! Writes a round trip to the socket on which sqlx has logged in, and reads its answers.
//!
//! A round trip has one `Sync`, and so stops at its first error.
//!
//! sqlx has no pipeline: it awaits `ReadyForQuery` before each `Parse` and `Bind`. tokio-postgres
//! has one, but ends each statement with `Sync`, so a write would commit by itself if the `BEGIN`
//! before it failed. It also owns its session, so `Db::sqlx` could not take part in a transaction,
//! and `Error::Other` would no longer hold sqlx's error.

use std::{io, mem};

use sqlx::Connection as _;

use super::exchange::{Command, IDLE, Results, Trip, Work};
use super::fields::{Fields, malformed};
use super::link::PostgresLink;
use super::messages::{Format, Messages};
use super::rows::RawRows;
use super::server::{IDENTIFY, Identity};
use super::types::Description;

/// The bytes of notices from which a round trip logs no further ones.
const MAX_NOTICES: usize = 1 << 20;
const PIPELINED: &str = "only a connection with a pipeline gets here";

impl PostgresLink {
    pub(super) async fn pipeline(&mut self, work: Work<'_>) -> sqlx::Result<()> {
        // The driver stops reading at an error.
        self.inner.flush().await?;
        let messages = self.write(work);
        self.line.as_mut().expect(PIPELINED).send(&messages.0).await?;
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
