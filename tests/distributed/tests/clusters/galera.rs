//! Two Galera nodes, both of which get writes.

use std::sync::LazyLock;
use std::time::Duration;

use doudou_connect::Target;
use doudou_distributed_tests::dao::{account, entry};
use doudou_distributed_tests::domain::Account;
use doudou_distributed_tests::press::{NOTES, Note};
use doudou_rt::db::{Db, Error, Transaction};
use doudou_rt::jobs::Job;
use doudou_schema::connection::{Connection, Waits};
use doudou_schema::mysql::database::{self, ApplyOptions};
use doudou_schema::mysql::model::Schema;
use doudou_schema::mysql::sql::read_table;
use doudou_schema::plan::{self, Allow};
use doudou_test_support::needs;
use futures_util::future::{join_all, try_join_all};
use tokio::sync::{Barrier, Mutex, MutexGuard};
use tokio::time::sleep;

use super::servers::{Cluster, listing, run, value};
use super::{assert_refused, start};
use crate::until;

/// Creates a database. The tests take turns, because they stop nodes and the whole cluster.
async fn cluster_with(database: &str) -> MutexGuard<'static, Cluster> {
    static CLUSTER: LazyLock<Mutex<Cluster>> = LazyLock::new(|| Cluster::galera("pair", 2).into());
    let cluster = CLUSTER.lock().await;
    run(&cluster.node(0, "mysql"), &format!("CREATE DATABASE {database} CHARACTER SET utf8mb4"))
        .await;
    run(&cluster.node(1, "mysql"), "SELECT 1 FROM user").await;
    cluster
}

/// Starts a service on each node at the same time.
async fn on_both(cluster: &Cluster, database: &str) -> [Db; 2] {
    let urls = [0, 1].map(|node| cluster.node(node, database));
    tokio::try_join!(start(&urls[0], false), start(&urls[1], false)).unwrap().into()
}

async fn open(url: &str) -> database::Connection {
    database::Connection::open(&url.parse().unwrap()).await.unwrap()
}

fn schema(create: &str) -> Schema {
    Schema { tables: vec![read_table(create).unwrap()], views: Vec::new() }
}

#[tokio::test]
#[ignore = "`tests/run --soak clusters` runs it"]
async fn a_node_that_lags_shows_no_old_rows() {
    needs!(MariaDb);
    let cluster = cluster_with("lag").await;
    let [first, second] = on_both(&cluster, "lag").await;
    let backup = second.connection().await.unwrap();
    second.ping().await.unwrap();
    backup.execute("FLUSH TABLES WITH READ LOCK", ()).await.unwrap();
    first.insert(&Account { id: 1, balance: 5 }).await.unwrap();
    let resume = async {
        sleep(Duration::from_millis(300)).await;
        backup.execute("UNLOCK TABLES", ()).await.unwrap();
    };
    assert_eq!(tokio::join!(second.count(account::all()), resume).0.unwrap(), 1);
}

#[tokio::test]
#[ignore = "`tests/run --soak clusters` runs it"]
async fn operations_outside_a_transaction_are_repeated_after_a_conflict() {
    needs!(MariaDb);
    let cluster = cluster_with("conflicts").await;
    let dbs = on_both(&cluster, "conflicts").await;
    dbs[0].insert(&Account { id: 1, balance: 0 }).await.unwrap();
    for round in 0..20 {
        let work = async |db: &Db| {
            db.patch(1, account::BALANCE.increase(1)).await?;
            db.execute("UPDATE account SET balance = balance + 1", ()).await?;
            db.upsert_many([&Account { id: 2, balance: 0 }], account::unique::PRIMARY).await?;
            Job::new("mail", &()).later(db).unique(round).await
        };
        let stored = try_join_all(dbs.iter().map(work)).await.unwrap();
        assert_eq!(stored.iter().flatten().count(), 1);
    }
    assert_eq!(dbs[1].get::<Account>(1).await.unwrap().balance, 80);
}

