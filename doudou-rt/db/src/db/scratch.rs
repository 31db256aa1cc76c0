//! Makes test databases.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use doudou_connect::Variable;
use doudou_connect::settings::{TEST_URL, TIME_ZONE};
use tokio::runtime::Handle;

use super::handle::Db;
use crate::backend;
use crate::error::Error;
use crate::options::{Options, SyncMode, Target};
use crate::table::Tables;

/// The longest time for which dropping a test database blocks its thread.
const CLEANUP_TIMEOUT: Duration = Duration::from_secs(1);

impl Db {
    /// Returns an empty database with these tables, which is removed with the last handle. If
    /// that takes more than a second, it goes on in the background, and the runtime's end waits for it.
    ///
    /// It is SQLite in memory, unless `DB_TEST_URL` names a server. `DATABASE_URL` is never used.
    /// In a program with a server's driver, raw SQL on that default warns once, because the server
    /// may read it differently. A database on a server gets `DB_TIME_ZONE`.
    ///
    /// # Panics
    /// If the database cannot be created.
    pub async fn test(tables: Tables) -> Self {
        let files = crate::env::load().unwrap_or_else(|error| panic!("{error}"));
        let lookup = crate::env::lookup(&files);
        let url = lookup(TEST_URL);
        let zone = lookup(TIME_ZONE.about.name).map(|zone| zone.value);
        let is_stand_in = url.is_none() && cfg!(any(feature = "mysql", feature = "postgres"));
        let url = url.as_ref().map_or(backend::TEST_URL, |url| &url.value);
        Self::scratch(url, zone, tables, is_stand_in).await
    }

    /// Like [`test`](Self::test), in a new database on the server at `url`.
    ///
    /// The database or file that the URL names is not touched.
    pub async fn test_on(url: &str, tables: Tables) -> Self {
        Self::scratch(url, None, tables, false).await
    }

    async fn scratch(url: &str, zone: Option<String>, tables: Tables, is_stand_in: bool) -> Self {
        let create = async {
            let mut options = Options {
                sync: SyncMode::Apply,
                is_development: true,
                is_scratch: true,
                is_stand_in,
                ..Options::new(url)?
            };
            let lookup = |name: &str| {
                let value = if name == TIME_ZONE.about.name { zone.clone() } else { None };
                Ok(value.map(Variable::exported))
            };
            options.target.read_zone(&lookup).map_err(|error| Error::Config(error.to_string()))?;

            let name = format!("doudou_test_{:016x}", doudou_context::random());
            let created = backend::admin(&options.target)?.create(&name).await?;
            let beside = std::mem::replace(&mut options.target, created);
            let scratch = Scratch { beside, name, runtime: Handle::current() };

            let db = Self::connect_with(options).await?;
            db.0.shared.cleanup.get_or_init(|| Box::new(scratch));
            db.sync(tables).await.map(|()| db)
        };
        Box::pin(create)
            .await
            .unwrap_or_else(|error| panic!("cannot create the test database: {error}"))
    }
}

/// A test database, which is removed on drop.
struct Scratch {
    /// The database that the URL names.
    beside: Target,
    name: String,
    /// The test's runtime.
    runtime: Handle,
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let beside = self.beside.clone();
        let name = std::mem::take(&mut self.name);
        // Nothing is sent. The channel closes when the thread has finished.
        let (running, ended) = mpsc::channel::<()>();
        let removal = Removal(Some(thread::spawn(move || {
            if remove(&beside, &name).is_none() {
                doudou_text::log!(WARN, "cannot remove the test database `{name}` beside {beside}");
            }
            drop(running);
        })));
        // The server may wait for a task that this thread keeps from running: one that holds a
        // lock, or even one that is logging in to another database. So the runtime must go on. It
        // waits for its blocking tasks when it ends, after it has dropped all others.
        if ended.recv_timeout(CLEANUP_TIMEOUT) == Err(RecvTimeoutError::Timeout) {
            self.runtime.spawn_blocking(move || drop(removal));
        }
    }
}

/// Removes a database. The test's runtime may be about to end, so this uses its own.
fn remove(beside: &Target, name: &str) -> Option<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().ok()?;
    runtime.block_on(backend::admin(beside).ok()?.remove(name)).ok()
}

/// Waits for its thread on drop, and so also if the runtime discards the task that holds it.
struct Removal(Option<JoinHandle<()>>);

impl Drop for Removal {
    fn drop(&mut self) {
        if let Some(thread) = self.0.take() {
            let _ = thread.join();
        }
    }
}
