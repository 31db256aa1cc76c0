//! Runs docker or podman.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use crate::outcome::{Context, Failure, Result, failure};
use crate::{files, output, tools};

pub(in crate::production) struct Engine {
    program: &'static str,
    /// Whether the program is podman, which is often installed as `docker`.
    is_podman: bool,
}

/// The result of a push.
struct Pushed {
    succeeded: bool,
    /// A text with the image's digest, if the engine has reported one.
    report: String,
}

impl Engine {
    /// Selects docker, or podman if only that is installed.
    pub(in crate::production) fn find() -> Self {
        let version = |program| tools::capture(Command::new(program).arg("--version")).ok();
        match version("docker") {
            Some(text) => Self { program: "docker", is_podman: text.starts_with("podman") },
            None if version("podman").is_some() => Self { program: "podman", is_podman: true },
            None => Self { program: "docker", is_podman: false },
        }
    }

    pub(super) fn build(&self, arguments: &[String]) -> Result<()> {
        let mut command = Command::new(self.program);
        command.arg("build");
        if self.is_podman {
            // Its default format drops the health check.
            command.arg("--format=docker");
        }
        self.check("build", tools::show_and_run(command.args(arguments))?)
    }

    /// Pushes a local image under a new name. Returns the digest that it has in the registry.
    pub(in crate::production) fn push(&self, local: &str, image: &str) -> Result<Option<String>> {
        let mut tag = Command::new(self.program);
        self.check("tag", tools::show_and_run(tag.args(["tag", local, image]))?)?;
        let mut push = Command::new(self.program);
        push.arg("push");
        let Pushed { succeeded, report } = if self.is_podman {
            let scratch = files::temporary()?;
            let file = scratch.path().join("digest");
            let succeeded = tools::show_and_run(push.arg("--digestfile").arg(&file).arg(image))?;
            Pushed { succeeded, report: fs::read_to_string(file).unwrap_or_default() }
        } else {
            output::bold(format_args!("docker push {image}"));
            run_docker_push(push.arg(image))?
        };
        self.check("push", succeeded).map_err(|failure| {
            let host = image.split('/').next().filter(|host| host.contains(['.', ':']));
            let login = format!("{} login {}", self.program, host.unwrap_or("docker.io"));
            failure.help(format!("if access was denied: {login}"))
        })?;
        let is_hash =
            |hash: &str| hash.len() == 64 && hash.bytes().all(|byte| byte.is_ascii_hexdigit());
        let mut words = report.split_whitespace();
        Ok(words.find(|word| word.strip_prefix("sha256:").is_some_and(is_hash)).map(str::to_owned))
    }

    fn check(&self, step: &str, succeeded: bool) -> Result<(), Failure> {
        if succeeded {
            return Ok(());
        }
        Err(failure!("`{} {step}` failed; no manifest was changed", self.program))
    }
}

/// Runs `docker push` and passes its output on. The report is its last line of the form
/// `TAG: digest: DIGEST size: N`.
fn run_docker_push(command: &mut Command) -> Result<Pushed> {
    let child = command.stdout(Stdio::piped()).spawn();
    let mut child = child.map_err(|error| tools::not_started(command, &error))?;
    let mut report = String::new();
    let lines = child.stdout.take().into_iter().flat_map(|stdout| BufReader::new(stdout).lines());
    for line in lines.map_while(Result::ok) {
        output::line(&line);
        if line.contains("digest: ") {
            report = line;
        }
    }
    let status = child.wait().context("can't wait for docker")?;
    Ok(Pushed { succeeded: status.success(), report })
}
