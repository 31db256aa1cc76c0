#![doc = include_str!("../README.md")]
#![cfg_attr(docsrs, feature(doc_cfg))]

// Lets the code of `derive(Settings)` compile in this crate.
#[allow(unused_extern_crates, reason = "only optional features declare settings")]
extern crate self as doudou_rt;

mod body;
#[cfg(feature = "client")]
pub mod client;
pub mod codec;
pub mod config;
mod context;
#[doc(hidden)]
pub mod envelope;
mod error;
#[cfg(feature = "grpc")]
#[doc(hidden)]
pub mod grpc;
#[cfg(feature = "jobs")]
pub mod idempotency;
#[cfg(feature = "identity")]
#[doc(hidden)]
pub mod identity;
#[doc(hidden)]
pub mod imported;
pub mod jackson;
#[cfg(feature = "jobs")]
pub mod jobs;
#[cfg(feature = "jwt")]
mod jwt;
pub mod layer;
#[cfg(feature = "quotas")]
mod login_table;
#[cfg(feature = "logins")]
pub mod logins;
mod manage;
#[cfg(feature = "mcp")]
#[doc(hidden)]
pub mod mcp;
mod metrics;
pub mod mock;
pub mod overload;
mod path;
mod recording;
pub mod registry;
pub mod server;
mod service;
#[cfg(feature = "jwt")]
mod signing;
#[cfg(feature = "client")]
pub mod testing;
#[cfg(feature = "topics")]
pub mod topics;

pub use body::Body;
pub use body::base64;
pub use body::base64::Base64;
pub use body::download::Download;
pub use body::events::{EventStream, StreamError};
pub use body::http_date::HttpDate;
pub use body::maybe::{Maybe, patch};
pub use body::upload::Upload;
#[cfg(feature = "garde")]
pub use codec::unique::unique;
#[cfg(feature = "garde")]
pub use codec::valid::{Violation, Violations};
pub use config::own::Settings;
pub use config::{Config, ConfigError};
pub use context::input::request_path;
pub use context::status::set_status;
pub use context::task::spawn;
pub use context::{Context, Forwarded, TraceContext};
#[cfg(any(feature = "db-mysql", feature = "db-postgres", feature = "db-sqlite"))]
pub use doudou_db::{self as db, include_tables};
#[cfg(feature = "jobs")]
pub use doudou_macros::jobs;
pub use doudou_macros::{Problem, Schema, Settings, Table, service};
#[doc(inline)]
pub use envelope::set_message;
pub use error::{BoxError, Error, Problem, ProblemType, Result};
#[cfg(feature = "garde")]
pub use garde;
pub use http;
#[cfg(feature = "jwt")]
pub use jwt::{IssueError, Jwt};
#[doc(hidden)]
pub use manage::single_page::documentation_page;
pub use server::{ServeError, Server, exit_code, init_logging};
pub use service::auth::{Authenticate, Caller, Credentials, KeyPlace, Scheme};
pub use service::hook::AndThen;
pub use service::{Description, Peer, RequestBody, Response, Route, Service};

/// Items that a generated server needs to implement `tower::Service`.
#[doc(hidden)]
pub mod tower {
    pub use crate::service::{BoxFuture, allocate, call};
    pub use tower_service::Service;
}

/// Includes the generated code of a service as a module.
///
/// The first argument is the module, with its attributes and visibility. The second is the name
/// of the source file without `.rs`. For `src/api/users.rs`, write `"api/users"`, or `"users"` if
/// no other service has that file name. Lints are disabled in the module.
///
/// ```text
/// pub mod svc;
/// doudou_rt::include_service!(pub mod usersvc, "svc");
/// ```
#[macro_export]
macro_rules! include_service {
    ($(#[$attribute:meta])* $visibility:vis mod $name:ident, $file:literal) => {
        $crate::__include_generated! { $file $(#[$attribute])* $visibility mod $name }
    };
}

#[doc(hidden)]
pub use doudou_macros::{include_generated as __include_generated, report_error as __report_error};

/// Keeps the generated table of tools.
#[cfg(feature = "mcp")]
#[doc(hidden)]
#[macro_export]
macro_rules! with_mcp {
    ($($code:tt)*) => { $($code)* };
}

/// Reports that the generated table of tools lacks its feature.
#[cfg(not(feature = "mcp"))]
#[doc(hidden)]
#[macro_export]
macro_rules! with_mcp {
    ($($code:tt)*) => {
        ::core::compile_error!(
            "`#[tool]` needs a feature; run `cargo add doudou-rt --features mcp`"
        );
    };
}

/// Runs generated checks if the type of any of the variables implements `Validate`. Without
/// variables, it keeps the code as it is.
#[cfg(feature = "garde")]
#[doc(hidden)]
#[macro_export]
macro_rules! if_validated {
    (=> $($code:tt)*) => { $($code)* };
    ($($value:ident),+ => $($checks:tt)*) => {
        if $($crate::codec::Checkable(&$value).has_rules())||+ { $($checks)* }
    };
}

/// Drops generated checks, because nothing is validated without the feature `garde`.
#[cfg(not(feature = "garde"))]
#[doc(hidden)]
#[macro_export]
macro_rules! if_validated {
    ($($checks:tt)*) => {};
}

/// Keeps generated code that needs the feature `identity`.
#[cfg(feature = "identity")]
#[doc(hidden)]
#[macro_export]
macro_rules! with_identity {
    ($($code:tt)*) => { $($code)* };
}

/// Names the feature that generated code needs.
#[cfg(not(feature = "identity"))]
#[doc(hidden)]
#[macro_export]
macro_rules! with_identity {
    ($($code:tt)*) => {
        ::core::compile_error!(
            "`#[callers]` needs a feature: in the folder of that service, run \
             `cargo add doudou-rt --features identity`, then `doudou generate`"
        );
    };
}
