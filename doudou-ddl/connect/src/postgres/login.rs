//! Logs in to one server, with or without TLS.

use std::fmt;

use doudou_model::postgres::names::identifier;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use sqlx::ConnectOptions as _;
use sqlx::postgres::{PgConnectOptions, PgConnection, PgSslMode};

use super::options::{Host, Options};
use super::tls::Mode;
use super::{SharedSocket, error, passfile, relay};
use crate::network;

type Login = (PgConnection, Driver, Option<SharedSocket>);

/// The sqlx options with which a login succeeded, for opening another connection. If the login used
/// a [`SharedSocket`], they don't include the CA file.
pub struct Driver(pub Box<PgConnectOptions>);

/// Prints only the type's name, because the options include the password.
impl fmt::Debug for Driver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Driver")
    }
}

/// Whether a connection to the host never leaves this machine.
fn is_local(host: &Host) -> bool {
    if host.is_socket() {
        return true;
    }
    match host.address {
        Some(address) => address.is_loopback(),
        None => network::is_loopback(&host.name),
    }
}

/// Connects without the TLS relay.
///
/// Without a shared socket, a remote server is reached through a tunnel that adds TCP keepalives,
/// if the options allow that. A local server needs no tunnel, because its loss is noticed at once.
async fn connect(driver: PgConnectOptions, options: &Options, host: &Host) -> sqlx::Result<Login> {
    #[cfg(feature = "pipeline")]
    if options.wants_shared_socket {
        let (connection, shared_socket) =
            Box::pin(super::dial::connect(driver.clone(), options, host)).await?;
        return Ok((connection, Driver(Box::new(driver)), Some(shared_socket)));
    }

    // A tunnel serves one connection, so the returned options must not lead to it.
    let mut for_this_connection = driver.clone();
    if let Some(keepalives) = options.keepalives
        && options.may_tunnel
        && !is_local(host)
    {
        let name = host.address_or_name();
        let suffix = format!("/.s.PGSQL.{}", host.port);
        let tunnel = keepalives.tunnel(name.trim_matches(['[', ']']), host.port, &suffix).await?;
        if let Some(tunnel) = tunnel {
            for_this_connection = for_this_connection.socket(tunnel);
        }
    }
    let connection = for_this_connection.connect().await?;
    Ok((connection, Driver(Box::new(driver)), None))
}

/// Logs in to one host. Adds a warning if `sslmode=prefer` falls back to an unencrypted connection
/// to a remote host.
pub(super) async fn log_in(
    options: &Options,
    host: &Host,
    warnings: &mut Vec<String>,
) -> sqlx::Result<Login> {
    let account = account(options, host)?;
    let schema = match &options.schema {
        Some(schema) if !options.is_pooled => schema,
        _ => return negotiate(account, options, host, warnings).await,
    };

    let mut path = vec![identifier(schema)];
    path.extend(options.later_schemas.iter().map(|name| identifier(name)));
    let with_schema = account.clone().options([("search_path", path.join(","))]);
    match negotiate(with_schema, options, host, warnings).await {
        // A pooler rejects the startup parameter `options`, so retry without the search path. The
        // schema may be the role's default anyway, which the caller verifies after the login.
        Err(error) if error::has_state(&error, error::PROTOCOL_VIOLATION) => {
            negotiate(account, options, host, warnings).await
        }
        result => result,
    }
}

