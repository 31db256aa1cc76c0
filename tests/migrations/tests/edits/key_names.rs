//! Foreign keys on MySQL and MariaDB whose default names change with a rename.

use super::engine::{Engine, MYSQL_FAMILY};
use super::project::Project;

const AUTHOR: &str = "struct Author { #[dd(pk)] id: i32, age: Option<i32> }";
const BOOK: &str = "struct Book { #[dd(pk)] id: i32, #[dd(references(Author.id))] author_id: i32 }";

/// Returns the id of the table of books, which a copy changes.
async fn file_of_books(project: &mut Project) -> String {
    let view =
        if project.engine == Engine::MariaDb { "innodb_sys_tables" } else { "innodb_tables" };
    let sql = format!(
        "SELECT table_id FROM information_schema.{view} WHERE name = concat(DATABASE(), '/north_book')"
    );
    project.value(&sql).await
}

async fn begin(project: &mut Project) {
    project.declare(&format!("{AUTHOR}\n{BOOK}"));
    project.run("sync").ended(0);
    let rows = "INSERT INTO north_author VALUES (1, 40); INSERT INTO north_book VALUES (1, 1)";
    project.sql(rows).await.unwrap();
}

#[tokio::test]
async fn a_rename_neither_copies_nor_reads_the_child() {
    let renamed_parent =
        AUTHOR.replace("struct", r#"#[dd(name = "writer", rename_from = "author")] struct"#);
    let renamed_id = AUTHOR.replace("id:", r#"#[dd(name = "code", rename_from = "id")] id:"#);
    let renamed_column =
        BOOK.replace("author_id:", r#"#[dd(rename_from = "author_id")] writer_id:"#);
    // The last field says whether the tables are locked meanwhile.
    for (author, book, is_locked) in [
        (AUTHOR, &*renamed_column, true),
        (&renamed_id, BOOK, false),
        (&AUTHOR.replace("Option<i32>", "Option<i64>"), &renamed_column, true),
        (&renamed_parent, BOOK, false),
        (&renamed_parent.replace("Option<i32>", "Option<i64>"), BOOK, false),
    ] {
        for mut project in Project::on(MYSQL_FAMILY).await {
            begin(&mut project).await;
            let before = file_of_books(&mut project).await;
            project.declare(&format!("{author}\n{book}"));
            let script = project.run("plan --format sql").ended(0).out;
            assert!(!script.contains("@doudou_orphans"), "{script}");
            assert_eq!(script.contains("LOCK TABLES"), is_locked, "{script}");

            let shown = project.run("sync").ended(0).prints(", 0 to drop").out;
            assert!(!shown.contains("no more rows"), "{shown}");
            assert_eq!(file_of_books(&mut project).await, before, "{shown}");
            project.run("check").ended(0);
            project.sql("INSERT INTO north_book VALUES (2, 9)").await.unwrap_err();
        }
    }
}

#[tokio::test]
async fn a_renamed_key_is_checked_again_if_its_values_or_its_target_change() {
    let renamed = BOOK.replace("author_id:", r#"#[dd(rename_from = "author_id")] writer_id:"#);
    for structs in [
        format!("{AUTHOR}\n{renamed}").replace("id: i32", "id: i64"),
        format!(
            "{}\n{}",
            AUTHOR.replace("age: Option<i32>", "#[dd(unique)] age: Option<i32>"),
            renamed.replace("Author.id", "Author.age")
        ),
    ] {
        for mut project in Project::on(MYSQL_FAMILY).await {
            begin(&mut project).await;
            let orphan = "SET foreign_key_checks = 0; INSERT INTO north_book VALUES (2, 9)";
            project.sql(orphan).await.unwrap();
            project.declare(&structs);
            project.run("sync --allow-drop").ended(1).prints("without a parent row");
        }
    }
}

#[tokio::test]
async fn two_children_with_the_same_column_follow_a_rename_that_waits() {
    let children = format!("{BOOK}\n{}", BOOK.replace("Book", "Talk"));
    let renamed =
        AUTHOR.replace("struct", r#"#[dd(name = "writer", rename_from = "author")] struct"#);
    for mut project in Project::on(MYSQL_FAMILY).await {
        project.declare(&format!("{AUTHOR}\n{children}"));
        project.run("sync").ended(0);
        project.run("reader reports north_author").ended(0);
        project.declare(&format!("{renamed}\n{children}"));
        project.run("sync").ended(0).prints("waits for the reader");

        project.run("forget reports").ended(0);
        project.run("sync").ended(0);
        project.run("check").ended(0).prints("3 tables match");
    }
}
