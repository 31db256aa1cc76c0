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
