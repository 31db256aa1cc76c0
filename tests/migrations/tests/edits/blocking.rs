//! Tests which statements count as blocking, on every database.

use doudou_connect::Target;
use doudou_schema::Connection;
use doudou_schema::plan::{ApplyOptions, Options, Work};

use super::consent::declare;
use super::engine::{
    ALL_ENGINES, Engine, MYSQL_FAMILY, NO_ENGINE, ONLY_SQLITE, POSTGRES_AND_SQLITE,
};
use super::project::Project;

async fn connect(project: &Project) -> Connection {
    let (target, _) = Target::parse_with(&project.url, &|_| None).unwrap();
    Connection::open(&target, Default::default()).await.unwrap()
}

async fn sync(connection: &mut Connection, project: &Project) {
    let tables = project.declared();
    let report =
        connection.apply(&tables, &Options::default(), &ApplyOptions::default(), &mut ()).await;
    assert_eq!(report.unwrap().failed, None, "{}", project.text());
}

#[tokio::test]
async fn a_scan_or_copy_that_stops_writes_is_found_beyond_the_limit() {
    let key = "#[dd(references(Item.id))]";
    let partial = |length| {
        format!("#[dd(type = \"varchar({length})\", unique(where = \"id > 0\"))] n: String")
    };
    for mut project in Project::on(ALL_ENGINES).await {
        let mut connection = connect(&project).await;
        for (before, after, blocked_on) in [
            ("n: i32", "n: i64", ALL_ENGINES),
            ("n: i32", "n: i32, m: Option<i64>, #[dd(default = 7)] k: u8", NO_ENGINE),
            ("n: i32", "#[dd(index)] n: i32", ONLY_SQLITE),
            ("n: Option<i32>", "n: i32", ONLY_SQLITE),
            ("n: i32", "n: i32, #[dd(generated = \"n + 1\", stored)] m: Option<i32>", ALL_ENGINES),
            ("n: i32", &format!("n: i32, {key} m: Option<i32>"), ONLY_SQLITE),
            ("n: i32", &format!("{key} n: i32"), ONLY_SQLITE),
            (&format!("{key} n: Option<i32>"), &format!("{key} n: i32"), ONLY_SQLITE),
            (
                "#[dd(fulltext)] n: String",
                "#[dd(fulltext)] n: String, m: Option<i32>",
                MYSQL_FAMILY,
            ),
            (&partial(20), &partial(30), POSTGRES_AND_SQLITE),
        ] {
            let case = format!("{}: {before} → {after}", project.engine);
            project.sql("DROP TABLE IF EXISTS north_item").await.unwrap();
            declare(&project, before);
            sync(&mut connection, &project).await;
            project.sql("INSERT INTO north_item (id, n) VALUES (1, '1'), (2, '2')").await.unwrap();
            declare(&project, after);
            let plan = connection.plan(&project.declared(), &Options::default()).await.unwrap();
            let blocks = blocked_on.contains(&project.engine);
            assert_eq!(connection.blocking(&plan, 2).await.unwrap(), [], "{case}");
            let found = connection.blocking(&plan, 1).await.unwrap();
            assert_eq!(!found.is_empty(), blocks, "{case}: {found:?}");
            let mut costs =
                plan.statements.iter().map(|statement| connection.cost(statement).unwrap());
            let is_shown = costs.any(|cost| cost.blocks_writes() && cost.work != Work::None);
            assert_eq!(is_shown, blocks || project.engine == Engine::Sqlite, "{case}");
            sync(&mut connection, &project).await;
        }
    }
}

#[tokio::test]
async fn a_copy_is_named_also_if_its_table_is_renamed() {
    for mut project in Project::on(ALL_ENGINES).await {
        let mut connection = connect(&project).await;
        declare(&project, "n: i32");
        sync(&mut connection, &project).await;
        project.sql("INSERT INTO north_item VALUES (1, 1)").await.unwrap();
        let renamed = "#[derive(Table)] #[dd(rename_from = \"item\")] pub struct Part { #[dd(pk)] id: i32, n: i64 }";
        project.write("mod.rs", renamed);
        let plan = connection.plan(&project.declared(), &Options::default()).await.unwrap();
        let found = connection.blocking(&plan, 0).await.unwrap();
        let found: Vec<_> = found.iter().map(|found| (&*found.table, &*found.what)).collect();
        assert_eq!(found, [("north_part", "changing `n` copies the table")]);
        assert_eq!(connection.blocking(&plan, u64::MAX).await.unwrap(), []);
        let child = "CREATE TABLE other (id int REFERENCES north_item (id)); INSERT INTO other VALUES (1), (1)";
        project.sql(child).await.unwrap();
        let checks_child = !connection.blocking(&plan, 1).await.unwrap().is_empty();
        assert_eq!(checks_child, project.engine == Engine::Sqlite);
        let verb = if project.engine == Engine::Postgres { "rewrites" } else { "copies" };
        project.run("plan").prints(&format!("writes; {verb} the table"));
    }
}
