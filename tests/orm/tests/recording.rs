//! The spans that the ORM adds to a recorded request.

use std::future::poll_fn;
use std::pin::pin;
use std::time::Duration;

use doudou_context::Current;
use doudou_context::recording::{Entry, Kind, Origin, Outcome, Recorder};
use doudou_db::Error;
use doudou_test_support::fails;
use doudou_test_tables::dao::user;
use tokio::sync::oneshot;

use crate::{all_urls, named, start};

/// Runs a future as a recorded request.
pub(crate) async fn recorded(work: impl Future<Output = ()>) -> Entry {
    let recorder = Recorder::new("shop", 1 << 20);
    let origin = Origin::Request { route: 0, peer: [127, 0, 0, 1].into() };
    let mut root = recorder.request(origin, &mut Current::get(), "GET", "/", std::iter::empty());
    let mut work = pin!(work);
    poll_fn(|context| root.during(|| work.as_mut().poll(context))).await;
    root.end(Outcome::Done);
    recorder.recordings()[0].entry().clone()
}

#[tokio::test]
async fn statements_and_transactions_are_spans_without_their_values() {
    let (urls, _guard) = all_urls().await;
    for url in &urls {
        let db = start(url, &[]).await.unwrap();
        let system = match db.backend() {
            doudou_db::Backend::Sqlite => "SQLite",
            doudou_db::Backend::Postgres => "PostgreSQL",
            _ => "M",
        };
        let entry = recorded(async {
            db.transaction(async |tx| tx.insert(named("hunter2")).await).await.unwrap();
            fails!(db.insert(named("hunter2")), Error::Duplicate(_));
            db.count(user::NAME.eq("hunter2")).await.unwrap();
        });
        let entry = entry.await;
        let spans = entry.spans.iter().filter(|span| span.kind != Kind::Wait);
        let seen = spans.map(|span| {
            let text = entry.text(span.text);
            assert!(!text.contains("hunter2"), "{text}");
            assert_eq!(span.system.starts_with(system), span.kind == Kind::Statement, "{span:?}");
            format!("{} {:?}", text.split(' ').next().unwrap(), span.outcome)
        });
        let seen = seen.collect::<Vec<_>>().join(", ");
        assert!(seen.starts_with("BEGIN Done, INSERT Done, "), "{url}: {seen}");
        assert!(seen.contains("COMMIT Done") && seen.contains("INSERT Failed"), "{url}: {seen}");
        assert!(seen.ends_with("SELECT Done"), "{url}: {seen}");
    }
}

#[tokio::test]
async fn a_wait_for_a_connection_is_a_span() {
    let (urls, _guard) = all_urls().await;
    for url in urls {
        let db = start(&url, &[("DB_POOL_SIZE", "1")]).await.unwrap();
        let (begun, has_begun) = oneshot::channel();
        let holder = db.transaction(async |_| {
            begun.send(()).unwrap();
            tokio::time::sleep(Duration::from_millis(20)).await;
            Ok::<_, Error>(())
        });
        let waiter = recorded(async {
            has_begun.await.unwrap();
            db.transaction(async |tx| tx.insert(named("ada")).await).await.unwrap();
        });
        let (held, entry) = tokio::join!(holder, waiter);
        held.unwrap();
        assert!(entry.spans.iter().any(|span| span.kind == Kind::Wait), "{url}: {entry:?}");

        let _held = db.connection().await.unwrap();
        let entry = recorded(async {
            let both =
                async { tokio::join!(db.count(user::NAME.eq("bob")), db.insert(named("bob"))) };
            assert!(tokio::time::timeout(Duration::ZERO, both).await.is_err());
        });
        let spans: Vec<_> =
            entry.await.spans.iter().map(|span| (span.kind, span.outcome)).collect();
        assert_eq!(spans, [(Kind::Wait, Outcome::Unfinished); 2], "{url}");
    }
}
