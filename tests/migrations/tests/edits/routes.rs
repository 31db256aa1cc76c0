//! `sync`, a script and a saved plan have one policy, and one result.

use doudou_test_support::{mysql_server, needs};

use super::consent::declare;
use super::costs::{self, storage};
use super::engine::{ALL_ENGINES, Engine, ONLY_SQLITE, SERVERS};
use super::guesses::all_are_named;
use super::project::Project;
use super::trial::{HEAD, Trial};
use super::unmanaged::trigger;
use super::wrapper::{ECHO, wrapped};

const SYNC: &str = "sync --allow-drop --allow-data-loss";

/// The forms of some fields. With [`VALUES`], they are accepted, lossy or refused.
const FORMS: [&[&str]; 4] = [
    &[
        "n: i32,",
        "n: i64,",
        "n: i16,",
        "n: String,",
        "n: Mood,",
        "#[dd(unique)] n: i32,",
        r#"#[dd(check = "n < 9")] n: i32,"#,
        "#[dd(references(Shelf.id))] n: i32,",
    ],
    &[
        "s: String,",
        r#"#[dd(type = "varchar(3)")] s: String,"#,
        "#[dd(unique)] s: String,",
        "s: i32,",
        r#"#[dd(rename_from = "s")] t: String,"#,
        "",
    ],
    &[
        "o: Option<i32>,",
        "o: i32,",
        "#[dd(references(Shelf.id))] o: Option<i32>,",
        "#[dd(index)] o: Option<i64>,",
        r#"#[dd(fill = "id")] o: i32,"#,
        "",
    ],
    &[
        "",
        "day: chrono::NaiveDate,",
        "host: std::net::IpAddr,",
        "#[dd(unique)] u: i32,",
        "m: Mood,",
    ],
];
const VALUES: &str = "UPDATE north_item SET n = 70000, s = title, o = nullif(id, 2)";

/// Applies the structs by one route, and returns whether they were accepted.
async fn apply(project: &mut Project, route: usize) -> bool {
    let succeeds = |project: &mut Project, arguments: &str| project.run(arguments).code == Some(0);
    match route {
        0 => succeeds(project, SYNC),
        1 => {
            succeeds(project, "plan -o a.plan")
                && succeeds(project, &format!("{SYNC} --plan a.plan"))
        }
        _ => {
            let run = project.run("plan --format sql");
            if run.out.lines().all(|line| line.starts_with("--")) {
                // Only `sync` can run a backfill.
                return run.code == Some(0) && succeeds(project, SYNC);
            }
            project.script(&run.ended(0).out).await.expect(&project.log);
            true
        }
    }
}

/// Syncs without flags, and then with them. Fails unless the plan has told the truth.
async fn sync_truthfully(project: &mut Project) -> Result<bool, String> {
    let before = storage(project).await;
    let values = project.values().await;
    for arguments in ["sync", SYNC] {
        let run = project.refusable(arguments).await?;
        if run.code == Some(0) {
            costs::is_true(project, &run, &before).await?;
            return all_are_named(project, &run.out, &values).await.map(|()| true);
        }
    }
    Ok(false)
}

#[tokio::test]
#[allow(clippy::print_stdout, reason = "cargo shows it on request")]
async fn random_edits_end_alike_by_every_route() {
    let first = super::variable("DOUDOU_SEED").unwrap_or(0);
    let seeds = super::variable("DOUDOU_SOAK").map_or(1, |edits| edits.div_ceil(super::STEPS));
    let mut verdicts = [0; 2];
    for seed in first..first + seeds {
        let others = Project::on(ALL_ENGINES).await.into_iter().zip(Project::on(ALL_ENGINES).await);
        for (one, (two, three)) in Project::on(ALL_ENGINES).await.into_iter().zip(others) {
            let mut trials = Vec::new();
            for project in [one, two, three] {
                trials.push(Trial::new(project, seed).await);
            }
            let item = trials[0].project.files().remove("item.rs").unwrap();
            let mut accepted: Vec<_> = FORMS.iter().map(|forms| forms[0].to_owned()).collect();
            for step in 0..=super::STEPS {
                let mut fields = accepted.clone();
                let dice = &mut trials[0];
                for _ in 0..step.min(1 + dice.below(2)) {
                    match dice.below(FORMS.len() + 2) {
                        at if at < FORMS.len() => {
                            fields[at] = FORMS[at][dice.below(FORMS[at].len())].to_owned();
                        }
                        at => {
                            fields.truncate(at);
                            fields.extend(dice.entries("fields", Some(1)));
                        }
                    }
                }
                // The three databases wouldn't get the same time.
                fields.retain(|field| {
                    !["now", "current_", "uuid("]
                        .iter()
                        .any(|call| field.to_lowercase().contains(call))
                });
                let mut results = Vec::new();
                for (route, Trial { project, .. }) in trials.iter_mut().enumerate() {
                    project.log.clear();
                    project.write(
                        "item.rs",
                        &item.replace(HEAD, &format!("{HEAD}\n{}", fields.join("\n"))),
                    );
                    let is_accepted = match route {
                        0 => sync_truthfully(project).await.expect(&project.log),
                        _ => apply(project, route).await,
                    };
                    project
                        .sql(if step == 0 { VALUES } else { "SELECT 1" })
                        .await
                        .expect(&project.log);
                    results.push((is_accepted, project.run("inspect").out, project.values().await));
                    assert_eq!(
                        results[0], results[route],
                        "seed {seed}: {fields:?}\n{}",
                        project.log
                    );
                }
                verdicts[usize::from(results[0].0)] += 1;
                if results[0].0 {
                    accepted = fields;
                }
            }
        }
    }
    println!("{} edits were refused, and {} accepted", verdicts[0], verdicts[1]);
    assert!(verdicts.iter().all(|count| *count > 2 * seeds), "{verdicts:?}");
}

