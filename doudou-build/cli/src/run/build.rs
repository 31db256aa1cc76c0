//! Runs `cargo build` with the user's own settings, so that `cargo test` shares the result.

use std::io::{self, BufRead, BufReader};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::thread;

use serde_json::Value;

use super::inputs::Inputs;
use super::signals::{self, POLL_INTERVAL};
use crate::arguments::Run;
use crate::outcome::{Context, Failure, Result, failure};
use crate::project::{Package, Workspace};
use crate::{output, tools};

/// rustc's error code for missing trait items.
const MISSING_ITEMS: &str = "E0046";

/// The result of a run of cargo.
pub(super) struct Build {
    /// The executables, in the order of the targets.
    pub(super) executables: Result<Vec<PathBuf>>,
    pub(super) inputs: Inputs,
}

#[derive(Default)]
struct Messages {
    executables: Vec<Value>,
    errors: usize,
    lacks_methods: bool,
}

/// Builds one binary of each package. Fails only if cargo can't be run.
pub(super) fn build(
    targets: &[(&Package, &str)],
    arguments: &Run,
    workspace: &Workspace,
) -> Result<Build> {
    let mut command = Command::new("cargo");
    command.args(["build", "--message-format", "json-diagnostic-rendered-ansi"]);
    for (package, binary) in targets {
        command.args(["--package", &package.id, "--bin", binary]);
    }
    command.args(arguments.release.then_some("--release"));
    command.args(arguments.features.iter().map(|names| format!("--features={names}")));
    // cargo stays in the terminal's process group: git may ask for a password.
    let cargo = command.stdout(Stdio::piped()).spawn();
    let mut cargo = cargo.map_err(|error| tools::not_started(&command, &error))?;
    let stdout = cargo.stdout.take();
    let mut inputs = Inputs::new(&workspace.root);
    let reader =
        thread::spawn(move || (stdout.map(|stdout| read_messages(stdout, &mut inputs)), inputs));
    let status = loop {
        match cargo.try_wait().context("can't wait for cargo")? {
            Some(status) => break status,
            None if signals::stopping() => _ = cargo.kill(),
            None => {}
        }
        thread::sleep(POLL_INTERVAL);
    };
    let (messages, mut inputs) =
        reader.join().map_err(|_| failure!("can't read cargo's output"))?;
    let messages = messages.unwrap_or_default();
    if !status.success() && messages.errors == 0 {
        // Cargo doesn't report the inputs of a build script that failed.
        inputs
            .packages
            .extend(workspace.packages.iter().map(|package| package.folder().to_owned()));
    }
    let executables = executables(targets, &messages, status.success());
    executables.iter().flatten().for_each(|executable| inputs.read_rule(executable));
    Ok(Build { executables, inputs })
}

fn executables(
    targets: &[(&Package, &str)],
    messages: &Messages,
    has_succeeded: bool,
) -> Result<Vec<PathBuf>> {
    if !has_succeeded {
        let help =
            messages.lacks_methods.then(|| "`doudou generate` adds the missing methods".into());
        return Err(match messages.errors {
            0 => failure!("the build failed"),
            n => {
                Failure { help, ..failure!("the build failed with {}", output::count(n, "error")) }
            }
        });
    }
    let executable = |(package, binary): &(&Package, &str)| {
        let mut built = messages.executables.iter();
        built
            .find(|artifact| {
                artifact["package_id"] == package.id && artifact["target"]["name"] == *binary
            })
            .and_then(|artifact| artifact["executable"].as_str().map(PathBuf::from))
            .ok_or_else(|| failure!("cargo built no binary `{binary}`"))
    };
    targets.iter().map(executable).collect()
}

/// Prints the compiler's diagnostics as they arrive.
fn read_messages(stdout: impl io::Read, inputs: &mut Inputs) -> Messages {
    let mut messages = Messages::default();
    for line in BufReader::new(stdout).lines().map_while(Result::ok) {
        let Ok(message) = line.parse::<Value>() else {
            output::line(line);
            continue;
        };
        inputs.read(&message);
        let diagnostic = &message["message"];
        if let Some(text) = diagnostic["rendered"].as_str() {
            output::diagnostic(text.strip_suffix('\n').unwrap_or(text));
            messages.errors += usize::from(diagnostic["level"] == "error");
            messages.lacks_methods |= diagnostic["code"]["code"] == MISSING_ITEMS;
        } else if message["executable"].is_string() {
            messages.executables.push(message);
        }
    }
    messages
}
