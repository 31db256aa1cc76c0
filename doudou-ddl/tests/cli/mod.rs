//! The program, as far as it goes without a database.

mod reverse;

use std::io;
use std::net::TcpListener;

use doudou_test_support::ddl_program::{Folder, Run};

const STRUCT: &str = "#[derive(Table)]\npub struct User { #[dd(pk, auto)] pub id: u64 }\n";

/// Reserves a port on which nothing listens.
fn closed_port() -> (Option<tokio::net::TcpSocket>, String) {
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let address = socket.local_addr().unwrap().to_string();
    // macOS ignores connections to a bound port, instead of refusing them.
    (cfg!(not(target_os = "macos")).then_some(socket), address)
}

fn run(arguments: &str) -> Run {
    Folder::new().run(arguments, &[])
}

#[test]
fn help_includes_examples_exit_codes_and_variables() {
    for command in ["", "sync", "plan", "check", "inspect", "lock-status"] {
        let help = run(&format!("{command} --help"));
        assert_eq!((help.code, &*help.err), (Some(0), ""), "{help:?}");
        for word in ["\nExamples:\n  doudou-ddl", "\nExit codes:\n  0 ", "DATABASE_URL  mysql://"] {
            assert!(help.out.contains(word), "no {word:?} in {}", help.out);
        }
        if !command.is_empty() {
            assert_eq!(run(&format!("help {command}")).out, help.out);
        }
    }
    assert!(run("-h").out.lines().count() < 40);
    assert_eq!(run("--version").out, format!("doudou-ddl {}\n", env!("CARGO_PKG_VERSION")));
}

#[test]
fn a_command_is_needed() {
    let error = run("");
    assert!(error.error().starts_with("a command is missing: sync, plan,"), "{error:?}");
    let error = run("--pre snyc");
    assert!(error.error().contains("(`snyc` was read as the prefix)"), "{error:?}");
    let error = run("snyc");
    assert!(error.error().contains("a similar subcommand exists: 'sync'"), "{error:?}");
}

#[test]
fn the_dao_flag_names_its_replacement() {
    for arguments in ["-d", "--pre=biz_ -d", "sync -d", "-d -r"] {
        assert!(run(arguments).error().contains("doudou_ddl::compile"));
    }
}

#[test]
fn a_bare_prefix_needs_its_variable() {
    let folder = Folder::new().with("domain/mod.rs", STRUCT);
    let error = folder.run("--pre sync", &[]);
    assert!(error.error().starts_with("`--pre` has no value, and DB_PREFIX is set"), "{error:?}");
    let found = folder.run("--pre sync", &[("DB_PREFIX", "biz_")]);
    assert!(found.err.starts_with("note: the prefix is `biz_`, from DB_PREFIX\n"), "{found:?}");
    let folder = folder.with(".env", "DB_PREFIX=biz_\n");
    let found = folder.run("--pre sync", &[]);
    assert!(found.err.starts_with("note: the prefix is `biz_`, from DB_PREFIX in .env\n"));
    let folder = folder.with("other", "DB_PREFIX=o_\n");
    let found = folder.run("--pre --env other sync", &[]);
    assert!(found.err.starts_with("note: the prefix is `o_`, from DB_PREFIX in other\n"));
    let quiet = folder.run("--pre -q sync", &[]);
    assert!(quiet.error().starts_with("no database is named"), "{quiet:?}");
    let local = folder.with(".env.local", "# CR\rDB_PREFIX=l_\r").run("--pre sync", &[]);
    let note = "note: the prefix is `l_`, from DB_PREFIX in .env.local";
    assert!(local.err.starts_with(note), "{local:?}");
}

