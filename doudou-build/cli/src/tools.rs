//! Runs other programs, always without a shell.

use std::fs::File;
use std::io;
use std::io::{Seek as _, Write as _};
use std::path::Path;
use std::process::{Command, Stdio};

use doudou_text::shell;

use crate::files::TextFile;
use crate::outcome::{Failure, Outcome, Result, failure};
use crate::output;

/// Returns the page that explains how to install a program.
pub(crate) fn install_page(program: &str) -> Option<&'static str> {
    match program {
        "cargo" | "rustc" => Some("https://rustup.rs"),
        "docker" => Some("https://docs.docker.com/engine/install"),
        "git" => Some("https://git-scm.com/downloads"),
        "kubectl" => Some("https://kubernetes.io/docs/tasks/tools"),
        _ => None,
    }
}

/// Describes a program that couldn't be started.
pub(crate) fn not_started(command: &Command, error: &io::Error) -> Failure {
    let program = command.get_program().to_string_lossy();
    if error.kind() != io::ErrorKind::NotFound {
        return failure!("can't start `{program}`: {error}");
    }
    let help = install_page(&program).map(|page| format!("install it: {page}"));
    Failure { help, ..failure!("`{program}` is not installed, or not on PATH") }
}

/// Returns the standard output of a program. A failure contains its standard error.
pub(crate) fn capture(command: &mut Command) -> Result<String> {
    let output = command.stdin(Stdio::null()).output();
    let output = output.map_err(|error| not_started(command, &error))?;
    if !output.status.success() {
        let reason = String::from_utf8_lossy(&output.stderr);
        let reason = reason.trim().trim_start_matches("error: ");
        return Err(failure!("`{}` failed: {reason}", words(command, 2)));
    }
    Ok(String::from_utf8_lossy(&output.stdout).trim_end().to_owned())
}

/// Returns the version of rustc or cargo.
pub(crate) fn version(program: &str) -> Result<String> {
    let line = capture(Command::new(program).arg("--version"))?;
    Ok(line.split(' ').nth(1).unwrap_or_default().to_owned())
}

/// Prints a command line and runs it on the terminal. Returns whether it succeeded.
pub(crate) fn show_and_run(command: &mut Command) -> Result<bool> {
    output::bold(words(command, usize::MAX));
    command.status().map(|status| status.success()).map_err(|error| not_started(command, &error))
}

/// Replaces this process with another program. On Windows, runs the program and exits with its exit
/// code. Returns only if the program can't be started.
pub(crate) fn hand_over(command: &mut Command) -> Result<Outcome> {
    #[cfg(unix)]
    let error = std::os::unix::process::CommandExt::exec(command);
    #[cfg(not(unix))]
    let error = match command.status() {
        Ok(status) => std::process::exit(status.code().unwrap_or(2)),
        Err(error) => error,
    };
    Err(not_started(command, &error))
}

/// Formats at most `limit` words of a command line.
fn words(command: &Command, limit: usize) -> String {
    let words = [command.get_program()].into_iter().chain(command.get_args()).take(limit);
    words.map(|word| shell_word(&word.to_string_lossy())).collect::<Vec<_>>().join(" ")
}

/// Quotes a word so that it can be pasted into a POSIX shell, or on Windows into PowerShell.
pub(crate) fn shell_word(word: &str) -> String {
    // In PowerShell, `@name` stands for the values of a variable.
    let is_plain = !word.is_empty()
        && !word.starts_with('@')
        && word.chars().all(|c| c.is_alphanumeric() || "-_./:=,@".contains(c));
    if is_plain { word.to_owned() } else { shell::quote(word) }
}

/// Formats the edited text, if rustfmt is installed and wouldn't change the original.
pub(crate) fn formatted(mut file: TextFile, edition: &str) -> TextFile {
    let folder = file.path.parent().map_or_default(Path::to_owned);
    let was_formatted = rustfmt(&file.text, edition, &folder).as_ref() == Some(&file.text);
    if was_formatted && let Some(text) = rustfmt(&file.edited(), edition, &folder) {
        file.set(&text);
    }
    file
}

/// Formats a text with rustfmt, run in `folder`. Returns `None` if that fails.
fn rustfmt(text: &str, edition: &str, folder: &Path) -> Option<String> {
    // From standard input, rustfmt doesn't follow `mod` items into other files.
    let mut input: File = tempfile::tempfile().ok()?;
    input.write_all(text.as_bytes()).ok()?;
    input.rewind().ok()?;

    let mut command = Command::new("rustfmt");
    command.args(["--edition", edition]).current_dir(folder).stdin(input);
    let output = command.output().ok()?;
    if !output.status.success() {
        return None;
    }
    String::from_utf8(output.stdout).ok()
}