/// Builds the sqlx options for the host, user, password and database. TLS is configured later.
fn account(options: &Options, host: &Host) -> sqlx::Result<PgConnectOptions> {
    let password = match &options.password {
        Some(password) => Some(password.clone()),
        None if host.is_socket() => passfile::for_socket(options, host),
        None => None,
    };
    // sqlx prepends the process's PGOPTIONS, so that value isn't passed again.
    let exported = std::env::var("PGOPTIONS").ok();
    let startup = if options.startup == exported { None } else { options.startup.as_ref() };

    // The options are built from a URL, because only then does sqlx read `.pgpass` and leave
    // `options` unchanged.
    let mut url = format!("postgres://localhost:{}?", host.port);
    for (name, value) in [
        ("host", Some(&host.name)),
        ("user", Some(&options.user)),
        ("password", password.as_ref()),
        ("dbname", Some(&options.database)),
        ("options", startup),
    ] {
        if let Some(value) = value {
            url += &format!("{name}={}&", utf8_percent_encode(value, NON_ALPHANUMERIC));
        }
    }

    let driver = url
        .parse::<PgConnectOptions>()?
        .application_name(&options.application_name)
        .statement_cache_capacity(options.statement_cache_capacity)
        // Poolers reject the startup parameter `extra_float_digits`, and the server prints floats
        // exactly without it.
        .extra_float_digits(None)
        // Overrides the CA file that sqlx would take from PGSSLROOTCERT by itself.
        .ssl_root_cert_from_pem(Vec::new())
        .disable_statement_logging();
    match host.address {
        Some(address) => Ok(driver.hostaddr(address)),
        None => Ok(driver),
    }
}

/// Connects with or without TLS, according to `sslmode`. Only `prefer` falls back to plain text.
async fn negotiate(
    mut driver: PgConnectOptions,
    options: &Options,
    host: &Host,
    warnings: &mut Vec<String>,
) -> sqlx::Result<Login> {
    let tls = &options.tls;
    if let (Some(certificate), Some(key)) = (&tls.certificate, &tls.key) {
        driver = driver.ssl_client_cert(certificate).ssl_client_key(key);
    }

    let mode = match tls.mode {
        // As in libpq, TLS is never used over a Unix socket.
        _ if host.is_socket() => PgSslMode::Disable,
        // sqlx would trust the system's CAs besides the CA file. A shared socket runs TLS itself,
        // and any other connection needs the relay.
        _ if tls.ca.is_some() && options.wants_shared_socket => PgSslMode::VerifyFull,
        _ if tls.ca.is_some() => {
            let driver = relay::route(driver, relay::route_to(options, host))?;
            return Ok((driver.connect().await?, Driver(Box::new(driver)), None));
        }
        Mode::Disable => PgSslMode::Disable,
        Mode::Prefer => return prefer_tls(driver, options, host, warnings).await,
        Mode::Require => PgSslMode::Require,
        Mode::VerifyCa | Mode::VerifyFull => PgSslMode::VerifyFull,
    };
    connect(driver.ssl_mode(mode), options, host).await
}

/// Implements `sslmode=prefer`: tries TLS, and then plain text. sqlx's own fallback isn't enough:
/// it gives no warning, and doesn't retry when `pg_hba.conf` rejects the encrypted connection.
async fn prefer_tls(
    driver: PgConnectOptions,
    options: &Options,
    host: &Host,
    warnings: &mut Vec<String>,
) -> sqlx::Result<Login> {
    // `Require` keeps sqlx from falling back silently. A local host needs no warning.
    let is_local = is_local(host);
    let mode = if is_local { PgSslMode::Prefer } else { PgSslMode::Require };
    let is_refused = |error: &sqlx::Error| error::has_state(error, error::NOT_AUTHORIZED);
    let tls_error = match connect(driver.clone().ssl_mode(mode), options, host).await {
        Err(error) if network::is_failed_handshake(&error) || is_refused(&error) => error,
        result => return result,
    };

    let connection = match connect(driver.ssl_mode(PgSslMode::Disable), options, host).await {
        Ok(connection) => connection,
        // If the server refuses both, the error of the preferred attempt is reported.
        Err(error) if is_refused(&tls_error) && is_refused(&error) => return Err(tls_error),
        Err(error) => return Err(error),
    };
    if !is_local {
        warnings.push(format!(
            "the connection to the database is not encrypted: {}; `sslmode=require` in the URL \
             refuses this, and `sslmode=disable` accepts it",
            network::describe(&tls_error)
        ));
    }
    Ok(connection)
}
