//! Learns from cargo's messages which files a build reads.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;

use super::stamp::{Stamp, stamp};
use crate::files;

/// The inputs of one build, also of one that failed.
pub(super) struct Inputs {
    /// Files and folders. They need not exist.
    pub(super) paths: BTreeSet<PathBuf>,
    /// Folders of packages in which any file may be an input.
    pub(super) packages: BTreeSet<PathBuf>,
    /// The state of Cargo.lock after cargo has updated it, which it does before its first message.
    pub(super) lock: Option<Stamp>,
    /// The state of each input that its build script wrote, such as a `.proto` file.
    pub(super) written: Vec<(PathBuf, Stamp)>,
    /// The root of the workspace. The compiler's paths are relative to it.
    root: PathBuf,
    /// The folders of the packages that have a path as their source, by their ids.
    local: BTreeMap<String, PathBuf>,
}

impl Inputs {
    pub(super) fn new(root: &Path) -> Self {
        Self {
            paths: BTreeSet::new(),
            packages: BTreeSet::new(),
            lock: None,
            written: Vec::new(),
            root: root.to_owned(),
            local: BTreeMap::new(),
        }
    }

    /// Reads one of cargo's JSON messages.
    pub(super) fn read(&mut self, message: &Value) {
        if self.lock.is_none() {
            self.lock = stamp(&self.root.join("Cargo.lock"));
        }
        let Some(id) = message["package_id"].as_str().filter(|id| id.starts_with("path+")) else {
            return;
        };
        if let Some(manifest) = message["manifest_path"].as_str().map(Path::new) {
            if let Some(folder) = manifest.parent() {
                self.local.insert(id.to_owned(), folder.to_owned());
            }
            self.paths.insert(manifest.to_owned());
        }
        if let Some(out_dir) = message["out_dir"].as_str() {
            self.read_script_output(id, &script_output(out_dir.as_ref()));
        }
        if message["message"]["level"] == "error" {
            self.read_error(&message["message"]);
        }
    }

    fn add(&mut self, path: &Path) {
        self.paths.extend(files::absolute(&self.root.join(path)));
    }

    /// Reads the make rule in which cargo lists the inputs of an executable. Cargo writes it after
    /// its last message.
    pub(super) fn read_rule(&mut self, executable: &Path) {
        let rule = fs::read_to_string(executable.with_extension("d")).unwrap_or_default();
        let Some((_target, inputs)) = rule.split_once(": ") else { return };
        // A space in a path is escaped. While the list is split, NUL stands in for it.
        let inputs = inputs.replace("\\ ", "\0");
        for input in inputs.split_ascii_whitespace() {
            self.add(Path::new(&input.replace('\0', " ")));
        }
    }

    /// Reads what a build script printed. The rule has these files too, but only after a success.
    fn read_script_output(&mut self, id: &str, file: &Path) {
        let (Some(folder), Ok(output)) = (self.local.get(id).cloned(), fs::read(file)) else {
            return;
        };
        let output = String::from_utf8_lossy(&output);
        let instructions = output.lines().filter_map(|line| line.strip_prefix("cargo:"));
        // The generator dates the inputs that it writes to the start of the script.
        let script_start =
            stamp(&file.with_file_name("invoked.timestamp")).map(|stamp| stamp.modified);
        let mut names_inputs = false;
        for instruction in instructions.map(|instruction| instruction.trim_start_matches(':')) {
            names_inputs |= instruction.starts_with("rerun-if-");
            if let Some(path) = instruction.strip_prefix("rerun-if-changed=") {
                let path = folder.join(path.trim());
                if let Some(stamp) = stamp(&path)
                    && Some(stamp.modified) == script_start
                    && let Ok(absolute) = files::absolute(&path)
                {
                    self.written.push((absolute, stamp));
                }
                self.add(&path);
            }
        }
        // Without such an instruction, cargo runs the script after any change in its package.
        if !names_inputs {
            self.packages.insert(folder);
        }
    }

    /// Adds the files that an error is in, and one that the compiler couldn't read.
    fn read_error(&mut self, error: &Value) {
        let spans = error["spans"].as_array().into_iter().flatten();
        for file in spans.filter_map(|span| span["file_name"].as_str()) {
            self.add(file.as_ref());
        }
        if let Some(message) = error["message"].as_str()
            && let Some(rest) = message.strip_prefix("couldn't read `")
            && let Some((path, _)) = rest.split_once("`: ")
        {
            self.add(path.as_ref());
        }
    }
}

/// Returns the file in which cargo keeps what the build script with this `OUT_DIR` printed.
fn script_output(out_dir: &Path) -> PathBuf {
    out_dir.with_file_name("run").join("stdout")
}
