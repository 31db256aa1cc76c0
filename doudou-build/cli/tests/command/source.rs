//! The source of the doudou crates: a project must build on other machines.

use crate::support::{Folder, assert_has, repository, styles};

#[test]
fn a_command_from_a_published_checkout_writes_its_commit() {
    let folder = Folder::empty();
    folder.write("checkout/doudou-rt/Cargo.toml", "");
    let checkout =
        url::Url::from_file_path(folder.current.join("checkout/doudou-build/cli")).unwrap();
    let record = format!(r#"{{"installs": {{"doudou 0.1.0 (path+{checkout})": {{}}}}}}"#);
    folder.write("cargo/.crates2.json", &record);
    folder.run(0, r#"mkdir cargo/bin && cp "$BIN/doudou" cargo/bin"#);
    let git = |line: &str| folder.run(0, &format!("cd checkout && git {line}"));
    git("init && git add . && git -c user.name=a -c user.email=a@example.com commit -m a");
    let commit = git("rev-parse HEAD").trim().to_owned();
    let is_local = |name: &str| {
        let output = folder.run(0, &format!("cargo/bin/doudou new {name}"));
        let is_local = folder.read(&format!("{name}/Cargo.toml")).contains("path =");
        assert_eq!(output.contains("colleagues and CI can't build it"), is_local, "{output}");
        is_local
    };

    git("remote add origin https://ada:secret@example.com/d.git");
    assert!(is_local("unpushed"));
    git("update-ref refs/remotes/origin/main HEAD");
    for (name, remote, url) in [
        ("web", "https://ada:secret@example.com/d.git", "https://example.com/d.git"),
        ("token", "https://secret@example.com/d.git", "https://example.com/d.git"),
        ("shell", "git@example.com:team/d.git", "ssh://git@example.com/team/d.git"),
    ] {
        git(&format!("remote set-url origin {remote}"));
        assert!(!is_local(name));
        let source = folder.run(0, &format!("cd {name} && doudou source"));
        assert_eq!(source, format!("{url}#{commit}\n"));
        folder.run(
            1,
            &format!("grep -r --exclude-dir=.git -e 'my work' -e ':secret' -e 'secret@' {name}"),
        );
    }
    // The colleague's command may come from another URL of the same commit.
    folder.expect(0, "cd web && GDD_PORT=0 ../cargo/bin/doudou doctor", &["same source"]);
    let install = format!("--git https://example.com/d.git --rev {commit} doudou");
    folder.expect(1, "cd web && GDD_PORT=0 doudou doctor", &[&install]);

    folder.write("checkout/doudou-rt/Cargo.toml", "# changed");
    assert!(is_local("changed"));
    git("checkout . && git remote set-url origin /srv/doudou.git");
    assert!(is_local("folder"));
    folder.run(0, "mv checkout elsewhere");
    folder.expect(1, "cd folder && GDD_PORT=0 doudou doctor", &["doudou source URL#COMMIT"]);
    folder.expect(0, "cd folder && doudou source https://example.com/d", &["Changed Cargo.toml"]);
}

#[test]
fn a_new_source_leaves_no_path_in_a_workspace() {
    let folder = Folder::workspace(&["users", "orders"]);
    let find_path = format!("grep -rlF '{}' .", repository().display());
    folder.run(0, "doudou link orders users");
    assert_eq!(folder.run(0, &find_path), "./Cargo.toml\n");
    folder.expect(0, "GDD_PORT=0 doudou doctor", &["warning  the project uses the checkout"]);
    folder.run(0, "doudou source 'https://example.com/d#abc'");
    folder.run(1, &find_path);
    folder.expect(0, "doudou source 'https://example.com/d#abc'", &["No manifest changed"]);
    folder.expect(2, "doudou source nowhere", &["neither a checkout"]);
    assert_has(&folder.read("Cargo.toml"), &[r#"rev = "abc", package = "doudou-ddl-codegen" }"#]);
}

#[test]
fn every_way_to_write_a_dependency_is_changed() {
    let before = r#"package = { name = "app", edition = "2024" }
[dependencies]
rt = { package = "doudou-rt", git = "https://old.example.com", branch = "b", features = ["db"] } # é
other = { git = "https://old.example.com" }
[target.'cfg(unix)'.dev-dependencies]
doudou-db = "0.1"
[build-dependencies]
doudou-build.git = "https://old.example.com"
doudou-build.tag = "t"
[build-dependencies.doudou-ddl]
    version = "0.1"
    default-features = false
    path = "/gone"
"#;
    let after = r#"package = { name = "app", edition = "2024" }
[dependencies]
rt = { git = "https://example.com/d", rev = "a", package = "doudou-rt", features = ["db"] } # é
other = { git = "https://old.example.com" }
[target.'cfg(unix)'.dev-dependencies]
doudou-db = { git = "https://example.com/d", rev = "a" }
[build-dependencies]
doudou-build.git = "https://example.com/d"
doudou-build.rev = "a"
[build-dependencies.doudou-ddl]
    git = "https://example.com/d"
    rev = "a"
    default-features = false
"#;
    for (before, after) in styles(before).into_iter().zip(styles(after)) {
        let folder = Folder::empty();
        folder.write("src/lib.rs", "");
        folder.write("Cargo.toml", &before);
        folder.run(0, "doudou source 'https://example.com/d#a'");
        assert_eq!(folder.read("Cargo.toml"), after);
    }
}
