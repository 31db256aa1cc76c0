//! Opens the connections of a pool, and retires them when the server changes its role.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use doudou_schema::mysql::database::ConnectOptions;
use futures_util::future::BoxFuture;
use sqlx::ConnectOptions as _;
use sqlx::mysql::MySqlConnectOptions;
use tokio::time::{sleep, timeout};

use super::link::MySqlLink;
use super::{errors, session, stop};
use crate::driver::{Link, Source};
use crate::error::{Error, Result};
use crate::sql::Builder;

/// The shortest time between two retirements, so that writes to a replica cannot empty the pool
/// all the time.
const RETIRE_PAUSE: Duration = Duration::from_secs(1);

pub(super) struct Server {
    /// The account and the address, for messages.
    name: String,
    driver: MySqlConnectOptions,
    connect_timeout: Duration,
    builder: Arc<Builder>,
    /// Connections of earlier generations may lead to a former primary.
    pub(super) generation: AtomicU64,
    retired_at: Mutex<Option<Instant>>,
    /// Whether the server ever accepted writes. If not, it is taken for a replica by design.
    pub(super) was_writable: AtomicBool,
    pub(super) stopping: stop::Turn,
}

impl Server {
    pub(super) fn new(
        target: &ConnectOptions,
        driver: MySqlConnectOptions,
        builder: Arc<Builder>,
        is_writable: bool,
    ) -> Arc<Self> {
        Arc::new(Self {
            name: target.to_string(),
            driver,
            connect_timeout: target.connect_timeout,
            builder,
            generation: AtomicU64::new(0),
            retired_at: Mutex::default(),
            was_writable: is_writable.into(),
            stopping: stop::Turn::default(),
        })
    }

    /// Keeps all open connections from being used again.
    pub(super) fn retire(&self) {
        let mut last = self.retired_at.lock().unwrap_or_else(PoisonError::into_inner);
        if last.is_none_or(|last| last.elapsed() >= RETIRE_PAUSE) {
            *last = Some(Instant::now());
            self.generation.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Makes one attempt to open a connection.
    pub(super) async fn log_in(self: &Arc<Self>) -> sqlx::Result<MySqlLink> {
        let generation = self.generation.load(Ordering::Relaxed);
        let open = async {
            let mut inner = self.driver.connect().await?;
            let variables = session::set_up(&mut inner).await?;
            let identity = stop::identify(&mut inner).await;
            self.was_writable.fetch_or(!variables.is_read_only, Ordering::Relaxed);
            Ok(MySqlLink::new(inner, Arc::clone(self), variables, identity, generation))
        };
        let late = |_| Err(sqlx::Error::Io(std::io::ErrorKind::TimedOut.into()));
        timeout(self.connect_timeout, open).await.unwrap_or_else(late)
    }
}

impl Source for Arc<Server> {
    fn connect(&self, limit: Duration) -> BoxFuture<'_, Result<Box<dyn Link>>> {
        Box::pin(async move {
            let mut cause = format!("no answer within {limit:.0?}");
            let attempts = async {
                let mut pause = Duration::from_millis(10);
                loop {
                    match self.log_in().await {
                        Ok(link) => return Some(link),
                        Err(error) => {
                            cause = error.to_string();
                            if !errors::may_pass(&error) {
                                return None;
                            }
                        }
                    }
                    sleep(pause).await;
                    pause = Duration::from_millis(500).min(pause * 2);
                }
            };
            match timeout(limit, attempts).await {
                Ok(Some(link)) => Ok(Box::new(link) as _),
                _ => Err(Error::Connection(format!("cannot connect to {}: {cause}", self.name))),
            }
        })
    }

    fn builder(&self) -> Arc<Builder> {
        Arc::clone(&self.builder)
    }

    fn size(&self) -> Option<(usize, usize)> {
        None
    }

    fn close(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {})
    }
}
