//! The databases of two services, on a private server that can crash.

use std::path::PathBuf;

use doudou_rt::db::Db;

use super::process::signal;
use crate::{postgres_server, server, until};

pub(super) struct Database {
    pub(super) urls: [String; 2],
    server: Server,
}

enum Server {
    None(#[expect(dead_code, reason = "it removes the files on drop")] tempfile::TempDir),
    /// Has the file with the process id.
    MariaDb(PathBuf),
    Postgres,
}

impl Database {
    pub(super) fn sqlite() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let urls = ["east", "west"]
            .map(|name| format!("sqlite://{}/{name}.db?mode=rwc", folder.path().display()));
        Self { urls, server: Server::None(folder) }
    }

    pub(super) async fn mariadb() -> Self {
        let (server, home) = server::killable();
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

    /// Returns the id of a process whose death makes the server recover from its log.
    async fn process(&self) -> Option<u32> {
        let db = Db::connect(&self.urls[0]).await.ok()?;
        match &self.server {
            Server::None(_) => None,
            Server::MariaDb(file) => std::fs::read_to_string(file).ok()?.trim().parse().ok(),
            Server::Postgres => {
                let sql = "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'";
                db.query::<u32>(sql, ()).await.ok()?.pop()
            }
        }
    }

    /// Kills the server, and waits until it is back. Returns `false` if there is no server.
    pub(super) async fn crash(&self) -> bool {
        if matches!(self.server, Server::None(_)) {
            return false;
        }
        let old = self.process().await.unwrap();
        signal("KILL", old);
        until("the database", async || self.process().await.is_some_and(|new| new != old)).await;
        true
    }
}
