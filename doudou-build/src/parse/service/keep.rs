//! The comment `// doudou: keep`, which states that a suspicious declaration is intended.

use crate::diagnostics::{Diagnostic, Span};
use crate::model::EDITION;
use crate::parse::state::Types;

/// The comment that removes a finding on its own line or the next.
pub(super) const KEEP: &str = "// doudou: keep";

impl Types<'_> {
    /// Returns the rest of the comment for a span's line, if there is one.
    pub(super) fn keep_comment(&self, span: Span) -> Option<&str> {
        let text = self.modules.sources.text(span.file);
        let (before, after) = text.split_at_checked(span.range().start)?;
        let above = before.rsplit('\n').nth(1).and_then(|line| line.trim().strip_prefix(KEEP));
        above.or_else(|| Some(after.lines().next()?.split_once(KEEP)?.1))
    }

    /// Returns the rests of the comments among the attributes above a span's line.
    pub(super) fn keep_comments_above(&self, span: Span) -> impl Iterator<Item = &str> {
        let before = self.modules.sources.text(span.file).get(..span.range().start);
        let lines = before.unwrap_or_default().rsplit('\n').skip(1).map(str::trim);
        let is_head =
            |line: &&str| line.starts_with("//") || line.starts_with("#[") && line.ends_with(']');
        lines.take_while(is_head).filter_map(|line| line.strip_prefix(KEEP))
    }

    /// Warns of code that may have a purpose outside the service, unless a comment says so.
    pub(super) fn warn_unless_kept(&mut self, span: Span, message: String, cure: &str) {
        self.push_unless_kept(Diagnostic::error(message, span, "").with_help(cure).tolerated());
    }

    /// Adds a finding, and the way to silence it to its help, unless it is silenced.
    pub(super) fn push_unless_kept(&mut self, mut found: Diagnostic) {
        if self.keep_comment(found.primary.0).is_none() {
            let cure = found.help.take().unwrap_or_default();
            let help = format!("{cure}. If it is right as it is, write `{KEEP}` above this line");
            self.modules.diagnostics.push(found.with_help(help));
        }
    }

    /// Returns an error if the package has the edition, and otherwise a warning that announces it.
    pub(super) fn refusal(&self, message: String, span: Span) -> Diagnostic {
        if self.options.has_edition {
            return Diagnostic::error(message, span, "");
        }
        Diagnostic::warning(format!("{message} (an error in doudou's edition {EDITION})"), span, "")
    }
}
