//! `sync --reverse` on SQLite files.

use std::time::Duration;

use doudou_test_support::ddl_program::Folder;

const URL: &str = "DATABASE_URL=sqlite://a.db?mode=rwc";

const SHOP: &str = r#"
/// Things for sale.
#[derive(Table)]
#[dd(collation = "utf8mb4_unicode_ci")]
#[dd(check(name = "cheap", expr = "price / 2 < greatest(100, length(name))"))]
#[dd(index(name = "lower", columns(expr = "lower(name)" desc, id)))]
#[dd(unique(columns(name(10), state)))]
pub struct Item {
    #[dd(pk, auto)]
    pub id: u64,
    /// The name on the shelf.
    #[dd(default = "'it''s'", fulltext)]
    pub name: String,
    #[dd(default = "'Sold'", index)]
    pub state: State,
    #[dd(default = -1.5, check = "price <> 0")]
    pub price: Decimal,
    #[dd(type = "decimal(8,3)", generated = "price * 2", stored)]
    pub twice: Option<Decimal>,
    #[dd(default = "CURRENT_TIMESTAMP", on_update = "CURRENT_TIMESTAMP")]
    pub changed: DateTime<Utc>,
    #[dd(default = "'2024-01-31 12:00:00'")]
    pub since: NaiveDateTime,
    #[dd(type = "time(3)", default = "'-30:00:01.5'")]
    pub offset: TimeDelta,
    #[dd(type = "int(11)", default = 7)]
    pub old: i32,
    #[dd(default = 0.1)]
    pub weight: f32,
    #[dd(type = "char(36)", default = "(uuid())", collation = "ascii_bin")]
    pub code: String,
    #[dd(type = "set('a','b')", default = "'b'")]
    pub flags: String,
    #[dd(type = "text", index(prefix = 20))]
    pub story: String,
    #[dd(default = "(x'00ff')")]
    pub picture: Vec<u8>,
    pub sku: Uuid,
    #[dd(references(Item.id, on_delete = "set null", on_update = "no action"))]
    pub parent: Option<u64>,
}

pub enum State {
    New,
    Sold,
}
"#;

#[tokio::main(flavor = "current_thread")]
async fn execute(folder: &Folder, sql: &'static str) {
    let url = format!("sqlite://{}/a.db?mode=rwc", folder.0.display());
    let mut connection = doudou_ddl::sqlite::open(&url, Duration::ZERO).await.unwrap();
    sqlx::raw_sql(sql).execute(&mut connection).await.unwrap();
    sqlx::Connection::close(connection).await.unwrap();
}

fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "no {part} in:\n{text}");
    }
}

#[test]
fn own_tables_give_structs_that_need_no_rebuild() {
    let folder = Folder::new().with(".env", URL).with("domain/mod.rs", SHOP);
    folder.succeed("sync");
    execute(&folder, "CREATE INDEX by_hand ON item (old) WHERE old > 0");
    assert_has(&folder.succeed("sync --reverse"), &["nothing to do"]);
    assert_eq!(folder.read("domain/mod.rs"), SHOP);

    assert!(!folder.succeed("--domain fresh sync --reverse").contains("another tool"));
    assert_has(&folder.succeed("--domain fresh check"), &["nothing to do"]);
    assert_has(&folder.succeed("--domain fresh sync --reverse"), &["nothing to do"]);
    let parts = [
        "pub state: ItemState",
        "default = -1.50",
        "`price` / 2 < greatest(100, length(`name`))",
        "default = \"'-30:00:01.5'\"",
        "default = \"(uuid())\"",
    ];
    assert_has(&folder.read("fresh/item.rs"), &parts);
}

