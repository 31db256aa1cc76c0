//! Publishing and reading.

use std::time::Duration;

use doudou_distributed_tests::press::{NOTES, Note};
use doudou_rt::db::{Backend, Db, Error};
use doudou_rt::jobs::{Store, TestWorker, Worker};
use doudou_rt::topics::Topic;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use tokio::sync::oneshot;

use super::{client, ending, names, next, note, oldest, publish, restore, settled};

on_each!(
    a_reader_gets_the_committed_events_of_its_key,
    an_open_transaction_delays_nobody_and_its_event_is_not_passed,
    a_reader_continues_after_an_id_or_a_time,
    an_expired_position_is_gone,
    a_position_that_a_restore_has_lost_is_gone,
    a_slow_reader_delays_nobody_and_misses_nothing,
    a_burst_sends_no_reader_to_the_table,
    a_reader_of_several_keys_gets_their_events_in_order_and_resumes,
    an_event_that_cannot_be_read_is_not_skipped,
    an_event_whose_publisher_died_is_numbered_by_a_reader,
    mistakes_are_refused,
);

async fn a_reader_gets_the_committed_events_of_its_key(db: Db) {
    let press = client(&db);
    publish(&db, 1, &["earlier"]).await;
    let mut one = press.watch(1, None).await.unwrap();
    let mut all = press.watch_all(None).await.unwrap();
    let mut chosen = NOTES.stream(&db, 1, None).await.unwrap().retain(|note| note.name != "a");
    // MySQL would ignore the space in a comparison.
    NOTES.publish(&db, "1 ", &note(0, "spaced")).await.unwrap();
    press.publish(0, false, note(1, "a")).await.unwrap();
    press.publish(0, true, note(1, "undone")).await.unwrap_err();
    press.publish(0, false, note(2, "other")).await.unwrap();
    press.publish(0, false, note(1, "ä\n😀")).await.unwrap();
    assert_eq!(names(&mut one, 2).await, ["a", "ä\n😀"]);
    assert_eq!(names(&mut all, 4).await, ["spaced", "a", "other", "ä\n😀"]);
    assert_eq!(names(&mut chosen, 1).await, ["ä\n😀"]);
    let mut late = press.watch(1, oldest()).await.unwrap();
    assert_eq!(names(&mut late, 3).await, ["earlier", "a", "ä\n😀"]);
}

async fn an_open_transaction_delays_nobody_and_its_event_is_not_passed(db: Db) {
    if db.backend() == Backend::Sqlite {
        // It has one writer at a time.
        return;
    }
    let mut events = NOTES.stream(&db, 1, None).await.unwrap();
    let (published, is_published) = oneshot::channel();
    let (commit, may_commit) = oneshot::channel();
    let slow = db.transaction(async |db| {
        publish(&db, 1, &["slow"]).await;
        published.send(()).unwrap();
        may_commit.await.map_err(|_| Error::Aborted)
    });
    let quick = async {
        is_published.await.unwrap();
        publish(&db, 1, &["quick", "quicker"]).await;
        assert_eq!(names(&mut events, 2).await, ["quick", "quicker"]);
        commit.send(()).unwrap();
    };
    tokio::join!(slow, quick).0.unwrap();
    assert_eq!(names(&mut events, 1).await, ["slow"]);
}

async fn a_reader_continues_after_an_id_or_a_time(db: Db) {
    let clock = TestWorker::new(Worker::default(), &db).await;
    let empty = NOTES.position(&db).await.unwrap();
    let mut ids = Vec::new();
    let mut times = Vec::new();
    for number in 0..40 {
        clock.advance(Duration::from_secs(1)).await;
        times.push(Store::of(&db).time().await.unwrap());
        publish(&db, 1, &[&number.to_string()]).await;
        publish(&db, 2, &["other"]).await;
        ids.push(settled(&db).await);
    }
    let press = client(&db);
    let from = |first: usize| (first..40).map(|number| number.to_string()).collect::<Vec<_>>();
    let since = |at: usize| format!("since-{}", times[at]);
    let starts =
        [(empty, 0), (ids[0].clone(), 1), (ids[22].clone(), 23), (since(0), 0), (since(17), 17)];
    for (id, first) in starts {
        let mut events = press.watch(1, Some(id)).await.unwrap();
        assert_eq!(names(&mut events, 40 - first).await, from(first));
    }
    let mut events = press.watch(1, ids.pop()).await.unwrap();
    publish(&db, 1, &["new"]).await;
    assert_eq!(names(&mut events, 1).await, ["new"]);
}

