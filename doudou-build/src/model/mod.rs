//! The checked service as plain data: routes, parameters, types and errors, with source spans.
//!
//! Wire names are computed once and stored here, so all emitters agree on them. The model is public
//! only for doudou's own crates, and is not a stable API.

pub(crate) mod annotation;
pub(crate) mod buffering;
mod credentials;
mod definitions;
mod enums;
mod envelope;
mod exposure;
mod externs;
pub(crate) mod formats;
pub(crate) mod graph;
mod idempotency;
pub(crate) mod identifiers;
pub(crate) mod jackson;
pub(crate) mod names;
mod path;
mod replies;
mod request;
mod rpc;
mod rules;
pub(crate) mod tools;
pub(crate) mod types;

use std::collections::BTreeSet;
use std::sync::OnceLock;

pub use definitions::{Field, Fields, TypeDef, TypeKind};
pub(crate) use definitions::{Form, GardeOptions, OpenField, Openings};
pub use enums::{Data, Enum, Tagging, Variant};
pub(crate) use envelope::{
    Envelope, EnvelopeCode, ErrorDefault, NoData, PROBLEM_MEMBERS, UnusedCodes,
};
pub(crate) use exposure::Exposure;
pub use externs::ExternType;
pub(crate) use externs::MacroType;
pub(crate) use idempotency::IdempotencyKey;
pub use names::{Case, lower_camel};
pub(crate) use names::{closest, ident_text, kebab, pascal};
pub(crate) use path::{PathError, Piece};
pub use path::{PathTemplate, Segment, SegmentPart};
pub use replies::Reply;
pub(crate) use replies::{BodyFormat, ReplyVariant, Response, Statuses};
pub(crate) use request::{
    FORM, MULTIPART, body_type, flat_fields, has_essence, is_bytes, is_form, is_scalar_union,
    is_string_union,
};
pub use rules::{LengthUnit, Rule, RuleKind, Rules};
pub(crate) use types::{Direction, Family, Wrapper};
pub use types::{Integer, Type, TypeId, TypeRef};

use crate::diagnostics::Span;

/// A service: one trait, its methods, and the types that they use.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Service {
    /// The trait's name: `Usersvc`.
    pub name: String,
    /// The path of the trait in the user's crate, such as `crate::svc::Usersvc`.
    pub rust: String,
    /// Span of the trait's name.
    pub span: Span,
    /// Span of the whole trait.
    pub extent: Span,
    /// The trait's doc comment.
    pub docs: String,
    /// The doc comment of the file, `//!`.
    pub description: String,
    /// The user's package.
    pub package: Package,
    /// The methods, in the order of the trait.
    pub methods: Vec<Method>,
    /// The request and response types, in order of first use.
    pub types: Vec<TypeDef>,
    /// The error types, in order of first use.
    pub errors: Vec<ErrorDef>,
    /// The error enums that only an `Authenticate` can return. No document or client has them.
    pub(crate) auth_errors: Vec<ErrorDef>,
    /// The type of `#[errors(…)]`, which replaces problem details.
    pub(crate) error_format: Option<TypeRef>,
    /// The declaration of `#[envelope(…)]`.
    pub(crate) envelope: Option<Envelope>,
    /// The status for invalid requests: that of `#[invalid(…)]`, or 400.
    pub(crate) invalid_status: u16,
    /// Whether the trait has `#[lenient]`.
    pub(crate) is_lenient: bool,
    /// For each of `types`, whether decoding it needs the work limit.
    pub(crate) costly_types: Vec<bool>,
    /// For each type, whether a request is checked against its shape before decoding.
    pub(crate) checked_types: Vec<bool>,
    /// For each error enum, whether it implements `From<Violations>`.
    pub(crate) takes_violations: Vec<bool>,
    /// The result of [`Self::is_deprecated`], which the emitters need for each method.
    pub(crate) deprecated: OnceLock<bool>,
    /// The names of the methods, collected at first use.
    pub(crate) method_names: OnceLock<BTreeSet<String>>,
    /// The result of [`Service::problem_schema`].
    pub(crate) problem_schema: OnceLock<String>,
    /// The result of [`Service::query_keys`].
    pub(crate) query_keys: OnceLock<BTreeSet<String>>,
    /// For each type, a nested type with an optional field, and one with a key that is only written.
    pub(crate) nested_keys: OnceLock<[Vec<Option<usize>>; 2]>,
    /// The used types that macros declare, with their descriptions, by path.
    pub(crate) generated_types: std::collections::BTreeMap<String, MacroType>,
    /// Whether the server also takes gRPC calls.
    pub(crate) has_rpcs: bool,
}

