//! The database servers that the caller selects.
//!
//! `DOUDOU_DATABASES` lists them with commas, and selects all by default. A selected server that
//! can't start fails its tests. SQLite needs no server, so its tests always run, and `sqlite` alone
//! selects only those.

use std::sync::LazyLock;

/// A kind of database server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Server {
    MariaDb,
    MySql,
    Postgres,
}

impl Server {
    /// # Panics
    ///
    /// If `DOUDOU_DATABASES` has an unknown name.
    pub fn is_selected(self) -> bool {
        static SELECTED: LazyLock<Vec<Server>> = LazyLock::new(|| {
            let list = std::env::var("DOUDOU_DATABASES").ok().filter(|list| !list.is_empty());
            let list = list.as_deref().unwrap_or("mariadb,mysql,postgres").to_lowercase();
            let server = |name: &str| match name.trim() {
                "mariadb" => Some(Server::MariaDb),
                "mysql" => Some(Server::MySql),
                "postgres" => Some(Server::Postgres),
                "sqlite" => None,
                _ => panic!("DOUDOU_DATABASES: `{name}` is not mysql, mariadb, postgres or sqlite"),
            };
            list.split(',').filter_map(server).collect()
        });
        SELECTED.contains(&self)
    }

    /// Keeps a test from starting a server that the caller hasn't selected.
    #[track_caller]
    pub fn assert_selected(self) {
        assert!(
            self.is_selected(),
            "DOUDOU_DATABASES omits {self:?}; begin the test with `needs!`"
        );
    }
}

/// Skips the rest of the test unless all these variants of [`Server`] are selected. A test that
/// loops over `servers()` gets only selected ones, and doesn't need it.
#[macro_export]
macro_rules! needs {
    ($($server:ident),+) => {$(
        if !$crate::selection::Server::$server.is_selected() {
            return $crate::skip(concat!("DOUDOU_DATABASES omits ", stringify!($server)));
        }
    )+};
}
