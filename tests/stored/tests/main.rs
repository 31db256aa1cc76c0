//! Opens what each release has stored on each database, and uses every record.
//!
//! Nothing here reads doudou's own tables with SQL, so a release may change them at its start.
#![cfg(unix)]
#![allow(clippy::unwrap_used, reason = "a failed step fails the test")]

/// Declares a test per database, which passes each set of a program to `check`.
macro_rules! on_each_set {
    ($program:literal, $($test:ident: $database:ident),+) => {$(
        #[tokio::test]
        async fn $test() {
            crate::sets::check_each($program, crate::sets::Database::$database, check).await;
        }
    )+};
    ($program:literal) => {
        on_each_set!(
            $program, on_sqlite: Sqlite, on_postgres: Postgres, on_mariadb: MariaDb, on_mysql: MySql
        );
    };
}

mod desk;
mod forum;
mod invoices;
mod library;
mod restore;
mod sets;
mod shop;
mod wait;
