//! Each kind of change through the real online tools, under concurrent writes.
//!
//! A second table gets the same writes, and the server's own `ALTER TABLE`. gh-ost is used if it is
//! on the `PATH`. Without `DOUDOU_SOAK`, a tool copies for only a sample of the changes.

use std::os::unix::process::CommandExt as _;
use std::panic::AssertUnwindSafe;
use std::process::{Command, Stdio};
use std::time::Duration;

use doudou_test_support::selection::Server;
use doudou_test_support::{mysql_server, needs};
use futures_util::FutureExt as _;

use super::engine::Engine;
use super::project::Project;
use super::replicated::start_version;
use super::wrapper::{GUIDE, tool, with_wrapper, wrapped};

/// The tools that copy (`g`, `p`, or `a` for `p` on MariaDB alone),
/// two values of `v`, and the fields before and after.
const CASES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/edits/tools.txt");
const ROWS: usize = 200;

/// A tool that changes a table by copying it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum OnlineTool {
    GhOst,
    Percona,
}

impl OnlineTool {
    /// Returns whether the first column of a line in [`CASES`] lists this tool on this engine.
    fn is_listed_in(self, tools: &str, engine: Engine) -> bool {
        let own = match self {
            Self::GhOst => 'g',
            Self::Percona => 'p',
        };
        tools.contains(own) || engine.is_listed_in(tools)
    }
}

fn declare(project: &Project, fields: &str) {
    let key = if fields.contains("id:") { "" } else { "#[dd(pk)] id: i32," };
    let fields = fields.replace('«', "#[dd(type = \"").replace('»', "\")]");
    project.write("mod.rs", &format!("#[derive(Table)] pub struct Item {{ {key} {fields} }}"));
}

fn gh_ost(project: &Project) -> String {
    std::fs::write(project.root().join("gh-ost.cnf"), "[client]\npassword=${MYSQL_PWD}\n").unwrap();
    let command = GUIDE.split("--alter-wrapper '").nth(2).unwrap().split('\'').next().unwrap();
    format!("{command} --chunk-size=10")
}

/// Runs a statement on both tables, and repeats it after a deadlock with the tool.
async fn write(project: &mut Project, sql: &str) {
    for table in ["north_item", "south_item"] {
        while let Err(error) = project.query(&sql.replace('$', table)).await {
            assert!(error.to_string().contains("Deadlock"), "{sql}: {error}");
        }
    }
}

/// Returns whether the tool has copied the table.
async fn try_case(
    project: &mut Project,
    online_tool: OnlineTool,
    tool: &str,
    case: &str,
    copies: bool,
) -> bool {
    let [tools, one, other, before, after] = case.split(" | ").collect::<Vec<_>>()[..] else {
        panic!("{case}")
    };
    let is_accepted = online_tool.is_listed_in(tools, project.engine);
    // The two tables would get different times.
    if is_accepted && (!copies || after.contains("CURRENT_TIMESTAMP")) {
        return false;
    }
    project
        .sql("DROP TABLE IF EXISTS north_item, south_item; SET time_zone = '+00:00'")
        .await
        .unwrap();
    declare(project, &format!("{before}, n: i32"));
    project.run("sync").ended(0);
    if is_accepted {
        project.run("--pre=south_ sync").ended(0);
    }
    // The wider `n` makes each change a copy.
    declare(project, &format!("{after}, n: i64"));
    if !is_accepted {
        let run = wrapped(project, "sync --allow-drop --allow-data-loss", tool);
        assert!(
            run.err.contains("can't make this change safely"),
            "{online_tool:?}: {case}: {run:?}"
        );
        return false;
    }
    let value = |number: usize| [one, other][number % 2];
    let rows: Vec<_> = (1..=ROWS).map(|id| format!("({id}, {}, 0)", value(id))).collect();
    write(
        project,
        &format!("INSERT INTO $ (id, v, n) VALUES {}; ANALYZE TABLE $", rows.join(", ")),
    )
    .await;
    let log = project.root().join("tool.log");
    let mut sync = with_wrapper(project, "sync --allow-drop", tool)
        .stdout(Stdio::null())
        .stderr(std::fs::File::create(&log).unwrap())
        .spawn()
        .unwrap();
    let mut round = 0;
    while sync.try_wait().unwrap().is_none() {
        round += 1;
        let id = round * 7919 % ROWS;
        write(
            project,
            &format!("INSERT INTO $ (id, v, n) VALUES ({}, {}, 1)", ROWS + round, value(round)),
        )
        .await;
        write(
            project,
            &format!("UPDATE $ SET n = n + 1, v = {} WHERE id = {id}", value(round / 2)),
        )
        .await;
        write(project, &format!("DELETE FROM $ WHERE id = {}", 3 * round % (ROWS + round))).await;
        tokio::time::sleep(Duration::from_millis(15)).await;
    }
    let log = std::fs::read_to_string(log).unwrap();
    assert!(
        sync.wait().unwrap().success() && log.contains("_north_item_"),
        "{online_tool:?}: {case}: {log}"
    );
    project.run("check").ended(0);
    project.run("--pre=south_ sync --allow-drop").ended(0);
    let copied = project.query("SELECT *, v FROM north_item ORDER BY id").await.unwrap();
    let altered = project.query("SELECT *, v FROM south_item ORDER BY id").await.unwrap();
    let wrong = copied.iter().zip(&altered).find(|(copied, altered)| copied != altered);
    assert_eq!((wrong, copied.len()), (None, altered.len()), "{online_tool:?}: {case}");
    true
}

