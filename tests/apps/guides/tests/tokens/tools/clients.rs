//! The official clients and the conformance suite, with the scripts of `tests/tools/mcp`.

use std::net::TcpListener;
use std::process::Command;

use doudou_rt::Server;
use doudou_rt::db::Db;
use doudou_test_support::program;
use doudou_test_support::provider::Provider;
use doudou_test_support::target;

use super::vault_api::VaultServer;
use super::{CALLS, Site, probe, send, vault};
use crate::tokens::assert_has;
use crate::tokens::provider::verifier;

fn read(file: &str) -> String {
    std::fs::read_to_string(format!("{}/../../../{file}", env!("CARGO_MANIFEST_DIR"))).unwrap()
}

/// Runs a command that must succeed, and returns its output.
async fn run(mut command: Command) -> String {
    let output = tokio::task::spawn_blocking(move || command.output()).await.unwrap();
    let output = output.expect("`tests/run tokens` installs the clients");
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(output.status.success(), "{text}");
    text
}

/// Runs Python or Node.js with the installed clients. `URLS` has the endpoints of the `replicas`.
async fn interpret(program: &str, arguments: &[&str], replicas: &[Site]) -> String {
    let tools = target().join("tools/mcp");
    let urls: Vec<_> = replicas.iter().map(|site| format!("{}/mcp", site.url)).collect();
    let mut command = Command::new(tools.join("venv/bin").join(program));
    command.args(arguments).current_dir(tools);
    command.env("URLS", urls.join(" ")).env("CALLS", CALLS).env("no_proxy", "*");
    run(command).await
}

async fn node(file: &str, replicas: &[Site]) -> String {
    let script = read(&format!("tests/tools/mcp/{file}"));
    interpret("node", &["--input-type=module", "--eval", &script], replicas).await
}

async fn replicas() -> [Site; 2] {
    let start = || Site::start(Server::new(probe()).record(true), &[]);
    [start().await, start().await]
}

#[tokio::test]
#[ignore = "run by `tests/run tokens`"]
async fn the_clients_call_every_construct_on_alternating_replicas() {
    let for_node = replicas().await;
    assert_eq!(node("clients.mjs", &for_node).await, "2025-11-25\n2025-11-25\n2026-07-28\n");
    let for_python = replicas().await;
    let script = read("tests/tools/mcp/client.py");
    assert_eq!(
        interpret("python", &["-c", &script], &for_python).await,
        "2026-07-28\n2025-11-25\n"
    );
    for site in for_node.iter().chain(&for_python) {
        assert_has(&send(site.http("GET /go-doudou/requests")).await.1, &["/search?"]);
    }
}

#[tokio::test]
#[ignore = "run by `tests/run tokens`"]
async fn the_conformance_suite_fails_only_for_what_is_not_served() {
    node("conformance.mjs", &[Site::start(Server::new(probe()), &[]).await]).await;
}

#[tokio::test]
#[ignore = "run by `tests/run tokens`"]
async fn a_client_finds_the_provider_and_signs_in() {
    let provider = Provider::start("");
    for root in ["", "/api"] {
        // The settings name the port, so it is chosen first, on an address of its own.
        let address = TcpListener::bind((&*program::new_ip(), 0)).unwrap().local_addr().unwrap();
        let url = format!("http://{address}{root}/mcp");
        let tokens = verifier(&provider, &[("JWT_AUDIENCE", &url)]);
        let server =
            Server::new(VaultServer::new(vault::app().await, tokens)).mcp_url(url).listen(address);
        node("sign-in.mjs", &[Site::start(server, &[("GDD_ROUTE_ROOT_PATH", root)]).await]).await;
    }
}

/// `tests/run --soak` follows the whole guide in a new project.
#[tokio::test]
#[ignore = "run by `tests/run tokens`"]
async fn the_script_of_the_guide_works_and_the_page_marks_its_tools() {
    let app = bookshop::App { db: Db::test(bookshop::dao::TABLES).await };
    let site = Site::start(Server::new(bookshop::api::BookshopServer::new(app)), &[]).await;
    let guide = read("docs/guides/tools.md").replace("http://localhost:6060", &site.url);
    let block = |start| guide.split_once(start).unwrap().1.split_once("```").unwrap().0;
    let output = interpret("python", &["-c", block("```python\n")], &[]).await;
    assert_eq!(output, block("$ python3 assistant.py\n"));

    let mut browser =
        Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../../tools/browser/open"));
    browser.args(["--timeout", "300", "--expect", "Finds a book · MCP tool get_book"]);
    browser.arg(format!("{}/go-doudou/doc", site.url));
    run(browser).await;
}
