//! Classifies connection errors, and describes each with its cause and a suggested fix.

use doudou_model::postgres::names::identifier;
use sqlx::error::DatabaseError;

use super::Options;
use crate::network;

/// The error text for a server that doesn't support TLS. sqlx and the TLS relay use the same text.
pub(super) const NO_TLS: &str = "server does not support TLS";

/// SQLSTATE codes. A connection pooler reports every rejected login as a protocol violation.
pub(super) const PROTOCOL_VIOLATION: &str = "08P01";
pub(super) const NOT_AUTHORIZED: &str = "28000";
const TOO_MANY_CONNECTIONS: &str = "53300";

/// The SQLSTATE codes of a server that is shutting down, has crashed, or accepts no connections yet.
const SERVER_IS_UNAVAILABLE: [&str; 3] = ["57P01", "57P02", "57P03"];

/// The SQLSTATE of errors that come from the TLS relay itself, and not from the server.
pub(super) const RELAY_FAILURE: &str = "08R01";

/// Fragments of the error messages with which `PgBouncer` reports a temporary condition, after
/// which a login can be retried.
const POOLER_IS_FULL: [&str; 2] = ["no more connections allowed", "connections exceeded"];
const POOLER_IS_WAITING: [&str; 7] = [
    "_timeout",
    "cannot connect to server",
    "does not allow connections",
    "is disabled",
    "server conn crashed",
    "server_login_retry",
    "shutting down",
];

/// Classification of a failed login by whether a retry may succeed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Retryability {
    /// A permanent failure: the connection settings or the account are wrong, so retrying won't
    /// help.
    Lasting,
    /// A temporary failure: the server is unreachable, restarting, or not yet promoted to primary.
    Passing,
    /// A temporary failure: the connection limit of the server or the role is reached.
    Full,
}

impl Retryability {
    pub(super) fn of(error: &sqlx::Error) -> Self {
        if has_state(error, TOO_MANY_CONNECTIONS) || pooler_says(error, &POOLER_IS_FULL) {
            return Self::Full;
        }
        if let sqlx::Error::Io(error) = error {
            // The TLS library reports an invalid certificate as `InvalidData`. Retrying won't fix
            // it.
            let is_invalid = error.kind() == std::io::ErrorKind::InvalidData;
            return if is_invalid { Self::Lasting } else { Self::Passing };
        }

        let is_unavailable = SERVER_IS_UNAVAILABLE.iter().any(|state| has_state(error, state))
            || has_state(error, RELAY_FAILURE)
            || pooler_says(error, &POOLER_IS_WAITING);
        if is_unavailable { Self::Passing } else { Self::Lasting }
    }
}

/// Whether a pooler has rejected the login with a message that contains one of `fragments`.
fn pooler_says(error: &sqlx::Error, fragments: &[&str]) -> bool {
    let message = error.to_string();
    // The message about a rejected startup parameter quotes its name, and a name such as
    // `statement_timeout` contains a fragment by chance.
    has_state(error, PROTOCOL_VIOLATION)
        && !message.contains("startup parameter")
        && fragments.iter().any(|fragment| message.contains(fragment))
}

pub(super) fn has_state(error: &sqlx::Error, state: &str) -> bool {
    error.as_database_error().and_then(DatabaseError::code).is_some_and(|code| code == state)
}

/// Formats a network or server error for the user. Connection errors also get a suggested fix.
pub fn describe(error: &sqlx::Error) -> String {
    let Some(server) = error.as_database_error() else { return describe_driver_error(error) };
    let state = server.code().unwrap_or_default();
    let message = server.message();
    let advice = match &*state {
        RELAY_FAILURE => return message.to_owned(),
        "28P01" => "the password is wrong, or there is no such role",
        NOT_AUTHORIZED => {
            "the role must exist and have LOGIN, and a line of the server's pg_hba.conf must \
             admit it from this address, with or without TLS as `sslmode` says"
        }
        TOO_MANY_CONNECTIONS => "wait, lower DB_POOL_SIZE, or raise the server's limit",
        "57P03" => "the server is starting, stopping or recovering; try again",
        "25006" => "the server is read-only; use the primary",
        _ => return format!("{message} (SQLSTATE {state})"),
    };
    format!("{message}: {advice}")
}

fn describe_driver_error(error: &sqlx::Error) -> String {
    let text = network::describe(error);
    let advice = match error {
        sqlx::Error::Tls(_) if text.contains(NO_TLS) => {
            "turn `ssl` on in the server, or connect unencrypted with `sslmode=disable`"
        }
        sqlx::Error::Io(_) if text.contains("not valid for name") => {
            "connect by a name in the certificate's subjectAltName, or use `sslmode=verify-ca`"
        }
        sqlx::Error::Io(_) if text.contains("UnknownIssuer") => {
            "name the CA's certificate with `sslrootcert=FILE`"
        }
        sqlx::Error::Protocol(_) if text.contains("authentication") => {
            "pg_hba.conf must ask for a password or a client certificate"
        }
        sqlx::Error::Protocol(_) => "check that PostgreSQL listens on this port",
        _ => return text,
    };
    format!("{text}; {advice}")
}

/// Formats the error of a failed login, with advice that names the database and role of `options`.
pub(super) fn of_login(error: &sqlx::Error, options: &Options) -> String {
    let text = describe(error);
    let database = identifier(&options.database);
    let user = identifier(&options.user);
    // sqlx fails on a name or password that `SASLprep` rejects, whereas libpq then uses the raw
    // text. sqlx also doesn't escape `,` and `=` in the role name.
    if text.to_lowercase().contains("saslprep") {
        return "the driver can't log in with this name or password; choose a password without \
                control characters, emoji and mixed writing directions"
            .to_owned();
    }
    if has_state(error, PROTOCOL_VIOLATION) && options.user.contains([',', '=']) {
        return format!("{text}; the driver can't log in as a role with `,` or `=` in its name");
    }
    match error.as_database_error().and_then(DatabaseError::code).as_deref() {
        Some("3D000") => {
            format!("there is no such database; create it: CREATE DATABASE {database} OWNER {user}")
        }
        Some("28P01") if options.password.is_none() => {
            format!("{text}; none is in the URL or in PGPASSWORD, so ~/.pgpass must have it")
        }
        Some("42501") => format!("{text}; the role needs CONNECT on the database {database}"),
        Some(PROTOCOL_VIOLATION) if text.contains("startup parameter") => {
            format!("{text}: {}", set_on_role(options, "name", "value"))
        }
        Some(PROTOCOL_VIOLATION) if Retryability::of(error) == Retryability::Lasting => {
            format!("{text}; check the password, and the pooler's lists of databases and users")
        }
        _ => text,
    }
}

/// Returns the advice for a setting that a connection pooler doesn't forward to the server: make it
/// the role's default with `ALTER ROLE`.
pub(super) fn set_on_role(options: &Options, name: &str, value: &str) -> String {
    format!(
        "a pooler doesn't pass `options` and `schema` on; make the setting the role's default, \
         and let the pooler reconnect: ALTER ROLE {} SET {name} = {value}",
        identifier(&options.user)
    )
}
