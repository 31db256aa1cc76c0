//! The pipeline falls back to plain sqlx if a version of sqlx breaks one of its assumptions.

use std::fs;
use std::path::Path;
use std::process::Command;

use doudou_test_support::needs;
use doudou_test_support::postgres_server::servers;

/// Changes of sqlx-postgres: words of the warning, a file in `src/connection`, a line, and
/// the code to run before it.
const ALTERATIONS: [(&str, &str, &str, &str); 4] = [
    (
        "local socket",
        "establish.rs",
        "stream.write(Startup {",
        r#"params.retain(|it| it.0 != "application_name");"#,
    ),
    ("replayed", "mod.rs", "// The simplest call-and-response", "return Ok(());"),
    // The self-test is in a transaction only after its replays.
    (
        "pending responses",
        "mod.rs",
        "// The simplest call-and-response",
        "if self.in_transaction() { self.inner.pending_ready_for_query_count = 0; }",
    ),
    ("unexpected", "mod.rs", "self.inner.stream.send(Terminate)", "self.write_sync();"),
];

const PROGRAM: &str = r#"
#[tokio::main]
async fn main() -> doudou_db::Result<()> {
    let db = doudou_db::Db::connect(&std::env::args().nth(1).unwrap()).await?;
    for number in 0..5_i64 {
        assert!(db.execute("SELECT 1 / 0", ()).await.is_err());
        let read = db.transaction(async |db| db.query::<i64>("SELECT ?", (number,)).await);
        assert_eq!(read.await?, [number]);
    }
    Ok(())
}"#;

/// Returns the standard output and the standard error of a command that must succeed.
fn run(command: &mut Command) -> [String; 2] {
    let output = command.output().unwrap();
    let texts = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    assert!(output.status.success(), "{command:?}: {}", texts[1]);
    texts
}

/// Copies sqlx-postgres to `copy`, with each alteration behind the variable `ALTERATION`.
fn copy_driver(copy: &Path) {
    let [metadata, _] = run(Command::new(env!("CARGO")).args(["metadata", "--offline"]));
    let metadata: serde_json::Value = metadata.parse().unwrap();
    let mut packages = metadata["packages"].as_array().unwrap().iter();
    let driver = packages.find(|package| package["name"] == "sqlx-postgres").unwrap();
    let original = Path::new(driver["manifest_path"].as_str().unwrap()).parent().unwrap();
    run(Command::new("cp").arg("-rT").args([original, copy]));
    let replace = |file: &str, old: &str, new: &str| {
        let file = copy.join("src/connection").join(file);
        let code = fs::read_to_string(&file).unwrap();
        assert!(code.contains(old), "sqlx no longer has `{old}`");
        fs::write(file, code.replacen(old, new, 1)).unwrap();
    };
    for (name, file, line, code) in ALTERATIONS {
        replace(
            file,
            line,
            &format!("if std::env::var(\"ALTERATION\").unwrap() == {name:?} {{ {code} }} {line}"),
        );
    }
}

#[tokio::test]
#[ignore = "compiles sqlx and the ORM again; `tests/run --soak drivers` runs it"]
async fn queries_work_with_a_warning() {
    needs!(Postgres);
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let package = Path::new(env!("CARGO_TARGET_TMPDIR")).join("altered-sqlx");
    fs::create_dir_all(package.join("src")).unwrap();
    copy_driver(&package.join("driver"));
    let manifest = format!(
        "package = {{ name = 'altered', edition = '2024' }}
        workspace.exclude = ['driver']
        profile.dev.debug = false
        patch.crates-io.sqlx-postgres.path = 'driver'
        [dependencies]
        tokio = '1'
        doudou-db = {{ path = {:?}, default-features = false, features = ['pipeline', 'postgres'] }}",
        root.join("doudou-rt/db")
    );
    fs::write(package.join("Cargo.toml"), manifest).unwrap();
    fs::write(package.join("src/main.rs"), PROGRAM).unwrap();
    fs::copy(root.join("Cargo.lock"), package.join("Cargo.lock")).unwrap();
    run(Command::new(env!("CARGO"))
        .args(["build", "--offline", "--target-dir=../.."])
        .current_dir(&package));

    let database = servers()[0].database("altered").await;
    for name in ALTERATIONS.iter().map(|alteration| alteration.0).chain(["none"]) {
        let mut program = Command::new(package.join("../../debug/altered"));
        let log =
            run(program.arg(&database.url).envs([("ALTERATION", name), ("DB_PIPELINE", "true")]))
                .concat();
        assert_eq!(log.contains("failed its self-test"), name != "none", "{name}: {log}");
        assert!(name == "none" || log.contains(name), "{name}: {log}");
    }
}
