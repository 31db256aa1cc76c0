//! Runs kubectl against one context and namespace.

use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::{Value, json};

use crate::outcome::{Context, Failure, Result, failure};
use crate::production::settings::Destination;
use crate::{files, tools};

#[derive(Clone, Default, PartialEq)]
pub(super) struct Kubectl {
    context: Option<String>,
    namespace: Option<String>,
}

/// The result of reading an object.
pub(super) enum Lookup {
    Found(Value),
    Missing,
    /// The account may not read it. Deploying must work without such rights.
    Unknown,
}

impl Lookup {
    pub(super) fn found(self) -> Option<Value> {
        if let Self::Found(object) = self { Some(object) } else { None }
    }

    pub(super) fn as_found(&self) -> Option<&Value> {
        if let Self::Found(object) = self { Some(object) } else { None }
    }
}

impl Kubectl {
    pub(super) fn new(destination: &Destination) -> Self {
        Self { context: destination.context.clone(), namespace: destination.namespace.clone() }
    }

    /// Returns the client for an object, which may name its own namespace.
    pub(super) fn of(&self, object: &Value) -> Self {
        let own = object["metadata"]["namespace"].as_str().map(str::to_owned);
        Self { context: self.context.clone(), namespace: own.or(self.namespace.clone()) }
    }

    /// Returns the namespace, if the profile or the object names one.
    pub(super) fn namespace(&self) -> Option<&str> {
        self.namespace.as_deref()
    }

    /// Returns the name of the context. Inside a pod there is none.
    pub(super) fn context(&self) -> Option<String> {
        let current =
            || tools::capture(Command::new("kubectl").args(["config", "current-context"]));
        self.context.clone().or_else(|| current().ok()).filter(|name| !name.is_empty())
    }

    /// Names the context and the namespace.
    pub(super) fn describe(&self) -> String {
        let Some(context) = self.context() else {
            let namespace = self.namespace().map(|name| format!(", namespace {name}"));
            return format!("the default cluster{}", namespace.unwrap_or_default());
        };
        let view = ["config", "view", "--minify", "-o", "jsonpath={..namespace}"];
        let namespace = self.namespace.clone().or_else(|| self.capture(&view).ok());
        let namespace =
            namespace.as_deref().filter(|namespace| !namespace.is_empty()).unwrap_or("default");
        format!("context {context}, namespace {namespace}")
    }

    fn flags(&self) -> impl Iterator<Item = String> {
        let flags = [("context", &self.context), ("namespace", &self.namespace)];
        flags.into_iter().filter_map(|(flag, value)| Some(format!("--{flag}={}", value.as_ref()?)))
    }

    pub(super) fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new("kubectl");
        command.args(arguments).args(self.flags());
        command
    }

    /// Formats a command line for the user.
    pub(super) fn advice(&self, arguments: &str) -> String {
        let flags: String =
            self.flags().map(|flag| format!(" {}", tools::shell_word(&flag))).collect();
        format!("kubectl {arguments}{flags}")
    }

    pub(super) fn capture(&self, arguments: &[&str]) -> Result<String> {
        tools::capture(&mut self.command(arguments))
    }

    /// Shows a command line and runs it on the terminal.
    pub(super) fn run(&self, arguments: &[&str]) -> Result<()> {
        if tools::show_and_run(&mut self.command(arguments))? {
            Ok(())
        } else {
            Err(failure!("`kubectl {}` failed; its message is above", arguments[0]))
        }
    }

    pub(super) fn get(&self, kind: &str, name: &str) -> Result<Lookup> {
        match self.capture(&["get", kind, name, "-o", "json"]) {
            Ok(json) => match json.parse::<Value>() {
                Ok(object) if object["metadata"]["name"] == name => Ok(Lookup::Found(object)),
                _ => Ok(Lookup::Unknown),
            },
            Err(failure) if is_refusal(&failure, "NotFound") => Ok(Lookup::Missing),
            Err(failure) if is_refusal(&failure, "Forbidden") => Ok(Lookup::Unknown),
            Err(failure) if self.context.is_some() && failure.message.contains("context ") => {
                Err(failure
                    .help("check DOUDOU_CONTEXT in the profile: kubectl config get-contexts"))
            }
            Err(failure) => Err(failure),
        }
    }

    /// Lists the objects of a kind that have some labels. After a failure the list is empty.
    pub(super) fn list(&self, kind: &str, selector: &str) -> Vec<Value> {
        let json = self.capture(&["get", kind, "-l", selector, "-o", "json"]).unwrap_or_default();
        let list: Value = json.parse().unwrap_or_default();
        list["items"].as_array().cloned().unwrap_or_default()
    }

    /// Applies documents. kubectl's errors show the name of their `file`.
    pub(super) fn apply(&self, file: &str, documents: &[Value]) -> Result<()> {
        self.send("apply", &[], file, documents)
    }

    /// Deletes the objects of some documents, as far as they exist.
    pub(super) fn delete(&self, file: &str, documents: &[Value]) -> Result<()> {
        self.send("delete", &["--ignore-not-found"], file, documents)
    }

    /// Runs `kubectl VERB -f` on a temporary file with the documents, which is named like `file`.
    fn send(&self, verb: &str, flags: &[&str], file: &str, documents: &[Value]) -> Result<()> {
        let file = Path::new(file);
        let name = match file.file_name() {
            Some(name) if !file.is_dir() => name.to_string_lossy(),
            _ => "manifests.yaml".into(),
        };
        let scratch = files::temporary()?;
        let path = scratch.path().join(&*name);
        let list = json!({"apiVersion": "v1", "kind": "List", "items": documents});
        files::write(&path, &list.to_string())?;
        let mut command = self.command(&[&[verb, "-f", &path.to_string_lossy()], flags].concat());
        let status = command.status().map_err(|error| tools::not_started(&command, &error))?;
        if !status.success() {
            return Err(failure!("`kubectl {verb}` failed for {name}; its message is above"));
        }
        Ok(())
    }

    /// Creates an object, or replaces the version of it that was read, and returns the new version.
    /// The object passes through a pipe, and unlike with `apply` no annotation repeats it.
    pub(super) fn save(&self, object: &Value) -> Result<String> {
        let is_new = object["metadata"]["resourceVersion"].is_null();
        let verb = if is_new { "create" } else { "replace" };
        let mut command =
            self.command(&[verb, "-f", "-", "-o", "jsonpath={.metadata.resourceVersion}"]);
        let child =
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn();
        let mut child = child.map_err(|error| tools::not_started(&command, &error))?;
        if let Some(mut pipe) = child.stdin.take() {
            // If kubectl ends early, its own message says why.
            let _ = pipe.write_all(object.to_string().as_bytes());
        }
        let output = child.wait_with_output().context("can't wait for kubectl")?;
        if !output.status.success() {
            let reason = String::from_utf8_lossy(&output.stderr);
            return Err(failure!("`kubectl {verb}` failed: {}", reason.trim()));
        }
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }

    pub(super) fn create_namespace(&self) -> Result<()> {
        match self.namespace() {
            Some(name) if matches!(self.get("namespace", name)?, Lookup::Missing) => {
                self.run(&["create", "namespace", name])
            }
            _ => Ok(()),
        }
    }
}

/// Whether kubectl failed because the server gave a reason such as `NotFound`.
pub(super) fn is_refusal(failure: &Failure, reason: &str) -> bool {
    failure.message.contains(&format!("({reason})"))
}
