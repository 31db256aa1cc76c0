//! Makes intra-doc links absolute, so that they still work in the generated module.

use super::modules::{ModuleId, Modules, Resolved};

/// Rewrites the links to types in a doc comment that is written in `module`.
pub(crate) fn qualify(docs: &str, modules: &mut Modules, module: ModuleId) -> String {
    rewrite(docs, |target| {
        let path: Vec<String> = target.trim_matches('`').split("::").map(str::to_owned).collect();
        // The last segment may be a field, a variant or a method.
        (1..=path.len()).rev().take(2).find_map(|length| {
            let item = match modules.resolve(module, &path[..length])? {
                Resolved::Item(id) => modules.reach(id)?,
                Resolved::Extern(full) if full.len() > length => format!("::{}", full.join("::")),
                Resolved::Extern(_) => return None,
            };
            // rustdoc takes `#` for an anchor, and accepts keywords as they are.
            Some([&[item.replace("r#", "")], &path[length..]].concat().join("::"))
        })
    })
}

/// Replaces the targets of Markdown links, except in code.
fn rewrite(docs: &str, mut resolve: impl FnMut(&str) -> Option<String>) -> String {
    let mut text = String::new();
    let mut rest = docs;
    while let Some(start) = rest.find(['`', '[', '\\']) {
        text.push_str(&rest[..start]);
        rest = &rest[start..];
        let Some((label, after)) =
            rest.strip_prefix('[').and_then(|bracketed| bracketed.split_once(']'))
        else {
            let (verbatim, after) = rest.split_at(verbatim_length(rest));
            text.push_str(verbatim);
            rest = after;
            continue;
        };
        let enclosed = |open, close| after.strip_prefix(open)?.split_once(close);
        let definition = after.strip_prefix(": ").map(|definition| {
            definition.split_at(definition.find('\n').unwrap_or(definition.len()))
        });
        let inline = enclosed('(', ')');
        let (target, after) =
            definition.or(inline).or_else(|| enclosed('[', ']')).unwrap_or((label, after));
        let is_defined = definition.or(inline).is_none() && docs.contains(&format!("[{target}]: "));
        match resolve(target).filter(|_| !is_defined) {
            Some(path) if definition.is_some() => text.push_str(&format!("[{label}]: {path}")),
            Some(path) => text.push_str(&format!("[{label}]({path})")),
            None => text.push_str(&rest[..rest.len() - after.len()]),
        }
        rest = after;
    }
    text + rest
}

/// Returns the length of the code span, code block or escape at the start of a text.
fn verbatim_length(text: &str) -> usize {
    match text.len() - text.trim_start_matches('`').len() {
        0 => text.chars().take(2).map(char::len_utf8).sum(),
        ticks => text[ticks..].find(&text[..ticks]).map_or(ticks, |end| end + 2 * ticks),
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
