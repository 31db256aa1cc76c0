//! Runs `cargo build` with the user's own settings, so that `cargo test` shares the result.

use std::io::{self, BufRead, BufReader};
use std::path::PathBuf;
use std::process::{Child, Command, ExitStatus, Stdio};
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
    if arguments.release {
        command.arg("--release");
    }
    command.args(arguments.features.iter().map(|names| format!("--features={names}")));
    // cargo stays in the terminal's process group: git may ask for a password.
    let cargo = command.stdout(Stdio::piped()).spawn();
    let mut cargo = cargo.map_err(|error| tools::not_started(&command, &error))?;

    let stdout = cargo.stdout.take();
    let mut inputs = Inputs::new(&workspace.root);
    let reader = thread::spawn(move || {
        let messages = stdout.map(|stdout| read_messages(stdout, &mut inputs));
        (messages.unwrap_or_default(), inputs)
    });
    let status = wait_for(&mut cargo)?;
    let (messages, mut inputs) =
        reader.join().map_err(|_| failure!("can't read cargo's output"))?;
    if !status.success() && messages.errors == 0 {
        // Cargo doesn't report the inputs of a build script that failed.
        inputs
            .packages
            .extend(workspace.packages.iter().map(|package| package.folder().to_owned()));
    }
    let executables: Result<Vec<PathBuf>> = if status.success() {
        targets.iter().map(|(package, binary)| messages.executable(package, binary)).collect()
    } else {
        Err(messages.failure())
    };
    if let Ok(executables) = &executables {
        for executable in executables {
            inputs.read_rule(executable);
        }
    }
    Ok(Build { executables, inputs })
}

/// Waits until cargo has ended. A stop signal kills it.
fn wait_for(cargo: &mut Child) -> Result<ExitStatus> {
    loop {
        if let Some(status) = cargo.try_wait().context("can't wait for cargo")? {
            return Ok(status);
        }
        if signals::stopping() {
            let _ = cargo.kill();
        }
        thread::sleep(POLL_INTERVAL);
    }
}

impl Messages {
    /// Returns the path of a binary that the build has produced.
    fn executable(&self, package: &Package, binary: &str) -> Result<PathBuf> {
        let artifact = self.executables.iter().find(|artifact| {
            artifact["package_id"] == package.id && artifact["target"]["name"] == binary
        });
        let path = artifact.and_then(|artifact| artifact["executable"].as_str());
        path.map(PathBuf::from).ok_or_else(|| failure!("cargo built no binary `{binary}`"))
    }

    /// Returns the error for a build that has failed.
    fn failure(&self) -> Failure {
        if self.errors == 0 {
            return failure!("the build failed");
        }
        let failure = failure!("the build failed with {}", output::count(self.errors, "error"));
        if self.lacks_methods {
            return failure.help("`doudou generate` adds the missing methods");
        }
        failure
    }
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
