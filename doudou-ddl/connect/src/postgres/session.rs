//! Chooses one of the configured hosts, logs in, and detects the server's version, its replication
//! role, and any connection pooler.

use doudou_model::postgres::names::{identifier, string};
use sqlx::postgres::{PgConnection, PgRow};
use sqlx::{AssertSqlSafe, Connection as _, Executor as _, Row as _};

use super::error::Retryability;
use super::options::{Host, Options, Wanted};
use super::{balancer, error, login, syntax};
use crate::Error;
use crate::network;
use crate::relay::Keepalives;
use crate::topology::{self, Rank};

/// The oldest supported version, as in `server_version_num`.
const OLDEST: u32 = 140_000;

/// Selects the server's version, standby status, read-only status and current schema, and whether a
/// pooler is in between.
///
/// The pooler is detected by the four settings that sqlx sends at startup. A pooler logs in to the
/// server earlier and applies them with `SET`, so their `source` in `pg_settings` isn't `client`.
const PROBE: &str = "\
    SELECT current_setting('server_version_num')::int, current_setting('server_version'),
           pg_catalog.pg_is_in_recovery(), current_setting('transaction_read_only')::bool,
           current_schema()::text, count(*) < 4
    FROM pg_catalog.pg_settings
    WHERE source = 'client'
      AND name IN ('application_name', 'client_encoding', 'DateStyle', 'TimeZone')";

/// The row of [`PROBE`].
struct Probe {
    /// The version as in `server_version_num`.
    version: u32,
    /// The version as the server shows it to people.
    version_name: String,
    is_standby: bool,
    is_read_only: bool,
    /// The first schema of the search path that exists and that the role may use.
    current_schema: Option<String>,
    is_pooled: bool,
}

impl Probe {
    fn from_row(row: &PgRow) -> sqlx::Result<Self> {
        Ok(Self {
            version: row.try_get::<i32, _>(0)?.unsigned_abs(),
            version_name: row.try_get(1)?,
            is_standby: row.try_get(2)?,
            is_read_only: row.try_get(3)?,
            current_schema: row.try_get(4)?,
            is_pooled: row.try_get(5)?,
        })
    }
}

/// An open connection.
#[derive(Debug)]
#[non_exhaustive]
pub struct Opened {
    /// The connection. Its time zone is UTC.
    pub connection: PgConnection,
    /// The connection's shared socket, if the options ask for one. Dropping it closes the
    /// connection, so keep it as long as `connection`.
    pub shared_socket: Option<super::SharedSocket>,
    /// The server's version, as in `server_version_num`: 150004 is 15.4.
    pub version: u32,
    /// Whether the connection goes through a pooler such as `PgBouncer`.
    ///
    /// Each transaction may then run in a different server session, so settings, advisory locks and
    /// prepared statements must not outlive their transaction.
    pub is_pooled: bool,
    /// Whether transactions are read-only, as on a standby.
    pub is_read_only: bool,
    /// Warnings that the connection is less secure than it may appear, for example because it isn't
    /// encrypted.
    pub warnings: Vec<String>,
    /// The options for another connection to the same server.
    pub server: Options,
    /// The sqlx options for another connection to the same server, for code that lets sqlx connect
    /// by itself.
    pub driver: login::Driver,
    /// How well the server suits `target_session_attrs`; the lowest value is best. [`rank`] can
    /// check it again later.
    pub rank: Rank,
    /// Whether Pgpool-II may route reads to a standby. Only [`open`] detects that; otherwise it is
    /// `false`.
    pub is_balanced: bool,
    is_standby: bool,
}

/// Connects to the first host that responds and matches `target_session_attrs`. Hosts that didn't
/// respond to earlier attempts are tried last.
///
/// # Errors
/// Fails if no host is usable, with the cause for each, or if a certificate file can't be used.
pub async fn open(options: &Options) -> Result<Opened, Error> {
    let tls = &options.tls;
    network::check_tls_files(tls.ca.as_deref(), tls.certificate.as_deref(), tls.key.as_deref())?;

    let mut opened = attempt(options)
        .await
        .map_err(|(message, _)| Error::Connect { to: options.to_string(), message })?;
    opened.is_balanced = !opened.is_pooled
        && Box::pin(balancer::spreads_reads(&mut opened.connection, &opened.server.hosts[0])).await;
    Ok(opened)
}

