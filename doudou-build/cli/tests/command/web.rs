//! Follows the single-page application of `docs/guides/web.md`.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};

use crate::support::{Folder, assert_has, free_ports, get, repository};

#[test]
#[ignore = "needs `tests/run typescript`"]
fn the_single_page_application_shows_a_book() {
    let page = fs::read_to_string(repository().join("docs/guides/web.md")).unwrap();
    let section = page.split("\n## ").find(|section| section.starts_with("A single-page")).unwrap();
    let mut folder = Folder::empty();
    section.split("```").skip(1).step_by(2).for_each(|block| follow(&mut folder, block));
    let port = free_ports(17_000);
    let mut running = folder.start(&format!("GDD_PORT={port} doudou run"));
    running.wait_for("watching");

    // Without the root path, the API would answer this link.
    let open = repository().join("tests/tools/browser/open");
    let open = format!("{open:?} --timeout 300 --read p http://127.0.0.1:{port}/books/1");
    let seen: Value = folder.run(0, &open).parse().unwrap();
    assert_eq!([&seen["read"], &seen["console_errors"]], [&json!(["Emma"]), &json!([])]);
    assert_has(&get(port, "/api/unknown").unwrap(), &["404 Not Found"]);

    folder.replace("web/dist/main.js", "Emma", "Persuasion");
    running.wait_for("reloaded webshop");
    assert_has(&get(port, "/main.js").unwrap(), &["Persuasion"]);
}

/// Runs the commands of a code block, or puts its code where the page says.
fn follow(folder: &mut Folder, block: &str) {
    let (language, code) = block.split_once('\n').unwrap();
    let insert_before = |file, line| folder.replace(file, line, &format!("{code}{line}"));
    match language {
        "console" => code.lines().for_each(|line| run(folder, line.strip_prefix("$ ").unwrap())),
        // The first line is a comment with the file name.
        "html" | "ts" => folder.write(code.split_whitespace().nth(1).unwrap(), code),
        "text" => insert_before(".env", "GDD_PORT"),
        "rust,ignore" if code.starts_with('.') => insert_before("build.rs", ".compile(\"svc.rs\")"),
        "rust,ignore" => insert_before("src/main.rs", "server.ready_check"),
        _ => panic!("unknown kind of block: {block}"),
    }
}

fn run(folder: &mut Folder, command: &str) {
    if let Some(name) = command.strip_prefix("cd ") {
        return folder.enter(name);
    }
    let tools = Path::new(env!("CARGO_TARGET_TMPDIR")).with_file_name("tools/validate");
    folder.run(0, &format!("PATH={tools:?}/venv/bin:{tools:?}/node_modules/.bin:$PATH {command}"));
}
