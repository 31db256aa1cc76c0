//! Opens a connection and sends batches of statements.

use futures_util::TryStreamExt as _;
use sqlx::{
    AssertSqlSafe, ConnectOptions as _, Either, Row as _,
    mysql::{MySqlConnectOptions, MySqlConnection, MySqlRow, MySqlSslMode},
};

use super::{ConnectOptions, Error, Tls, error};
use crate::sql;

/// A logged-in connection without any session setup.
pub(super) struct Link {
    pub(super) inner: MySqlConnection,
    /// The options with which the login succeeded.
    pub(super) driver: MySqlConnectOptions,
    /// The server's `max_allowed_packet`, in bytes.
    pub(super) packet: usize,
    pub(super) round_trips: u64,
}

impl Link {
    /// Connects and logs in. TLS options that had no effect are added to `warnings`.
    pub(super) async fn open(
        options: &ConnectOptions,
        warnings: &mut Vec<String>,
    ) -> Result<Self, Error> {
        check(options)?;
        let failed = |error: &sqlx::Error| Error::Connect {
            to: options.to_string(),
            message: match error::code(error) {
                Some(1049) => format!(
                    "there is no such database; create it: CREATE DATABASE {}",
                    sql::identifier(&options.schema)
                ),
                Some(1045) if options.socket.is_some() && options.tls == Tls::Disabled => format!(
                    "{}, or the account uses caching_sha2_password, which needs TLS on sockets",
                    error::describe(error)
                ),
                _ => error::describe(error),
            },
        };
        let (inner, driver) =
            tokio::time::timeout(options.connect_timeout, log_in(options, warnings))
                .await
                .map_err(|_| Error::Connect {
                    to: options.to_string(),
                    message: format!(
                        "no answer within {} s; check the host, the port and firewalls",
                        options.connect_timeout.as_secs()
                    ),
                })?
                .map_err(|error| failed(&error))?;
        Ok(Self { inner, driver, packet: 1 << 20, round_trips: 0 })
    }

