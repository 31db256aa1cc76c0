//! `doudou deploy` and `doudou shutdown`.

use std::fmt;
use std::io::{self, IsTerminal};
use std::path::{Path, PathBuf};
use std::process::Command;

use doudou_rt::config::Mode;
use serde_json::Value;

use super::manifest::Kind;
use crate::arguments::production::{Deploy, ManifestChoice, Shutdown};
use crate::files::{self, TextFile};
use crate::outcome::{Context, Failure, Outcome, Result, failure};
use crate::project::Workspace;
use crate::{output, tools};

/// A document of a manifest. It is displayed as `kind/name`.
struct Resource(Value);

pub(crate) fn deploy(arguments: &Deploy) -> Result<Outcome> {
    let timeout = doudou_text::parse_duration(&arguments.timeout).ok_or_else(|| {
        failure!("--timeout: `{}` is not a duration", arguments.timeout).help("write `90s` or `5m`")
    })?;
    let timeout = format!("{}s", timeout.as_secs_f64());
    let (file, resources) = read(&arguments.manifest)?;
    output::line(format_args!("Deploying to {}", context()));
    change("apply", &file)?;
    for workload in resources.iter().filter(|resource| resource.has_rollout()) {
        let status = ["rollout", "status", &workload.to_string(), "--timeout", &timeout];
        if !tools::show_and_run(&mut workload.kubectl(&status))? {
            return Err(workload.diagnose().unwrap_or_else(|| {
                failure!("{workload} did not become ready")
                    .help(workload.advice(&format!("describe {workload}")))
            }));
        }
        output::line(format_args!("{workload} is ready"));
    }
    Ok(Outcome::Done)
}

pub(crate) fn shutdown(arguments: &Shutdown) -> Result<Outcome> {
    let (file, resources) = read(&arguments.manifest)?;
    if !arguments.yes && io::stdin().is_terminal() {
        output::diagnostic(format!(
            "Delete {} from {}? [y/N]",
            output::list(&resources),
            context()
        ));
        let mut answer = String::new();
        io::stdin().read_line(&mut answer).context("can't read the answer")?;
        if !["y", "yes"].contains(&&*answer.trim().to_lowercase()) {
            return Err(failure!("cancelled; nothing was deleted"));
        }
    }
    change("delete", &file)?;
    Ok(Outcome::Done)
}

/// Returns the path of the chosen manifest, and its resources.
fn read(choice: &ManifestChoice) -> Result<(String, Vec<Resource>)> {
    let path = match &choice.k8sfile {
        Some(path) => path.clone(),
        None => {
            let workspace = Workspace::load()?;
            let package = workspace.select(&choice.selection)?;
            let stateful = choice.stateful || package.settings()?.mode == Mode::Micro;
            if stateful { Kind::StatefulSet } else { Kind::Deployment }.path(package)
        }
    };
    let name = files::shown(&path);
    if !path.exists() {
        return Err(
            failure!("{name} doesn't exist").help("`doudou push -r REGISTRY` writes the manifests")
        );
    }
    let mut documents = Vec::new();
    for file in manifests(&path) {
        let parsed = doudou_build::tooling::yaml_documents(&TextFile::read(&file)?.text);
        documents
            .extend(parsed.context(format_args!("{} is not valid YAML", files::shown(&file)))?);
    }
    let items = documents
        .into_iter()
        .flat_map(|it| it["items"].as_array().cloned().unwrap_or_else(|| vec![it]));
    Ok((name, items.filter(Value::is_object).map(Resource).collect()))
}

/// Lists the files that `kubectl -f` reads for a file or a folder.
fn manifests(path: &Path) -> Vec<PathBuf> {
    let Ok(entries) = path.read_dir() else { return vec![path.to_owned()] };
    let mut paths: Vec<_> = entries.flatten().map(|entry| entry.path()).collect();
    paths.retain(|path| path.is_file() && files::has_extension(path, &["json", "yaml", "yml"]));
    paths.sort();
    paths
}

