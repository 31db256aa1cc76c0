//! Enums in serde's four taggings (<https://serde.rs/enum-representations.html>).

use syn::spanned::Spanned;

use super::formats::move_format_to_field;
use crate::diagnostics::Span;
use crate::model::{
    Data, Enum, Fields, Form, Tagging, Type, TypeDef, TypeId, TypeKind, TypeRef, Variant,
    ident_text,
};
use crate::parse::attributes::serde::{On, SerdeAttributes};
use crate::parse::cfg;
use crate::parse::inspect;
use crate::parse::modules::ModuleId;
use crate::parse::state::{Deferred, Types};

impl Types<'_> {
    pub(crate) fn read_enum(
        &mut self,
        module: ModuleId,
        item: &syn::ItemEnum,
        container: &SerdeAttributes,
        number: TypeId,
    ) -> Option<TypeKind> {
        let tagging = tagging(container);
        let mut variants = Vec::new();
        let mut untagged = Vec::new();
        let earlier_diagnostics = self.modules.diagnostics.len();
        for variant in item.variants.iter().filter(|variant| cfg::hold(&variant.attrs)) {
            let mut variant = variant.clone();
            move_format_to_field(&mut variant);
            let serde = self.read_serde(module, &variant.attrs, On::Variant);
            let is_untagged = serde.untagged && !container.untagged;
            let tagging = if is_untagged { &Tagging::Untagged } else { &tagging };
            let read = self.read_variant(module, &variant, serde, container, tagging, number);
            if is_untagged {
                untagged.extend(read);
            } else {
                variants.extend(read);
            }
        }

        // All variants were rejected. Do not also report the enum as empty.
        let has_reported = self.modules.diagnostics.len() > earlier_diagnostics;
        if variants.is_empty() && untagged.is_empty() && has_reported {
            return None;
        }
        let has_data = variants.iter().any(|variant| !matches!(variant.data, Data::None));
        if let Some(other) = variants.iter().find(|variant| variant.other)
            && tagging == Tagging::External
            && has_data
        {
            let message = "`#[serde(other)]` needs a tag when other variants have data";
            let help = "put a tag on the enum: `#[serde(tag = \"type\")]`";
            self.report(other.span, message, help);
        }

        let closed = container.deny_unknown_fields.is_some();
        let tagged = Enum::new(tagging, variants, closed, None);
        if untagged.is_empty() {
            return Some(TypeKind::Enum(tagged));
        }
        // serde tries the tagged variants together, and then each untagged one.
        if !tagged.variants.is_empty() {
            untagged.insert(0, self.tagged_part(tagged, number));
        }
        Some(TypeKind::Enum(Enum::new(Tagging::Untagged, untagged, closed, None)))
    }

    /// Makes a type of the tagged variants of the enum `whole`, and returns a variant that holds it.
    fn tagged_part(&mut self, tagged: Enum, whole: TypeId) -> Variant {
        let span = self.defs[whole.0].span;
        let data = self.add_part("Tagged", TypeKind::Enum(tagged), whole, span);
        Variant {
            ident: "Tagged".to_owned(),
            wire: "Tagged".to_owned(),
            aliases: Vec::new(),
            schema: String::new(),
            docs: String::new(),
            span,
            other: false,
            data,
        }
    }

    /// Makes a type of a part of the enum `whole`, and returns it as the data of a variant.
    fn add_part(&mut self, name: &str, kind: TypeKind, whole: TypeId, span: Span) -> Data {
        let TypeDef { rust, validates, .. } = self.defs[whole.0].clone();
        let part = self.add_anonymous(name, vec![Type::Named(whole)], rust.clone(), span, kind);
        self.defs[part.0].form = Form::PartOfEnum;
        // The enum's own `Validate` checks the part.
        self.defs[part.0].validates = validates;
        if validates {
            self.dives.insert(span);
        }
        Data::Value(TypeRef::new(Type::Named(part), rust, span))
    }

    fn read_variant(
        &mut self,
        module: ModuleId,
        variant: &syn::Variant,
        serde: SerdeAttributes,
        container: &SerdeAttributes,
        tagging: &Tagging,
        number: TypeId,
    ) -> Option<Variant> {
        let attrs = self.without_utoipa(module, &variant.attrs);
        self.reject_attributes(module, &attrs, &["schema", "header", "body", "example"]);
        if serde.skips() {
            variant.fields.iter().for_each(|field| self.note_skipped(module, field));
            return None;
        }
        if let Some(span) = serde.skip_serializing.or(serde.skip_deserializing) {
            let message = "a variant can't be skipped in only one direction";
            let help = "write `skip`, or use separate enums for requests and responses";
            return self.refuse(module, span, message, Some(help.into()));
        }
        let data = match &variant.fields {
            syn::Fields::Unit => Data::None,
            syn::Fields::Named(named) => {
                let named: Vec<_> = named.named.iter().collect();
                Data::Fields(self.read_fields(module, &named, &of_variant(&serde, container)))
            }
            syn::Fields::Unnamed(unnamed) if unnamed.unnamed.len() == 1 => {
                self.read_variant_value(module, &unnamed.unnamed[0], tagging)?
            }
            syn::Fields::Unnamed(unnamed) if unnamed.unnamed.is_empty() => {
                let message = format!("`{}` has no fields", variant.ident);
                let help = "remove the parentheses";
                return self.refuse(module, unnamed.span(), message, Some(help.into()));
            }
            syn::Fields::Unnamed(unnamed) if matches!(tagging, Tagging::Internal { .. }) => {
                let message = format!("the fields of `{}` have no names", variant.ident);
                let help =
                    "name them, `Variant { a: …, b: … }`, or add `content = \"…\"` to the tag";
                return self.refuse(module, unnamed.span(), message, Some(help.into()));
            }
            syn::Fields::Unnamed(unnamed) => {
                let items =
                    self.read_tuple(module, &variant.fields, &SerdeAttributes::default())?;
                let name = format!("{}Of", ident_text(&variant.ident));
                let span = self.modules.span(module, unnamed.span());
                self.add_part(&name, items, number, span)
            }
        };
        Some(Variant {
            ident: variant.ident.to_string(),
            wire: variant_name(variant, &serde, container),
            aliases: serde.aliases,
            schema: format!("{}{}", self.defs[number.0].name, ident_text(&variant.ident)),
            docs: inspect::docs(&variant.attrs),
            span: self.modules.span(module, variant.ident.span()),
            other: serde.other,
            data,
        })
    }

    /// Parses the value of a newtype variant.
    fn read_variant_value(
        &mut self,
        module: ModuleId,
        field: &syn::Field,
        tagging: &Tagging,
    ) -> Option<Data> {
        let serde = self.read_serde(module, &field.attrs, On::Field);
        self.reject_attributes(module, &field.attrs, &["header", "body", "example"]);
        let meaningless = [serde.skip_serializing, serde.skip_deserializing, serde.flatten];
        if let Some(span) = meaningless.into_iter().flatten().next() {
            let message = "this attribute has no meaning on the value of a variant";
            return self.refuse(module, span, message, Some("remove it".into()));
        }
        let value = self.read_unnamed(module, field, &serde)?;
        let rules = self.read_rules(module, &field.attrs, &value.ty);
        if let Some(rule) = rules.all.first() {
            let message = "a rule on the value of a variant can't be described";
            let help =
                "name the value, `Variant { value: … }`, or give it a type that has the rule";
            self.report(rule.span, message, help);
        }
        if rules.dive {
            self.dives.insert(value.span);
        }
        if let Tagging::Internal { tag } = tagging {
            // Serde writes the tag alone. Unlike for a unit variant, it accepts no other key.
            if value.ty.is_built_in("Unit") {
                return Some(Data::Fields(Fields { closed: true, ..Fields::default() }));
            }
            let at = self.modules.span(module, field.ty.span());
            self.deferred.push(Deferred::Tagged(value.ty.clone(), tag.clone(), at));
        }
        Some(Data::Value(value))
    }
}

