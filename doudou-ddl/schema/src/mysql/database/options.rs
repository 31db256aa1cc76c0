//! The released form of the connection options. Its parsers return the error of migrations, and it
//! can't get another field. doudou-connect does the work.

use std::{fmt, path::PathBuf, str::FromStr, time::Duration};

use doudou_connect::mysql as inner;

use crate::plan::Error;

/// Connection options. Parse them from a URL, or start from [`Default`].
///
/// ```
/// # use doudou_schema::mysql::database::{ConnectOptions, Tls};
/// let options: ConnectOptions = "mysql://jo:p%40ss@db.example:3307/shop?tls=required".parse()?;
/// assert_eq!((&*options.host, options.port, options.tls), ("db.example", 3307, Tls::Required));
/// # Ok::<(), doudou_schema::mysql::database::Error>(())
/// ```
#[derive(Clone, PartialEq, Eq)]
pub struct ConnectOptions {
    /// The host name or address; IPv6 without brackets. Default: `localhost`.
    ///
    /// It can also be a list such as `db1,db2:3307,[::1]`, from which the writer is chosen.
    pub host: String,
    /// The TCP port. Default: 3306.
    pub port: u16,
    /// A Unix socket, which takes precedence over host and port.
    pub socket: Option<PathBuf>,
    /// The user name. Default: `root`.
    pub user: String,
    /// The password. It never appears in errors or `Debug` output.
    pub password: Option<String>,
    /// The database name.
    pub schema: String,
    /// The requested connection charset: `utf8mb4`, `utf8mb3` or `utf8`. The connection always uses
    /// `utf8mb4`, which includes the other two.
    pub charset: Option<String>,
    /// Whether the connection is encrypted.
    pub tls: Tls,
    /// A PEM file of CAs to trust instead of the system's. If set, every TLS connection
    /// verifies the server certificate, also in the modes `Preferred` and `Required`.
    pub tls_ca: Option<PathBuf>,
    /// A PEM file with the client certificate. Requires `tls_key`.
    pub tls_cert: Option<PathBuf>,
    /// A file with the key of the client's certificate.
    pub tls_key: Option<PathBuf>,
    /// Timeout for establishing the connection. Default: 10 s.
    pub connect_timeout: Duration,
    /// The time for which a statement keeps trying to lock its table, in waits of 1 s. MySQL waits
    /// at least once; MariaDB also accepts 0. Default: 10 s.
    pub lock_wait_timeout: Duration,
}

/// Whether a connection is encrypted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub enum Tls {
    /// Never uses TLS.
    Disabled,
    /// Uses TLS if the server supports it.
    #[default]
    Preferred,
    /// Fails unless the server supports TLS.
    Required,
    /// Like `Required`, and verifies the server certificate against the trusted CAs.
    VerifyCa,
    /// Like `VerifyCa`, and verifies that the certificate matches the host name.
    VerifyIdentity,
}

/// Converts from one form of the options to the other.
macro_rules! convert {
    ($from:ident, $to:ident $(, $unset:ident)*) => {
        impl From<$from::Tls> for $to::Tls {
            fn from(tls: $from::Tls) -> Self {
                match tls {
                    $from::Tls::Disabled => Self::Disabled,
                    $from::Tls::Preferred => Self::Preferred,
                    $from::Tls::Required => Self::Required,
                    $from::Tls::VerifyCa => Self::VerifyCa,
                    $from::Tls::VerifyIdentity => Self::VerifyIdentity,
                }
            }
        }

        impl From<&$from::ConnectOptions> for $to::ConnectOptions {
            fn from(options: &$from::ConnectOptions) -> Self {
                let options = options.clone();
                Self {
                    host: options.host,
                    port: options.port,
                    socket: options.socket,
                    user: options.user,
                    password: options.password,
                    schema: options.schema,
                    charset: options.charset,
                    tls: options.tls.into(),
                    tls_ca: options.tls_ca,
                    tls_cert: options.tls_cert,
                    tls_key: options.tls_key,
                    connect_timeout: options.connect_timeout,
                    lock_wait_timeout: options.lock_wait_timeout,
                    $($unset: Default::default(),)*
                }
            }
        }
    };
}
convert!(self, inner, client_zone, session_zone, declaration);
convert!(inner, self);

impl FromStr for Tls {
    type Err = Error;

    /// Parses `disabled`, `preferred`, `required`, `verify_ca` or `verify_identity`. Ignores case
    /// and accepts `-` for `_`.
    fn from_str(text: &str) -> Result<Self, Error> {
        Ok(text.parse::<inner::Tls>()?.into())
    }
}

impl Default for ConnectOptions {
    fn default() -> Self {
        (&inner::ConnectOptions::default()).into()
    }
}

impl fmt::Debug for ConnectOptions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&inner::ConnectOptions::from(self), f)
    }
}

/// Formats the options as `user@host:port/schema`, without the password.
impl fmt::Display for ConnectOptions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&inner::ConnectOptions::from(self), f)
    }
}

impl FromStr for ConnectOptions {
    type Err = Error;

    /// Parses `mysql://user:password@host:port/schema?tls=required`, or the same with `mariadb://`.
    /// Omitted parts keep their defaults. Several `host:port` are separated by commas.
    ///
    /// The parameters are `socket`, `charset`, `tls`, `tls-ca`, `tls-cert`, `tls-key` (or sqlx's
    /// `ssl-mode`, `sslca`, …), `connect-timeout` and `lock-wait-timeout` (seconds). As in sqlx,
    /// other parameters are ignored.
    fn from_str(url: &str) -> Result<Self, Error> {
        Self::parse_url(url).map(|(options, _)| options)
    }
}

impl ConnectOptions {
    /// Parses a URL as [`FromStr`] does. Also returns the names of the parameters that have no
    /// effect, such as a misspelled one or sqlx's `statement-cache-capacity`.
    ///
    /// # Errors
    /// Fails if the URL is malformed, or ambiguous because of an unescaped password.
    pub fn parse_url(url: &str) -> Result<(Self, Vec<String>), Error> {
        let (options, mut ignored) = inner::ConnectOptions::parse_url(url)?;
        // This form has no field for a zone.
        if options.time_zone().is_some_and(|zone| !zone.is_utc()) {
            ignored.push("timezone".to_owned());
        }
        Ok(((&options).into(), ignored))
    }
}
