//! `Db::sync` logs what it changes and what it leaves.

use tracing::subscriber::NoSubscriber;

use crate::{dao, start, urls};

#[tokio::test]
async fn each_change_is_logged_and_an_undeclared_index_is_a_warning() {
    // With a single subscriber, tracing asks the thread that first reaches an event for all threads.
    let _second = tracing::Dispatch::new(NoSubscriber::new());
    let (urls, _guard) = urls().await;
    let dialects = ["DROP INDEX `user.email_idx`", "DROP INDEX email_idx ON user"];
    for url in &urls {
        let drop_index = dialects[usize::from(url.starts_with("mysql"))];
        let file = tempfile::NamedTempFile::new().unwrap();
        let logger = tracing_subscriber::fmt().with_ansi(false).with_writer(file.reopen().unwrap());
        let _logger = tracing::subscriber::set_default(logger.finish());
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
            assert!(log.lines().any(|it| it.contains(level) && it.contains(text)), "{text}: {log}");
        }
    }
}