async fn status_after(db: &Db, id: &str) -> u16 {
    let opened = client(db).watch(1, Some(id.to_owned())).await;
    opened.map_or_else(|error| error.status().unwrap().as_u16(), |_| 200)
}

async fn an_expired_position_is_gone(db: Db) {
    let clock = TestWorker::new(Worker::default(), &db).await;
    let mut ids = vec![settled(&db).await];
    for name in ["first", "second", "kept"] {
        publish(&db, 1, &[name]).await;
        ids.push(settled(&db).await);
        clock.advance(Duration::from_hours(if name == "second" { 24 } else { 0 })).await;
    }
    clock.advance(Duration::from_hours(6 * 24 + 1)).await;
    Store::of(&db).expire_events_now().await.unwrap();
    for (id, status) in ids.iter().zip([410, 410, 200, 200]) {
        assert_eq!(status_after(&db, id).await, status, "{id}");
    }
    assert_eq!(status_after(&db, "since-1").await, 410);
    assert_eq!(status_after(&db, "kept-1").await, 200);
    assert_eq!(names(&mut client(&db).watch(1, oldest()).await.unwrap(), 1).await, ["kept"]);

    clock.advance(Duration::from_hours(24)).await;
    Store::of(&db).expire_events_now().await.unwrap();
    let left: Vec<String> = db.query("SELECT payload FROM doudou_events", ()).await.unwrap();
    assert_eq!(left, [""]);
    let mut events = client(&db).watch(1, ids.pop()).await.unwrap();
    publish(&db, 1, &["new"]).await;
    assert_eq!(names(&mut events, 1).await, ["new"]);
}

async fn a_position_that_a_restore_has_lost_is_gone(db: Db) {
    publish(&db, 1, &["saved"]).await;
    let backup = settled(&db).await;
    let mut open = client(&db).watch(1, None).await.unwrap();
    publish(&db, 1, &["lost"]).await;
    assert_eq!(names(&mut open, 1).await, ["lost"]);
    let lost = settled(&db).await;
    restore(&db, &backup).await;
    assert_eq!(status_after(&db, &lost).await, 410);
    publish(&db, 1, &["same place", "next place"]).await;
    assert_eq!(ending(&mut open).await, 410);
    assert_eq!(status_after(&db, &lost).await, 410);
    let mut events = client(&db).watch(1, Some(backup)).await.unwrap();
    assert_eq!(names(&mut events, 2).await, ["same place", "next place"]);
}

