//! Errors and warnings with a source location, rendered in rustc's style.

mod causes;
mod keep;
pub(crate) mod report;

use std::fmt;

use annotate_snippets::{AnnotationKind, Element, Level, Renderer, Snippet};

use crate::source::Sources;
pub(crate) use crate::source::Span;

/// The severity of a diagnostic.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Severity {
    /// Part of the service can't be generated.
    Error,
    /// Everything is generated, but probably not as intended.
    Warning,
}

/// The tool that reports a diagnostic to the user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reporter {
    /// rustc or `#[service]` finds the problem by itself.
    Rustc,
    /// Only the build script finds the problem, because that takes the whole model.
    Build,
}

/// An error or a warning, with its location and a suggested fix.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Diagnostic {
    /// Error or warning.
    pub severity: Severity,
    /// The tool that reports the diagnostic to the user.
    pub reporter: Reporter,
    /// A one-line description of the problem.
    pub message: String,
    /// The location of the problem, and its label.
    pub primary: (Span, String),
    /// A related location, and its label.
    pub secondary: Option<(Span, String)>,
    /// The suggested fix.
    pub help: Option<String>,
    /// Whether the help offers the comment `// doudou: keep`. It doesn't where the code is almost
    /// certainly wrong.
    offers_comment: bool,
    /// The name by which that comment refers to this warning.
    subject: Option<Box<str>>,
    /// Whether this warning becomes an error unless that comment covers it.
    is_refused: bool,
    /// The macro or attribute of another crate that this warning is about.
    foreign_macro: Option<Box<str>>,
}

impl Diagnostic {
    /// Creates an error that the build script reports.
    #[doc(hidden)]
    pub fn error(message: impl Into<String>, span: Span, label: impl Into<String>) -> Self {
        Self {
            severity: Severity::Error,
            reporter: Reporter::Build,
            message: message.into(),
            primary: (span, label.into()),
            secondary: None,
            help: None,
            offers_comment: false,
            subject: None,
            is_refused: false,
            foreign_macro: None,
        }
    }

    /// Creates a warning.
    #[doc(hidden)]
    pub fn warning(message: impl Into<String>, span: Span, label: impl Into<String>) -> Self {
        Self { severity: Severity::Warning, ..Self::error(message, span, label) }
    }

    /// Adds the way to silence a warning to its help.
    pub(crate) fn unless_meant(self) -> Self {
        Self { offers_comment: true, ..self }
    }

    /// Lets the comment `// doudou: keep` lift an error, and adds that to its help. The caller must
    /// still generate code that compiles.
    pub(crate) fn unless_kept(self) -> Self {
        // Comments apply to warnings. Without a comment, `keep::apply` restores the severity.
        Self { severity: Severity::Warning, is_refused: true, ..self.unless_meant() }
    }

    /// Sets the name that tells a warning from others on its line.
    pub(crate) fn about(self, subject: &str) -> Self {
        Self { subject: Some(subject.into()), ..self }
    }

    /// Lets `Builder::harmless_macro` with this name silence a warning.
    pub(crate) fn of_macro(self, name: &str) -> Self {
        Self { foreign_macro: Some(name.into()), ..self }
    }

    pub(crate) fn is_of_macro(&self, name: &str) -> bool {
        self.foreign_macro.as_deref() == Some(name)
    }

    pub(crate) fn by(self, reporter: Reporter) -> Self {
        Self { reporter, ..self }
    }

    /// Adds a related location.
    #[doc(hidden)]
    #[must_use]
    pub fn with_secondary(self, span: Span, label: impl Into<String>) -> Self {
        Self { secondary: Some((span, label.into())), ..self }
    }

    /// Adds a suggested fix.
    #[doc(hidden)]
    #[must_use]
    pub fn with_help(self, help: impl Into<String>) -> Self {
        Self { help: Some(help.into()), ..self }
    }
}

/// All diagnostics of one run, with their source files.
#[derive(Debug, Clone, Default)]
pub struct Diagnostics {
    pub(crate) sources: Sources,
    found: Vec<Diagnostic>,
}

impl Diagnostics {
    /// Sorts the diagnostics by location, so that the output is deterministic, and removes the
    /// warnings that a comment `// doudou: keep` covers.
    #[doc(hidden)]
    pub fn new(sources: Sources, mut found: Vec<Diagnostic>) -> Self {
        found.sort_by_key(|diagnostic| diagnostic.primary.0);
        found.dedup();
        Self { found: keep::apply(&sources, found), sources }
    }

