//! Property test: structs that are written from SQLite's tables need no change of them.

use std::time::Duration;

use doudou_schema::Kind;
use doudou_schema::mysql::lower;

use super::random::{Random, schema};
use super::{Scratch, rounds, servers};
use crate::emit::{update_declared, write};
use crate::model::Mapping;
use crate::parse::{Parsed, declare};
use crate::{Options, sqlite};

#[tokio::test]
async fn generated_and_edited_structs_have_an_empty_plan() {
    for seed in 0..rounds(8) {
        let (random, scratch) = (&mut Random(seed), Scratch::new("sqlite"));
        let (mut parsed, options) = (Parsed::default(), Options::default());
        // The second schema has the same names, so the structs of the first are edited.
        for _ in 0..2 {
            let tables = schema(random, &servers::mysql9());
            let connection = &mut sqlite::open("sqlite::memory:", Duration::ZERO).await.unwrap();
            sqlite::apply(connection, &tables, &options, &[], None).await.unwrap();
            let described =
                sqlite::describe_declared(connection, &parsed.declared, "t_", Mapping::Narrow);
            let described = described.await.unwrap().tables;
            write(&update_declared(&scratch.domain(), "t_", &parsed, &described, None).unwrap())
                .unwrap();
            parsed = declare(&scratch.domain(), "t_", Kind::Sqlite).unwrap();
            assert!(!parsed.diagnostics.has_errors(), "seed {seed}: {}", parsed.diagnostics);
            let mut declared = lower::schema(&parsed.declared).unwrap();
            declared.tables.retain(|table| tables.table(&table.name).is_some());
            assert_eq!(declared.tables.len(), tables.tables.len());
            let mut options = options.clone();
            options.ignore_order = true;
            let plan = sqlite::plan(connection, &declared, &options).await.unwrap();
            assert!(plan.is_empty(), "seed {seed}: {plan:#?}");
        }
    }
}
