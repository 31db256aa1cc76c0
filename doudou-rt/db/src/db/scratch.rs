//! Makes test databases.

use std::hash::{BuildHasher as _, RandomState};

use super::handle::Db;
use crate::backend;
use crate::options::{Options, SyncMode, Target};
use crate::table::Tables;

impl Db {
    /// Returns an empty database with these tables, which is removed with the last handle.
    ///
    /// It is SQLite in memory, unless `DB_TEST_URL` names a server. `DATABASE_URL` is never used.
    ///
    /// # Panics
    /// If the database cannot be created.
    pub async fn test(tables: Tables) -> Self {
        let url = crate::env::load().unwrap_or_else(|error| panic!("{error}"))("DB_TEST_URL");
        Self::test_on(url.as_ref().map_or(backend::TEST_URL, |url| &url.value), tables).await
    }

    /// Like [`test`](Self::test), in a new database on the server at `url`.
    ///
    /// The database or file that the URL names is not touched.
    pub async fn test_on(url: &str, tables: Tables) -> Self {
        let create = async {
            let mut options = Options { sync: SyncMode::Apply, ..Options::new(url)? };
            let name = format!("doudou_test_{:016x}", RandomState::new().hash_one(0));
            let created = backend::admin(&options.target)?.create(&name).await?;
            let scratch = Scratch { beside: std::mem::replace(&mut options.target, created), name };
            let db = Self::connect_with(options).await?;
            db.shared.cleanup.get_or_init(|| Box::new(scratch));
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
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let Self { beside, name } = &*self;
        // The test's runtime is about to end, so the work needs its own.
        let remove = || {
            let runtime =
                tokio::runtime::Builder::new_current_thread().enable_all().build().ok()?;
            runtime.block_on(backend::admin(beside).ok()?.remove(name)).ok()
        };
        if !matches!(std::thread::scope(|scope| scope.spawn(remove).join()), Ok(Some(()))) {
            doudou_text::log!(WARN, "cannot remove the test database `{name}` beside {beside}");
        }
    }
}
