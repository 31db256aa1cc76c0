//! Parsers for the attributes of a whole service's wire format: `#[errors]`, `#[invalid]`, `#[lenient]`.

use syn::Attribute;
use syn::spanned::Spanned;

use crate::model::{Type, TypeKind, TypeRef};
use crate::parse::attributes::statuses;
use crate::parse::inspect::derives;
use crate::parse::modules::{ModuleId, Resolved, segments_of};
use crate::parse::state::Types;

impl Types<'_> {
    /// Reads the envelope among the attributes of the trait.
    pub(crate) fn read_envelope(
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
        if self.is_error_enum(module, &ty) {
            let message = "`#[errors]` takes the body of all errors, but this is an error enum";
            return self.refuse(module, ty.span(), message, Some(statuses::ERROR_HELP.into()));
        }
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

    /// Reads the status of `#[invalid(…)]` among the attributes of the trait.
    pub(crate) fn read_invalid_status(
        &mut self,
        module: ModuleId,
        attrs: &[Attribute],
    ) -> Option<u16> {
        let attribute = self.single_attribute(module, attrs, "invalid")?;
        match attribute.parse_args::<syn::LitInt>().and_then(|it| it.base10_parse()) {
            // Clients react to the others: they log in, or repeat the request.
            Ok(status @ 400..=499) if ![401, 407, 408, 425, 429].contains(&status) => Some(status),
            _ => {
                let message = "`#[invalid]` takes a 4xx status that asks for no login and no retry";
                self.refuse(
                    module,
                    attribute.span(),
                    message,
                    Some("write `#[invalid(422)]`".into()),
                )
            }
        }
    }

    /// Whether `#[lenient]` is among the attributes of the trait.
    pub(crate) fn read_lenient(&mut self, module: ModuleId, attrs: &[Attribute]) -> bool {
        let Some(attribute) = self.single_attribute(module, attrs, "lenient") else { return false };
        if attribute.meta.require_path_only().is_err() {
            let help = Some("write `#[lenient]`, or remove it".into());
            self.refuse::<()>(module, attribute.span(), "`#[lenient]` takes no arguments", help);
        }
        true
    }

    /// Whether the type is an enum that derives `Problem` but not `Serialize`.
    fn is_error_enum(&mut self, module: ModuleId, ty: &syn::Type) -> bool {
        if let syn::Type::Path(ty) = ty
            && let Some(Resolved::Item(id)) =
                self.modules.resolve_across(module, &segments_of(&ty.path))
            && let syn::Item::Enum(item) = &*self.modules.item(id)
        {
            let has = |name: &str| derives(&item.attrs).any(|derive| derive == name);
            return has("Problem") && !has("Serialize");
        }
        false
    }
}
