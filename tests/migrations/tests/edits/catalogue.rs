//! How often a sync on MySQL and MariaDB reads the tables that it leaves alone.

use std::fmt::Write as _;

use doudou_test_support::mysql_server::servers;

use super::project::Project;
use crate::proxy::Proxy;

const OTHERS: usize = 40;

/// Declares `Item` with these fields, and other tables that refer to it. The server respells their
/// checks.
fn declare(project: &Project, fields: &str) {
    let mut structs = format!("struct Item {{ #[dd(pk)] id: i32, {fields} }}\n");
    for number in 0..OTHERS {
        writeln!(
            structs,
            r#"struct Other{number} {{ #[dd(pk)] id: i32, #[dd(references(Item.id))] item_id: i32, #[dd(check = "not (size between 1 and 2)")] size: i32 }}"#
        )
        .unwrap();
    }
    project.declare(&structs);
}

#[tokio::test]
async fn a_fill_reads_each_other_table_twice() {
    for server in servers() {
        let mut project = Project::on_mysql(server).await;
        declare(&project, "price: i32");
        project.run("sync --records").ended(0);
        project.sql("INSERT INTO north_item VALUES (1, 9)").await.unwrap();

        declare(&project, r#"#[dd(fill = "price * 100")] cents: i64"#);
        let proxy = Proxy::at(&project.url, str::to_owned);
        project.run(&format!("--url {} sync --allow-drop", proxy.url)).ended(0);
        let statements = proxy.queries();
        assert_eq!(project.value("SELECT cents FROM north_item").await, "900");
        let count = |start: &str| statements.matches(start).count();
        // Once for the plan, and once under the lock.
        assert_eq!(count("SHOW CREATE TABLE `north_other"), 2 * OTHERS);
        assert!(
            count("CREATE TEMPORARY TABLE") < 3 * OTHERS,
            "{}",
            count("CREATE TEMPORARY TABLE")
        );
    }
}
