//! Selects the parser for the type of a field.
//!
//! The derive writes `Format::<T>::of_field()`. An inherent function is preferred to that of a trait, so
//! the types with a syntax of ours get theirs, and all others use `FromStr`.

use std::fmt::Display;
use std::str::FromStr;
use std::time::Duration;

use crate::config::variables::{DURATION, SWITCH};
use crate::config::{Secret, parse};

/// The syntax of a value.
#[derive(Debug)]
pub struct Format<T> {
    /// The accepted form, worded to follow "must be".
    pub(super) accepts: String,
    pub(super) is_secret: bool,
    /// Fails with the type's own explanation, which may be empty.
    pub(super) parse: fn(&str) -> Result<T, String>,
}

impl Format<Duration> {
    /// Returns the syntax of durations.
    pub fn of_field() -> Self {
        let parse = |text: &str| parse::duration(text).ok_or_else(String::new);
        Self { accepts: DURATION.to_owned(), is_secret: false, parse }
    }
}

impl Format<bool> {
    /// Returns the syntax of switches.
    pub fn of_field() -> Self {
        let parse = |text: &str| parse::switch(text).ok_or_else(String::new);
        Self { accepts: SWITCH.to_owned(), is_secret: false, parse }
    }
}

impl Format<Secret> {
    /// Returns the syntax of secrets.
    pub fn of_field() -> Self {
        Self { accepts: "any text".to_owned(), is_secret: true, parse: |text| Ok(text.into()) }
    }
}

/// Gives a [`Format`] to every type with `FromStr`.
pub trait Parsed {
    /// Returns the syntax of the type's `FromStr`.
    fn of_field() -> Self;
}

impl<T: FromStr<Err: Display>> Parsed for Format<T> {
    fn of_field() -> Self {
        let parse = |text: &str| text.parse().map_err(|error: T::Err| error.to_string());
        Self { accepts: describe(std::any::type_name::<T>()), is_secret: false, parse }
    }
}

/// Describes the values of a type to an operator, who may not know Rust.
fn describe(path: &str) -> String {
    let without_generics = path.split('<').next().unwrap_or(path);
    let name = without_generics.rsplit("::").next().unwrap_or(without_generics);
    let description = match name {
        "String" => "any text",
        "PathBuf" => "a path",
        "u8" => "a whole number from 0 to 255",
        "u16" => "a whole number from 0 to 65535",
        "u32" | "u64" | "u128" | "usize" => "a whole number from 0",
        "i8" | "i16" | "i32" | "i64" | "i128" | "isize" => "a whole number",
        "NonZero" => "a whole number other than 0",
        "f32" | "f64" | "Decimal" => "a number like `2.5`",
        "IpAddr" => "an IP address",
        "SocketAddr" => "an IP address and a port, like `127.0.0.1:25`",
        "Url" | "Uri" => "a URL",
        _ => return format!("a valid `{name}`"),
    };
    description.to_owned()
}