    /// Lists the diagnostics in source order.
    pub fn iter(&self) -> impl Iterator<Item = &Diagnostic> {
        self.found.iter()
    }

    /// Lists the errors that only the build script reports.
    #[doc(hidden)]
    pub fn for_build(&self) -> impl Iterator<Item = &Diagnostic> {
        self.iter().filter(|diagnostic| {
            diagnostic.reporter == Reporter::Build && diagnostic.severity == Severity::Error
        })
    }

    /// Whether any diagnostic is an error.
    #[must_use]
    pub fn has_errors(&self) -> bool {
        self.found.iter().any(|diagnostic| diagnostic.severity == Severity::Error)
    }

    /// Lists the files that the build script must watch.
    pub(crate) fn watched(&self) -> impl Iterator<Item = &std::path::Path> {
        self.sources.watched()
    }

    /// Formats the start of a span as `path:line:column`. Both numbers start at 1, and columns
    /// count characters.
    #[must_use]
    pub fn locate(&self, span: Span) -> String {
        let (line, column) = self.sources.position(span);
        format!("{}:{line}:{column}", self.sources.name(span.file))
    }

    /// Returns line and column, from 1, of a span's start and of its exclusive end.
    pub(crate) fn ends(&self, span: Span) -> [(usize, usize); 2] {
        [span.start, span.end].map(|start| self.sources.position(Span { start, ..span }))
    }

    /// Renders one diagnostic in rustc's style.
    #[must_use]
    pub fn render(&self, diagnostic: &Diagnostic) -> String {
        self.render_with(&Renderer::plain(), diagnostic)
    }

    fn render_with(&self, renderer: &Renderer, diagnostic: &Diagnostic) -> String {
        let level = match diagnostic.severity {
            Severity::Error => Level::ERROR,
            Severity::Warning => Level::WARNING,
        };
        let mut elements = self.snippets(diagnostic);
        if let Some(help) = diagnostic.help.as_deref() {
            elements.push(Level::HELP.message(help).into());
        }
        renderer.render(&[level.primary_title(&*diagnostic.message).elements(elements)])
    }

    /// Quotes the source of a diagnostic. Two spans share a snippet if they are near each other.
    fn snippets<'a>(&'a self, diagnostic: &'a Diagnostic) -> Vec<Element<'a>> {
        /// Maximum distance in bytes between the two spans of one snippet.
        const NEARBY: usize = 2_000;

        let (span, label) = &diagnostic.primary;
        let primary = Mark { kind: AnnotationKind::Primary, span: *span, label };
        let Some((other, label)) = &diagnostic.secondary else {
            return vec![self.snippet(&[primary])];
        };
        let context = Mark { kind: AnnotationKind::Context, span: *other, label };
        if other.file == span.file && other.start.abs_diff(span.start) <= NEARBY {
            return vec![self.snippet(&[primary, context])];
        }
        vec![self.snippet(&[primary]), self.snippet(&[context])]
    }

    /// Quotes the lines of one or more marks in one file. The renderer gets only these lines,
    /// because its time depends on the length of its text.
    fn snippet<'a>(&'a self, marks: &[Mark<'a>]) -> Element<'a> {
        let mut whole = marks[0].span;
        for mark in marks {
            whole.start = whole.start.min(mark.span.start);
            whole.end = whole.end.max(mark.span.end);
        }

        let (line, bytes) = self.sources.lines_around(whole);
        let annotations = marks.iter().map(|mark| {
            let label = if mark.label.is_empty() { None } else { Some(mark.label) };
            mark.kind.span(mark.span.start - bytes.start..mark.span.end - bytes.start).label(label)
        });
        let snippet = Snippet::source(&self.sources.text(whole.file)[bytes.clone()]);
        snippet.line_start(line).path(self.sources.name(whole.file)).annotations(annotations).into()
    }
}

/// A span to underline in a snippet, with its label.
struct Mark<'a> {
    kind: AnnotationKind,
    span: Span,
    label: &'a str,
}

/// Renders all diagnostics, separated by empty lines.
impl fmt::Display for Diagnostics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (i, diagnostic) in self.found.iter().enumerate() {
            if i > 0 {
                writeln!(f)?;
            }
            writeln!(f, "{}", self.render(diagnostic))?;
        }
        Ok(())
    }
}
