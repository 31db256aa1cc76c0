#![doc = include_str!("../README.md")]
#![cfg_attr(docsrs, feature(doc_cfg))]
#![allow(clippy::needless_doctest_main)] // The examples are whole build scripts.

mod builder;
mod cargo;
mod check;
mod compat;
mod diagnostics;
mod document;
mod emit;
mod error;
mod generate;
mod handover;
#[doc(hidden)]
pub mod model;
mod parse;
mod project;
#[cfg(feature = "grpc")]
mod proto;
mod public;
mod source;
mod stored_jobs;
#[doc(hidden)]
pub mod tooling;
mod write;

/// The language of `svc.rs`. Its reference is `docs/reference/service-language.md` in the
/// repository, and [`ATTRIBUTES`] lists its attributes.
///
#[doc = include_str!("import.md")]
pub mod language {}

use std::path::Path;

pub use builder::Builder;
pub use compat::{Change, ChangeKind, CompatError, Impact, Side, compat, compat_all};
pub use diagnostics::{Diagnostic, Diagnostics, Reporter, Severity};
pub use emit::OpenApiVersion;
pub use error::Error;
pub use generate::Output;
#[doc(inline)]
pub use model::{Case, ExternType};
pub use parse::attribute_table::Spec;
pub use parse::{ATTRIBUTES, AttributeSpec, RouteStyle, Target};
pub use source::Span;

/// Internals shared with the macros, `doudou-ddl` and the `doudou` command. Not a stable API.
#[doc(hidden)]
pub mod syntax {
    pub use crate::cargo::script_error;
    pub use crate::diagnostics::report::{Rendering, Report};
    pub use crate::emit::code::Code;
    pub use crate::emit::frame;
    pub use crate::handover::{Inclusion, inclusion, take};
    pub use crate::model::identifiers::{escape, identifier, is_identifier};
    pub use crate::model::names::{Suggestions, closest, ident_text};
    pub use crate::parse::cfg::hold;
    pub use crate::parse::contract::{check, strip_attributes};
    pub use crate::parse::finding::Finding;
    pub use crate::parse::inspect::docs;
    pub use crate::parse::job_syntax::{
        Declared, JOB_ATTRIBUTES, JobParam, JobSyntax, Schedule, is_job_attribute, jobs_name,
        read_jobs,
    };
    pub use crate::parse::modules::{
        DeferredFile, ItemId, ModuleId, Modules, Outline, Resolved, Target, encoding, segments_of,
    };
    pub use crate::parse::{attribute_table, table_attributes};
    pub use crate::project::{
        DeclarationsError, Lints, declarations_of, dependency_features, dependency_names,
        package_settings, service_of,
    };
    pub use crate::source::{Prefetched, Sources, Unreadable};
    pub use crate::write::write_if_changed;
}

/// Generates the service in a file with the default options of [`configure`].
///
/// Any error fails the build of the package with a message. This function doesn't panic.
#[track_caller]
pub fn compile(path: impl AsRef<Path>) {
    configure().compile(path);
}

/// Generates the service in a file with the default options. Unlike [`compile`], returns the result
/// instead of printing instructions for cargo.
///
/// # Errors
/// See [`Builder::try_compile`].
pub fn try_compile(path: impl AsRef<Path>) -> Result<Output, Error> {
    configure().try_compile(path)
}

/// Returns a builder with the default options.
///
/// ```no_run
/// use doudou_build::{Case, ExternType};
///
/// fn main() {
///     doudou_build::configure()
///         .case(Case::Snake)
///         .extern_type("uuid::Uuid", ExternType::string().with_format("uuid"))
///         .compile("svc.rs");
/// }
/// ```
pub fn configure() -> Builder {
    Builder::default()
}
