//! Servers with non-default settings, and servers that only resemble MySQL.

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Command, Stdio};
use std::sync::OnceLock;
use std::time::Duration;

use doudou_ddl::database::{ApplyOptions, Connection, Progress, Stage, apply};
use doudou_ddl::{Options, Statement, parse};
use doudou_test_support::mysql_server::{TestServer, mariadb, private, servers};
use doudou_test_support::needs;

use crate::cli::{Project, Run, executable, holder};
use crate::proxy::{Proxy, as_mysql, reject};

const TABLE: &str = "CREATE TABLE t (id INT PRIMARY KEY); INSERT INTO t VALUES (1), (2)";
const WIDER: &str = "struct T { #[dd(pk)] id: i32, n: i32 }";
pub(crate) const TLS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/fixtures/tls");

/// Returns a MariaDB with TLS, case-insensitive table names, `utf8` as `utf8mb4`, mandatory primary
/// keys and limits on queries.
pub(crate) fn unusual() -> &'static TestServer {
    static SERVER: OnceLock<TestServer> = OnceLock::new();
    SERVER.get_or_init(|| {
        let read = |name| std::fs::read_to_string(format!("{TLS}/first.{name}.pem")).unwrap();
        let client = std::fs::read_to_string(format!("{TLS}/client.cert.pem")).unwrap();
        let options = [
            "--lower-case-table-names=1",
            "--old-mode=",
            "--innodb-force-primary-key",
            "--max-join-size=1",
        ];
        private(
            "-unusual",
            &options,
            &[("ssl-cert", &read("cert")), ("ssl-key", &read("key")), ("ssl-ca", &client)],
        )
    })
}

async fn behind(rewrite: fn(&str) -> String, structs: &str) -> (Project, Proxy) {
    let project = Project::with(mariadb(), TABLE, structs).await;
    let proxy = Proxy::start(&project.database, rewrite);
    (project, proxy)
}