impl Service {
    /// Returns the definition of a type.
    #[must_use]
    pub fn type_def(&self, id: TypeId) -> &TypeDef {
        &self.types[id.0]
    }

    /// Returns the name of the schema of problem details: `Problem`, unless a type has that name.
    pub(crate) fn problem_schema(&self) -> &str {
        self.problem_schema.get_or_init(|| {
            let mut taken = BTreeSet::new();
            for def in self.types.iter().filter(|def| !matches!(def.kind, TypeKind::Reply(_))) {
                taken.insert(def.name.clone());
                if let TypeKind::Enum(item) = &def.kind
                    && item.has_tag()
                {
                    taken.extend(item.variants.iter().map(|variant| variant.schema.clone()));
                }
            }
            let usual = if taken.contains("Problem") { "ProblemDetails" } else { "Problem" };
            names::unique(usual, &mut taken)
        })
    }

    /// Returns the name of one of the generated client's own functions, such as `new`. It gets an
    /// underscore if a method has that name.
    pub(crate) fn client_function(&self, usual: &str) -> String {
        let mut name = usual.to_owned();
        while self.methods.iter().any(|method| method.name == name) {
            name.push('_');
        }
        name
    }

    /// Whether the type is a scalar: one string in a path, query or header.
    #[must_use]
    pub fn is_text(&self, ty: &Type) -> bool {
        types::is_text(ty, &self.types)
    }

    /// Whether a multipart parameter of this type is sent as JSON rather than as text or files.
    #[must_use]
    pub fn is_json_part(&self, ty: &Type) -> bool {
        let item = match ty {
            Type::Option(inner) | Type::List(inner, None) => inner,
            ty => ty,
        };
        *item != Type::Upload && (!self.is_text(item) || types::is_decimal(item, &self.types))
    }

    /// Whether the type, or a type nested in it, has validation rules.
    #[must_use]
    pub fn has_rules(&self, ty: &Type) -> bool {
        let mut ruled = false;
        ty.each_named(&mut |id| ruled |= self.type_def(id).ruled);
        ruled
    }

    /// Whether any method or type is deprecated.
    #[must_use]
    pub fn is_deprecated(&self) -> bool {
        self.methods.iter().any(|method| method.deprecated)
            || self.types.iter().any(|ty| ty.deprecated)
    }

    /// Returns the principal type `P` if any method takes a `Context<P>`.
    #[must_use]
    pub fn caller(&self) -> Option<&str> {
        self.methods.iter().find_map(Method::principal)
    }

    /// Whether any method requires authentication.
    #[must_use]
    pub fn is_secured(&self) -> bool {
        self.methods.iter().any(|method| !method.security.is_empty())
    }
}

/// Metadata from the manifest of the user's package.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Package {
    /// The name of the package that has the source of the trait.
    pub(crate) name: String,
    /// The package's version.
    pub version: String,
    /// The description; empty when there is none.
    pub description: String,
    /// The licence as an SPDX expression; empty when there is none.
    pub license: String,
    /// The home page, or else the repository; empty when there is neither.
    pub homepage: String,
}

