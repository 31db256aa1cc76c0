//! Request decoding and response encoding. Generated code calls the functions of this module, which
//! are hidden from the documentation.
//!
//! An invalid request becomes a [`Rejection`]: problem details with status 400, 404, 405, 408, 413
//! or 415. The member `errors` of a 400 lists the findings: `{"parameter": "id", "in": "query",
//! "detail": …}` for a parameter and `{"pointer": "/page/size", "detail": …}` for a JSON body.
//! Violations of `#[garde(…)]` are reported together, and each names its rule: `"rule": "length"`.

#[cfg(any(feature = "grpc", feature = "mcp"))]
pub(crate) mod arguments;
mod authenticate;
mod body;
mod conform;
pub(crate) mod decimal;
mod declared;
mod decoder;
mod download;
mod events;
mod expiry;
mod fields;
mod finding;
mod formats;
pub(crate) mod header_out;
pub(crate) mod json;
mod lookup;
mod media_type;
mod mismatch;
mod multipart;
mod nested;
mod parameter;
pub(crate) mod passed;
mod place;
pub(crate) mod pointer;
mod rejection;
mod reply;
mod respond;
mod shorten;
mod strict;
pub(crate) mod text;
#[cfg(feature = "garde")]
pub(crate) mod unique;
mod untagged;
mod urlencoded;
#[cfg(feature = "garde")]
pub(crate) mod valid;
pub(crate) mod warnings;

pub use crate::body::BodyError;
#[doc(hidden)]
pub use crate::body::shape::{Shape, member_limited};
#[doc(hidden)]
pub use crate::error::ErrorFormat;
#[doc(hidden)]
pub use crate::path::canonical;
pub use crate::service::RouteError;
#[doc(hidden)]
pub use crate::service::version::require_same_version;
#[doc(hidden)]
pub use ::bytes::Bytes;
#[doc(hidden)]
pub use authenticate::{admit, admit_with_validity, authenticate, known};
#[cfg(feature = "grpc")]
pub(crate) use body::collect;
#[doc(hidden)]
pub use body::{
    BodyKind, form_pairs, from_json, from_json_checked, from_json_limited, from_text, is_form,
    lenient, optional_json, read,
};
#[doc(hidden)]
pub use conform::lenient_texts;
pub(crate) use conform::times;
#[doc(hidden)]
pub use declared::{raw, set_content_type, status_in};
#[doc(hidden)]
pub use decoder::Decoder;
#[doc(hidden)]
pub use download::download;
pub(crate) use events::disable_buffering;
#[doc(hidden)]
pub use events::{Subscriber, events};
#[doc(hidden)]
pub use fields::{Fields, Slot, unread_body};
#[doc(hidden)]
pub use header_out::header_out;
#[doc(hidden)]
pub use lookup::{Lookup, entry};
#[doc(hidden)]
pub use media_type::{check_media_type, check_text_type};
#[doc(hidden)]
pub use multipart::{Multipart, Part, PartKind, multipart};
#[doc(hidden)]
pub use nested::form_as_json;
#[doc(hidden)]
pub use parameter::{
    cookie, cookie_alike, header, headers, items, list, optional, pairs, path, path_rest, query,
    required, sent_items,
};
#[doc(hidden)]
pub use place::Place;
pub use rejection::Rejection;
#[doc(hidden)]
pub use rejection::failed;
#[doc(hidden)]
pub use reply::{Answer, empty, reply};
#[cfg(any(feature = "grpc", feature = "mcp"))]
pub(crate) use strict::exact_integer;
pub(crate) use strict::read_response;
#[doc(hidden)]
pub use untagged::Untagged;
#[doc(hidden)]
pub use urlencoded::{Encoded, form_fields, query_fields};
#[cfg(feature = "garde")]
#[doc(hidden)]
pub use valid::{Checkable, DefaultContext, Findings, Name, Names, Survey, Unchecked};
#[doc(hidden)]
pub use {
    crate::error::{ErrorEnum, NoStdError, of_cause},
    rejection::with_invalid_status,
};

/// Imports all items of the parent module. A program may forbid clippy's `wildcard_imports`, which
/// doesn't look into this macro.
#[doc(hidden)]
#[macro_export]
macro_rules! use_parent {
    () => {
        use super::*;
    };
}