    /// Sends statements as one packet and reads all their results.
    ///
    /// Not cancel-safe: a dropped future leaves unread results, which the next query skips.
    pub(super) async fn query(&mut self, statements: String) -> Answer {
        self.round_trips += 1;
        let mut answer = Answer { sets: Vec::new(), error: None };
        let mut rows = Vec::new();
        let mut stream = sqlx::raw_sql(AssertSqlSafe(statements)).fetch_many(&mut self.inner);
        loop {
            match stream.try_next().await {
                Ok(Some(Either::Right(row))) => rows.push(Row::read(&row)),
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
    pub(super) async fn query_each(&mut self, statements: &[String]) -> Result<Each, sqlx::Error> {
        let mut answers: Each = Vec::with_capacity(statements.len());
        // A failure discards the rest of its packet, so packets are kept short after one.
        let mut window = usize::MAX;
        while let Some(rest) = statements.get(answers.len()..).filter(|rest| !rest.is_empty()) {
            let (packet, _) = rest.split_at(packet_length(rest, self.packet).min(window));
            let answer = self.query(packet.join(";\n")).await;
            window = if answer.error.is_some() { 32 } else { window.saturating_mul(2) };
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
pub(super) type Each = Vec<Result<Vec<Row>, sqlx::Error>>;

/// The results of statements sent in one packet.
pub(super) struct Answer {
    /// The rows of each successful statement, in order.
    pub(super) sets: Vec<Vec<Row>>,
    /// The error that stopped the batch.
    pub(super) error: Option<sqlx::Error>,
}

impl Answer {
    /// Returns the rows of all statements, or the error with `doing` as its context.
    pub(super) fn complete(self, doing: &str) -> Result<Vec<Vec<Row>>, Error> {
        match self.error {
            Some(error) => Err(Error::server(doing, &error)),
            None => Ok(self.sets),
        }
    }
}

/// A row in the text protocol.
pub(super) struct Row(Vec<Option<Vec<u8>>>);

impl Row {
    fn read(row: &MySqlRow) -> Self {
        Self((0..row.len()).map(|n| row.try_get_unchecked(n).unwrap_or_default()).collect())
    }

    /// Returns the bytes of column `n`, or `None` for `NULL`.
    pub(super) fn bytes(&self, n: usize) -> Option<&[u8]> {
        self.0.get(n)?.as_deref()
    }

    /// Returns column `n` as text, or an empty string for `NULL`.
    pub(super) fn text(&self, n: usize) -> String {
        String::from_utf8_lossy(self.bytes(n).unwrap_or_default()).into_owned()
    }

    /// Returns column `n` as an unsigned integer, or `None` if it is not one.
    pub(super) fn number(&self, n: usize) -> Option<u64> {
        std::str::from_utf8(self.bytes(n)?).ok()?.parse().ok()
    }

    /// Returns the last column as text.
    pub(super) fn last(&self) -> String {
        self.text(self.0.len().saturating_sub(1))
    }
}

fn check(options: &ConnectOptions) -> Result<(), Error> {
    if options.schema.is_empty() {
        return Err(Error::Options(
            "no database is named: add it after the host, as in mysql://host/database".to_owned(),
        ));
    }
    if let Some(charset) = &options.charset
        && !["utf8mb4", "utf8mb3", "utf8"].contains(&&*charset.to_ascii_lowercase())
    {
        return Err(Error::Options(format!(
            "the connection's charset `{charset}` can't carry every name and comment: leave it \
             out or write utf8mb4; tables have their own charset"
        )));
    }
    if options.tls_cert.is_some() != options.tls_key.is_some() {
        return Err(Error::Options(
            "the client certificate and its key must be given together".to_owned(),
        ));
    }
    for (file, label) in [
        (&options.tls_ca, "CERTIFICATE"),
        (&options.tls_cert, "CERTIFICATE"),
        (&options.tls_key, "PRIVATE KEY"),
    ] {
        let Some(file) = file else { continue };
        let invalid = |problem| Error::Options(format!("{} {problem}", file.display()));
        let pem =
            std::fs::read(file).map_err(|error| invalid(format!("can't be read: {error}")))?;
        if !String::from_utf8_lossy(&pem).contains(&format!("{label}-----")) {
            return Err(invalid(format!("holds no {} in PEM format", label.to_lowercase())));
        }
    }
    Ok(())
}

/// Logs in. `Preferred` falls back to plain text, but never after a failed verification.
async fn log_in(
    options: &ConnectOptions,
    warnings: &mut Vec<String>,
) -> Result<(MySqlConnection, MySqlConnectOptions), sqlx::Error> {
    let has_ca = options.tls_ca.is_some();
    let mode = match options.tls {
        Tls::Disabled => MySqlSslMode::Disabled,
        Tls::Preferred if !has_ca => MySqlSslMode::Preferred,
        Tls::Required if !has_ca => MySqlSslMode::Required,
        Tls::Preferred | Tls::Required | Tls::VerifyCa => MySqlSslMode::VerifyCa,
        Tls::VerifyIdentity => MySqlSslMode::VerifyIdentity,
    };
    if options.tls == Tls::Disabled && (has_ca || options.tls_cert.is_some()) {
        warnings.push("TLS is disabled, so the certificate files are not used".to_owned());
    }
    let mut connect = MySqlConnectOptions::new()
        .host(&options.host)
        .port(options.port)
        .username(&options.user)
        .database(&options.schema)
        .ssl_mode(mode)
        // `session::configure` sets these itself.
        .pipes_as_concat(false)
        .no_engine_substitution(false)
        .timezone(None)
        .set_names(false)
        .disable_statement_logging();
    if let Some(socket) = &options.socket {
        connect = connect.socket(socket);
    }
    if let Some(password) = options.password.as_ref().filter(|password| !password.is_empty()) {
        connect = connect.password(password);
    }
    if let Some(file) = &options.tls_ca {
        connect = connect.ssl_ca(file);
    }
    if let (Some(cert), Some(key)) = (&options.tls_cert, &options.tls_key) {
        connect = connect.ssl_client_cert(cert).ssl_client_key(key);
    }
    match connect.connect().await {
        Err(error) if options.tls == Tls::Preferred && no_tls(&error) => {
            if has_ca {
                if !error.to_string().contains("server does not support TLS") {
                    return Err(error);
                }
                warnings.push("the server offers no TLS, so the CA file is not used".to_owned());
            }
            let connect = connect.ssl_mode(MySqlSslMode::Disabled);
            Ok((connect.connect().await?, connect))
        }
        other => Ok((other?, connect)),
    }
}

fn no_tls(error: &sqlx::Error) -> bool {
    match error {
        sqlx::Error::Tls(_) => true,
        sqlx::Error::Io(error) => error.kind() == std::io::ErrorKind::InvalidData,
        _ => false,
    }
}

/// Returns the number of statements that fit into one packet, at least 1.
fn packet_length(statements: &[String], bytes: usize) -> usize {
    // Half the limit leaves room for separators and large results.
    let most = bytes / 2;
    let mut sum = 0;
    let fits = |statement: &&String| {
        sum += statement.len() + 2;
        sum <= most
    };
    statements.iter().take_while(fits).count().clamp(1, statements.len().max(1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn statements_are_batched_up_to_the_packet_limit() {
        let statements: Vec<String> =
            ["aaaa", "bbbb", "cc", "a very long statement", "d"].map(str::to_owned).into();
        assert_eq!(packet_length(&statements, 24), 2);
        assert_eq!(packet_length(&statements[3..], 24), 1);
        assert_eq!(packet_length(&statements, 100), 5);
    }
}
