//! Logins in which the driver differs from libpq.

use std::process::Command;

use doudou_db::{Db, Error};
use doudou_test_support::postgres_server::{private, servers};
use doudou_test_support::{fails, needs};

#[tokio::test]
async fn the_password_file_may_name_the_folder_of_a_socket() {
    needs!(Postgres);
    // Only a new process can get another environment.
    if let Ok(url) = std::env::var("DOUDOU_SOCKET_URL") {
        return Db::connect(&url).await.map(drop).unwrap();
    }
    let server = servers()[0].process.as_ref().unwrap();
    let folder = server.home.display();
    let file = tempfile::NamedTempFile::new().unwrap();
    let lines =
        format!("/other:*:*:*:wrong\n{folder}:*:*:jo:wrong\n{folder}:*:postgres:doudou:se\\cret\n");
    std::fs::write(&file, lines).unwrap();
    let child = Command::new(std::env::current_exe().unwrap())
        .arg("the_password_file_may_name_the_folder_of_a_socket")
        .env("PGPASSFILE", file.path())
        .env(
            "DOUDOU_SOCKET_URL",
            format!("postgres://doudou@/postgres?host={folder}&port={}", server.port),
        )
        .output()
        .unwrap();
    let report = String::from_utf8_lossy(&child.stdout);
    assert!(report.contains("1 passed"), "{report}");
}

#[tokio::test]
async fn a_name_or_password_that_the_driver_cannot_send_is_explained() {
    needs!(Postgres);
    for (account, cure) in
        [("doudou:a%09b", "choose a password"), ("a%2Cb:secret", "with `,` or `=`")]
    {
        let url = format!("postgres://{account}@{}/postgres", servers()[0].address());
        fails!(Db::connect(&url), Error::Connection(_), cure);
    }
}

#[tokio::test]
async fn a_key_that_the_driver_cannot_verify_is_explained() {
    needs!(Postgres);
    let request =
        "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-521 -nodes -subj /CN=db -keyout -";
    let pem = Command::new("openssl").args(request.split(' ')).output().unwrap().stdout;
    let pem = String::from_utf8(pem).unwrap();
    let server = private("", &[("server.crt", &pem), ("server.key", &pem)]);
    server.run("ALTER SYSTEM SET ssl = on").await.unwrap();
    server.run("SELECT pg_reload_conf()").await.unwrap();
    let url = format!("{}postgres?sslmode=require", server.url);
    let mut error = String::new();
    for _ in 0..600 {
        error = Db::connect(&url).await.unwrap_err().to_string();
        if !error.contains("does not support TLS") {
            break;
        }
        tokio::time::sleep(std::time::Duration::from_millis(100)).await;
    }
    assert!(error.contains("P-384"), "{error}");
}
