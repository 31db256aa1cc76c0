//! Property test: structs that are written from SQLite's tables need no change of them.

use std::time::Duration;

use doudou_schema::mysql::lower;
use doudou_schema::plan::ApplyOptions;
use doudou_schema::{Kind, sqlite};

use super::random::{Random, schema};
use super::{Scratch, rounds, servers};
use crate::Options;
use crate::emit::{update_declared, write};
use crate::model::Mapping;
use crate::parse::{Parsed, declare};

#[tokio::test]
async fn generated_and_edited_structs_have_an_empty_plan() {
    for seed in 0..rounds(8) {
        let random = &mut Random(seed);
        let scratch = Scratch::narrow("sqlite");
        let mut parsed = Parsed::default();
        let options = Options::default();
        // The second schema has the same names, so the structs of the first are edited.
        for _ in 0..2 {
            let tables = schema(random, &servers::mysql9());
            let connection = &mut sqlite::open("sqlite::memory:", Duration::ZERO).await.unwrap();
            sqlite::apply(connection, &tables, &options, &ApplyOptions::default(), &mut ())
                .await
                .unwrap();
            let described =
                sqlite::describe_declared(connection, &parsed.schema.tables, "t_", Mapping::Narrow);
            let described = described.await.unwrap().tables;
            write(&update_declared(&scratch.domain(), "t_", &parsed, &described, None).unwrap())
                .unwrap();
            parsed = declare(&scratch.domain(), "t_", Kind::Sqlite).unwrap();
            assert!(!parsed.diagnostics.has_errors(), "seed {seed}: {}", parsed.diagnostics);
            let mut declared = lower::schema(&parsed.schema.tables).unwrap();
            declared.tables.retain(|table| tables.table(&table.name).is_some());
            assert_eq!(declared.tables.len(), tables.tables.len());
            let mut options = options.clone();
            options.ignore_order = true;
            let plan = sqlite::plan(connection, &declared, &options).await.unwrap();
            assert!(plan.is_empty(), "seed {seed}: {plan:#?}");
        }
    }
}

#[tokio::test]
async fn the_indexes_of_another_tool_are_not_duplicated() {
    let connection = &mut sqlite::open("sqlite::memory:", Duration::ZERO).await.unwrap();
    let create = "CREATE TABLE t_a (id integer PRIMARY KEY, a int, b int, c int UNIQUE, d text);
        CREATE INDEX bare ON t_a(a); create unique index quoted on `t_a` (`A` asc, [b]);
        CREATE INDEX IF NOT EXISTS newest ON t_a (b DESC); CREATE INDEX texts ON t_a ('d');
        CREATE INDEX partial ON t_a (a) WHERE b = 1";
    sqlx::raw_sql(create).execute(&mut *connection).await.unwrap();
    let scratch = Scratch::narrow("foreign");
    let described = sqlite::describe_declared(connection, &[], "t_", Mapping::Narrow);
    let described = described.await.unwrap().tables;
    write(&update_declared(&scratch.domain(), "t_", &Parsed::default(), &described, None).unwrap())
        .unwrap();
    let parsed = declare(&scratch.domain(), "t_", Kind::Sqlite).unwrap();
    crate::sqlite::apply(connection, &parsed.schema, &Options::default(), &[], None).await.unwrap();
    let names = sqlx::query_scalar("SELECT name FROM pragma_index_list('t_a') ORDER BY name");
    let names: Vec<String> = names.fetch_all(connection).await.unwrap();
    assert_eq!(names, ["partial", "t_a.bare", "t_a.c", "t_a.newest", "t_a.quoted", "t_a.texts"]);
}