/// A method of the trait: one operation of the service.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Method {
    /// The name, which is the `operationId` too.
    pub name: String,
    /// The name as a Rust identifier, such as `r#match`.
    pub ident: String,
    /// Span of the name.
    pub span: Span,
    /// The doc comment.
    pub docs: String,
    /// The value of `#[summary]`. Without it, the first paragraph of the doc comment is used.
    pub summary: Option<String>,
    /// The OpenAPI tags. Default: the service's name.
    pub tags: Vec<String>,
    /// Whether the method is omitted from the OpenAPI document.
    pub hidden: bool,
    pub(crate) exposure: Exposure,
    /// Whether its answers are in the envelope of the service.
    pub(crate) has_envelope: bool,
    /// Whether the method has `#[grpc(skip)]`.
    pub(crate) skips_grpc: bool,
    /// Whether the method has `#[deprecated]`.
    pub deprecated: bool,
    /// The HTTP method.
    pub verb: Verb,
    /// The URL path of the method's route.
    pub path: PathTemplate,
    /// Span of the route attribute's path, or of the method name if there is no attribute.
    pub route_span: Span,
    /// The principal type if the method takes a `Context`; `()` for a plain `Context`.
    pub context: Option<String>,
    /// The parameters, excluding `&self` and the context.
    pub params: Vec<Param>,
    /// The HTTP status of a successful response; for a result enum, that of its first variant.
    pub status: u16,
    /// The success type; `None` for `()`.
    pub output: Option<TypeRef>,
    /// The error type: an index into [`Service::errors`], `None` is `doudou_rt::Error`.
    pub error: Option<usize>,
    /// The accepted authentication schemes. Any one is enough; empty if the method is public.
    pub security: Vec<Scheme>,
    /// Whether authentication is optional: `#[security(none | …)]`.
    pub anonymous: bool,
    /// The accepted roles. Any one is enough; empty if no role is required.
    pub roles: Vec<String>,
    /// The required scopes. All are needed.
    pub scopes: Vec<String>,
    /// The services that may call. If it is empty, the caller needn't be a service.
    pub callers: Vec<String>,
    /// Whether `#[undecided_access]` keeps the server from starting outside development.
    pub is_undecided: bool,
    /// The `#[annotation]` pairs, which middleware can read from the route.
    pub annotations: Vec<(String, String)>,
    /// The settings of `#[idempotency_key]`.
    pub(crate) idempotency_key: Option<IdempotencyKey>,
    /// The name of the MCP tool, if the method has `#[tool]`.
    pub tool: Option<String>,
    /// The names that a comment `// doudou: keep` exempts from the checks at run time.
    pub(crate) kept: Vec<String>,
}

impl Method {
    /// Returns the parameters in one location.
    pub fn params_in(&self, place: Place) -> impl Iterator<Item = &Param> {
        self.params.iter().filter(move |param| param.place == place)
    }

    /// Whether the method accepts API keys. A cookie holds a session instead.
    pub(crate) fn accepts_keys(&self) -> bool {
        let is_key =
            |scheme: &Scheme| matches!(scheme, Scheme::ApiKey { place, .. } if *place != "cookie");
        self.security.iter().any(is_key)
    }

    /// Returns the result type if it is a struct or enum with response headers, bodies or statuses.
    #[must_use]
    pub fn reply<'a>(&self, service: &'a Service) -> Option<&'a Reply> {
        service.reply_of(self.output.as_ref()?)
    }
}

/// An authentication scheme.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Scheme {
    /// HTTP Basic authentication with a user name and a password (RFC 7617).
    Basic,
    /// Authentication with a bearer token (RFC 6750).
    Bearer,
    /// An API key.
    ApiKey {
        /// The key's location: `header`, `query` or `cookie`.
        place: &'static str,
        /// The name of the header, query parameter or cookie.
        name: String,
    },
    /// A bearer token after another word than `Bearer`.
    Token {
        /// The word before the token, such as `Token`.
        prefix: String,
    },
}

/// An HTTP method.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Verb {
    /// `GET`, which answers `HEAD` too.
    Get,
    /// `POST`.
    Post,
    /// `PUT`.
    Put,
    /// `DELETE`.
    Delete,
    /// `PATCH`.
    Patch,
    /// `HEAD`.
    Head,
}

impl Verb {
    /// All methods with the names of their route attributes.
    pub(crate) const ALL: [(&'static str, Self); 6] = [
        ("get", Self::Get),
        ("post", Self::Post),
        ("put", Self::Put),
        ("delete", Self::Delete),
        ("patch", Self::Patch),
        ("head", Self::Head),
    ];

    /// Returns the method for a route attribute such as `get`.
    pub(crate) fn from_attribute(name: &str) -> Option<Self> {
        Self::ALL.iter().find(|(attribute, _)| *attribute == name).map(|(_, verb)| *verb)
    }

    /// Returns the upper-case method name.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Get => "GET",
            Self::Post => "POST",
            Self::Put => "PUT",
            Self::Delete => "DELETE",
            Self::Patch => "PATCH",
            Self::Head => "HEAD",
        }
    }

    /// Whether parameters of this verb go into the body by default.
    #[must_use]
    pub fn has_body(self) -> bool {
        matches!(self, Self::Post | Self::Put | Self::Patch)
    }
}

