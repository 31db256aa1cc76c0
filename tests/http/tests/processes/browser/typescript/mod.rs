//! The TypeScript client. The tests that need Node.js run in the part `typescript` of `tests/run`.

mod file;
mod project;
mod services;

use std::path::Path;
use std::process::Command;

use doudou_test_support::program::{self, Program};
use serde_json::json;

use crate::browser::open::open;
use project::{compiled, manual, node};
use services::Served;

/// Starts a program of the workspace that pages of `origins` may call. Also returns its URL.
fn start(name: &str, origins: &str) -> (Program, String) {
    let path = Path::new(env!("CARGO_BIN_EXE_kitchen-sink")).with_file_name(name);
    let variables = [("GDD_HOST", "127.0.0.1"), ("GDD_PORT", ""), ("GDD_CORS_ORIGINS", origins)];
    let mut program =
        program::start(&mut Command::new(path), crate::example::process::home(), variables);
    let address = program.wait_for_address().replace("localhost", "127.0.0.1");
    (program, format!("http://{address}"))
}

#[test]
#[ignore = "needs `tests/run typescript`"]
fn node_calls_the_services() {
    let served = Served::start(compiled());
    let script = format!("await (await import('./node.js')).run({:?})", served.url);
    node(compiled(), &["--input-type=module", "--eval", &script]);
}

#[test]
#[ignore = "needs `tests/run typescript`"]
fn a_page_calls_its_own_origin_and_other_origins() {
    let served = Served::start(compiled());
    let (_example, users) = start("example-svc", &served.url);
    // Chromium omits `Origin` after a redirect while requests are intercepted, as they are here.
    let (_shop, shop) = start("kitchen-sink", "*");
    let (_closed, closed) = start("kitchen-sink", "");
    let url = format!("{}/site/page.html?users={users}&shop={shop}&closed={closed}", served.url);
    let seen =
        open(&url, &["--allow", &users, "--allow", &shop, "--allow", &closed, "--read", "output"]);
    assert_eq!(
        (&seen["read"], &seen["foreign_requests"]),
        (&json!(["ok"]), &json!([])),
        "{seen:#}"
    );
}

#[test]
#[ignore = "needs `tests/run typescript`"]
fn the_examples_of_the_manual_print_what_their_comments_say() {
    let served = Served::start(compiled());
    let script = std::fs::read_to_string(compiled().join("manual.js")).unwrap();
    let script = script.replace("http://localhost:6060", &served.url);
    let printed = node(compiled(), &["--input-type=module", "--eval", &script]);
    let source = manual();
    let comments = source.lines().filter_map(|line| Some(line.split_once("; // ")?.1));
    assert!(!printed.is_empty());
    assert_eq!(printed.lines().collect::<Vec<_>>(), comments.collect::<Vec<_>>());
}
