//! Parser for `#[schema(…)]`, which describes what the generator can't derive from a Rust type.

use proc_macro2::{Span, TokenTree};
use syn::meta::ParseNestedMeta;
use syn::spanned::Spanned;
use syn::{Attribute, LitBool, LitStr, Meta, Token};

use crate::diagnostics::Reporter;
use crate::model::{ExternType, Type, TypeId, TypeRef, closest};
use crate::parse::attributes::example;
use crate::parse::finding::Finding;
use crate::parse::habits::Habit;
use crate::parse::inspect::{any_attributes, derives};
use crate::parse::modules::ModuleId;
use crate::parse::state::Types;

const KEYS: [&str; 6] = ["as", "type", "format", "pattern", "nullable", "required"];

/// Common keys of utoipa.
const UTOIPA: &str = "example max_items max_length maximum min_items min_length minimum value_type";

/// The `#[schema]` attributes of a field or type.
#[derive(Default)]
pub(crate) struct Schema {
    /// The declared wire type, with the span of its attribute.
    pub(crate) wire: Option<(Wire, Span)>,
    /// Span of `nullable = false`.
    pub(crate) never_null: Option<Span>,
    /// Span of `required`.
    pub(crate) required: Option<Span>,
}

/// A declared wire type.
pub(crate) enum Wire {
    /// `as = "…"`: a Rust type with the same JSON.
    As(Box<syn::Type>),
    /// `type`, `format` and `pattern`.
    Keywords(ExternType),
}

