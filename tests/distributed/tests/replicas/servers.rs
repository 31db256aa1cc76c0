//! A primary with two replicas, whose replication a test controls.

use doudou_distributed_tests::dao;
use doudou_distributed_tests::domain::Account;
use doudou_distributed_tests::ledger::port_query;
use doudou_rt::db::{Backend, Db};
use doudou_test_support::{mysql_server, postgres_server};

use crate::clusters::servers::{keep, run, value};
use crate::until;

pub(super) struct Server {
    /// The URL for a service, whose account can only use its own database.
    pub(super) url: String,
    pub(super) port: i64,
    pub(super) admin: Db,
}

pub(super) struct Replicated {
    pub(super) primary: Server,
    pub(super) replicas: [Server; 2],
}

impl Replicated {
    pub(super) async fn postgres() -> Self {
        let rules = "host all,replication all 127.0.0.1/32 trust\n";
        let primary = postgres_server::private("", &[("pg_hba.conf", rules)]);
        let [first, second] = [primary.standby(), primary.standby()];
        let urls = [primary, first, second].map(|server| Box::leak(Box::new(server)).url.clone());
        let create = "CREATE ROLE app LOGIN; CREATE DATABASE other; CREATE DATABASE app OWNER app; \
                      ALTER DATABASE app SET synchronous_commit = on";
        run(&format!("{}postgres", urls[0]), create).await;
        Self::new(urls).await
    }

    /// Starts MariaDB, or else MySQL.
    pub(super) async fn mysql(is_mariadb: bool) -> Self {
        let start = |number: u8| {
            let suffix = format!("-replicas-{is_mariadb}-{number}");
            let id = &*format!("--server-id={number}");
            let gtids = [id, "--gtid-mode=ON", "--enforce-gtid-consistency=ON"];
            keep(if is_mariadb {
                mysql_server::private(&suffix, &[id, "--log-bin=binlog"], &[])
            } else {
                mysql_server::private_mysql(&suffix, &gtids)
            })
        };
        let urls = [1, 2, 3].map(start);
        let port = urls[0].trim_end_matches('/').rsplit(':').next().unwrap();
        let source = format!(
            "SOURCE_HOST = '127.0.0.1', SOURCE_PORT = {port}, SOURCE_USER = 'doudou', \
             SOURCE_PASSWORD = 'secret'"
        );
        let (reset, follow) = if is_mariadb {
            ("RESET MASTER", format!("MASTER TO {}", source.replace("SOURCE", "MASTER")))
        } else {
            (
                "RESET BINARY LOGS AND GTIDS",
                format!("REPLICATION SOURCE TO {source}, GET_SOURCE_PUBLIC_KEY = 1"),
            )
        };
        let create = "CREATE USER app@'127.0.0.1'; GRANT ALL ON app.* TO app@'127.0.0.1'; \
                      GRANT ALL ON other.* TO app@'127.0.0.1'; CREATE DATABASE other; \
                      CREATE DATABASE app";
        run(&format!("{}mysql", urls[0]), &format!("{reset}; {create}")).await;
        for url in &urls[1..] {
            run(&format!("{url}mysql"), &format!("{reset}; CHANGE {follow}; START REPLICA")).await;
        }
        Self::new(urls).await
    }

    async fn new(urls: [String; 3]) -> Self {
        let open = async |number: usize| {
            let url = format!("{}app", urls[number]);
            until("the database", async || Db::connect(&url).await.is_ok()).await;
            let admin = Db::connect(&url).await.unwrap();
            let port = admin.query(port_query(&admin), ()).await.unwrap()[0];
            Server { url: url.replace("doudou:secret", "app"), port, admin }
        };
        let servers = Self { primary: open(0).await, replicas: [open(1).await, open(2).await] };
        let db = Db::connect(&servers.primary.url).await.unwrap();
        db.sync(dao::TABLES).await.unwrap();
        let accounts: Vec<_> = (0..20).map(|id| Account { id, balance: 0 }).collect();
        db.insert_many(&accounts).await.unwrap();
        servers
    }

    /// Returns the value of `DB_REPLICAS`.
    pub(super) fn list(&self) -> String {
        format!("{},{}", self.replicas[0].url, self.replicas[1].url)
    }

    pub(super) async fn pause(&self) {
        tokio::join!(self.replicas[0].pause(), self.replicas[1].pause());
    }

    pub(super) async fn resume(&self) {
        tokio::join!(self.replicas[0].resume(), self.replicas[1].resume());
    }
}

impl Server {
    pub(super) fn address(&self) -> String {
        format!("127.0.0.1:{}", self.port)
    }

    pub(super) fn is_postgres(&self) -> bool {
        self.admin.backend() == Backend::Postgres
    }

    /// Runs the statement for this kind of server.
    pub(super) async fn run(&self, postgres: &str, mysql: &str) {
        self.admin.execute(if self.is_postgres() { postgres } else { mysql }, ()).await.unwrap();
    }

    pub(super) async fn pause(&self) {
        self.run("SELECT pg_wal_replay_pause()", "STOP REPLICA SQL_THREAD").await;
        let state = "SELECT pg_get_wal_replay_pause_state()";
        let is_paused = async || !self.is_postgres() || value(&self.admin, state).await == "paused";
        until("the pause", is_paused).await;
    }

    pub(super) async fn resume(&self) {
        self.run("SELECT pg_wal_replay_resume()", "START REPLICA SQL_THREAD").await;
    }
}
