//! A replication group of MySQL.

use doudou_distributed_tests::domain::Account;
use doudou_rt::db::{Db, Error};
use doudou_test_support::needs;

use super::servers::{Cluster, run, value};
use super::{assert_refused, start};

#[tokio::test]
#[ignore = "it starts two MySQL servers; `tests/run --soak clusters` runs it"]
async fn a_switchover_is_followed_and_several_primaries_are_refused() {
    needs!(MySql);
    let cluster = Cluster::group("modes", 2).await;
    let admin = cluster.node(0, "mysql");
    run(&admin, "CREATE DATABASE app").await;
    let db = start(&cluster.url("app"), false).await.unwrap();
    let second = Db::connect(&cluster.node(1, "mysql")).await.unwrap();
    let id = value(&second, "SELECT @@server_uuid").await;
    run(&admin, &format!("SELECT group_replication_set_as_primary('{id}')")).await;
    db.insert(&Account { id: 1, balance: 0 }).await.unwrap();
    assert_eq!(value(&db, "SELECT @@server_uuid").await, id);
    crate::replicas::read_from_members(&cluster.url("app")).await;

    run(&admin, "SELECT group_replication_switch_to_multi_primary_mode()").await;
    assert_refused(Db::connect(&cluster.url("app")).await, "multi-primary");
    assert_refused(db.ready()().await, "multi-primary");
    let first = start(&cluster.node(0, "app"), true).await.unwrap();
    let other = start(&cluster.node(1, "app"), true).await.unwrap();
    assert_eq!(value(&first, "SELECT @@group_replication_consistency").await, "BEFORE");
    let add = "UPDATE account SET balance = balance + 1";
    let lost = first.transaction(async |db| {
        db.execute(add, ()).await?;
        other.execute(add, ()).await
    });
    // The other write either aborts this transaction first, or its certification fails. A member
    // that leaves its group gives that second error too, for a commit that the others may have.
    let error = lost.await.unwrap_err();
    assert!(matches!(error, Error::Deadlock | Error::Unconfirmed), "{error:?}");
}
