//! Takes an error from a build script to the user's own line in the editor.
//!
//! Editors mark what cargo reports in rustc's JSON format. A build script can't report such an
//! error, and a macro can underline only the tokens that it is given, which for a plain struct are
//! none. So the build script writes the error in that format into the generated file, and a macro
//! there prints it among rustc's own errors. The rustc book documents the format under "JSON Output".

use annotate_snippets::Renderer;
use serde_json::{Value, json};

use super::{Diagnostic, Diagnostics, Span};

/// The format of the rendered text in rustc's JSON errors, which `--json` selects.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rendering {
    /// With the source lines.
    Plain,
    /// With the source lines and ANSI colours.
    Coloured,
    /// On one line.
    Short,
}

/// An error with its source locations, as the generated file holds it.
#[derive(Debug)]
pub struct Report {
    /// The error in rustc's format, without a rendering and with absolute paths.
    error: Value,
    plain: String,
    coloured: String,
    short: String,
}

impl Report {
    /// Describes one of the `diagnostics`.
    pub(crate) fn new(diagnostics: &Diagnostics, error: &Diagnostic) -> Self {
        let mut spans = vec![span_json(diagnostics, &error.primary, true)];
        spans.extend(error.secondary.iter().map(|other| span_json(diagnostics, other, false)));
        let children = error.help.iter().map(|help| message_json("help", help, &[], &[]));
        let children: Vec<Value> = children.collect();
        Self {
            error: message_json("error", &error.message, &spans, &children),
            plain: diagnostics.render(error),
            coloured: diagnostics.render_with(&Renderer::styled(), error),
            short: format!("{}: error: {}", diagnostics.locate(error.primary.0), error.message),
        }
    }

    /// Returns the text that [`decode`](Self::decode) reads. It is one line.
    pub(crate) fn encode(&self) -> String {
        json!([self.plain, self.coloured, self.short, self.error]).to_string()
    }

    /// Reads a report from a generated file.
    #[must_use]
    pub fn decode(text: &str) -> Option<Self> {
        let (plain, coloured, short, error) = serde_json::from_str(text).ok()?;
        Some(Self { error, plain, coloured, short })
    }

    /// Returns the error as a message for `compile_error!`, with the source lines in its text.
    #[must_use]
    pub fn as_message(&self) -> &str {
        // rustc prints this label itself.
        self.plain.trim_start_matches("error: ")
    }

    /// Returns the line that rustc would print for this error with `--error-format=json`.
    #[must_use]
    pub fn into_rustc_json(self, rendering: Rendering) -> String {
        let Self { mut error, plain, coloured, short } = self;
        error["$message_type"] = "diagnostic".into();
        error["rendered"] = match rendering {
            Rendering::Plain => plain + "\n\n",
            Rendering::Coloured => coloured + "\n\n",
            Rendering::Short => short + "\n",
        }
        .into();

        // rustc runs in the workspace's root, and names the files below that by relative paths.
        let root = std::env::current_dir().unwrap_or_default();
        for span in error["spans"].as_array_mut().into_iter().flatten() {
            let file = std::path::Path::new(span["file_name"].as_str().unwrap_or_default());
            if let Ok(relative) = file.strip_prefix(&root) {
                span["file_name"] = relative.to_string_lossy().into();
            }
        }
        format!("{error}\n")
    }
}

fn message_json(level: &str, message: &str, spans: &[Value], children: &[Value]) -> Value {
    json!({
        "message": message,
        "code": null,
        "level": level,
        "spans": spans,
        "children": children,
        "rendered": null,
    })
}

fn span_json(diagnostics: &Diagnostics, (span, label): &(Span, String), is_primary: bool) -> Value {
    let [(line_start, column_start), (line_end, column_end)] = diagnostics.ends(*span);
    let file = diagnostics.sources.path(span.file).and_then(|file| std::path::absolute(file).ok());
    json!({
        "file_name": file.unwrap_or_default().to_string_lossy(),
        "byte_start": span.start,
        "byte_end": span.end,
        "line_start": line_start,
        "line_end": line_end,
        "column_start": column_start,
        "column_end": column_end,
        "is_primary": is_primary,
        "text": [],
        "label": if label.is_empty() { None } else { Some(label) },
        "suggested_replacement": null,
        "suggestion_applicability": null,
        "expansion": null,
    })
}