/// Describes kubectl's target. Inside a pod there is no named context.
fn context() -> String {
    tools::capture(Command::new("kubectl").args(["config", "current-context"]))
        .map_or_else(|_| "the default cluster".to_owned(), |name| format!("context {name}"))
}

fn change(verb: &str, file: &str) -> Result<()> {
    match tools::show_and_run(Command::new("kubectl").args([verb, "-f", file]))? {
        true => Ok(()),
        false => Err(failure!("`kubectl {verb}` failed; its message is above")),
    }
}

impl Resource {
    fn has_rollout(&self) -> bool {
        ["Deployment", "StatefulSet", "DaemonSet"].contains(&text(&self.0["kind"]))
            && self.0["spec"]["updateStrategy"]["type"] != "OnDelete"
    }

    fn namespace_flag(&self) -> Option<String> {
        self.0["metadata"]["namespace"].as_str().map(|name| format!("--namespace={name}"))
    }

    fn kubectl(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new("kubectl");
        command.args(arguments).args(self.namespace_flag());
        command
    }

    /// Formats a kubectl command line for the user.
    fn advice(&self, arguments: &str) -> String {
        let namespace = self.namespace_flag().map(|flag| format!(" {flag}")).unwrap_or_default();
        format!("kubectl {arguments}{namespace}")
    }

    /// Explains a failed rollout by the state of the newest pod that isn't ready.
    fn diagnose(&self) -> Option<Failure> {
        let labels = self.0["spec"]["selector"]["matchLabels"].as_object()?;
        let labels: Vec<_> =
            labels.iter().map(|(key, value)| format!("{key}={}", text(value))).collect();
        let mut get = self.kubectl(&["get", "pods", "-l", &labels.join(","), "-o", "json"]);
        let list: Value = tools::capture(&mut get).ok()?.parse().ok()?;
        let mut pods: Vec<&Value> = items(&list["items"]).collect();
        pods.retain(|pod| pod["metadata"]["deletionTimestamp"].is_null());
        pods.sort_by_key(|pod| text(&pod["metadata"]["creationTimestamp"]));
        pods.into_iter().rev().find_map(|pod| {
            let name = text(&pod["metadata"]["name"]);
            let (reason, arguments) = pod_problem(name, &pod["status"])?;
            Some(failure!("pod {name} is not ready: {reason}").help(self.advice(&arguments)))
        })
    }
}

/// Returns the reason why a pod isn't ready, and the kubectl arguments that help.
fn pod_problem(pod: &str, status: &Value) -> Option<(String, String)> {
    let describe = format!("describe pod {pod}");
    let reason = |state: &Value| text(state.get("message").unwrap_or(&state["reason"])).to_owned();
    let mut containers =
        items(&status["initContainerStatuses"]).chain(items(&status["containerStatuses"]));
    let Some(container) = containers.find(|container| container["ready"] != true) else {
        let unmet = items(&status["conditions"]).find(|it| it["status"] == "False")?;
        return Some((reason(unmet), describe));
    };
    let (state, logs) =
        (&container["state"], format!("logs {pod} -c {}", text(&container["name"])));
    if let Some(end) = state.get("terminated").or(container["lastState"].get("terminated")) {
        let (code, cause) = (&end["exitCode"], text(&end["reason"]));
        let reason = format!("it exited with code {code} ({cause})\n{}", text(&end["message"]));
        return Some((reason.trim_end().to_owned(), format!("{logs} --previous")));
    }
    let Some(reason) = state.get("waiting").map(reason) else {
        return Some(("it runs, but its readiness probe fails".to_owned(), logs));
    };
    let secret = reason.strip_prefix("secret \"").and_then(|it| it.strip_suffix("\" not found"));
    let create =
        secret.map(|name| format!("create secret generic {name} --from-env-file .env.prod.local"));
    Some((reason, create.unwrap_or(describe)))
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

impl fmt::Display for Resource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", text(&self.0["kind"]).to_lowercase(), text(&self.0["metadata"]["name"]))
    }
}