/// Connects like [`open`], but its error also tells the caller whether a retry may succeed.
///
/// # Errors
/// Fails with the cause for each host, and the most hopeful [`Retryability`] among the hosts.
pub async fn attempt(options: &Options) -> Result<Opened, (String, Retryability)> {
    let candidates: Vec<_> = options
        .hosts
        .iter()
        .map(|host| Candidate { options: options.clone(), host: host.clone() })
        .collect();
    let failures = match Box::pin(topology::choose(&candidates)).await {
        Ok((opened, rank)) => return Ok(Opened { rank, ..opened }),
        Err(failures) => failures,
    };

    let mut causes = Vec::new();
    let mut most_hopeful = Retryability::Lasting;
    for (candidate, (cause, retryability)) in failures {
        causes.push((candidate.host.to_string(), cause));
        most_hopeful = most_hopeful.max(retryability);
    }
    Err((topology::list_causes(&causes), most_hopeful))
}

/// One of the hosts in the options.
#[derive(Clone)]
struct Candidate {
    options: Options,
    host: Host,
}

impl topology::Host for Candidate {
    type Connection = Opened;
    type Failure = (String, Retryability);

    fn key(&self) -> String {
        format!("{:?}", self.host)
    }

    async fn open(&self) -> Result<(Opened, Rank), Self::Failure> {
        let limit = self.options.connect_timeout;
        let login = tokio::time::timeout(limit, Box::pin(open_host(&self.options, &self.host)));
        let opened = login.await.map_err(|_| self.unfit(&network::no_answer(limit)))??;
        match judge(&self.options, opened.is_standby, opened.is_read_only) {
            Ok(rank) => Ok((opened, rank)),
            Err(role) => {
                Self::close(opened).await;
                let cause = format!("the server is {role}, which `target_session_attrs` excludes");
                Err(self.unfit(&cause))
            }
        }
    }

    async fn server_name(opened: &mut Opened) -> Option<String> {
        let sql = "SELECT extract(epoch FROM pg_catalog.pg_postmaster_start_time())::text";
        opened.connection.fetch_all(sql).await.ok()?.pop()?.try_get(0).ok()
    }

    async fn close(opened: Opened) {
        let _ = opened.connection.close().await;
    }

    fn unfit(&self, cause: &str) -> Self::Failure {
        (cause.to_owned(), Retryability::Passing)
    }
}

/// Ranks a server against `target_session_attrs`; 0 is best. If the server is excluded, the error
/// describes its role, such as "a standby".
fn judge(options: &Options, is_standby: bool, is_read_only: bool) -> Result<Rank, &'static str> {
    match options.wanted {
        Wanted::Any if is_standby && options.prefers_primary => Ok(topology::READ_ONLY),
        Wanted::ReadWrite if is_read_only => Err("read-only"),
        Wanted::ReadOnly if !is_read_only => Err("writable"),
        Wanted::Primary if is_standby => Err("a standby"),
        Wanted::Standby if !is_standby => Err("a primary"),
        Wanted::PreferStandby if !is_standby => Ok(1),
        _ => Ok(0),
    }
}

/// Queries the server's current role, and ranks it against `target_session_attrs`. Returns `None`
/// if that excludes the server, or if the query fails.
pub async fn rank(connection: &mut PgConnection, options: &Options) -> Option<Rank> {
    let sql =
        "SELECT pg_catalog.pg_is_in_recovery(), current_setting('transaction_read_only')::bool";
    let row = connection.fetch_all(sql).await.ok()?.pop()?;
    judge(options, row.try_get(0).ok()?, row.try_get(1).ok()?).ok()
}