impl Types<'_> {
    /// Parses the `#[schema]` attributes of a named field. Returns `None` after reporting an error.
    pub(crate) fn read_schema(&mut self, module: ModuleId, attrs: &[Attribute]) -> Option<Schema> {
        match read(&self.without_utoipa(module, attrs)) {
            Ok(schema) => Some(schema),
            Err(finding) => {
                self.modules.found(module, finding, Reporter::Build);
                None
            }
        }
    }

    /// Returns attributes without the options of utoipa's `#[schema]`, and warns of those.
    pub(super) fn without_utoipa(
        &mut self,
        module: ModuleId,
        attrs: &[Attribute],
    ) -> Vec<Attribute> {
        let mut kept = Vec::new();
        for mut attribute in attrs.iter().cloned() {
            let mut options = example::options(&attribute);
            if let Meta::List(list) = &mut attribute.meta
                && list.path.is_ident("schema")
                && !options.is_empty()
            {
                options.retain(|option| !self.is_utoipa(module, option));
                if options.is_empty() {
                    continue;
                }
                list.tokens = quote::quote!(#(#(#options)*),*);
            }
            kept.push(attribute);
        }
        kept
    }

    /// Whether an option belongs to utoipa's attribute of the same name. Warns if it has no effect.
    fn is_utoipa(&mut self, module: ModuleId, option: &[TokenTree]) -> bool {
        if example::of_option(option).is_some() {
            return true;
        }
        let name = option[0].to_string();
        let value = option.get(2).map_or_default(ToString::to_string);
        let is_ours = match &*name {
            "nullable" => value == "false",
            "required" => value != "false",
            // Our other keys take a string literal, which ends with `#` if it is a raw one.
            name => KEYS.contains(&name) && value.ends_with(['"', '#']),
        };
        let is_foreign =
            !is_ours && (UTOIPA.split(' ').any(|key| key == name) || self.derives_to_schema());
        if is_foreign {
            let finding =
                Habit::named("#param").finding(&option[0], format_args!("#[schema({name})]"));
            let cure = Habit::of_key(&name).unwrap_or(Habit::named("#param")).cure;
            self.modules.found(module, finding.with_help(cure).into_warning(), Reporter::Build);
        }
        is_foreign
    }

    /// Whether the current type derives utoipa's trait.
    pub(super) fn derives_to_schema(&self) -> bool {
        let Some(id) = self.current else { return false };
        let item = self.modules.item(self.origins[id.0].item);
        any_attributes(&item, |attrs| derives(attrs).any(|name| name == "ToSchema"))
    }

    /// Parses the `#[schema]` attributes of a type, and records the name that they give it.
    pub(super) fn read_type_schema(&mut self, id: TypeId, attrs: &[Attribute]) -> Option<Schema> {
        let module = self.origins[id.0].item.0;
        let schema_attrs = attrs.iter().filter(|attribute| attribute.path().is_ident("schema"));
        let mut without_renames = Vec::new();
        for mut attribute in schema_attrs.cloned() {
            let (renames, others): (Vec<_>, Vec<_>) = example::options(&attribute)
                .into_iter()
                .partition(|option| option[0].to_string() == "rename");
            if renames.is_empty() {
                without_renames.push(attribute);
                continue;
            }

            for option in &renames {
                let Some(name) = read_rename(option) else {
                    let message = "this is no name for a schema";
                    let help = "write it like the name of a type: `rename = \"Account\"`";
                    return self.refuse(module, option[0].span(), message, Some(help.into()));
                };
                self.origins[id.0].renamed = Some(name);
            }

            // Drop an attribute with no other options: an empty one declares any JSON value.
            if others.is_empty() {
                continue;
            }
            if let Meta::List(list) = &mut attribute.meta {
                list.tokens = quote::quote!(#(#(#others)*),*);
            }
            without_renames.push(attribute);
        }
        self.read_value_schema(module, &without_renames)
    }

    /// Parses the `#[schema]` attributes of a type or unnamed field, which can't be absent.
    pub(crate) fn read_value_schema(
        &mut self,
        module: ModuleId,
        attrs: &[Attribute],
    ) -> Option<Schema> {
        let schema = self.read_schema(module, attrs)?;
        let Some(span) = schema.never_null.or(schema.required) else { return Some(schema) };
        let message = "`nullable` and `required` apply only to named fields";
        self.refuse(module, span, message, Some("remove it".into()))
    }

    /// Resolves a declared wire type. `span` is that of the Rust type that it describes.
    pub(crate) fn read_declared(
        &mut self,
        module: ModuleId,
        wire: &Wire,
        rust: String,
        span: Span,
    ) -> Option<TypeRef> {
        let ty = match wire {
            Wire::As(ty) => self.read_part(module, ty)?.ty,
            Wire::Keywords(ty) => Type::Extern(ty.clone()),
        };
        let span = self.modules.span(module, span);
        Some(TypeRef { is_declared: true, ..TypeRef::new(ty, rust, span) })
    }
}

/// Returns the name in the option `rename = "Name"`, if it is an identifier without `r#`.
fn read_rename(option: &[TokenTree]) -> Option<String> {
    let value = option.iter().skip(2);
    let name = syn::parse2::<LitStr>(quote::quote!(#(#value)*)).ok()?.value();
    let is_identifier = syn::parse_str::<syn::Ident>(&name).is_ok_and(|ident| ident == name);
    if is_identifier && !name.contains('#') { Some(name) } else { None }
}

/// Parses the `#[schema]` attributes, or returns their first error.
fn read(attributes: &[Attribute]) -> Result<Schema, Finding> {
    let mut schema = Schema::default();
    for attribute in attributes.iter().filter(|attribute| attribute.path().is_ident("schema")) {
        let mut finding = None;
        let mut is_empty = true;
        let parsed = attribute.parse_nested_meta(|meta| {
            is_empty = false;
            finding = read_key(&meta, attribute.span(), &mut schema)?;
            // This error only stops the parser. The finding is reported in its place.
            if finding.is_some() { Err(meta.error("")) } else { Ok(()) }
        });
        if let Some(finding) = finding {
            return Err(finding);
        }
        if parsed.is_err() {
            let message = "`#[schema]` has an invalid value";
            let help = "write `as = \"Vec<String>\"`, `type = \"string\", format = \"date\"`, \
                        `nullable = false` or `required`";
            return Err(Finding::over(attribute, message, "").with_help(help));
        }
        if is_empty {
            schema.wire.get_or_insert((Wire::Keywords(ExternType::any()), attribute.span()));
        }
    }
    Ok(schema)
}

/// Parses the value of a boolean key. A key without a value is `true`.
fn read_flag(meta: &ParseNestedMeta<'_>) -> syn::Result<bool> {
    if !meta.input.peek(Token![=]) {
        return Ok(true);
    }
    Ok(meta.value()?.parse::<LitBool>()?.value)
}

/// Parses one key. Returns a finding if its syntax is valid but its meaning isn't.
fn read_key(
    meta: &ParseNestedMeta<'_>,
    attribute: Span,
    schema: &mut Schema,
) -> syn::Result<Option<Finding>> {
    let name = meta.path.get_ident().map_or_default(ToString::to_string);
    let span = meta.path.span();
    let wrong = |span, message: String, help: String| {
        Ok(Some(Finding::new(span, message, "").with_help(help)))
    };
    let twice = || {
        let help = "write either `as`, or `type`, `format` and `pattern`";
        wrong(span, "the wire type is declared twice".into(), help.into())
    };
    match &*name {
        "nullable" if !read_flag(meta)? => schema.never_null = Some(span),
        "required" if read_flag(meta)? => schema.required = Some(span),
        "nullable" | "required" => {
            let help = "an `Option` is nullable and optional; `nullable = false` or `required` \
                        restricts it";
            return wrong(span, format!("this value of `{name}` has no effect"), help.into());
        }
        "as" if schema.wire.is_some() => return twice(),
        "as" => {
            let ty = meta.value()?.parse::<LitStr>()?.parse()?;
            schema.wire = Some((Wire::As(ty), attribute));
        }
        "type" | "format" | "pattern" => {
            let any = (Wire::Keywords(ExternType::any()), attribute);
            let (Wire::Keywords(declared), _) = schema.wire.get_or_insert(any) else {
                return twice();
            };
            let text: LitStr = meta.value()?.parse()?;
            let value = text.value();
            match &*name {
                "type" => {
                    let Some(kind) = ExternType::KINDS.into_iter().find(|kind| *kind == value)
                    else {
                        let message = format!("`{value}` isn't a JSON Schema type");
                        let help = format!("expected one of `{}`", ExternType::KINDS.join("`, `"));
                        return wrong(text.span(), message, help);
                    };
                    declared.kind = Some(kind);
                }
                "format" => declared.format = Some(value),
                _ => declared.pattern = Some(value),
            }
        }
        _ => {
            let help = match closest(&name, KEYS) {
                Some(suggestion) => format!("did you mean `{suggestion}`?"),
                None => format!("expected one of `{}`", KEYS.join("`, `")),
            };
            return wrong(span, format!("`#[schema]` has no `{name}`"), help);
        }
    }
    Ok(None)
}
