//! The commands that show a reviewer who can call what.

use crate::kubernetes::PUSH;
use crate::support::{Folder, assert_has, repository};

const COMMIT: &str =
    "git init -q && git add -A && git -c user.name=a -c user.email=a@example.com commit -qm a";

/// Returns the names of the methods to which the attribute on a line applies: the next one, or all
/// that don't override an attribute of the trait.
fn concerned<'a>(lines: &[&'a str], at: usize) -> Vec<&'a str> {
    let kind = lines[at].trim().split('(').next().unwrap();
    let mut names = Vec::new();
    let mut is_overridden = false;
    for line in lines[at + 1..].iter().map(|line| line.trim()) {
        is_overridden |= line.starts_with(kind) || line.starts_with("#[security(none)");
        if let Some(rest) = line.strip_prefix("async fn ") {
            let name = rest.split('(').next().unwrap();
            if lines[at].starts_with(' ') {
                return vec![name];
            }
            names.extend((!std::mem::take(&mut is_overridden)).then_some(name));
        }
    }
    names
}

/// Removes each guard of a file in turn. Returns their number.
fn remove_each_guard(folder: &Folder, package: &str, file: &str) -> usize {
    let text = folder.read(file);
    let lines: Vec<_> = text.lines().collect();
    let is_guard = |at: &usize| {
        ["#[security", "#[roles", "#[scopes", "#[callers"]
            .iter()
            .any(|attribute| lines[*at].trim().starts_with(attribute))
    };
    let guards: Vec<_> = (0..lines.len()).filter(is_guard).collect();
    for &at in &guards {
        folder.write(file, &[&lines[..at], &lines[at + 1..]].concat().join("\n"));
        let checked =
            folder.run(0, &format!("doudou generate -p {package} --check; echo \"exit $?\""));
        // This status is that of an error which the build would report.
        if !checked.contains("exit 2") {
            let output = folder.run(0, &format!("doudou diff -p {package} || true"));
            for name in concerned(&lines, at) {
                let is_named = output.lines().any(|line| line.contains(&format!("`{name}` now")));
                assert!(is_named, "{file} without line {}: `{name}` in\n{output}", at + 1);
            }
        }
    }
    folder.write(file, &text);
    guards.len()
}

#[test]
fn a_guard_that_is_removed_from_the_help_desk_or_from_conduit_is_noticed() {
    let root = repository().display();
    let mut desk = Folder::empty();
    desk.run(0, &format!("tar -cC '{root}/tests/apps' --exclude target desk | tar -x"));
    desk.enter("desk");
    desk.write("Cargo.toml", &desk.read("Cargo.toml").replace("../../..", &root.to_string()));
    desk.run(0, &format!("doudou generate -p tickets --check && {COMMIT}"));
    let of_desk = |name| remove_each_guard(&desk, name, &format!("{name}/src/svc.rs"));
    assert!(of_desk("tickets") >= 7 && of_desk("notify") >= 4);

    let conduit = Folder::project("conduit");
    conduit.run(0, &format!("rm -r src && cp -r '{root}'/tests/apps/conduit/src '{root}'/tests/apps/conduit/build.rs ."));
    conduit.run(0, &format!("doudou generate --check && {COMMIT}"));
    let of_conduit = |name| remove_each_guard(&conduit, "conduit", &format!("src/{name}/svc.rs"));
    assert!(["users", "articles", "comments"].map(of_conduit).iter().sum::<usize>() >= 10);
}

#[test]
fn diff_names_each_method_that_admits_more_callers() {
    const BEARER: &str = "#[security(bearer)]";
    let folder = Folder::project("office");
    let declare = |attributes: &str, more: &str| {
        let methods =
            format!("{attributes}\nasync fn remove(&self) -> doudou_rt::Result<()>;\n{more}");
        folder.write(
            "src/svc.rs",
            &format!("#[doudou_rt::service]\npub trait Office {{\n{methods}}}"),
        );
    };
    let new = "#[security(none)] async fn get_all(&self) -> doudou_rt::Result<()>;";
    for (before, after, more, expected) in [
        (r#"#[roles("A")]"#, "", "", "`remove` now requires no role instead of `A`"),
        (r#"#[roles("A")]"#, r#"#[roles("A", "B")]"#, "", "`A` or `B` instead of `A`"),
        (r#"#[scopes("a", "b")]"#, r#"#[scopes("a")]"#, "", "`bearer` with a instead of"),
        (r#"#[callers("a")]"#, r#"#[callers("a", "b")]"#, "", "now admits a, b instead of a"),
        (r#"#[callers("a")]"#, "", "", "`remove` now requires `bearer` instead of"),
        (r#"#[hidden] #[roles("A")]"#, "#[hidden]", "", "`remove` now requires no role"),
        ("", "#[expose]", "", "`remove` is now exposed"),
        ("", "", new, "`get_all` is new, and requires no credentials"),
        (r#"#[roles("A", "B")]"#, r#"#[roles("A")]"#, "", ""),
        ("", r#"#[scopes("a")]"#, &new.replace("none", "bearer"), ""),
    ] {
        declare(&format!("{BEARER} {before}"), "");
        folder.run(0, &format!("{COMMIT} --allow-empty"));
        declare(&format!("{BEARER} {after}"), more);
        let output = folder.run(0, "doudou diff || true");
        let wider: Vec<_> =
            output.lines().filter(|line| line.ends_with(" [wider access]")).collect();
        assert_eq!(wider.len(), usize::from(!expected.is_empty()), "{before}: {output}");
        wider.iter().for_each(|line| assert_has(line, &["src/svc.rs:", expected]));
    }
}

#[test]
fn the_methods_of_crud_reach_no_deployment_until_their_access_is_decided() {
    const UNDECIDED: &str = "`list_note` of office has `#[undecided_access]`";
    for (attributes, expected) in [
        ("", "say who may call it"),
        ("#[security(none)]", "say who may call it"),
        ("#[undecided_access] #[security(none)]", "say who may call it"),
        ("#[security(none | bearer)]", "say who may call it"),
        ("#[security(bearer)]", "every authenticated caller"),
        (r#"#[security(bearer)] #[scopes("a")]"#, "every authenticated caller"),
        (r#"#[security(bearer)] #[roles("ADMIN")]"#, ""),
    ] {
        let folder = Folder::project("office");
        let table = "#[derive(doudou_rt::Table)]\npub struct Note {\n    #[dd(pk, auto)]\n    pub id: u64,\n    pub text: String,\n}\n";
        folder.write("src/domain/mod.rs", &(folder.read("src/domain/mod.rs") + table));
        folder.replace("src/svc.rs", "pub trait", &format!("{attributes}\npub trait"));
        folder.run(0, PUSH);
        let output = folder.run(0, "doudou crud note");
        assert!(
            output.contains(expected) && output.contains("all rows") != expected.is_empty(),
            "{output}"
        );
        if !expected.is_empty() {
            folder.calls();
            for command in [PUSH, "doudou deploy", "doudou manifests", "doudou compose"] {
                folder.expect(2, command, &[UNDECIDED, "#[roles("]);
            }
            assert!(!folder.calls().concat().contains("build"));
            folder.write(".env.test", "");
            folder.run(0, "doudou compose --env test && doudou deploy --keep-image");
            folder
                .write("src/svc.rs", &folder.read("src/svc.rs").replace("#[undecided_access]", ""));
        }
        folder.run(0, "doudou deploy");
    }
}
