//! Fills, defaults and conversions in a database with a declared time zone.

use super::Project;
use super::consent::declare;
use super::engine::{Engine, MYSQL_FAMILY, ONLY_POSTGRES, SERVERS};

const NOON: &str = "2026-07-01 12:00:00";

/// Returns each server with each way to declare a zone, and the SQL that gives a session the times
/// of the service. The servers are in UTC.
async fn projects() -> Vec<Project> {
    let mut all = Vec::new();
    for (engines, parameter, session) in [
        (MYSQL_FAMILY, "time_zone=Asia/Shanghai", "SET time_zone = '+08:00'"),
        (MYSQL_FAMILY, "loc=Asia/Shanghai", "SET time_zone = '+00:00'"),
        (ONLY_POSTGRES, "TimeZone=Asia/Shanghai", "SET TimeZone = 'Asia/Shanghai'"),
    ] {
        for mut project in Project::on(engines).await {
            project.url += &format!("?{parameter}");
            project.sql(session).await.unwrap();
            all.push(project);
        }
    }
    all
}

#[tokio::test]
async fn a_conversion_keeps_the_local_time() {
    for mut project in projects().await {
        let [local, instant] = ["NaiveDateTime", "DateTime<Utc>"]
            .map(|ty| format!("pub at: Option<chrono::{}>,", ty.replace("Utc", "chrono::Utc")));
        project
            .begin(&local, &format!("INSERT INTO north_item (id, at) VALUES (1, '{NOON}')"))
            .await;
        let read = "SELECT left(concat(at), 19) FROM north_item";
        declare(&project, &instant);
        let plan = project.run("sync --allow-data-loss").ended(0).out;
        assert!(!plan.contains("such as"), "{plan}");
        assert_eq!(project.value(read).await, NOON, "{}", project.log);
        declare(&project, &local);
        let script = project.run("plan --format sql").ended(0).out;
        project.script(&script).await.unwrap();
        project.run("check").ended(0);
        assert_eq!(project.value(read).await, NOON, "{}", project.log);
    }
}

#[tokio::test]
async fn existing_rows_get_the_local_time() {
    for mut project in projects().await {
        project.begin("", "INSERT INTO north_item (id) VALUES (1)").await;
        let made = "#[dd(default = \"CURRENT_TIMESTAMP\")] pub made: chrono::NaiveDateTime,";
        declare(&project, made);
        project.run("sync").ended(0);
        project.run("check").ended(0);
        declare(
            &project,
            &format!("{made} #[dd(fill = \"now()\")] pub seen: chrono::NaiveDateTime,"),
        );
        project.run("sync").ended(0);
        for column in ["made", "seen"] {
            let hours = match project.engine {
                Engine::Postgres => {
                    format!("extract(epoch FROM {column} - timezone('UTC', now())) / 3600")
                }
                _ => format!("timestampdiff(MINUTE, utc_timestamp(), {column}) / 60"),
            };
            let hours = project.value(&format!("SELECT round({hours}) FROM north_item")).await;
            assert_eq!(hours, "8", "{column}: {}", project.log);
        }
        assert!(!project.run("sync --reverse --dry-run").ended(0).err.contains("in the future"));
    }
}

#[tokio::test]
async fn a_saved_plan_keeps_its_zone() {
    for mut project in projects().await {
        project.begin("", "INSERT INTO north_item (id) VALUES (1)").await;
        declare(&project, "#[dd(fill = \"now()\")] pub seen: chrono::NaiveDateTime,");
        project.run("plan").ended(0).prints("=Asia/Shanghai`");
        project.run("plan --out a.plan").ended(0);
        let plain = format!("sync --plan a.plan --url {}", project.url.split('?').next().unwrap());
        project.run(&plain).ended(1).prints("=Asia/Shanghai`, but now it is `UTC`");
        project.run("sync --plan a.plan").ended(0);
    }
}