#[test]
fn a_local_file_is_refused_only_if_it_has_no_effect() {
    let url = "DATABASE_URL=sqlite::memory:\n";
    let host = "# CR\rDB_HOST=localhost\r";
    let run = |shared, local| {
        let folder = Folder::new().with("domain/mod.rs", STRUCT);
        folder.with(".env", shared).with(".env.local", local).run("plan", &[])
    };
    for shared in ["DATABASE_URL=sqlite://other.db", host] {
        let overridden = run(shared, url);
        assert!(!overridden.err.contains("two databases"), "{overridden:?}");
    }
    let ignored = run(url, host);
    let refusal = "two databases are configured: DB_HOST in .env.local is `localhost`, but";
    assert!(ignored.error().starts_with(refusal), "{ignored:?}");
}

#[test]
fn quiet_does_not_hide_that_a_file_is_ignored() {
    for text in [&b"pub struct A;"[..], b"// caf\xe9"] {
        let folder = Folder::new().with("domain/mod.rs", STRUCT);
        std::fs::write(folder.0.join("domain/forgotten.rs"), text).unwrap();
        let run = folder.run("-q sync", &[]);
        assert!(run.err.contains("write `mod forgotten;`"), "{run:?}");
    }
}

#[test]
fn a_table_that_cannot_be_renamed_is_not_pruned_on_sqlite() {
    let url = [("DATABASE_URL", "sqlite://db?mode=rwc")];
    let table = |name| STRUCT.replace("User", name);
    let folder = Folder::new().with("domain/mod.rs", &(table("A") + &table("B")));
    assert_eq!(folder.run("sync", &url).code, Some(0));
    folder.write("domain/mod.rs", &format!("#[dd(rename_from = \"a\")] {}", table("B")));
    for (arguments, code) in [("sync --prune --allow-drop", 2), ("plan", 0)] {
        let run = folder.run(arguments, &url);
        assert_eq!(run.code, Some(code), "{run:?}");
        assert!((run.out + &run.err).contains("it can't be renamed to `b`, which exists"));
    }
}

#[test]
fn missing_settings_are_named() {
    let folder = Folder::new().with("domain/mod.rs", STRUCT);
    let none = folder.run("sync", &[]);
    assert!(none.error().contains("set DATABASE_URL to postgres://"));
    let some = folder.run("inspect", &[("DB_HOST", "h"), ("DB_USER", "u")]);
    assert!(some.error().starts_with("DB_SCHEMA is set neither in"), "{some:?}");
    let file = folder.run("--env nowhere sync", &[]);
    assert!(file.error().starts_with("nowhere can't be read: "), "{file:?}");
}

#[test]
fn a_folder_of_structs_is_needed() {
    let error = run("sync");
    assert!(error.error().starts_with("there is neither src/domain nor domain here"), "{error:?}");
    let error = run("check --domain nowhere");
    assert!(error.error().contains("nowhere"), "{error:?}");
}

#[test]
fn struct_errors_are_reported_before_connecting() {
    let wrong = "#[derive(Table)]\npub struct User { #[dd(pk, autto)] pub id: u64, a: Vec<i8> }\n";
    let folder = Folder::new().with("src/domain/mod.rs", wrong).with("Cargo.toml", "");
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    server.set_nonblocking(true).unwrap();
    let url = format!("mysql://jo:hunter2@{}/shop", server.local_addr().unwrap());
    let error = folder.run("sync", &[("DATABASE_URL", &url)]);
    let text = error.error();
    assert!(text.contains("src/domain/mod.rs:2:"), "{text}");
    assert!(text.contains("autto") && text.contains("Vec<i8>"), "{text}");
    assert!(text.ends_with("have errors; nothing was changed"), "{text}");
    assert_eq!(server.accept().unwrap_err().kind(), io::ErrorKind::WouldBlock);
}