async fn a_slow_reader_delays_nobody_and_misses_nothing(db: Db) {
    let mut slow = NOTES.stream(&db, 1, None).await.unwrap();
    let mut quick = NOTES.stream(&db, 1, None).await.unwrap();
    // Each batch is larger than a reader's queue, and than a round of numbering. Both together are
    // more than a process keeps.
    let all: Vec<_> = (0..600).map(|number| format!("{number:8000}")).collect();
    for batch in all.chunks(300) {
        let batch: Vec<_> = batch.iter().map(String::as_str).collect();
        let work = async |db: Db| {
            publish(&db, 1, &batch).await;
            Ok::<_, Error>(())
        };
        db.transaction(work).await.unwrap();
        assert_eq!(names(&mut quick, 300).await, batch);
    }
    // Only a reader that holds no copy sees this.
    let change = "UPDATE doudou_events SET payload = ? WHERE place = 1";
    db.execute(change, (r#"{"name":"changed","key":1}"#,)).await.unwrap();
    assert_eq!(names(&mut slow, 1).await, ["changed"]);
    assert_eq!(names(&mut slow, 599).await, all[1..]);
}

async fn a_burst_sends_no_reader_to_the_table(db: Db) {
    let mut events = NOTES.stream(&db, 1, None).await.unwrap();
    let all: Vec<_> = (0..6).map(|number| format!("{number:60000}")).collect();
    for name in &all {
        publish(&db, 1, &[name]).await;
        publish(&db, 2, &["other"]).await;
    }
    settled(&db).await;
    db.execute("UPDATE doudou_events SET payload = 'unreadable'", ()).await.unwrap();
    assert_eq!(names(&mut events, 6).await, all);
}

async fn a_reader_of_several_keys_gets_their_events_in_order_and_resumes(db: Db) {
    let mut rng = StdRng::seed_from_u64(80);
    let mut readers = Vec::new();
    for count in [2, 3, 9, 700] {
        // Keys may repeat, and each reader has the key of the last event.
        let some = (1..count).map(|_| rng.random_range(0..count.clamp(12, 256)));
        let keys: Vec<_> = some.chain([0]).collect();
        readers.push((NOTES.stream_keys(&db, &keys, None).await.unwrap(), keys));
    }
    let mut all = Vec::new();
    let mut starts = Vec::new();
    for _ in 0..3 {
        starts.push((settled(&db).await, all.len()));
        // Long names fill the queues, so that open readers fall behind too.
        let notes = (all.len()..all.len() + 100).map(|number| {
            let key = if number % 100 == 99 { 0 } else { rng.random_range(0..12) };
            note(key, &format!("{number:4000}"))
        });
        let notes: Vec<_> = notes.collect();
        let work = async |db: Db| {
            for note in &notes {
                NOTES.publish(&db, note.key, note).await?;
            }
            Ok::<_, Error>(())
        };
        db.transaction(work).await.unwrap();
        all.extend(notes);
    }
    for (open, keys) in readers {
        let mut streams = vec![(open, 0)];
        for (id, first) in &starts {
            streams.push((NOTES.stream_keys(&db, &keys, Some(id.clone())).await.unwrap(), *first));
        }
        for (mut events, first) in streams {
            for expected in all[first..].iter().filter(|note| keys.contains(&note.key)) {
                assert_eq!(next(&mut events).await.unwrap().name.trim(), expected.name.trim());
            }
        }
    }
    let mut none = NOTES.stream_keys(&db, [0; 0], oldest()).await.unwrap();
    assert!(tokio::time::timeout(Duration::from_millis(100), next(&mut none)).await.is_err());
    let refusal = NOTES.stream_keys(&db, 0..257, None).await.unwrap_err();
    assert!(format!("{refusal:?}").contains("may follow 256 keys"), "{refusal:?}");
}

async fn an_event_that_cannot_be_read_is_not_skipped(db: Db) {
    let mut events = NOTES.stream(&db, 1, None).await.unwrap();
    Topic::<u32>::new("press.notes").publish(&db, 1, &7).await.unwrap();
    publish(&db, 1, &["later"]).await;
    assert_eq!(ending(&mut events).await, 503);

    // A client tries again, and so continues when a version that can read it has started.
    let mut events = client(&db).watch(1, oldest()).await.unwrap();
    assert!(tokio::time::timeout(Duration::from_millis(300), next(&mut events)).await.is_err());
    let change = "UPDATE doudou_events SET payload = ? WHERE place = 1";
    db.execute(change, (r#"{"name":"readable","key":1}"#,)).await.unwrap();
    assert_eq!(names(&mut events, 2).await, ["readable", "later"]);
}

async fn an_event_whose_publisher_died_is_numbered_by_a_reader(db: Db) {
    if db.backend() == Backend::Sqlite {
        // The insert numbers it.
        return;
    }
    publish(&db, 1, &["twice"]).await;
    let mut events = NOTES.stream(&db, 1, None).await.unwrap();
    let columns = "topic, mark, line, payload, context";
    let copy = format!("INSERT INTO doudou_events ({columns}) SELECT {columns} FROM doudou_events");
    db.execute(&copy, ()).await.unwrap();
    assert_eq!(names(&mut events, 1).await, ["twice"]);
}

async fn mistakes_are_refused(db: Db) {
    let large = Note { name: "x".repeat(64 << 10), key: 1 };
    assert!(matches!(NOTES.publish(&db, 1, &large).await, Err(Error::Invalid { .. })));
    let long_key = NOTES.publish(&db, "k".repeat(191), &note(1, "a")).await;
    assert!(matches!(long_key, Err(Error::Invalid { .. })));
    let not_a_number = Topic::<f64>::new("numbers").publish(&db, 1, &f64::NAN).await;
    assert!(matches!(not_a_number, Err(Error::Unsupported(_))));
    assert_eq!(status_after(&db, "7").await, 400);
    assert_eq!(status_after(&db, "7-1").await, 410);

    let press = doudou_rt::client::Client::from(client(&db));
    let request = press.request(doudou_rt::http::Method::GET).literal("/forgetful");
    let resumed = request.header("last-event-id", "0-0").send_events::<Note, doudou_rt::Error>();
    assert_eq!(resumed.await.unwrap_err().status().unwrap(), 500);
}
