//! Implements `Value` for the enums and newtypes that columns hold.

use doudou_build::syntax::Code;

use crate::parse::bindings::{Storage, ValueType};

pub(super) fn write(code: &mut Code, value: &ValueType) {
    let mut bind = String::new();
    let mut read = String::new();
    let unknown = "other => Err(format!(\"no variant is stored as {other:?}\").into()),";
    let mut kind = "doudou_db::FieldKind::Other".to_owned();
    match &value.storage {
        Storage::Text(variants) => {
            for (variant, text) in variants {
                bind += &format!("Self::{variant} => {text:?},\n");
                read += &format!("{text:?} => Ok(Self::{variant}),\n");
            }
            let texts: Vec<_> = variants.iter().map(|(_, text)| text).collect();
            kind = format!("doudou_db::FieldKind::Enum(&{texts:?})");
            bind = format!("doudou_db::Bound::Text(String::from(match self {{\n{bind}}}))");
            read = format!("match cell.text()? {{\n{read}{unknown}\n}}");
        }
        Storage::Integer(variants) => {
            if let Some(first) = variants.first() {
                let first = format!("Self::{first} as i128");
                kind = format!("doudou_db::FieldKind::Integer {{ min: {first}, max: {first} }}");
            }
            for variant in variants {
                bind += &format!("Self::{variant} => Self::{variant} as i128,\n");
                read += &format!("n if n == Self::{variant} as i128 => Ok(Self::{variant}),\n");
            }
            bind = format!("doudou_db::Bound::Integer(match self {{\n{bind}}})");
            read = format!("match cell.integer()? {{\n{read}{unknown}\n}}");
        }
        Storage::Inner(field) => {
            kind = format!("doudou_db::kind_of(|this: &Self| &this.{field})");
            bind = format!("doudou_db::Value::to_bound(&self.{field})");
            read = format!("Ok(Self {{ {field}: doudou_db::Value::from_cell(cell)? }})");
        }
    }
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
