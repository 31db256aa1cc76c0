//! `Db::sync` logs what it changes and what it leaves.

use doudou_db::Tables;
use doudou_test_support::orm::connect;
use tempfile::NamedTempFile;
use tracing::subscriber::NoSubscriber;

use crate::{all_urls, dao, start, urls};

/// Writes this thread's log to a file, until the guard is dropped.
fn log_to_file() -> (NamedTempFile, impl Sized) {
    // With a single subscriber, tracing asks the thread that first reaches an event for all threads.
    let second = tracing::Dispatch::new(NoSubscriber::new());
    let file = NamedTempFile::new().unwrap();
    let logger = tracing_subscriber::fmt().with_ansi(false).with_writer(file.reopen().unwrap());
    (file, (tracing::subscriber::set_default(logger.finish()), second))
}

fn count_warnings(file: &NamedTempFile, text: &str) -> usize {
    let log = std::fs::read_to_string(file).unwrap();
    log.lines().filter(|line| line.contains("WARN") && line.contains(text)).count()
}

#[tokio::test]
async fn each_change_is_logged_and_an_undeclared_index_is_a_warning() {
    let (urls, _guard) = urls().await;
    let dialects = ["DROP INDEX `user.email_idx`", "DROP INDEX email_idx ON user"];
    for url in &urls {
        let drop_index = dialects[usize::from(url.starts_with("mysql"))];
        let (file, _logger) = log_to_file();
        let db = start(url, &[]).await.unwrap();
        for sql in [drop_index, "ALTER TABLE user DROP score", "CREATE INDEX own ON user (dept)"] {
            db.execute(sql, ()).await.unwrap();
            db.sync(dao::TABLES).await.unwrap();
        }
        let log = std::fs::read_to_string(&file).unwrap();
        for (level, text) in [
            ("INFO", "created the table `user`"),
            ("INFO", "index `email_idx`"),
            ("INFO", "altered the table `user`: added column `score`"),
            ("WARN", "no struct declares the index `own`"),
        ] {
            assert!(
                log.lines().any(|line| line.contains(level) && line.contains(text)),
                "{text}: {log}"
            );
        }
    }
}

#[tokio::test]
async fn a_forgotten_rename_from_is_a_warning_in_development() {
    let (file, _logger) = log_to_file();
    let db = connect("sqlite::memory:", &[("GDD_ENV", "dev")]).await;
    db.sync(dao::TABLES).await.unwrap();
    db.execute("ALTER TABLE user RENAME COLUMN score TO points", ()).await.unwrap();
    db.sync(dao::TABLES).await.unwrap();
    assert_eq!(count_warnings(&file, r#"write `#[dd(rename_from = "points")]`"#), 1);
}

#[tokio::test]
async fn a_step_that_another_service_has_run_is_a_warning() {
    let (urls, _guard) = all_urls().await;
    for url in &urls {
        let db = connect(url, &[]).await;
        let warnings = async |service: &str, text: &str| {
            let (file, _logger) = log_to_file();
            let release = db.release(Tables::new(&[]), service, "1.0.0");
            release.once("seed", async |_| Ok(())).await.unwrap();
            count_warnings(&file, &format!("the step `seed` is skipped, because {text}"))
        };
        for _ in 0..2 {
            assert_eq!(warnings("shop", "").await, 0, "{url}");
            assert_eq!(warnings("billing", "the service `shop`").await, 1, "{url}");
        }
        // `doudou ddl forget shop` does this after the service was renamed.
        db.execute("DELETE FROM doudou_versions WHERE service = 'shop'", ()).await.unwrap();
        assert_eq!(warnings("billing", "").await, 0, "{url}");

        // Earlier versions of doudou recorded no service.
        db.execute("UPDATE doudou_steps SET state = ''", ()).await.unwrap();
        assert_eq!(warnings("billing", "").await, 0, "{url}");
        assert_eq!(warnings("mail", "another service").await, 1, "{url}");
    }
}
