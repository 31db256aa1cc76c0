//! Lets rustc decide whether a value can be validated, where the generator can't know.

use std::ops::Deref;

use garde::Validate;

/// The context of a type's rules, which the server must be able to create.
#[diagnostic::on_unimplemented(
    message = "the server can't create `{Self}`, the garde context of a request's type",
    label = "the rules of this type would never run",
    note = "implement `Default` for `{Self}`, or take another type and validate in the method"
)]
pub trait DefaultContext {}

#[diagnostic::do_not_recommend]
impl<C: Default> DefaultContext for C {}

/// A value that is validated only if it implements `Validate`.
///
/// For any other, a call resolves to a method of [`Unchecked`]. The context is required by the
/// methods and not by the `impl`, so that one without `Default` is an error instead:
///
/// ```compile_fail,E0277
/// struct Limits;
///
/// #[derive(garde::Validate)]
/// #[garde(context(Limits))]
/// struct Order;
///
/// doudou_rt::codec::Checkable(&Order).has_rules();
/// ```
#[derive(Debug)]
pub struct Checkable<'a, T>(pub &'a T);

impl<T: Validate> Checkable<'_, T> {
    /// Returns `true`: the value can be validated.
    pub fn has_rules(&self) -> bool
    where
        T::Context: DefaultContext,
    {
        true
    }

    /// Returns the value.
    pub fn get(&self) -> &T
    where
        T::Context: DefaultContext,
    {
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
