//! The conventions of tables, and the edits of `doudou crud`. `database.rs` runs such code.

use crate::database::with_sqlite_file;
use crate::support::{Folder, assert_has};

const CHECKSUMS: &str = "find Cargo.toml build.rs src tests -type f | sort | xargs cksum";

#[test]
fn conventions_are_honoured_or_their_tables_are_refused() {
    let mut folder = with_sqlite_file(include_str!("../data/conventions.sql"));
    folder.expect(
        0,
        "doudou new all --database *.db",
        &[
            "Table prefix `t_`",
            "`t_flag.deleted`: #[dd(deleted = 1)]",
            "`t_letter.del_flag`: #[dd(deleted = 2)]",
            "`t_unix.deletedAt`: #[dd(deleted = \"millis\")]",
            "NULL in `t_flag.deleted`",
            "the stored value of `t_flag.version`",
            "responses omit `t_letter.user_pass`",
            "DELETE is permanent in `t_plain`:",
            "No routes for `t_word`",
            "No routes for `t_both`, `t_empty`",
        ],
    );
    assert_eq!(folder.run(0, "cd all/src/svc && echo *"), "flag.rs letter.rs plain.rs unix.rs\n");
    assert_eq!(folder.read("all/src/domain/plain.rs").matches("serde(skip").count(), 2);
    let requests = folder.read("all/src/svc/flag.rs");
    assert_has(&requests, &["CREATE_TIME.set(chrono::Utc::now().timestamp_millis())"]);
    assert_has(&folder.read("all/src/svc/letter.rs"), &["%F %T%.3f"]);
    assert!(!requests.contains("pub create_time") && !requests.contains("pub deleted"));
    assert_has(&folder.read("all/src/domain/flag.rs"), &["#[dd(name = \"t_flag\")]"]);

    folder.expect(2, "doudou new part --database *.db --deleted gnoe", &["column `gnoe`"]);
    folder.expect(
        0,
        "doudou new part --database *.db --tables plain --deleted gone --prefix t_",
        &["Soft delete `t_plain.gone`"],
    );
    folder.enter("part");
    let before = folder.run(0, CHECKSUMS);
    folder.expect(2, "doudou crud t_flag t_both", &["`--live t_both.is_del=0`"]);
    assert_eq!(folder.run(0, CHECKSUMS), before);
    folder.expect(
        0,
        "doudou crud flag both --live is_del=0",
        &[
            "`t_both.is_del`, `t_flag.deleted`: #[dd(deleted = 1)]",
            "`t_both.deleted_at`: #[dd(deleted = \"time\")]",
        ],
    );
    assert_eq!(folder.read("src/svc/flag.rs"), requests);
    assert_has(&folder.read("src/domain/flag.rs"), &["#[dd(deleted = 1)]"]);
    assert_has(&folder.read("Cargo.toml"), &["\"clock\""]);
    assert_eq!(folder.read("src/svc.rs").matches("pub enum").count(), 1);
}

