//! The table with which the client refuses a write that would run another method.

use std::collections::BTreeSet;

use super::syntax::{lines, string};
use crate::emit::rivals::{Competitor, competing, precedence};
use crate::model::{Method, Service, Verb};

/// The writes whose routes compete.
pub(super) struct Rivals {
    /// The routes that may lose.
    losers: BTreeSet<String>,
    /// The declaration of the table, if a route may lose.
    pub(super) table: Option<String>,
}

fn route(method: &Method) -> String {
    format!("{} {}", method.verb.as_str(), method.path)
}

/// Returns a route's entry in the table: its name, and a regular expression for its requests.
fn entry(method: &Method) -> String {
    let mut pattern = method.path.unnamed();
    for sign in "\\/.+*?()[]|^$".chars() {
        pattern = pattern.replace(sign, &format!("\\{sign}"));
    }
    // The `*` of a rest parameter has been escaped too.
    let pattern = pattern.replace("{\\*}", ".+").replace("{}", "[^/]+");
    format!("[{}, /^{} {pattern}$/]", string(&route(method)), method.verb.as_str())
}

impl Rivals {
    pub(super) fn of(service: &Service) -> Self {
        let mut writes = competing(service);
        writes.retain(|competitor| !matches!(competitor.method.verb, Verb::Get | Verb::Head));
        if writes.is_empty() {
            return Self { losers: BTreeSet::new(), table: None };
        }
        writes.sort_by_cached_key(|competitor| precedence(competitor.method));

        let mut losers = BTreeSet::new();
        let mut entries = Vec::new();
        for Competitor { method, may_lose } in writes {
            if may_lose {
                losers.insert(route(method));
            }
            entries.push(entry(method));
        }
        let table = format!(
            "/** The routes among which a path parameter decides, in order of precedence. */\n\
             const rivalRoutes: [string, RegExp][] = [{}];",
            lines(&entries, ",")
        );
        Self { losers, table: Some(table) }
    }

    /// Returns the route of a method, if another one may take its calls.
    pub(super) fn losing_route(&self, method: &Method) -> Option<String> {
        self.losers.get(&route(method)).cloned()
    }
}
