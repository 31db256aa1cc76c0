//! Diagnostics whose spans are not yet resolved to files and lines.

use std::collections::HashSet;
use std::ops::Range;

use doudou_build::syntax::{ModuleId, Modules};
use doudou_build::{Diagnostic, Severity, Span};
use proc_macro2::Span as SynSpan;

/// A source span within a module.
#[derive(Debug, Clone, Copy)]
pub(super) struct SourceSpan {
    pub(super) module: ModuleId,
    /// The line and column of both ends. syn's spans are valid only on their own thread.
    ends: [(u32, u32); 2],
    /// A byte range within the string literal at the span, if only that part is meant.
    within: Option<(u32, u32)>,
}

impl SourceSpan {
    pub(super) fn new(module: ModuleId, span: SynSpan) -> Self {
        let ends = [span.start(), span.end()].map(|at| (at.line as u32, at.column as u32));
        Self { module, ends, within: None }
    }

    /// Narrows the span of a string literal to a byte range of its value.
    pub(super) fn part(self, range: Range<usize>) -> Self {
        Self { within: Some((range.start as u32, range.end as u32)), ..self }
    }

    /// Resolves the span to bytes of its file. If the meant part of a literal can't be found, this is
    /// the whole literal.
    pub(super) fn locate(self, modules: &Modules) -> Span {
        let span = modules.sources.span(modules.file(self.module), self.ends);
        let Some((start, end)) = self.within else { return span };
        let source = modules.sources.text(modules.file(self.module));
        let Some(literal) = source.get(span.range()) else { return span };
        // Escapes shift the offsets, so the whole literal is underlined.
        if literal.contains('\\') {
            return span;
        }

        // The offsets count from the opening quote, which follows the `r#` of a raw string. An empty
        // range is widened to one byte.
        let Some(quote) = literal.find('"') else { return span };
        let end = quote + 1 + end.max(start + 1) as usize;
        let start = quote + 1 + start as usize;
        if literal.is_char_boundary(start) && literal.is_char_boundary(end) {
            span.part(start..end)
        } else {
            span
        }
    }
}

/// A declared value with its source location.
#[derive(Debug, Clone)]
pub(super) struct Declared<T> {
    pub(super) value: T,
    pub(super) place: SourceSpan,
}

/// An error or a warning.
#[derive(Debug, Clone)]
pub(super) struct Problem {
    severity: Severity,
    place: SourceSpan,
    message: String,
    label: String,
    also: Option<(SourceSpan, String)>,
    help: Option<String>,
}

impl Problem {
    pub(super) fn error(place: SourceSpan, message: impl Into<String>) -> Self {
        Self {
            severity: Severity::Error,
            place,
            message: message.into(),
            label: String::new(),
            also: None,
            help: None,
        }
    }

    /// Creates a warning.
    pub(super) fn warning(place: SourceSpan, message: impl Into<String>) -> Self {
        Self { severity: Severity::Warning, ..Self::error(place, message) }
    }

    /// Sets the label of the primary span.
    pub(super) fn label(self, label: impl Into<String>) -> Self {
        Self { label: label.into(), ..self }
    }

    /// Adds a secondary span.
    pub(super) fn also(self, place: SourceSpan, label: impl Into<String>) -> Self {
        Self { also: Some((place, label.into())), ..self }
    }

    /// Sets the help text.
    pub(super) fn help(self, help: impl Into<String>) -> Self {
        Self { help: Some(help.into()), ..self }
    }

    /// Sets the help text to `did you mean …?`, or to `otherwise` if there is no suggestion.
    pub(super) fn meant(self, meant: Option<&str>, otherwise: &str) -> Self {
        match (meant, otherwise) {
            (Some(meant), _) => self.help(format!("did you mean `{meant}`?")),
            (None, "") => self,
            (None, otherwise) => self.help(otherwise),
        }
    }

    pub(super) fn locate(self, modules: &Modules) -> Diagnostic {
        let span = self.place.locate(modules);
        let mut diagnostic = match self.severity {
            Severity::Error => Diagnostic::error(self.message, span, self.label),
            Severity::Warning => Diagnostic::warning(self.message, span, self.label),
        };
        if let Some((place, label)) = self.also {
            diagnostic = diagnostic.with_secondary(place.locate(modules), label);
        }
        match self.help {
            Some(help) => diagnostic.with_help(help),
            None => diagnostic,
        }
    }
}

/// Converts problems to diagnostics, and adds those of the module tree.
pub(super) fn locate_all(problems: Vec<Problem>, modules: &mut Modules) -> Vec<Diagnostic> {
    let mut found: Vec<Diagnostic> =
        problems.into_iter().map(|problem| problem.locate(modules)).collect();
    found.append(&mut modules.diagnostics);
    // An error in an embedded field is found once per embedding table; report it once.
    let mut seen = HashSet::new();
    found.retain(|found| seen.insert((found.primary.0, found.message.clone())));
    found
}
