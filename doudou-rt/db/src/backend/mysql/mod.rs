//! MySQL and MariaDB.

mod admin;
mod batch;
mod clock;
mod conversions;
mod dialect;
mod errors;
mod fence;
mod hosts;
mod identity;
mod literals;
mod physical;
mod position;
mod probes;
mod raw_sql;
mod rows;
mod search;
mod server;
mod session;
mod state;
mod statements;
mod stored;
mod temporal;

use std::fmt::Display;
use std::sync::Arc;

use doudou_connect::mysql::{self, ConnectOptions, Node, Opened, SessionVariables};
use doudou_connect::topology::refuse_or_warn;
use sqlx::{Connection as _, MySqlConnection};
use tokio::sync::OnceCell;
use tokio::time::timeout;

use self::dialect::MySqlDialect;
use self::hosts::Address;
use self::server::Server;
use crate::driver::Pool;
use crate::driver::errors::warn_once;
use crate::driver::remote::Remote;
use crate::error::{Error, Result};
use crate::options::{Options, SyncMode};
use crate::sql::Builder;

pub(super) fn offline_builder() -> Builder {
    Builder::new(MySqlDialect::new(None, 64 << 20, None), "")
}

/// The `max_allowed_packet` of a server that hides it, in bytes.
const DEFAULT_PACKET: usize = 4 << 20;

fn refused(error: impl Display) -> Error {
    Error::Config(error.to_string())
}

fn failed_login(error: doudou_connect::Error) -> Error {
    match error {
        doudou_connect::Error::Topology(_) => refused(error),
        _ => Error::Connection(error.to_string()),
    }
}

async fn connect(target: &ConnectOptions) -> Result<Opened<SessionVariables>> {
    mysql::open(target).await.map_err(failed_login)
}

/// Refuses a cluster on which a guarantee can't hold, and prepares a Galera cluster for
/// `for_update`. Returns a warning, if there is one.
async fn admit_cluster(
    connection: &mut MySqlConnection,
    node: &Node,
    options: &Options,
) -> Result<Option<String>> {
    let warning = node.admit(options.allow_unsafe_topology).map_err(refused)?;
    if node.galera.is_none() || node.is_read_only || options.is_replica {
        return Ok(warning);
    }
    if options.allow_unsafe_topology {
        let problem = "`for_update` then excludes no transaction on another Galera node";
        let way_out = "list all nodes in the URL, and remove the variable";
        return Ok(refuse_or_warn(true, problem, way_out).ok());
    }
    let may_create = options.is_sync_unset || options.sync == SyncMode::Apply;
    Ok(fence::prepare(connection, may_create).await)
}

/// Opens a pool. A first connection finds the TLS mode, the time zone and the properties of the
/// server, and probes for a proxy.
pub(super) async fn open(target: &ConnectOptions, options: &Options) -> Result<Arc<Pool>> {
    let Opened { mut batcher, session: variables, options: chosen, mut warnings, .. } =
        connect(target).await?;
    let configured = session::configure(&mut batcher.inner, &variables, session::UTC).await;
    configured.map_err(|error| errors::classify(error, None).error)?;

    let clock = mysql::zone::apply(&mut batcher, target).await.map_err(failed_login)?;
    let zone = clock.as_ref().map_or(session::UTC, |clock| &clock.session).to_owned();
    if options.checks_zone() {
        let usual_zone = variables.text("time_zone");
        let mismatch =
            mysql::zone_mismatch(&mut batcher, clock.as_ref(), usual_zone, target, None).await;
        mismatch.into_iter().for_each(|mismatch| warn_once(mismatch.text));
    }
    let has_wrong_clock = clock.as_ref().is_some_and(|clock| clock.is_wrong);
    let stamps = if has_wrong_clock { Some(clock::Stamps::default()) } else { None };
    if let Some(stamps) = &stamps {
        stamps.read(&mut batcher.inner).await;
    }

    let node = &variables.node;
    warnings.extend(admit_cluster(&mut batcher.inner, node, options).await?);

    let product = variables.product();
    let packet = variables.text("max_allowed_packet").parse().unwrap_or(DEFAULT_PACKET);
    let mut dialect = MySqlDialect::new(Some(product), packet, clock.clone());
    // A server that hides these settings is taken to have the default ones.
    let _ = dialect.tokenizer.learn(&mut batcher.inner).await;

    // The probes come last, because one that runs out of time leaves the connection unusable.
    if !product.is_distributed() {
        let probed = timeout(target.connect_timeout, probes::admit(&mut batcher, &zone, options));
        match Box::pin(probed).await {
            Ok(admitted) => warnings.extend(admitted?),
            Err(_) => warnings.push(probes::unchecked("the probes took too long")),
        }
    }
    for warning in &warnings {
        doudou_text::log!(WARN, "{warning}");
    }
    let driver = batcher.driver;
    let _ = batcher.inner.close().await;

    let builder = Builder::new(dialect, &options.prefix);
    let mut remote = Remote::new(target.to_string(), builder, !node.is_read_only);
    remote.is_replica = options.is_replica;
    let hosts = target.hosts().map_err(refused)?;
    let is_listed = hosts.len() > 1;
    remote.has_peers = is_listed || node.galera.is_some() || node.is_in_group();

    let mut addresses = Vec::with_capacity(hosts.len());
    for host in hosts {
        // The other hosts find their driver options at their first login.
        let has_logged_in = host.address() == chosen.address();
        let known_driver = if has_logged_in { Some(driver.clone()) } else { None };
        addresses.push(Arc::new(Address {
            driver: OnceCell::new_with(known_driver),
            options: host,
            is_listed,
            sends_keepalives: options.keepalives,
            zone: zone.clone(),
        }));
    }
    let server = Arc::new(Server {
        remote,
        addresses,
        allows_unsafe_topology: options.allow_unsafe_topology,
        clock: clock.map(Arc::new),
        stamps,
        is_vitess: product.is_vitess,
    });
    Ok(Pool::new(Box::new(server), options.pool_size, options))
}
