//! Fields with a custom format: `with`, `serialize_with`, `deserialize_with` or `serde_as`.

use proc_macro2::{Span, TokenTree};
use quote::quote;

use super::presence::PATCH;
use super::schema::{Schema, Wire};
use crate::model::{ExternType, Type, TypeRef};
use crate::parse::attributes::example;
use crate::parse::attributes::serde::SerdeAttributes;
use crate::parse::inspect::{last_name, types_of};
use crate::parse::modules::{ModuleId, Target, segments_of};
use crate::parse::state::Types;

impl Types<'_> {
    /// Returns the wire type of a field that has a custom format, but no `#[schema]`. `span` is
    /// that of the format.
    pub(super) fn read_custom_format(
        &mut self,
        module: ModuleId,
        field: &syn::Field,
        serde: &SerdeAttributes,
        schema: &Schema,
        span: Span,
    ) -> Option<TypeRef> {
        let path = self.format_path(module, serde.format.as_deref().unwrap_or_default());
        self.seen_paths.insert(path.clone());
        // The fields of an error are sent without their formats, which has been reported.
        if self.current.is_none() {
            return self.read_field_type(module, &field.ty);
        }

        // An adapter may also be a type that `any()` describes, which says nothing about the field.
        if let Some(described) = self.options.externs.get(&path)
            && (!serde.has_adapter || *described != ExternType::any())
        {
            let Type::Extern(checked) = self.extern_type(module, span, described, &path)? else {
                return None;
            };
            // The name of a format is not that of a type.
            let wire = Some((Wire::Keywords(ExternType { name: String::new(), ..checked }), span));
            return self.read_wire(module, field, serde, &Schema { wire, ..*schema });
        }

        let message = "the schema of a field with a custom serializer is unknown";
        let mut help = format!(
            "on the field, name a type with the same JSON, such as `#[schema(as = \"String\")]` for \
             a string, with `#[derive(doudou_rt::Schema)]` on the type; or describe all such fields \
             in build.rs: `.extern_type(\"{path}\", doudou_build::ExternType::string())`. Unless it \
             writes a string, put `integer()`, `object()` or `schema(…)` there"
        );
        if self.optional_layers(module, &field.ty).len() == 2 {
            help = format!("{PATCH}; or {help}");
        }
        if !serde.has_adapter {
            return self.refuse(module, span, message, Some(help));
        }
        // The document then shows the Rust type, but requests aren't held to it.
        self.warn(module, span, message, help);
        let previous = std::mem::replace(&mut self.is_adapted, true);
        let read = self.read_field_type(module, &field.ty);
        self.is_adapted = previous;
        Some(TypeRef { is_declared: true, ..read? })
    }

    /// Returns the full path of a module, function or adapter, which is its name in `extern_type`.
    fn format_path(&mut self, module: ModuleId, written: &str) -> String {
        let Ok(path) = syn::parse_str::<syn::Path>(written) else { return written.to_owned() };
        // The field's own type tells whether it is optional.
        if let [inner] = types_of(&path)[..]
            && last_name(&path) == "Option"
        {
            return self.format_path(module, &quote!(#inner).to_string());
        }
        let is_generic = path.segments.iter().any(|segment| !segment.arguments.is_none());
        match self.modules.targets(module, &segments_of(&path)).first() {
            _ if is_generic => written.replace(' ', ""),
            Some(Target::Module(id)) => self.modules.rust_path(*id),
            Some(Target::Item(id)) => self.modules.path_to(id.0, &last_name(&path)),
            Some(Target::Extern(full)) => full.join("::"),
            None => written.replace(' ', ""),
        }
    }
}

/// Moves the custom format of a newtype variant to its field, where it has the same effect.
pub(super) fn move_format_to_field(variant: &mut syn::Variant) {
    let syn::Fields::Unnamed(fields) = &mut variant.fields else { return };
    if fields.unnamed.len() != 1 {
        return;
    }
    let field = &mut fields.unnamed[0];

    let is_format = |option: &Vec<TokenTree>| {
        ["with", "serialize_with", "deserialize_with"].contains(&&*option[0].to_string())
    };
    for attribute in variant.attrs.iter_mut().filter(|attribute| attribute.path().is_ident("serde"))
    {
        let (formats, others): (Vec<_>, Vec<_>) =
            example::options(attribute).into_iter().partition(is_format);
        if let syn::Meta::List(list) = &mut attribute.meta
            && !formats.is_empty()
        {
            list.tokens = quote!(#(#(#others)*),*);
            field.attrs.push(syn::parse_quote!(#[serde(#(#(#formats)*),*)]));
        }
    }
}
