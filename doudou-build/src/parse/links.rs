//! Makes intra-doc links absolute, so that they still work in the generated module.

use super::modules::{ModuleId, Modules, Resolved};

/// A Markdown link, or the definition of one.
struct Link<'a> {
    form: LinkForm,
    label: &'a str,
    target: &'a str,
    /// The text that follows the link.
    after: &'a str,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum LinkForm {
    /// `[label]: target`
    Definition,
    /// `[label](target)`
    Inline,
    /// `[label][target]`, or `[label]`, whose label is also its target.
    Reference,
}

/// Rewrites the links to types in a doc comment that is written in `module`.
pub(crate) fn qualify(docs: &str, modules: &mut Modules, module: ModuleId) -> String {
    rewrite(docs, |target| absolute_target(target, modules, module))
}

/// Returns the absolute path of a link's target, if that is a type or a member of one.
fn absolute_target(target: &str, modules: &mut Modules, module: ModuleId) -> Option<String> {
    let path: Vec<String> = target.trim_matches('`').split("::").map(str::to_owned).collect();
    // The last segment may be a field, a variant or a method, so the second attempt omits it.
    for length in (1..=path.len()).rev().take(2) {
        let (type_path, member) = path.split_at(length);
        if let Some(absolute) = absolute_type_path(type_path, modules, module) {
            // rustdoc takes `#` for an anchor, and accepts keywords as they are.
            let mut segments = vec![absolute.replace("r#", "")];
            segments.extend_from_slice(member);
            return Some(segments.join("::"));
        }
    }
    None
}

/// Returns the absolute path of a type that is visible to generated code. The path of a foreign
/// type is returned only if an import has added segments to it.
fn absolute_type_path(path: &[String], modules: &mut Modules, module: ModuleId) -> Option<String> {
    match modules.resolve(module, path)? {
        Resolved::Item(id) => modules.reach(id),
        Resolved::Extern(full) if full.len() > path.len() => Some(format!("::{}", full.join("::"))),
        Resolved::Extern(_) => None,
    }
}

/// Replaces the targets of Markdown links, except in code.
fn rewrite(docs: &str, mut resolve: impl FnMut(&str) -> Option<String>) -> String {
    let mut text = String::new();
    let mut rest = docs;
    while let Some(start) = rest.find(['`', '[', '\\']) {
        text.push_str(&rest[..start]);
        rest = &rest[start..];
        let Some(Link { form, label, target, after }) = leading_link(rest) else {
            let (verbatim, after) = rest.split_at(verbatim_length(rest));
            text.push_str(verbatim);
            rest = after;
            continue;
        };

        // A reference to a definition stays as it is, because the definition is rewritten.
        let has_definition = form == LinkForm::Reference && docs.contains(&format!("[{target}]: "));
        match resolve(target) {
            Some(path) if form == LinkForm::Definition => {
                text.push_str(&format!("[{label}]: {path}"));
            }
            Some(path) if !has_definition => text.push_str(&format!("[{label}]({path})")),
            _ => text.push_str(&rest[..rest.len() - after.len()]),
        }
        rest = after;
    }
    text + rest
}

/// Parses the link at the start of a text.
fn leading_link(text: &str) -> Option<Link<'_>> {
    let (label, after_label) = enclosed(text, '[', ']')?;
    if let Some(line) = after_label.strip_prefix(": ") {
        let (target, after) = line.split_at(line.find('\n').unwrap_or(line.len()));
        return Some(Link { form: LinkForm::Definition, label, target, after });
    }
    if let Some((target, after)) = enclosed(after_label, '(', ')') {
        return Some(Link { form: LinkForm::Inline, label, target, after });
    }
    let (target, after) = enclosed(after_label, '[', ']').unwrap_or((label, after_label));
    Some(Link { form: LinkForm::Reference, label, target, after })
}

/// Splits a text that starts with the bracket `open` into the bracket's content and the rest.
fn enclosed(text: &str, open: char, close: char) -> Option<(&str, &str)> {
    text.strip_prefix(open)?.split_once(close)
}

/// Returns the length of the code span, code block or escape at the start of a text.
fn verbatim_length(text: &str) -> usize {
    let ticks = text.len() - text.trim_start_matches('`').len();
    if ticks == 0 {
        // A backslash or an unclosed bracket, and the next character.
        return text.chars().take(2).map(char::len_utf8).sum();
    }

    let (delimiter, code) = text.split_at(ticks);
    match code.find(delimiter) {
        Some(code_length) => code_length + 2 * ticks,
        None => ticks,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_form_of_link_is_rewritten_and_code_is_not() {
        let run =
            |docs| rewrite(docs, |label| (label.trim_matches('`') == "A").then(|| "m::A".into()));
        assert_eq!(run("[`A`], [x](A), [x][A]."), "[`A`](m::A), [x](m::A), [x](m::A).");
        assert_eq!(run("[x]\n\n[x]: A\n"), "[x]\n\n[x]: m::A\n");
        for same in ["`[A]` \\[A] [B] [é", "```\n&[A]\n```", "[A](http://a)", "[A]\n\n[A]: B"] {
            assert_eq!(run(same), same);
        }
    }
}
