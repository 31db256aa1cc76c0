//! The databases of two services, on a private server that can crash.

use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};

use doudou_rt::db::{Backend, Db};
use doudou_test_support::{mysql_server, postgres_server};

use super::process::signal;
use crate::citus::Schema;
use crate::clusters::servers::{Cluster, run, value};
use crate::until;

pub(super) struct Database {
    pub(super) urls: [String; 2],
    server: Server,
}

enum Server {
    None(#[expect(dead_code, reason = "it removes the files on drop")] tempfile::TempDir),
    /// Has the file with the process id.
    MariaDb(PathBuf),
    Postgres,
    Citus(Vec<Schema>),
    /// Says whether its primary must live on. Three nodes survive the loss of one.
    Cluster(AtomicBool),
}

impl Database {
    pub(super) fn sqlite() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let urls = ["east", "west"]
            .map(|name| format!("sqlite://{}/{name}.db?mode=rwc", folder.path().display()));
        Self { urls, server: Server::None(folder) }
    }

    pub(super) async fn mariadb() -> Self {
        let (server, home) = mysql_server::killable();
        // The servers of other tests may lose commits in a crash.
        let durable = "SET GLOBAL innodb_flush_log_at_trx_commit = 1;\n";
        std::fs::write(home.join("init.sql"), durable).unwrap();
        std::fs::write(home.join("again"), "").unwrap();
        let db = Db::connect(&format!("{}mysql", server.url)).await.unwrap();
        for sql in [durable, "CREATE DATABASE east", "CREATE DATABASE west"] {
            db.execute(sql, ()).await.unwrap();
        }
        let urls = ["east", "west"].map(|name| format!("{}{name}", server.url));
        Self { urls, server: Server::MariaDb(home.join("data/pid")) }
    }

    pub(super) async fn postgres() -> Self {
        let server = postgres_server::private("synchronous_commit = on", &[]);
        let server = &*Box::leak(Box::new(server));
        for sql in ["CREATE DATABASE east", "CREATE DATABASE west"] {
            server.run(sql).await.unwrap();
        }
        Self {
            urls: ["east", "west"].map(|name| format!("{}{name}", server.url)),
            server: Server::Postgres,
        }
    }

    async fn on(cluster: Cluster, system: &str, query: &str) -> Self {
        let url = |name| cluster.url(name) + query;
        run(&url(system), "CREATE DATABASE east; CREATE DATABASE west").await;
        Self { urls: ["east", "west"].map(url), server: Server::Cluster(false.into()) }
    }

    pub(super) async fn galera(name: &str) -> Self {
        Self::on(Cluster::galera(name, 3), "mysql", "").await
    }

    pub(super) async fn group(name: &str) -> Self {
        Self::on(Cluster::group(name, 3).await, "mysql", "").await
    }

    pub(super) async fn patroni() -> Self {
        Self::on(Cluster::patroni().await, "postgres", "?target_session_attrs=read-write").await
    }

    /// Takes two schemas on a running cluster of Citus.
    pub(super) fn citus(schemas: [Schema; 2]) -> Self {
        Self {
            urls: schemas.each_ref().map(|schema| schema.url.clone()),
            server: Server::Citus(schemas.into()),
        }
    }

    /// Returns the schemas on Citus, or none on another database.
    pub(super) fn schemas(&self) -> &[Schema] {
        if let Server::Citus(schemas) = &self.server { schemas } else { &[] }
    }

    /// Kills the primary of a cluster for good, and waits until another node has taken over.
    async fn kill_primary(&self) {
        let db = Db::connect(&self.urls[0]).await.unwrap();
        let is_postgres = db.backend() == Backend::Postgres;
        let file = if is_postgres {
            "SELECT current_setting('data_directory') || '/postmaster.pid'"
        } else {
            "SELECT @@pid_file"
        };
        let file = PathBuf::from(value(&db, file).await);
        let text = std::fs::read_to_string(&file).unwrap();
        let mut victims = vec![text.lines().next().unwrap().parse().unwrap()];
        if is_postgres {
            // Patroni would restart its server.
            let pid = std::fs::read_to_string(file.with_file_name("../patroni.pid")).unwrap();
            victims.insert(0, pid.trim().parse().unwrap());
        }
        victims.into_iter().for_each(|victim| signal("KILL", victim));
        let probe = "UPDATE account SET balance = 0 WHERE id = -1";
        // The sessions of PostgreSQL outlive its main process for a moment.
        let write = async || Db::connect(&self.urls[0]).await?.execute(probe, ()).await;
        until("a new primary", async || write().await.is_ok()).await;
    }

    /// Returns the id of a process whose death makes the server recover from its log.
    async fn process(&self) -> Option<u32> {
        let db = Db::connect(&self.urls[0]).await.ok()?;
        match &self.server {
            Server::None(_) | Server::Cluster(_) => None,
            Server::MariaDb(file) => std::fs::read_to_string(file).ok()?.trim().parse().ok(),
            Server::Postgres | Server::Citus(_) => {
                let sql = "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'";
                db.query::<u32>(sql, ()).await.ok()?.pop()
            }
        }
    }

    /// Kills the server, and waits until it is back. Returns `false` if there is none to kill.
    pub(super) async fn crash(&self) -> bool {
        if let Server::Cluster(is_spared) = &self.server {
            let is_first = !is_spared.swap(true, Ordering::Relaxed);
            if is_first {
                self.kill_primary().await;
            }
            return is_first;
        }
        if matches!(self.server, Server::None(_)) {
            return false;
        }
        let old = self.process().await.unwrap();
        match self.schemas().first() {
            Some(schema) => schema.kill(old).await,
            None => signal("KILL", old),
        }
        until("the database", async || self.process().await.is_some_and(|new| new != old)).await;
        true
    }
}
