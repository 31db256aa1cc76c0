//! Full-text indexes follow the changes of their tables.

use doudou_data_tests::library::Item;
use doudou_data_tests::library_dao::item::ID;
use doudou_data_tests::library_dao::item::search::{BODY_IDX, STORY_IDX};
use doudou_data_tests::native_dao::thing::search::WORDS_IDX;
use doudou_db::FullText;
use doudou_schema::Kind;
use doudou_schema::mysql::model::Mapping;
use doudou_schema::plan::{Allow, ApplyOptions, Options};

use super::shop::{Shop, on_all, remains};

const BODY: &str = "#[dd(fulltext)] body: String";
const STORY: &str = r#"#[dd(rename_from = "body", fulltext(language = "english"))] story: String"#;

fn item(fields: &str) -> String {
    super::shop::item(&format!(r#"#[dd(pk, default = "'a'")] code: String, {fields}"#))
}

impl Shop {
    async fn otters(&self, index: FullText<Item>) -> Vec<i32> {
        self.db.list(index.matches("otter").select(ID)).await.unwrap()
    }

    /// Syncs, and asserts that neither the structs nor those from the tables leave work.
    async fn settle(&self, structs: &str) {
        assert_eq!(self.command(structs).await.unwrap(), "");
        let connection = &mut self.connection().await;
        let tables = self.tables(structs);
        let described = connection.describe(&tables, "", Mapping::Narrow).await.unwrap();
        assert!(described.tables.len() == 1 && described.omitted.is_empty(), "{described:?}");
        assert_eq!(described.tables[0].indexes, tables[0].indexes);
        let fresh = connection.describe(&[], "", Mapping::Narrow).await.unwrap().tables;
        let written = doudou_ddl::emit::emit_declared("", &fresh).remove(0).text;
        assert_eq!(written.contains("fulltext"), structs.contains("fulltext"), "{written}");
        for tables in [tables, self.tables(&written)] {
            let plan = connection.plan(&tables, &Options::default()).await.unwrap();
            assert!(plan.is_empty() && plan.kept.is_empty(), "{plan:?}");
        }
    }

    async fn has_index(&self) -> bool {
        let (script, _) = self.connection().await.definitions("").await.unwrap();
        ["doudou_search", "to_tsvector", "FULLTEXT"].iter().any(|sign| script.contains(sign))
    }
}

#[tokio::test]
async fn an_index_survives_renames_and_rebuilds_and_leaves_nothing() {
    on_all(async |shop| {
        shop.settle(&item("body: String").replace("Item", "Old")).await;
        shop.run("INSERT INTO old (id, body) VALUES (1, 'cat'), (2, 'otter'), (3, 'cat')").await;
        shop.settle(&item(BODY).replace("Item", "Old")).await;
        shop.settle(&format!("#[dd(rename_from = \"old\")] {}", item(BODY))).await;
        assert_eq!(shop.otters(BODY_IDX).await, [2]);
        shop.settle(&item(STORY)).await;
        shop.run("DELETE FROM item WHERE id = 1").await;
        shop.settle(&item(STORY).replace("i32", "i64")).await;
        shop.run("UPDATE item SET id = 4 WHERE id = 2").await;
        assert_eq!(shop.otters(STORY_IDX).await, [4]);
        if shop.kind == Kind::Sqlite {
            shop.run("UPDATE item SET rowid = rowid + 10").await;
            shop.run("VACUUM").await;
            assert_eq!(shop.otters(STORY_IDX).await, [4]);
            shop.run("REPLACE INTO item (id, story) VALUES (3, 'otter'), (4, 'cat')").await;
            shop.drop_trigger("\"item.doudou_search(story)_insert\"").await;
            shop.run("INSERT INTO item (id, story) VALUES (5, 'otter')").await;
            assert_eq!(shop.otters(STORY_IDX).await, [3]);
            shop.settle(&item(STORY).replace("i32", "i64")).await;
            assert_eq!(shop.otters(STORY_IDX).await, [3, 5]);
        }
        shop.settle(&item("story: String").replace("i32", "i64")).await;
        assert!(!shop.has_index().await);

        let mut options = Options::default();
        options.prune = true;
        let apply = ApplyOptions { allow: vec![Allow::Drop], ..ApplyOptions::default() };
        for rest in [item("").replace("i32", "i64"), String::new()] {
            shop.settle(&item(STORY).replace("i32", "i64")).await;
            assert!(shop.has_index().await);
            shop.connection()
                .await
                .apply(&shop.tables(&rest), &options, &apply, &mut ())
                .await
                .unwrap();
            assert!(!shop.has_index().await);
        }
    })
    .await;
}

#[tokio::test]
async fn both_versions_search_during_a_rename() {
    on_all(async |shop| {
        shop.start("1.0", &item(BODY)).await.unwrap();
        shop.run("INSERT INTO item (id, body) VALUES (1, 'otter'), (2, 'otter')").await;
        shop.start("2.0", &item(STORY)).await.unwrap();
        shop.run("INSERT INTO item (id, body) VALUES (3, 'otter')").await;
        shop.run("INSERT INTO item (id, story) VALUES (4, 'otter')").await;
        shop.run("UPDATE item SET story = 'cat' WHERE id = 2").await;
        shop.start("1.0", &item(BODY)).await.unwrap();
        remains(shop.command(&item(STORY)).await, "waits for shop 1.0");
        for index in [BODY_IDX, STORY_IDX] {
            assert_eq!(shop.otters(index).await, [1, 3, 4], "{:?}", shop.kind);
        }
        shop.expire("1.0").await;
        shop.settle(&item(STORY)).await;
        assert_eq!(shop.otters(STORY_IDX).await, [1, 3, 4]);
    })
    .await;
}

#[tokio::test]
async fn a_program_that_ran_without_its_index_still_starts() {
    on_all(async |shop| {
        shop.settle(&item("body: String, story: Option<String>")).await;
        shop.run("INSERT INTO item (id, body) VALUES (1, 'otter'), (2, 'cat')").await;
        let tables = super::tables!(Item);
        super::connect(&shop.url, &[("DB_SYNC", "check")]).await.sync(tables).await.unwrap();
        assert!(super::passes_check(&shop.url, "1.0", tables).await);
        let db = super::connect(&shop.url, &[("DB_BLOCKING_ROWS", "1")]).await;
        db.release(tables, "shop", "2.0").await.unwrap();
        assert_eq!(shop.has_index().await, shop.kind == Kind::Postgres);
    })
    .await;
}

#[tokio::test]
async fn a_stored_tsvector_is_indexed_as_it_is() {
    let database = crate::production::servers()[0].database("vector").await;
    let shop = Shop::new(database.url.clone()).await;
    let thing = r#"#[derive(Table)] #[dd(schema = "Other Place", name = "Thing")]
        struct Thing { #[dd(type = "tsvector", fulltext)] words: String, #[dd(fulltext)] n: i32 }"#;
    shop.command(thing).await.unwrap();
    let connection = &mut shop.connection().await;
    let plan = connection.plan(&shop.tables(thing), &Options::default()).await.unwrap();
    assert!(plan.is_empty() && plan.kept.len() == 1, "{plan:?}");
    assert!(connection.definitions("").await.unwrap().0.contains("gin (\"words\")"));
    shop.run(r#"INSERT INTO "Other Place"."Thing" VALUES ('otter:1A', 1), ('cat', 2)"#).await;
    assert_eq!(shop.db.count(WORDS_IDX.matches("Otter")).await.unwrap(), 1);
}
