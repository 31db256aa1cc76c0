//! A sync drops only what a struct has made, or what the user names.

use super::consent::declare;
use super::engine::{ALL_ENGINES, Engine, MYSQL_FAMILY, ONLY_MYSQL, ONLY_POSTGRES, SERVERS};
use super::project::Project;
use crate::cli::Run;

const PLAIN: &str = "a: i32, b: i32";
const RULES: &str = r#"#[dd(unique, check = "a > 0")] a: i32, #[dd(references(Item.id))] b: i32"#;

#[tokio::test]
async fn with_records_a_default_name_proves_nothing() {
    for mut project in Project::on(SERVERS).await {
        declare(&project, RULES);
        project.run("history").ended(0).prints("`sync --records`");
        project.run("sync --records").ended(0);
        declare(&project, PLAIN);
        project.run("sync").ended(0);
        for (engines, clause) in [
            (SERVERS, "ADD CHECK (b > 5)"),
            (SERVERS, "ADD UNIQUE (b)"),
            (MYSQL_FAMILY, "ADD UNIQUE KEY b_idx (b)"),
            (MYSQL_FAMILY, "ADD KEY a_b_idx (a, b)"),
            (SERVERS, "ADD FOREIGN KEY (a) REFERENCES north_item (id)"),
            (SERVERS, "ADD g int GENERATED ALWAYS AS (a * 2) STORED"),
            (MYSQL_FAMILY, "MODIFY b int NOT NULL CHECK (b > 5)"),
        ] {
            if engines.contains(&project.engine) {
                project.sql(&format!("ALTER TABLE north_item {clause}")).await.unwrap();
                let refusal = project.run("sync").ended(1).out;
                let flag = refusal.split_whitespace().last().unwrap().replace('\'', "");
                project.run(&format!("sync {flag}")).ended(0);
            }
        }
        let name = if project.engine == Engine::Postgres { "" } else { "b_idx" };
        project.sql(&format!("CREATE UNIQUE INDEX {name} ON north_item (b)")).await.unwrap();
        declare(&project, "a: i32, #[dd(index)] b: i32");
        project.run("sync").ended(1).prints("no struct is known");
    }
}

#[tokio::test]
async fn an_index_that_was_made_unique_by_hand_stays_unique() {
    for mut project in Project::on(MYSQL_FAMILY).await {
        declare(&project, PLAIN);
        project.run("sync --records").ended(0);
        declare(&project, "a: i32, #[dd(index)] b: i32");
        project.run("sync").ended(0);
        project.sql("ALTER TABLE north_item DROP KEY b_idx, ADD UNIQUE b_idx (b)").await.unwrap();
        project.run("sync").ended(1).prints("no struct is known");
    }
}

