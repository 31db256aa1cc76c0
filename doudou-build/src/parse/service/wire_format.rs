//! Parsers for the attributes of a whole service's wire format: `#[envelope]`, `#[errors]`,
//! `#[invalid]` and `#[lenient]`.

use syn::Attribute;
use syn::spanned::Spanned;

use crate::model::{BodyFormat, Envelope, Type, TypeKind, TypeRef, Verb};
use crate::parse::attributes::envelope::EnvelopeSyntax;
use crate::parse::attributes::operation::OperationSyntax;
use crate::parse::attributes::statuses;
use crate::parse::contract::MethodSyntax;
use crate::parse::inspect::{derives, has};
use crate::parse::modules::{ModuleId, Resolved, segments_of};
use crate::parse::state::Types;

impl Types<'_> {
    /// Reads `#[envelope(…)]` among the attributes of the trait. `#[service]` reports its syntax.
    pub(crate) fn read_envelope(
        &mut self,
        module: ModuleId,
        attrs: &[Attribute],
    ) -> Option<Envelope> {
        let span = attrs.iter().find(|attribute| attribute.path().is_ident("envelope"))?.span();
        let EnvelopeSyntax::Declared(envelope) =
            OperationSyntax::read(attrs, &mut Vec::new()).envelope?
        else {
            let help = Some("remove it, or move it to a method".into());
            return self.refuse(module, span, "`#[envelope(false)]` belongs on a method", help);
        };
        if has(attrs, "errors") {
            let message = "`#[envelope]` and `#[errors]` both declare the body of errors";
            return self.refuse(module, span, message, Some("remove one of them".into()));
        }
        Some(envelope)
    }

    /// Whether the answers of a method are in the trait's envelope. Only JSON fits into one.
    pub(super) fn has_envelope(
        &mut self,
        module: ModuleId,
        syntax: &MethodSyntax<'_>,
        verb: Verb,
        output: Option<&TypeRef>,
    ) -> bool {
        if !matches!(syntax.operation.envelope, Some(EnvelopeSyntax::Declared(_))) {
            return false;
        }
        let attrs = &syntax.function.attrs;
        if let Some(attribute) =
            attrs.iter().find(|attribute| attribute.path().is_ident("envelope"))
        {
            let message = "an envelope is declared on the trait";
            let help = "move it there; a method takes only `#[envelope(false)]`";
            self.refuse::<()>(module, attribute.span(), message, Some(help.into()));
            return false;
        }
        verb != Verb::Head && output.is_none_or(|output| self.is_only_json(&output.ty))
    }

    /// Whether each body of a result is JSON.
    fn is_only_json(&self, result: &Type) -> bool {
        let fits = |format| matches!(format, BodyFormat::Json | BodyFormat::None);
        if let Type::Named(id) = result
            && let TypeKind::Reply(reply) = &self.defs[id.0].kind
        {
            return fits(reply.format)
                && reply.variants.iter().all(|variant| fits(variant.reply.format));
        }
        fits(BodyFormat::of(result))
    }

    /// Reads the type of `#[errors(…)]` among the attributes of the trait.
    pub(crate) fn read_error_format(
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
        let format = self.read(module, &ty)?;
        let is_valid = match &format.ty {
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
        Some(format)
    }

    /// Reads the status of `#[invalid(…)]` among the attributes of the trait.
    pub(crate) fn read_invalid_status(
        &mut self,
        module: ModuleId,
        attrs: &[Attribute],
    ) -> Option<u16> {
        let attribute = self.single_attribute(module, attrs, "invalid")?;
        match attribute.parse_args::<syn::LitInt>().and_then(|literal| literal.base10_parse()) {
            // After one of the excluded statuses, a client logs in or repeats the request.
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