/// Each line has the columns of a table beside its id, its rows, and a part of the command's output.
const EVIDENCE: &str = r#"
is_del INTEGER NOT NULL |  | neither its default nor its rows
deleted BOOLEAN |  | neither its default nor its rows
delete_time INTEGER |  | neither its default nor its rows
del_flag INTEGER NOT NULL | (1, 1), (2, 1), (3, 0) | neither its default nor its rows
del_flag INTEGER DEFAULT 1 | (1, 0), (2, 0), (3, 1) | neither its default nor its rows
deleted INTEGER DEFAULT 0 | (1, NULL), (2, NULL), (3, 0) | neither its default nor its rows
deleted TEXT | (1, NULL), (2, NULL), (3, 'N') | neither its default nor its rows
deleted INTEGER UNIQUE | (1, NULL), (2, NULL), (3, 1) | neither its default nor its rows
deleted_at DATETIME | (1, '0001-01-01 00:00:00') | needs NULL in its live rows
is_del INTEGER DEFAULT 0, deleted_at DATETIME | (1, 0, '2020-01-01 00:00:00') | choose one
is_del INTEGER NOT NULL | (1, 0), (2, 0), (3, 1) | is_del`: #[dd(deleted = 1)]
is_del INTEGER NOT NULL DEFAULT 1 |  | is_del`: #[dd(deleted = 0, live = 1)]
is_del INTEGER DEFAULT 1 | (1, 1), (5, 2) | is_del`: #[dd(deleted = 2, live = 1)]
is_del INTEGER DEFAULT 0 | (1, 1), (2, 1) | 2 of 2 rows count as deleted
del_flag TEXT DEFAULT '0' |  | no row shows the value that a delete writes
deleted BOOLEAN | (1, NULL), (2, NULL), (3, 1) | deleted`: #[dd(deleted = 1, live = null)]
delete_time INTEGER | (1, NULL), (2, 1700000000) | #[dd(deleted = "seconds", live = null)]
deleted INTEGER DEFAULT 0 | (1, 0), (2, 2), (3, 3) | deleted`: #[dd(deleted = "id")]
deleted INTEGER DEFAULT 0 UNIQUE | (1, 0), (2, 2) | deleted`: #[dd(deleted = "id")]
deleted INTEGER DEFAULT 0 UNIQUE |  | deleted`: #[dd(deleted = "id")]
deleted INTEGER DEFAULT 0 | (1, 0), (2, 2) | deleted`: #[dd(deleted = 2)]
deleted INTEGER DEFAULT 0 UNIQUE | (1, NULL), (2, NULL) | deleted`: #[dd(deleted = null)]
is_del INTEGER DEFAULT 0, deleted_on INTEGER DEFAULT 0 | (1, 1, 1700000000) | deleted_on`: #[dd(deleted = "seconds")]
deleted_at DATETIME, updated_at DATETIME |  | updated_at`: #[dd(set_on_delete)]
deleted_at DATETIME, update_time INTEGER | (1, NULL, 1700000000000) | #[dd(set_on_delete = "millis")]
deleted_at DATETIME, updated_at TEXT | (1, NULL, '2020-01-01T00:00:00Z') | a soft delete doesn't set
tenant_id INTEGER |  | `t.tenant_id` may hold the tenant
organizationId INTEGER |  | `t.organizationId` may hold the tenant
"#;

#[test]
fn a_soft_delete_needs_evidence() {
    for case in EVIDENCE.trim().lines() {
        let [columns, rows, expected] = case.split(" | ").collect::<Vec<_>>()[..] else { panic!() };
        let insert = if rows.is_empty() { "" } else { "INSERT INTO t VALUES" };
        let folder = with_sqlite_file(&format!(
            "CREATE TABLE other (id INTEGER PRIMARY KEY);
             CREATE TABLE t (id INTEGER PRIMARY KEY, {columns}); {insert} {rows}"
        ));
        let output =
            folder.run(0, "doudou new a --database *.db && cd a && doudou generate --check");
        assert!(output.contains(expected), "{case}: {output}");
        // It reports the attributes that the build would refuse.
        let parsed =
            doudou_ddl::parse::bindings::read(&folder.current.join("a/src/domain")).unwrap();
        assert!(!parsed.diagnostics.has_errors(), "{case}: {}", parsed.diagnostics);
    }
}

#[test]
fn a_project_remembers_its_conventions() {
    let mut folder = with_sqlite_file(
        "CREATE TABLE blog_post (id INTEGER PRIMARY KEY, shown INTEGER NOT NULL);
         CREATE TABLE blog_comment (id INTEGER PRIMARY KEY, shown INTEGER NOT NULL);
         CREATE TABLE blog_tag (id INTEGER PRIMARY KEY, is_del INTEGER);
         CREATE TABLE blog_vote (id INTEGER PRIMARY KEY, is_del INTEGER, tag INTEGER REFERENCES blog_tag);
         CREATE TABLE blog_rule (id INTEGER PRIMARY KEY, deleted_at DATETIME);
         CREATE TABLE blog_user (id INTEGER PRIMARY KEY, deleted_at DATETIME)",
    );
    folder.expect(2, "doudou new blog --database *.db --live shown=2", &["COLUMN=null"]);
    folder.run(0, "doudou new blog --database *.db --tables post --deleted shown --live shown=1");
    folder.enter("blog");
    folder.expect(
        0,
        "doudou crud comment",
        &["`blog_comment.shown`: #[dd(deleted = 0, live = 1)]"],
    );
    let vote = "doudou crud vote --live blog_vote.is_del=null --deleted blog_vote.is_del=2";
    folder.expect(0, vote, &["#[dd(deleted = 2, live = null)]", "`blog_tag` has no soft delete"]);
    // The struct exists by now, so only an option adds the attribute.
    folder.expect(2, "doudou crud tag", &["`--deleted blog_tag.is_del`"]);
    folder.expect(0, "doudou crud tag --live is_del=0", &["`blog_tag.is_del`: #[dd(deleted = 1)]"]);
    folder.expect(0, "doudou crud rule --deleted none", &["DELETE is permanent"]);
    folder.expect(0, "doudou crud user", &["Soft delete `blog_user.deleted_at`"]);
    assert_has(
        &folder.read("Cargo.toml"),
        &[
            "crud-prefix = \"blog_\"",
            r#"crud-deleted = ["blog_vote.is_del=2", "shown"]"#,
            r#"crud-live = ["is_del=0", "blog_vote.is_del=null", "shown=1"]"#,
        ],
    );
    let parsed = doudou_ddl::parse::bindings::read(&folder.current.join("src/domain")).unwrap();
    assert_eq!(parsed.diagnostics.to_string(), "");
}

#[test]
fn the_bookkeeping_of_frameworks_gets_no_routes() {
    let folder = with_sqlite_file(
        "CREATE TABLE migrations (id INTEGER PRIMARY KEY, migration TEXT, batch INTEGER);
         CREATE TABLE app_sessions (id TEXT PRIMARY KEY, payload TEXT, last_activity INTEGER);
         CREATE TABLE QRTZ_LOCKS (name TEXT PRIMARY KEY);
         CREATE TABLE app_jobs (id INTEGER PRIMARY KEY, title TEXT);
         CREATE TABLE app_users (id INTEGER PRIMARY KEY)",
    );
    folder.expect(0, "doudou new a --database *.db", &["`QRTZ_LOCKS`: it is the bookkeeping"]);
    assert_eq!(folder.run(0, "cd a/src/svc && echo *"), "jobs.rs users.rs\n");
    folder.run(0, "doudou new b --database *.db --tables migrations");
    assert!(folder.has("b/src/svc/migrations.rs"));
}

#[test]
fn methods_are_added_once_beside_handwritten_code() {
    let folder = Folder::project("shop");
    let member = "
#[derive(serde::Serialize, doudou_rt::Table)]
#[serde(rename_all = \"camelCase\")]
pub struct Member {
    #[dd(pk, auto)]
    pub id: i64,
    pub password_hash: String,
    pub is_deleted: bool,
}
";
    let domain = "src/domain/mod.rs";
    folder.write(domain, &(folder.read(domain) + member));
    for (field, attribute) in
        [("pub is_deleted", "#[dd(deleted)]"), ("pub password", "#[serde(skip)]")]
    {
        folder.expect(2, "doudou crud Member", &[attribute]);
        folder.replace(domain, field, &format!("{attribute}\n    {field}"));
    }
    let lines = ["Kept your method `get_book`", "`password_hash`, but callers can set it"];
    folder.expect(0, "git add -A && doudou crud book Member", &lines);
    folder.run(1, "git diff src/svc.rs src/shop.rs tests | grep '^-[^-]'");
    assert_has(&folder.read("src/shop.rs"), &["fn update_book(", "fn delete_member("]);
    assert_has(&folder.read("tests/api.rs"), &["a_row_of_member_is_added_and_deleted"]);
    let output = folder.run(0, "doudou generate --check");
    assert!(!output.contains("warning"), "{output}");
    let before = folder.run(0, CHECKSUMS);
    folder.expect(0, "doudou crud Book member", &["has its methods already"]);
    assert_eq!(folder.run(0, CHECKSUMS), before);
}
