//! Private clusters, which end with the test process.

use std::process::{Command, Stdio};

use doudou_rt::db::Db;
use doudou_test_support::mysql_server::{self, TestServer, free_port};
use doudou_test_support::postgres_server::{self, Process};

use crate::until;

/// The nodes of a cluster.
pub(crate) struct Cluster {
    /// The URL of each node, without a database.
    pub(crate) nodes: Vec<String>,
}

pub(crate) async fn run(url: &str, sql: &str) {
    let db = Db::connect(url).await.unwrap();
    for statement in sql.split("; ") {
        db.execute(statement, ()).await.unwrap();
    }
    db.close().await;
}

pub(crate) async fn value(db: &Db, sql: &str) -> String {
    db.query::<String>(sql, ()).await.unwrap().remove(0)
}

/// Returns a URL that lists several nodes.
pub(crate) fn listing<'a>(nodes: impl IntoIterator<Item = &'a String>, database: &str) -> String {
    let parts: Vec<_> = nodes.into_iter().map(|url| url.rsplit_once('@').unwrap()).collect();
    let hosts: Vec<_> = parts.iter().map(|(_, host)| host.trim_end_matches('/')).collect();
    format!("{}@{}/{database}", parts[0].0, hosts.join(","))
}

pub(crate) fn keep(server: TestServer) -> String {
    Box::leak(Box::new(server)).url.clone()
}

impl Cluster {
    /// Returns the URL that lists all nodes.
    pub(crate) fn url(&self, database: &str) -> String {
        listing(&self.nodes, database)
    }

    pub(crate) fn node(&self, number: usize, database: &str) -> String {
        format!("{}{database}", self.nodes[number])
    }

    pub(crate) fn galera(name: &str, size: usize) -> Self {
        let mut peer = String::new();
        let start = |number| {
            let [group, increments, snapshot] =
                [(); 3].map(|()| format!("127.0.0.1:{}", free_port()));
            let options = format!(
                "--binlog-format=ROW --innodb-autoinc-lock-mode=2 --wsrep-on=ON \
                 --wsrep-provider=/usr/lib/galera/libgalera_smm.so --wsrep-sst-method=rsync \
                 --wsrep-sst-receive-address={snapshot} --wsrep-node-name=n{number} \
                 --wsrep-node-address={group} --wsrep-cluster-address=gcomm://{peer} \
                 --wsrep-provider-options=gmcast.listen_addr=tcp://{group};gcache.size=32M;\
                 ist.recv_addr={increments};ist.recv_bind=127.0.0.1"
            );
            // A later node gets the account with its snapshot.
            let files: &[_] = if number == 0 { &[] } else { &[("init-file", "")] };
            peer = group;
            let options: Vec<_> = options.split(' ').collect();
            keep(mysql_server::private(&format!("-{name}-{number}"), &options, files))
        };
        Self { nodes: (0..size).map(start).collect() }
    }

    /// Starts a single-primary group of MySQL servers.
    pub(crate) async fn group(name: &str, size: usize) -> Self {
        let mut nodes: Vec<String> = Vec::new();
        for number in 0..size {
            let options = format!(
                "--server-id={} --report-host=127.0.0.1 --gtid-mode=ON --enforce-gtid-consistency=ON \
                 --plugin-load-add=group_replication.so --group-replication-start-on-boot=OFF \
                 --group-replication-communication-stack=MYSQL --group-replication-ssl-mode=REQUIRED \
                 --group-replication-recovery-use-ssl=ON --group-replication-member-expel-timeout=0",
                number + 1
            );
            let options: Vec<_> = options.split(' ').collect();
            nodes.push(keep(mysql_server::private_mysql(&format!("-{name}-{number}"), &options)));
            let address = |at: usize| nodes[at].rsplit_once('@').unwrap().1.trim_end_matches('/');
            let join = format!(
                "RESET BINARY LOGS AND GTIDS; \
                 SET GLOBAL group_replication_group_name = 'aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa'; \
                 SET GLOBAL group_replication_local_address = '{}'; \
                 SET GLOBAL group_replication_group_seeds = '{}'; \
                 SET GLOBAL group_replication_bootstrap_group = {}; \
                 START GROUP_REPLICATION USER = 'doudou', PASSWORD = 'secret'; \
                 SET GLOBAL group_replication_bootstrap_group = 0",
                address(number),
                address(0),
                u8::from(number == 0)
            );
            run(&format!("{}mysql", nodes[number]), &join).await;
            let first = Db::connect(&format!("{}mysql", nodes[0])).await.unwrap();
            let online = "SELECT 1 FROM performance_schema.replication_group_members \
                          WHERE member_state = 'ONLINE' AND NOT @@read_only";
            until("a member", async || {
                first.query::<i64>(online, ()).await.unwrap().len() > number
            })
            .await;
        }
        Self { nodes }
    }