/// A parameter of a method.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Param {
    /// The name in Rust, without `r#`.
    pub name: String,
    /// The variable in generated code: the name with any `r#`, unless a constant has that name.
    pub ident: String,
    /// The name on the wire.
    pub wire: String,
    /// Span of the name.
    pub span: Span,
    /// The doc comment.
    pub docs: String,
    /// The parameter's location in the request.
    pub place: Place,
    /// The parameter's type.
    pub ty: TypeRef,
    /// The validation rules.
    pub rules: Rules,
    /// Whether the type has garde's derive in every build, so that its rules can be called directly.
    pub(crate) is_checkable: bool,
    /// Maximum size of the body or multipart part, in bytes.
    pub limit: Option<u64>,
    /// The character between the items of a list. `None` if each item repeats the key.
    pub separator: Option<char>,
    /// Whether it has `#[form(multipart)]`, which makes a multipart body that may be absent.
    pub is_multipart: bool,
    /// The value of `#[default]`.
    pub default: Option<serde_json::Value>,
    /// The accepted media types and ranges of a body; empty for the default of its kind.
    pub media_types: Vec<String>,
    /// The value of `#[example]`.
    pub example: Option<serde_json::Value>,
    /// Whether the parameter has `#[deprecated]`.
    pub deprecated: bool,
}

/// The location of a parameter in a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Place {
    /// A segment of the path.
    Path,
    /// A parameter in the query string.
    Query,
    /// A struct whose fields are query parameters.
    QueryFields,
    /// A header.
    Header,
    /// A cookie.
    Cookie,
    /// A field of a urlencoded form; the server takes it from the query as well.
    Form,
    /// The JSON body.
    Body,
    /// A plain-text body.
    Text,
    /// A binary body.
    Bytes,
    /// A part of a multipart form.
    Part,
}

/// An enum whose variants are the errors of a method.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct ErrorDef {
    /// The enum's name, such as `UserError`.
    pub name: String,
    /// The path of the enum in the user's crate.
    pub rust: String,
    /// The doc comment.
    pub docs: String,
    /// Span of the name.
    pub span: Span,
    /// The variants that have a `#[status]`, in declaration order.
    pub variants: Vec<ErrorVariant>,
    /// Whether any variant lacks a `#[status]`. Such variants are sent as a 500 without details.
    pub has_internal: bool,
    /// The variants without `#[status]` that have a `#[from]` field, each with that field's name or
    /// index.
    pub(crate) causes: Vec<(String, String)>,
    /// Whether any variant is neither in `variants` nor in `causes`.
    pub(crate) has_others: bool,
}

/// An error variant that is sent to the client.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct ErrorVariant {
    /// The variant's name as a Rust identifier.
    pub ident: String,
    /// The name of its schema: `UserErrorNotFound`.
    pub schema: String,
    /// Span of the name.
    pub span: Span,
    /// The value of `code` in the problem details.
    pub code: String,
    /// The value of `code = …` in `#[status]`, which an envelope sends.
    pub(crate) envelope_code: Option<EnvelopeCode>,
    /// The HTTP status of the response, or the first status of its class.
    pub status: u16,
    pub(crate) statuses: Statuses,
    /// The `#[header]`, `#[body]` and `#[status]` fields.
    pub(crate) reply: Reply,
    /// Whether the body is problem details, because there is no `#[body]`.
    pub(crate) is_problem: bool,
    /// Whether it has `#[from_problem]`, so that the runtime's errors with its statuses take its form.
    pub(crate) from_problem: bool,
    /// The doc comment.
    pub docs: String,
    /// Whether this is a struct variant rather than a unit variant.
    pub braces: bool,
    /// The variant's fields, which are sent as members of the problem details.
    pub fields: Vec<Field>,
}
