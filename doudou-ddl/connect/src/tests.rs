use std::path::Path;

use doudou_model::Kind;
use doudou_text::dotenv::Files;

use super::*;

fn choose(process: &[(&str, &str)], file: &str) -> Result<Chosen, String> {
    let files = Files::parse(Path::new(".env"), file.as_bytes(), &|_| None);
    let environment = |name: &str| {
        process.iter().find(|variable| variable.0 == name).map(|variable| variable.1.to_owned())
    };
    Target::choose(&|name| Ok(Variable::find(name, &environment, &files)), &files.profile)
        .map_err(|error| error.to_string())
}

fn shown(process: &[(&str, &str)], file: &str) -> String {
    choose(process, file).map_or_else(|error| error, |chosen| chosen.target.to_string())
}

#[test]
fn the_scheme_selects_the_database() {
    for (url, kind) in [
        ("MariaDB://h/s", Kind::MySql),
        ("postgresql://h/s?sslmode=require", Kind::Postgres),
        ("host=h password=a:b", Kind::Postgres),
        ("sqlite::memory:", Kind::Sqlite),
    ] {
        assert_eq!(Target::parse(url).unwrap().0.kind(), kind);
    }
    assert!(Target::parse("redis://h").unwrap_err().to_string().contains("use postgres://"));
}

#[test]
fn a_url_wins_over_variables_of_lower_precedence_and_conflicts_with_others() {
    let parts = "DB_HOST=h\nDB_USER=u\nDB_SCHEMA=s\n";
    let file = format!("DATABASE_URL=mysql://u:p@file/s\n{parts}");
    let exported = [("DATABASE_URL", "mysql://u:p@process/s"), ("DB_USER", "other")];
    assert_eq!(shown(&exported, &file), "u@process:3306/s");
    assert_eq!(shown(&[("DB_HOST", "other"), ("DATABASE_URL", "")], parts), "u@other:3306/s");

    let error = choose(&[], &file).unwrap_err();
    assert!(error.starts_with("two databases") && error.contains("DB_HOST in .env"), "{error}");
    assert_eq!(shown(&[], &format!("DATABASE_URL=mysql://v:p@h/s\n{parts}")), "v@h:3306/s");
}

#[test]
fn the_environment_wins_over_a_url_in_a_file() {
    let complete = [("DB_HOST", "x"), ("DB_USER", "y"), ("DB_SCHEMA", "z")];
    for url in ["mysql://u:p@x:1/z", "postgres://u:p@h/s", "sqlite://a.db", "unusable"] {
        assert_eq!(shown(&complete, &format!("DATABASE_URL={url}")), "y@x:3306/z");
    }
    for scheme in ["mysql", "postgres"] {
        let file = format!("DATABASE_URL={scheme}://u:p@h:7/s");
        for part in [("DB_HOST", "x"), ("DB_SCHEMA", "z")] {
            let error = shown(&[part], &file);
            assert!(error.starts_with("two databases") && error.contains(part.0), "{error}");
        }
        assert!(
            choose(&[("DB_PORT", "1")], &file).unwrap().other_port.unwrap().contains("DB_PORT")
        );
        let same =
            choose(&[("DB_HOST", "h"), ("DB_USER", "y"), ("DB_PASSWD", "q")], &file).unwrap();
        assert_eq!(same.target, Target::parse(&format!("{scheme}://y:q@h:7/s")).unwrap().0);
        assert_eq!(same.warnings[0], "DB_USER in the environment overrides DATABASE_URL in .env");
    }
}

#[test]
fn go_doudous_variables_are_read() {
    let file = "DB_HOST=localhost\nDB_PORT=3307\nDB_USER=root\nDB_PASSWD='1 2#3$4'\n\
                DB_SCHEMA=test\nDB_CHARSET=utf8mb4\n";
    let url = "mysql://root:1%202%233$4@localhost:3307/test?charset=utf8mb4";
    assert_eq!(choose(&[], file).unwrap().target, Target::parse(url).unwrap().0);
    assert_eq!(shown(&[("DB_PORT", "x")], file), "DB_PORT is `x`, which is not a port number");
}

#[test]
fn libpqs_variables_are_read_from_files_too() {
    assert_eq!(shown(&[], "DATABASE_URL=postgres:///s\nPGHOST=h\nPGUSER=u"), "u@h:5432/s");
}

#[test]
fn errors_name_the_missing_variables() {
    assert!(shown(&[], "").starts_with("no database is named"));
    assert!(shown(&[("DB_HOST", "h")], "").starts_with("DB_USER and DB_SCHEMA are set neither"));
}
