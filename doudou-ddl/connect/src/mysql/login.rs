//! Connects and logs in, with or without TLS.

use doudou_model::mysql::sql;
use sqlx::ConnectOptions as _;
use sqlx::mysql::{MySqlConnectOptions, MySqlConnection, MySqlSslMode};

use super::{ConnectOptions, Tls, error, relay};
use crate::Error;
use crate::network;
use crate::relay::Keepalives;

/// `ER_ACCESS_DENIED_ERROR`.
const ACCESS_DENIED: u16 = 1045;
/// `ER_BAD_DB_ERROR`.
const UNKNOWN_DATABASE: u16 = 1049;

/// A connection, and the driver's options for further ones like it.
type Login = (MySqlConnection, MySqlConnectOptions);

/// Connects and logs in. Each way in which TLS is weaker than it appears is added to `warnings`.
pub(super) async fn open(
    options: &ConnectOptions,
    warnings: &mut Vec<String>,
) -> Result<Login, Error> {
    check(options)?;
    let message =
        match tokio::time::timeout(options.connect_timeout, log_in(options, warnings)).await {
            Ok(Ok(login)) => return Ok(login),
            Ok(Err(error)) => describe_failure(&error, options),
            Err(_elapsed) => network::no_answer(options.connect_timeout),
        };
    Err(Error::Connect { to: options.to_string(), message })
}

/// Describes a failed login, with the advice that depends on the options.
fn describe_failure(error: &sqlx::Error, options: &ConnectOptions) -> String {
    let is_plain_socket = options.socket.is_some() && options.tls == Tls::Disabled;
    match error::code(error) {
        Some(UNKNOWN_DATABASE) => format!(
            "there is no such database; create it: CREATE DATABASE {}",
            sql::identifier(&options.schema)
        ),
        Some(ACCESS_DENIED) if is_plain_socket => format!(
            "{}, or the account uses caching_sha2_password, which needs TLS on sockets",
            error::describe(error)
        ),
        _ => error::describe(error),
    }
}

/// Fails for options with which no server could be used.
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
    let ConnectOptions { tls_ca, tls_cert, tls_key, .. } = options;
    network::check_tls_files(tls_ca.as_deref(), tls_cert.as_deref(), tls_key.as_deref())
}

/// Logs in. `Preferred` falls back to plain text, unless a CA file asks for verification.
async fn log_in(
    options: &ConnectOptions,
    warnings: &mut Vec<String>,
) -> Result<Login, sqlx::Error> {
    warn_of_weak_settings(options, warnings);

    let driver = match options.tls {
        Tls::Disabled => direct(options, MySqlSslMode::Disabled),
        // The driver would trust the system's CAs too, so a CA file needs the relay.
        _ if let Some(ca) = &options.tls_ca => relay::route(account(options), options, ca)?,
        Tls::Preferred if is_local(options) => direct(options, MySqlSslMode::Preferred),
        // The driver's own fall-back would be silent.
        Tls::Preferred | Tls::Required => direct(options, MySqlSslMode::Required),
        Tls::VerifyCa => direct(options, MySqlSslMode::VerifyCa),
        Tls::VerifyIdentity => direct(options, MySqlSslMode::VerifyIdentity),
    };
    let error = match connect_with_keepalives(&driver).await {
        Ok(connection) => return Ok((connection, driver)),
        Err(error) if options.tls == Tls::Preferred && options.tls_ca.is_none() => error,
        Err(error) => return Err(error),
    };

    let Some((mode, cause)) = fallback(&error) else { return Err(error) };
    let driver = direct(options, mode);
    let connection = connect_with_keepalives(&driver).await?;
    warnings.push(format!(
        "the connection to the database is not encrypted: {cause}; `tls=required` in the URL \
         refuses this, and `tls=disabled` accepts it"
    ));
    Ok((connection, driver))
}

/// Adds a warning for TLS settings that protect less than they appear to.
fn warn_of_weak_settings(options: &ConnectOptions, warnings: &mut Vec<String>) {
    let has_ca = options.tls_ca.is_some();
    if options.tls == Tls::Disabled && (has_ca || options.tls_cert.is_some()) {
        warnings.push("TLS is disabled, so the certificate files are not used".to_owned());
    }
    if options.tls == Tls::VerifyCa && !has_ca {
        warnings.push(
            "verify_ca without a CA file accepts any public certificate for any name: set \
             `tls-ca`, or use `tls=verify_identity`"
                .to_owned(),
        );
    }
}

/// Returns the mode for a second attempt after `Preferred` has failed with `error`, and the cause
/// for the warning. Returns `None` if the error must stand.
fn fallback(error: &sqlx::Error) -> Option<(MySqlSslMode, String)> {
    if error.to_string().contains(error::NO_TLS) {
        return Some((MySqlSslMode::Preferred, "the server offers no TLS".to_owned()));
    }
    if network::is_failed_handshake(error) {
        return Some((MySqlSslMode::Disabled, cause_of(error)));
    }
    None
}

/// Connects as the driver does, and sends TCP keepalives to a server on another machine.
pub async fn connect_with_keepalives(
    driver: &MySqlConnectOptions,
) -> sqlx::Result<MySqlConnection> {
    let host = driver.get_host().trim_matches(['[', ']']);
    if driver.get_socket().is_some() || network::is_loopback(host) {
        return driver.connect().await;
    }

    let mut driver = driver.clone();
    if let Some(tunnel) = Keepalives::default().tunnel(host, driver.get_port(), "").await? {
        driver = driver.socket(tunnel);
    }
    driver.connect().await
}

/// Returns the driver's options without the address and TLS.
fn account(options: &ConnectOptions) -> MySqlConnectOptions {
    let driver = MySqlConnectOptions::new()
        .username(&options.user)
        .database(&options.schema)
        // The set-up of a session sets these itself.
        .pipes_as_concat(false)
        .no_engine_substitution(false)
        .timezone(None)
        .set_names(false)
        .disable_statement_logging();
    match options.password.as_ref().filter(|password| !password.is_empty()) {
        Some(password) => driver.password(password),
        None => driver,
    }
}

/// Returns the driver's options for a connection without the relay.
fn direct(options: &ConnectOptions, mode: MySqlSslMode) -> MySqlConnectOptions {
    let mut driver = account(options).host(&options.host).port(options.port).ssl_mode(mode);
    if let Some(socket) = &options.socket {
        driver = driver.socket(socket);
    }
    if let (Some(cert), Some(key)) = (&options.tls_cert, &options.tls_key) {
        driver = driver.ssl_client_cert(cert).ssl_client_key(key);
    }
    driver
}

/// Whether the connection never leaves this machine.
fn is_local(options: &ConnectOptions) -> bool {
    options.socket.is_some() || network::is_loopback(&options.host)
}

/// Describes a failed handshake for the warning about an unencrypted connection.
fn cause_of(error: &sqlx::Error) -> String {
    match error {
        sqlx::Error::Io(error) => format!("the TLS handshake failed: {error}"),
        error => error::describe(error),
    }
}
