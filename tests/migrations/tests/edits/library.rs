//! The library's `plan` and `apply` have the guards of the command.

use std::time::Duration;

use doudou_ddl::database::{self, ApplyOptions, Connection, Error};
use doudou_ddl::{Allow, Options, Plan, Schema, sqlite};

use super::consent::declare;
use super::engine::{ALL_BUT_POSTGRES, Engine};
use super::project::Project;

/// The library's connection to the database of a project.
enum Library {
    MySql(Connection),
    Sqlite(sqlx::SqliteConnection),
}

impl Library {
    async fn open(project: &Project) -> Self {
        if project.engine == Engine::Sqlite {
            Self::Sqlite(sqlite::open(&project.url, Duration::from_secs(30)).await.unwrap())
        } else {
            Self::MySql(Connection::open(&project.url.parse().unwrap()).await.unwrap())
        }
    }

    async fn plan(&mut self, project: &Project) -> Result<Plan, Error> {
        let (schema, options) = (&structs(project), &Options::default());
        match self {
            Self::MySql(connection) => Ok(database::plan(connection, schema, options).await?.plan),
            Self::Sqlite(connection) => sqlite::plan(connection, schema, options).await,
        }
    }

    async fn apply(&mut self, project: &Project, allow: &[Allow]) -> Result<(), Error> {
        self.apply_with(project, &Options::default(), allow, None).await
    }

    async fn apply_with(
        &mut self,
        project: &Project,
        options: &Options,
        allow: &[Allow],
        confirmed: Option<Plan>,
    ) -> Result<(), Error> {
        let schema = &structs(project);
        match self {
            Self::MySql(connection) => {
                let apply =
                    ApplyOptions { allow: allow.to_vec(), confirmed, ..ApplyOptions::default() };
                let report = database::apply(connection, schema, options, &apply, &mut ()).await?;
                assert_eq!(report.failed, None);
            }
            Self::Sqlite(connection) => {
                sqlite::apply(connection, schema, options, allow, confirmed.as_ref()).await?;
            }
        }
        Ok(())
    }
}

fn structs(project: &Project) -> Schema {
    doudou_ddl::parse(&project.root().join("src/domain"), "north_").unwrap().schema
}

/// Returns projects whose table has the column `a` and one row, each with its connection.
async fn projects() -> Vec<(Project, Library)> {
    let mut all = Vec::new();
    for mut project in Project::on(ALL_BUT_POSTGRES).await {
        project.begin("a: i32", "INSERT INTO north_item VALUES (1, 7)").await;
        let library = Library::open(&project).await;
        all.push((project, library));
    }
    all
}

#[tokio::test]
async fn a_protected_database_is_planned_but_not_changed() {
    for (mut project, mut library) in projects().await {
        project.run("protect").ended(0);
        library.apply(&project, &[]).await.unwrap();

        declare(&project, "a: i32, b: Option<i32>");
        let before = project.dump().await;
        assert_eq!(library.plan(&project).await.unwrap().statements.len(), 1);
        let error = library.apply(&project, Allow::ALL).await.unwrap_err();
        assert!(matches!(error, Error::Unsupported(_)), "{error}");
        assert!(error.to_string().starts_with("the database is protected"), "{error}");
        assert_eq!(project.dump().await, before);

        project.run("unprotect").ended(0);
        library.apply(&project, &[]).await.unwrap();
        project.run("check").ended(0);
    }
}

#[tokio::test]
async fn a_drop_waits_for_its_reader() {
    for (mut project, mut library) in projects().await {
        project.run("reader reports north_item.a").ended(0);
        declare(&project, "b: Option<i32>");
        let plan = library.plan(&project).await.unwrap();
        assert!(plan.kept.iter().any(|kept| kept.reason.contains("waits for")), "{plan:?}");
        library.apply(&project, Allow::ALL).await.unwrap();
        assert_eq!(project.value("SELECT a FROM north_item WHERE b IS NULL").await, "7");

        project.run("forget reports").ended(0);
        library.apply(&project, Allow::ALL).await.unwrap();
        project.sql("SELECT a FROM north_item").await.unwrap_err();
    }
}

