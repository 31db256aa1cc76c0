//! The places of a method's arguments in its HTTP request, for calls of other protocols.

/// The location of an argument in the method's HTTP request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Location {
    /// The path parameter of the same name.
    Path,
    /// A query parameter.
    Query(Arity),
    /// A field of a form, which the method gets as a value.
    Passed(Arity),
    /// The whole body.
    Body {
        /// The value of `content-type`.
        media_type: &'static str,
        /// Whether the body is the content of a string or of bytes, instead of JSON.
        is_text: bool,
        /// Whether a call must have the argument.
        is_required: bool,
    },
}

/// The number of values of a query parameter or form field.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Arity {
    /// At most one value.
    One,
    /// Any number of values.
    List {
        /// The character at which the server splits each value.
        separator: Option<char>,
        /// Whether the method would get `None` or a default in place of an empty list.
        needs_items: bool,
    },
}