#[tokio::test]
#[ignore = "`tests/run --soak clusters` runs it"]
async fn jobs_and_events_keep_their_order_across_nodes() {
    needs!(MariaDb);
    let cluster = cluster_with("orders").await;
    let dbs = on_both(&cluster, "orders").await;
    let mut jobs = Vec::new();
    for key in 0..40 {
        let db = &dbs[(key as usize / 3 + key as usize / 7) % 2];
        jobs.extend(Job::new("mail", &()).later(db).key("one").await.unwrap());
        NOTES.publish(db, 0, &Note { name: String::new(), key }).await.unwrap();
    }
    let sql = "SELECT job FROM doudou_turns ORDER BY place";
    assert_eq!(dbs[0].query::<String>(sql, ()).await.unwrap(), jobs);
    let is_last = async || NOTES.position(&dbs[0]).await.unwrap().starts_with("40-");
    until("the places of all events", is_last).await;
    let sql = "SELECT payload FROM doudou_events ORDER BY place";
    let events = dbs[0].query::<String>(sql, ()).await.unwrap();
    assert!(events.iter().map(|json| serde_json::from_str::<Note>(json).unwrap().key).eq(0..40));
}

#[tokio::test]
#[ignore = "`tests/run --soak clusters` runs it"]
async fn for_update_excludes_a_transaction_on_another_node() {
    needs!(MariaDb);
    let cluster = cluster_with("seats").await;
    let dbs = on_both(&cluster, "seats").await;
    let book = async |db: Db, id: i32, all_have_looked: Option<&Barrier>| {
        db.one(account::ID.eq(id).for_update()).await?;
        let is_free = db.count(entry::AMOUNT.eq(i64::from(id))).await? == 0;
        if let Some(barrier) = all_have_looked {
            barrier.wait().await;
        }
        if is_free {
            db.insert(entry::New { name: String::new(), amount: id.into() }).await?;
        }
        Ok::<_, Error>(is_free)
    };
    dbs[0].insert_many(&[1, 2, 3].map(|id| Account { id, balance: 0 })).await.unwrap();
    let barrier = &Barrier::new(2);
    let both = dbs.iter().map(|db| db.transaction(|db| book(db, 1, Some(barrier))));
    let results = join_all(both).await;
    assert!(
        matches!(results[..], [Ok(true), Err(Error::Deadlock)] | [Err(Error::Deadlock), Ok(true)]),
        "{results:?}"
    );

    // On one node, the transactions wait for each other, and none fails.
    let local = try_join_all((0..4).map(|_| dbs[1].transaction(|db| book(db, 2, None)))).await;
    let settings = Transaction::new().retries(30);
    let spread = (0..6).map(|at| dbs[at % 2].transaction_with(settings, |db| book(db, 3, None)));
    for booked in [local, try_join_all(spread).await] {
        assert_eq!(booked.unwrap().into_iter().filter(|is_free| *is_free).count(), 1);
    }
}

#[tokio::test]
#[ignore = "`tests/run --soak clusters` runs it"]
async fn the_lock_of_a_sync_holds_across_nodes() {
    needs!(MariaDb);
    let cluster = cluster_with("locks").await;
    let connect = async |node| {
        let (target, _) = Target::parse(&cluster.node(node, "locks")).unwrap();
        Connection::open(&target, Waits::default()).await.unwrap()
    };
    let mut first = connect(0).await;
    let mut second = connect(1).await;
    let guard = first.lock(Duration::ZERO).await.unwrap();
    assert!(matches!(second.lock(Duration::ZERO).await, Err(plan::Error::Locked { .. })));
    assert!(second.lock_status().await.unwrap().is_some());
    drop(guard);
    drop(second.lock(Duration::ZERO).await.unwrap());

    // A run on another node has died, and has missed all but one of its renewals.
    let dead = "INSERT INTO doudou_locks VALUES ('sync', 'gone 7', 0, 13)";
    run(&cluster.node(0, "locks"), dead).await;
    assert!(matches!(second.lock(Duration::ZERO).await, Err(plan::Error::Locked { .. })));
    drop(second.lock(Duration::from_secs(60)).await.unwrap());
}

