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

#[tokio::test]
async fn a_start_on_a_narrow_column_names_the_ways_to_keep_and_to_widen_it() {
    use doudou_rt::db::{Db, Options, SyncMode};

    for server in mysql_server::servers() {
        let database = server.database("narrow").await;
        let start = async |mode| {
            let mut options = Options::new(&database.url).unwrap();
            options.sync = mode;
            Db::connect_with(options).await?.sync(conduit::dao::TABLES).await
        };
        start(SyncMode::Apply).await.unwrap();
        let narrow = "ALTER TABLE comment MODIFY created_at timestamp NOT NULL DEFAULT now()";
        database.run(narrow).await.unwrap();
        let error = start(SyncMode::Check).await.unwrap_err().to_string();
        assert!(error.contains("`comment.created_at`"), "{error}");
        // The other columns are wide, so `wide-columns = false` is no cure.
        assert!(error.contains("keep them with `#[dd(type"), "{error}");
        assert!(error.contains("`wide-columns = true`"), "{error}");
    }
}
