//! Edits whose exact results matter.

use super::engine::{ALL_BUT_POSTGRES, ALL_ENGINES, Engine, MYSQL_FAMILY, ONLY_SQLITE, SERVERS};
use super::package::Package;
use super::project::Project;

fn declare(project: &Project, structs: &str) {
    let structs =
        structs.replace("table ", "#[derive(doudou_rt::Table)] ").replace("struct ", "pub struct ");
    project.write("mod.rs", &structs);
}

#[track_caller]
fn assert_has(project: &Project, parts: &[&str]) {
    let text = project.text();
    for part in parts {
        assert!(text.contains(part), "no {part} in:\n{text}\n{}", project.log);
    }
}

#[tokio::test]
async fn pending_renames_stay_pending() {
    let old = r#"table struct Shelf { #[dd(pk, auto)] id: i32 }
        table struct Book {
            #[dd(pk)] id: i32,
            #[dd(references(Shelf.id))] shelf: i32,
            #[dd(unique, check = "price > 0")] price: u8,
            a: i32,
            b: String,
        }"#;
    let new = r#"table #[dd(rename_from = "shelf")] struct Rack { #[dd(pk, auto, rename_from = "id")] nr: i32 }
        table #[dd(rename_from = ["tome", "book"])] struct Novel {
            #[dd(pk)] id: i32,
            #[dd(references(Rack.nr), rename_from = "shelf")] rack: i32,
            #[dd(unique, check = "cents > 0", rename_from = ["cost", "price"])] cents: u8,
            #[dd(rename_from = "a")] b: i32,
            #[dd(rename_from = "b")] a: String,
        }"#;
    for mut project in Project::on(ALL_ENGINES).await {
        declare(&project, old);
        project.run("sync").ended(0);
        declare(&project, new);
        project.run("sync -r --dry-run").ended(0).prints("nothing to do");
        let before = project.text();
        project.sql("ALTER TABLE north_book ADD note text").await.unwrap();
        project.run("sync -r --dry-run").ended(0).prints("+             pub note: Option<String>,");
        assert_eq!(project.text(), before);
        let run = project.run("sync -r").ended(0);
        assert_eq!(
            run.out,
            "~ src/domain/mod.rs\n    + field `note`\n\n0 to create, 1 to change\n"
        );
    }
}