#[tokio::test]
async fn the_trigger_of_a_fill_has_the_clock_of_its_backfill() {
    for mut project in
        projects().await.into_iter().filter(|project| project.engine != Engine::Postgres)
    {
        project.begin("", "INSERT INTO north_item (id) VALUES (1)").await;
        project.run("sync --records").ended(0);
        let db = doudou_test_support::orm::connect(&project.url, &[]).await;
        db.release(doudou_db::Tables::new(&[]), "shop", "1.0.0").await.unwrap();
        // The running version gets the tables that the command has recorded.
        let tables = "SELECT state FROM doudou_steps WHERE kind = 'baseline'";
        project.sql(&format!("UPDATE doudou_versions SET definition = ({tables})")).await.unwrap();
        declare(&project, "#[dd(fill = \"now()\")] pub seen: chrono::NaiveDateTime,");
        let warns = project.run("sync").ended(0).out.contains("each writer's session");
        assert_eq!(warns, project.url.contains("time_zone="), "{}", project.log);
        project.sql("INSERT INTO north_item (id) VALUES (2)").await.unwrap();
        let spread =
            "SELECT timestampdiff(HOUR, min(seen), max(seen)), count(seen) FROM north_item";
        let found = project.query(spread).await.unwrap().remove(0);
        assert_eq!(found, [Some("0".into()), Some("2".into())], "{}", project.log);
    }
}

#[tokio::test]
async fn a_zone_from_the_shell_is_named_and_gives_way() {
    for project in Project::on(ONLY_POSTGRES).await {
        declare(&project, "a: i32");
        let plan = |own| {
            let mut command = project.command("plan");
            crate::cli::Run::from(
                command.envs([("PGTZ", "Asia/Tokyo"), ("DB_TIME_ZONE", own)]).output().unwrap(),
            )
        };
        plan("").ended(0).prints("PGTZ declares Asia/Tokyo");
        assert!(!format!("{:?}", plan("UTC").ended(0)).contains("Tokyo"));
    }
    for project in Project::on(MYSQL_FAMILY).await {
        declare(&project, "a: i32");
        let run = project.command("plan").envs([("TZ", "UTC"), ("DB_TIME_ZONE", "Local")]).output();
        crate::cli::Run::from(run.unwrap()).ended(0).prints("`loc=UTC`");
    }
}

#[tokio::test]
async fn a_field_that_stays_naive_keeps_its_time() {
    for mut project in
        projects().await.into_iter().filter(|project| project.engine == Engine::Postgres)
    {
        let field = "pub at: chrono::NaiveDateTime,";
        project.begin(field, &format!("INSERT INTO north_item VALUES (1, '{NOON}')")).await;
        declare(&project, &format!("#[dd(type = \"timestamptz\")] {field}"));
        project.run("sync --allow-data-loss").ended(0);
        assert_eq!(project.value("SELECT at AT TIME ZONE 'UTC' FROM north_item").await, NOON);
    }
}

#[tokio::test]
async fn the_reverse_names_rows_in_an_undeclared_zone() {
    for mut project in Project::on(SERVERS).await {
        let ahead = if project.engine == Engine::Postgres {
            "INTERVAL '8 hours'"
        } else {
            "INTERVAL 8 HOUR"
        };
        let row = format!("INSERT INTO north_item (id, create_time) VALUES (1, now() + {ahead})");
        project.begin("pub create_time: chrono::NaiveDateTime,", &row).await;
        project.run("sync --reverse").ended(0).prints("`north_item.create_time` is 0");
    }
}

#[tokio::test]
async fn the_projects_zone_applies_to_a_database_that_a_flag_selects() {
    for mut project in Project::on(MYSQL_FAMILY).await {
        declare(&project, "");
        std::fs::write(project.root().join(".env"), "DB_TIME_ZONE=+08:00").unwrap();
        project.url += "?loc=UTC";
        let other = format!("DATABASE_URL={}", project.url);
        std::fs::write(project.root().join("other.env"), other).unwrap();
        for flag in ["--env other.env".to_owned(), format!("--url {}", project.url)] {
            project.run(&format!("{flag} plan")).ended(2).prints("DB_TIME_ZONE is +08:00");
        }
    }
}

#[tokio::test]
async fn a_new_column_gets_the_same_default_as_a_new_row() {
    const DEFAULTS: [&str; 9] = [
        "(current_date + localtime)",
        "date_trunc('year', now(), 'Asia/Tokyo')",
        "NOW()",
        "current_timestamp(3)",
        "localtimestamp",
        "(now() + interval '1' hour)",
        "pg_catalog.clock_timestamp()",
        "(now() at time zone 'utc')",
        "timezone('Asia/Tokyo', now())",
    ];
    for mut project in
        projects().await.into_iter().filter(|project| project.engine == Engine::Postgres)
    {
        project.begin("", "INSERT INTO north_item (id) VALUES (1)").await;
        let field = |(at, sql)| format!("#[dd(default = {sql:?})] c{at}: chrono::NaiveDateTime,");
        declare(&project, &DEFAULTS.iter().enumerate().map(field).collect::<String>());
        project.run("sync").ended(0);
        project.run("check").ended(0);
        project.sql("INSERT INTO north_item (id) VALUES (2)").await.unwrap();
        for (at, default) in DEFAULTS.iter().enumerate() {
            let hours =
                format!("SELECT extract(hour FROM max(c{at}) - min(c{at})) FROM north_item");
            assert_eq!(project.value(&hours).await, "0", "{default}");
        }
    }
}

