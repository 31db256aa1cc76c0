//! Reports declarations that are suspicious, but may be intended.

use crate::diagnostics::{Diagnostic, Span};
use crate::model::Param;
use crate::parse::state::Types;

impl Types<'_> {
    /// Lists the names that the comments of a method and its parameters exempt from the checks at
    /// run time. On a parameter's own line, a comment without a name is for that parameter.
    pub(super) fn kept_names(&self, method: Span, params: &[Param]) -> Vec<String> {
        let method_comments = self.modules.sources.keep_comments(method);
        let mut names: Vec<_> =
            method_comments.iter().flat_map(|comment| comment.names()).collect();
        for param in params {
            for comment in self.modules.sources.keep_comments(param.span) {
                if method_comments.iter().any(|other| other.line == comment.line) {
                    continue;
                }
                names.extend(comment.names());
                if comment.is_bare() {
                    names.push(param.wire.as_str());
                }
            }
        }
        names.into_iter().map(str::to_owned).collect()
    }

    /// Warns of code that may have a purpose outside the service, unless a comment says so.
    pub(super) fn warn_unless_kept(&mut self, span: Span, message: String, cure: &str) {
        self.push_unless_kept(Diagnostic::warning(message, span, "").with_help(cure));
    }

    /// Adds a warning, with the way to silence it in its help.
    pub(super) fn push_unless_kept(&mut self, warning: Diagnostic) {
        self.modules.diagnostics.push(warning.unless_meant());
    }
}
