//! `new --database` and `crud`, on SQLite, MariaDB and MySQL.

use std::time::Duration;

use doudou_test_support::mysql_server::{TestServer, on_a_thread, private_servers};
use serde_json::Value;

use crate::support::{Folder, Running, assert_has};

const BLOG: &str = include_str!("../data/blog.sql");

/// Calls a running service.
struct Api<'a> {
    folder: &'a Folder,
    port: String,
}

impl<'a> Api<'a> {
    fn of(folder: &'a Folder, running: &mut Running) -> Self {
        Self { folder, port: running.wait_for("answers at http://127.0.0.1:") }
    }

    fn curl(&self, path: &str, options: &str) -> String {
        self.folder.run(0, &format!("curl -s '127.0.0.1:{}{path}' {options}", self.port))
    }

    /// Each case is a method, a path, a body, the status and a part of the response.
    fn check(&self, cases: &[(&str, &str, &str, u16, &str)]) {
        for (method, path, body, status, expected) in cases {
            let response = self.curl(path, &format!("-i -X {method} --json '{body}'"));
            assert_has(&response, &[&format!("HTTP/1.1 {status}"), expected]);
        }
    }

    fn check_two_pages(&self, list: &str, [first, second]: [&str; 2]) {
        let page: Value = self.curl(&format!("{list}&page_size=1"), "").parse().unwrap();
        assert_has(&page["items"].to_string(), &[first]);
        let token = page["next_page_token"].as_str().unwrap();
        let page = self.curl(&format!("{list}&page_size=1&page_token={token}"), "");
        assert_has(&page, &[second, r#""next_page_token":null"#]);
    }
}

#[test]
fn a_database_becomes_a_service() {
    private_servers().for_each(becomes_a_service);
}

fn becomes_a_service(server: &'static TestServer) {
    let admin = on_a_thread(server.database("admin"));
    // The tables have zero dates.
    let lax = |sql: &str| on_a_thread(admin.column(&format!("SET sql_mode = ''; {sql}")));
    lax(include_str!("../data/shop.sql"));
    let sql = |sql: &str| lax(&format!("USE shop; {sql}"));
    let mut folder = Folder::empty();
    let address = server.url.rsplit_once('@').unwrap().1;
    let new = format!("doudou new --database 'mysql://shop:hunter$2@{address}shop'");
    folder.expect(2, "doudou new crm --database oracle://a/b", &["unsupported database URL"]);
    assert!(!folder.run(2, &format!("{} crm", new.replace("$2", "3"))).contains("hunter"));
    folder.expect(2, &format!("{new} crm --tables customer,other"), &["no table `other`"]);
    folder.expect(2, &format!("{new} crm --tables log"), &["no primary key"]);
    folder.run(
        0,
        &format!("{new} part --tables 'Domain, match' && cd part && doudou generate --check"),
    );
    assert!(folder.has("part/src/domain/customer.rs") && !folder.has("part/src/svc/customer.rs"));
    assert_has(
        &folder.run(0, "cat part/.env part/src/main.rs"),
        &["DB_SYNC=check", "DB_TIMEOUT_MS=30000", "db.release("],
    );
    folder.replace(
        "part/src/domain/customer.rs",
        "pub struct Customer {",
        "pub struct Customer { pub extra: Option<i32>,",
    );
    folder.expect(1, "cd part && doudou ddl sync", &["another program owns", "sync --reverse"]);
    assert!(folder.read("part/.env.prod").ends_with("\nDB_SYNC=check\n"));
    folder.expect(2, &format!("cd part && {new} ."), &["already has code"]);

    folder.expect(
        0,
        &format!("{new} crm"),
        &["Found 7 tables", "`log`", "zero dates", "`_prisma_migrations`"],
    );
    folder.enter("crm");
    assert_has(&folder.read("Cargo.toml"), &["ignore-tables = [\"_prisma_migrations\"]"]);
    sql("CREATE TABLE t_pet (id int PRIMARY KEY, name text, created_at datetime(6), \
         update_at datetime ON UPDATE current_timestamp, deleted_at datetime(3), \
         fed datetime NOT NULL DEFAULT current_timestamp); INSERT INTO t_pet VALUES \
         (1, 'a', '2020-01-01', NULL, NULL, 0), (2, 'b', NULL, NULL, now(), now())");
    folder.expect(
        0,
        "doudou crud t_pet --prefix t_ --local-time",
        &["Soft delete `t_pet.deleted_at`"],
    );
    assert_has(&folder.read("Cargo.toml"), &["external-tables = [\n    \"t_pet\",\n    \""]);
    sql("CREATE TABLE t_dept (id int PRIMARY KEY, tenant_id bigint NOT NULL DEFAULT 0, \
         seats int DEFAULT 1, floors int NOT NULL DEFAULT 2, logo varbinary(4) DEFAULT 'x', \
         tags json DEFAULT ('[]'), is_del bit(1) NOT NULL DEFAULT b'1', \
         deleted_on int unsigned DEFAULT 0, modified_on int unsigned DEFAULT 0); \
         INSERT INTO t_dept (id, tenant_id, is_del) VALUES (1, 1, 1), (2, 2, 1), (3, 1, 0)");
    folder.expect(0, "doudou crud dept", &["`t_dept.tenant_id` may hold the tenant"]);
    sql(
        "CREATE TABLE t_item (shop varchar(9), code varbinary(4), stock int NOT NULL, version int, \
         PRIMARY KEY (shop, code)) ENGINE MyISAM; INSERT INTO t_item VALUES ('a', 'x', 5, NULL), ('b', 'x', 5, NULL)",
    );
    folder.expect(0, "doudou crud item", &["the stored value of `t_item.version`"]);
    folder.share_build(".");
    assert_eq!(
        folder.run(0, "grep -rl hunter . | git check-ignore -nv --stdin | cut -f1"),
        ".gitignore:4:.env.local\n"
    );
    // The manual creates this private key.
    folder.run(0, "git check-ignore localhost.key");
    let output = folder.run(0, "cargo fmt --check && cargo test --test api");
    assert!(output.contains("8 passed") && !output.contains("warning: `crm`"), "{output}");

    // The start then shows that the zero date is the only difference between tables and structs.
    let sync = r#"println!("{:?}", db.sync(crm::dao::TABLES).await.unwrap_err().to_string()); //"#;
    folder.replace("src/main.rs", "//", sync);
    let mut running = folder.start("TZ=CST-8 DB_SYNC=check doudou run --once --port 0");
    let differences = running.wait_for("cannot start on these tables");
    assert!(
        differences.contains("solved") && differences.matches(r"\n  ").count() == 1,
        "{differences}"
    );
    let api = Api::of(&folder, &mut running);
    api.check(&[
        ("PUT", "/item/a/eA==", r#"{"stock": 4, "version": null}"#, 200, r#""version":1"#),
        ("PUT", "/item/a/eA==", r#"{"stock": 9, "version": null}"#, 409, "Outdated"),
        ("PUT", "/item/a/eA==", r#"{"stock": 3, "version": 1}"#, 200, r#""stock":3,"version":2"#),
        ("PUT", "/item/c/eA==", r#"{"stock": 3, "version": 1}"#, 404, ""),
        ("GET", "/item/b/eA==", "", 200, r#""stock":5,"version":null"#),
    ]);
    api.check(&[
        (
            "GET",
            "/customer/1",
            "",
            200,
            r#""credit":"1.50","born":"1815-12-10","call_at":[90000,0],"photo":"eA==""#,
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
            r#"{"full_name": "Bobby", "type": "small firm", "credit": null, "born": null,
                "call_at": null, "photo": null, "notes": null}"#,
            200,
            r#""letters":5"#,
        ),
        ("GET", "/customer?type=small+firm", "", 200, r#"[{"id":2"#),
        ("GET", "/customer?credit=1", "", 400, "credit"),
        ("GET", "/customer?order_by=photo", "", 422, "photo"),
        ("GET", "/customer?page_size=1001", "", 422, "1000"),
        ("POST", "/domain", r#"{"name": "a.org", "customer_id": 2}"#, 201, "a.org"),
        ("DELETE", "/customer/2", "", 409, "foreign key"),
        ("DELETE", "/domain/a.org/2", "", 204, ""),
        ("GET", "/domain/a.org/2", "", 404, "no row"),
        ("POST", "/problem", r#"{"id": "+/8="}"#, 201, r#""solved":null"#),
        ("PUT", "/problem/+%2F8=", "{}", 200, "+/8="),
        ("GET", "/problem?id=%2B%2F8=", "", 200, "+/8="),
        ("GET", "/problem?order_by=solved", "", 422, "solved"),
        ("PUT", "/match/1", r#"{"page_size": 2}"#, 200, r#""page_size":2,"played":null"#),
        ("GET", "/match?order_by=played", "", 422, "played"),
        ("POST", "/match", r#"{"type": 2}"#, 400, "played"),
        ("POST", "/match", r#"{"type": 2, "played": "2020-01-02"}"#, 201, "2020-01-02"),
        ("GET", "/pet/1", "", 200, r#""fed":null"#),
        ("GET", "/pet/2", "", 404, ""),
        ("PUT", "/pet/2", r#"{"name": "c"}"#, 404, ""),
        ("PUT", "/pet/1", r#"{"name": "c"}"#, 200, r#"2020-01-01T00:00:00","update_at":"2"#),
        ("POST", "/pet", r#"{"id": 3}"#, 201, ""),
        ("DELETE", "/pet/3", "", 204, ""),
        ("GET", "/dept/3", "", 404, ""),
        ("GET", "/dept?tenant_id=2", "", 200, r#"[{"id":2,"#),
        ("POST", "/dept", r#"{"id": 4}"#, 400, "tenant_id"),
        ("POST", "/dept", r#"{"id": 4, "tenant_id": 1, "floors": null}"#, 400, "floors"),
        (
            "POST",
            "/dept",
            r#"{"id": 4, "tenant_id": 1}"#,
            201,
            r#""seats":1,"floors":2,"logo":"eA==""#,
        ),
        (
            "POST",
            "/dept",
            r#"{"id": 5, "tenant_id": 1, "seats": null, "logo": null, "tags": null}"#,
            201,
            r#""seats":null,"floors":2,"logo":null,"tags":null"#,
        ),
        ("POST", "/dept", r#"{"id": 6, "tenant_id": 1, "logo": "eQ=="}"#, 201, "eQ=="),
        (
            "PUT",
            "/dept/1",
            r#"{"tenant_id": 2, "seats": 1, "floors": 1, "logo": null, "tags": null}"#,
            400,
            "tenant_id",
        ),
        ("DELETE", "/dept/1", "", 204, ""),
    ]);
    let is_deleted = "is_del = 0 AND deleted_on > 0 AND modified_on > 0";
    assert_eq!(sql(&format!("SELECT id FROM t_dept WHERE {is_deleted}")), ["1"]);
    let is_local = "least(created_at, update_at, deleted_at) > utc_timestamp() + INTERVAL 4 HOUR";
    assert_eq!(sql(&format!("SELECT id FROM t_pet WHERE {is_local}")), ["3"]);
    api.check_two_pages("/customer?order_by=-full_name", ["Bobby", "Ada"]);
}

pub(crate) fn with_sqlite_file(sql: &str) -> Folder {
    let folder = Folder::empty();
    let url = format!("sqlite://{}/it's 1%25.db?mode=rwc", folder.current.display());
    tokio::runtime::Runtime::new().unwrap().block_on(async {
        let mut connection = doudou_ddl::sqlite::open(&url, Duration::ZERO).await.unwrap();
        sqlx::raw_sql(sqlx::AssertSqlSafe(sql)).execute(&mut connection).await.unwrap();
        sqlx::Connection::close(connection).await.unwrap();
    });
    folder
}

#[test]
fn new_and_crud_choose_types_that_hold_the_rows() {
    let table = |name| {
        format!(
            "CREATE TABLE {name} (id INTEGER PRIMARY KEY, verdict BOOLEAN NOT NULL, pinned BOOLEAN NOT NULL);
             INSERT INTO {name} VALUES (1, 2, 1);"
        )
    };
    let mut folder = with_sqlite_file(&["review", "report"].map(table).concat());
    let output = folder.run(0, "doudou new shop --database *.db --tables review");
    assert_has(&output, &["column `verdict` has other numbers than 0 and 1"]);
    folder.enter("shop");
    folder.run(0, "doudou crud report");
    for file in ["src/domain/review.rs", "src/domain/report.rs"] {
        assert_has(&folder.read(file), &["pub verdict: i64", "pub pinned: bool"]);
    }
}

#[test]
fn generated_types_hide_passwords_and_require_whole_updates() {
    let mut folder = with_sqlite_file(BLOG);
    let output = folder.run(0, "doudou new part --database *.db --tables login,post");
    folder.enter("part");
    assert_has(&folder.read("src/domain/login.rs"), &["#[serde(skip)]\n    pub password_hash:"]);
    assert_has(&output, &["responses omit `login.password_hash`"]);
    let types = folder.read("src/svc/login.rs");
    assert_has(
        &types,
        &["deny_unknown_fields)]\npub struct LoginUpdate {\n    #[schema(required)]"],
    );
    // A filter or a page token would reveal the value.
    assert!(!types.contains("HASH.eq_some") && !types.contains("HASH.asc"), "{types}");
    let output = folder.run(0, "doudou generate --check");
    assert!(!output.contains("warning"), "{output}");
}

#[test]
fn a_guessed_secret_is_omitted_unless_it_is_a_key_or_the_user_serves_it() {
    let mut folder = with_sqlite_file(
        "CREATE TABLE app (app_key TEXT PRIMARY KEY, credential TEXT, pin INT);
         CREATE TABLE device (id INTEGER PRIMARY KEY, app_key TEXT REFERENCES app, authpass BLOB);
         CREATE TABLE invite (token TEXT PRIMARY KEY, note TEXT);",
    );
    let omitted = "responses omit `app.credential`, `device.authpass`: if it is no secret";
    folder.expect(0, "doudou new shop --database *.db", &[omitted, "No routes for `invite`"]);
    folder.enter("shop");
    folder.expect(2, "doudou crud invite", &["a list would send its key `token`"]);
    folder.replace(
        "src/domain/invite.rs",
        "    pub token",
        "    // doudou: keep all\n    pub token",
    );
    folder.run(0, "doudou crud invite");
    folder.replace("src/domain/app.rs", "#[serde(skip)]", "// doudou: keep all");
    let output = folder.run(0, "doudou generate --check");
    assert!(!output.contains("warning"), "{output}");
}

#[test]
fn the_findings_in_many_tables_fit_on_a_screen() {
    let table = |number| {
        // Nothing shows the live value of the last tables' flag.
        let default = if number < 130 { "DEFAULT 0" } else { "" };
        format!(
            "CREATE TABLE t{number} (id INTEGER PRIMARY KEY, create_by TEXT, update_by TEXT, api_token TEXT, \
             tenant_id INT, version INT, create_time DATETIME, del_flag INT {default});"
        )
    };
    let folder = with_sqlite_file(&(0..140).map(table).collect::<String>());
    let output = folder.run(0, "doudou new shop --database *.db 2>&1");
    assert!(output.lines().count() <= 24 && output.len() < 3000, "{output}");
    assert!(output.find("--live").unwrap() < output.find("warning:").unwrap(), "{output}");
    assert_has(&output, &["and 7 more", "and 257 more", "TABLES.md has the full lists"]);
    assert_has(&folder.read("shop/TABLES.md"), &["`t139`", "`t129.api_token`"]);
}

#[test]
fn crud_marks_the_soft_delete_of_a_table_that_has_its_methods() {
    let mut folder = with_sqlite_file(
        "CREATE TABLE orders (id INTEGER PRIMARY KEY, item TEXT, state INT NOT NULL DEFAULT 0)",
    );
    folder.expect(0, "doudou new shop --database *.db", &["DELETE is permanent in `orders`"]);
    folder.enter("shop");
    let command = "doudou crud orders --deleted state=2 --live state=0";
    folder.expect(0, command, &["Soft delete `orders.state`", "can still set `orders.state`"]);
    assert_has(&folder.read("src/domain/orders.rs"), &["#[dd(deleted = 2"]);
}

#[test]
fn a_sqlite_file_becomes_a_service() {
    let stock = "CREATE TABLE stock (id INTEGER PRIMARY KEY, n INT NOT NULL, version INT, \
        lock_version INT NOT NULL DEFAULT 0); INSERT INTO stock (n) VALUES (5);";
    let mut folder = with_sqlite_file(&format!("{BLOG}{stock}"));
    let checksum = folder.run(0, "cksum *.db");
    folder.expect(2, "doudou new blog --database 'sqlite:a.db?mode=rwc'", &["no SQLite file"]);
    folder.run(0, "doudou new part --database *.db --tables post");
    assert!(folder.has("part/src/domain/author.rs") && !folder.has("part/src/domain/own.rs"));
    folder.expect(
        0,
        "doudou new blog --database \"sqlite://it's 1%25.db\"",
        &["Found 7 tables", "`mixed`: no type fits", "`search`: it is a virtual table"],
    );
    folder.enter("blog");
    // This feature has no effect on SQLite, and lets the project share the build of the others.
    folder.replace("Cargo.toml", "db-sqlite", "db-sqlite\", \"db-pipeline");
    let test = r#"#[tokio::test]
        async fn the_structs_make_a_test_database() {
            let db = Db::test(blog::dao::TABLES).await;
            let insert = "INSERT INTO author (email, rank) VALUES ('c', 1) RETURNING label || folder";
            assert_eq!(db.query::<String>(insert, ()).await.unwrap(), [r"C guestc:\"]);
        }"#;
    folder.write("tests/api.rs", &(folder.read("tests/api.rs") + test));
    let output = folder.run(0, "cargo test --test api");
    assert!(output.contains("6 passed") && !output.contains("warning: `blog`"), "{output}");

    let mut running = folder.start("doudou run --once --port 0");
    let api = Api::of(&folder, &mut running);
    assert_eq!(folder.run(0, "cd .. && cksum *.db"), checksum);
    api.check_two_pages("/author?order_by=joined", ["a@x", "b@x"]);
    let first = r#""active":true,"credit":-1.5,"joined":"2020-01-02 03:04:05","seen":1700000000000,"imported":"7""#;
    api.check(&[
        ("GET", "/author/1", "", 200, first),
        ("POST", "/author", r#"{"email": "c@x", "joined": "2021"}"#, 201, r#""joined":"2021""#),
        ("POST", "/author", r#"{"email": "A@X"}"#, 409, "`email`"),
        ("POST", "/author", r#"{"email": "none"}"#, 422, "CHECK"),
        ("DELETE", "/author/1", "", 409, "foreign key"),
        ("PUT", "/post/a%2Fb/1", r#"{"editor": null, "cover": "eA=="}"#, 200, "eA=="),
        ("PUT", "/post/a%2Fb/1", r#"{"editor": null}"#, 400, "cover"),
        ("PUT", "/login/1", "{}", 400, "note"),
        ("PUT", "/login/1", r#"{"note": "b", "nite": "c"}"#, 400, "nite"),
        ("PUT", "/login/1", r#"{"note": "b"}"#, 200, r#"{"id":1,"note":"b"}"#),
        ("POST", "/login", r#"{"password_hash": "first"}"#, 409, "password_hash"),
        (
            "PUT",
            "/login/1",
            r#"{"note": null, "password_hash": "next", "password": null}"#,
            200,
            "",
        ),
        ("POST", "/login", r#"{"password_hash": "first", "nite": "c"}"#, 400, "nite"),
        ("POST", "/login", r#"{"password_hash": "first"}"#, 201, r#"{"id":2,"note":null}"#),
        ("DELETE", "/post/a%2Fb/1", "", 204, ""),
        ("GET", "/post/a%2Fb/1", "", 404, ""),
        // The soft-deleted row keeps its key.
        ("POST", "/post", r#"{"author": 1, "slug": "a/b"}"#, 409, ""),
        ("POST", "/own", r#"{"price": "7.5"}"#, 201, r#"{"id":1,"price":"7.50"}"#),
        (
            "PUT",
            "/stock/1",
            r#"{"n": 4, "version": 7, "lock_version": 0}"#,
            200,
            r#"7,"lock_version":1"#,
        ),
        ("PUT", "/stock/1", r#"{"n": 9, "version": 7, "lock_version": 0}"#, 409, "Outdated"),
        ("PUT", "/stock/1", r#"{"n": 9, "version": 7}"#, 400, "lock_version"),
        ("GET", "/stock/1", "", 200, r#""n":4"#),
    ]);
    drop(running);
    let start = "GDD_ENV=prod DATABASE_URL=sqlite::memory: cargo run --quiet";
    folder.expect(1, start, &["`list_author` has `#[undecided_access]`"]);
}

#[test]
fn the_time_zone_is_a_setting_and_needs_no_code() {
    for server in private_servers() {
        let database = on_a_thread(server.database("zone"));
        let table = "CREATE TABLE pet (id int PRIMARY KEY, created_at datetime, deleted_at datetime); \
                     CREATE TABLE toy LIKE pet; INSERT INTO pet VALUES (1, now() + INTERVAL 8 HOUR, NULL)";
        on_a_thread(database.run(table)).unwrap();
        let folder = Folder::empty();
        let new = |before: &str, name: &str, parameters: &str, flag: &str| {
            let url = &database.url;
            let command = format!(
                "{before} doudou new {name} --database '{url}{parameters}' --tables pet {flag}"
            );
            let output = folder.run(0, &format!("{command} && cd {name} && doudou crud toy"));
            let files = folder.run(0, &format!("cat {name}/.env* {name}/src/*/*.rs"));
            assert!(
                files.contains("db::now()")
                    && !files.contains("Local::")
                    && !files.to_lowercase().contains("=local")
                    && !files.contains("local_time")
            );
            (
                output,
                files
                    .lines()
                    .find_map(|line| line.strip_prefix("DB_TIME_ZONE="))
                    .map(str::to_owned),
            )
        };
        let undeclared = format!("doudou new none --database '{}'", database.url);
        folder.expect(2, &undeclared, &["`pet.created_at` is 0", "DB_TIME_ZONE"]);
        assert!(!folder.has("none"));
        // The project keeps a confirmation, which its first start needs too.
        let output = folder.run(0, &format!("DB_TIME_ZONE_CONFIRMED=UTC {undeclared}"));
        assert!(!output.contains("set DB_TIME_ZONE"), "{output}");
        folder.run(0, "grep -x DB_TIME_ZONE_CONFIRMED=UTC none/.env");
        let (output, zone) = new("export TZ=CST-8;", "local", "", "--local-time");
        assert!(output.contains("local time of +08:00") && zone.unwrap() == "+08:00", "{output}");
        let (output, zone) = new("", "go", "?loc=Asia%2FShanghai", "--local-time");
        assert!(output.contains("local time of Asia/Shanghai"), "{output}");
        assert_eq!(zone.unwrap(), "Asia/Shanghai");
        assert!(!output.contains("every environment"), "{output}");
        let (output, _) = new("", "session", "?TimeZone=Asia%2FShanghai", "");
        assert!(output.contains("the URL of every environment"), "{output}");
        let (output, zone) = new("export TZ=CST-8;", "java", "?connectionTimeZone=LOCAL", "");
        assert_eq!(zone.unwrap(), "+08:00", "{output}");
        let (output, zone) = new("export TZ=Asia/Shanghai;", "gorm", "?loc=Local", "");
        assert_eq!(zone.unwrap(), "Asia/Shanghai");
        assert!(output.contains("the server's clock is at +00:00"), "{output}");
        assert!(output.contains("gets Asia/Shanghai, the time zone of this machine"), "{output}");
        folder.run(0, "cd gorm && DB_TIME_ZONE=Asia/Tokyo doudou ddl inspect");
        let confirmed = "export DB_TIME_ZONE_CONFIRMED=UTC; DB_TIME_ZONE=UTC";
        let (output, zone) = new(confirmed, "utc", "", "");
        assert!(!output.contains("UTC") && zone.unwrap() == "UTC", "{output}");
    }
}
