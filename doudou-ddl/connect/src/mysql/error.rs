//! Database errors, each with its cause and a suggested fix.

use sqlx::mysql::MySqlDatabaseError;

use crate::Error;
use crate::network;

/// The driver's message, and the relay's, for a server without TLS.
pub(super) const NO_TLS: &str = "server does not support TLS";

/// The SQLSTATE of errors that come from the TLS relay itself, and not from the server.
pub(super) const RELAY_FAILURE: &str = "08R01";

/// `ER_NO_SUCH_TABLE`.
pub(super) const NO_SUCH_TABLE: u16 = 1146;

impl Error {
    /// Describes a query that failed on MySQL or MariaDB while `doing` something.
    pub fn server(doing: impl Into<String>, error: &sqlx::Error) -> Self {
        Self::Server { doing: doing.into(), code: code(error), message: describe(error) }
    }
}

/// Returns the server's error code.
pub fn code(error: &sqlx::Error) -> Option<u16> {
    let error = error.as_database_error()?;
    Some(error.try_downcast_ref::<MySqlDatabaseError>()?.number())
}

/// Whether the connection was lost, which leaves the outcome of the last statement unknown.
pub fn is_lost(error: &sqlx::Error) -> bool {
    match code(error) {
        Some(code) => matches!(code, 1053 | 1077..=1079 | 1927 | 2006 | 2013 | 3169 | 4031),
        None => matches!(error, sqlx::Error::Io(_) | sqlx::Error::Protocol(_)),
    }
}

/// Whether another session's lock is the cause: a timeout, a deadlock, or a failed `NOWAIT`.
pub fn is_busy(error: &sqlx::Error) -> bool {
    matches!(code(error), Some(1205 | 1213 | 3572))
}

/// Whether the server has refused a statement, as opposed to a lost connection or a busy table.
pub fn is_refusal(error: &sqlx::Error) -> bool {
    const KILLED: u16 = 1317;
    !is_lost(error) && !is_busy(error) && code(error).is_some_and(|code| code != KILLED)
}

/// Whether a change doesn't support the requested `ALGORITHM` or `LOCK`.
pub fn is_about_algorithm(error: &sqlx::Error) -> bool {
    matches!(code(error), Some(1800 | 1845 | 1846 | 4092))
        || error.to_string().contains("ALGORITHM=")
}

/// Describes the failure of a statement of the plan.
pub fn of_statement(error: &sqlx::Error) -> String {
    let description = describe(error);
    if is_lost(error) {
        return format!("{description}: the statement may have completed; the next plan shows it");
    }
    description
}

/// Describes an error and suggests a fix.
pub fn describe(error: &sqlx::Error) -> String {
    if let Some(message) = relay_failure(error) {
        return message.to_owned();
    }
    if let (Some(code), Some(error)) = (code(error), error.as_database_error()) {
        return describe_server_error(code, error.message());
    }
    match error {
        sqlx::Error::Protocol(message) if message.contains("authentication plugin") => {
            // Strip the driver's source location.
            let message = message.split(" (").next().unwrap_or(message);
            format!(
                "{message}: the account must use caching_sha2_password, mysql_native_password or \
                 sha256_password"
            )
        }
        error if error.to_string().contains(NO_TLS) => format!(
            "{}: the settings require it; turn TLS on in the server, or remove the options of TLS \
             and write `tls=disabled`",
            network::describe(error)
        ),
        error => network::describe(error),
    }
}

/// Returns the message of an error that the TLS relay reported.
fn relay_failure(error: &sqlx::Error) -> Option<&str> {
    let error = error.as_database_error()?;
    if error.code()? == RELAY_FAILURE { Some(error.message()) } else { None }
}

fn describe_server_error(code: u16, message: &str) -> String {
    let message = message.trim_end_matches(['.', ' ', '\n']);
    if matches!(code, 1142 | 1143)
        && let Some((privilege, _)) = message.split_once(" command denied")
    {
        return format!("the privilege {privilege} is missing: {message}");
    }

    // Error 1005 wraps an error of the engine. Its advice is about foreign keys, which only the
    // engine's error 150 concerns.
    let advice_applies = code != 1005 || message.contains("errno: 150");
    match advice(code) {
        Some(advice) if advice_applies => format!("{message}: {advice}"),
        _ => format!("{message} (error {code})"),
    }
}

/// Returns the suggested fix for a server error code.
fn advice(code: u16) -> Option<&'static str> {
    Some(match code {
        1045 | 1698 => "the password is wrong, or there is no such account for this host",
        1044 => "the account has no privilege on this database; GRANT it",
        1227 | 1370 | 1410 | 1419 => "the account lacks a privilege; GRANT it or use another one",
        1820 | 1862 => "the account's password has expired; set a new one",
        3118 | 4151 => "the account is locked",
        1040 | 1203 | 1226 => "too many connections; wait, or raise the limit",
        1129 | 1130 => "the server blocks this host; allow it on the server",
        1290 | 1792 | 1836 => "the server is read-only; use the primary",
        1205 => {
            "another session uses the table (SHOW PROCESSLIST shows it); end it or wait longer, \
             and run again"
        }
        1213 => "another session changed the same rows; run again",
        1317 | 3024 | 1969 => "the statement was killed or timed out; run again",
        1053 | 1077..=1079 | 1927 | 2006 | 2013 | 3169 | 4031 => {
            "the connection was lost; run again"
        }
        1062 | 1586 => "rows have duplicate values in a unique key; fix them and run again",
        1048 | 1138 | 1364 => "rows have NULL in a NOT NULL column; fix them and run again",
        1265 | 1366 | 1406 | 1264 | 1292 | 1367 => {
            "rows hold values that don't fit the new type; fix them and run again"
        }
        3819 | 4025 => "rows violate the check; fix them and run again",
        1451 | 1452 | 1216 | 1217 => "rows reference missing parent rows; fix them and run again",
        1215 | 1005 | 3780 => {
            "both sides of a foreign key need the same type, charset and collation, and the \
             referenced columns need an index"
        }
        1822 | 1823 | 6125 => "the referenced columns need a unique or primary key",
        1832 | 1833 | 3730 => "a foreign key blocks the change",
        1553 => "a foreign key needs this index",
        1674 => {
            "the server's binary log can't replicate this default; remove the default, \
             or run without the log"
        }
        1118 | 1117 | 139 => "the row is too wide; make columns shorter or use TEXT or BLOB",
        1071 | 1709 => "give the index a prefix length, such as name(191)",
        1115 | 1273 | 1253 => {
            "this server doesn't know the charset or collation, or they don't fit"
        }
        1286 => "this server lacks the storage engine",
        1114 | 1021 | 3675 | 28 => "the disk is full; make room and run again",
        1845 | 1846 | 1800 | 1221 => "choose another algorithm or lock, or none",
        1102 | 1103 | 1059 => "the name is too long or contains an invalid character",
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_privilege_is_named() {
        assert_eq!(
            describe_server_error(1142, "ALTER command denied to user 'a'@'b' for table 't'"),
            "the privilege ALTER is missing: ALTER command denied to user 'a'@'b' for table 't'"
        );
    }

    #[test]
    fn an_unknown_error_keeps_its_number() {
        assert_eq!(describe_server_error(1, "Odd."), "Odd (error 1)");
    }
}
