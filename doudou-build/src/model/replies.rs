//! Responses that declare their statuses, headers and body.

use std::fmt;

use super::{ErrorVariant, Field, Method, Service, Type, TypeKind, TypeRef};
use crate::diagnostics::Span;

/// The headers and body of a result struct or of a variant. A result enum has neither.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Reply {
    /// The headers; `wire` is the header's name.
    pub headers: Vec<Field>,
    /// The field that is the body.
    pub body: Option<Field>,
    pub(crate) format: BodyFormat,
    /// The values of `media_type`; empty for the default of the format.
    pub(crate) declared_types: Vec<String>,
    /// The identifier of the `#[status]` field.
    pub(crate) status_field: Option<String>,
    /// The variants of a result enum.
    pub(crate) variants: Vec<ReplyVariant>,
}

impl Reply {
    /// Returns the header and body fields, including those of the variants.
    pub(crate) fn fields(&self) -> Vec<&Field> {
        let variants = self.variants.iter().flat_map(|variant| variant.reply.fields());
        self.headers.iter().chain(&self.body).chain(variants).collect()
    }

    pub(crate) fn header(&self, name: &str) -> Option<&Field> {
        self.headers.iter().find(|header| header.wire.eq_ignore_ascii_case(name))
    }

    /// Returns the media types or ranges of the body, in lower case and without parameters.
    pub(crate) fn media_types(&self) -> Vec<String> {
        if self.body.is_none() {
            return Vec::new();
        }
        if !self.declared_types.is_empty() {
            return self.declared_types.iter().map(|media_type| essence(media_type)).collect();
        }
        let is_raw = matches!(self.format, BodyFormat::Text | BodyFormat::Bytes);
        if is_raw && self.header("content-type").is_some() {
            return vec!["*/*".to_owned()];
        }
        vec![self.format.media_type().to_owned()]
    }
}

/// Returns a media type in lower case and without its parameters.
fn essence(media_type: &str) -> String {
    media_type.split(';').next().unwrap_or_default().trim().to_lowercase()
}

/// The encoding of a response body. A client tries the formats of errors in this order.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum BodyFormat {
    Json,
    Text,
    Bytes,
    Download,
    Events,
    #[default]
    None,
}

impl BodyFormat {
    /// Returns the format of a type without `text` or `bytes` in its attribute.
    pub(crate) fn of(ty: &Type) -> Self {
        match ty {
            Type::Bytes => Self::Bytes,
            Type::Download => Self::Download,
            Type::Events(_) => Self::Events,
            _ => Self::Json,
        }
    }

    /// Returns the default media type.
    pub(crate) fn media_type(self) -> &'static str {
        match self {
            Self::Json => "application/json",
            Self::Text => "text/plain",
            Self::Bytes => "application/octet-stream",
            Self::Download => "*/*",
            Self::Events => "text/event-stream",
            Self::None => "",
        }
    }

    pub(crate) fn is_streamed(self) -> bool {
        matches!(self, Self::Download | Self::Events)
    }
}

/// A variant of a result enum.
#[derive(Debug, Clone)]
pub(crate) struct ReplyVariant {
    pub(crate) ident: String,
    pub(crate) span: Span,
    pub(crate) docs: String,
    pub(crate) statuses: Statuses,
    pub(crate) reply: Reply,
}

/// The argument of `#[status]`. Narrower values sort first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) enum Statuses {
    Exact(u16),
    /// All statuses with this first digit.
    Class(u16),
    /// All error statuses.
    Default,
}

impl Statuses {
    pub(crate) fn range(self) -> std::ops::RangeInclusive<u16> {
        match self {
            Self::Exact(status) => status..=status,
            Self::Class(digit) => digit * 100..=digit * 100 + 99,
            Self::Default => 400..=599,
        }
    }

    pub(crate) fn first(self) -> u16 {
        *self.range().start()
    }
}

/// Formats the key of an OpenAPI response.
impl fmt::Display for Statuses {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Exact(status) => write!(f, "{status}"),
            Self::Class(digit) => write!(f, "{digit}XX"),
            Self::Default => f.write_str("default"),
        }
    }
}

/// A common view of a result struct, a result variant and an error variant.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Response<'a> {
    /// The identifier of the variant; `None` for a struct.
    pub(crate) variant: Option<&'a str>,
    pub(crate) span: Span,
    pub(crate) docs: &'a str,
    pub(crate) statuses: Statuses,
    pub(crate) reply: &'a Reply,
}

impl Response<'_> {
    /// Whether this is a struct with a 2xx status, and with `application/json` or no body.
    pub(crate) fn is_basic(&self) -> bool {
        self.variant.is_none()
            && self.statuses.first() < 300
            && self.reply.declared_types.is_empty()
            && matches!(self.reply.format, BodyFormat::Json | BodyFormat::None)
    }
}

impl ReplyVariant {
    fn response(&self) -> Response<'_> {
        let Self { ident, span, docs, statuses, reply } = self;
        Response { variant: Some(ident), span: *span, docs, statuses: *statuses, reply }
    }
}

impl ErrorVariant {
    pub(crate) fn response(&self) -> Response<'_> {
        let Self { ident, span, docs, statuses, reply, .. } = self;
        Response { variant: Some(ident), span: *span, docs, statuses: *statuses, reply }
    }

    /// Returns the members of the problem, the headers and the body.
    pub(crate) fn all_fields(&self) -> impl Iterator<Item = &Field> {
        self.fields.iter().chain(self.reply.fields())
    }
}

impl Method {
    /// Returns the responses of a result struct or enum; none for any other result.
    pub(crate) fn responses<'a>(&self, service: &'a Service) -> Vec<Response<'a>> {
        let (Some(reply), Some(output)) = (self.reply(service), &self.output) else {
            return Vec::new();
        };
        if reply.variants.is_empty() {
            let statuses = Statuses::Exact(self.status);
            return vec![Response { variant: None, span: output.span, docs: "", statuses, reply }];
        }
        reply.variants.iter().map(ReplyVariant::response).collect()
    }

    /// Whether a successful response can have a body of this format.
    pub(crate) fn may_send(&self, service: &Service, format: BodyFormat) -> bool {
        match self.reply(service) {
            Some(_) => {
                self.responses(service).iter().any(|response| response.reply.format == format)
            }
            None => self.output.as_ref().is_some_and(|output| BodyFormat::of(&output.ty) == format),
        }
    }

    /// Returns the variants of the method's error enum that have a `#[status]`.
    pub(crate) fn error_variants<'a>(&self, service: &'a Service) -> &'a [ErrorVariant] {
        self.error.map_or(&[], |error| &service.errors[error].variants)
    }
}

impl Service {
    /// Returns the headers and body of a type, if it is a result struct or enum.
    pub(crate) fn reply_of(&self, ty: &TypeRef) -> Option<&Reply> {
        let Type::Named(id) = ty.ty else { return None };
        match &self.type_def(id).kind {
            TypeKind::Reply(reply) => Some(reply),
            _ => None,
        }
    }
}