/// Presses Ctrl-C during a copy. `hold` keeps the tool from finishing.
async fn interrupt(project: &mut Project, tool: &str, hold: &str) {
    start_version(project, "1.0", "n: i32").await;
    let rows = (1..=ROWS).map(|id| format!("({id}, 1)")).collect::<Vec<_>>().join(", ");
    project
        .sql(&format!("INSERT INTO north_item VALUES {rows}; ANALYZE TABLE north_item"))
        .await
        .unwrap();
    super::consent::declare(project, "n: i64");
    wrapped(project, "plan -o a.plan", tool).ended(0);
    project.run("sync --plan a.plan").ended(1).prints("without --alter-wrapper");
    let mut sync = with_wrapper(project, "sync --plan a.plan", &format!("{tool} {hold}"))
        .process_group(0)
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let copied = format!(
        "SELECT 1 FROM _north_item_{}",
        if tool.contains("gh-ost") { "gho" } else { "new" }
    );
    while project.query(&copied).await.unwrap_or_default().is_empty() {
        assert_eq!(sync.try_wait().unwrap(), None);
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    let hotfix =
        tokio::time::timeout(Duration::from_mins(2), start_version(project, "1.1", "n: i32")).await;
    super::consent::declare(project, "n: i64");
    let script = project.run("plan --format sql");
    Command::new("sh").args(["-c", &format!("kill -INT -{}", sync.id())]).status().unwrap();
    assert_eq!((sync.wait().unwrap().code(), hotfix), (Some(130), Ok(())));
    script.ended(1).prints("an online tool is copying it");
    assert!(project.query(r"SHOW TABLES LIKE '\_%'").await.unwrap().is_empty());
    wrapped(project, "sync --plan a.plan", tool).ended(0);
    assert_eq!(project.value("SELECT sum(n) FROM north_item").await, ROWS.to_string());
}

#[test]
#[allow(clippy::print_stdout, reason = "cargo shows it on request")]
fn a_tool_leaves_the_same_rows_or_is_refused_before_its_copy() {
    needs!(MySql);
    let Some(percona) = tool() else { return };
    let server = mysql_server::private_mysql(
        "-tools",
        &["--default-time-zone=+08:00", "--performance-schema=1"],
    );
    let server = &*Box::leak(Box::new(server));
    let has_gh_ost = Command::new("gh-ost").arg("--version").output().is_ok();
    let is_soak = super::variable("DOUDOU_SOAK").is_some();
    if is_soak && !has_gh_ost {
        doudou_test_support::skip("gh-ost isn't installed");
    }
    let first = super::variable("DOUDOU_SEED").unwrap_or(0);
    let mut setups = vec![(OnlineTool::GhOst, server), (OnlineTool::Percona, server)];
    if Server::MariaDb.is_selected() {
        setups.push((OnlineTool::Percona, mysql_server::mariadb()));
    }
    let runs: Vec<_> = setups
        .into_iter()
        .map(|(online_tool, server)| {
            let percona = format!("{percona} --chunk-size 10 --sleep 0.01");
            std::thread::spawn(move || {
                tokio::runtime::Runtime::new().unwrap().block_on(async {
                    let project = &mut Project::on_mysql(server).await;
                    let (tool, hold) = match online_tool {
                        OnlineTool::GhOst => {
                            (gh_ost(project), "--postpone-cut-over-flag-file=hold")
                        }
                        OnlineTool::Percona => (percona, "--sleep 600"),
                    };
                    let is_installed = online_tool == OnlineTool::Percona || has_gh_ost;
                    let mut copies = 0;
                    let mut failed = Vec::new();
                    for (number, case) in
                        std::fs::read_to_string(CASES).unwrap().lines().enumerate().skip(first)
                    {
                        let is_sampled = is_soak || number % 15 == 0;
                        if is_sampled || online_tool == OnlineTool::GhOst {
                            let tried = try_case(
                                project,
                                online_tool,
                                &tool,
                                case,
                                is_installed && is_sampled,
                            );
                            match AssertUnwindSafe(tried).catch_unwind().await {
                                Ok(is_copied) => copies += usize::from(is_copied),
                                Err(_) => failed.push(number),
                            }
                        }
                    }
                    println!("{online_tool:?} on {}: {copies} copies", server.name);
                    if is_installed {
                        project.sql("DROP TABLE IF EXISTS north_item").await.unwrap();
                        Box::pin(interrupt(project, &tool, hold)).await;
                    }
                    assert!(
                        failed.is_empty(),
                        "{online_tool:?} on {}: the cases {failed:?}",
                        server.name
                    );
                });
            })
        })
        .collect();
    assert_eq!(runs.into_iter().filter_map(|run| run.join().err()).count(), 0);
}
