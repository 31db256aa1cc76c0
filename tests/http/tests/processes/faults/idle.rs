//! Idle connections.

use std::io::{BufRead, BufReader, Write};
use std::process::Stdio;

use doudou_test_support::wire::Wire;

use crate::faults::process::{Target, limited, most_files, say};
use crate::faults::requests::Ping;

const CONNECTIONS: u64 = 10_000;

/// Allowance for file descriptors other than connections.
const OTHER_FILES: u64 = 100;

/// Maximum memory per idle connection in a debug build, in bytes.
const MOST: u64 = 24 * 1024;

#[test]
fn ten_thousand_idle_connections_take_little_memory_and_are_all_answered() {
    let count = CONNECTIONS.min(most_files() - OTHER_FILES);
    if count < CONNECTIONS {
        return doudou_test_support::skip(&format!(
            "the open-file limit allows only {count} connections"
        ));
    }
    let files = Some(count + OTHER_FILES);
    // On a busy machine, opening the connections takes longer than the default.
    let target = Target::start_with_files(files, &[("GDD_IDLE_TIMEOUT", "10m")]);
    assert!(Wire::connect(&target.address).ping());
    let before = target.memory();

    let mut client = limited(files, env!("CARGO_BIN_EXE_idle-client"))
        .args([&target.address, &count.to_string()])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut lines = BufReader::new(client.stdout.take().unwrap()).lines();
    assert_eq!(lines.next().unwrap().unwrap(), "open");

    let each = (target.memory() - before) * 1024 / count;
    say(&format!("an idle connection takes {each} bytes, of {count}"));
    assert!(target.files() as u64 > count);
    assert!(each < MOST, "an idle connection takes {each} bytes");
    assert!(Wire::connect(&target.address).ping());

    client.stdin.take().unwrap().write_all(b"\n").unwrap();
    assert_eq!(lines.next().unwrap().unwrap(), "answered");
    assert!(client.wait().unwrap().success());
}
