//! The schemas of types from other crates.

use serde_json::Value;

/// The schema of a type that is declared in another crate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExternType {
    /// The type's name without its path, used in the schema names of generics.
    pub(crate) name: String,
    /// The JSON type: `string`, `integer`, `number`, `boolean`, `array` or `object`. `None` allows
    /// any value.
    pub(crate) kind: Option<&'static str>,
    /// OpenAPI's `format`: `date-time`, `uuid`, …
    pub(crate) format: Option<String>,
    /// A regular expression that every value matches.
    pub(crate) pattern: Option<String>,
    /// A complete schema that replaces the fields above, or the reason it is invalid.
    pub(crate) schema: Option<Box<Result<Value, String>>>,
    /// Whether the generator knows the type without `extern_type`.
    pub(crate) built_in: bool,
}

/// A type that a macro declares.
#[derive(Debug, Clone)]
pub(crate) struct MacroType {
    /// Its description in build.rs.
    pub(crate) json: ExternType,
    pub(crate) is_generic: bool,
}

impl ExternType {
    /// The JSON Schema type names.
    pub(crate) const KINDS: [&'static str; 6] =
        ["string", "integer", "number", "boolean", "array", "object"];

    pub(crate) const fn of(kind: Option<&'static str>) -> Self {
        Self {
            name: String::new(),
            kind,
            format: None,
            pattern: None,
            schema: None,
            built_in: false,
        }
    }

    /// Describes a type that can be serialized as any JSON value.
    #[must_use]
    pub const fn any() -> Self {
        Self::of(None)
    }

    /// Describes a type that is serialized as a JSON string.
    #[must_use]
    pub const fn string() -> Self {
        Self::of(Some("string"))
    }

    /// Describes a type that is serialized as a JSON integer.
    #[must_use]
    pub const fn integer() -> Self {
        Self::of(Some("integer"))
    }

    /// Describes a type that is serialized as a JSON number.
    #[must_use]
    pub const fn number() -> Self {
        Self::of(Some("number"))
    }

    /// Describes a type that is serialized as a JSON boolean.
    #[must_use]
    pub const fn boolean() -> Self {
        Self::of(Some("boolean"))
    }

    /// Describes a type that is serialized as a JSON object with arbitrary keys.
    #[must_use]
    pub const fn object() -> Self {
        Self::of(Some("object"))
    }

    /// A complete schema, given as JSON. It is not converted between the OpenAPI versions.
    ///
    /// An invalid schema is reported where the type is used.
    #[must_use]
    pub fn schema(json: &str) -> Self {
        let schema = match serde_json::from_str(json) {
            Ok(schema @ Value::Object(_)) => Ok(schema),
            Ok(_) => Err("it must be an object".to_owned()),
            Err(error) => Err(error.to_string()),
        };
        let kind = schema.as_ref().ok().and_then(|schema| schema["type"].as_str());
        let kind = Self::KINDS.into_iter().find(|known| kind == Some(known));
        Self { schema: Some(Box::new(schema)), ..Self::of(kind) }
    }

    /// Adds a format, such as `date-time`.
    #[must_use]
    pub fn with_format(self, format: impl Into<String>) -> Self {
        Self { format: Some(format.into()), ..self }
    }

    /// Adds a regular expression (ECMA-262) that every value matches.
    #[must_use]
    pub fn with_pattern(self, pattern: impl Into<String>) -> Self {
        Self { pattern: Some(pattern.into()), ..self }
    }
}