#[tokio::test]
#[ignore = "`tests/run --soak clusters` runs it"]
async fn a_plan_states_the_block_of_the_cluster_and_refuses_what_is_unsafe() {
    needs!(MariaDb);
    let cluster = cluster_with("plans").await;
    let single = cluster.node(0, "plans");
    let listed = cluster.url("plans");
    run(
        &single,
        "CREATE TABLE a (id int PRIMARY KEY, s varchar(9)); INSERT INTO a VALUES (1, 'long')",
    )
    .await;
    let table =
        |rest| schema(&format!("CREATE TABLE `a` (`id` int NOT NULL, {rest}, PRIMARY KEY (`id`))"));
    let mut connection = open(&single).await;
    let options = plan::Options::default();
    let indexed = table("`s` varchar(9), KEY `k` (`s`)");
    let planned = database::plan(&mut connection, &indexed, &options).await.unwrap();
    let cost = connection.cost(&planned.plan.statements[0]).unwrap();
    assert!(
        cost.to_string().starts_with("blocks writes to all tables of the Galera cluster; scans")
    );
    assert!(cost.blocks_writes());

    let apply = async |url: &str, desired: Schema| {
        let apply = ApplyOptions { allow: vec![Allow::DataLoss], ..ApplyOptions::default() };
        database::apply(&mut open(url).await, &desired, &options, &apply, &mut ()).await
    };
    let myisam = schema("CREATE TABLE `b` (`id` int NOT NULL, PRIMARY KEY (`id`)) ENGINE=MyISAM");
    assert_refused(apply(&listed, myisam).await, "doesn't replicate the rows of `b`");
    assert_refused(apply(&listed, schema("CREATE TABLE `b` (`id` int)")).await, "primary key");
    assert_refused(apply(&single, table("`s` varchar(2)")).await, "LOCK TABLES");
    run(&single, "SET GLOBAL read_only = 1").await;
    let on_replica = apply(&single, indexed).await;
    run(&single, "SET GLOBAL read_only = 0").await;
    assert_refused(on_replica, "read-only");
    assert_eq!(apply(&listed, table("`s` varchar(2)")).await.unwrap().failed, None);
}

#[tokio::test]
#[ignore = "`tests/run --soak clusters` runs it"]
async fn all_host_lists_lead_to_one_writer_and_follow_it() {
    needs!(MariaDb);
    let cluster = cluster_with("lists").await;
    start(&cluster.url("lists"), false).await.unwrap();
    // `read_only` doesn't restrict an administrator.
    let grant = "CREATE USER app@'127.0.0.1'; GRANT ALL ON lists.* TO app@'127.0.0.1'";
    run(&cluster.node(0, "lists"), grant).await;
    run(&cluster.node(1, "lists"), "SELECT 1 FROM account").await;
    let mut dbs = Vec::new();
    for url in [cluster.url("lists"), listing(cluster.nodes.iter().rev(), "lists")] {
        dbs.push(Db::connect(&url.replace("doudou:secret", "app")).await.unwrap());
    }
    let writer = async |db: &Db| value(db, "SELECT @@wsrep_node_name").await;
    let old = writer(&dbs[0]).await;
    assert_eq!(writer(&dbs[1]).await, old);

    let admin = cluster.node(old[1..].parse().unwrap(), "lists");
    run(&admin, "SET GLOBAL read_only = 1").await;
    let written = dbs[0].insert(&Account { id: 1, balance: 0 }).await;
    // This pool only reads, so no failed write reveals the new writer.
    until("the new writer", async || writer(&dbs[1]).await != old).await;
    run(&admin, "SET GLOBAL read_only = 0").await;
    written.unwrap();
}

#[tokio::test]
#[ignore = "`tests/run --soak clusters` runs it"]
async fn the_nodes_serve_as_read_replicas() {
    needs!(MariaDb);
    let cluster = cluster_with("spread").await;
    start(&cluster.url("spread"), false).await.unwrap();
    crate::replicas::read_from_members(&cluster.url("spread")).await;
}