/// Logs in to one host, and checks that its session can serve the options. The caller judges the
/// server's role.
async fn open_host(options: &Options, host: &Host) -> Result<Opened, (String, Retryability)> {
    let failed = |error| (error::of_login(&error, options), Retryability::of(&error));
    let lasting = |cause| (cause, Retryability::Lasting);
    let mut warnings = Vec::new();
    let (mut connection, driver, shared_socket) =
        login::log_in(options, host, &mut warnings).await.map_err(failed)?;

    // A query without arguments is sent as a single `Query` message, so a pooler can't split it
    // over two sessions.
    let row = connection.fetch_one(PROBE).await.map_err(failed)?;
    let probe = Probe::from_row(&row).map_err(failed)?;
    if probe.version < OLDEST {
        let name = &probe.version_name;
        return Err(lasting(format!("PostgreSQL {name} is too old; use version 14 or later")));
    }

    let is_pooled = probe.is_pooled || options.is_pooled;
    check_schema(options, probe.current_schema.as_deref(), is_pooled).map_err(lasting)?;
    // Behind a pooler, the server's socket leads to the pooler, so its keepalives are left alone.
    if is_pooled {
        check_settings(&mut connection, options).await.map_err(lasting)?;
    } else if let Some(keepalives) = options.keepalives {
        keep_alive(&mut connection, keepalives).await.map_err(failed)?;
    }

    let server =
        Options { hosts: vec![host.clone()], wanted: Wanted::Any, is_pooled, ..options.clone() };
    Ok(Opened {
        connection,
        shared_socket,
        version: probe.version,
        is_pooled,
        is_read_only: probe.is_read_only,
        warnings,
        server,
        driver,
        rank: 0,
        is_balanced: false,
        is_standby: probe.is_standby,
    })
}

/// Fails unless the schema of the options is the session's current one. The server silently skips
/// a schema of the search path that is missing or that the role may not use.
fn check_schema(options: &Options, current: Option<&str>, is_pooled: bool) -> Result<(), String> {
    let Some(wanted) = options.schema.as_deref() else { return Ok(()) };
    if current == Some(wanted) {
        return Ok(());
    }

    let wanted = identifier(wanted);
    if is_pooled {
        return Err(error::set_on_role(options, "search_path", &wanted));
    }
    let user = identifier(&options.user);
    Err(format!(
        "there is no schema {wanted}, or the role lacks USAGE on it; create it: \
         CREATE SCHEMA {wanted} AUTHORIZATION {user}"
    ))
}

/// Configures the server's TCP keepalives for this session. A value that the connection string
/// omits gets our default, unless the server's configuration sets it.
async fn keep_alive(connection: &mut PgConnection, values: Keepalives) -> sqlx::Result<()> {
    let literal = |value: Option<u32>| match value {
        Some(number) => format!("'{number}'"),
        None => "NULL".to_owned(),
    };
    let idle = literal(values.idle);
    let interval = literal(values.interval);
    let count = literal(values.count);
    let usual_idle = Keepalives::USUAL_IDLE;
    let usual_interval = Keepalives::USUAL_INTERVAL;
    let usual_count = Keepalives::USUAL_COUNT;

    let sql = format!(
        "SELECT set_config(name, coalesce(asked, usual), false) FROM pg_catalog.pg_settings \
         JOIN (VALUES ('tcp_keepalives_idle', {idle}, '{usual_idle}'), \
             ('tcp_keepalives_interval', {interval}, '{usual_interval}'), \
             ('tcp_keepalives_count', {count}, '{usual_count}')) AS own (name, asked, usual) USING (name) \
         WHERE asked IS NOT NULL OR source = 'default'"
    );
    connection.execute(AssertSqlSafe(sql)).await.map(drop)
}

/// Fails unless the settings of the keyword `options` are in effect in the session. A pooler may
/// drop them without an error.
async fn check_settings(connection: &mut PgConnection, options: &Options) -> Result<(), String> {
    for (name, value) in syntax::settings(options.startup.as_deref().unwrap_or_default()) {
        // The time zone needs no check: the ORM sets it with `SET`, and a pooler preserves that
        // setting for each client.
        if name.eq_ignore_ascii_case("TimeZone") {
            continue;
        }

        // `set_config` returns the value in the server's canonical spelling, which makes it
        // comparable. The change lasts only for this statement.
        let sql = format!(
            "SELECT current_setting({0}, true) IS NOT DISTINCT FROM set_config({0}, {1}, true)",
            string(&name),
            string(&value)
        );
        let row = connection.fetch_one(AssertSqlSafe(sql)).await;
        let is_in_effect = row
            .and_then(|row| row.try_get::<bool, _>(0))
            .map_err(|failure| error::describe(&failure))?;
        if !is_in_effect {
            // `search_path` is a list, which quotes would turn into the name of one schema.
            let value = if name == "search_path" { value } else { string(&value) };
            return Err(error::set_on_role(options, &name, &value));
        }
    }
    Ok(())
}
