//! The comment `// doudou: keep`, which states that the code of a warning is intended.

/// The start of the comment.
pub const KEEP: &str = "// doudou: keep";

/// One such comment.
#[derive(Debug, Clone, Copy)]
pub struct Comment<'t> {
    /// The offset of its line in the text, in bytes.
    pub line: usize,
    rest: &'t str,
}

impl<'t> Comment<'t> {
    /// Lists the names after `keep`. A reason may follow them after `: `, `- ` or `(`.
    pub fn names(self) -> impl Iterator<Item = &'t str> {
        let ends = [": ", "- ", "("].into_iter().filter_map(|mark| self.rest.find(mark));
        let names = self.rest[..ends.min().unwrap_or(self.rest.len())].split([' ', ',']);
        names
            .map(|name| name.trim_matches(['`', '"', '.', ':', '\r']))
            .filter(|name| !name.is_empty())
    }

    /// Whether it has no names.
    pub fn is_bare(self) -> bool {
        self.names().next().is_none()
    }

    /// Whether it has this name.
    pub fn has(self, name: &str) -> bool {
        self.names().any(|own| own == name)
    }
}

/// Lists the comments for the line at a byte offset, the nearest first: one at its end, and those
/// among the attributes and comments above it.
pub fn comments(text: &str, offset: usize) -> Vec<Comment<'_>> {
    let start_of = |at: usize| Some(text.get(..at)?.rfind('\n').map_or(0, |end| end + 1));
    let Some(mut line) = start_of(offset) else { return Vec::new() };
    let content = |start: usize| text[start..].lines().next().unwrap_or_default().trim();
    let mut found: Vec<_> = content(line)
        .split_once(KEEP)
        .map(|(_, rest)| Comment { line, rest })
        .into_iter()
        .collect();
    let mut in_attribute = false;
    while let Some(previous) = line.checked_sub(1).and_then(start_of) {
        line = previous;
        let whole = content(line);
        if whole.starts_with("//") {
            found.extend(whole.strip_prefix(KEEP).map(|rest| Comment { line, rest }));
            continue;
        }
        let code = whole.rsplit_once("] //").map_or(whole, |(code, _)| &whole[..=code.len()]);
        if !in_attribute && !code.ends_with(']') || code.ends_with(';') {
            break;
        }
        in_attribute = !code.starts_with("#[");
    }
    found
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
