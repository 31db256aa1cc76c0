//! `inspect --format mermaid`.

use super::engine::{ALL_ENGINES, Engine, ONLY_SQLITE};
use super::project::Project;

const DRAW: &str = "inspect --format mermaid";

const SHOP: &str = "
    #[derive(Table)] pub struct Author { #[dd(pk)] id: i64, #[dd(unique)] name: String }
    #[derive(Table)] pub struct Book {
        #[dd(pk)] id: i64,
        #[dd(references(Author.id))] author_id: i64,
        #[dd(references(Book.id), unique)] sequel_of: Option<i64>,
    }
    #[derive(Table)] pub struct Review { #[dd(pk)] id: i64, #[dd(references(Book.id))] book_id: i64 }";

#[tokio::test]
async fn the_guide_shows_the_diagram() {
    let guide = include_str!("../../../../docs/guides/reviewing-migrations.md");
    let shown = guide.split_once("```mermaid\n").unwrap().1.split_once("```").unwrap().0;
    for mut project in Project::on(ALL_ENGINES).await {
        project.write("mod.rs", SHOP);
        project.run("--pre=shop_ sync").ended(0);
        let drawn = project.run(&format!("--pre=shop_ {DRAW}")).ended(0).out;
        let text = if project.engine == Engine::Postgres { " text " } else { " varchar " };
        assert_eq!(drawn, shown.replace(" varchar ", text));
    }
}

#[tokio::test]
async fn only_the_named_tables_are_drawn() {
    for mut project in Project::on(ALL_ENGINES).await {
        project.write("mod.rs", SHOP);
        project.run("sync").ended(0);
        let drawn = project.run(&format!("{DRAW} --tables north_Book,rev*")).ended(0).out;
        assert!(drawn.contains(r#""north_book" ||--o{ "north_review""#), "{drawn}");
        assert!(!drawn.contains("north_author"), "{drawn}");
        project.run(&format!("{DRAW} --tables book,bok")).ended(2).prints("no table matches `bok`");
        project.run("inspect --tables book").ended(2).prints("needs `--format mermaid`");
    }
}

#[tokio::test]
async fn odd_names_stay_text() {
    for mut project in Project::on(ALL_ENGINES).await {
        let sql =
            r#"CREATE TABLE "north_""<b>订 单" ("编号" int, "a b}" int, "pk" int, "1%%" int)"#;
        project.sql(sql).await.unwrap();
        let drawn = project.run(DRAW).ended(0).out;
        let lines: Vec<_> = drawn.lines().map(|line| line.trim().split_once(' ')).collect();
        assert!(drawn.contains(r##"orth#95;#34;#60;b#62;订 单" {"##), "{drawn}");
        let names: Vec<_> = lines[2..6].iter().map(|line| line.unwrap().1).collect();
        assert_eq!(names, ["编号", r#"a_b "a b#125;""#, r#"_pk "pk""#, r#"_1 "1#37;#37;""#]);
    }
}

#[tokio::test]
async fn many_unrelated_tables_are_drawn_below_each_other() {
    let mut project = Project::on(ONLY_SQLITE).await.remove(0);
    for number in 1..=9 {
        project.sql(&format!("CREATE TABLE north_{number} (id int)")).await.unwrap();
        assert_eq!(project.run(DRAW).ended(0).out.contains("direction LR"), number == 9);
    }
}

#[tokio::test]
async fn so_are_many_children_of_one_table() {
    let mut project = Project::on(ONLY_SQLITE).await.remove(0);
    project.sql("CREATE TABLE north_parent (id integer PRIMARY KEY)").await.unwrap();
    for number in 1..=9 {
        project
            .sql(&format!("CREATE TABLE north_{number} (id int REFERENCES north_parent (id))"))
            .await
            .unwrap();
        assert_eq!(project.run(DRAW).ended(0).out.contains("direction LR"), number == 9);
    }
}
