//! Fields that a module of `doudou_rt::jackson` writes.

use syn::spanned::Spanned;

use crate::model::jackson::jackson_schema;
use crate::model::{ExternType, Type, TypeRef};
use crate::parse::modules::ModuleId;
use crate::parse::state::Types;

impl Types<'_> {
    /// Returns the wire type of a field with `with = "doudou_rt::jackson::{format}"`.
    pub(super) fn read_jackson(
        &mut self,
        module: ModuleId,
        ty: &syn::Type,
        format: &str,
    ) -> Option<TypeRef> {
        let Some(schema) = jackson_schema(format) else {
            let message = format!("`doudou_rt::jackson` has no module `{format}`");
            let help = "use `datetime`, `iso_utc`, `timestamp`, `long_as_string` or `decimal`";
            return self.refuse(module, ty.span(), message, Some(help.into()));
        };
        let mut read = self.read_field_type(module, ty)?;
        let scalar = innermost(&mut read.ty);
        let is_one_of = |names: &[&str]| names.iter().any(|name| scalar.is_built_in(name));
        let (fits, wanted) = match format {
            "long_as_string" => {
                (matches!(scalar, Type::Integer(integer) if integer.bits <= 64), "an integer")
            }
            "decimal" => (is_one_of(&["Decimal", "BigDecimal"]), "a `Decimal` or a `BigDecimal`"),
            _ => (is_one_of(&["DateTime", "NaiveDateTime"]), "a `DateTime` or a `NaiveDateTime`"),
        };
        if !fits {
            let message = format!("`jackson::{format}` can't write this type");
            let help = format!("it takes {wanted}, also in an `Option` or a `Vec`");
            return self.refuse(module, ty.span(), message, Some(help));
        }
        let mut wire = ExternType::schema(&schema.to_string());
        // A decimal is read as it is without the module, so requests keep the checks of its digits.
        let is_decimal = format == "decimal";
        if let Type::Extern(decimal) = &*scalar
            && is_decimal
        {
            wire = ExternType { name: decimal.name.clone(), built_in: true, ..wire };
        }
        *scalar = Type::Extern(wire);
        Some(TypeRef { is_declared: !is_decimal, ..read })
    }
}

/// Returns the type inside all options and lists.
fn innermost(ty: &mut Type) -> &mut Type {
    match ty {
        Type::Option(inner) | Type::List(inner, _) => innermost(inner),
        scalar => scalar,
    }
}
