//! Parser for `#[errors(T)]`, the error body of a whole service.

use syn::Attribute;
use syn::spanned::Spanned;

use super::modules::ModuleId;
use super::types::Types;
use crate::model::{Type, TypeKind, TypeRef};

impl Types<'_> {
    /// Reads the envelope among the attributes of the trait.
    pub(super) fn read_envelope(
        &mut self,
        module: ModuleId,
        attrs: &[Attribute],
    ) -> Option<TypeRef> {
        let attribute = self.single_attribute(module, attrs, "errors")?;
        let Ok(ty) = attribute.parse_args::<syn::Type>() else {
            let help =
                "write `#[errors(MyError)]`, and `impl From<doudou_rt::Problem> for MyError`";
            return self.refuse(
                module,
                attribute.span(),
                "`#[errors]` takes a type",
                Some(help.into()),
            );
        };
        let envelope = self.read(module, &ty)?;
        let is_valid = match &envelope.ty {
            Type::Named(id) => match &self.defs[id.0].kind {
                TypeKind::Reply(reply) => reply.variants.is_empty() && !reply.format.is_streamed(),
                _ => true,
            },
            Type::Extern(ty) => !ty.built_in,
            _ => false,
        };
        if !is_valid {
            let message = "this type can't be the body of all errors";
            let help =
                "declare a struct for the JSON, or `struct Message(#[body(text)] pub String)`";
            return self.refuse(module, ty.span(), message, Some(help.into()));
        }
        Some(envelope)
    }
}