fn tagging(container: &SerdeAttributes) -> Tagging {
    let tag = container.tag.as_ref().map(|(tag, _)| tag.clone());
    let content = container.content.as_ref().map(|(content, _)| content.clone());
    match (container.untagged, tag, content) {
        (true, ..) => Tagging::Untagged,
        (false, Some(tag), Some(content)) => Tagging::Adjacent { tag, content },
        (false, Some(tag), None) => Tagging::Internal { tag },
        (false, None, _) => Tagging::External,
    }
}

/// Returns the container attributes that apply to a variant's fields.
pub(crate) fn of_variant(
    variant: &SerdeAttributes,
    container: &SerdeAttributes,
) -> SerdeAttributes {
    SerdeAttributes {
        rename_all: variant.rename_all.or(container.rename_all_fields),
        deny_unknown_fields: container.deny_unknown_fields,
        skip_none: container.skip_none,
        ..SerdeAttributes::default()
    }
}

/// Returns a variant's name on the wire. Its `rename` overrides the enum's `rename_all`.
pub(crate) fn variant_name(
    variant: &syn::Variant,
    serde: &SerdeAttributes,
    container: &SerdeAttributes,
) -> String {
    let name = ident_text(&variant.ident);
    let renamed = container.rename_all.map_or_else(|| name.clone(), |rule| rule.variant(&name));
    serde.rename.clone().unwrap_or(renamed)
}
