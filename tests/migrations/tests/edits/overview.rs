//! A plan begins with what its reviewer must know.

use std::fs;

use super::consent::declare;
use super::engine::{ALL_ENGINES, Engine, MYSQL_FAMILY};
use super::project::Project;

const OLD: &str = "s: String, old: i32, #[dd(unique)] u: i32";
const NEW: &str = r#"#[dd(type = "varchar(2)")] s: String, u: i32, note: String"#;
const ROWS: &str = "INSERT INTO north_item VALUES (1, 'secret', 1, 1), (2, 'a', 2, 2)";

/// Returns the lines under a heading of the overview, which precedes all statements.
pub(super) fn section<'a>(plan: &'a str, heading: &str) -> Vec<&'a str> {
    let mut parts = plan.split("\n\n").take_while(|part| !part.starts_with(['+', '~', '-']));
    let lines = parts.find_map(|part| part.strip_prefix(heading)?.strip_prefix(":\n"));
    lines.unwrap_or_default().lines().map(str::trim).collect()
}

#[track_caller]
fn expect(plan: &str, heading: &str, texts: &[&str]) {
    let lines = section(plan, heading);
    for text in texts {
        assert!(lines.iter().any(|line| line.contains(text)), "no {text:?} in {heading}: {plan}");
    }
}

#[tokio::test]
async fn every_format_begins_with_losses_copies_and_invented_values() {
    for mut project in Project::on(ALL_ENGINES).await {
        project.begin(OLD, ROWS).await;
        declare(&project, NEW);
        let plan = project.run("plan").ended(0).out;
        let losses = ["drop column `old`", " a value: 2", "change column `s`"];
        expect(&plan, "losses", &losses);
        expect(&plan, "losses", &[r#": 1, such as "secret""#, "will reject no more rows"]);
        expect(&plan, "invented values", &["north_item: column `note`: existing rows get ''"]);
        expect(&plan, "blocking or copying", &["north_item"]);
        assert!(section(&plan, "guards that are off").is_empty(), "{plan}");

        project.run("plan --out a.plan").ended(0);
        let saved = fs::read_to_string(project.root().join("a.plan")).unwrap();
        let [script, markdown] = ["sql", "markdown"]
            .map(|format| project.run(&format!("plan --format {format}")).ended(0).out);
        for (text, end) in [(&saved, "\n~ "), (&script, "\n\n"), (&markdown, "<details>")] {
            let (head, rest) = text.split_once(end).unwrap();
            for line in losses.iter().chain(&["existing rows get ''", "s the table"]) {
                assert!(head.contains(line), "no {line:?} in {head}");
            }
            assert!(rest.contains("ALTER TABLE") && !text.contains("secret"), "{text}");
        }
        assert!(markdown.contains("\n**Losses**\n\n- north_item: "), "{markdown}");
        assert!(markdown.ends_with("\n```\n\n</details>\n"), "{markdown}");
        let quiet = project.run("-q sync --allow-drop --allow-data-loss").ended(0);
        quiet.prints("existing rows get ''");
    }
}

#[tokio::test]
async fn a_harmless_plan_has_no_overview() {
    for mut project in Project::on(ALL_ENGINES).await {
        declare(&project, "#[dd(index)] a: i32, #[dd(references(Item.id))] b: i32");
        let plan = project.run("sync").ended(0).out;
        assert!(plan.split("\n\n").nth(1).unwrap().starts_with(['+', '~']), "{plan}");
    }
}

#[tokio::test]
async fn the_steps_after_a_backfill_are_in_the_overview_too() {
    for mut project in Project::on(ALL_ENGINES).await {
        project.begin("a: i32", "INSERT INTO north_item VALUES (1, 21)").await;
        declare(&project, r#"#[dd(fill = "a * 2")] b: i32"#);
        let plan = project.run("plan").ended(0).out;
        expect(&plan, "losses", &["drop column `a`", ": 1; dropped at the end"]);
        let is_copied = section(&plan, "blocking or copying").concat().contains("later, ");
        assert_eq!(is_copied, project.engine != Engine::Postgres, "{plan}");
        assert!(section(&plan, "invented values").is_empty(), "{plan}");
    }
}

#[tokio::test]
async fn a_saved_plan_shows_each_option_that_it_keeps() {
    for mut project in Project::on(ALL_ENGINES).await {
        project.begin("a: i32, b: i32", "CREATE TABLE north_old (id int)").await;
        declare(&project, "a: i64");
        let guards = ["--ignore-mentions", "--ignore-versions"];
        let options = ["--drop-table=old", "--keep-column=item.b", "--ignore-order"];
        project.run(&format!("plan -o a.plan {} {}", guards.join(" "), options.join(" "))).ended(0);
        let path = project.root().join("a.plan");
        let saved = fs::read_to_string(&path).unwrap();
        expect(&saved, "guards that are off", &guards);
        expect(&saved, "options", &options);

        // The text of 0.1.10 had no options.
        let body = saved.rsplit_once("\nchecksum: ").unwrap().0;
        let body = body.replace("\n  \"shows_options\": true,", "");
        let checksum = doudou_schema::release::fingerprint(&[&body]);
        fs::write(project.root().join("old.plan"), format!("{body}\nchecksum: {checksum}"))
            .unwrap();
        let old = project.run("sync --plan old.plan --allow-drop --dry-run").ended(0);
        old.prints("the plan's text doesn't show `--ignore-mentions`");

        let apply = "sync --plan a.plan --allow-drop --no-advisory-lock";
        let plan = project.run(&format!("{apply} --dry-run")).ended(0).out;
        expect(&plan, "guards that are off", &["--allow-drop", "--no-advisory-lock", guards[0]]);
        let run = project.run(&format!("-q {apply}")).ended(0).prints(guards[1]);
        assert!(!run.err.contains("doesn't show"), "{run:?}");
    }
}

#[tokio::test]
async fn an_ignored_version_is_named() {
    for mut project in Project::on(MYSQL_FAMILY).await {
        super::replicated::start_service(&project, "a: i32").await;
        declare(&project, "");
        let plan = project.run("plan --ignore-versions").ended(0).out;
        expect(&plan, "guards that are off", &["overrides: north_item: drop", "shop 1.0"]);
    }
}

#[tokio::test]
async fn the_records_are_announced() {
    for mut project in Project::on(ALL_ENGINES).await {
        project.begin("a: i32", "SELECT 1").await;
        for arguments in ["sync --records --dry-run", "sync --records"] {
            let run = project.run(arguments).ended(0).prints("create the table doudou_history");
            assert!(!run.out.contains("nothing to do"), "{run:?}");
        }
        project.run("sync --records").ended(0).prints("nothing to do");
    }
}