#[tokio::test]
async fn a_plan_names_the_values_that_follow_the_servers_zone() {
    const KEPT: &str = "s: i64, t: Option<chrono::DateTime<chrono::Utc>>";
    for mut project in projects().await.into_iter().filter(|project| project.url.contains("loc=")) {
        project.set_metadata("wide-columns = false");
        project.begin(KEPT, "INSERT INTO north_item VALUES (1, 1782878400, NULL)").await;
        declare(&project, "s: i64, #[dd(default = \"now()\")] t: chrono::DateTime<chrono::Utc>");
        project.run("plan").ended(0).prints("`t` from the server's clock");
        declare(&project, "s: i64, #[dd(fill = \"now()\")] t: chrono::DateTime<chrono::Utc>");
        assert!(
            !project.run("sync").ended(0).err.contains("from the server's clock"),
            "{}",
            project.log
        );

        let filled = |sql| format!("s: i64, #[dd(fill = {sql:?})] at: chrono::NaiveDateTime");
        declare(&project, &filled("from_unixtime(s)"));
        project.run("plan").ended(0).prints("`from_unixtime` converts times in the server's");
        project.run("sync --allow-drop").ended(1).prints("convert_tz");
        declare(&project, &filled("convert_tz(now(), @@time_zone, '+08:00')"));
        project.run("plan").ended(0).prints("'+08:00')` may shift its time twice");
        declare(&project, &filled("convert_tz(from_unixtime(s), @@time_zone, '+08:00')"));
        project.run("sync --allow-drop").ended(0);
        assert_eq!(project.value("SELECT left(concat(at), 19) FROM north_item").await, NOON);
    }
}

#[tokio::test]
async fn a_conversion_on_postgres_keeps_each_instant() {
    const LOCAL: &str = "pub at: chrono::NaiveDateTime,";
    // Each half hour around the changes of the clocks. The skipped hour has no way back.
    const TIMES: &str = "SELECT row_number() OVER (), at FROM unnest(ARRAY['1988-09-10', '2026-03-28', \
        '2026-04-04', '2026-10-24', '2026-10-31']::timestamp[]) AS day, \
        generate_series(day, day + INTERVAL '3 days', INTERVAL '30 minutes') AS at \
        WHERE at::timestamptz::timestamp = at";
    for zone in
        ["CET", "EET", "Europe/Dublin", "America/New_York", "Australia/Lord_Howe", "Asia/Shanghai"]
    {
        for mut project in Project::on(ONLY_POSTGRES).await {
            project.url += &format!("?TimeZone={zone}");
            project
                .begin(LOCAL, &format!("SET TimeZone = '{zone}'; INSERT INTO north_item {TIMES}"))
                .await;
            let db = doudou_test_support::orm::connect(&project.url, &[]).await;
            let read = async || {
                let all = "SELECT at FROM north_item ORDER BY id";
                db.query::<chrono::DateTime<chrono::Utc>>(all, ()).await.unwrap()
            };
            let before = read().await;
            declare(&project, "pub at: chrono::DateTime<chrono::Utc>,");
            project.run("sync").ended(0).prints("with time zone");
            assert_eq!(read().await, before, "{zone}");
            declare(&project, LOCAL);
            project.run("sync").ended(0);
            assert_eq!(read().await, before, "{zone}");
        }
    }
}

