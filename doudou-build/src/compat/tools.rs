//! Compares the `x-tool` of two operations. Their schemas are compared as those of HTTP.

use std::collections::BTreeSet;

use super::document::Node;
use super::endpoint::Operation;
use super::{ChangeKind, Comparison, Impact};

/// The `x-tool` of an operation.
struct Tool<'a> {
    name: &'a str,
    node: Node<'a>,
}

impl<'a> Tool<'a> {
    fn of(operation: &Operation<'a>) -> Option<Self> {
        let node = operation.node.get("x-tool")?;
        Some(Self { name: node.text("name")?, node })
    }

    fn arguments(&self) -> BTreeSet<&'a str> {
        self.node.items_of("arguments").filter_map(|argument| argument.value.as_str()).collect()
    }
}

pub(super) fn compare<'a>(
    comparison: &mut Comparison<'a>,
    old: &Operation<'a>,
    new: &Operation<'a>,
) {
    let mut report = |impact, name: &str, change: &str, help: &str| {
        let message = format!("the tool `{name}` {change}");
        let at = (&old.node.at, &new.node.at);
        comparison.push_with_help(ChangeKind::Tool, impact, at, name, message, Some(help));
    };
    let (was, is) = match (Tool::of(old), Tool::of(new)) {
        (None, None) => return,
        (None, Some(added)) => return report(Impact::Compatible, added.name, "is new", ""),
        (Some(removed), None) => {
            return report(Impact::Breaking, removed.name, "was removed", "keep `#[tool]`");
        }
        (Some(was), Some(is)) => (was, is),
    };

    let name = was.name;
    if name != is.name {
        let help = format!("keep the name with `#[tool({name:?})]`");
        report(Impact::Breaking, name, &format!("is called `{}` now", is.name), &help);
    }
    for argument in was.arguments().difference(&is.arguments()) {
        let change = format!("no longer has the argument `{argument}`");
        report(Impact::Breaking, name, &change, "keep the parameter and its name");
    }
    let wraps_result = is.node.flag("wrapsResult");
    if was.node.get("wrapsResult").is_some() && was.node.flag("wrapsResult") != wraps_result {
        let now = if wraps_result { "now" } else { "no longer" };
        let change = format!("{now} wraps its result in the member `result`");
        report(Impact::Breaking, name, &change, "keep the type of the result");
    }
}
