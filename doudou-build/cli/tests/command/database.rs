//! `new --database`, against a MariaDB that the test starts.

use serde_json::Value;

use crate::support::{Folder, Running, assert_has, free_ports};

fn start_mariadb(folder: &Folder, port: u16) -> Running {
    let home = folder.home.path().display();
    let options = format!(
        "--no-defaults --datadir={home}/data --tmpdir={home} --user=$(id -un) --innodb-log-file-size=8M"
    );
    folder.run(
        0,
        &format!(
            "mariadb-install-db {options} --skip-test-db --auth-root-authentication-method=normal"
        ),
    );
    let mut server = folder.start(&format!(
        "PATH=\"$PATH:/usr/sbin\" mariadbd {options} --socket={home}/socket \
         --bind-address=127.0.0.1 --port={port} --skip-name-resolve"
    ));
    server.wait_for("ready for connections");
    folder.write("shop.sql", include_str!("../data/shop.sql"));
    folder.run(0, &format!("mariadb --no-defaults --socket={home}/socket -u root < shop.sql"));
    server
}

#[test]
fn a_database_becomes_a_service() {
    let (mut folder, port) = (Folder::empty(), free_ports(15_000));
    let _server = start_mariadb(&folder, port);
    let new = format!("doudou new --database 'mysql://shop:hunter$2@127.0.0.1:{port}/shop'");
    folder.expect(2, "doudou new crm --database sqlite:a.db", &["only MySQL and MariaDB"]);
    assert!(!folder.run(2, &format!("{} crm", new.replace("$2", "3"))).contains("hunter"));
    folder.expect(2, &format!("{new} crm --tables customer,other"), &["no table `other`"]);
    folder.expect(2, &format!("{new} crm --tables log"), &["no primary key"]);
    folder.run(0, &format!("{new} part --tables domain && cd part && doudou generate --check"));
    assert!(folder.has("part/src/domain/customer.rs") && !folder.has("part/src/svc/customer.rs"));
    folder.expect(2, &format!("cd part && {new} ."), &["already has code"]);

    folder.expect(
        0,
        &format!("{new} crm"),
        &["Found 6 tables", "`log`", "`token`", "`_prisma_migrations`"],
    );
    folder.enter("crm");
    assert_eq!(
        folder.run(0, "grep -rl hunter . | git check-ignore -nv --stdin | cut -f1"),
        ".gitignore:4:.env.local\n"
    );
    let output = folder.run(0, "cargo fmt --check && cargo test --test api");
    assert!(output.contains("3 passed") && !output.contains("warning: `crm`"), "{output}");

    let mut running = folder.start("doudou run --once --port 0");
    let port = running.wait_for("crm answers at http://127.0.0.1:");
    let curl =
        |path: &str, more: &str| folder.run(0, &format!("curl -s '127.0.0.1:{port}{path}' {more}"));
    for (method, path, body, status, expected) in [
        (
            "GET",
            "/customer/1",
            "",
            200,
            r#""credit":"1.50","born":"1815-12-10","call_at":[90000,0],"photo":[120]"#,
        ),
        (
            "POST",
            "/customer",
            r#"{"full_name": "Bob"}"#,
            201,
            r#""id":2,"full_name":"Bob","type":"private""#,
        ),
        ("POST", "/customer", r#"{"full_name": "Bob"}"#, 409, "FullName"),
        ("POST", "/customer", r#"{"full_name": "Much too long"}"#, 422, "FullName"),
        (
            "PUT",
            "/customer/2",
            r#"{"full_name": "Bobby", "type": "small firm"}"#,
            200,
            r#""letters":5"#,
        ),
        ("GET", "/customer?type=small+firm", "", 200, r#"[{"id":2"#),
        ("GET", "/customer?order_by=photo", "", 422, "photo"),
        ("GET", "/customer?page_size=1001", "", 422, "1000"),
        ("POST", "/domain", r#"{"name": "a.org", "customer_id": 2}"#, 201, "a.org"),
        ("DELETE", "/customer/2", "", 409, "foreign key"),
        ("DELETE", "/domain/a.org/2", "", 204, ""),
        ("GET", "/domain/a.org/2", "", 404, "no row"),
    ] {
        let response = curl(path, &format!("-i -X {method} --json '{body}'"));
        assert_has(&response, &[&format!("HTTP/1.1 {status}"), expected]);
    }
    let list = "/customer?order_by=-full_name&page_size=1";
    let first: Value = curl(list, "").parse().unwrap();
    assert_eq!(first["items"][0]["full_name"], "Bobby");
    let token = first["next_page_token"].as_str().unwrap();
    assert_has(
        &curl(&format!("{list}&page_token={token}"), ""),
        &["Ada", r#""next_page_token":null"#],
    );
}