#[tokio::test]
async fn a_script_has_a_lock_timeout_and_no_refused_statement() {
    for mut project in Project::on(ALL_ENGINES).await {
        let watch =
            trigger(project.engine, "DELETE ON north_item", "DELETE FROM other WHERE OLD.b = 1");
        project
            .begin(
                "a: i32, b: i32, #[dd(unique)] c: i32",
                "INSERT INTO north_item VALUES (1, 1, 1, 1), (2, 1, 1, 2)",
            )
            .await;
        project
            .sql("CREATE TABLE other (c int, FOREIGN KEY (c) REFERENCES north_item (c))")
            .await
            .unwrap();
        project.sql(&watch).await.unwrap();
        let timeout = match project.engine {
            Engine::Postgres => "SET lock_timeout",
            Engine::Sqlite => ".timeout",
            _ => "SET lock_wait_timeout = 10;",
        };
        project.run("plan --format sql").ended(0).prints(timeout);
        for fields in [
            "#[dd(unique)] a: i64, b: i32, #[dd(unique)] c: i32",
            "a: i32, b: i32, #[dd(unique)] c: i32, host: std::net::IpAddr",
            "a: i32, #[dd(unique)] c: i32",
            "a: i32, b: i32, c: i32",
        ] {
            declare(&project, fields);
            let run = project.run("plan --format sql");
            assert!(
                run.code != Some(0) && run.out.lines().all(|line| line.starts_with("--")),
                "{run:?}"
            );
            assert_ne!(project.run(SYNC).code, Some(0));
        }
    }
}

