//! Releases of structs that a test writes as text, on each database.

use std::time::Duration;

use doudou_connect::Target;
use doudou_db::Db;
use doudou_schema::connection::Waits;
use doudou_schema::declared::Table;
use doudou_schema::plan::{ApplyOptions, Change, Options};
use doudou_schema::release::{Locking, MigrationLock, Release, Role, Version};
use doudou_schema::{Connection, Kind};
use doudou_test_support::mysql_server::all_ignore_case;

/// The result of a sync: the changes that remain, or the reason for its refusal.
pub(super) type Outcome = Result<String, String>;

pub(super) struct Shop {
    pub(super) url: String,
    pub(super) db: Db,
    pub(super) kind: Kind,
}

/// Runs a test on an empty database of each kind.
pub(super) async fn on_all(test: impl AsyncFn(&Shop)) {
    let (urls, _guard) = doudou_test_support::orm::all_urls().await;
    for url in urls {
        test(&Shop::new(url).await).await;
    }
}

/// Returns the struct `Item` with a key and these fields.
pub(super) fn item(fields: &str) -> String {
    format!("#[derive(Table)] pub struct Item {{ #[dd(pk)] id: i32, {fields} }}")
}

/// Gives the names of tables a capital, as a prefix such as `BIZ_` does. The tests' SQL still reaches
/// them on a server that ignores letter case.
fn capitalise(table: &mut Table) {
    let parents = table.foreign_keys.iter_mut().map(|key| &mut key.parent.name);
    let former = table.renamed_from.iter_mut().chain(&mut table.earlier_names);
    for name in parents.chain(former).chain([&mut table.name]) {
        name[..1].make_ascii_uppercase();
    }
}

/// Whether a message has this text, in any letter case if the tables were [capitalised](capitalise).
fn says(message: &str, text: &str) -> bool {
    message.contains(text)
        || all_ignore_case() && message.to_lowercase().contains(&text.to_lowercase())
}

/// Asserts that a sync was refused with this text.
#[track_caller]
pub(super) fn refused(outcome: Outcome, text: &str) {
    let error = outcome.expect_err(text);
    assert!(says(&error, text), "{error}");
}

/// Asserts that a sync has left a change with this text.
#[track_caller]
pub(super) fn remains(outcome: Outcome, text: &str) {
    let rest = outcome.expect(text);
    assert!(says(&rest, text), "`{text}` is not in: {rest}");
}

impl Shop {
    pub(super) async fn new(url: String) -> Self {
        Self {
            db: super::connect(&url, &[]).await,
            kind: Target::parse(&url).unwrap().0.kind(),
            url,
        }
    }

    pub(super) async fn connection(&self) -> Connection {
        Connection::open(&Target::parse(&self.url).unwrap().0, Waits::default()).await.unwrap()
    }

    pub(super) fn tables(&self, structs: &str) -> Vec<Table> {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("domain.rs");
        std::fs::write(&path, structs).unwrap();
        let parsed = doudou_ddl::parse::declare(&path, "", self.kind).unwrap();
        assert!(!parsed.diagnostics.has_errors(), "{:?}", parsed.diagnostics);
        let mut tables = parsed.schema.tables;
        if self.kind == Kind::MySql && all_ignore_case() {
            tables.iter_mut().for_each(capitalise);
        }
        tables
    }

    /// Prepares the sync of a service's version, or of the command if `service` is empty.
    pub(super) fn release(&self, service: &str, name: &str, structs: &str) -> Release {
        let tables = self.tables(structs);
        let mut options = Options::default();
        options.keep_undeclared = !service.is_empty();
        let role = if service.is_empty() { Role::Command } else { Role::Recorded };
        let version = Version::new(service, name, self.kind, &tables, Duration::from_hours(24));
        Release::new(tables, options, role, version)
    }

    pub(super) async fn start(&self, version: &str, structs: &str) -> Outcome {
        self.sync(self.release("shop", version, structs)).await
    }

    /// Records a version as started, and leaves the tables as they are. So did 0.1 for a version
    /// whose constraints waited.
    pub(super) async fn start_unchanged(&self, version: &str, structs: &str) {
        let connection = &mut self.connection().await;
        self.release("shop", version, structs).mark_running(connection).await.unwrap();
    }

    pub(super) async fn command(&self, structs: &str) -> Outcome {
        self.sync(self.release("", "command", structs)).await
    }

    pub(super) async fn sync(&self, mut release: Release) -> Outcome {
        let connection = &mut self.connection().await;
        connection.remember_tables();
        let mut migration_lock = MigrationLock::new(Locking::Patient);
        let run = async {
            release.enrol(connection, &mut migration_lock, &mut ()).await?;
            let pass = release.prepare(connection, &mut migration_lock, &[], &mut ()).await?;
            release.run(connection, &migration_lock, pass, &ApplyOptions::default(), &mut ()).await
        };
        let (report, rest) =
            Box::pin(run).await.map_err(|error| format!("{:?}: {error}", self.kind))?;
        let lines = rest
            .survey
            .differences()
            .iter()
            .map(ToString::to_string)
            .collect::<Vec<_>>()
            .join("\n");
        if rest.is_refused() || report.failed.is_some() {
            let mut refusals: String =
                rest.refusals().map(|finding| format!("{finding}\n")).collect();
            refusals.extend(rest.plan.changes().map(Change::how_to_find_rows));
            return Err(format!(
                "{:?}: {refusals}{lines} {:?} {:?}",
                self.kind, report.failed, rest.plan
            ));
        }
        if !release.version().service.is_empty() {
            release.mark_running(connection).await.unwrap();
        }
        Ok(lines)
    }

    pub(super) async fn expire(&self, version: &str) {
        let sql = "UPDATE doudou_versions SET needed_until = 0, seen_at = number WHERE name = ?";
        assert!(self.db.execute(sql, (version,)).await.unwrap() > 0);
    }

    pub(super) async fn run(&self, sql: &str) {
        if self.kind == Kind::MySql {
            // MySQL can't prepare statements on triggers.
            let mut lent = self.db.sqlx::<sqlx::MySqlConnection>().await.unwrap();
            sqlx::raw_sql(sqlx::AssertSqlSafe(sql)).execute(lent.connection()).await.expect(sql);
        } else {
            self.db.execute(sql, ()).await.expect(sql);
        }
    }

    pub(super) async fn fails(&self, sql: &str) {
        assert!(self.db.execute(sql, ()).await.is_err(), "{:?}: {sql}", self.kind);
    }

    /// Asserts the values of an integer column of `item`.
    pub(super) async fn expect(&self, column: &str, values: &[i64]) {
        let found: Vec<i64> =
            self.db.query(&format!("SELECT {column} FROM item ORDER BY id"), ()).await.unwrap();
        assert_eq!(found, values, "{column} on {:?}", self.kind);
    }

    pub(super) async fn has(&self, column: &str) -> bool {
        super::has_column(&self.db, "item", column).await
    }

    pub(super) async fn drop_trigger(&self, name: &str) {
        let table = if self.kind == Kind::Postgres { "ON item" } else { "" };
        self.run(&format!("DROP TRIGGER IF EXISTS {name} {table}")).await;
    }

    /// Begins the rename of `price` to `cents` on a table with one row. Returns the new struct.
    pub(super) async fn begin_rename(&self) -> String {
        let renamed = item(r#"#[dd(rename_from = "price")] cents: i32"#);
        self.start("1.0", &item("price: i32")).await.unwrap();
        self.run("INSERT INTO item (id, price) VALUES (1, 990)").await;
        self.start("2.0", &renamed).await.unwrap();
        renamed
    }
}
