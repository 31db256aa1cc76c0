//! Settings that a program reads or sets itself.

use std::process::Command;
use std::{env, fs};

use doudou_rt::{Config, Download, Server, config};

use crate::server::service::{Echo, Running};
use crate::server::wire::Wire;

#[tokio::test]
async fn downloads_are_saved_in_the_output_folder_of_the_server() {
    let folder = tempfile::tempdir().unwrap();
    let output = folder.path().join("chosen");
    let host = "127.0.0.1".to_owned();
    let _server =
        Running::start(Config { output: output.clone(), host, port: 0, ..Config::default() }).await;
    fs::write(&output, "").unwrap();
    let error = Download::new("x").save().await.unwrap_err().to_string();
    assert!(error.contains("chosen`") && error.contains("GDD_OUTPUT"), "{error}");
    fs::remove_file(&output).unwrap();
    assert_eq!(Download::new("x").save().await.unwrap(), output.join("download"));
}

/// Runs itself as a child process, because the files are read once per process.
#[test]
fn the_first_lookup_reports_a_malformed_line() {
    if env::var_os("DOUDOU_TEST_CHILD").is_some() {
        assert_eq!([config::var("A"), config::var("B")], [None, Some("2".to_owned())]);
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join(".env"), "A 1\nB=2").unwrap();
    for (format, start) in [("text", "warning: "), ("json", "{")] {
        let output = Command::new(env::current_exe().unwrap())
            .arg("the_first_lookup_reports_a_malformed_line")
            .envs([("DOUDOU_TEST_CHILD", "1"), ("GDD_LOG_FORMAT", format)])
            .current_dir(&folder)
            .output()
            .unwrap();
        let errors = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success() && errors.starts_with(start), "{output:?}");
        assert_eq!(errors.matches(".env:1: expected").count(), 1, "{errors}");
    }
}

#[tokio::test]
async fn without_the_pages_a_failing_check_shows_no_error() {
    let bound = Server::new(Echo)
        .ready_check("database", || async { Err("db-7.internal refuses") })
        .config(Config::default())
        .listen("127.0.0.1:0")
        .bind()
        .await
        .unwrap();
    let mut wire = Wire::connect(&bound.local_addr().to_string()).await;
    tokio::spawn(bound.serve(std::future::pending()));
    let ready = wire.get("/go-doudou/health/ready").await;
    assert_eq!(ready.status, 503);
    assert!(ready.text().contains("database") && !ready.text().contains("db-7"), "{ready:?}");
}
