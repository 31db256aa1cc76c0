//! Full-text indexes follow the changes of their tables.

use doudou_db::FullText;
use doudou_schema::Kind;
use doudou_schema::mysql::model::Mapping;
use doudou_schema::plan::{Allow, ApplyOptions, Options};
use doudou_test_support::needs;
use doudou_test_tables::library::Item;
use doudou_test_tables::library_dao::item::ID;
use doudou_test_tables::library_dao::item::search::{BODY_IDX, STORY_IDX};
use doudou_test_tables::library_dao::memo::search::GRAMS;
use doudou_test_tables::native_dao::thing::search::WORDS_IDX;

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

fn memo(options: &str, fields: &str) -> String {
    format!(
        "#[derive(Table)] #[dd(fulltext(name = \"grams\", {options}))] \
         pub struct Memo {{ #[dd(pk)] id: i32, title: String, {fields} }}"
    )
}

const NGRAM: &str = r#"columns(title, body), parser = "ngram""#;

#[tokio::test]
async fn an_ngram_index_follows_its_table_and_leaves_nothing() {
    on_all(async |shop| {
        let before = memo(&NGRAM.replace("body", "old"), "old: Option<String>");
        shop.settle(&before).await;
        shop.run("INSERT INTO memo (id, title, old) VALUES (1, 'a', '用Rust编写'), (2, 'b', NULL)")
            .await;
        let renamed = memo(NGRAM, r#"#[dd(rename_from = "old")] body: Option<String>"#);
        let wider = memo(NGRAM, r#"#[dd(type = "text")] body: Option<String>, n: Option<i32>"#);
        for structs in [renamed, wider.replace("id: i32", "id: i64")] {
            shop.settle(&structs).await;
            assert_eq!(shop.db.count(GRAMS.matches("rust 编写")).await.unwrap(), 1);
        }
        let mut connection = shop.connection().await;
        let fresh = connection.describe(&[], "", Mapping::Narrow).await.unwrap().tables;
        assert_eq!(fresh[0].indexes[0].parser.as_deref(), Some("ngram"));
        let plain = "#[derive(Table)] pub struct Memo { #[dd(pk)] id: i64, title: String, \
                     #[dd(type = \"text\")] body: Option<String>, n: Option<i32> }";
        shop.settle(plain).await;
        assert!(!shop.has_index().await);
    })
    .await;
}

#[tokio::test]
async fn both_versions_search_while_the_parser_changes() {
    on_all(async |shop| {
        let [plain, ngram] = ["columns(title, body)", NGRAM].map(|options| memo(options, "body: Option<String>"));
        shop.start("1.0", &plain).await.unwrap();
        shop.run("INSERT INTO memo (id, title) VALUES (1, '微服务 otter')").await;
        for outcome in [shop.start("2.0", &ngram).await, shop.command(&ngram).await] {
            match shop.kind {
                // The old index stays until it is pruned, so no change waits.
                Kind::Sqlite => assert_eq!(outcome.unwrap(), ""),
                _ => remains(outcome, "waits for shop 1.0"),
            }
        }
        shop.run("INSERT INTO memo (id, title) VALUES (2, 'otter 服务')").await;
        let old = match shop.kind {
            Kind::Sqlite => "SELECT count(*) FROM \"memo.doudou_search(title,body)\"('otter')",
            Kind::MySql => "SELECT count(*) FROM memo WHERE MATCH (title, body) AGAINST ('+otter' IN BOOLEAN MODE)",
            _ => "SELECT count(*) FROM pg_indexes WHERE indexname LIKE 'grams%'",
        };
        assert_eq!(shop.db.query::<i64>(old, ()).await.unwrap(), [2]);
        assert_eq!(shop.db.count(GRAMS.matches("服务 otter")).await.unwrap(), 2, "{}", shop.url);
        shop.expire("1.0").await;
        assert_eq!(shop.start("2.0", &ngram).await.unwrap(), "");
        shop.settle(&ngram).await;
        assert_eq!(shop.db.count(GRAMS.matches("服务 otter")).await.unwrap(), 2);
    })
    .await;
}

#[tokio::test]
async fn an_index_of_the_last_release_serves_both_versions_until_and_after_its_sync() {
    needs!(Postgres);
    const OLD: &str = "to_tsvector('simple', translate(\"left\"(coalesce(body, ''), 100000), \
                       '<>/.-+@&~', '         '))";
    let database = doudou_test_support::production::servers()[0].database("earlier").await;
    let shop = Shop::new(database.url.clone()).await;
    let structs = item(BODY);
    shop.settle(&structs).await;
    shop.run("DROP INDEX item_body_idx").await;
    shop.run(&format!("CREATE INDEX item_body_idx ON item USING gin ({OLD})")).await;
    shop.run("INSERT INTO item (id, body) SELECT n, 'cat' FROM generate_series(3, 3000) AS n")
        .await;
    shop.run(
        "INSERT INTO item (id, body) VALUES (1, 'otter'), (2, repeat('ox ', 40000) || 'otter')",
    )
    .await;
    for is_synced in [false, true] {
        shop.run("VACUUM ANALYZE item").await;
        assert_eq!(shop.otters(BODY_IDX).await, [1, 2]);
        let new = BODY_IDX.matches("otter").select(ID).to_sql(shop.db.backend()).unwrap();
        let mut old = new.clone();
        old.text = format!("SELECT id FROM item WHERE {OLD} @@ 'otter'");
        old.arguments = Vec::new();
        for sql in [new, old] {
            let plan = doudou_test_support::orm::plan(&shop.db, sql).await;
            assert!(plan.contains("Bitmap Index Scan on item_body_idx"), "{plan}");
            assert!(!is_synced || !plan.contains("Seq Scan"), "{plan}");
        }
        assert_eq!(shop.start("1.0", &structs).await.unwrap(), "");
    }
    shop.settle(&structs).await;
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
    needs!(Postgres);
    let database = doudou_test_support::production::servers()[0].database("vector").await;
    let shop = Shop::new(database.url.clone()).await;
    let thing = r#"#[derive(Table)] #[dd(schema = "Other Place", name = "Thing")]
        struct Thing { #[dd(type = "tsvector", fulltext)] words: String, #[dd(fulltext)] n: i32 }"#;
    shop.command(thing).await.unwrap();
    let connection = &mut shop.connection().await;
    let plan = connection.plan(&shop.tables(thing), &Options::default()).await.unwrap();
    assert!(plan.is_empty() && plan.kept.len() == 1, "{plan:?}");
    assert!(connection.definitions("").await.unwrap().0.contains("gin (\"words\")"));
    shop.run(r#"INSERT INTO "Other Place"."Thing" VALUES ('otter:1A', 1), ('cat', 2)"#).await;
    for text in ["Otter", "ott* -cat"] {
        assert_eq!(shop.db.count(WORDS_IDX.matches(text)).await.unwrap(), 1);
    }
}