#[test]
fn no_password_is_shown() {
    let folder = Folder::new().with("domain/mod.rs", STRUCT);
    let (_socket, address) = closed_port();
    for arguments in [
        "--url mysql://jo:hunter2@127.0.0.1:1/s -v sync",
        "--url mysql://jo:hunter2@127.0.0.1:1 sync",
        "--url mysql://jo:hunter2/@127.0.0.1:1/s sync",
        "--url jo:hunter2@127.0.0.1:1/s sync",
        "--url mysql://jo:hunter2@127.0.0.1:x/s sync",
        "--url mysql://jo:hunter2@127.0.0.1:1/s?a=b sync",
        "--url mysql://127.0.0.1:1/hunter2@127.0.0.1:1/s -v sync",
        "--url mysql://127.0.0.1:1?hunter2@127.0.0.1:1/s -v sync",
        "mysql://jo:hunter2@127.0.0.1:1/s",
        "sync --uri=mysql://jo:hunter2@127.0.0.1:1/s",
        "sync mysql://jo:hunter2@127.0.0.1:1/s",
        "--tls mysql://jo:hunter2@127.0.0.1:1/s sync",
    ] {
        let error = folder.run(&arguments.replace("127.0.0.1:1", &address), &[]);
        assert!(!error.error().contains("hunter2"), "{arguments}: {error:?}");
    }
    let folder = folder.with(".env", "DB_PASSWD hunter2\n");
    let error = folder.run("sync", &[]);
    assert!(error.error().starts_with(".env:1: expected `NAME=value`"), "{error:?}");
    assert!(!error.err.contains("hunter2"), "{error:?}");
}

#[test]
fn an_unreachable_server_gives_a_one_line_error() {
    let folder = Folder::new().with("domain/mod.rs", STRUCT);
    let (_socket, address) = closed_port();
    let error = folder.run("check", &[("DATABASE_URL", &format!("mysql://jo:x@{address}/shop"))]);
    let cause = "nothing listens there; check the host, the port and the server";
    assert_eq!(error.error(), format!("can't connect to jo@{address}/shop: {cause}"));
}

#[test]
fn colours_come_when_asked_for() {
    let folder = Folder::new();
    let plain = folder.run("sync", &[]);
    assert!(!plain.err.contains('\u{1b}'), "{plain:?}");
    let always = folder.run("--color always sync", &[]);
    assert!(always.err.starts_with("\u{1b}[31merror\u{1b}[0m: "), "{always:?}");
    let forced = folder.run("sync", &[("CLICOLOR_FORCE", "1")]);
    assert!(forced.err.starts_with("\u{1b}[31merror\u{1b}[0m: "), "{forced:?}");
    let never = folder.run("--color never sync", &[("CLICOLOR_FORCE", "1")]);
    assert_eq!(never.err, plain.err);
}

#[test]
fn a_sqlite_url_is_planned_checked_and_synced() {
    let folder = Folder::new()
        .with(".env", "DATABASE_URL=sqlite://a.db?mode=rwc")
        .with("domain/mod.rs", &STRUCT.replace("u64", "u64, pub age: u8"));
    let expect = |arguments, code, text| {
        let run = folder.run(arguments, &[]);
        assert!(
            run.code == Some(code) && (run.out.contains(text) || run.err.contains(text)),
            "{arguments}: {run:?}"
        );
    };
    expect("plan --format sql", 0, "BEGIN IMMEDIATE");
    expect("plan --format json", 0, "\"statements\"");
    expect("sync --dry-run", 0, "CREATE TABLE");
    expect("check", 1, "1 to create");
    expect("sync", 0, "1 to create");
    assert!(!folder.0.join("a.db-wal").exists(), "the file alone is not the database");
    expect("check", 0, "nothing to do");
    folder.write("domain/mod.rs", STRUCT);
    expect("sync", 1, "--allow-drop");
    expect("inspect", 0, "\"age\" INTEGER");
    expect("sync --allow-drop", 0, "1 to change");
    expect("check", 0, "nothing to do");
    expect("sync --reverse", 0, "nothing to do");
    assert!(folder.run("check", &[("DB_HOST", "127.0.0.1")]).error().starts_with("two databases"));
}