#[tokio::test]
async fn an_unmanaged_index_does_not_disown_the_declared_rules() {
    for mut project in Project::on(ONLY_POSTGRES).await {
        declare(&project, r#"#[dd(index, check = "a <> ''")] a: String, b: i32"#);
        project.run("sync --records").ended(0);
        project.sql("CREATE INDEX ON north_item (b)").await.unwrap();
        declare(&project, "a: String, b: i32");
        project.run("sync --allow-drop=item.north_item_b_idx").ended(0);
    }
}

#[tokio::test]
async fn a_table_is_left_to_a_paused_gh_ost() {
    for mut project in Project::on(ONLY_MYSQL).await {
        project.begin("a: i32", "CREATE TABLE _north_item_ghc (hint text, value text)").await;
        declare(&project, PLAIN);
        project.run("sync").ended(2).prints("gh-ost is paused");
        project.run("plan --format sql").ended(1).prints("an online tool");
    }
}

#[tokio::test]
async fn each_dropped_constraint_is_a_risk() {
    for mut project in Project::on(ALL_ENGINES).await {
        project.begin(RULES, "SELECT 1").await;
        declare(&project, PLAIN);
        // Without records, no struct is known to have made the unique index.
        let sync = "-q sync --allow-drop";
        for arguments in ["plan", "plan --format sql", "plan --format json", sync] {
            let run = project.run(arguments).ended(0).prints("drops a constraint");
            run.prints("the index `").prints("the check ").prints("the foreign key `");
        }
    }
}

#[tokio::test]
async fn one_drop_is_allowed_and_another_column_is_kept() {
    for mut project in Project::on(ALL_ENGINES).await {
        project
            .begin("a: i32, #[dd(unique)] b: i32", "INSERT INTO north_item VALUES (1, 2, 3)")
            .await;
        declare(&project, "c: Option<String>");
        for names in ["item.a", "item", ""] {
            project.run(&format!("sync --allow-drop={names}")).ended(1).prints("north_item.b");
        }
        let misspelt = project.run("sync --allow-drop=item.a,itme.b").ended(1);
        assert!(!misspelt.err.contains("item.a`"), "{}", project.log);
        misspelt.prints("`--allow-drop=itme.b` names nothing");
        project.run("sync --keep-column item.x").ended(2).prints("can't be kept");
        project.run("sync --allow-drop=item.a --keep-column item.b").ended(0);
        assert!(project.sql("SELECT a FROM north_item").await.is_err());
        project.sql("INSERT INTO north_item (id, b) VALUES (2, 4)").await.unwrap();
        assert!(project.sql("INSERT INTO north_item (id, b) VALUES (3, 3)").await.is_err());
    }
}

#[tokio::test]
async fn a_forgotten_prefix_is_an_error() {
    const MISTAKE: &str = "a second set of tables";
    for mut project in Project::on(ALL_ENGINES).await {
        project.begin(PLAIN, "SELECT 1").await;
        let (url, root) = (project.url.clone(), project.root().to_owned());
        let run = |arguments: &str| {
            let mut command = std::process::Command::new(crate::cli::executable());
            command.args(arguments.split(' ')).args(["--url", &url]);
            command.env("DB_PREFIX", "north_").current_dir(&root);
            Run::from(command.output().unwrap())
        };
        run("plan --out a.plan").ended(2).prints(MISTAKE);
        run("sync").ended(2).prints(MISTAKE);
        run("--pre= sync").ended(0).prints("1 to create");

        // The table without the prefix may belong to another program.
        project.sql("ALTER TABLE item DROP COLUMN b").await.unwrap();
        run("sync").ended(2).prints("may belong to another program");
        run("--pre= sync").ended(0).prints("1 to change");
    }
}

#[tokio::test]
async fn the_first_sync_with_records_drops_no_unmanaged_index() {
    for mut project in Project::on(SERVERS).await {
        let name = if project.engine == Engine::Postgres { "" } else { "b_idx" };
        project.begin(PLAIN, &format!("CREATE INDEX {name} ON north_item (b)")).await;
        project.run("sync --records").ended(1).prints("no struct is known");
        project.run("sync --records --allow-drop").ended(0);
    }
}

#[tokio::test]
async fn only_a_declared_collation_is_removed_without_a_flag() {
    for mut project in Project::on(SERVERS).await {
        let by_hand = match project.engine {
            Engine::Postgres => r#"ALTER TABLE north_item ALTER s TYPE text COLLATE "C""#,
            _ => "ALTER TABLE north_item MODIFY s varchar(255) COLLATE utf8mb4_bin NOT NULL",
        };
        project.begin("s: String", by_hand).await;
        project.run("sync --records").ended(1).prints("known to have made the collation");
        // Without records, it can't be told from an attribute that was removed.
        project.run("sync").ended(1).prints("known to have made the collation");
        project.run("sync --records --allow-drop=item.s").ended(0);
        project.sql(by_hand).await.unwrap();
        project.run("sync").ended(1).prints("known to have made the collation");
        declare(&project, r#"#[dd(rename_from = "s")] t: String"#);
        project.run("sync").ended(1).prints("known to have made the collation");
        declare(&project, "s: String");
        project.run("sync --allow-drop=item.s").ended(0);
        for fields in [r#"#[dd(collation = "utf8mb4_bin")] s: String"#, "s: String"] {
            declare(&project, fields);
            project.run("sync").ended(0).prints("1 to change");
        }
    }
}
