//! Runs the sync of the command, for generated tables.

use std::time::Duration;

use doudou_connect::Target;
use doudou_schema::connection::Waits;
use doudou_schema::declared::Table;
use doudou_schema::plan::{Allow, ApplyOptions, Options};
use doudou_schema::release::{Locking, MigrationLock, Release, Role, Version};
use doudou_schema::{Connection, Kind};

/// Returns the tables of version 2 with these names.
fn declared(kind: Kind, names: &[String]) -> Vec<Table> {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/src/after.rs");
    let mut tables = doudou_ddl::parse::declare(path.as_ref(), "", kind).unwrap().schema.tables;
    tables.retain(|table| table.name == "owner" || names.contains(&table.name));
    tables
}

/// Does what `doudou ddl sync --prune --allow-drop --allow-data-loss` does. Returns the postponed
/// changes. If there are none, it checks that the tables are those of a new database.
pub(super) async fn sync(url: &str, names: &[String]) -> Vec<String> {
    let mut connection =
        Connection::open(&Target::parse(url).unwrap().0, Waits::default()).await.unwrap();
    let tables = declared(connection.kind(), names);
    let mut options = Options::default();
    options.prune = true;
    let version = Version::new("", "command", connection.kind(), &tables, Duration::ZERO);
    let mut release = Release::new(tables.clone(), options.clone(), Role::Command, version);
    let apply =
        ApplyOptions { allow: vec![Allow::Drop, Allow::DataLoss], ..ApplyOptions::default() };
    let mut migration_lock = MigrationLock::new(Locking::Within(apply.wait));
    let pass =
        release.prepare(&mut connection, &mut migration_lock, &apply.allow, &mut ()).await.unwrap();
    let (report, rest) =
        release.run(&mut connection, &migration_lock, pass, &apply, &mut ()).await.unwrap();
    assert!(
        report.failed.is_none() && rest.is_empty() && !rest.is_refused(),
        "{:?} {:#?}",
        report.failed,
        rest.plan
    );
    let pending: Vec<_> = rest.survey.differences().iter().map(ToString::to_string).collect();
    if pending.is_empty() {
        let plan = connection.plan(&tables, &options).await.unwrap();
        assert!(plan.is_empty() && plan.kept.is_empty(), "{plan:?}");
    }
    pending
}
