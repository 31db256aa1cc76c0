//! `doudou compare`, between two stubs.

mod answers;
mod files;

use serde_json::Value;

use crate::stub::{Seen, Stub, response};
use crate::support::Folder;

/// Two services, and the folder in which they are compared.
struct Pair {
    old: Stub,
    new: Stub,
    folder: Folder,
}

impl Pair {
    fn new(
        old: impl Fn(&Seen) -> String + Send + Sync + 'static,
        new: impl Fn(&Seen) -> String + Send + Sync + 'static,
    ) -> Self {
        Self { old: Stub::answering(old), new: Stub::answering(new), folder: Folder::empty() }
    }

    fn equal() -> Self {
        Self::new(|_| json("{}"), |_| json("{}"))
    }

    fn command(&self, arguments: &str) -> String {
        format!("doudou compare {} {} {arguments}", self.old.url(), self.new.url())
    }

    /// Checks the exit code, and returns the report as JSON.
    #[track_caller]
    fn report(&self, code: i32, arguments: &str) -> Value {
        let command = self.command(arguments);
        self.folder.run(code, &format!("{command} --rate 5000 --format json > report.json"));
        self.folder.read("report.json").parse().unwrap()
    }
}

fn json(body: &str) -> String {
    response(200, &["content-type: application/json"], body)
}

/// Lists the `differences` or the `noise` of a report, each as `ROUTE: FIELD COUNT`.
fn findings(report: &Value, kind: &str) -> Vec<String> {
    let mut all = Vec::new();
    for route in report["routes"].as_array().unwrap() {
        for found in route[kind].as_array().unwrap() {
            let [route, field] = [&route["route"], &found["field"]].map(|v| v.as_str().unwrap());
            all.push(format!("{route}: {field} {}", found["count"]));
        }
    }
    all
}