#[tokio::test]
async fn a_column_in_another_case_keeps_its_field() {
    for mut project in Project::on(ALL_BUT_POSTGRES).await {
        declare(&project, r#"table struct Book { #[dd(name = "Title", index)] title: String }"#);
        project.run("sync").ended(0);
        declare(&project, "table struct Book { #[dd(index)] title: String }");
        project.run("sync -r").ended(0).prints("nothing to do");
    }
}

#[tokio::test]
async fn reversed_structs_work_under_other_prefixes() {
    let common = "CREATE TABLE north_shelf (id int PRIMARY KEY);
        CREATE TABLE north_book (id int PRIMARY KEY, a int, b int, c int, n int, CHECK (n > 0),
            CONSTRAINT small CHECK (n < 9), CONSTRAINT north_odd CHECK (n <> 2), UNIQUE (n),
            FOREIGN KEY (a) REFERENCES north_shelf (id),
            CONSTRAINT by_hand FOREIGN KEY (b) REFERENCES north_shelf (id),
            CONSTRAINT fk_north_c FOREIGN KEY (c) REFERENCES north_shelf (id));
        CREATE INDEX pair ON north_book (n, a); CREATE INDEX north_pair ON north_book (n, b)";
    let postgres = "CREATE TYPE north_mood AS ENUM ('a', 'b', 'c');
        ALTER TABLE north_book ADD mood north_mood CHECK (mood NOT IN ('a', 'b')), ADD nr serial,
            ADD moods north_mood[] DEFAULT '{a}', ADD CONSTRAINT apart EXCLUDE (n WITH =);
        CREATE INDEX ON north_book (id) WHERE mood = 'c';
        ALTER SEQUENCE north_book_nr_seq RENAME TO numbers";
    for mut project in Project::on(ALL_ENGINES).await {
        project.sql(common).await.unwrap();
        if project.engine == Engine::Postgres {
            project.sql(postgres).await.unwrap();
        }
        project.run("sync -r").ended(0);
        let text = project.text();
        assert!(!text.contains("\"north_book") && !text.contains("north_mood"), "{text}");
        // SQLite converts the tables of other tools.
        project.run(if project.engine == Engine::Sqlite { "sync" } else { "check" }).ended(0);
        for prefix in ["south_", "x"] {
            project.run(&format!("--pre={prefix} sync")).ended(0);
        }
        for prefix in ["north_", "south_", "x"] {
            project.run(&format!("--pre={prefix} check")).ended(0);
            project.run(&format!("--pre={prefix} sync -r")).ended(0).prints("nothing to do");
        }
        if project.engine.is_mysql_family() {
            project.sql("DROP TABLE north_book").await.unwrap();
            project.run("--pre=south_ check").ended(0);
            let renamed = r#"#[dd(name = "novel", rename_from = "book")] pub struct"#;
            project.write("book.rs", &project.files()["book.rs"].replace("pub struct", renamed));
            project.run("--pre=south_ sync -r").ended(0).prints("nothing to do");
        }
    }
}

#[tokio::test]
async fn types_and_derives_follow_columns_and_rows() {
    let structs = r#"table #[derive(Clone, Copy, PartialEq, Eq, serde::Serialize)]
#[sqlx(rename_all = "camelCase")]
struct Book {
    #[dd(pk)]
    pub id: i32,
    #[dd(type = "int")]
    pub small: u8,
    #[dd(type = "varchar(9)")]
    pub kind: Kind,
    pub day: chrono::NaiveDate,
    pub flag: bool,
    pub host: std::net::IpAddr,
    pub back: i32
}
#[derive(Clone, Copy, PartialEq, Eq, serde::Serialize)]
pub enum Kind { Old }
"#;
    let mut package = Package::default();
    for mut project in Project::on(MYSQL_FAMILY).await {
        declare(&project, structs);
        project.run("sync").ended(0);
        let sql = "ALTER TABLE north_book DROP host, DROP back, ADD net_weight double, ADD note text,
                ADD cover enum('soft') NOT NULL, ADD stage tinyint(1) DEFAULT 2, ADD step tinyint(1);
            INSERT INTO north_book VALUES (1, 300, 'old', 0, 5, 0.5, '', 'neither', 1, 3)";
        project.sql(sql).await.unwrap();
        project.run("sync -r").ended(0).prints("`flag` has other numbers").prints("- derive `Eq`");
        project.run("check").ended(0);
        assert_has(
            &project,
            &["stage: Option<i8>", "step: Option<i8>", "flag: bool", "Empty", "kind: Kind"],
        );
        package.add(&project);
        project
            .sql("ALTER TABLE north_book DROP cover, ADD back int NOT NULL FIRST")
            .await
            .unwrap();
        project.run("sync -r").ended(0);
        project.run("check").ended(0);
        assert_has(&project, &["Book {\n    pub back: i32,", "cover: BookCover"]);
        package.add_with_rows(project).await;
    }
    for mut project in Project::on(ONLY_SQLITE).await {
        declare(&project, "table struct Book { pub id: u8, pub day: Option<chrono::NaiveDate> }");
        let sql = "CREATE TABLE north_book (id int, day date, stage boolean);
            INSERT INTO north_book VALUES (300, 'soon', 2)";
        project.sql(sql).await.unwrap();
        project.run("sync -r").ended(0);
        assert_has(&project, &["stage: Option<i64>"]);
        package.add_with_rows(project).await;
    }
    package.run();
}

#[tokio::test]
async fn an_embedded_struct_changes_when_its_tables_agree() {
    let structs = "table #[dd(skip)] struct Base { #[dd(index)] n: i32, m: i32 }
        table struct A { id: i32, #[dd(embed)] base: Base }
        table struct B { id: i32, #[dd(embed)] base: Base }";
    for mut project in Project::on(SERVERS).await {
        declare(&project, structs);
        project.run("sync").ended(0);
        project.sql("ALTER TABLE north_a DROP n, ADD later int").await.unwrap();
        project.run("sync -r").ended(0).prints("`n` differs between `north_a` and `north_b`");
        project.sql("ALTER TABLE north_b DROP n").await.unwrap();
        project.run("sync -r").ended(0);
        project.run("check").ended(0);
    }
}

#[tokio::test]
async fn one_reverse_declares_an_index_that_a_foreign_key_no_longer_implies() {
    let structs = r#"table struct Shelf { #[dd(pk)] id: i32 }
        table #[dd(foreign_key(name = "own", columns(shelf), references(Shelf(id))))]
        struct Book { #[dd(pk)] id: i32, shelf: i32 }"#;
    for change in ["ADD KEY pair (shelf, id)", "DROP FOREIGN KEY own"] {
        for mut project in Project::on(MYSQL_FAMILY).await {
            let tables = "CREATE TABLE north_shelf (id int PRIMARY KEY);
                CREATE TABLE north_book (id int PRIMARY KEY, shelf int NOT NULL, KEY own (shelf),
                    CONSTRAINT own FOREIGN KEY (shelf) REFERENCES north_shelf (id))";
            project.sql(tables).await.unwrap();
            declare(&project, structs);
            project.run("sync").ended(0);
            project.sql(&format!("ALTER TABLE north_book {change}")).await.unwrap();
            project.run("sync -r").ended(0);
            project.run("sync -r --dry-run").ended(0).prints("nothing to do");
            project.run("check").ended(0);
        }
    }
}

#[tokio::test]
async fn the_struct_of_a_table_that_was_renamed_in_sql_is_to_be_deleted() {
    for mut project in Project::on(MYSQL_FAMILY).await {
        project
            .begin(
                r#"#[dd(references(Item.id, name = "up"))] a: i32"#,
                "RENAME TABLE north_item TO north_part",
            )
            .await;
        project.run("sync -r").ended(0);
        project.run("check").ended(2).prints("delete the struct with its old name");
    }
}
