//! The comment `// doudou: keep`, which states that the code of a warning is intended.

/// The start of the comment.
pub const KEEP: &str = "// doudou: keep";

/// One such comment.
#[derive(Debug, Clone, Copy)]
pub struct Comment<'t> {
    /// The offset of its line in the text, in bytes.
    pub line: usize,
    /// The text after [`KEEP`].
    rest: &'t str,
}

impl<'t> Comment<'t> {
    /// Lists the names after `keep`. A reason may follow them after `: `, `- ` or `(`.
    pub fn names(self) -> impl Iterator<Item = &'t str> {
        let marks = [": ", "- ", "("].into_iter().filter_map(|mark| self.rest.find(mark));
        let reason_start = marks.min().unwrap_or(self.rest.len());
        self.rest[..reason_start]
            .split([' ', ','])
            .map(|name| name.trim_matches(['`', '"', '.', ':', '\r']))
            .filter(|name| !name.is_empty())
    }

    /// Whether it has no names.
    pub fn is_bare(self) -> bool {
        self.names().next().is_none()
    }

    /// Whether it has this name.
    pub fn has(self, name: &str) -> bool {
        self.names().any(|listed| listed == name)
    }
}

/// Lists the comments for the line at a byte offset, the nearest first: one at its end, and those
/// among the attributes and comments above it.
pub fn comments(text: &str, offset: usize) -> Vec<Comment<'_>> {
    let mut comments = Vec::new();
    let Some(mut line) = line_start(text, offset) else { return comments };
    if let Some((_, rest)) = trimmed_line(text, line).split_once(KEEP) {
        comments.push(Comment { line, rest });
    }

    // The lines are read upwards, so an attribute of several lines is entered at its `]`.
    let mut in_attribute = false;
    while line > 0
        && let Some(previous) = line_start(text, line - 1)
    {
        line = previous;
        let content = trimmed_line(text, line);
        if content.starts_with("//") {
            if let Some(rest) = content.strip_prefix(KEEP) {
                comments.push(Comment { line, rest });
            }
            continue;
        }

        let code = without_comment_after_attribute(content);
        let belongs_to_attribute = (in_attribute || code.ends_with(']')) && !code.ends_with(';');
        if !belongs_to_attribute {
            break;
        }
        in_attribute = !code.starts_with("#[");
    }
    comments
}

/// Returns the start of the line that contains `offset`, or `None` if the offset is invalid.
fn line_start(text: &str, offset: usize) -> Option<usize> {
    let before = text.get(..offset)?;
    Some(before.rfind('\n').map_or(0, |line_break| line_break + 1))
}

fn trimmed_line(text: &str, start: usize) -> &str {
    text[start..].lines().next().unwrap_or_default().trim()
}

/// Shortens `#[a] // b` to `#[a]`.
fn without_comment_after_attribute(line: &str) -> &str {
    match line.rfind("] //") {
        Some(bracket) => &line[..=bracket],
        None => line,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_comment_reaches_over_attributes_but_not_over_code() {
        for (text, expected) in [
            ("@ // doudou: keep a", "a"),
            ("// doudou: keep a, `b:c`: why\r\n/// Text.\r\n#[x] // y\r\n@", "a b:c"),
            ("// doudou: keep a (why)\n#[x(\n    y = [1],\n)]\n// doudou: keep b\n@", "b a"),
            ("// doudou: keep a\n#[x] field: u8,\n@", ""),
            ("field: u8, // doudou: keep a\n@", ""),
            ("// doudou: keep a\n\n@", ""),
        ] {
            let found = comments(text, text.find('@').unwrap());
            let names: Vec<_> = found.into_iter().flat_map(Comment::names).collect();
            assert_eq!(names.join(" "), expected, "{text}");
        }
        assert!(comments("// doudou: keep: it is public", 0)[0].is_bare());
    }
}
