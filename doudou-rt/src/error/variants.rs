//! Finds the variant of an error enum inside an [`Error`], after `?` has erased its type.

use std::fmt;
use std::marker::PhantomData;
use std::ops::Deref;

use super::{Error, Problem, ProblemType};

/// Returns the response for an error that is a variant of one of a service's enums.
#[derive(Clone, Copy)]
pub(crate) struct Variants(pub(crate) fn(&Error) -> Option<Problem>);

/// Functions can't be compared reliably, and this one doesn't tell routes apart.
impl PartialEq for Variants {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Variants {}

impl fmt::Debug for Variants {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("..")
    }
}

/// Stands for the enum `E`. If `?` can't convert it, a call resolves to [`NoStdError::problem`].
#[derive(Debug)]
pub struct ErrorEnum<E>(PhantomData<E>);

impl<E> ErrorEnum<E> {
    /// The only value.
    pub const NEW: Self = Self(PhantomData);
}

impl<E: ProblemType + std::error::Error + 'static> ErrorEnum<E> {
    /// Returns the response for an error that holds an `E`.
    pub fn problem(&self, error: &Error) -> Option<Problem> {
        error.downcast_ref().map(E::to_problem)
    }
}

impl<E> Deref for ErrorEnum<E> {
    type Target = NoStdError;

    fn deref(&self) -> &NoStdError {
        &NoStdError
    }
}

/// Stands for an enum that no [`Error`] can hold.
#[derive(Debug)]
pub struct NoStdError;

impl NoStdError {
    /// Returns `None`.
    pub fn problem(&self, _: &Error) -> Option<Problem> {
        None
    }
}