#[tokio::test]
async fn a_backfill_begins_only_if_the_drop_after_it_is_allowed() {
    for (mut project, mut library) in projects().await {
        declare(&project, r#"#[dd(fill = "a * 2")] b: i32"#);
        let before = project.dump().await;
        let error = library.apply(&project, &[]).await.unwrap_err();
        assert!(matches!(error, Error::Refused(_)), "{error}");
        assert_eq!(project.dump().await, before);

        library.apply(&project, &[Allow::Drop]).await.unwrap();
        assert_eq!(project.value("SELECT b FROM north_item").await, "14");
        project.run("check").ended(0);
    }
}

#[tokio::test]
async fn a_refusal_of_a_check_and_errors_in_the_structs_stop_both() {
    for (mut project, mut library) in projects().await {
        let before = project.dump().await;
        for (fields, reason) in
            [("a: i32, size: Size", "`size`"), ("#[dd(no_such)] a: i32", "the structs have errors")]
        {
            declare(&project, fields);
            let planning = library.plan(&project).await.unwrap_err();
            let applying = library.apply(&project, Allow::ALL).await.unwrap_err();
            for error in [planning, applying] {
                assert!(error.to_string().contains(reason), "{error}");
            }
        }
        assert_eq!(project.dump().await, before);
    }
}

#[tokio::test]
async fn the_manifest_keeps_tables_from_being_changed_or_pruned() {
    let set = |project: &Project, setting: &str| {
        let manifest = format!("[package]\nname = \"a\"\n[package.metadata.doudou]\n{setting}\n");
        std::fs::write(project.root().join("Cargo.toml"), manifest).unwrap();
    };
    let mut pruning = Options::default();
    pruning.prune = true;
    for (mut project, mut library) in projects().await {
        project.sql("CREATE TABLE other (id int PRIMARY KEY)").await.unwrap();
        let before = project.dump().await;
        set(&project, r#"ignore-tables = ["other"]"#);
        library.apply_with(&project, &pruning, Allow::ALL, None).await.unwrap();

        set(&project, r#"external-tables = ["north_item"]"#);
        declare(&project, "#[dd(index)] a: i32");
        library.apply(&project, Allow::ALL).await.unwrap();
        let error = library.apply_with(&project, &pruning, Allow::ALL, None).await.unwrap_err();
        assert!(matches!(error, Error::Options(_)), "{error}");
        assert_eq!(project.dump().await, before);
    }
}

#[tokio::test]
async fn a_confirmed_plan_covers_only_its_own_edit() {
    let options = &Options::default();
    for (mut project, mut library) in projects().await {
        declare(&project, "a: i32, name: String");
        library.apply(&project, &[]).await.unwrap();
        project.sql("UPDATE north_item SET name = 'abcdef'").await.unwrap();
        declare(&project, r#"a: i32, #[dd(type = "varchar(4)")] name: String"#);
        let confirmed = Some(library.plan(&project).await.unwrap());

        declare(&project, r#"a: i32, #[dd(type = "varchar(2)")] name: String"#);
        let other = library.apply_with(&project, options, Allow::ALL, confirmed.clone()).await;
        assert!(matches!(other, Err(Error::Graver(_))), "{other:?}");

        declare(&project, r#"a: i32, #[dd(type = "varchar(4)")] name: String"#);
        library.apply_with(&project, options, Allow::ALL, confirmed).await.unwrap();
        assert_eq!(project.value("SELECT name FROM north_item").await, "abcd");
    }
}

#[tokio::test]
async fn a_cancelled_sync_gives_the_sqlite_connection_back() {
    let mut connection = sqlite::open("sqlite::memory:", Duration::ZERO).await.unwrap();
    sqlx::raw_sql("CREATE TABLE mine (id int)").execute(&mut connection).await.unwrap();
    let (schema, options) = (Schema::default(), Options::default());
    // Each round drops the future at a later point, until it completes.
    for polls in 1.. {
        let mut planning = Box::pin(sqlite::plan(&mut connection, &schema, &options));
        let mut is_done = false;
        for _ in 0..polls {
            is_done = futures_util::FutureExt::now_or_never(&mut planning).is_some();
            if is_done {
                break;
            }
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
        drop(planning);
        sqlx::raw_sql("SELECT id FROM mine").execute(&mut connection).await.unwrap();
        if is_done {
            break;
        }
    }
}
