//! What `tests/run` selects and installs.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;

use crate::repository::{read, root};

/// Runs a shell command, and returns whether it succeeded, with the words of its output.
fn shell(folder: &Path, line: &str) -> (bool, String) {
    let mut shell = Command::new("sh");
    shell.args(["-c", &format!("exec 2>&1; {line}")]).env("ROOT", root()).current_dir(folder);
    let output = shell.env_remove("DOUDOU_DATABASES").output().unwrap();
    let words: Vec<_> = str::from_utf8(&output.stdout).unwrap().split_whitespace().collect();
    (output.status.success(), words.join(" "))
}

#[test]
fn changed_paths_select_their_parts() {
    let folder = tempfile::tempdir().unwrap();
    let run = |line: &str| {
        let (is_success, output) = shell(folder.path(), line);
        assert!(is_success, "{line}: {output}");
        output
    };
    run(
        r#"git init -q && mkdir -p .github tests/orm && cp -r "$ROOT"/tests/run "$ROOT"/tests/suite tests
        echo a >.github/a.yml && git add . && git -c user.name=a -c user.email=a@a commit -qm a"#,
    );
    let all = run("tests/run --list");
    for (change, expected) in [
        ("true", "no part is selected"),
        ("echo b >.github/a.yml", "fmt core clippy repository workflows"),
        ("touch 'tests/orm/a 表.rs'", "fmt core clippy orm distributed orm-sqlx repository timed"),
        (
            "git mv .github/a.yml tests/orm",
            "fmt core clippy orm distributed orm-sqlx repository workflows timed",
        ),
        ("touch tests/orm/a.rs unknown", &all),
        ("echo >>tests/suite/parts.sh", &all),
    ] {
        let selected =
            run(&format!("mkdir -p tests/orm && {change} && tests/run --changed HEAD --list"));
        assert_eq!(selected, expected, "{change}");
        run("git reset -q --hard && git clean -qfd");
    }
    let refusal = shell(folder.path(), "tests/run --changed nowhere --list");
    assert_eq!(refusal, (false, "error: git knows no commit `nowhere`".to_owned()));
}

/// A misspelt part would be left out silently.
#[test]
fn the_table_of_changes_has_existing_paths_and_parts() {
    let script = read("tests/suite/changed.sh");
    let (_, all) = shell(root(), "tests/run --list");
    for row in script.split("CONCERNS='\n").nth(1).unwrap().split("\n'").next().unwrap().lines() {
        let (patterns, parts) = row.split_once(':').unwrap();
        let (exist, listing) = shell(root(), &format!("ls -d {patterns}"));
        assert!(exist, "{listing}");
        for part in parts.split_whitespace() {
            assert!(all.split(' ').any(|known| known == part), "there is no part `{part}`");
        }
    }
}

#[test]
fn a_selected_database_is_required() {
    let packages = |databases: &str| {
        shell(root(), &format!("DOUDOU_DATABASES={databases} tests/run --packages orm"))
    };
    assert!(
        packages("mariadb").1.contains("mariadb") && !packages("mariadb").1.contains("postgres")
    );
    for wrong in ["mysql,oracle", "'mysql postgres'", "mysql,"] {
        assert!(!packages(wrong).0, "{wrong}");
    }
    // With these stand-ins, the step neither installs nor compiles anything.
    let bin = tempfile::tempdir().unwrap();
    let line = r#"for program in apt-get cargo sudo; do ln -s /bin/true $program; done
        PATH=$PWD:$PATH DOUDOU_MYSQLD=/absent "$ROOT/.ci/run" mysql-orm"#;
    let (is_success, output) = shell(bin.path(), line);
    assert!(
        !is_success && output.contains("MySQL is selected, but /absent is missing"),
        "{output}"
    );
}

#[test]
fn on_a_terminal_packages_are_installed_only_after_a_yes() {
    for (answer, installs) in [("", false), ("n", false), ("y", true)] {
        let bin = tempfile::tempdir().unwrap();
        // Python appears to be missing, and the installation fails after leaving a mark.
        for name in ["python3", "apt-get", "sudo"] {
            let program = bin.path().join(name);
            fs::write(&program, "#!/bin/sh\ntouch \"$0.called\"; exit 1\n").unwrap();
            fs::set_permissions(program, fs::Permissions::from_mode(0o755)).unwrap();
        }
        let line =
            format!("echo {answer} | PATH=$BIN:$PATH script -qec 'tests/run documents' /dev/null");
        let mut shell = Command::new("sh");
        let output =
            shell.args(["-c", &line]).env("BIN", bin.path()).current_dir(root()).output().unwrap();
        let text = String::from_utf8_lossy(&output.stdout);
        assert!(
            !output.status.success() && text.contains("missing: python3 python3-venv"),
            "{text}"
        );
        let was_called =
            ["apt-get.called", "sudo.called"].iter().any(|mark| bin.path().join(mark).exists());
        assert_eq!(was_called, installs, "{text}");
    }
}
