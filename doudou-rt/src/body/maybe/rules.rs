//! garde's rules for [`Maybe`]. As with an `Option`, only a value is checked.
//!
//! Rules behind a feature of garde can't be implemented here; they work through `inner(…)`.

use super::Maybe;
use garde::error::NoKey;
use garde::rules::{
    alphanumeric, ascii, contains, inner, ip, length, pattern, prefix, range, required, suffix,
};
use garde::{Path, Report, Validate};

macro_rules! forward {
    ($output:ty = $valid:expr; $($rule:path: $method:ident($($name:ident: $type:ty),*);)*) => {$(
        impl<T: $rule> $rule for Maybe<T> {
            fn $method(&self, $($name: $type),*) -> $output {
                self.value().map_or($valid, |value| value.$method($($name),*))
            }
        }
    )*};
}

forward! {
    bool = true;
    alphanumeric::Alphanumeric: validate_alphanumeric();
    ascii::Ascii: validate_ascii();
    contains::Contains: validate_contains(text: &str);
    prefix::Prefix: validate_prefix(text: &str);
    suffix::Suffix: validate_suffix(text: &str);
}

forward! {
    garde::Result = Ok(());
    length::bytes::Bytes: validate_num_bytes(min: usize, max: usize);
    length::chars::Chars: validate_num_chars(min: usize, max: usize);
    length::simple::Simple: validate_length(min: usize, max: usize);
    length::utf16::Utf16CodeUnits: validate_num_code_units(min: usize, max: usize);
}

impl<T: pattern::Pattern> pattern::Pattern for Maybe<T> {
    fn validate_pattern<M: pattern::Matcher>(&self, matcher: &M) -> bool {
        self.value().is_none_or(|value| value.validate_pattern(matcher))
    }
}

impl<T: ip::Ip> ip::Ip for Maybe<T> {
    type Error = T::Error;

    fn validate_ip(&self, kind: ip::IpKind) -> Result<(), T::Error> {
        self.value().map_or(Ok(()), |value| value.validate_ip(kind))
    }
}

impl<T: range::Bounds> range::Bounds for Maybe<T> {
    type Size = T::Size;

    const MIN: T::Size = T::MIN;
    const MAX: T::Size = T::MAX;

    fn validate_bounds(&self, min: T::Size, max: T::Size) -> Result<(), range::OutOfBounds> {
        self.value().map_or(Ok(()), |value| value.validate_bounds(min, max))
    }
}

impl<T> required::Required for Maybe<T> {
    fn is_set(&self) -> bool {
        self.value().is_some()
    }
}

impl<T> inner::Inner<T> for Maybe<T> {
    type Key = NoKey;

    fn validate_inner<F: FnMut(&T, &NoKey)>(&self, mut check: F) {
        if let Some(value) = self.value() {
            check(value, &NoKey::default());
        }
    }
}

impl<T: Validate> Validate for Maybe<T> {
    type Context = T::Context;

    fn validate_into(
        &self,
        context: &T::Context,
        parent: &mut dyn FnMut() -> Path,
        report: &mut Report,
    ) {
        self.value().validate_into(context, parent, report);
    }
}
