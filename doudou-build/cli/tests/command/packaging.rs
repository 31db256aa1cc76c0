//! The ways in which users get the crates: as packages, from git, and with `cargo install`.

use std::fs;
use std::path::Path;

use serde_json::Value;
use url::Url;

use crate::support::{Folder, assert_has, repository};

/// Lists the name and the folder of each published crate.
fn crates(folder: &Folder) -> Vec<(String, String)> {
    let command = "cargo metadata -q --no-deps --format-version 1";
    let metadata = folder.run(0, &format!("cd '{}' && {command}", repository().display()));
    let metadata: Value = metadata.parse().unwrap();
    let published = metadata["packages"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|package| package["publish"].is_null());
    let text = |value: &Value| value.as_str().unwrap().trim_end_matches("/Cargo.toml").to_owned();
    published.map(|package| (text(&package["name"]), text(&package["manifest_path"]))).collect()
}

/// Commits a folder to a new repository, and fetches that into cargo's cache. Returns its URL.
///
/// The same files give the same URL and commit, so a second run compiles nothing.
fn publish(folder: &Folder, files: &Path, name: &str) -> Url {
    let git = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    let script = format!(
        "export GIT_DIR='{}' GIT_CONFIG_GLOBAL=/dev/null GIT_COMMITTER_DATE=2025-01-01T00:00:00Z
        unset GIT_INDEX_FILE
        rm -rf \"$GIT_DIR\" && git init -q --bare && cd '{}' && export GIT_WORK_TREE=. &&
        git add -A && git -c user.name=test -c user.email=test@example.com commit -qm Publish \
            --date $GIT_COMMITTER_DATE",
        git.display(),
        files.display(),
    );
    folder.run(0, &script);
    let url = Url::from_file_path(git).unwrap();
    // Offline, cargo refuses even a local URL. A request for a missing package fetches the
    // repository and fails before any registry is contacted.
    let manifest = format!("package.name = 'fetch'\ndependencies.missing.git = '{url}'");
    folder.write("fetch/Cargo.toml", &manifest);
    folder.write("fetch/src/lib.rs", "");
    folder.expect(101, "cd fetch && CARGO_NET_OFFLINE=false cargo fetch", &["no matching package"]);
    url
}

/// Packs the crates, compares them with their sources, and returns a project that uses them. It
/// takes them through git, so that one project covers both ways.
fn project_on_packed_crates(name: &str) -> Folder {
    let mut folder = Folder::empty();
    let crates = crates(&folder);
    let root = repository().display();
    let selection: Vec<_> = crates.iter().map(|(name, _)| format!("-p {name}")).collect();
    let pack = format!(
        "cargo package --manifest-path '{root}/Cargo.toml' {} --no-verify --allow-dirty \
         --exclude-lockfile --target-dir packed && mkdir unpacked",
        selection.join(" ")
    );
    folder.run(0, &pack);
    for (name, source) in &crates {
        let name = format!("{name}-{}", env!("CARGO_PKG_VERSION"));
        // The comparison also covers the two programs, which the service doesn't compile.
        let script = format!(
            "set -e; tar xzf packed/package/{name}.crate -C unpacked; cd unpacked/{name}
            rm -f .cargo_vcs_info.json
            for file in LICENSE-MIT LICENSE-APACHE; do cmp $file '{root}'/$file; done
            test -s README.md
            ! grep -qF '[features]' Cargo.toml || grep -qF '[package.metadata.docs.rs]' Cargo.toml
            for it in src templates README.md; do test ! -e '{source}'/$it || diff -r $it '{source}'/$it; done"
        );
        folder.run(0, &script);
    }
    let url = publish(&folder, &folder.current.join("unpacked"), &format!("crates-of-{name}"));
    folder.run(0, &format!("doudou new {name} --doudou {url}"));
    folder.enter(name);
    // Packed crates depend on each other through the registry.
    let libraries = crates.iter().filter(|(name, _)| name != "doudou");
    let patches: Vec<_> = libraries.map(|(name, _)| format!("{name}.git = '{url}'\n")).collect();
    let manifest = folder.read("Cargo.toml") + "\n[patch.crates-io]\n" + &patches.concat();
    folder.write("Cargo.toml", &manifest);
    folder
}

#[test]
fn the_packed_crates_have_their_sources_and_find_each_other() {
    project_on_packed_crates("sealed-shop").expect(0, "cargo tree", &["doudou-db v"]);
}

#[test]
#[ignore = "compiles all crates again; `tests/run --soak` runs it"]
fn a_service_runs_on_the_packed_crates_from_a_git_url() {
    let folder = project_on_packed_crates("packed-shop");
    folder.expect(0, "cargo test --test api", &["test result: ok. 2 passed"]);
}

#[test]
fn cargo_resolves_every_library_from_the_git_url_of_the_repository() {
    let mut folder = Folder::empty();
    let url = publish(&folder, repository(), "doudou-repository");
    folder.run(0, &format!("doudou new git-shop --doudou {url}"));
    folder.enter("git-shop");
    // As the client crate of `doudou link` does.
    folder.replace(
        "Cargo.toml",
        "doudou-build =",
        &format!("doudou-link.git = '{url}'\ndoudou-build ="),
    );
    let registries = format!("[dependencies]\ndoudou-registries.git = '{url}'");
    folder.replace("Cargo.toml", "[dependencies]", &registries);
    // A project may use the whole crate, which depends on the generator.
    folder.replace("Cargo.toml", r#"package = "doudou-ddl-codegen""#, "default-features = false");
    folder.replace("Cargo.toml", r#"features = ["db"#, r#"features = ["jobs", "db"#);
    let tree = folder.run(0, "cargo tree --prefix none");
    assert!(!tree.contains("warning:") && !tree.contains("error:"), "{tree}");
    for (name, _) in crates(&folder).iter().filter(|(name, _)| name != "doudou") {
        let line = tree.lines().find(|line| line.starts_with(&format!("{name} v")));
        assert_has(line.unwrap_or(name), &[url.as_str()]);
    }
}

#[test]
fn the_documented_install_commands_do_not_optimise() {
    let read = |file| fs::read_to_string(repository().join(file)).unwrap();
    let manifest = toml_edit::Document::parse(read("Cargo.toml")).unwrap();
    assert_eq!(manifest["profile"]["tool"]["opt-level"].as_integer(), Some(0));
    let advice = "doudou new shop --doudou https://example.com/d && cd shop && doudou doctor";
    let advice = Folder::empty().run(1, advice);
    for text in
        [read("docs/tutorial/first-service.md"), read("docs/reference/doudou-ddl.md"), advice]
    {
        assert_has(&text, &["cargo install"]);
        for command in text.lines().filter(|line| line.contains("cargo install")) {
            assert_has(command, &["--profile tool"]);
        }
    }
}
