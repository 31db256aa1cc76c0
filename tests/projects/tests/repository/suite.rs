//! `tests/run` installs nothing against the user's will.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;

use crate::repository::root;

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
