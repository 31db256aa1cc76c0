//! A buffer for generated Rust code.

/// Indents and wraps lines as they are added. An opening bracket at the end of a line starts an
/// indented block, and a closing bracket at the start of a line ends it.
#[derive(Debug, Default)]
pub struct Code {
    text: String,
    depth: usize,
    /// Whether a `where` clause is open. A line with only `{` ends it.
    in_where: bool,
}

impl Code {
    /// Appends lines of code, indenting and wrapping them.
    pub fn push(&mut self, lines: &str) {
        for line in lines.lines() {
            let line = line.trim();
            let ends_where = self.in_where && line == "{";
            if ends_where {
                self.in_where = false;
            }
            if ends_where || line.starts_with(['}', ')', ']']) {
                self.dedent();
            }

            super::wrap::push(&mut self.text, self.depth, line);

            let starts_where = line == "where";
            let opens_block = line.ends_with(['{', '(', '[']) && !line.starts_with("//");
            self.in_where |= starts_where;
            if starts_where || opens_block {
                self.indent();
            }
        }
    }

    /// Adds a doc comment; none when the text is empty.
    pub fn docs(&mut self, docs: &str) {
        for line in docs.lines() {
            self.text.extend(std::iter::repeat_n("    ", self.depth));
            self.text.push_str("///");
            if !line.is_empty() {
                self.text.push(' ');
                self.text.push_str(line);
            }
            self.text.push('\n');
        }
    }

    /// Increases the indentation of the following lines without an opening bracket.
    pub(crate) fn indent(&mut self) {
        self.depth += 1;
    }

    /// Removes the indentation level that [`Code::indent`] added.
    pub(crate) fn dedent(&mut self) {
        self.depth = self.depth.saturating_sub(1);
    }

    /// Returns the generated code.
    pub fn into_text(self) -> String {
        self.text
    }
}

/// Adds formatted lines to a [`Code`].
macro_rules! lines {
    ($code:expr, $($format:tt)+) => {
        $code.push(&format!($($format)+))
    };
}
pub(crate) use lines;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn brackets_indent() {
        let mut code = Code::default();
        code.push("fn f() {\ncall(\na,\n);\n");
        code.docs("opens {\n\nno block");
        lines!(code, "}}\n{}", "end");
        let expected = "fn f() {\n    call(\n        a,\n    );\n    /// opens {\n    ///\n    /// no block\n}\nend\n";
        assert_eq!(code.into_text(), expected);
    }
}
