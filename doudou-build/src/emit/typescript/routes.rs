//! The table with which the client refuses a write that would run another method.

use std::collections::BTreeSet;

use super::syntax::{lines, string};
use crate::emit::rivals::{competing, precedence};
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

impl Rivals {
    pub(super) fn of(service: &Service) -> Self {
        let mut writes = competing(service);
        writes.retain(|(method, _)| !matches!(method.verb, Verb::Get | Verb::Head));
        writes.sort_by_cached_key(|(method, _)| precedence(method));
        let losers =
            writes.iter().filter(|(_, may_lose)| *may_lose).map(|(method, _)| route(method));
        let entries: Vec<_> = writes
            .iter()
            .map(|(method, _)| {
                let mut pattern = method.path.unnamed();
                for sign in "\\/.+*?()[]|^$".chars() {
                    pattern = pattern.replace(sign, &format!("\\{sign}"));
                }
                let pattern = pattern.replace("{\\*}", ".+").replace("{}", "[^/]+");
                format!("[{}, /^{} {pattern}$/]", string(&route(method)), method.verb.as_str())
            })
            .collect();
        let table = format!(
            "/** The routes among which a path parameter decides, in order of precedence. */\n\
             const rivalRoutes: [string, RegExp][] = [{}];",
            lines(&entries, ",")
        );
        Self { losers: losers.collect(), table: (!entries.is_empty()).then_some(table) }
    }

    /// Returns the route of a method, if another one may take its calls.
    pub(super) fn losing_route(&self, method: &Method) -> Option<String> {
        Some(route(method)).filter(|route| self.losers.contains(route))
    }
}
