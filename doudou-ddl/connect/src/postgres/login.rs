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

fn is_local(host: &Host) -> bool {
    host.is_socket()
        || host.address.map_or(network::is_loopback(&host.name), |address| address.is_loopback())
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
    let mut tunnel = None;
    if let Some(keepalives) = options.keepalives.filter(|_| options.may_tunnel && !is_local(host)) {
        let name = host.address.map_or_else(|| host.name.clone(), |address| address.to_string());
        let suffix = format!("/.s.PGSQL.{}", host.port);
        tunnel = keepalives.tunnel(name.trim_matches(['[', ']']), host.port, &suffix).await?;
    }
    let connection = tunnel.iter().fold(driver.clone(), PgConnectOptions::socket).connect().await?;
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
    let Some(schema) = options.schema.as_ref().filter(|_| !options.is_pooled) else {
        return negotiate(account, options, host, warnings).await;
    };
    let path: Vec<_> =
        [schema].into_iter().chain(&options.later_schemas).map(|name| identifier(name)).collect();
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
    // The options are built from a URL, because only then does sqlx read `.pgpass` and leave
    // `options` unchanged. sqlx prepends the process's PGOPTIONS, so that value isn't passed again.
    let exported = std::env::var("PGOPTIONS").ok();
    let startup = options.startup.as_ref().filter(|startup| Some(*startup) != exported.as_ref());
    let stored = || host.is_socket().then(|| passfile::for_socket(options, host))?;
    let password = options.password.clone().or_else(stored);
    let mut url = format!("postgres://localhost:{}?", host.port);
    for (name, value) in [
        ("host", Some(&host.name)),
        ("user", Some(&options.user)),
        ("password", password.as_ref()),
        ("dbname", Some(&options.database)),
        ("options", startup),
    ] {
        url.extend(
            value.map(|value| format!("{name}={}&", utf8_percent_encode(value, NON_ALPHANUMERIC))),
        );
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
    Ok(host.address.into_iter().fold(driver, PgConnectOptions::hostaddr))
}

/// Connects with or without TLS, according to `sslmode`. Only `prefer` falls back to plain text.
async fn negotiate(
    mut driver: PgConnectOptions,
    options: &Options,
    host: &Host,
    warnings: &mut Vec<String>,
) -> sqlx::Result<Login> {
    let tls = &options.tls;
    let identity = tls.certificate.clone().zip(tls.key.clone());
    if let Some((certificate, key)) = &identity {
        driver = driver.ssl_client_cert(certificate).ssl_client_key(key);
    }
    let mode = match tls.mode {
        // As in libpq, TLS is never used over a Unix socket.
        _ if host.is_socket() => PgSslMode::Disable,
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
    let is_local = is_local(host);
    let mode = if is_local { PgSslMode::Prefer } else { PgSslMode::Require };
    let is_refused = |error: &sqlx::Error| error::has_state(error, error::NOT_AUTHORIZED);
    let first = match connect(driver.clone().ssl_mode(mode), options, host).await {
        Err(error) if network::is_failed_handshake(&error) || is_refused(&error) => error,
        result => return result,
    };
    let connection = match connect(driver.ssl_mode(PgSslMode::Disable), options, host).await {
        Err(second) if is_refused(&first) && is_refused(&second) => return Err(first),
        result => result?,
    };
    if !is_local {
        warnings.push(format!(
            "the connection to the database is not encrypted: {}; `sslmode=require` in the URL \
             refuses this, and `sslmode=disable` accepts it",
            network::describe(&first)
        ));
    }
    Ok(connection)
}
