//! The same binary on each database.

use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;

use doudou_test_support::ddl_program::executable;
use doudou_test_support::mysql_server::{self, mariadb};
use doudou_test_support::program;
use doudou_test_support::wire::Wire;
use doudou_test_support::{needs, postgres_server};

use crate::example::process::{Example, home};

#[tokio::test]
async fn database_url_selects_the_database_and_the_responses_are_equal() {
    let responses_on = |url: &str| {
        let example = Example::start_with(&[("DATABASE_URL", url)]);
        let mut wire = Wire::connect(&example.address);
        let responses = [
            wire.json("PUT /user?id=2", r#"{"name":"ada","dept":"sales"}"#),
            wire.json("POST /user", r#"{"name":"Ada","dept":"sales"}"#),
            wire.json("POST /page/users", r#"{"page":{"orders":[{"sortBy":"dept"}]}}"#),
            wire.get("/users?name=AD"),
            wire.get("/user?id=99"),
        ];
        assert_eq!(responses.each_ref().map(|response| response.status), [200, 409, 200, 200, 404]);
        let metric = r#"db_statement_seconds_count{operation="get",table="users"} 1"#;
        assert!(wire.get("/go-doudou/prometheus").text().contains(metric));
        responses.map(|response| response.json())
    };
    let sqlite = responses_on("sqlite::memory:");
    let name = "SELECT name FROM users WHERE id = 2";
    for server in mysql_server::servers() {
        let database = server.database("example").await;
        assert_eq!(responses_on(&database.url), sqlite, "{}", server.name);
        assert_eq!(database.column(name).await, ["ada"]);
    }
    for server in postgres_server::servers() {
        let database = server.database("example").await;
        assert_eq!(responses_on(&database.url), sqlite, "{}", server.name);
        assert_eq!(database.column(name).await, ["ada"]);
    }
}

#[test]
fn a_slow_statement_is_logged_with_its_request() {
    let mut example = Example::start_with(&[("DB_SLOW_MS", "0")]);
    let response = Wire::connect(&example.address).get("/user?id=99");
    let id = response.header("x-request-id").unwrap().to_owned();
    example.wait_for_log(&id);
    let log = example.log();
    let slow = |line: &&str| line.contains("slow statement: SELECT");
    let field = format!("request_id=\"{id}\"");
    assert_eq!(log.lines().filter(slow).filter(|line| line.contains(&field)).count(), 1, "{log}");
}

/// Runs the service and `doudou-ddl` with the same files and variables, and returns their errors.
fn errors(files: &[(&str, &str)], variables: &[(&str, &str)]) -> [String; 2] {
    let [service, tool] = [home(), home()].map(|home| {
        for (name, text) in files {
            std::fs::write(home.join(name), text).unwrap();
        }
        home
    });
    let mut service = Example::spawn(service, variables);
    let mut tool =
        program::start(Command::new(executable()).arg("inspect"), tool, variables.iter().copied());
    assert_eq!((service.exit_code(), tool.exit_code()), (Some(1), Some(2)));
    [service.output("stderr"), tool.output("stderr")]
}

/// Neither the accounts nor the databases exist, so both programs name them in an error.
#[test]
fn the_service_and_doudou_ddl_pick_the_same_database_and_account() {
    needs!(MariaDb, Postgres);
    let mariadb = mariadb().url.rsplit_once('@').unwrap().1.trim_end_matches('/');
    let (host, port) = mariadb.split_once(':').unwrap();
    let parts = [("DB_HOST", host), ("DB_PORT", port), ("DB_USER", "c"), ("DB_SCHEMA", "parts")];
    let postgres = postgres_server::servers()[0].address();
    for (scheme, address) in [("mysql", mariadb), ("postgres", postgres)] {
        let [base, local] =
            ["base", "local"].map(|name| format!("DATABASE_URL={scheme}://a:x@{address}/{name}"));
        let url = format!("{scheme}://d:x@{address}/exported");
        for (variables, expected) in [
            (&[][..], format!("to a@{address}/local:")),
            (&[("GDD_ENV", "test")], format!("to a@{address}/base:")),
            (&[("DB_USER", "b")], format!("to b@{address}/local:")),
            (&parts, format!("to c@{mariadb}/parts:")),
            (&[("DATABASE_URL", &url), ("DB_USER", "b")], format!("to d@{address}/exported:")),
            (&[("DB_SCHEMA", "other")], "two databases are configured".to_owned()),
        ] {
            for error in errors(&[(".env", &base), (".env.local", &local)], variables) {
                assert!(error.contains(&expected), "{expected}: {error}");
            }
        }
    }
}

/// The programs get as far as the missing database only if they accept the certificate.
#[test]
fn sslrootcert_replaces_the_roots_of_the_system() {
    needs!(Postgres);
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/fixtures/tls");
    let server = postgres_server::encrypted();
    let authority = format!("{folder}/authority.pem");
    let other = format!("{folder}/second.cert.pem");
    for (root, expected) in [
        ("system", "there is no such database"),
        (&authority, "there is no such database"),
        (&other, "invalid peer certificate"),
    ] {
        let url = format!("{}missing?sslmode=verify-full&sslrootcert={root}", server.url);
        for error in errors(&[], &[("DATABASE_URL", &url), ("SSL_CERT_FILE", &authority)]) {
            assert!(error.contains(expected), "{root}: {error}");
        }
    }
}

#[test]
fn the_password_may_come_from_libpqs_variable_or_file() {
    needs!(Postgres);
    let file = home().join("pgpass");
    std::fs::write(&file, "127.0.0.1:*:missing:doudou:secret\n").unwrap();
    std::fs::set_permissions(&file, std::fs::Permissions::from_mode(0o600)).unwrap();
    let url = format!("postgres://doudou@{}/missing", postgres_server::servers()[0].address());
    for (env, passfile, expected) in [
        ("", "", "none is in the URL"),
        ("PGPASSWORD=secret", "", "there is no such database"),
        ("", file.to_str().unwrap(), "there is no such database"),
    ] {
        for error in errors(&[(".env", env)], &[("DATABASE_URL", &url), ("PGPASSFILE", passfile)]) {
            assert!(error.contains(expected), "{error}");
        }
    }
}
