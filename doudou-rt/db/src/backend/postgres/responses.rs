//! Parses the server's messages during a pipelined round trip. It does no I/O.

use std::{io, mem};

use super::exchange::{Command, IDLE, Trip};
use super::fields::{Fields, malformed};
use super::local::Local;
use super::server::Identity;
use super::types::Description;

/// The size in bytes of collected notices at which further notices of the same round trip are
/// dropped.
const MAX_NOTICES: usize = 1 << 20;

/// The parts of a connection's state that the server's messages update.
pub(super) struct Parser<'a> {
    pub(super) trip: &'a mut Trip,
    pub(super) local: &'a mut Local,
    pub(super) identity: &'a mut Option<Identity>,
    /// The transaction status of the last `ReadyForQuery`.
    pub(super) status: &'a mut u8,
    /// Whether the query of [`Command::Identify`], which finds the server process, is already
    /// prepared on the server.
    pub(super) has_identify: &'a mut bool,
    pub(super) is_pooled: bool,
}

impl Parser<'_> {
    /// Processes one server message, including its header. Returns `true` if it is the
    /// `ReadyForQuery` that ends the round trip.
    #[inline]
    pub(super) fn read(&mut self, message: &[u8]) -> io::Result<bool> {
        let trip = &mut *self.trip;
        let mut fields = Fields(message);
        let [kind, ..] = fields.bytes::<5>()?;
        match kind {
            // `DataRow`: keep it if the caller wants rows, or if it answers a deferred command.
            b'D' if trip.fetch || !trip.commands.is_empty() => trip.current.add(fields)?,
            // `CommandComplete` or `EmptyQueryResponse` ends one statement. The tag of
            // `CommandComplete` ends with the number of affected rows.
            b'C' | b'I' => {
                let mut rows = mem::take(&mut trip.current);
                match trip.commands.pop_front() {
                    None => {
                        let count = fields.text().ok().and_then(|tag| tag.rsplit(' ').next());
                        rows.affected = count.and_then(|count| count.parse().ok()).unwrap_or(0);
                        trip.results.push(rows);
                    }
                    Some(Command::Identify) => {
                        *self.identity = Some(Identity::read(&rows)?);
                        *self.has_identify = true;
                    }
                    Some(Command::Original(name)) => {
                        self.local.note_original(name, rows.value(0, 0));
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
            // `ReadyForQuery` ends the round trip. It is valid only after all deferred commands
            // have completed, or after an error.
            b'Z' if trip.commands.is_empty() || !trip.error.is_empty() => {
                [*self.status] = fields.bytes()?;
                // After a transaction, a pooler may give its server process to another client.
                if self.is_pooled && *self.status == IDLE {
                    *self.identity = None;
                }
                return Ok(true);
            }
            // Ignored messages: acknowledgements, `NotificationResponse`, `ParameterStatus`, and
            // rows or notices that aren't needed.
            b'1' | b'2' | b'3' | b'n' | b'A' | b'S' | b'D' | b'T' | b'N' => {}
            _ => return Err(malformed()),
        }
        Ok(false)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The type and the body of a message.
    type Message<'a> = (u8, &'a [u8]);

    /// A row with the values `ab`, `NULL` and the empty string.
    const ROW: Message<'_> = (b'D', b"\0\x03\0\0\0\x02ab\xff\xff\xff\xff\0\0\0\0");
    const PARAMETERS: Message<'_> = (b't', b"\0\x01\0\0\0\x17");
    const COLUMNS: Message<'_> =
        (b'T', b"\0\x01id\0\0\0\0\0\0\0\0\0\0\x14\0\x08\xff\xff\xff\xff\0\0");
    const BEGUN: Message<'_> = (b'C', b"BEGIN\0");
    const ERROR: Message<'_> = (b'E', b"SERROR\0C23505\0Mduplicate\0\0");

    /// Parses the responses to `BEGIN` and a query. Returns the trip and the transaction status.
    fn parse(messages: &[Message<'_>]) -> io::Result<(Trip, u8)> {
        let commands = [Command::Begin("BEGIN".into())].into();
        let mut trip = Trip { commands, fetch: true, ..Trip::default() };
        let mut status = IDLE;
        let mut parser = Parser {
            trip: &mut trip,
            local: &mut Local::default(),
            identity: &mut None,
            status: &mut status,
            has_identify: &mut false,
            is_pooled: false,
        };
        for &(kind, body) in messages {
            let length = (body.len() as u32 + 4).to_be_bytes();
            assert_eq!(parser.read(&[&[kind][..], &length, body].concat())?, kind == b'Z');
        }
        Ok((trip, status))
    }

    #[test]
    fn each_statement_gets_its_own_rows_despite_asynchronous_messages() {
        let responses: [Message<'_>; _] =
            [ROW, BEGUN, ROW, ROW, (b'C', b"INSERT 0 2\0"), (b'C', b"SELECT 0\0"), (b'Z', b"T")];
        for position in 0..responses.len() {
            for kind in *b"ANS" {
                let mut messages = responses.to_vec();
                messages.insert(position, (kind, b"\0"));
                let (trip, status) = parse(&messages).unwrap();
                let counts = trip.results.iter().map(|rows| (rows.count, rows.affected));
                assert_eq!(counts.collect::<Vec<_>>(), [(2, 2), (0, 0)]);
                let values = [0, 1, 2].map(|column| trip.results[0].value(1, column));
                assert_eq!(values, [Some(&b"ab"[..]), None, Some(b"")]);
                assert_eq!((status, trip.notices.is_empty()), (b'T', kind != b'N'));
            }
        }
    }

    #[test]
    fn an_error_shows_whether_the_statement_has_started() {
        assert!(parse(&[ERROR, (b'Z', b"I")]).unwrap().0.has_failed_early());
        let (trip, status) = parse(&[BEGUN, ROW, ERROR, (b'Z', b"E")]).unwrap();
        assert!(!trip.has_failed_early() && trip.results.is_empty());
        assert_eq!((&trip.error[5..], status), (ERROR.1, b'E'));
    }

    #[test]
    fn a_description_has_the_types_of_parameters_and_columns() {
        let description = parse(&[PARAMETERS, COLUMNS]).unwrap().0.description.unwrap();
        assert_eq!(description.parameters, [23]);
        let column = super::super::types::Types::default().columns(&description).next().unwrap();
        assert_eq!([column.name, column.ty.name], ["id", "int8"]);
    }

    #[test]
    fn truncated_and_unexpected_messages_are_errors() {
        for (kind, body) in [ROW, PARAMETERS, COLUMNS, (b'Z', b"I")] {
            for length in 0..body.len() {
                assert!(parse(&[BEGUN, PARAMETERS, (kind, &body[..length])]).is_err());
            }
        }
        assert!(parse(&[(b'Z', b"I")]).is_err(), "`BEGIN` has no response");
        assert!(parse(&[BEGUN, (b'G', b"\0\0\0")]).is_err(), "`COPY` is not supported");
    }

    #[test]
    fn a_flood_of_notices_takes_bounded_memory() {
        let (trip, _) = parse(&vec![(b'N', &[0; 1019][..]); 3000]).unwrap();
        assert_eq!(trip.notices.len(), MAX_NOTICES);
    }
}
