//! The same binary on SQLite and on MariaDB.

use crate::process::Example;
use crate::server::servers;
use crate::wire::Wire;

#[tokio::test]
async fn database_url_selects_the_database_and_the_responses_are_equal() {
    let schema = servers()[0].database("example").await;
    let [sqlite, mariadb] = ["sqlite::memory:", &schema.url].map(|url| {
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
        assert!(wire.get("/go-doudou/prometheus").text.contains(metric));
        responses.map(|response| response.json())
    });
    assert_eq!(sqlite, mariadb);
    assert_eq!(schema.column("SELECT name FROM users WHERE id = 2").await, ["ada"]);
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
