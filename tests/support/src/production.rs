//! PostgreSQL as others run it, for the tests that all databases share.
//!
//! With `DOUDOU_PRODUCTION`, these reach the server through `PgBouncer` and without a superuser. It
//! has a standby and the time zone of Tokyo, and the tables are in the schema `app`.

use std::sync::OnceLock;

use doudou_db::{Db, Tables};
use sqlx::{Connection as _, Executor as _, PgConnection};

use crate::mysql_server::on_a_thread;
use crate::postgres_server::{self, Process, TestServer};
use crate::selection::Server;

/// The roles of the guide. New databases are copies of the one in which this runs.
const ROLES: &str = "
    CREATE ROLE owner LOGIN CREATEDB IN ROLE pg_signal_backend;
    CREATE ROLE service LOGIN;
    CREATE SCHEMA app AUTHORIZATION owner;
    GRANT USAGE ON SCHEMA app TO service;
    ALTER DEFAULT PRIVILEGES FOR ROLE owner GRANT SELECT, INSERT, UPDATE, DELETE ON TABLES TO service;
    ALTER DEFAULT PRIVILEGES FOR ROLE owner GRANT USAGE, UPDATE ON SEQUENCES TO service";

/// The tests that change tables, and so run as their owner.
const AS_OWNER: &[&str] = &[
    "a_required_column_that_the_struct_lacks_is_no_fault_of_the_value",
    "a_sync_adds_no_unreadable_value",
    "a_worker_outlasts_the_loss_of_its_table",
    "an_unwritable_row_delays_only_its_job",
    "missing_tables_are_named_with_their_cure",
    "other_kinds_formats_and_prefixes_are_left_alone",
    "structs_are_read_by_name",
    "valid_statements_run",
];

struct Production {
    /// The pooler, for the owner of the tables.
    entrance: TestServer,
    standby: TestServer,
    _processes: (TestServer, Process),
}

pub fn is_on() -> bool {
    std::env::var_os("DOUDOU_PRODUCTION").is_some() && Server::Postgres.is_selected()
}

fn production() -> Option<&'static Production> {
    static PRODUCTION: OnceLock<Production> = OnceLock::new();
    is_on().then(|| PRODUCTION.get_or_init(start))
}

fn start() -> Production {
    let users = "\"doudou\" \"secret\"\n\"owner\" \"secret\"\n\"service\" \"secret\"\n";
    let rules = "host all,replication all 127.0.0.1/32 trust\n";
    let settings = "timezone = 'Asia/Tokyo'\nsearch_path = app\ndeadlock_timeout = 5\n\
         max_wal_size = 64MB\nwal_keep_size = 128MB";
    let primary = postgres_server::private(settings, &[("users", users), ("pg_hba.conf", rules)]);
    on_a_thread(async {
        let mut template = PgConnection::connect(&format!("{}template1", primary.url)).await?;
        template.execute(ROLES).await?;
        template.close().await
    })
    .unwrap();
    let home = primary.process.as_ref().unwrap().home.display();
    // Each transaction gets another session, as it would under load.
    let pooler = primary.pooler(&format!(
        "auth_type = plain\nauth_file = {home}/data/users\nserver_round_robin = 1\nmax_client_conn = 500"
    ));
    let entrance = TestServer {
        url: format!("postgres://owner:secret@127.0.0.1:{}/", pooler.port),
        name: primary.name.clone(),
        version: primary.version,
        process: None,
    };
    Production { entrance, standby: primary.standby(), _processes: (primary, pooler) }
}

/// Returns the servers under test, each for a role that may create databases and tables.
pub fn servers() -> &'static [TestServer] {
    production().map_or_else(postgres_server::servers, |production| {
        std::slice::from_ref(&production.entrance)
    })
}

/// Returns whether a database from [`servers`] is behind a pooler.
pub fn is_pooled(db: &Db) -> bool {
    db.backend() == doudou_db::Backend::Postgres && is_on()
}

/// Returns the URL with which a test uses a database of [`servers`]. In production, the role may
/// only use rows, and the standby is the first host.
pub fn url_for(url: &str, test: &str) -> String {
    let Some(production) = production().filter(|_| !AS_OWNER.contains(&test)) else {
        return url.to_owned();
    };
    let hosts = format!("@{},", production.standby.address());
    as_service(url).replace('@', &hosts) + "?target_session_attrs=read-write"
}

/// Replaces the owner in a URL with the role that may only use rows.
pub fn as_service(url: &str) -> String {
    url.replace("//owner:", "//service:")
}

/// Returns a new database for a test, and a guard that removes it. See [`url_for`].
pub async fn database(server: &TestServer, tables: Tables, test: &str) -> (Db, impl Sized) {
    let owner = Db::test_on(&server.url, tables).await;
    if !is_on() || AS_OWNER.contains(&test) {
        return (owner, None);
    }
    let name: Vec<String> = owner.query("SELECT current_database()", ()).await.unwrap();
    let url = url_for(&format!("{}{}", server.url, name[0]), test);
    (Db::connect(&url).await.unwrap(), Some(owner))
}
