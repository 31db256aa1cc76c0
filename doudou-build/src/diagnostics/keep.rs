//! Applies the comments `// doudou: keep` to the warnings of a run.

use std::collections::HashMap;

use doudou_text::keep::KEEP;

use super::{Diagnostic, Severity};
use crate::source::Sources;

/// The way in which a warning is silenced.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum OptOut {
    /// By a comment. The help doesn't say so, because the code is almost certainly wrong.
    Unmentioned,
    /// By a comment, which the help offers.
    Offered,
    /// Only by a comment that names it.
    NeedsName,
}

/// Removes the warnings that a comment covers, and turns the remaining refusals into errors.
///
/// A comment covers the warnings that it names. Without a name, it covers a warning only while
/// there is no second one, so that it can't hide a later mistake.
pub(super) fn apply(sources: &Sources, found: Vec<Diagnostic>) -> Vec<Diagnostic> {
    let mut counts = HashMap::new();
    let mut open = Vec::new();
    for diagnostic in found {
        let span = diagnostic.primary.0;
        let mut bare = None;
        if diagnostic.severity == Severity::Warning {
            let own = sources.keep_comments(span);
            if own.iter().any(|comment| comment.has(subject(sources, &diagnostic))) {
                continue;
            }
            bare = own
                .iter()
                .find(|comment| comment.is_bare() && diagnostic.opt_out != OptOut::NeedsName)
                .map(|comment| (span.file, comment.line));
            *counts.entry(bare).or_insert(0) += 1;
        }
        open.push((diagnostic, bare));
    }
    open.retain(|(_, bare)| bare.is_none() || counts[bare] > 1);
    let finish = |(mut diagnostic, bare): (Diagnostic, Option<_>)| {
        if diagnostic.opt_out == OptOut::Offered || bare.is_some() {
            let is_named = bare.is_some() || diagnostic.subject.is_some();
            let name = if is_named {
                format!(" {}", subject(sources, &diagnostic))
            } else {
                String::new()
            };
            let cure = diagnostic.help.take().map(|cure| cure + ". ").unwrap_or_default();
            let help =
                format!("{cure}If it is right as it is, write `{KEEP}{name}` above this line");
            diagnostic.help = Some(help);
        }
        if diagnostic.is_refused {
            diagnostic.severity = Severity::Error;
        }
        diagnostic
    };
    open.into_iter().map(finish).collect()
}

/// Returns the name by which a comment refers to a warning. Default: the first word at its span.
fn subject<'a>(sources: &'a Sources, diagnostic: &'a Diagnostic) -> &'a str {
    diagnostic.subject.as_deref().unwrap_or_else(|| {
        let span = diagnostic.primary.0;
        let code = sources.text(span.file).get(span.range()).unwrap_or_default();
        let mut words = code
            .trim_start_matches("r#")
            .split(|letter: char| !letter.is_alphanumeric() && letter != '_');
        words.find(|word| !word.is_empty()).unwrap_or("this")
    })
}