#[test]
fn structs_follow_own_tables_and_keep_what_sqlite_does_not_store() {
    let changed = SHOP
        .replace("    Sold,\n", "    Sold,\n    Lost,\n")
        .replace("< greatest(100", "< greatest(200")
        .replace("default = 7", "default = 8, unique")
        .replace("pub sku: Uuid,", "pub sku: Option<Uuid>, pub note: Option<String>,");
    let folder = Folder::new().with(".env", URL).with("domain/mod.rs", &changed);
    folder.succeed("sync");
    folder.write("domain/mod.rs", SHOP);
    folder.succeed("sync --reverse");
    assert_has(&folder.succeed("check"), &["nothing to do"]);
    let parts = [
        "    Sold,\n    Lost,\n",
        "greatest(200",
        "pub sku: Option<Uuid>,",
        "pub note: Option<String>,",
        "/// The name on the shelf.",
        "fulltext",
        "on_update = \"CURRENT_TIMESTAMP\"",
        "set('a','b')",
    ];
    assert_has(&folder.read("domain/mod.rs"), &parts);
}

#[test]
fn tables_of_other_tools_get_structs_that_fit_their_rows() {
    let author = "#[derive(Table)]
pub struct Author {
    #[dd(pk, auto)]
    pub id: u32,
    #[dd(unique)]
    pub email: String,
    pub joined: NaiveDateTime,
}
";
    let folder = Folder::new()
        .with(".env", URL)
        .with("Cargo.toml", "[package.metadata.doudou]\nwide-columns = false\n")
        .with("domain/mod.rs", author);
    execute(
        &folder,
        "CREATE TABLE author (id INTEGER PRIMARY KEY, email TEXT NOT NULL UNIQUE, joined DATETIME, karma REAL);
         CREATE TABLE post (id INTEGER PRIMARY KEY, author INT REFERENCES author, reply INT REFERENCES post, body);
         CREATE VIRTUAL TABLE search USING fts5(body);
         INSERT INTO author VALUES (1, 'a@x', '2020-01-02 03:04:05', 1.5);
         INSERT INTO post VALUES (1, 1, NULL, x'00');",
    );
    let output = folder.succeed("sync --reverse");
    assert_has(&output, &["another tool made `author`, `post`", "it is a virtual table"]);
    let edited =
        author.replace("NaiveDateTime,", "Option<NaiveDateTime>,\n    pub karma: Option<f64>,");
    assert_has(&folder.read("domain/mod.rs"), &[&edited]);
    assert_has(&folder.read("domain/post.rs"), &["references(Post.id", "Option<Vec<u8>>"]);
    assert_has(&folder.succeed("sync --reverse"), &["nothing to do"]);
}

#[test]
fn overwriting_keeps_a_soft_delete() {
    let note = "#[derive(Table)]\npub struct Note {\n    #[dd(pk)]\n    pub id: i64,\n    \
                #[dd(deleted)]\n    pub gone: bool,\n}\n";
    let folder = Folder::new()
        .with(".env", URL)
        .with("domain/mod.rs", "mod note;\n")
        .with("domain/note.rs", note);
    folder.succeed("sync");
    folder.succeed("sync --reverse --overwrite");
    assert_eq!(folder.read("domain/note.rs"), note);
}

#[test]
fn views_get_structs_in_a_new_domain_or_on_request_and_are_never_pruned() {
    let theirs = "#[derive(Table)]\n#[dd(view)]\npub struct Theirs {\n    pub id: u8,\n}\n";
    let folder = Folder::new()
        .with(".env", URL)
        .with("domain/mod.rs", "mod theirs;\n")
        .with("domain/theirs.rs", theirs);
    execute(
        &folder,
        "CREATE TABLE theirs (id INTEGER PRIMARY KEY, more TEXT);
         CREATE VIEW endless AS WITH r (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r) SELECT n, 'a' AS m FROM r",
    );
    assert_has(&folder.succeed("sync --prune --allow-drop"), &["nothing to do"]);
    assert_has(&folder.succeed("sync --reverse --overwrite"), &["nothing to do"]);
    folder.succeed("sync --reverse --views");
    assert_has(
        &folder.read("domain/endless.rs"),
        &["#[dd(view)]", "n: Option<i64>", "m: Option<String>"],
    );
    assert_has(&folder.succeed("sync --reverse --views"), &["nothing to do"]);
    assert_has(&folder.succeed("check"), &["nothing to do"]);
    assert_eq!(folder.read("domain/theirs.rs"), theirs);
    folder.succeed("--domain fresh sync --reverse");
    assert_eq!(folder.read("fresh/endless.rs"), folder.read("domain/endless.rs"));
}
