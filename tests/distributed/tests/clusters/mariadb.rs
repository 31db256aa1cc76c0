//! Two MariaDB servers in a host list, of which one is read-only.

use doudou_distributed_tests::dao::account;
use doudou_distributed_tests::domain::Account;
use doudou_rt::db::Db;
use doudou_test_support::{mysql_server, needs};

use super::servers::{keep, listing, run};
use super::{assert_refused, start};
use crate::until;

#[tokio::test]
async fn a_host_list_follows_the_writable_server() {
    needs!(MariaDb);
    let nodes = ["-listed-0", "-listed-1"].map(|name| keep(mysql_server::private(name, &[], &[])));
    let [first, second] = nodes.each_ref().map(|url| format!("{url}app"));
    for url in &nodes {
        // `read_only` doesn't restrict an administrator.
        let grant = "CREATE USER app@'127.0.0.1'; GRANT ALL ON app.* TO app@'127.0.0.1'";
        run(&format!("{url}mysql"), &format!("CREATE DATABASE app; {grant}")).await;
    }
    run(&first, "SET GLOBAL read_only = 1").await;
    assert_refused(start(&first, false).await, "read-only");
    let admin = start(&first, true).await.unwrap();

    let url = listing(&nodes, "app").replace("doudou:secret", "app");
    let writer = start(&url, false).await.unwrap();
    let reader = Db::connect(&url).await.unwrap();
    writer.insert_many(&[1, 2].map(|id| Account { id, balance: 0 })).await.unwrap();
    assert_eq!(reader.count(account::all()).await.unwrap(), 2);

    run(&second, "SET GLOBAL read_only = 1").await;
    run(&first, "SET GLOBAL read_only = 0").await;
    writer.insert(&Account { id: 3, balance: 0 }).await.unwrap();
    assert_eq!(admin.count(account::all()).await.unwrap(), 1);
    // This pool only reads, so no failed write reveals the new writer.
    until("the new writer", async || reader.count(account::all()).await.unwrap() == 1).await;
}
