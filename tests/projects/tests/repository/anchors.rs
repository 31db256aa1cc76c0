//! The anchors that GitHub and GitLab give to the sections of Markdown files and of rustdoc.

use std::ops::Range;

/// Returns the anchor of each heading in Markdown text, with the index of its line.
pub(crate) fn headings<'t>(lines: impl Iterator<Item = &'t str>) -> Vec<(usize, String)> {
    let mut found = Vec::new();
    let mut is_in_code = false;
    for (index, line) in lines.enumerate() {
        if line.trim_start().starts_with("```") {
            is_in_code = !is_in_code;
        } else if !is_in_code
            && line.starts_with('#')
            && let Some(text) = line.trim_start_matches('#').strip_prefix(' ')
        {
            let mut anchor = text.trim().to_lowercase().replace(' ', "-");
            anchor.retain(|c| c.is_alphanumeric() || "-_".contains(c));
            found.push((index, anchor));
        }
    }
    found
}

/// Returns the number of the line where a section of rustdoc begins, counted from 1.
///
/// `section` is an item such as `Db`, a method such as `Db::get`, or `module`, which is the name
/// of the file's own module. It may end with the anchor of a heading, as in `Query#limits`.
pub(crate) fn line_of(source: &str, module: &str, section: &str) -> Option<usize> {
    let lines: Vec<_> = source.lines().collect();
    let (item, heading) = section.split_once('#').unwrap_or((section, ""));
    let documentation = match definition(&lines, item) {
        Some(definition) => documentation_above(&lines, definition),
        None if item == module => 0..lines.iter().take_while(|line| is_module_doc(line)).count(),
        None => return None,
    };
    let first_line = documentation.start + 1;
    if heading.is_empty() {
        return Some(first_line);
    }
    let text = lines[documentation].iter().map(|line| comment_text(line).unwrap_or_default());
    let (index, _) = headings(text).into_iter().find(|(_, anchor)| anchor == heading)?;
    Some(first_line + index)
}

/// Returns the index of the line that defines a public item or method, in code as rustfmt writes it.
fn definition(lines: &[&str], item: &str) -> Option<usize> {
    let Some((owner, method)) = item.split_once("::") else {
        return lines.iter().position(|line| defined_name(line) == Some(item));
    };
    let mut is_in_owner = false;
    for (index, line) in lines.iter().enumerate() {
        if line.starts_with("impl") {
            is_in_owner = words(line).any(|word| word == owner);
        } else if is_in_owner && defined_name(line.trim_start()) == Some(method) {
            return Some(index);
        }
    }
    None
}

fn defined_name(line: &str) -> Option<&str> {
    let keywords = ["async", "const", "enum", "fn", "struct", "trait", "type"];
    let rest = line.strip_prefix("pub ").or_else(|| line.strip_prefix("macro_rules! "))?;
    words(rest).find(|word| !keywords.contains(word))
}

fn words(code: &str) -> impl Iterator<Item = &str> {
    code.split(|c: char| !c.is_alphanumeric() && c != '_')
}

/// Returns the lines of the comments and attributes above a definition.
fn documentation_above(lines: &[&str], definition: usize) -> Range<usize> {
    let is_outside = |line: &&str| {
        comment_text(line).is_none() && (line.is_empty() || line.ends_with(['{', '}', ';']))
    };
    lines[..definition].iter().rposition(is_outside).map_or(0, |index| index + 1)..definition
}

fn is_module_doc(line: &str) -> bool {
    line.starts_with("//!") || line.starts_with("#![")
}

/// Returns the Markdown in a line of a doc comment, or `None` for any other line.
fn comment_text(line: &str) -> Option<&str> {
    let line = line.trim_start();
    let text = line.strip_prefix("///").or_else(|| line.strip_prefix("//!"))?;
    Some(text.strip_prefix(' ').unwrap_or(text))
}

#[test]
fn only_real_headings_have_anchors() {
    let page = "# One `--flag`, é\n```\n# hidden\n```\n#[derive(Debug)]\n## a_b";
    assert_eq!(headings(page.lines()), [(0, "one---flag-é".to_owned()), (5, "a_b".to_owned())]);
}

#[test]
fn a_section_begins_at_its_own_comment_or_heading() {
    let source = "\
//! The module.
//!
//! # Limits

/// A pool.
///
/// # Limits
#[derive(Debug)]
pub struct Pool;

impl PoolOptions {
    /// Of another type.
    pub fn get(&self) {}
}

impl<T> Pool<T> {
    /// Ends like code: `a;` b;
    pub async fn get(&self) {}
}";
    for (section, expected) in [
        ("pool", Some(1)),
        ("pool#limits", Some(3)),
        ("Pool", Some(5)),
        ("Pool#limits", Some(7)),
        ("Pool::get", Some(17)),
        ("Pool::get#limits", None),
        ("Pool::put", None),
        ("get", None),
    ] {
        assert_eq!(line_of(source, "pool", section), expected, "{section}");
    }
}
