//! The tutorial's application: its own tests, its pages, and the process on each database.

mod api;
mod pages;
mod process;

use doudou_test_support::mysql_server;
use doudou_test_support::postgres_server;

#[test]
fn the_tests_of_the_tutorial_pass_on_the_servers() {
    let mysql = mysql_server::servers().map(|server| format!("{}mysql", server.url));
    let postgres =
        postgres_server::servers().iter().map(|server| format!("{}postgres", server.url));
    for url in mysql.chain(postgres) {
        let mut tests = std::process::Command::new(std::env::current_exe().unwrap());
        let output = tests.arg("api::").env("DB_TEST_URL", url).output().unwrap();
        let text = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.success() && text.contains("4 passed"), "{text}");
    }
}
