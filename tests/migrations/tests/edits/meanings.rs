//! The command leaves tables that work as their structs say, and its plans say what matters first.

use super::engine::{ALL_ENGINES, Engine, MYSQL_FAMILY, ONLY_POSTGRES};
use super::project::Project;

fn declare(project: &Project, fields: &str) {
    project.declare(&format!("struct Item {{ #[dd(pk)] id: i32, {fields} }}"));
}

#[tokio::test]
async fn a_plan_fails_if_stored_rows_violate_a_constraint() {
    for mut project in Project::on(ALL_ENGINES).await {
        declare(&project, "code: i32");
        project.run("sync").ended(0);
        project.sql("INSERT INTO north_item VALUES (1, 7), (2, 7)").await.unwrap();
        declare(&project, "#[dd(unique)] code: i32");
        for arguments in ["plan", "plan --format json", "plan --format markdown", "sync"] {
            let run = project.run(arguments).ended(1);
            let (_, query) = run.err.split_once("find them with: ").expect(&run.err);
            assert!(query.contains("GROUP BY"), "{query}");
        }
        project.sql("DELETE FROM north_item WHERE id = 2").await.unwrap();
        project.run("plan").ended(0);
    }
}

#[tokio::test]
async fn inserts_can_omit_a_kept_column() {
    for mut project in Project::on(ALL_ENGINES).await {
        declare(&project, "note: String, #[dd(unique)] code: i32, role: Role } enum Role { Admin");
        project.run("sync").ended(0);
        project.sql("INSERT INTO north_item VALUES (1, 'kept', 7, 'Admin')").await.unwrap();
        declare(&project, "");
        project.run("sync --keep-column item.note,item.code,item.role").ended(0);
        project.sql("INSERT INTO north_item (id) VALUES (2), (3)").await.unwrap();
        assert_eq!(project.value("SELECT note FROM north_item WHERE code = 7").await, "kept");
        assert_eq!(project.value("SELECT count(role) FROM north_item").await, "1");
        project.run("check --keep-column item.note,item.code,item.role").ended(0);
    }
}

#[tokio::test]
async fn curdate_is_a_date_without_a_time() {
    for mut project in Project::on(ONLY_POSTGRES).await {
        declare(&project, r#"#[dd(check = "due >= curdate()")] due: chrono::NaiveDate"#);
        project.run("sync").ended(0);
        project.sql("INSERT INTO north_item VALUES (1, CURRENT_DATE)").await.unwrap();
        project.run("check").ended(0);
    }
}

#[tokio::test]
async fn a_plan_shows_the_bodies_of_triggers_only_on_request() {
    for mut project in Project::on(ALL_ENGINES).await {
        declare(&project, "price: i32");
        project.run("sync --records").ended(0);
        project.run("reader reports north_item.price").ended(0);
        declare(&project, r#"#[dd(rename_from = "price")] cents: i32"#);

        let plan = project.run("plan").ended(0).prints("CREATE TRIGGER doudou_link_").out;
        assert!(!plan.contains("NEW."), "{plan}");
        assert!(plan.find("postponed:").unwrap() < plan.find("with these statements:").unwrap());
        project.run("--verbose plan").ended(0).prints("NEW.");
    }
}

#[tokio::test]
async fn a_table_is_dropped_with_the_view_of_its_unfinished_rename() {
    const OTHER: &str = "struct Other { #[dd(pk)] id: i32 }";
    for mut project in Project::on(ALL_ENGINES).await {
        if project.engine == Engine::Sqlite {
            continue;
        }
        project.declare(&format!("{OTHER}\nstruct Item {{ #[dd(pk)] id: i32 }}"));
        project.run("sync --records").ended(0);
        project.run("reader reports north_item.id").ended(0);
        project.declare(&format!(
            "{OTHER}\n#[dd(rename_from = \"item\")] struct Article {{ #[dd(pk)] id: i32 }}"
        ));
        project.run("sync").ended(0);
        project.run("forget reports").ended(0);

        project.declare(OTHER);
        project.run("sync --drop-table item").ended(1);
        project.sql("SELECT id FROM north_article").await.unwrap();
        project.run("sync --allow-drop --drop-table item").ended(0);
        project.sql("CREATE TABLE north_article (id int)").await.unwrap();
        project.sql("CREATE TABLE north_item (id int)").await.unwrap();
    }
}

#[tokio::test]
async fn tables_with_one_name_in_two_schemas_keep_their_own_fields() {
    for mut project in Project::on(ONLY_POSTGRES).await {
        let declare = |project: &Project, east: &str, west: &str| {
            project.declare(&format!(
                "#[dd(schema = \"east\", name = \"item\")] struct East {{ #[dd(pk)] id: i32, {east} }}\n\
                 #[dd(schema = \"west\", name = \"item\")] struct West {{ #[dd(pk)] id: i32, {west} }}"
            ));
        };
        declare(&project, "code: String", "code: String");
        project.run("sync").ended(0);
        project.sql("INSERT INTO east.north_item VALUES (1, '300')").await.unwrap();

        // An `i8` can't read that number, although its column holds it.
        declare(&project, "code: i8", "#[dd(type = \"text\")] code: String");
        project.run("sync --allow-data-loss").ended(1).prints("can't be converted");
    }
}

#[tokio::test]
async fn the_later_statements_of_a_filled_unique_uuid_are_planned() {
    for mut project in Project::on(MYSQL_FAMILY).await {
        declare(&project, "");
        project.run("sync").ended(0);
        project.sql("INSERT INTO north_item VALUES (1), (2)").await.unwrap();
        let uuid = "unhex(replace(uuid(), '-', ''))";
        declare(
            &project,
            &format!("#[dd(unique, default = {uuid:?}, fill = {uuid:?})] uid: uuid::Uuid"),
        );
        let plan = project.run("plan").ended(0).prints("UNIQUE").out;
        assert!(!plan.contains("can't be"), "{plan}");
        project.run("sync").ended(0);
        project.run("check").ended(0);
    }
}
