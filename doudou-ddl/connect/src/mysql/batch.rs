//! Sends batches of statements over a connection.

use doudou_model::lexer::{self, Syntax, is_at};
use futures_util::TryStreamExt as _;
use sqlx::{
    AssertSqlSafe, Either, Row as _,
    mysql::{MySqlConnectOptions, MySqlConnection, MySqlRow},
};

use super::{ConnectOptions, error, login};
use crate::Error;

/// The most statements in the packet that follows a failed statement.
const STATEMENTS_AFTER_FAILURE: usize = 32;

/// A logged-in connection without any session setup.
#[derive(Debug)]
pub struct Batcher {
    /// The driver's connection.
    pub inner: MySqlConnection,
    /// The options with which the login succeeded.
    pub driver: MySqlConnectOptions,
    /// The server's `max_allowed_packet`, in bytes.
    pub packet: usize,
    /// The number of round trips since the login.
    pub round_trips: u64,
    /// Whether a proxy refuses a packet with several statements, or runs only the first.
    pub sends_singly: bool,
}

impl Batcher {
    /// Connects and logs in. TLS options that had no effect are added to `warnings`.
    pub async fn open(options: &ConnectOptions, warnings: &mut Vec<String>) -> Result<Self, Error> {
        let (inner, driver) = login::open(options, warnings).await?;
        Ok(Self { inner, driver, packet: 1 << 20, round_trips: 0, sends_singly: false })
    }

    /// Sends statements, as one packet if possible, and reads their results up to the first error.
    ///
    /// Not cancel-safe: a dropped future leaves unread results, which the next query skips.
    pub async fn query(&mut self, statements: String) -> Answer {
        if !self.sends_singly {
            return self.send(statements).await;
        }

        let mut combined = Answer { sets: Vec::new(), error: None };
        for statement in split(&statements) {
            let answer = self.send(statement.to_owned()).await;
            combined.sets.extend(answer.sets);
            if answer.error.is_some() {
                combined.error = answer.error;
                break;
            }
        }
        combined
    }

    /// Sends one packet, and reads its results up to the first error.
    async fn send(&mut self, statements: String) -> Answer {
        self.round_trips += 1;
        let mut answer = Answer { sets: Vec::new(), error: None };
        let mut rows = Vec::new();
        let mut stream = sqlx::raw_sql(AssertSqlSafe(statements)).fetch_many(&mut self.inner);
        loop {
            match stream.try_next().await {
                Ok(Some(Either::Right(row))) => rows.push(Row::read(&row)),
                // The driver marks the end of each statement with a summary.
                Ok(Some(Either::Left(_))) => answer.sets.push(std::mem::take(&mut rows)),
                Ok(None) => return answer,
                Err(error) => {
                    answer.error = Some(error);
                    return answer;
                }
            }
        }
    }

    /// Sends statements in as few packets as possible and continues after a failed one. Returns one
    /// result per statement. Fails only if the connection is lost.
    pub async fn query_each(&mut self, statements: &[String]) -> Result<Each, sqlx::Error> {
        let mut answers: Each = Vec::with_capacity(statements.len());
        let mut max_statements = usize::MAX;
        while answers.len() < statements.len() {
            let unanswered = &statements[answers.len()..];
            let count = packet_length(unanswered, self.packet).min(max_statements);
            let answer = self.query(unanswered[..count].join(";\n")).await;

            // A failure discards the rest of its packet, which must then be sent again. So packets
            // are kept short after one, and grow again while they succeed.
            max_statements = if answer.error.is_some() {
                STATEMENTS_AFTER_FAILURE
            } else {
                max_statements.saturating_mul(2)
            };

            answers.extend(answer.sets.into_iter().map(Ok));
            match answer.error {
                Some(error) if error::is_lost(&error) => return Err(error),
                Some(error) => answers.push(Err(error)),
                None => {}
            }
        }
        Ok(answers)
    }
}

/// The rows or the error of each statement.
pub type Each = Vec<Result<Vec<Row>, sqlx::Error>>;

/// The results of statements sent in one packet.
#[derive(Debug)]
pub struct Answer {
    /// The rows of each successful statement, in order.
    pub sets: Vec<Vec<Row>>,
    /// The error that stopped the batch.
    pub error: Option<sqlx::Error>,
}

impl Answer {
    /// Returns the rows of all statements, or the error with `doing` as its context.
    pub fn complete(self, doing: &str) -> Result<Vec<Vec<Row>>, Error> {
        match self.error {
            Some(error) => Err(Error::server(doing, &error)),
            None => Ok(self.sets),
        }
    }
}