#[tokio::test]
async fn table_names_compare_as_on_the_server() {
    needs!(MariaDb);
    let structs = r#"#[dd(name = "User")] struct User { #[dd(pk)] id: i32 }
        struct Post { #[dd(pk, references(User.id))] id: i32 }"#;
    // With the setting 2, the server keeps the case of names but ignores it.
    let preserving = |sql: &str| sql.replace("@@lower_case_table_names", "2");
    let (project, proxy) = behind(preserving, structs).await;
    project.run("--pre=BIZ_ sync").ended(0);
    project.run_at(&proxy.url, "--pre=Biz_ check").ended(0);
    project.run_at(&proxy.url, "--pre=Biz_ sync -r").prints("nothing to do");

    let project = Project::with(unusual(), "", structs).await;
    let run = |arguments: &str| project.run(&format!("--pre=Biz_ {arguments}"));
    run("sync").ended(0);
    project.assert_in_sync("--pre=Biz_");
    run("inspect --format rust").prints("pub struct User ");
    project.declare(&structs.replace("name =", r#"name = "Member", rename_from ="#));
    run("sync").ended(0).prints("RENAME TABLE");
    let more = "CREATE TABLE biz_old (id INT PRIMARY KEY); CREATE VIEW biz_v AS SELECT 1";
    project.database.run(more).await.unwrap();
    run("plan --prune").prints("DROP TABLE `biz_old`");
    run("sync -r").ended(0).prints("old.rs");
    project.assert_in_sync("--pre=Biz_");
    project.declare(r#"struct V { id: i32 } #[dd(name = "V")] struct W { id: i32 }"#);
    run("check").ended(2).prints("a view").prints("is the same table");
}

#[tokio::test]
async fn utf8_means_what_the_server_defines() {
    needs!(MariaDb);
    let structs = r#"#[dd(charset = "utf8")] struct T {
        #[dd(pk, collation = "utf8_bin")] a: String, #[dd(charset = "utf8mb3")] b: String }"#;
    for (server, charset) in [(unusual(), "CHARSET=utf8mb4"), (mariadb(), "CHARSET=utf8mb3")] {
        let project = Project::with(server, "", structs).await;
        project.run("sync").ended(0);
        project.assert_in_sync("");
        project.run("inspect").prints(charset);
    }
}

#[tokio::test]
async fn a_required_primary_key_is_checked_in_advance() {
    needs!(MariaDb);
    let structs = format!("{WIDER} struct U {{ n: i32 }}");
    let (project, proxy) =
        behind(|sql| as_mysql(sql, "sql_require_primary_key", "ON"), &structs).await;
    project.run_at(&proxy.url, "plan").ended(2).prints("requires a primary key");
    let project = Project::with(unusual(), TABLE, &structs).await;
    project.run("plan").ended(2).prints("requires a primary key");
}

#[tokio::test]
async fn mysql_8_4_needs_a_unique_referenced_key() {
    needs!(MariaDb);
    for parent in ["#[dd(index)] code: u32", "#[dd(pk)] code: u32, #[dd(pk)] n: u32"] {
        let structs =
            format!("struct P {{ {parent} }} struct C {{ #[dd(references(P.code))] p: u32 }}");
        let (project, proxy) =
            behind(|sql| as_mysql(sql, "restrict_fk_on_non_standard_key", "ON"), &structs).await;
        project.run_at(&proxy.url, "plan").ended(2).prints("`#[dd(unique)]` on (code) of `p`");
        for server in servers() {
            let project = Project::with(server, "", &structs).await;
            let restricts = !server.mariadb && server.version >= (8, 4, 0);
            project.run("sync").ended(if restricts { 2 } else { 0 });
            assert_eq!(project.database.definitions().await.is_empty(), restricts);
        }
    }
}

#[tokio::test]
async fn mysqls_generated_key_is_replaced_and_its_storage_options_are_kept() {
    let table = "SET sql_generate_invisible_primary_key = ON;
        CREATE TABLE t (n INT NOT NULL) AUTOEXTEND_SIZE=4M; INSERT INTO t VALUES (7), (8)";
    for server in servers().filter(|server| !server.mariadb && server.version >= (8, 0, 30)) {
        for keyed in
            ["struct T { #[dd(pk, auto)] id: u64, n: i32 }", "struct T { #[dd(pk)] n: i32 }"]
        {
            let project = Project::with(server, table, "struct T { n: i32 }").await;
            project.assert_in_sync("");
            project.declare(keyed);
            project.run("sync").ended(0).prints("1 statement done");
            project.assert_in_sync("");
            assert_eq!(project.database.column("SELECT n FROM t").await, ["7", "8"]);
        }
    }
}

#[tokio::test]
async fn query_limits_are_lifted_and_uncounted_rows_refuse_the_plan() {
    needs!(MariaDb);
    let structs = "struct T { #[dd(pk)] id: i32, #[dd(unique)] n: i32 }";
    let project = Project::with(unusual(), TABLE, structs).await;
    project.run("sync").ended(1).prints(": 1; refused");
    let limited = |sql: &str| reject(&as_mysql(sql, "max_execution_time", "3"), "COUNT(*)", 3024);
    let (project, proxy) = behind(limited, structs).await;
    project.run_at(&proxy.url, "sync").ended(1).prints("timed out").prints("must be counted first");
    assert!(proxy.queries().contains("max_execution_time = 0"));
    assert!(!proxy.queries().contains("ALTER TABLE `t`"));
}

#[tokio::test]
async fn vitess_may_reject_optional_variables() {
    needs!(MariaDb);
    let vitess = |sql: &str| {
        let sql = as_mysql(sql, "show_gipk_in_create_table_and_information_schema", "OFF");
        reject(&sql, "sql_big_selects = ", 1193)
    };
    let (project, proxy) = behind(vitess, WIDER).await;
    project.run_at(&proxy.url, "sync").ended(0).prints("continuing without `show_gipk");
    project.assert_in_sync("");
}

#[tokio::test]
async fn a_server_without_get_lock_needs_a_flag() {
    needs!(MariaDb);
    let rewrites: [fn(&str) -> String; 2] =
        [|sql| reject(sql, "_LOCK(", 1105), |sql| sql.replace("GET_LOCK(", "CONCAT(NULL, ")];
    for rewrite in rewrites {
        let (project, proxy) = behind(rewrite, WIDER).await;
        project.run_at(&proxy.url, "sync").ended(2).prints("--no-advisory-lock");
        project.run_at(&proxy.url, "sync --no-advisory-lock").ended(0);
        project.assert_in_sync("");
    }
}

#[tokio::test]
async fn tidb_clauses_are_never_dropped_silently() {
    needs!(MariaDb);
    const SHOWN: &str = "SELECT 't', 'CREATE TABLE `t` (
        `id` bigint NOT NULL /*T![auto_rand] AUTO_RANDOM(5) */)'";
    let (project, proxy) = behind(|sql| sql.replace("SHOW CREATE TABLE `t`", SHOWN), WIDER).await;
    project.run_at(&proxy.url, "check").ended(2).prints("AUTO_RANDOM(5) of column `id`");
    project.declare("");
    project.run_at(&proxy.url, "-q sync -r").ended(0).prints("`t` is skipped");

    let read = |options| {
        doudou_schema::mysql::sql::read_table(&format!(
            "CREATE TABLE t (`a` int, PRIMARY KEY (a) {options}"
        ))
    };
    assert!(read("/*T![clustered_index] CLUSTERED */)").is_ok());
    for clause in [
        "/*T![clustered_index] NONCLUSTERED */)",
        ") /*T![ttl] TTL=`a` + INTERVAL 3 MONTH */",
        ") /*T! SHARD_ROW_ID_BITS=4 */",
    ] {
        assert!(read(clause).unwrap_err().to_string().contains("TiDB's"), "{clause}");
    }
}

#[tokio::test]
async fn a_misplaced_password_is_not_shown() {
    needs!(MariaDb);
    let project = Project::with(mariadb(), "", WIDER).await;
    let (_, address) = project.database.url.split_once('@').unwrap();
    for arguments in [
        "jo:hunter@tcp(ADDRESS)",
        "mysql://ADDRESS?password=hunter",
        "--env mysql://jo:hunter@ADDRESS",
        "--domain=mysql://jo:hunter@ADDRESS",
        "--url mysql://jo%3Ahunter@ADDRESS",
        "--url mysql://jo@ADDRESS;password=hunter",
        "--url mysql://jo@ADDRESS?password=a&hunter",
    ] {
        let run = project.run(&format!("check {}", arguments.replace("ADDRESS", address))).ended(2);
        assert!(!run.err.contains("hunter"), "{run:?}");
    }
}

#[tokio::test]
async fn a_lock_wait_timeout_of_zero_is_used_or_refused() {
    needs!(MariaDb);
    let (project, proxy) = behind(str::to_owned, WIDER).await;
    let _held = holder(&project.database, "t").await;
    project.run_at(&proxy.url, "sync --lock-wait-timeout 0").ended(2).prints("Lock wait timeout");
    assert!(proxy.queries().contains("lock_wait_timeout = 0"));
    let mysql = Proxy::start(&project.database, |sql| as_mysql(sql, "", ""));
    project.run_at(&mysql.url, "sync --lock-wait-timeout 0").ended(2).prints("from 1 on");
}

#[tokio::test]
async fn the_plan_names_its_database_and_precedes_the_question() {
    needs!(MariaDb);
    let project = Project::with(mariadb(), TABLE, WIDER).await;
    for arguments in ["plan", "plan --format sql", "plan --format json", "check", "sync --dry-run"]
    {
        assert!(project.run(arguments).out.contains(&project.database.name), "{arguments}");
    }
    for arguments in ["-q sync", "sync >/dev/null"] {
        let mut terminal = Command::new("script")
            .args(["-qec", &format!("\"$DDL\" {arguments}"), "/dev/null"])
            .env("DDL", executable())
            .env("DATABASE_URL", &project.database.url)
            .current_dir(project.path())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut keyboard = terminal.stdin.take().unwrap();
        keyboard.write_all(b"n\n").unwrap();
        let run = Run::from(terminal.wait_with_output().unwrap()).ended(1);
        let (plan, _) = run.out.split_once("apply?").unwrap();
        assert!(plan.contains("ADD COLUMN") && plan.contains(&project.database.name), "{plan}");
    }
}

#[tokio::test]
async fn a_long_statement_shows_its_share_and_an_estimate() {
    needs!(MariaDb);
    let mysql = |sql: &str| {
        if sql.contains("events_stages_current") {
            "SELECT 'copying', @done := COALESCE(@done, 0) + 0.25".to_owned()
        } else {
            as_mysql(sql, "", "")
        }
    };
    let (project, proxy) = behind(mysql, WIDER).await;
    let held = holder(&project.database, "t").await;
    let mut run = project.start(&format!("sync --lock-wait-timeout 120 --url {}", proxy.url));
    let line = BufReader::new(run.stderr.as_mut().unwrap()).lines().next().unwrap().unwrap();
    drop(held);
    assert!(run.wait().unwrap().success());
    assert!(line.contains("(copying, 50%, about ") && line.ends_with(" left)"), "{line}");
}

#[tokio::test]
async fn the_servers_report_progress() {
    struct Stages(Vec<Stage>);
    impl Progress for Stages {
        fn poll_interval(&self) -> Option<Duration> {
            Some(Duration::from_millis(10))
        }

        fn advanced(&mut self, _: usize, _: &Statement, stage: &Stage) {
            self.0.push(stage.clone());
        }
    }
    let is_useful = |stage: &Stage| stage.fraction.is_some() || stage.name.starts_with("to see");
    for server in servers() {
        let project =
            Project::with(server, "CREATE TABLE t (n INT); INSERT INTO t VALUES (1)", "").await;
        let mut connection =
            Connection::open(&project.database.url.parse().unwrap()).await.unwrap();
        let mut stages = Stages(Vec::new());
        // The table grows until copying it takes long enough to be sampled.
        for engine in ["MyISAM", "InnoDB"].repeat(6) {
            let grow = "INSERT INTO t SELECT * FROM t; ".repeat(2) + "ANALYZE TABLE t";
            project.database.run(&grow).await.unwrap();
            project.declare(&format!("#[dd(engine = {engine:?})] struct T {{ n: Option<i32> }}"));
            let schema = parse(&project.path().join("src/domain"), "").unwrap().schema;
            apply(
                &mut connection,
                &schema,
                &Options::default(),
                &ApplyOptions::default(),
                &mut stages,
            )
            .await
            .unwrap();
            if stages.0.iter().any(is_useful) {
                break;
            }
        }
        assert!(stages.0.iter().any(is_useful), "{}: {:?}", server.name, stages.0.last());
    }
}

#[tokio::test]
async fn bytes_that_mysql_masks_are_read_without_conversion() {
    needs!(MariaDb);
    let mysql = |sql: &str| {
        let byte = if sql.contains("character_set_results = binary") { "x'ff'" } else { "'?'" };
        let shown = format!(
            r#"SELECT 't', CONCAT("CREATE TABLE t (`a` binary(1) DEFAULT '", {byte}, "')")"#
        );
        as_mysql(sql, "", "").replace("SHOW CREATE TABLE `t`", &shown)
    };
    let (project, proxy) = behind(mysql, "").await;
    project.run_at(&proxy.url, "inspect").ended(0).prints("DEFAULT x'ff'");
}
