//! Syncs leave views alone, and describe them.

use doudou_schema::Kind;
use doudou_schema::mysql::model::Mapping;

use super::shop::{item, on_all, refused};

#[tokio::test]
async fn views_are_described_and_never_changed() {
    on_all(async |shop| {
        shop.run("CREATE TABLE theirs (id int PRIMARY KEY, name text)").await;
        let kind = if shop.kind == Kind::Postgres { "MATERIALIZED" } else { "" };
        shop.run(&format!("CREATE {kind} VIEW seen AS SELECT id, name FROM theirs")).await;
        refused(shop.command("#[derive(Table)] struct Seen { id: i32 }").await, "`#[dd(view)]`");

        let views = "#[derive(Table)] #[dd(view)] struct Seen { id: i32 }
                     #[derive(Table)] #[dd(view)] struct Theirs { #[dd(pk)] id: i32, more: i32 }";
        let own = item(
            r#"#[dd(references(Theirs.id))] a: i32, #[dd(references("theirs".id))] b: Option<i32>"#,
        );
        assert_eq!(shop.start("1.0", &format!("{views} {own}")).await.unwrap(), "");
        shop.fails("SELECT more FROM theirs").await;
        shop.run("INSERT INTO item (id, a) VALUES (1, 7)").await;
        shop.fails("UPDATE item SET b = 7").await;
        if shop.kind != Kind::Sqlite {
            let renamed =
                own.replace("pub struct Item", "#[dd(rename_from = \"item\")] struct Article");
            shop.start("2.0", &format!("{views} {renamed}")).await.unwrap();
        }

        let connection = &mut shop.connection().await;
        let described = doudou_schema::reverse::views(connection, "", Mapping::Wide).await.unwrap();
        let files = doudou_ddl::emit::emit_declared("", &described.tables);
        assert!(files.iter().map(|file| &file.name).eq(["seen.rs", "mod.rs"]), "{files:?}");
        assert!(files[0].text.contains("pub name: Option<String>"), "{files:?}");
        assert_eq!(shop.tables(&files[0].text), []);
    })
    .await;
}
