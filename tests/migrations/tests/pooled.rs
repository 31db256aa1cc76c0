//! The command behind a MySQL proxy that gives each statement to another session.

use doudou_test_support::mysql_server::servers;
use doudou_test_support::sql_proxy::{Habits, SqlProxy, account};

use crate::cli::Project;

pub(crate) const TABLE: &str = "CREATE TABLE t (n int)";
pub(crate) const WIDER: &str = "struct T { n: Option<i32>, note: Option<i32> }";

pub(crate) fn pooling() -> Habits {
    Habits { pools_sessions: true, needs_literals: true, ..Habits::default() }
}

#[tokio::test]
async fn a_plan_is_right_and_a_sync_is_refused_before_its_lock() {
    for server in servers() {
        let project = Project::with(server, TABLE, WIDER).await;
        let proxy = SqlProxy::start(&project.database, pooling()).await;
        project.run_at(&proxy.url, "check").ended(1).prints("note");
        for command in ["sync", "sync --no-advisory-lock"] {
            let run = project.run_at(&proxy.url, command).ended(2).prints("set DB_DIRECT_URL");
            assert!(!run.err.contains("--no-advisory-lock"), "{run:?}");
        }
        project.run("check").ended(1);

        let allowed = [("DATABASE_URL", &*proxy.url), ("DB_ALLOW_UNSAFE_TOPOLOGY", "true")];
        project.run_with("sync", &allowed).ended(0).prints("can't hold its locks");
        project.run("check").ended(0);
        project.run_at(&proxy.url, "sync").ended(0).prints("nothing to do");
        for sql in proxy.statements().concat() {
            assert!(!sql.contains("GET_LOCK") && !sql.contains("doudou_ddl_question"), "{sql}");
        }
    }
}

#[tokio::test]
async fn a_session_is_told_by_its_id_if_all_have_the_temporary_table() {
    for server in servers() {
        let project = Project::with(server, "CREATE TABLE doudou_session_probe (id int)", "").await;
        project.declare(WIDER);
        let proxy = SqlProxy::start(&project.database, pooling()).await;
        project.run_at(&proxy.url, "sync").ended(2).prints("set DB_DIRECT_URL");
    }
}

#[tokio::test]
async fn an_account_without_temporary_tables_still_syncs() {
    for server in servers() {
        let project = Project::with(server, TABLE, WIDER).await;
        let database = &project.database;
        let proxy = SqlProxy::start(database, Habits::default()).await;
        let revoke = format!(
            "REVOKE CREATE TEMPORARY TABLES ON {}.* FROM {}@'127.0.0.1'",
            database.name,
            account(database)
        );
        database.run(&revoke).await.unwrap();
        project.run_at(&proxy.url, "sync").ended(0);
        project.run("check").ended(0);
    }
}

#[tokio::test]
async fn a_sharding_proxy_is_refused_by_its_name() {
    for server in servers() {
        let project = Project::with(server, TABLE, WIDER).await;
        let replaces = Some(("SELECT VERSION()", "SELECT '5.7.22-ShardingSphere-Proxy 5.1.0'"));
        let proxy =
            SqlProxy::start(&project.database, Habits { replaces, ..Habits::default() }).await;
        project.run_at(&proxy.url, "plan").ended(2).prints("ShardingSphere-Proxy is not supported");
    }
}
