//! The hosts of a pool, for the selector that chooses the writer among them.

use std::sync::Arc;

use doudou_connect::mysql::{
    self, ConnectOptions, Opened, SessionVariables, connect_with_keepalives,
};
use doudou_connect::topology::{self, READ_ONLY, Rank};
use sqlx::mysql::MySqlConnectOptions;
use sqlx::{ConnectOptions as _, MySqlConnection};
use tokio::sync::OnceCell;
use tokio::time::timeout;

use super::errors;
use super::session::{self, Variables};
use crate::driver::remote::{self, Refusal};

pub(super) struct Address {
    pub(super) options: ConnectOptions,
    /// The options with which the first login has succeeded.
    pub(super) driver: OnceCell<MySqlConnectOptions>,
    pub(super) is_listed: bool,
    pub(super) sends_keepalives: bool,
    /// The `time_zone` of the sessions.
    pub(super) zone: String,
}

#[derive(Clone)]
pub(super) struct Host {
    pub(super) address: Arc<Address>,
    /// Whether a read-only server is only the last resort.
    pub(super) prefers_writer: bool,
}

pub(super) fn refusal(error: &sqlx::Error) -> Refusal {
    Refusal {
        message: error.to_string(),
        is_full: errors::is_full(error),
        may_pass: errors::may_pass(error),
    }
}

/// Returns the refusal for a login that took too long.
pub(super) fn timed_out() -> Refusal {
    refusal(&sqlx::Error::Io(std::io::ErrorKind::TimedOut.into()))
}

/// Joins the refusals of all hosts.
pub(super) fn join(refusals: Vec<(&Host, Refusal)>) -> Refusal {
    let is_full = refusals.iter().any(|(_, refusal)| refusal.is_full);
    let may_pass = refusals.iter().any(|(_, refusal)| refusal.may_pass);
    let causes = refusals
        .into_iter()
        .map(|(host, refusal)| (host.address.options.address(), refusal.message));
    Refusal { message: topology::list_causes(&causes.collect::<Vec<_>>()), is_full, may_pass }
}

impl topology::Host for Host {
    type Connection = (MySqlConnection, Variables);
    type Failure = Refusal;

    fn key(&self) -> String {
        self.address.options.address()
    }

    async fn open(&self) -> Result<(Self::Connection, Rank), Refusal> {
        let Address { options, driver, is_listed, sends_keepalives, zone } = &*self.address;

        // Only the first login to a host negotiates the driver's options, on a separate connection.
        let negotiate =
            async || mysql::open::<SessionVariables>(options).await.map(Opened::into_driver);
        let driver = driver.get_or_try_init(async || {
            let (first, driver) = Box::pin(negotiate()).await.map_err(|error| error.to_string())?;
            remote::close(first).await;
            Ok::<_, String>(driver)
        });

        let open = async {
            let driver = driver.await.map_err(|cause| self.unfit(&cause))?;
            let connected = if *sends_keepalives {
                Box::pin(connect_with_keepalives(driver)).await
            } else {
                driver.connect().await
            };
            let mut inner = connected.map_err(|error| refusal(&error))?;
            let variables =
                session::set_up(&mut inner, zone).await.map_err(|error| refusal(&error))?;
            Ok((inner, variables))
        };
        let opened =
            timeout(options.connect_timeout, open).await.unwrap_or_else(|_| Err(timed_out()))?;

        let (_, variables) = &opened;
        match variables.node.rank(*is_listed) {
            Ok(READ_ONLY) if !self.prefers_writer => Ok((opened, 0)),
            Ok(rank) => Ok((opened, rank)),
            Err(cause) => {
                Self::close(opened).await;
                Err(self.unfit(cause))
            }
        }
    }

    async fn server_name((inner, _): &mut Self::Connection) -> Option<String> {
        mysql::Node::name(inner).await
    }

    async fn close((inner, _): Self::Connection) {
        remote::close(inner).await;
    }

    fn unfit(&self, cause: &str) -> Refusal {
        Refusal { message: cause.to_owned(), is_full: false, may_pass: true }
    }
}
