//! Checks that the tables in the manual match the code.

use std::fmt::Write as _;

use clap::CommandFactory as _;

use super::arguments::{Arguments, ENVIRONMENT, EXIT_CODES};

fn commands() -> String {
    let mut table = String::from("| Command | |\n|---|---|\n");
    for command in Arguments::command().get_subcommands() {
        let about = command.get_about().map_or_default(ToString::to_string);
        writeln!(table, "| `{}` | {about} |", command.get_name()).unwrap();
    }
    table
}

/// Converts the name and description lines of a help text to Markdown table rows.
fn rows(text: &str) -> String {
    let lines = text.lines().skip(1).filter_map(|line| line.trim().split_once("  "));
    lines.map(|(name, what)| format!("| `{name}` | {} |\n", what.trim())).collect()
}

#[test]
fn the_tables_of_the_manual_are_those_of_the_code() {
    for (page, name, table) in [
        ("doudou-ddl", "commands", commands()),
        ("doudou-ddl", "exit codes", format!("| Exit code | |\n|---|---|\n{}", rows(EXIT_CODES))),
        ("doudou-ddl", "variables", format!("| Variable | |\n|---|---|\n{}", rows(ENVIRONMENT))),
        ("migration-checks", "checks", doudou_schema::release::checks_table()),
        ("tables", "attributes", doudou_ddl::parse::attributes_table()),
    ] {
        let path = format!("{}/../docs/reference/{page}.md", env!("CARGO_MANIFEST_DIR"));
        let mut text = std::fs::read_to_string(&path).unwrap();
        let begin = text.find(&format!("<!-- {name}:")).unwrap();
        let begin = begin + text[begin..].find("-->\n").unwrap() + "-->\n".len();
        let end = text.find(&format!("<!-- /{name} -->")).unwrap();
        if text[begin..end] != table {
            let bless = std::env::var_os("DOUDOU_BLESS").is_some();
            assert!(bless, "the {name} in {path} are outdated; DOUDOU_BLESS=1 regenerates them");
            text.replace_range(begin..end, &table);
            std::fs::write(path, text).unwrap();
        }
    }
}
