//! Lets rustc decide whether a value can be validated, where the generator can't know.

use std::ops::Deref;

use garde::Validate;

/// A value that is validated only if it implements `Validate` with a default context.
///
/// If the bound of [`get`](Self::get) doesn't hold, a call resolves to [`Unchecked::get`].
#[derive(Debug)]
pub struct Checkable<'a, T>(pub &'a T);

impl<T: Validate<Context: Default>> Checkable<'_, T> {
    /// Returns `true`: the value can be validated.
    pub fn has_rules(&self) -> bool {
        true
    }

    /// Returns the value.
    pub fn get(&self) -> &T {
        self.0
    }
}

impl<T> Deref for Checkable<'_, T> {
    type Target = Unchecked;

    fn deref(&self) -> &Unchecked {
        &Unchecked
    }
}

/// Stands for a value that can't be validated.
#[derive(Debug)]
pub struct Unchecked;

impl Unchecked {
    /// Returns `false`, so that the optimiser removes the checks.
    #[inline]
    pub fn has_rules(&self) -> bool {
        false
    }

    /// Returns a value without rules.
    #[inline]
    pub fn get(&self) -> &() {
        &()
    }
}
