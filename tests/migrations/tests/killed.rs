//! After the program or the server is killed, the next run reaches the same result.

use std::fmt::Write as _;
use std::io::{BufRead as _, BufReader};
use std::process::Child;
use std::time::Duration;

use doudou_test_support::mysql_server::{TestServer, killable, servers};
use doudou_test_support::needs;
use sqlx::{Connection as _, Executor as _, MySqlConnection};

use crate::cli::{Project, Run};

const STATEMENTS: usize = 30;
const OLD: usize = 20;

fn before() -> String {
    (0..OLD).fold(String::new(), |mut structs, n| {
        writeln!(
            structs,
            "#[derive(Table)] #[dd(name = \"old{n}\")] pub struct Old{n} {{ #[dd(pk, auto)] pub id: u64, \
             #[dd(index)] pub name: String, pub note: Option<String>, pub up: Option<u64> }}"
        )
        .unwrap();
        structs
    })
}

/// Structs that change every old table and add new ones: thirty statements, the last for `old19`.
fn after() -> String {
    let mut structs = String::new();
    let mut last = String::new();
    for n in 0..OLD {
        let note = match n % 3 {
            0 => "#[dd(type = \"text\")] pub note: Option<String>",
            1 => "#[dd(default = \"'none'\", unique(name = \"both\"))] pub note: Option<String>",
            _ => "#[dd(rename_from = \"note\")] pub remark: Option<String>",
        };
        let text = if n + 1 == OLD { &mut last } else { &mut structs };
        writeln!(
            text,
            "#[derive(Table)] #[dd(name = \"old{n}\")] pub struct Old{n} {{ #[dd(pk, auto)] pub id: u64, \
             #[dd(rename_from = \"name\", index)] pub title: String, #[dd(default = 7)] \
             pub more: i32, {note}, pub up: Option<u64> }}"
        )
        .unwrap();
    }
    for n in 0..STATEMENTS - OLD {
        writeln!(
            structs,
            "#[derive(Table)] pub struct New{n} {{ #[dd(pk, auto)] pub id: u64, \
             #[dd(references(Old{n}.id))] pub old_id: u64 }}"
        )
        .unwrap();
    }
    structs + &last
}

/// A project whose tables hold rows and whose next run has thirty statements.
async fn prepared(server: &'static TestServer) -> Project {
    let project = Project::new(server.database("killed").await, &before());
    project.run("sync").ended(0);
    let rows = (0..OLD).fold(String::new(), |mut rows, n| {
        write!(
            rows,
            "INSERT INTO old{n} (name, note) VALUES ('Ann', 'a'), ('it''s', NULL), ('', 'c');"
        )
        .unwrap();
        rows
    });
    project.database.run(&rows).await.unwrap();
    project.write(&after());
    project
}

/// Starts a run whose last statement waits until the returned connection is closed.
async fn start_held(project: &Project) -> (Child, MySqlConnection) {
    let mut reader = project.database.connect().await;
    reader.execute("BEGIN; SELECT * FROM old19").await.unwrap();
    (project.start("sync --lock-wait-timeout 300"), reader)
}

/// Reads the program's output until the first `count` statements are done.
fn wait_for(child: &mut Child, count: usize) -> String {
    let mut said = String::new();
    if count == 0 {
        return said;
    }
    let mut lines = BufReader::new(child.stderr.take().unwrap());
    let end = format!("[{count}/{STATEMENTS}] ");
    loop {
        let mut line = String::new();
        assert!(lines.read_line(&mut line).unwrap() > 0, "no {end:?} in {said}");
        said += &line;
        if line.starts_with(&end) {
            // Keep the pipe open without reading the rest.
            child.stderr = Some(lines.into_inner());
            return said;
        }
    }
}

#[tokio::test]
async fn a_killed_run_can_be_resumed() {
    for (number, server) in servers().enumerate() {
        let undisturbed = prepared(server).await;
        let run = undisturbed.run("sync").ended(0);
        assert!(run.err.contains("[30/30] ~ old19"), "{}", run.err);
        let expected = undisturbed.database.dump().await;
        // The samples of two servers together meet each kind of statement and each pause.
        let step = if std::env::var_os("DOUDOU_SOAK").is_some() { 1 } else { 8 };
        for at in (4 * number % step..STATEMENTS).step_by(step) {
            let project = killed(server, at).await;
            project.run("sync").ended(0);
            assert_eq!(project.database.dump().await, expected, "{} at {at}", server.name);
            project.run("check").ended(0);
        }
    }
}

/// Returns a project whose run was killed before, during or after a given statement.
async fn killed(server: &'static TestServer, at: usize) -> Project {
    let project = prepared(server).await;
    let (mut child, reader) = start_held(&project).await;
    wait_for(&mut child, at);
    tokio::time::sleep(Duration::from_millis([0, 3, 9][at % 3])).await;
    child.kill().unwrap();
    let killed = Run::from(child.wait_with_output().unwrap());
    assert_eq!(killed.code, None, "{} at {at}: {killed:?}", server.name);
    reader.close().await.unwrap();
    project
}

#[tokio::test]
async fn a_killed_server_is_reported_in_one_sentence() {
    needs!(MariaDb);
    let (server, home) = killable();
    let undisturbed = prepared(server).await;
    undisturbed.run("sync").ended(0);
    let expected = undisturbed.database.dump().await;

    let project = prepared(server).await;
    let (mut child, _reader) = start_held(&project).await;
    wait_for(&mut child, 12);
    std::fs::write(home.join("again"), "").unwrap();
    let pid = std::fs::read_to_string(home.join("data/pid")).unwrap();
    let kill = std::process::Command::new("kill").args(["-9", pid.trim()]).status().unwrap();
    assert!(kill.success());
    let stopped = Run::from(child.wait_with_output().unwrap()).ended(2);
    let errors: Vec<_> = stopped.err.lines().filter(|line| line.starts_with("error: ")).collect();
    let [error] = &*errors else { panic!("{}", stopped.err) };
    assert!(error.contains("the connection was lost"), "{error}");
    assert!(stopped.err.ends_with("run again to continue\n"), "{}", stopped.err);

    for _ in 0..6000 {
        if project.run("lock-status").code == Some(0) {
            break;
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    project.run("sync").ended(0);
    assert_eq!(project.database.dump().await, expected);
    project.run("check").ended(0);
    std::fs::remove_file(home.join("again")).unwrap();
}