/// A row in the text protocol.
#[derive(Debug)]
pub struct Row(Vec<Option<Vec<u8>>>);

impl Row {
    fn read(row: &MySqlRow) -> Self {
        Self((0..row.len()).map(|n| row.try_get_unchecked(n).unwrap_or_default()).collect())
    }

    /// Returns the bytes of column `n`, or `None` for `NULL`.
    pub fn bytes(&self, n: usize) -> Option<&[u8]> {
        self.0.get(n)?.as_deref()
    }

    /// Replaces the bytes of column `n`.
    pub fn replace(&mut self, n: usize, bytes: Vec<u8>) {
        if let Some(column) = self.0.get_mut(n) {
            *column = Some(bytes);
        }
    }

    /// Returns column `n` as text, or an empty string for `NULL`.
    pub fn text(&self, n: usize) -> String {
        String::from_utf8_lossy(self.bytes(n).unwrap_or_default()).into_owned()
    }

    /// Returns column `n` as an unsigned integer, or `None` if it is not one.
    pub fn number(&self, n: usize) -> Option<u64> {
        std::str::from_utf8(self.bytes(n)?).ok()?.parse().ok()
    }

    /// Returns all columns as texts.
    pub fn texts(&self) -> Vec<Option<String>> {
        (0..self.0.len()).map(|n| self.bytes(n).map(|_| self.text(n))).collect()
    }

    /// Returns the last column as text.
    pub fn last(&self) -> String {
        self.text(self.0.len().saturating_sub(1))
    }
}

/// Splits SQL at the semicolons outside of the bodies of triggers.
fn split(sql: &str) -> Vec<&str> {
    let tokens: Vec<_> = lexer::code(sql, Syntax::BACKTICKS).collect();
    let mut statements = Vec::new();
    // The start of the current statement, as an offset in bytes and as the index of a token.
    let mut start = 0;
    let mut first_token = 0;
    // The number of open `BEGIN … END` blocks of a trigger.
    let mut depth = 0;

    for (at, token) in tokens.iter().enumerate() {
        let follows = |words| at > 0 && tokens[at - 1].is(words);
        if token.is(";") && depth == 0 {
            statements.push(&sql[start..token.start]);
            start = token.start + 1;
            first_token = at + 1;
        } else if token.is("BEGIN") {
            // Outside of a trigger, it begins a transaction. In `NEW.begin`, it is a column.
            let is_in_trigger =
                tokens[first_token].is("CREATE") && is_at(&tokens, first_token + 1, "TRIGGER");
            if is_in_trigger && !follows(".") {
                depth += 1;
            }
        } else if token.is("END") {
            // The `END` of a `CASE` expression follows a value. `END IF` and the end of a loop
            // close no `BEGIN` either.
            let closes_block = follows("; BEGIN") && !is_at(&tokens, at + 1, "IF CASE WHILE LOOP");
            if closes_block {
                depth -= 1;
            }
        }
    }

    statements.push(&sql[start..]);
    statements.retain(|statement| !statement.trim().is_empty());
    statements
}

/// Returns the number of statements that fit into one packet, at least 1.
fn packet_length(statements: &[String], bytes: usize) -> usize {
    // Half the limit leaves room for separators and large results.
    let budget = bytes / 2;
    let mut used = 0;
    for (count, statement) in statements.iter().enumerate() {
        used += statement.len() + ";\n".len();
        if used > budget {
            return count.max(1);
        }
    }
    statements.len().max(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn statements_are_split_outside_of_texts_and_trigger_bodies() {
        let trigger = " CREATE TRIGGER t BEFORE INSERT ON a FOR EACH ROW BEGIN IF NEW.begin THEN \
                       SET NEW.b = CASE WHEN 1 THEN 2 END; END IF; \
                       WHILE 0 DO SET @a = 1; END WHILE; l: LOOP LEAVE l; END LOOP; END";
        let all = ["SELECT ';', `;`", " BEGIN", trigger, "\nUNLOCK TABLES"];
        assert_eq!(split(&(all.join(";") + "; ")), all);
    }

    #[test]
    fn statements_are_batched_up_to_the_packet_limit() {
        let statements: Vec<String> =
            ["aaaa", "bbbb", "cc", "a very long statement", "d"].map(str::to_owned).into();
        assert_eq!(packet_length(&statements, 24), 2);
        assert_eq!(packet_length(&statements[3..], 24), 1);
        assert_eq!(packet_length(&statements, 100), 5);
    }
}