#[tokio::test]
async fn a_conversion_on_postgres_has_its_released_sql_unless_that_moves_a_row() {
    // The zone, a time that the plain conversion keeps, and one that it moves.
    let cases = [
        ("Europe/Berlin", "2026-07-01 12:00", "2026-10-25 02:30"),
        ("CET", "2026-01-01 12:00", "2026-07-01 12:00"),
    ];
    for (zone, kept, moved) in cases {
        let released = format!(r#"USING ("at"::timestamp AT TIME ZONE '{zone}')::timestamp"#);
        for mut project in Project::on(ONLY_POSTGRES).await {
            project.url += &format!("?TimeZone={zone}");
            let row = format!("INSERT INTO north_item VALUES (1, '{kept}')");
            project.begin("pub at: chrono::NaiveDateTime,", &row).await;
            declare(&project, "pub at: chrono::DateTime<chrono::Utc>,");
            project.run("plan").ended(0).prints(&released);
            project.run("plan --out a.plan").ended(0);
            let script = project.run("plan --format sql").ended(0).out;

            project.sql(&format!("INSERT INTO north_item VALUES (2, '{moved}')")).await.unwrap();
            project.run("sync --plan a.plan").ended(1).prints(&released);
            let error = project.script(&script).await.unwrap_err().to_string();
            assert!(error.contains("rows"), "{error}");
        }
    }
}

#[tokio::test]
async fn an_instant_in_an_external_table_is_no_drift_on_postgres() {
    for mut project in
        projects().await.into_iter().filter(|project| project.engine == Engine::Postgres)
    {
        project
            .begin(
                "pub at: chrono::NaiveDateTime,",
                &format!("INSERT INTO north_item VALUES (1, '{NOON}')"),
            )
            .await;
        declare(&project, "pub at: chrono::DateTime<chrono::Utc>,");
        project.run("check").ended(1);
        super::ownership::list(&project, "\"item\"");
        project.run("check").ended(0);
        project.sql("ALTER TABLE north_item ALTER at TYPE timestamp(0)").await.unwrap();
        project.run("check").ended(0);
        let edits = project.run("sync --reverse --dry-run").ended(0).out;
        assert!(!edits.contains("`at`"), "{edits}");
    }
}

#[tokio::test]
async fn each_command_checks_the_zone_until_it_is_confirmed() {
    for mut project in projects().await.into_iter().filter(|project| project.url.contains("loc=")) {
        project.begin("pub at: chrono::NaiveDateTime,", "SELECT 1").await;
        for command in ["check", "plan", "sync", "inspect", "sync --reverse --dry-run"] {
            let warnings = project.run(command).ended(0).err;
            assert_eq!(warnings.matches("This affects `north_item.at`").count(), 1, "{warnings}");
        }
        std::fs::write(project.root().join(".env"), "DB_TIME_ZONE_CONFIRMED=+08:00").unwrap();
        assert!(!project.run("check").ended(0).err.contains("zone"), "{}", project.log);
    }
}

#[tokio::test]
async fn a_service_gets_another_zone_once_the_command_has_forgotten_its_own() {
    for mut project in Project::on(SERVERS).await {
        declare(&project, "");
        let plain = project.url.clone();
        let start = async |zone| {
            let variables = [("DB_TIME_ZONE", zone), ("DB_TIME_ZONE_CONFIRMED", zone)];
            let db = doudou_test_support::orm::connect(&plain, &variables).await;
            db.release(doudou_test_tables::dao::TABLES, "shop", "1.0.0").await
        };
        start("").await.unwrap();
        project.url += "?TimeZone=Asia/Tokyo";
        project.run("plan").ended(0).prints("the service `shop` stores times in UTC");
        start("Asia/Tokyo").await.unwrap_err();
        project.run("forget --zone shop").ended(0).prints("forgot the time zone UTC of shop");
        project.run("forget --zone shop").ended(2).prints("no time zone is recorded");
        // Only the URL declares the zone. But the service has had a record, so no row is of 0.1.10.
        let versions = project.run("versions").ended(0).prints("shop 1.0.0");
        assert!(!versions.err.contains("0.1.10"), "{versions:?}");
        start("Asia/Tokyo").await.unwrap();
        assert!(!project.run("plan").ended(0).err.contains("`shop`"), "{}", project.log);
        project.run("forget shop").ended(0).prints("the time zone Asia/Tokyo of shop");
    }
}

#[tokio::test]
async fn a_local_zone_in_the_url_is_warned_of_for_a_deployed_profile() {
    for mut project in Project::on(MYSQL_FAMILY).await {
        declare(&project, "");
        project.url += "?loc=Local";
        std::fs::write(project.root().join(".env.prod"), "").unwrap();
        project.run("--env prod plan").ended(0).prints("the URL asks for the zone of this machine");
    }
}
