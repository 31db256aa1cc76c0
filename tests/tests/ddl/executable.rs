//! Finds the program `doudou-ddl`.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

/// Builds the program and returns its path.
pub(crate) fn executable() -> &'static Path {
    static PATH: OnceLock<PathBuf> = OnceLock::new();
    PATH.get_or_init(|| {
        // `tests/run` has built it already. Building it alone would compile its dependencies again.
        if std::env::var_os("DOUDOU_WORKSPACE_BUILT").is_some() {
            return Path::new(env!("CARGO_BIN_EXE_kitchen-sink")).with_file_name("doudou-ddl");
        }
        let output = Command::new(env!("CARGO"))
            .args(["build", "--offline", "--quiet", "--message-format=json-render-diagnostics"])
            .args(["--package=doudou-ddl", "--bin=doudou-ddl"])
            .output()
            .unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let lines = output.stdout.split(|byte| *byte == b'\n');
        let messages =
            lines.filter_map(|line| serde_json::from_slice::<serde_json::Value>(line).ok());
        let mut executables =
            messages.filter_map(|message| Some(message["executable"].as_str()?.into()));
        executables.next_back().unwrap()
    })
}
