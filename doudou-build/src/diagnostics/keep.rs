//! Applies the comments `// doudou: keep` to the warnings of a run.

use std::collections::HashMap;

use doudou_text::keep::KEEP;

use super::{Diagnostic, Severity};
use crate::source::Sources;

/// The location of a comment that has no names.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct BareComment {
    file: usize,
    /// The byte offset of its line.
    line: usize,
}

/// Removes the warnings that a comment covers, and turns the remaining refusals into errors.
///
/// A comment covers the warnings that it names. Without a name, it covers a warning only while
/// there is no second one, so that it can't hide a later mistake.
pub(super) fn apply(sources: &Sources, diagnostics: Vec<Diagnostic>) -> Vec<Diagnostic> {
    // Drop the warnings that a comment names, and count the others at each comment without names.
    let mut warning_counts: HashMap<BareComment, usize> = HashMap::new();
    let mut unnamed = Vec::new();
    for diagnostic in diagnostics {
        let mut bare_comment = None;
        if diagnostic.severity == Severity::Warning {
            let span = diagnostic.primary.0;
            let comments = sources.keep_comments(span);
            if comments.iter().any(|comment| comment.has(subject(sources, &diagnostic))) {
                continue;
            }
            if let Some(comment) = comments.iter().find(|comment| comment.is_bare()) {
                let comment = BareComment { file: span.file, line: comment.line };
                *warning_counts.entry(comment).or_default() += 1;
                bare_comment = Some(comment);
            }
        }
        unnamed.push((diagnostic, bare_comment));
    }

    let mut remaining = Vec::new();
    for (mut diagnostic, bare_comment) in unnamed {
        if bare_comment.is_some_and(|comment| warning_counts[&comment] == 1) {
            continue;
        }
        if diagnostic.offers_comment || bare_comment.is_some() {
            let comment = if bare_comment.is_some() || diagnostic.subject.is_some() {
                format!("{KEEP} {}", subject(sources, &diagnostic))
            } else {
                KEEP.to_owned()
            };
            offer_comment(&mut diagnostic, &comment);
        }
        if diagnostic.is_refused {
            diagnostic.severity = Severity::Error;
        }
        remaining.push(diagnostic);
    }
    remaining
}

/// Ends the help of a warning with the comment that silences it.
fn offer_comment(diagnostic: &mut Diagnostic, comment: &str) {
    let offer = format!("If it is right as it is, write `{comment}` above this line");
    diagnostic.help = match &diagnostic.help {
        Some(help) => Some(format!("{help}. {offer}")),
        None => Some(offer),
    };
}

/// Returns the name by which a comment refers to a warning. Default: the first word at its span.
fn subject<'a>(sources: &'a Sources, diagnostic: &'a Diagnostic) -> &'a str {
    if let Some(subject) = diagnostic.subject.as_deref() {
        return subject;
    }
    let span = diagnostic.primary.0;
    let code = sources.text(span.file).get(span.range()).unwrap_or_default();
    let is_separator = |character: char| !character.is_alphanumeric() && character != '_';
    let mut words = code.trim_start_matches("r#").split(is_separator);
    words.find(|word| !word.is_empty()).unwrap_or("this")
}
