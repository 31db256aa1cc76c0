//! The statuses that results and errors may have, and advice for the others.

use std::ops::RangeInclusive;

use syn::punctuated::Punctuated;
use syn::{Attribute, LitInt, Token};

pub(crate) const RESULTS: RangeInclusive<u16> = 200..=399;

pub(crate) const ERRORS: RangeInclusive<u16> = 400..=599;

pub(crate) const ERROR_HELP: &str =
    "declare a method's errors as variants of `E` in `Result<T, E>`";

pub(crate) const SEVERAL_HELP: &str = "return an enum with one variant per status";

/// Suggests where the statuses of a rejected `#[status]` belong.
pub(crate) fn help(attribute: &Attribute) -> Option<&'static str> {
    let numbers = attribute
        .parse_args_with(Punctuated::<LitInt, Token![,]>::parse_separated_nonempty)
        .ok()?;
    let status: u16 = numbers.first()?.base10_parse().ok()?;
    if numbers.len() > 1 {
        Some(SEVERAL_HELP)
    } else if ERRORS.contains(&status) {
        Some(ERROR_HELP)
    } else if RESULTS.contains(&status) {
        Some("declare a success or a redirect as a variant of a result enum")
    } else {
        None
    }
}
