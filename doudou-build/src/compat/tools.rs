//! Compares the `x-tool` of two operations. Their schemas are compared as those of HTTP.

use super::document::Node;
use super::endpoint::Operation;
use super::{ChangeKind, Comparison, Impact};

pub(super) fn compare<'a>(
    comparison: &mut Comparison<'a>,
    old: &Operation<'a>,
    new: &Operation<'a>,
) {
    let tool = |operation: &Operation<'a>| {
        let node = operation.node.get("x-tool")?;
        Some((node.text("name")?, node))
    };
    let mut report = |impact, name: &str, change: &str, help: &str| {
        let said = (name, format!("the tool `{name}` {change}"));
        let at = (&old.node.at, &new.node.at);
        comparison.push_with_help(ChangeKind::Tool, impact, at, said, Some(help));
    };
    let ((name, before), (new_name, after)) = match (tool(old), tool(new)) {
        (None, None) => return,
        (None, Some((name, _))) => return report(Impact::Compatible, name, "is new", ""),
        (Some((name, _)), None) => {
            return report(Impact::Breaking, name, "was removed", "keep `#[tool]`");
        }
        (Some(before), Some(after)) => (before, after),
    };
    if name != new_name {
        let help = format!("keep the name with `#[tool({name:?})]`");
        report(Impact::Breaking, name, &format!("is called `{new_name}` now"), &help);
    }
    let arguments = |tool: &Node<'a>| -> std::collections::BTreeSet<&str> {
        tool.items_of("arguments").filter_map(|argument| argument.value.as_str()).collect()
    };
    for argument in arguments(&before).difference(&arguments(&after)) {
        let change = format!("no longer has the argument `{argument}`");
        report(Impact::Breaking, name, &change, "keep the parameter and its name");
    }
    if before.get("wrapsResult").is_some()
        && before.flag("wrapsResult") != after.flag("wrapsResult")
    {
        let now = if after.flag("wrapsResult") { "now" } else { "no longer" };
        let change = format!("{now} wraps its result in the member `result`");
        report(Impact::Breaking, name, &change, "keep the type of the result");
    }
}
