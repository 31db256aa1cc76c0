//! `DB_DIRECT_URL`: the command passes a proxy, but never reaches another database.

use doudou_test_support::ddl_program::{Folder, Run};
use doudou_test_support::mysql_server::{self, servers};
use doudou_test_support::sql_proxy::SqlProxy;
use doudou_test_support::{counter, needs, postgres_server};

use crate::cli::Project;
use crate::pooled::{TABLE, WIDER, pooling};

const ANOTHER: &str = "is another database";

fn sync(url: &str, direct: &str) -> Run {
    let structs = "#[derive(Table)] pub struct T { #[dd(pk)] id: i32 }";
    let folder = Folder::new().with("Cargo.toml", "").with("src/domain/mod.rs", structs);
    folder.run("sync", &[("DATABASE_URL", url), ("DB_DIRECT_URL", direct)])
}

#[tokio::test]
async fn a_sync_passes_the_proxy_of_mysql() {
    for server in servers() {
        let project = Project::with(server, TABLE, WIDER).await;
        let proxy = SqlProxy::start(&project.database, pooling()).await;
        let variables = [("DATABASE_URL", &*proxy.url), ("DB_DIRECT_URL", &project.database.url)];
        project.run_with("sync", &variables).ended(0).prints("connected directly to");
        project.run("check").ended(0);
        assert!(!proxy.statements().concat().concat().contains("ALTER"));

        // The flag names a database of its own.
        let other = server.database("other").await;
        project.run_with(&format!("--url {} sync", other.url), &variables).ended(0);
        assert_eq!(other.column("SHOW TABLES").await, ["t"]);
    }
}

#[tokio::test]
async fn the_direct_url_has_the_zone_of_the_main_one() {
    for server in servers() {
        let project =
            Project::with(server, "CREATE TABLE t (n int); INSERT INTO t VALUES (1)", "").await;
        project.declare("struct T { n: Option<i32>, #[dd(default = \"CURRENT_TIMESTAMP\")] at: chrono::NaiveDateTime }");
        let url = format!("{}?time_zone=%27%2B08:00%27", project.database.url);
        project
            .run_with("sync", &[("DATABASE_URL", &url), ("DB_DIRECT_URL", &project.database.url)])
            .ended(0);
        let ahead = "SELECT ROUND(TIMESTAMPDIFF(MINUTE, UTC_TIMESTAMP(), at) / 60) FROM t";
        assert_eq!(project.database.column(ahead).await, ["8"]);
    }
}

#[tokio::test]
async fn another_database_of_mysql_is_refused() {
    for server in mysql_server::private_servers() {
        let database = server.database("main").await;
        let sibling = server.database("sibling").await;
        sync(&database.url, &sibling.url).ended(2).prints(ANOTHER);
        assert_eq!(sibling.column("SHOW TABLES").await, [""; 0]);

        let elsewhere = if server.mariadb {
            Box::leak(Box::new(mysql_server::private("-namesake", &[], &[])))
        } else {
            counter::mysql()
        };
        mysql_server::execute(&elsewhere.url, &format!("CREATE DATABASE {}", database.name))
            .await
            .unwrap();
        sync(&database.url, &format!("{}{}", elsewhere.url, database.name))
            .ended(2)
            .prints(ANOTHER);

        sync(&database.url, "sqlite://app.db?mode=rwc")
            .ended(2)
            .prints("DB_DIRECT_URL names a file");
        let run = sync(&database.url, &database.url.replace("secret", "hunter2")).ended(2);
        assert!(
            run.error().starts_with("DB_DIRECT_URL: ") && !run.err.contains("hunter2"),
            "{run:?}"
        );
    }
}

#[tokio::test]
async fn a_sync_passes_pgbouncer_to_the_same_database_and_schema() {
    needs!(Postgres);
    let server = &postgres_server::servers()[0];
    let database = server.database("main").await;
    let port = server.address().rsplit(':').next().unwrap();
    let alias = format!("[databases]\nalias = host=127.0.0.1 port={port} dbname={}", database.name);
    let pooler = server.pooler(&alias);
    let pooled = database.url_behind(&pooler).replace(&database.name, "alias");

    let sibling = server.database("sibling").await;
    sync(&pooled, &sibling.url).ended(2).prints(ANOTHER);
    database.run("CREATE SCHEMA more").await.unwrap();
    sync(&pooled, &format!("{}?schema=more", database.url)).ended(2).prints(ANOTHER);

    // Only the direct account may create tables.
    let reader = database.account("GRANT USAGE ON SCHEMA public TO {}").await;
    sync(&reader, &database.url).ended(0).prints("1 to create");
    sync(&pooled, &database.url).ended(0).prints("nothing to do");
}
