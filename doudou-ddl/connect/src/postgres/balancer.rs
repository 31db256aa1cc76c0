//! Detects whether Pgpool-II is load balancing the statements of one session over several servers.

use sqlx::postgres::PgConnection;
use sqlx::{Executor as _, Row as _};

use super::options::Host;

/// Selects the server's own port and IP address. Returns no row unless the server has standbys or
/// replication slots.
const REPLICATED: &str = "\
    SELECT current_setting('port'), pg_catalog.host(pg_catalog.inet_server_addr()) \
    WHERE EXISTS (SELECT FROM pg_catalog.pg_stat_replication) \
    OR EXISTS (SELECT FROM pg_catalog.pg_replication_slots)";

/// Asks Pgpool-II whether load balancing is on. PostgreSQL itself doesn't know this command and
/// logs it as an error, which the SQL comment explains to the log's reader.
const SETTING: &str = "PGPOOL SHOW load_balance_mode /* a probe of doudou; an error is harmless */";

/// Returns whether Pgpool-II may route this connection's reads to a standby.
///
/// The Pgpool-II command is sent only if the server has standbys and its own address differs from
/// `host`, which indicates a proxy.
pub(super) async fn spreads_reads(connection: &mut PgConnection, host: &Host) -> bool {
    let Ok(Some(row)) = connection.fetch_optional(REPLICATED).await else { return false };
    let server_port = row.try_get::<String, _>(0).ok();
    let server_ip = row.try_get::<String, _>(1).ok();
    let is_direct = server_port == Some(host.port.to_string()) && leads_to(host, server_ip).await;
    if is_direct {
        return false;
    }

    let answer = connection.fetch_all(SETTING).await.unwrap_or_default();
    answer.iter().any(|row| row.try_get_unchecked::<&str, _>(0).is_ok_and(|mode| mode == "on"))
}

/// Returns whether `host` resolves to `server`, the IP address that the server reports for itself.
/// `server` is `None` if the server was reached through a Unix socket.
async fn leads_to(host: &Host, server: Option<String>) -> bool {
    let Some(server) = server else { return host.is_socket() };
    let found = tokio::net::lookup_host((host.address_or_name(), host.port)).await;
    found.is_ok_and(|mut addresses| addresses.any(|address| address.ip().to_string() == server))
}