#[tokio::test]
async fn a_script_cuts_only_as_many_values_as_it_says() {
    for mut project in Project::on(ALL_ENGINES).await {
        project.begin("s: String", "INSERT INTO north_item VALUES (1, 'long')").await;
        declare(&project, r#"#[dd(type = "varchar(2)")] s: String"#);
        let script = project.run("plan --format sql").ended(0).prints("the script loses data").out;
        assert!(script.contains("-- warning: the script loses data"), "{script}");
        project.sql("INSERT INTO north_item VALUES (2, 'later')").await.unwrap();
        let error = project.script(&script).await.unwrap_err().to_string();
        assert!(error.contains("more rows lose values"), "{error}");
        project.sql("DELETE FROM north_item WHERE s = 'later'").await.unwrap();
        project.script(&script).await.unwrap();
        assert_eq!(project.value("SELECT s FROM north_item").await, "lo");
    }
}

#[tokio::test]
async fn nothing_is_changed_while_a_named_file_means_another_database() {
    for (mut project, staging) in
        Project::on(ALL_ENGINES).await.into_iter().zip(Project::on(ALL_ENGINES).await)
    {
        project.begin("a: i32", "INSERT INTO north_item VALUES (1, 7)").await;
        let file = project.root().join("staging");
        for text in [format!("DATABASE_URL={}", staging.url), "DB_SCHEMA=staging".to_owned()] {
            std::fs::write(&file, text).unwrap();
            declare(&project, "a: i32, b: Option<i32>");
            project.run("--env staging -q sync").ended(2).prints("two databases");
            for fields in ["b: Option<i32>", r#"#[dd(rename_from = "a")] c: i32, b: Option<i32>"#] {
                declare(&project, fields);
                project.run(&format!("--env staging {SYNC}")).ended(2).prints("two databases");
            }
        }
        let nested = project.root().join("nested");
        std::fs::write(nested, format!("OWN={}\nDATABASE_URL=${{OWN}}", staging.url)).unwrap();
        let mut command = project.command(&format!("--env nested {SYNC}"));
        let output = command.env_remove("DATABASE_URL").env("OWN", &project.url).output();
        crate::cli::Run::from(output.unwrap()).ended(2).prints("two databases");
        project.run("--env staging forget shop").ended(2).prints("two databases");
        project.run("--env staging sync -r --overwrite").ended(2).prints("two databases");
        declare(&project, "a: i32");
        project.run("check").ended(0);
        assert_eq!(project.value("SELECT a FROM north_item").await, "7");
        // Another password is no other database.
        std::fs::write(&file, format!("DATABASE_URL={}", project.url.replace("secret", "other")))
            .unwrap();
        assert!(!project.run("--env staging sync").ended(0).err.contains("two databases"));
    }
}

#[tokio::test]
async fn a_script_that_announces_no_loss_rounds_no_value() {
    for mut project in Project::on(ALL_ENGINES).await {
        project.begin("n: f64", "INSERT INTO north_item VALUES (1, 1)").await;
        declare(&project, "n: i32");
        let script = project.run("plan --format sql").ended(0).out;
        project.sql("UPDATE north_item SET n = 1.25").await.unwrap();
        let error = project.script(&script).await.unwrap_err().to_string();
        assert!(error.contains("more rows lose values"), "{error}");
    }
}

#[tokio::test]
async fn a_stale_rebuild_changes_nothing_even_if_its_errors_are_ignored() {
    let mut project = Project::on(ONLY_SQLITE).await.remove(0);
    project.begin("a: i32, b: Option<i32>", "INSERT INTO north_item VALUES (1, 2, 3)").await;
    let checked = r#"#[dd(check = "a > 0")] a: i32"#;
    declare(&project, checked);
    let script = project.run("plan --format sql").ended(0).out;
    let lines = script.split_inclusive('\n');
    let script: String = lines.filter(|line| !line.starts_with('.')).collect();
    for (change, undo) in [
        ("UPDATE north_item SET a = 0", "UPDATE north_item SET a = 2"),
        ("CREATE INDEX mine ON north_item (a)", "DROP INDEX mine"),
        ("ALTER TABLE north_item ADD mine int", "ALTER TABLE north_item DROP mine"),
    ] {
        project.sql(change).await.unwrap();
        let before = project.values().await;
        let mut errors = String::new();
        for statement in script.split(";\n") {
            errors.extend(project.sql(statement).await.err().map(|error| error.to_string()));
        }
        assert!(errors.contains("nothing was changed"), "{errors}");
        assert_eq!(project.values().await, before);
        project.sql(undo).await.unwrap();
    }
    // The same table with another history.
    for fields in ["a: i32", "a: i32, b: Option<i32>"] {
        declare(&project, fields);
        project.run(SYNC).ended(0);
    }
    declare(&project, checked);
    project.script(&script.replace('\n', "\r\n")).await.unwrap();
    project.run("check").ended(0);
}

#[tokio::test]
async fn no_route_gives_a_timestamp_an_implicit_default_or_removes_one() {
    needs!(MariaDb);
    const AT: &str = r#"#[dd(type = "timestamp")] at: chrono::NaiveDateTime"#;
    const TOUCHED: &str = "SELECT count(*) FROM information_schema.columns \
                           WHERE table_schema = DATABASE() AND extra LIKE 'on update%'";
    let server = mysql_server::private("-implicit", &["--explicit-defaults-for-timestamp=0"], &[]);
    let mut project = Project::on_mysql(Box::leak(Box::new(server))).await;
    let by_hand = "CREATE TABLE north_item (id int PRIMARY KEY, at timestamp NOT NULL)";
    project.sql(by_hand).await.unwrap();
    declare(&project, AT);
    project.run("check").ended(0);
    assert_eq!(project.value(TOUCHED).await, "1");
    for route in 0..3 {
        project.sql("DROP TABLE north_item").await.unwrap();
        assert!(apply(&mut project, route).await, "{}", project.log);
        assert_eq!(project.value(TOUCHED).await, "0");
        project.run("check").ended(0);
    }
    declare(&project, &AT.replace("timestamp", "timestamp(6)"));
    wrapped(&project, "sync", ECHO).ended(2).prints("would give a timestamp a default");
}

#[tokio::test]
async fn a_script_drops_no_values_that_it_calls_absent() {
    for arguments in ["plan --format sql", "plan --format sql --drop-table old"] {
        for mut project in Project::on(ALL_ENGINES).await {
            project.begin("a: Option<i32>", "CREATE TABLE north_old (id int)").await;
            let is_table = arguments.contains("old");
            declare(&project, if is_table { "a: Option<i32>" } else { "" });
            let script = project.run(arguments).ended(0).out;
            let row = if is_table { "north_old VALUES (1)" } else { "north_item VALUES (1, 1)" };
            project.sql(&format!("INSERT INTO {row}")).await.unwrap();
            let before = project.values().await;
            let error = project.script(&script).await.unwrap_err().to_string();
            assert!(error.contains("more rows lose values"), "{error}");
            assert_eq!(project.values().await, before);
        }
    }
}

#[tokio::test]
async fn a_script_stops_in_another_database() {
    for (mut project, mut other) in
        Project::on(SERVERS).await.into_iter().zip(Project::on(SERVERS).await)
    {
        declare(&project, "a: i32");
        let script = project.run("plan --format sql").ended(0).out;
        let error = other.script(&script).await.unwrap_err().to_string();
        assert!(error.contains("written for another database"), "{error}");
        assert!(other.values().await.is_empty());
        project.script(&script).await.unwrap();
    }
}
