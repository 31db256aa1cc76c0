//! A limit per parent takes few statements, and an index serves it. `DOUDOU_ROWS` is the table's size.
#![allow(clippy::print_stdout, reason = "the plans are the test's report")]

use doudou_db::{Backend, Bound, Db, Many, Table as _, children};
use doudou_test_tables::sales::{Channel, Message};
use doudou_test_tables::sales_dao::{channel, message};

use super::{Subject, subjects};

const CHANNELS: i64 = 512;

/// Loads the three latest messages of some channels, and returns the statements for the messages.
async fn latest(
    db: &Db,
    relation: Many<Channel, Message>,
    channels: i64,
    rows: i64,
) -> Vec<String> {
    let channels = db.list(channel::ID.lt(channels)).await.unwrap();
    let load = async {
        for (channel, messages) in
            db.load(channels, relation.sort(message::ID.desc()).limit(3)).await?
        {
            let expected = (1..4).map(|age| rows - age * CHANNELS + channel.id);
            assert!(messages.iter().map(|message| message.id).eq(expected), "{messages:?}");
        }
        Ok(())
    };
    let log = crate::warnings::logged_at(tracing::Level::DEBUG, load).await;
    let statement = |line: &str| {
        Some(line.split_once("doudou_db::statements: ")?.1.split_once(" table=")?.0.to_owned())
    };
    log.lines().filter_map(statement).collect()
}

async fn fill(db: &Db, least: i64) -> i64 {
    let code = |id| format!("c{id}");
    db.insert_many((0..CHANNELS).map(|id| channel::New { id, code: code(id) })).await.unwrap();
    let mut rows = 0;
    while rows < least {
        let copies = Ord::min(rows, 32 * CHANNELS);
        let source = match rows {
            0 => "id, id, code FROM channel".to_owned(),
            _ => format!("id + {rows}, channel_id, code FROM message WHERE id < {copies}"),
        };
        rows +=
            db.execute(&format!("INSERT INTO message SELECT {source}"), ()).await.unwrap() as i64;
    }
    let word = if db.backend() == Backend::MySql { "TABLE" } else { "" };
    db.execute(&format!("ANALYZE {word} message"), ()).await.unwrap();
    rows
}

async fn plan(db: &Db, sql: &str, keys: [Bound; 2]) -> String {
    let limited = keys.clone().map(|key| [key, 3.into()]).concat();
    let lines = match db.backend() {
        Backend::Postgres => db.query::<String>(&format!("EXPLAIN {sql}"), keys.to_vec()).await,
        Backend::MySql => db.query(&format!("EXPLAIN FORMAT=JSON {sql}"), limited).await,
        _ => {
            let steps = db
                .query::<(i64, i64, i64, String)>(&format!("EXPLAIN QUERY PLAN {sql}"), limited)
                .await;
            steps.map(|steps| steps.into_iter().map(|step| step.3).collect())
        }
    };
    lines.unwrap().join("\n")
}

#[tokio::test]
async fn the_latest_rows_of_each_parent_come_from_an_index() {
    let least = std::env::var("DOUDOU_ROWS").map_or(16_000, |text| text.parse().unwrap());
    for Subject { name, db } in subjects(&[Channel::shape(), Message::shape()]).await {
        let rows = fill(&db, least).await;
        for (relation, index, keys) in [
            (children(message::CHANNEL_ID), "by_id", [0.into(), 1.into()]),
            (children(message::CODE), "by_code", ["c0".into(), "c1".into()]),
        ] {
            assert_eq!(latest(&db, relation.clone(), CHANNELS, rows).await.len(), 2, "{name}");
            let plan = plan(&db, &latest(&db, relation, 2, rows).await[0], keys).await;
            println!("{name}, {rows} rows:\n{plan}");
            let uses = [format!("\"key\": \"{index}"), format!("{index} on"), format!("{index} (")];
            let sorts = ["Sort", "TEMP B-TREE", "\"filesort\"", "filesort\": true"];
            assert!(uses.iter().any(|sign| plan.contains(sign)), "{name}");
            assert!(!sorts.iter().any(|sign| plan.contains(sign)), "{name}");
        }
    }
}