#[test]
fn the_domain_is_found_where_the_build_script_finds_it() {
    for (file, flag) in [
        ("src/domain.rs", ""),
        ("src/domain/mod.rs", ""),
        ("src/domain/user.rs", ""),
        ("domain.rs", ""),
        ("domain/mod.rs", ""),
        ("src/tables.rs", "--domain tables"),
        ("src/tables.rs", "--domain tables.rs"),
        ("src/tables.rs", "--domain src/tables"),
        ("src/tables/mod.rs", "--domain tables"),
    ] {
        let folder = Folder::new().with(file, STRUCT);
        if file.starts_with("src/domain") {
            folder.write("domain/mod.rs", "not Rust");
        }
        let plan = folder.run(&format!("plan {flag}"), &[("DATABASE_URL", "sqlite::memory:")]);
        assert!(plan.out.contains("+ user"), "{file} {flag}: {plan:?}");
    }
}

#[test]
fn mistakes_in_the_manifest_are_reported() {
    let plan = |setting: &str| {
        let manifest = format!("[package.metadata.doudou]\n{setting}\n");
        let folder = Folder::new().with("src/domain.rs", STRUCT).with("Cargo.toml", &manifest);
        folder.run("plan", &[("DATABASE_URL", "sqlite::memory:")])
    };
    let invalid = plan("wide-columns = \"yes\"");
    assert!(invalid.error().starts_with("`wide-columns` is `yes`"), "{invalid:?}");
    assert!(invalid.err.contains("Cargo.toml:2:1"), "{invalid:?}");
    let unknown = plan("wide_columns = true");
    assert!(unknown.code == Some(0) && unknown.err.contains("unknown setting"), "{unknown:?}");
}

/// The files hold the statements of the released version, and must not be edited: a table is up to
/// date only if it has this text, so another spelling would rebuild every user's tables.
#[test]
fn sqlite_tables_keep_their_released_spelling() {
    for (is_wide, expected) in
        [(false, include_str!("../stored/narrow.sql")), (true, include_str!("../stored/wide.sql"))]
    {
        let folder = Folder::new()
            .with(".env", "DATABASE_URL=sqlite://a.db?mode=rwc")
            .with("Cargo.toml", &format!("[package.metadata.doudou]\nwide-columns = {is_wide}\n"))
            .with("domain.rs", include_str!("../stored/domain.rs"));
        let synced = folder.run("sync", &[]);
        assert_eq!(synced.code, Some(0), "{synced:?}");
        assert_eq!(folder.run("inspect", &[]).out, expected);
        assert_eq!(folder.run("check", &[]).code, Some(0));
    }
}

#[test]
fn renamed_sqlite_tables_can_take_each_others_index_names() {
    let structs = |names: [(&str, &str); 2]| {
        let one = |(name, attribute)| {
            format!("#[derive(Table)] {attribute} struct {name} {{ #[dd(index)] n: i32 }}\n")
        };
        names.map(one).concat()
    };
    let folder = Folder::new()
        .with(".env", "DATABASE_URL=sqlite://a.db?mode=rwc")
        .with("domain.rs", &structs([("A", ""), ("B", "")]));
    assert_eq!(folder.run("sync", &[]).code, Some(0));
    let chain = [("B", r#"#[dd(rename_from = "a")]"#), ("C", r#"#[dd(rename_from = "b")]"#)];
    folder.write("domain.rs", &structs(chain));
    for command in ["sync", "check"] {
        let run = folder.run(command, &[]);
        assert_eq!(run.code, Some(0), "{run:?}");
    }
}

#[test]
fn a_new_column_that_old_rows_may_not_read_is_a_warning() {
    let folder =
        Folder::new().with(".env", "DATABASE_URL=sqlite://a.db?mode=rwc").with("domain.rs", STRUCT);
    assert_eq!(folder.run("sync", &[]).code, Some(0));
    for (field, warns) in
        [("Json<Vec<u8>>", true), ("Option<Json<Vec<u8>>>", false), ("String", false)]
    {
        folder.write("domain.rs", &STRUCT.replace("u64", &format!("u64, pub extra: {field}")));
        let run = folder.run("sync --dry-run", &[]);
        assert_eq!((run.code, run.err.contains("new column `extra`")), (Some(0), warns), "{run:?}");
    }
}
