//! Runs `tests/tools/provider/provider.mjs`, a real OpenID Connect provider, on loopback.

use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdout, Command, Stdio};

use serde_json::Value;

/// The audience of the provider's access tokens.
pub const AUDIENCE: &str = "https://orders.example.com";

const SCRIPT: &str = include_str!("../../tools/provider/provider.mjs");

/// A provider, which is stopped when this is dropped.
pub struct Provider {
    /// The issuer URL, without a trailing slash.
    pub url: String,
    process: Child,
    output: BufReader<ChildStdout>,
}

impl Provider {
    /// Starts a provider. It calls itself by its URL followed by `suffix`.
    pub fn start(suffix: &str) -> Self {
        let tools = crate::target().join("tools/provider");
        let mut node = Command::new(tools.join("venv/bin/node"));
        node.args(["--input-type=module", "--eval", SCRIPT]).env("ISSUER_SUFFIX", suffix);
        node.current_dir(tools).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut process = node.spawn().expect("`tests/run tokens` installs the provider");
        let output = BufReader::new(process.stdout.take().expect("the output is a pipe"));
        let mut provider = Self { url: String::new(), process, output };
        provider.url = provider.text("url");
        provider
    }

    /// Evaluates an expression in the provider's script, and returns its value.
    pub fn ask(&mut self, expression: &str) -> Value {
        let input = self.process.stdin.as_mut().expect("the input is a pipe");
        writeln!(input, "{expression}").expect("the provider runs");
        let mut line = String::new();
        self.output.read_line(&mut line).expect("the provider answers");
        serde_json::from_str(&line).unwrap_or_else(|_| panic!("{expression}: `{line}`"))
    }

    /// Like [`ask`](Self::ask), for a string.
    pub fn text(&mut self, expression: &str) -> String {
        self.ask(expression).as_str().expect("the value is a string").to_owned()
    }
}

impl Drop for Provider {
    fn drop(&mut self) {
        // The script ends with its input. A signal would reach only Node.js's launcher.
        drop(self.process.stdin.take());
        let _ = self.process.wait();
    }
}
