//! Writes in processes of their own, which are killed or run out of space: this test program,
//! started again.
#![allow(clippy::print_stdout, reason = "a process reports to the test on its output")]

use std::collections::BTreeSet;
use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use doudou_db::{Db, Error};
use doudou_test_support::fails;
use doudou_test_tables::dao::log;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::{between, file, lines, note, url};
use crate::named;

/// Has the URL and the name of the process, one on each line.
const ORDERS: &str = "DOUDOU_WRITER_PROCESS";
const WRITERS: u64 = 32;

async fn orders() -> Option<(Db, String)> {
    let orders = std::env::var(ORDERS).ok()?;
    let (url, name) = orders.split_once('\n').unwrap();
    Some((Db::connect(url).await.unwrap(), name.to_owned()))
}

/// Starts a test of this module as a process, after a shell command.
fn spawn(prepare: &str, test: &str, url: &str, name: &str) -> Child {
    Command::new("sh")
        .args(["-c", &format!("{prepare} && exec \"$@\""), "sh"])
        .arg(std::env::current_exe().unwrap())
        .args(["--exact", &format!("queue::proof::{test}"), "--nocapture"])
        .env(ORDERS, format!("{url}\n{name}"))
        .stdout(Stdio::piped())
        .spawn()
        .unwrap()
}

/// Writes the two lines `KEY+` and `KEY-` with each write, or fails after the first. It prints
/// `> stored KEY` or `> refused KEY` for each answer, and `> wrong …` for an unexpected one.
async fn write_forever(db: Db, writer: String, mut random: StdRng) {
    for number in 0..=u64::MAX {
        let key = format!("{writer}.{number}");
        let [first, second] = ["+", "-"].map(|end| format!("{key}{end}"));
        let fail = async |clause: &str| {
            let sql = format!(
                "INSERT INTO log VALUES (?); INSERT {clause} INTO user (name) VALUES ('taken')"
            );
            db.execute(&sql, (&first,)).await
        };
        let (must_fail, result) = match random.random_range(0..200) {
            0 => (true, fail("OR ROLLBACK").await),
            1..20 => (true, fail("").await),
            20..24 => {
                let both = async |db| note(&db, &first).await.and(note(&db, &second).await);
                (false, db.transaction(both).await)
            }
            24..100 => {
                let sql = "INSERT INTO log VALUES (?); INSERT INTO log VALUES (?)";
                (false, db.execute(sql, (&first, &second)).await)
            }
            _ => {
                let rows = [first, second].map(|line| log::New {}.with(log::LINE.set(line)));
                (false, db.insert_many(rows).await)
            }
        };
        match (must_fail, result) {
            (false, Ok(_)) => println!("\n> stored {key}"),
            (true, Err(Error::Duplicate(_))) => println!("\n> refused {key}"),
            (_, result) => println!("\n> wrong {key}: {result:?}"),
        }
    }
}

/// Kills a process after some answers and a pause. Returns all answers that it has printed.
fn kill(mut process: Child, count: usize, pause: Duration) -> Vec<String> {
    let output = BufReader::new(process.stdout.take().unwrap()).lines();
    let mut printed = output.filter_map(|line| Some(line.unwrap().strip_prefix("> ")?.to_owned()));
    let mut answers: Vec<_> = printed.by_ref().take(count).collect();
    std::thread::sleep(pause);
    process.kill().unwrap();
    process.wait().unwrap();
    assert_eq!(answers.len(), count, "the process has ended by itself");
    answers.extend(printed);
    answers
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_killed_process_loses_no_acknowledged_write() {
    let number =
        |name, default| std::env::var(name).map_or(default, |value| value.parse().unwrap());
    let rounds: u64 = number("DOUDOU_ROUNDS", 6);
    let seed: u64 = number("DOUDOU_SEED", 1);
    if let Some((db, round)) = orders().await {
        let writers = (0..WRITERS).map(|writer| {
            let random =
                StdRng::seed_from_u64(seed << 40 | round.parse::<u64>().unwrap() << 8 | writer);
            write_forever(db.clone(), format!("{round}.{writer}"), random)
        });
        writers.collect::<tokio::task::JoinSet<_>>().join_all().await;
        return;
    }
    let mut random = StdRng::seed_from_u64(seed);
    let mut totals = [0; 2];
    let (db, folder) = file(&[]).await;
    db.insert(named("taken")).await.unwrap();
    db.close().await;
    for round in 0..rounds {
        // Files of earlier releases have no write-ahead log.
        let mode = if round % 3 == 2 { "delete" } else { "wal" };
        let with_mode = format!("{}?journal_mode={mode}", url(&folder));
        let test = "a_killed_process_loses_no_acknowledged_write";
        let process = spawn("true", test, &with_mode, &round.to_string());
        let pause = Duration::from_micros(random.random_range(0..10_000));
        let answers = kill(process, random.random_range(50..400), pause);

        let db = Db::connect(&url(&folder)).await.unwrap();
        assert_eq!(db.query::<String>("PRAGMA integrity_check", ()).await.unwrap(), ["ok"]);
        let rows = lines(&db).await;
        let stored: BTreeSet<_> =
            rows.iter().map(|line| line.trim_end_matches(['+', '-'])).collect();
        let whole = stored.iter().flat_map(|key| [format!("{key}+"), format!("{key}-")]);
        let mut whole: Vec<_> = whole.collect();
        whole.sort();
        assert_eq!(rows, whole, "round {round}: a write is stored in part, or twice");
        for answer in &answers {
            let (word, key) = answer.split_once(' ').unwrap();
            let expected = if stored.contains(key) { "stored" } else { "refused" };
            assert_eq!(word, expected, "round {round}: {answer}");
            totals[usize::from(word == "refused")] += 1;
        }
        db.execute("DELETE FROM log", ()).await.unwrap();
        db.close().await;
    }
    println!("{rounds} kills, {} writes stored, {} refused", totals[0], totals[1]);
    assert!(totals.iter().all(|count| *count > 0));
}

#[tokio::test]
async fn a_write_that_makes_the_commit_fail_fails_alone() {
    if let Some((db, _)) = orders().await {
        // It fits in SQLite's cache, so only the commit writes it.
        fails!(between(&db, note(&db, &"x".repeat(3 << 19))), Error::Other(_), "I/O");
        return println!("\nchecked");
    }
    let (db, folder) = file(&[]).await;
    db.close().await;
    // A block has 512 or 1,024 bytes, depending on the shell.
    let limit = "trap '' XFSZ && ulimit -f 1000";
    let test = "a_write_that_makes_the_commit_fail_fails_alone";
    let output = spawn(limit, test, &url(&folder), "limited").wait_with_output().unwrap();
    assert!(
        output.status.success() && String::from_utf8_lossy(&output.stdout).contains("\nchecked\n")
    );
}
