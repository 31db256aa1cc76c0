//! Passes the arguments of a gRPC or MCP call to a method that takes form fields.
//!
//! Over HTTP, these arguments arrive as a urlencoded form. A gRPC or MCP call already has them as
//! separate values, so no form is written or parsed. The request carries them in the extension
//! [`Passed`] instead.
//!
//! Each scalar still goes through the decoder of form fields, so that a custom deserializer gets
//! the same input as over HTTP. The items of a list are decoded one at a time.

#![cfg_attr(not(any(feature = "grpc", feature = "mcp")), allow(dead_code))]

use std::borrow::Cow;
use std::sync::Arc;

use http::request::Parts;
use serde::de::DeserializeOwned;

use super::fields::values::{adapt, is_list};
use super::{Fields, Place, Rejection, Slot, required};
use crate::Problem;

/// A callback that gets the text of one value.
pub(crate) type Receive<'r> = &'r mut dyn FnMut(&str) -> Result<(), Rejection>;

/// The arguments of a gRPC or MCP call that the method declares as form fields.
pub(crate) trait FormArguments: Send + Sync {
    /// Returns the names, in the order of the method's parameters.
    fn names(&self) -> Vec<&'static str>;

    /// Returns the length of a list, or `None` if it wasn't sent.
    fn count(&self, name: &str) -> Result<Option<usize>, Rejection>;

    /// Calls `receive` with each value of an argument. An unknown or absent argument has no values.
    fn each(&self, name: &str, receive: Receive<'_>) -> Result<(), Rejection>;

    /// Returns the [`allowance`] of the call's message.
    fn allowance(&self) -> u64;
}

/// The request extension that holds the [`FormArguments`]. It is added after the layers have run.
#[derive(Clone)]
pub(crate) struct Passed(pub(crate) Arc<dyn FormArguments>);

/// Returns the maximum memory, in bytes, for the decoded lists of a message with `size` bytes.
/// `limit` is the size limit of the body.
///
/// Limiting the message isn't enough, because two of its bytes can decode to an item of any size.
#[inline]
pub(crate) fn allowance(size: usize, limit: u64) -> u64 {
    (size as u64).saturating_mul(8).max(limit.saturating_mul(3)).max(32 << 20)
}

/// The reason for refusing a message that exceeds its [`allowance`].
pub(crate) const TOO_MANY: &str =
    "its items would take more than eight times the size of the message; send fewer per call";

impl Passed {
    /// Encodes the arguments as a urlencoded form, and calls `write` with each piece of its text.
    /// An invalid value ends its argument without an error.
    #[allow(dead_code, reason = "only idempotency keys need it")]
    pub(crate) fn write_form(&self, mut write: impl FnMut(&str)) {
        let mut separator = "";
        for name in self.0.names() {
            let _ = self.0.each(name, &mut |text| {
                write(separator);
                separator = "&";
                form_urlencoded::byte_serialize(name.as_bytes()).for_each(&mut write);
                write(if text.is_empty() { "" } else { "=" });
                form_urlencoded::byte_serialize(text.as_bytes()).for_each(&mut write);
                Ok(())
            });
        }
    }
}

impl Fields {
    /// Puts the arguments of a gRPC or MCP call into their slots. Lists are left to
    /// [`passed_list`](Self::passed_list).
    ///
    /// # Errors
    ///
    /// 400 for a malformed value.
    #[inline]
    pub fn read_passed(
        &self,
        request: &Parts,
        slots: &mut [Slot<Cow<'_, str>>],
    ) -> Result<(), Rejection> {
        let Some(Passed(arguments)) = request.extensions.get() else { return Ok(()) };
        for ((names, shape), slot) in self.members.iter().zip(slots) {
            if is_list(shape) {
                continue;
            }
            arguments.each(names[0], &mut |text| {
                *slot = Slot::One(adapt(text.to_owned().into(), shape).unwrap_or_default());
                Ok(())
            })?;
        }
        Ok(())
    }

    /// Decodes the list at `index` in the table. Returns `None` unless a gRPC or MCP call sent it.
    ///
    /// # Errors
    ///
    /// 400 for an item that isn't a `T`, and 413 for a list that would take too much memory.
    pub fn passed_list<T: DeserializeOwned>(
        &self,
        request: &Parts,
        index: usize,
    ) -> Result<Option<Vec<T>>, Rejection> {
        let Some(Passed(arguments)) = request.extensions.get() else { return Ok(None) };
        let (names, shape) = self.members[index];
        let name = names[0];
        let Some(count) = arguments.count(name)? else { return Ok(None) };
        let memory = count.saturating_mul(size_of::<T>()) as u64;
        if memory > arguments.allowance() {
            return Err(too_many(name));
        }

        let mut items = Vec::with_capacity(count);
        arguments.each(name, &mut |text| {
            let text = adapt(text.into(), shape).unwrap_or_default();
            items.push(required(Place::Form, name, Some(text))?);
            Ok(())
        })?;
        Ok(Some(items))
    }
}

fn too_many(name: &str) -> Rejection {
    Problem::new(413).with_detail(format_args!("`{name}`: {TOO_MANY}")).into()
}
