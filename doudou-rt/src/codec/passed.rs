//! The fields of a form that a call of another protocol passes to its method as values.
//!
//! No form is written or parsed. Each scalar goes to the decoder of a form's fields, so that a custom
//! deserializer sees what it sees on the route. The items of a list are decoded one at a time.

#![cfg_attr(not(any(feature = "grpc", feature = "mcp")), allow(dead_code))]

use std::borrow::Cow;
use std::sync::Arc;

use http::request::Parts;
use serde::de::DeserializeOwned;

use super::fields::values::{adapt, is_list};
use super::{Fields, Place, Rejection, Slot, required};
use crate::Problem;

/// Takes the text of one value.
pub(crate) type Receive<'r> = &'r mut dyn FnMut(&str) -> Result<(), Rejection>;

/// The arguments of a call that are fields of its method's form.
pub(crate) trait FormArguments: Send + Sync {
    /// Returns the names, in the order of the method's parameters.
    fn names(&self) -> Vec<&'static str>;

    /// Returns the length of a list, or `None` if it wasn't sent.
    fn count(&self, name: &str) -> Result<Option<usize>, Rejection>;

    /// Passes on each value of an argument. An unknown or absent one has none.
    fn each(&self, name: &str, receive: Receive<'_>) -> Result<(), Rejection>;

    /// Returns the [`allowance`] of the call's message.
    fn allowance(&self) -> u64;
}

/// The request extension with these arguments. It is added after the layers.
#[derive(Clone)]
pub(crate) struct Passed(pub(crate) Arc<dyn FormArguments>);

/// Returns the bytes of memory that the lists of a message with `size` bytes may take. Two bytes can
/// stand for an item of any size. `limit` is that of the body.
#[inline]
pub(crate) fn allowance(size: usize, limit: u64) -> u64 {
    (size as u64).saturating_mul(8).max(limit.saturating_mul(3)).max(32 << 20)
}

/// The reason for refusing a message that exceeds its [`allowance`].
pub(crate) const TOO_MANY: &str =
    "its items would take more than eight times the size of the message; send fewer per call";

impl Passed {
    /// Passes on the pieces of the urlencoded form that has the same values, up to an invalid one.
    #[allow(dead_code, reason = "only idempotency keys need it")]
    pub(crate) fn write_form(&self, mut write: impl FnMut(&str)) {
        let mut separator = "";
        for name in self.0.names() {
            let _ = self.0.each(name, &mut |text| {
                write(std::mem::replace(&mut separator, "&"));
                form_urlencoded::byte_serialize(name.as_bytes()).for_each(&mut write);
                write(if text.is_empty() { "" } else { "=" });
                form_urlencoded::byte_serialize(text.as_bytes()).for_each(&mut write);
                Ok(())
            });
        }
    }
}

impl Fields {
    /// Puts the single values that a call has passed into their slots.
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
        let Some(Passed(source)) = request.extensions.get() else { return Ok(()) };
        let singles = self.members.iter().zip(slots).filter(|((_, shape), _)| !is_list(shape));
        for ((names, shape), slot) in singles {
            source.each(names[0], &mut |text| {
                *slot = Slot::One(adapt(text.to_owned().into(), shape).unwrap_or_default());
                Ok(())
            })?;
        }
        Ok(())
    }

    /// Decodes the list at `index` in the table, if a call has passed it.
    ///
    /// # Errors
    ///
    /// 400 for an item that isn't a `T`, and 413 for a list that would take too much memory.
    pub fn passed_list<T: DeserializeOwned>(
        &self,
        request: &Parts,
        index: usize,
    ) -> Result<Option<Vec<T>>, Rejection> {
        let Some(Passed(source)) = request.extensions.get() else { return Ok(None) };
        let (names, shape) = self.members[index];
        let Some(count) = source.count(names[0])? else { return Ok(None) };
        if count.saturating_mul(size_of::<T>()) as u64 > source.allowance() {
            return Err(too_many(names[0]));
        }
        let mut items = Vec::with_capacity(count);
        source.each(names[0], &mut |text| {
            let text = adapt(text.into(), shape).unwrap_or_default();
            items.push(required(Place::Form, names[0], Some(text))?);
            Ok(())
        })?;
        Ok(Some(items))
    }
}

fn too_many(name: &str) -> Rejection {
    Problem::new(413).with_detail(format_args!("`{name}`: {TOO_MANY}")).into()
}
