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
mod raw_sql;
mod rows;
mod search;
mod server;
mod session;
mod state;
mod statements;
mod stored;
mod temporal;

use std::sync::Arc;

use doudou_connect::mysql::{self, ConnectOptions, Opened};
use doudou_connect::topology::refuse_or_warn;
use sqlx::Connection as _;
use tokio::sync::OnceCell;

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

async fn connect(target: &ConnectOptions) -> Result<Opened> {
    mysql::open(target).await.map_err(|error| Error::Connection(error.to_string()))
}

/// Opens a pool. A first connection finds the TLS mode and the properties of the server.
pub(super) async fn open(target: &ConnectOptions, options: &Options) -> Result<Arc<Pool>> {
    let mut first = connect(target).await?;
    if options.checks_zone() {
        let mismatch = mysql::zone_mismatch(&mut first.batcher, &first.session, target).await;
        mismatch.into_iter().for_each(warn_once);
    }
    let clock = first.session.clock.take();
    let zone = clock.as_ref().map_or("+00:00", |clock| &clock.session).to_owned();
    let stamps = clock.as_ref().is_some_and(|clock| clock.is_wrong).then(clock::Stamps::default);
    if let Some(stamps) = &stamps {
        stamps.read(&mut first.batcher.inner).await;
    }
    for warning in &first.warnings {
        doudou_text::log!(WARN, "{warning}");
    }
    let version = first.session.server.clone();
    let chosen = first.options.address();
    let (mut first, driver) = first.into_driver();
    let variables = session::set_up(&mut first, &zone).await;
    let variables = variables.map_err(|error| errors::classify(error, None).error)?;
    let refused = |error: doudou_connect::Error| Error::Config(error.to_string());
    let mut warning = variables.node.admit(options.allow_unsafe_topology).map_err(refused)?;
    if variables.node.galera.is_some() && !variables.node.is_read_only && !options.is_replica {
        let may_create = options.is_sync_unset || options.sync == SyncMode::Apply;
        warning = if options.allow_unsafe_topology {
            let problem = "`for_update` then excludes no transaction on another Galera node";
            refuse_or_warn(true, problem, "list all nodes in the URL, and remove the variable").ok()
        } else {
            fence::prepare(&mut first, may_create).await
        };
    }
    if let Some(warning) = warning {
        doudou_text::log!(WARN, "{warning}");
    }
    let mut dialect = MySqlDialect::new(Some(&version), variables.packet, clock.clone());
    // A server that hides these settings is taken to have the default ones.
    let _ = dialect.tokenizer.learn(&mut first).await;
    let _ = first.close().await;
    let builder = Builder::new(dialect, &options.prefix);
    let mut remote = Remote::new(target.to_string(), builder, !variables.node.is_read_only);
    remote.is_replica = options.is_replica;
    let hosts = target.hosts().map_err(refused)?;
    let is_listed = hosts.len() > 1;
    remote.has_peers = is_listed || variables.node.galera.is_some() || variables.node.is_in_group();
    let address = |host: ConnectOptions| Address {
        driver: OnceCell::new_with((host.address() == chosen).then(|| driver.clone())),
        options: host,
        is_listed,
        sends_keepalives: options.keepalives,
        zone: zone.clone(),
    };
    let server = Arc::new(Server {
        remote,
        addresses: hosts.into_iter().map(address).map(Arc::new).collect(),
        allows_unsafe_topology: options.allow_unsafe_topology,
        clock: clock.map(Arc::new),
        stamps,
        is_vitess: variables.is_vitess,
    });
    Ok(Pool::new(Box::new(server), options.pool_size, options))
}
