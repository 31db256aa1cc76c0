//! `new`.

use doudou_test_support::mysql_server::{self, on_a_thread};
use doudou_test_support::postgres_server;

use crate::support::{Folder, assert_has, before_and_after, repository, styles};

#[test]
fn existing_files_stay() {
    let folder = Folder::empty();
    folder.write("shop/.env", "mine");
    folder.expect(2, "doudou new shop", &["not an empty folder"]);
    folder.expect(0, "doudou svc init shop", &["kept: .env\n", "17 files"]);
    assert_eq!(folder.read("shop/.env"), "mine");
    assert!(folder.has("shop/.git"));
    assert!(!folder.read("shop/Cargo.toml").contains("metadata"));
    assert_has(&folder.read("shop/Dockerfile"), &[" GDD_LOAD_SHEDDING=on DB_TIMEOUT_MS=30000\n"]);
    folder.run(0, r#"grep -F "rust:$(rustc -V | cut -d' ' -f2 | grep -v -e -)" shop/Dockerfile"#);
    folder.write("shop/.gitignore", "/target");
    folder.expect(
        0,
        "cd shop && rm Dockerfile src/shop.rs && doudou new .",
        &["Added 1 file", "git ignores them"],
    );
    assert!(folder.has("shop/Dockerfile") && !folder.has("shop/src/shop.rs"));
}

#[test]
fn a_kind_of_database_sets_the_driver_and_both_urls() {
    let folder = Folder::empty();
    for (kind, feature, url, image) in [
        ("MySQL", "db-mysql", "mysql://root@127.0.0.1:3306/", "mysql:8.4"),
        ("postgres", "db-postgres", "postgres://postgres@127.0.0.1:5432/", "postgres:17"),
    ] {
        folder.run(0, &format!("rm -rf shop && doudou new shop --database {kind}"));
        let manifest = folder.read("shop/Cargo.toml");
        assert!(manifest.contains(feature) && !manifest.contains("sqlite"), "{manifest}");
        let urls = [format!("\nDATABASE_URL={url}shop\n"), format!("\nDB_TEST_URL={url}\n")];
        assert_has(&folder.read("shop/.env"), &[&urls[0], &urls[1]]);
        assert_has(&folder.read("shop/.github/workflows/ci.yml"), &[&format!("image: {image}")]);
    }
    folder.expect(2, "doudou new crm --database mysql --tables a", &["its URL"]);
    folder.run(0, "doudou new crm --database sqlite && grep '^DATABASE_URL=sqlite:' crm/.env");
}

#[test]
fn the_sample_is_tested_on_the_server_of_an_empty_database() {
    let mysql: Vec<_> =
        mysql_server::servers().map(|server| on_a_thread(server.database("new"))).collect();
    let postgres =
        postgres_server::servers().iter().map(|server| on_a_thread(server.database("new")));
    let postgres: Vec<_> = postgres.collect();
    for url in mysql
        .iter()
        .map(|database| &database.url)
        .chain(postgres.iter().map(|database| &database.url))
    {
        let mut folder = Folder::empty();
        folder.expect(0, &format!("doudou new servershop --database '{url}'"), &["no tables"]);
        folder.enter("servershop");
        assert!(!folder.read("Cargo.toml").contains("external-tables"));
        folder.share_build(".");
        folder.expect(0, "cargo test --test api", &["2 passed"]);
        folder.expect(101, "DB_TEST_URL=oracle://a cargo test --test api", &["unsupported"]);
        folder.expect(0, "doudou ddl sync && doudou ddl check", &["DATABASE_URL in .env.local"]);
    }
}

#[test]
fn a_project_starts_from_the_tested_versions() {
    let checksums = |lock: &str| {
        lock.lines()
            .filter(|line| line.starts_with("checksum"))
            .map(str::to_owned)
            .collect::<Vec<_>>()
    };
    let tested = checksums(&std::fs::read_to_string(repository().join("Cargo.lock")).unwrap());
    let folder = Folder::empty();
    folder.run(0, "doudou new shop && doudou new system --workspace && doudou new system/orders");
    for project in ["shop", "system"] {
        let lock = format!("{project}/Cargo.lock");
        assert_eq!(checksums(&folder.read(&lock)), tested);
        folder.run(0, &format!("cd {project} && cargo tree"));
        assert!(checksums(&folder.read(&lock)).iter().all(|checksum| tested.contains(checksum)));
    }
    let resolved = folder.read("system/Cargo.lock");
    folder.run(0, "doudou new system/billing");
    assert_eq!(folder.read("system/Cargo.lock"), resolved);
    assert!(!folder.has("system/orders/Cargo.lock"));
}

#[test]
fn git_ignores_no_source_of_a_vendored_crate() {
    let folder = Folder::empty();
    folder.run(0, "doudou new shop");
    let ignored = folder.run(0, "cd shop && git check-ignore target/a vendor/cc/src/target/a.rs");
    assert_eq!(ignored, "target/a\n");
}

#[test]
fn names_are_checked() {
    let folder = Folder::empty();
    for name in ["api", "svc", "type", "self", "tokio", "doudou-rt", "1st", "a b", "书店", "a-"] {
        folder.expect(2, &format!("doudou new '{name}'"), &[name, "help:"]);
    }
    assert_eq!(folder.run(0, "ls -A"), "");
    for (name, service) in [("app", "AppService"), ("deep/WebShop", "WebShop")] {
        folder.run(
            0,
            &format!(
                "doudou new {name} && cd {name} && cargo fmt --check && doudou generate --check"
            ),
        );
        assert_has(
            &folder.read(&format!("{name}/.env")),
            &["\nDB_TIMEOUT_MS=30000\n", "\nGDD_LOAD_SHEDDING=on\n"],
        );
        assert_has(&folder.read(&format!("{name}/src/svc.rs")), &[&format!("trait {service} ")]);
    }
}

#[test]
fn a_package_joins_its_workspace() {
    for marked in [
        "# é\n[workspace] # all\n«members = [\"apps/shop\"]\n»resolver = \"3\"\n",
        "[workspace]\nmembers = [«\"apps/shop\"»]",
        "[workspace]\nmembers = ['a'«, \"apps/shop\"»] # 书\n",
        "[workspace]\nmembers = [\n    \"a\", # first\n«    \"apps/shop\",\n»]\n",
        "[workspace]\nmembers = [\"apps/*\"]\n",
        "[workspace]\nexclude = [\"apps\"]\n",
    ]
    .into_iter()
    .flat_map(styles)
    {
        let folder = Folder::empty();
        let (before, after) = before_and_after(&marked);
        folder.write("Cargo.toml", &before);
        folder.run(0, "doudou new apps/shop");
        let manifest = folder.read("Cargo.toml");
        let added = manifest.strip_prefix(&after).unwrap().trim();
        assert_eq!(added.starts_with("[workspace.dependencies]"), !marked.contains("exclude"));
        assert_eq!(manifest.contains('\r'), before.contains('\r'));
        assert_eq!(folder.has("Dockerfile"), !marked.contains("exclude"));
        assert_eq!(folder.has(".gitignore"), folder.has("Dockerfile"));
        assert_ne!(folder.has("Dockerfile"), folder.has("apps/shop/Dockerfile"));
    }
}

#[test]
fn the_crates_come_from_the_source_of_the_command() {
    let folder = Folder::empty();
    folder.run(0, r#"mkdir -p cargo/bin && cp "$BIN/doudou" cargo/bin"#);
    for (name, source, flags, expected) in [
        (
            "a",
            "git+https://example.com/d?branch=b#abc",
            "",
            r#"git = "https://example.com/d", rev = "abc""#,
        ),
        ("b", "registry+https://example.com/index", "", "version = "),
        (
            "c",
            "registry+https://example.com/index",
            "--doudou ssh://example.com/d#f",
            r#"git = "ssh://example.com/d", rev = "f""#,
        ),
    ] {
        folder.write(
            "cargo/.crates2.json",
            &format!(r#"{{"installs": {{"doudou 0.1.0 ({source})": {{}}}}}}"#),
        );
        folder.run(0, &format!("cargo/bin/doudou new {name} {flags}"));
        assert_has(
            &folder.read(&format!("{name}/Cargo.toml")),
            &[&format!("doudou-rt = {{ {expected}")],
        );
    }
    folder.expect(2, "cd a && doudou push", &["cargo update"]);
    folder.run(0, "cd a && : > Cargo.lock && doudou push");
    assert_eq!(folder.calls(), ["docker build -t a --build-arg SERVICE=a ."]);
    folder.expect(1, "cd a && GDD_PORT=0 doudou doctor", &["different sources"]);
    folder.expect(2, "doudou new d --doudou nowhere", &["neither a checkout"]);
}

#[test]
fn a_workspace_gives_its_members_one_source_and_distinct_ports() {
    let mut folder = Folder::empty();
    let output =
        folder.run(0, "doudou new team --workspace --doudou 'https://example.com/d?tag=v1'");
    assert!(!output.contains("warning"), "{output}");
    folder.enter("team");
    let adding = "doudou new users && doudou new deep/orders && test -d .git";
    folder.expect(0, adding, &["crates from https://example.com/d?tag=v1, and this command"]);
    assert_has(&folder.read("Cargo.toml"), &[r#"["users", "deep/orders"]"#, "[profile.dev]"]);
    assert_eq!(folder.run(0, "doudou source"), "https://example.com/d?tag=v1\n");
    assert_has(&folder.read("users/Cargo.toml"), &["doudou-rt = { workspace = true"]);
    assert_has(&folder.read("users/.env"), &["GDD_PORT=6060"]);
    assert_has(&folder.read("deep/orders/.env"), &["GDD_PORT=6061"]);
    assert_has(&folder.read("deep/orders/README.md"), &["localhost:6061/"]);
    assert!(!folder.has("users/.github") && !folder.has("users/.git"));

    folder.expect(2, "doudou new inner --workspace", &["can't be nested"]);
    folder.expect(2, "cd users && doudou new . --workspace", &["is a package"]);
    folder.expect(0, "rm -r .github && doudou new stock && doudou new .", &["Added 1 file"]);
    assert!(folder.has(".github/workflows/ci.yml") && !folder.has("inner"));
}

/// Runs the workflow's own script, as the runner does.
#[test]
fn the_workflow_fails_on_a_breaking_change() {
    let folder = Folder::project("shop");
    let workflow = folder.read(".github/workflows/ci.yml");
    let workflow = doudou_build::tooling::read_value(workflow.as_bytes()).unwrap();
    let steps = workflow["jobs"]["check"]["steps"].as_array().unwrap();
    assert!(steps.iter().any(|step| step["run"] == "cargo test --workspace"));
    folder.write("../step", steps.last().unwrap()["run"].as_str().unwrap());
    folder.run(0, "git add . && git -c user.name=a -c user.email=a@example.com commit -m a");
    folder.expect(0, "BASE=HEAD bash -e ../step", &["0 breaking changes"]);
    folder.replace("src/svc.rs", "/books/{id}", "/book/{id}");
    folder.expect(1, "BASE=HEAD bash -e ../step", &["1 breaking change"]);
    folder.expect(0, &format!("BASE={} bash -e ../step", "0".repeat(40)), &["no earlier commit"]);
}

/// Returns the crates that a package compiles twice in one version, as for its build script and
/// for its program.
fn compiled_twice(folder: &Folder, options: &str) -> Vec<String> {
    let tree = format!("cargo tree --quiet --duplicates --depth 0 --edges no-dev {options}");
    let tree = folder.run(0, &tree);
    let crates: Vec<&str> = tree.lines().filter(|line| !line.is_empty()).collect();
    let twice = crates.windows(2).filter(|pair| pair[0] == pair[1]);
    twice.map(|pair| pair[0].split(' ').next().unwrap().to_owned()).collect()
}

#[test]
fn a_newcomer_compiles_one_driver_and_little_twice() {
    let folder = Folder::project("shop");
    let tree = folder.run(0, "cargo tree");
    let crates = ["sqlx-sqlite", "sqlx-mysql", "sqlx-postgres", "rustls"];
    assert_eq!(crates.map(|name| tree.contains(name)), [true, false, false, false]);
    // A planner in the build script would be a second copy of doudou-schema.
    assert_eq!(compiled_twice(&folder, ""), [""; 0]);
    assert!(!tree.contains("doudou-ddl v"), "the struct writer is compiled: {tree}");

    let command = format!("--locked --manifest-path '{}/Cargo.toml'", env!("CARGO_MANIFEST_DIR"));
    // The macros of protox need it with other features.
    assert_eq!(compiled_twice(&folder, &command), ["either"]);
    for package in ["doudou-ddl", "example-svc"] {
        let options = format!("{command} --package {package}");
        assert_eq!(compiled_twice(&folder, &options), [""; 0], "{package}");
    }
}
