//! Changes that another program makes to other tables during a backfill, on MySQL and MariaDB. A
//! sync remembers the definitions of those tables.

use doudou_schema::plan::{Allow, ApplyOptions, Progress};
use doudou_schema::release::{Locking, MigrationLock, Release, Settings};
use doudou_test_support::mysql_server::{execute, on_a_thread, servers};

use super::shop::{Shop, item};

/// Runs SQL when the first backfill begins.
struct Meanwhile<'a> {
    url: &'a str,
    sql: Option<&'a str>,
}

impl Progress for Meanwhile<'_> {
    fn noted(&mut self, _text: &str) {
        if let Some(sql) = self.sql.take() {
            on_a_thread(execute(self.url, sql)).unwrap();
        }
    }
}

/// Syncs, and returns the error or the changes that are left.
async fn sync_beside(shop: &Shop, mut release: Release, allow: &[Allow], sql: &str) -> String {
    let connection = &mut shop.connection().await;
    connection.remember_tables();
    let progress = &mut Meanwhile { url: &shop.url, sql: Some(sql) };
    let apply = ApplyOptions { allow: allow.to_vec(), ..ApplyOptions::default() };
    let mut lock = MigrationLock::new(Locking::Patient);
    let pass = release.prepare(connection, &mut lock, allow, progress).await.unwrap();
    let outcome = Box::pin(release.run(connection, &lock, pass, &apply, progress)).await;
    assert_eq!(progress.sql, None);
    match outcome {
        Ok((report, rest)) => format!("{:?} {:?}", report.failed, rest.survey.differences()),
        Err(error) => error.to_string(),
    }
}

#[tokio::test]
async fn the_last_check_before_a_drop_sees_a_new_foreign_key() {
    for server in servers() {
        let database = server.database("meanwhile").await;
        let shop = Shop::new(database.url.clone()).await;
        shop.command(&item("#[dd(unique)] price: i32")).await.unwrap();
        shop.run("INSERT INTO item VALUES (1, 9); CREATE TABLE theirs (price int)").await;

        let release =
            shop.release("", "command", &item(r#"#[dd(fill = "price * 100")] cents: i32"#));
        let key =
            "ALTER TABLE theirs ADD CONSTRAINT late FOREIGN KEY (price) REFERENCES item (price)";
        let outcome = sync_beside(&shop, release, &[Allow::Drop], key).await;
        assert!(outcome.contains("while the foreign key `late` of `theirs`"), "{outcome}");
        shop.expect("price", &[9]).await;
    }
}

#[tokio::test]
async fn a_table_is_read_again_before_its_first_change() {
    let part = |field| format!("#[derive(Table)] pub struct Part {{ #[dd(pk)] id: i32, {field} }}");
    for server in servers() {
        let database = server.database("meanwhile").await;
        let shop = Shop::new(database.url.clone()).await;
        shop.command(&(item("price: i32") + &part("#[dd(index)] size: i32"))).await.unwrap();
        shop.run("INSERT INTO item VALUES (1, 9)").await;

        // The index is dropped only after the backfill.
        let structs = item(r#"#[dd(fill = "price * 100")] cents: i32"#) + &part("size: i32");
        let allowed_drops = vec!["item.price".to_owned()];
        let settings = Settings { allowed_drops, ..Settings::default() };
        let release = shop.release("", "command", &structs).with_settings(settings);
        let index = "CREATE UNIQUE INDEX mine ON part (id, size)";
        let outcome = sync_beside(&shop, release, &[], index).await;
        assert!(database.run("DROP INDEX mine ON part").await.is_ok(), "{outcome}");
    }
}
