//! Syntax errors shared by the build script and `#[service]`.

use std::ops::Range;

use proc_macro2::{Span, TokenStream};
use quote::ToTokens;
use syn::Ident;

use crate::diagnostics::Severity;

/// A syntax error, located by tokens so that `#[service]` can report it too.
#[derive(Debug, Clone)]
pub struct Finding {
    /// The tokens to underline.
    pub tokens: TokenStream,
    /// The byte range to underline if only part of a string literal is wrong.
    pub(crate) within: Option<Range<usize>>,
    /// The error message.
    pub message: String,
    /// The label under the tokens; may be empty.
    pub label: Box<str>,
    /// A suggested fix.
    pub help: Option<String>,
    /// An error, unless only the build script reports it: a macro can't warn.
    pub(crate) severity: Severity,
}

impl Finding {
    /// Creates a finding that points at one token.
    pub(crate) fn new(span: Span, message: impl Into<String>, label: impl Into<Box<str>>) -> Self {
        // Only the token's span is used.
        Self::over(&Ident::new("here", span), message, label)
    }

    /// Creates a finding that spans the given tokens.
    pub(crate) fn over(
        tokens: &impl ToTokens,
        message: impl Into<String>,
        label: impl Into<Box<str>>,
    ) -> Self {
        let message = message.into();
        let label = label.into();
        let tokens = tokens.to_token_stream();
        Self { tokens, within: None, message, label, help: None, severity: Severity::Error }
    }

    pub(crate) fn with_help(self, help: impl Into<String>) -> Self {
        Self { help: Some(help.into()), ..self }
    }

    pub(crate) fn into_warning(self) -> Self {
        Self { severity: Severity::Warning, ..self }
    }

    pub(crate) fn within(self, range: Range<usize>) -> Self {
        Self { within: Some(range), ..self }
    }
}
