//! Implements `Value` for the enums and newtypes that columns hold.

use doudou_build::syntax::Code;

use crate::parse::bindings::{Storage, ValueType};

/// The last arm of the `match` that reads an enum.
const UNKNOWN_VALUE_ARM: &str =
    "other => Err(format!(\"no variant is stored as {other:?}\").into()),";

/// The expressions in an implementation of `Value`.
struct Expressions {
    /// The value of `KIND`.
    kind: String,
    /// The body of `to_bound`.
    bind: String,
    /// The body of `from_cell`.
    read: String,
}

impl Expressions {
    /// Returns the expressions for an enum that is stored as text, from each variant and its text.
    fn of_text_enum(variants: &[(String, String)]) -> Self {
        let mut bind_arms = String::new();
        let mut read_arms = String::new();
        for (variant, text) in variants {
            bind_arms += &format!("Self::{variant} => {text:?},\n");
            read_arms += &format!("{text:?} => Ok(Self::{variant}),\n");
        }

        let texts: Vec<_> = variants.iter().map(|(_, text)| text).collect();
        Self {
            kind: format!("doudou_db::FieldKind::Enum(&{texts:?})"),
            bind: format!("doudou_db::Bound::Text(String::from(match self {{\n{bind_arms}}}))"),
            read: format!("match cell.text()? {{\n{read_arms}{UNKNOWN_VALUE_ARM}\n}}"),
        }
    }

    /// Returns the expressions for an enum that is stored as its discriminant.
    fn of_integer_enum(variants: &[String]) -> Self {
        // The type must hold the whole range, and discriminants may have gaps. So the range is one
        // number, by which a sync also recognises such an enum.
        let kind = match variants.first() {
            Some(first) => {
                let first = format!("Self::{first} as i128");
                format!("doudou_db::FieldKind::Integer {{ min: {first}, max: {first} }}")
            }
            None => "doudou_db::FieldKind::Other".to_owned(),
        };

        let mut bind_arms = String::new();
        let mut read_arms = String::new();
        for variant in variants {
            bind_arms += &format!("Self::{variant} => Self::{variant} as i128,\n");
            read_arms += &format!("n if n == Self::{variant} as i128 => Ok(Self::{variant}),\n");
        }
        Self {
            kind,
            bind: format!("doudou_db::Bound::Integer(match self {{\n{bind_arms}}})"),
            read: format!("match cell.integer()? {{\n{read_arms}{UNKNOWN_VALUE_ARM}\n}}"),
        }
    }

    /// Returns the expressions for a struct that is stored as its only field.
    fn of_newtype(field: &str) -> Self {
        Self {
            kind: format!("doudou_db::kind_of(|this: &Self| &this.{field})"),
            bind: format!("doudou_db::Value::to_bound(&self.{field})"),
            read: format!("Ok(Self {{ {field}: doudou_db::Value::from_cell(cell)? }})"),
        }
    }
}

/// Writes the implementation of `Value` for one type.
pub(super) fn write(code: &mut Code, value: &ValueType) {
    let Expressions { kind, bind, read } = match &value.storage {
        Storage::Text(variants) => Expressions::of_text_enum(variants),
        Storage::Integer(variants) => Expressions::of_integer_enum(variants),
        Storage::Inner(field) => Expressions::of_newtype(field),
    };
    code.push(&format!(
        "
        impl doudou_db::Value for {} {{
            const KIND: doudou_db::FieldKind = {kind};

            fn to_bound(&self) -> doudou_db::Bound {{
                {bind}
            }}

            fn from_cell(cell: doudou_db::Cell<'_>) -> Result<Self, doudou_db::BoxError> {{
                {read}
            }}
        }}",
        value.path
    ));
}
