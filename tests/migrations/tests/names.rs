//! The names of keys that the structs leave unnamed.

use doudou_test_support::mysql_server::servers;

use crate::cli::Project;

const POST: &str = "struct Post { #[dd(pk)] id: i64 }";

fn child(name: &str) -> String {
    format!("struct {name} {{ #[dd(pk)] id: i64, #[dd(references(Post.id))] post_id: i64 }}")
}

async fn keys(project: &Project) -> Vec<String> {
    let sql = "SELECT CONCAT(table_name, ' ', constraint_name) \
               FROM information_schema.referential_constraints WHERE constraint_schema = DATABASE()";
    let mut keys = project.database.column(sql).await;
    keys.sort();
    keys
}

#[tokio::test]
async fn children_of_one_parent_need_no_names() {
    for server in servers() {
        let project = Project::with(server, "", &[POST, &child("A"), &child("B")].concat()).await;
        for prefix in ["", "--pre=x_", &format!("--pre={}", "p".repeat(60))] {
            project.run(&format!("{prefix} sync")).ended(0);
            project.run(&format!("{prefix} check")).ended(0);
        }
        project.assert_in_sync("--pre=x_");
        let keys = keys(&project).await;
        assert_eq!(keys[..2], ["a fk_a_post_id_post_id", "b fk_b_post_id_post_id"]);
        assert_eq!(keys[4..], ["x_a fk_x_a_post_id_x_post_id", "x_b fk_x_b_post_id_x_post_id"]);

        let sqlite = format!("sqlite://{}/a.db?mode=rwc", project.path().display());
        project.run_at(&sqlite, "sync").ended(0);
        project.run_at(&sqlite, "check").ended(0);
    }
}

#[tokio::test]
async fn existing_keys_keep_their_names() {
    for server in servers() {
        let project = Project::with(server, "", &[POST, &child("M")].concat()).await;
        let sqlite = format!("sqlite://{}/a.db?mode=rwc", project.path().display());
        let renamed = format!(r#"#[dd(rename_from = "z")] {}"#, child("Y"));
        for children in [
            child("M"),
            child("A") + &child("M") + &child("Z"),
            // Another service, with the same parent.
            child("Other"),
            child("A"),
            renamed + &child("M"),
            child("Y"),
        ] {
            project.declare(&format!("{POST} {children}"));
            let sync = project.run("sync").ended(0);
            assert!(!sync.out.contains("ALTER TABLE"), "{}", sync.out);
            project.run("check").ended(0);
            let sync = project.run_at(&sqlite, "sync").ended(0);
            assert!(!sync.out.contains("DROP TABLE"), "{}", sync.out);
        }
        let expected = [
            "a fk_a_post_id_post_id",
            "m fk_post_id_post_id",
            "other fk_other_post_id_post_id",
            "y fk_z_post_id_post_id",
        ];
        assert_eq!(keys(&project).await, expected);

        // The reverse sync replaces a changed key instead of adding a second one.
        let change = "DROP TABLE a, m, other; ALTER TABLE y DROP FOREIGN KEY fk_z_post_id_post_id; \
                      ALTER TABLE y ADD CONSTRAINT fk_z_post_id_post_id FOREIGN KEY (post_id) \
                      REFERENCES post (id) ON DELETE CASCADE";
        project.database.run(change).await.unwrap();
        project.run("sync -r").ended(0);
        project.assert_in_sync("");
    }
}

#[tokio::test]
async fn a_stated_name_wins_over_a_default_one() {
    let named = child("B").replace("Post.id", r#"Post.id, name = "fk_post_id_post_id""#);
    for server in servers() {
        let project = Project::with(server, "", &[POST, &child("A"), &named].concat()).await;
        project.run("sync").ended(0);
        project.assert_in_sync("");
        assert_eq!(keys(&project).await, ["a fk_a_post_id_post_id", "b fk_post_id_post_id"]);
    }
}

#[tokio::test]
async fn long_and_ambiguous_names_are_resolved() {
    let long = "l".repeat(62);
    let structs = format!(
        r#"{POST} struct BPost {{ #[dd(pk)] id: i64 }}
        #[dd(name = "{long}", index(columns(a, b)), index(columns(a desc, b)), check = "a > 0")]
        #[dd(unique(columns({long}1, {long}2)))]
        struct Long {{
            #[dd(pk, references(BPost.id))] a: i64,
            #[dd(check = "b > 0")] b: i64,
            #[dd(index, references(Post.id))] a_b: i64,
            #[dd(index, references(Post.id))] {long}1: i64,
            #[dd(index, references(Post.id))] {long}2: i64,
            #[dd(fulltext, index, unique)] title: String,
        }}"#
    );
    for server in servers() {
        let project = Project::with(server, "", &structs).await;
        let sync = project.run("sync").ended(0);
        sync.prints("UNIQUE KEY `title_idx`").prints("FULLTEXT KEY `title_fulltext_idx`");
        project.assert_in_sync("");
        let sqlite = format!("sqlite://{}/a.db?mode=rwc", project.path().display());
        project.run_at(&sqlite, "sync").ended(0);
        project.run_at(&sqlite, "check").ended(0);

        let drop = format!("ALTER TABLE {long} DROP INDEX title_plain_idx");
        project.database.run(&drop).await.unwrap();
        project.run("sync -r").ended(0);
        project.assert_in_sync("");
    }
}
