//! A protected database accepts only saved plans, and a saved plan only its own database.

use std::io;
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread;

use doudou_db::{Db, Error};
use doudou_test_support::orm::connect;
use doudou_test_support::{fails, needs};
use doudou_test_tables::dao;

use super::consent::declare;
use super::engine::{ALL_ENGINES, Engine, ONLY_POSTGRES};
use super::project::Project;
use super::replicated::{replicated, until};

const LIFT: &str = "doudou-ddl unprotect";
const LIFT_OF_SERVICE: &str = "doudou ddl unprotect";
const LIFT_BY_URL: &str = "doudou-ddl --url URL unprotect";

#[tokio::test]
async fn the_command_needs_a_saved_plan() {
    for mut project in Project::on(ALL_ENGINES).await {
        project.begin("a: i32", "INSERT INTO north_item VALUES (1, 7)").await;
        project.run("protect").ended(0).prints("is protected now");
        project.run("protect").ended(0).prints("already");
        project.run("--pre= check").prints("north_item");
        assert!(!project.run("--pre= plan --prune").out.contains("doudou_protection"));
        project.run("sync").ended(0).prints("nothing to do");

        declare(&project, "b: Option<i32>");
        let before = project.values().await;
        for flags in ["", " --dry-run", " --no-advisory-lock", " --records --ignore-versions"] {
            project.run(&format!("sync --allow-drop{flags}")).ended(1).prints(LIFT);
        }
        project.run("--pre=south_ sync").ended(1).prints(LIFT);
        std::fs::write(project.root().join(".env.prod"), "").unwrap();
        let refusal = project.run("--env prod sync").ended(1).prints("ddl --env prod unprotect");
        refusal.prints("ddl --env prod --pre=north_ plan --out");

        project.run("plan --out a.plan").ended(0);
        project.run("sync --plan a.plan --allow-drop --dry-run").ended(0).prints("still fits");
        assert_eq!(project.values().await, before);
        project.run("sync --plan a.plan --allow-drop").ended(0);
        declare(&project, "b: Option<i32>, c: Option<i32>");
        project.run("sync").ended(1);
        project.run("unprotect").ended(0).prints("no longer");
        project.run("sync").ended(0);
    }
}

#[tokio::test]
async fn no_service_changes_a_table() {
    for mut project in Project::on(ALL_ENGINES).await {
        connect(&project.url, &[]).await.sync(dao::TABLES).await.unwrap();
        project.run("protect").ended(0);
        project.sql(r#"ALTER TABLE "user" DROP score"#).await.unwrap();
        for profile in ["dev", "prod"] {
            let db = connect(&project.url, &[("GDD_ENV", profile), ("DB_SYNC", "apply")]).await;
            fails!(db.sync(dao::TABLES), Error::Schema(_), LIFT_OF_SERVICE);
            fails!(
                db.release(dao::TABLES, "shop", "1.0.0").into_future(),
                Error::Schema(_),
                LIFT_OF_SERVICE
            );
            let logins = doudou_db::Tables::new(&[]).with_logins();
            fails!(db.sync(logins), Error::Schema(_), LIFT_OF_SERVICE);
        }
        project.run("unprotect").ended(0);
        connect(&project.url, &[]).await.sync(dao::TABLES).await.unwrap();
        project.run("protect").ended(0);

        // A data migration belongs to the production program.
        let step = async |profile| {
            let db = connect(&project.url, &[("GDD_ENV", profile)]).await;
            db.release(dao::TABLES, "shop", "1.0.0").once("step", async |_| Ok(())).await
        };
        fails!(step("dev"), Error::Schema(_), LIFT_OF_SERVICE);
        step("prod").await.unwrap();
    }
}

#[tokio::test]
async fn the_mark_holds_for_every_role_and_schema() {
    for mut project in Project::on(ONLY_POSTGRES).await {
        project.run("protect").ended(0);
        let role = format!("deployer_{}", std::process::id());
        let grants = format!(
            "CREATE ROLE {role} LOGIN PASSWORD 'secret'; GRANT ALL ON SCHEMA public TO {role}"
        );
        project.sql(&grants).await.unwrap();
        declare(&project, "a: i32");
        let url = format!("postgres://{role}:secret@{}", project.url.rsplit_once('@').unwrap().1);
        project.run(&format!("sync --url {url}")).ended(1).prints(LIFT_BY_URL);
        project.sql("CREATE SCHEMA other").await.unwrap();
        let other = format!("--url {}?schema=other", project.url);
        project.run(&format!("sync {other}")).ended(1).prints(LIFT_BY_URL);
        project.run(&format!("unprotect {other}")).ended(0).prints("no longer");
        project.run("sync").ended(0);
    }
}

/// Forwards a local port to the address in `upstream`, as `ssh -L` does.
fn tunnel(upstream: Arc<Mutex<String>>) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    thread::spawn(move || {
        for client in listener.incoming().map(Result::unwrap) {
            let server = TcpStream::connect(&*upstream.lock().unwrap()).unwrap();
            let ends =
                [(client.try_clone().unwrap(), server.try_clone().unwrap()), (server, client)];
            for (mut from, mut to) in ends {
                thread::spawn(move || {
                    let _ = io::copy(&mut from, &mut to);
                    to.shutdown(Shutdown::Both)
                });
            }
        }
    });
    address
}

async fn fail_over(engine: Engine) {
    let address = |url: &str| url.split(['@', '/']).nth(3).unwrap().to_owned();
    let (mut project, replica) = replicated(engine).await;
    let upstream = Arc::new(Mutex::new(address(&project.url)));
    let url = project.url.replace(&address(&project.url), &tunnel(Arc::clone(&upstream)));
    project.begin("a: i32", "INSERT INTO north_item VALUES (1, 7)").await;
    project.run("protect").ended(0);
    declare(&project, "");
    project.run(&format!("plan --out a.plan --url {url}")).ended(0);

    // The project's database may not have reached the replica yet.
    let server =
        Db::connect(&format!("{}/mysql", replica.rsplit_once('/').unwrap().0)).await.unwrap();
    let mark =
        "SELECT count(*) FROM information_schema.tables WHERE table_name = 'doudou_protection'";
    until(&server, mark).await;
    server.execute("STOP REPLICA", ()).await.unwrap();
    *upstream.lock().unwrap() = address(&replica);

    let sync = format!("sync --allow-drop --url {url}");
    project.run(&sync).ended(1).prints(LIFT_BY_URL);
    project.run(&format!("{sync} --plan a.plan")).ended(1).prints("another server");
    project.run(&format!("{sync} --plan a.plan --any-database")).ended(0);
    assert_eq!(project.value("SELECT a FROM north_item").await, "7");

    // Another server at the plan's address is refused without protection too.
    project.run(&format!("unprotect --url {url}")).ended(0);
    project.run("unprotect").ended(0);
    project.run("sync --allow-drop").ended(0);
    declare(&project, "b: Option<i32>");
    project.run(&format!("plan --out b.plan --url {url}")).ended(0);
    *upstream.lock().unwrap() = address(&project.url);
    project.run(&format!("{sync} --plan b.plan")).ended(1).prints("another server");
}

#[tokio::test]
async fn a_promoted_replica_is_protected_and_another_server_on_mysql() {
    needs!(MySql);
    fail_over(Engine::MySql).await;
}

#[tokio::test]
async fn a_promoted_replica_is_protected_and_another_server_on_mariadb() {
    needs!(MariaDb);
    fail_over(Engine::MariaDb).await;
}
