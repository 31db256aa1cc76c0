//! The charsets and collations of text for which the structs state none.

use doudou_test_support::mysql_server::{TestServer, servers};

use crate::cli::Project;

const NOTE: &str = r#"
    enum Mood { #[sqlx(rename = "好")] Good, #[sqlx(rename = "坏")] Bad }
    struct Note { #[dd(unique)] sign: String, mark: char, mood: Mood, #[dd(type = "text")] body: String }"#;
const EMOJI: &str = "INSERT INTO note (sign, mark, mood, body) VALUES ('👍', '🦀', '好', '你'), ('👎', 'a', '坏', '')";

async fn project(server: &'static TestServer, default: &str, sql: &str, structs: &str) -> Project {
    let project =
        Project::new(server.database_with("text", &format!("COLLATE {default}")).await, "");
    project.database.run(sql).await.unwrap();
    project.declare(structs);
    project
}

/// Syncs, and asserts that nothing is left to do. Returns the output.
fn sync(project: &Project) -> String {
    let run = project.run("sync").ended(0);
    project.assert_in_sync("");
    run.out + &run.err
}

#[tokio::test]
async fn new_tables_hold_and_tell_apart_all_characters() {
    for server in servers() {
        for (default, attribute, ignores_case) in [
            ("latin1_swedish_ci", "", true),
            ("latin1_swedish_ci", r#"#[dd(charset = "utf8mb4")]"#, true),
            ("latin1_bin", "", false),
            ("utf8mb3_general_ci", "", true),
            ("utf8mb4_general_ci", "", true),
            ("utf8mb4_unicode_ci", "", true),
            ("utf8mb4_bin", "", false),
        ] {
            let structs = NOTE.replace("struct", &format!("{attribute} struct"));
            let project = project(server, default, "", &structs).await;
            sync(&project);
            project.database.run(EMOJI).await.unwrap();
            let found = "SELECT CONCAT(mark, mood, body) FROM note WHERE sign = '👍'";
            assert_eq!(project.database.column(found).await, ["🦀好你"], "{default}");
            let found = project.database.column("SELECT 1 FROM note WHERE mark = 'A'").await;
            assert_eq!(found.len(), usize::from(ignores_case), "{default}");

            // The next release's columns can be compared with these.
            project.declare(&format!("{structs} {attribute} struct Tag {{ name: String }}"));
            assert!(!sync(&project).contains("ALTER"));
            project.database.run("SELECT 1 FROM note JOIN tag ON sign = name").await.unwrap();
        }
    }
}

#[tokio::test]
async fn old_tables_keep_their_charset_and_get_complete_new_columns() {
    const OLD: &str = "CREATE TABLE note (old varchar(255) NOT NULL DEFAULT '')";
    const FIELD: &str = r#"struct Note { #[dd(default = "''")] old: String,"#;
    for server in servers() {
        for default in ["latin1_swedish_ci", "utf8mb3_general_ci"] {
            let project = project(server, default, OLD, &format!("{FIELD} }}")).await;
            project.assert_in_sync("");
            project.declare(&NOTE.replace("struct Note {", FIELD));
            let plan = sync(&project);
            assert!(!plan.contains("MODIFY") && !plan.contains("DEFAULT CHARACTER"), "{plan}");
            project.database.run(EMOJI).await.unwrap();
            project.database.run("SELECT 1 FROM note WHERE old = sign").await.unwrap();

            // Stating the charset converts the rest.
            project.declare(
                &NOTE.replace("struct Note {", &format!(r#"#[dd(charset = "utf8mb4")] {FIELD}"#)),
            );
            sync(&project);
            project.database.run("UPDATE note SET old = sign WHERE old <> sign").await.unwrap();
        }
    }
}

#[tokio::test]
async fn columns_of_one_key_get_one_collation() {
    const OLD: &str = "CREATE TABLE land (code varchar(255) PRIMARY KEY, kind varchar(255)); \
                       CREATE TABLE other (code varchar(9) COLLATE ascii_bin PRIMARY KEY)";
    const STRUCTS: &str = r#"
        struct Street { #[dd(references(Town.land))] land: String }
        struct Town { #[dd(pk, references(Land.code))] land: String, name: String,
            #[dd(references("=other".code))] other: String, #[dd(references(Tag.name))] tag: String }
        struct Tag { #[dd(pk, collation = "utf8mb4_bin")] name: String }
        struct Kind { #[dd(pk)] name: String }
        #[dd(fulltext(columns(code, motto)))]
        struct Land { #[dd(pk)] code: String, #[dd(references(Kind.name))] kind: Option<String>,
            motto: Option<String> }"#;
    for server in servers() {
        for default in ["latin1_swedish_ci", "utf8mb4_general_ci"] {
            let project = project(server, default, OLD, STRUCTS).await;
            let plan = project.run("sync").ended(0).out;
            assert!(!plan.contains("MODIFY"), "{plan}");
            project.run("check").ended(0);
            project
                .database
                .run("SELECT 1 FROM town WHERE name = '你' OR name = land")
                .await
                .unwrap();
        }
    }
}

#[tokio::test]
async fn new_columns_can_be_compared_with_existing_ones() {
    for server in servers() {
        for default in ["utf8mb4_general_ci", "latin1_swedish_ci"] {
            let old = "CREATE TABLE old (name varchar(255) COLLATE utf8mb4_general_ci)";
            let project = project(server, default, old, NOTE).await;
            let sync = project.run("sync").ended(0);
            assert_eq!(sync.err.matches("all emoji are equal").count(), 1, "{}", sync.err);
            assert!(!project.run("check").ended(0).err.contains("emoji"));
            project.database.run("SELECT 1 FROM note JOIN old ON sign = name").await.unwrap();

            let advice = r#"unique, collation = "utf8mb4_unicode_520_ci""#;
            project.declare(&NOTE.replace("unique", advice));
            project.run("sync").ended(0);
            project.database.run(EMOJI).await.unwrap();
        }
    }
}

#[tokio::test]
async fn another_default_of_the_database_changes_no_column() {
    const DEFAULTS: [&str; 5] = [
        "utf8mb4_bin",
        "utf8mb4_general_ci",
        "utf8mb4_unicode_ci",
        "latin1_swedish_ci",
        "utf8mb3_general_ci",
    ];
    for server in servers() {
        for first in DEFAULTS {
            let structs = format!("{NOTE} struct Old {{ a: Option<String>, b: Option<String> }}");
            let project =
                project(server, first, "CREATE TABLE old (a varchar(255))", &structs).await;
            project.run("sync").ended(0);
            for next in
                DEFAULTS.into_iter().chain((!server.mariadb).then_some("utf8mb4_0900_ai_ci"))
            {
                project.database.run(&format!("ALTER DATABASE COLLATE {next}")).await.unwrap();
                project.run("check").ended(0);
            }
        }
    }
}

#[tokio::test]
async fn a_new_table_can_be_joined_with_the_declared_ones() {
    const MEMBER: &str = "struct Member { email: String }";
    const INVITE: &str = "struct Invite { email: String }";
    const JOIN: &str = "SELECT 1 FROM member JOIN invite USING (email)";
    const LARAVEL: &str =
        "CREATE TABLE member (email varchar(255) NOT NULL) COLLATE utf8mb4_unicode_ci";
    let adopted = format!(r#"#[dd(collation = "utf8mb4_unicode_ci")] {MEMBER} {INVITE}"#);
    for server in servers() {
        // Tables without a struct don't decide.
        let own = project(server, "utf8mb4_general_ci", "", MEMBER).await;
        sync(&own);
        own.database.run("CREATE TABLE imported (a varchar(9), b varchar(9))").await.unwrap();
        own.declare(&format!("{MEMBER} {INVITE}"));
        own.run("sync").ended(0);
        own.database.run(JOIN).await.unwrap();

        let beside_adopted = project(server, "utf8mb4_unicode_520_ci", LARAVEL, &adopted).await;
        assert!(!beside_adopted.run("sync").ended(0).err.contains("share no collation"));
        beside_adopted.run("check").ended(0);
        beside_adopted.database.run(JOIN).await.unwrap();

        let in_swedish = |text: &str| text.replace("unicode_ci", "swedish_ci");
        let swedish =
            project(server, "utf8mb4_general_ci", &in_swedish(LARAVEL), &in_swedish(&adopted))
                .await;
        swedish.run("sync").ended(0);
        swedish.run("check").ended(0);
        swedish.database.run(JOIN).await.unwrap();

        // In an empty database, one struct doesn't decide on the others.
        let empty = project(server, "utf8mb4_unicode_520_ci", "", &adopted).await;
        let output = sync(&empty);
        assert!(output.contains(r#"write `#[dd(collation = "utf8mb4_unicode_ci")]`"#), "{output}");
    }
}

#[tokio::test]
async fn a_collation_that_no_field_states_is_not_lost_without_a_flag() {
    const TABLE: &str = "CREATE TABLE token (code varchar(255) COLLATE utf8mb4_bin NOT NULL)";
    for server in servers() {
        let project =
            project(server, "utf8mb4_unicode_520_ci", TABLE, "struct Token { code: String }").await;
        project.database.run("INSERT INTO token VALUES ('a')").await.unwrap();
        let matches =
            async || project.database.column("SELECT 1 FROM token WHERE code = 'A'").await.len();
        project.run("sync").ended(1);
        assert_eq!(matches().await, 0);
        project.run("sync --allow-drop=token.code").ended(0);
        assert_eq!(matches().await, 1);
    }
}