    /// Starts three PostgreSQL servers under Patroni, of which one is a synchronous standby.
    pub(crate) async fn patroni() -> Self {
        let [clients, peers] = [(); 2].map(|()| format!("127.0.0.1:{}", free_port()));
        let etcd = format!(
            "home=$(mktemp -d); etcd --data-dir $home --listen-client-urls http://{clients} \
             --advertise-client-urls http://{clients} --listen-peer-urls http://{peers} \
             --initial-advertise-peer-urls http://{peers} --initial-cluster default=http://{peers} \
             2>/dev/null & cat; sleep 5; kill -9 $!; rm -rf $home"
        );
        let mut shell = Command::new("sh");
        shell.args(["-c", &etcd]).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        Box::leak(Box::new(shell.spawn().unwrap()));
        let start = |number| {
            let api = format!("127.0.0.1:{}", free_port());
            let account = serde_json::json!({ "username": "doudou", "password": "secret" });
            let settings = serde_json::json!({
                "scope": "proof",
                "name": format!("n{number}"),
                "restapi": { "listen": api, "connect_address": api },
                "etcd3": { "host": clients },
                "bootstrap": {
                    "initdb": ["no-sync", { "encoding": "UTF8" }, { "locale": "C.UTF-8" }],
                    "dcs": {
                        "ttl": 20, "loop_wait": 2, "retry_timeout": 8,
                        "synchronous_mode": true, "synchronous_mode_strict": true,
                    },
                },
                "postgresql": {
                    "listen": "127.0.0.1:$PORT",
                    "connect_address": "127.0.0.1:$PORT",
                    "data_dir": "data",
                    "pgpass": "pgpass",
                    "authentication": { "superuser": account, "replication": { "username": "copier" } },
                    "parameters": { "unix_socket_directories": "", "fsync": "off", "jit": "off" },
                    "pg_hba": ["host all,replication all 127.0.0.1/32 trust"],
                },
            });
            let files = [("patroni.yml".to_owned(), &*settings.to_string())];
            let serve = "sh -c 'echo $$ >patroni.pid; exec patroni patroni.yml'";
            let process = Box::leak(Box::new(Process::start("true", serve, &files)));
            format!("postgres://doudou:secret@127.0.0.1:{}/", process.port)
        };
        let cluster = Self { nodes: (0..3).map(start).collect() };
        let first = Db::connect(&cluster.node(0, "postgres")).await.unwrap();
        let sql = "SELECT 1 FROM pg_stat_replication WHERE sync_state = 'sync'";
        until("a standby", async || !first.query::<i32>(sql, ()).await.unwrap().is_empty()).await;
        cluster
    }
}

/// Starts a PostgreSQL primary and its standby, which ask for no password.
pub(crate) fn primary_and_standby() -> [&'static postgres_server::TestServer; 2] {
    let rules = "host all,replication all 127.0.0.1/32 trust\n";
    let primary = postgres_server::private("", &[("pg_hba.conf", rules)]);
    let standby = primary.standby();
    [primary, standby].map(|server| &*Box::leak(Box::new(server)))
}

/// Starts Pgpool-II in front of a primary and a standby. With `balances`, the standby gets all reads.
pub(crate) fn pgpool(servers: [&postgres_server::TestServer; 2], balances: bool) -> Process {
    let mut settings = format!(
        "backend_clustering_mode = 'streaming_replication'\nlisten_addresses = '127.0.0.1'\n\
         port = $PORT\npcp_listen_addresses = ''\nsocket_dir = '.'\npcp_socket_dir = '.'\n\
         logdir = '.'\npid_file_name = 'pid'\npool_passwd = ''\nnum_init_children = 16\n\
         sr_check_user = 'doudou'\nload_balance_mode = {balances}\n"
    );
    for (number, server) in servers.into_iter().enumerate() {
        let port = server.process.as_ref().unwrap().port;
        settings += &format!(
            "backend_hostname{number} = '127.0.0.1'\nbackend_port{number} = {port}\n\
             backend_weight{number} = {number}\n"
        );
    }
    let files = [("pgpool.conf".to_owned(), &*settings), ("pcp.conf".to_owned(), "")];
    Process::start("true", r#"pgpool -n -D -f "$PWD/pgpool.conf" -F "$PWD/pcp.conf""#, &files)
}
