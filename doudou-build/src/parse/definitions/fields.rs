//! Structs and their fields, as serde writes and reads them.

use syn::spanned::Spanned;

use super::presence::{PATCH_MODULES, Presence};
use super::schema::{Schema, Wire};
use crate::model::{
    Case, Direction, ExternType, Field, Fields, Type, TypeId, TypeKind, TypeRef, ident_text,
    lower_camel,
};
use crate::parse::attributes::serde;
use crate::parse::attributes::serde::{Default, On, SerdeAttributes};
use crate::parse::cfg;
use crate::parse::finding::Finding;
use crate::parse::habits::Habit;
use crate::parse::inspect::{self, last_name, types_of};
use crate::parse::modules::{ModuleId, Resolved};
use crate::parse::state::{DefaultImpl, DefaultSource, Deferred, SnakeCaseField, Types};
use crate::parse::types::built_in::known;
use crate::parse::types::externs::scalar;

/// Chrono's types. They are strings, but serde reads only one of their many formats.
const TIMES: [&str; 4] = ["DateTime", "NaiveDate", "NaiveDateTime", "NaiveTime"];

impl Types<'_> {
    pub(crate) fn read_struct(
        &mut self,
        module: ModuleId,
        item: &syn::ItemStruct,
        container: &SerdeAttributes,
        number: TypeId,
    ) -> Option<TypeKind> {
        if container.transparent {
            self.origins[number.0].transparent = true;
            let mut fields = item
                .fields
                .iter()
                .filter(|field| cfg::hold(&field.attrs))
                .filter(|field| !serde::read(&field.attrs, On::Field, &mut Vec::new()).skips());
            // Serde reports a wrong number of fields itself.
            let (Some(field), None) = (fields.next(), fields.next()) else { return None };
            return self.read_newtype(module, field);
        }
        match &item.fields {
            syn::Fields::Named(named) => {
                let named: Vec<_> = named.named.iter().collect();
                self.note_snake_case(module, item, &named, container);
                self.reject_defaults(module, item);
                let mut fields = self.read_fields(module, &named, container);
                fields.tag = self.struct_tag(module, item, container);
                Some(TypeKind::Struct(fields))
            }
            syn::Fields::Unnamed(unnamed) if unnamed.unnamed.len() == 1 => {
                self.read_newtype(module, &unnamed.unnamed[0])
            }
            syn::Fields::Unnamed(unnamed) if !unnamed.unnamed.is_empty() => {
                self.read_tuple(module, &item.fields, container)
            }
            syn::Fields::Unnamed(unnamed) => self.refuse(
                module,
                unnamed.span(),
                format!("the fields of `{}` have no names", item.ident),
                Some("write a struct with named fields".into()),
            ),
            syn::Fields::Unit => self.refuse(
                module,
                item.ident.span(),
                format!("`{}` has no fields", item.ident),
                Some(format!("write `struct {} {{}}` with braces for an empty object", item.ident)),
            ),
        }
    }

    /// Parses a struct that is serialized as an array of its fields.
    pub(super) fn read_tuple(
        &mut self,
        module: ModuleId,
        fields: &syn::Fields,
        container: &SerdeAttributes,
    ) -> Option<TypeKind> {
        let mut items = Vec::new();
        for (index, field) in fields.iter().filter(|field| cfg::hold(&field.attrs)).enumerate() {
            let serde = self.read_serde(module, &field.attrs, On::Field);
            self.reject_attributes(module, &field.attrs, &["header", "body"]);
            let may_be_missing = serde.skip_serializing.is_some()
                || serde.skip_deserializing.is_some()
                || serde.skip_serializing_if.is_some()
                || serde.flatten.is_some()
                || serde.default.is_some()
                || container.default.is_some();
            if may_be_missing {
                let help = "remove `default`, `flatten` and `skip`, or give the fields names";
                return self.refuse(
                    module,
                    field.ty.span(),
                    "an array must have all fields of its type",
                    Some(help.into()),
                );
            }
            let Some(ty) = self.read_unnamed(module, field, &serde) else { continue };
            let rules = self.read_rules(module, &field.attrs, &ty.ty);
            let item = self.plain_field(module, field, index.to_string(), ty);
            items.push(Field { required: true, always_written: true, rules, ..item });
        }
        Some(TypeKind::Tuple(Fields { fields: items, closed: false, tag: None }))
    }

    /// Returns the key and value of a struct's `#[serde(tag)]`.
    fn struct_tag(
        &mut self,
        module: ModuleId,
        item: &syn::ItemStruct,
        container: &SerdeAttributes,
    ) -> Option<(String, String)> {
        let (tag, _) = container.tag.as_ref()?;
        if let Some(span) = container.deny_unknown_fields {
            let message = format!("`{}` would refuse the tag that it writes", item.ident);
            let help = "remove `deny_unknown_fields` or `tag`";
            return self.refuse(module, span, message, Some(help.into()));
        }
        let name = container.rename.clone().unwrap_or_else(|| ident_text(&item.ident));
        Some((tag.clone(), name))
    }

    /// Parses a struct that is serialized as its only field.
    fn read_newtype(&mut self, module: ModuleId, field: &syn::Field) -> Option<TypeKind> {
        let serde = self.read_serde(module, &field.attrs, On::Field);
        self.reject_attributes(module, &field.attrs, &["header", "body", "example"]);
        if let Some(span) = serde.skip_serializing.or(serde.skip_deserializing).or(serde.flatten) {
            let message = "this attribute has no meaning on the only field of a type";
            return self.refuse(module, span, message, Some("remove it".into()));
        }
        let inner = self.read_unnamed(module, field, &serde)?;
        let rules = self.read_rules(module, &field.attrs, &inner.ty);
        Some(TypeKind::Newtype(inner, rules))
    }

    /// Rejects `#[default]` on a field, unless one of the struct's derives may read it. The
    /// attribute is meant for parameters.
    fn reject_defaults(&mut self, module: ModuleId, item: &syn::ItemStruct) {
        let may_read_default = |derive: String| {
            derive == "Settings" || (derive != "Default" && derive.contains("Default"))
        };
        for attribute in item.fields.iter().flat_map(|field| &field.attrs) {
            if attribute.path().is_ident("default")
                && !inspect::derives(&item.attrs).any(may_read_default)
            {
                let help = "write `#[serde(default)]`, or `#[serde(default = \"name\")]` with a function that returns the value";
                let message = "`#[default]` belongs on a parameter, not on a field";
                // A derive of another name may read it, so a comment can allow it.
                let finding = Finding::new(attribute.span(), message, "").with_help(help);
                self.modules.refuse_unless_kept(module, finding);
            }
        }
    }

    /// Records a struct whose fields are snake case while the service's parameters are lowerCamel.
    fn note_snake_case(
        &mut self,
        module: ModuleId,
        item: &syn::ItemStruct,
        fields: &[&syn::Field],
        container: &SerdeAttributes,
    ) {
        if self.options.case != Case::LowerCamel || container.rename_all.is_some() {
            return;
        }
        let first = fields.iter().find(|field| is_snake_case_on_wire(field));
        let Some(ident) = first.and_then(|field| field.ident.as_ref()) else { return };
        let span = self.modules.span(module, ident.span());
        let field = SnakeCaseField { name: ident_text(ident), owner: ident_text(&item.ident) };
        self.snake_case.insert(span, field);
    }

    /// Parses the fields of a struct or variant. `container` holds its serde attributes.
    pub(crate) fn read_fields(
        &mut self,
        module: ModuleId,
        fields: &[&syn::Field],
        container: &SerdeAttributes,
    ) -> Fields {
        let kept = fields.iter().filter(|field| cfg::hold(&field.attrs));
        let fields = kept.filter_map(|field| self.read_field(module, field, container));
        Fields {
            fields: fields.collect(),
            closed: container.deny_unknown_fields.is_some(),
            tag: None,
        }
    }

    /// Parses a named field. Returns `None` after an error, and for a field that isn't in the JSON.
    fn read_field(
        &mut self,
        module: ModuleId,
        field: &syn::Field,
        container: &SerdeAttributes,
    ) -> Option<Field> {
        let ident = field.ident.as_ref()?;
        let serde = self.read_serde(module, &field.attrs, On::Field);
        self.reject_attributes(module, &field.attrs, &["header", "body"]);
        if serde.skips() {
            self.note_skipped(module, field);
            return None;
        }
        let schema = self.read_schema(module, &field.attrs)?;
        let mut ty = self.read_wire(module, field, &serde, &schema)?;
        ty.never_null = schema.never_null.is_some();
        let name = ident_text(ident);
        let span = self.modules.span(module, ident.span());

        let has_default = serde.default.is_some() || container.default.is_some();
        // `as = "Option<…>"` on another type allows `null`, but not a missing key.
        let is_option =
            matches!(ty.ty, Type::Option(_)) && !(ty.is_declared && ty.wrappers.is_empty());
        // serde reads a missing key as `None`, unless the field has a deserializer of its own.
        let absent_is_none = is_option && (serde.deserializer.is_none() || serde.implied_default);
        let serde_needs_key = !absent_is_none
            && !has_default
            && serde.skip_deserializing.is_none()
            && serde.flatten.is_none();

        // `#[skip_serializing_none]` on the type acts like a `skip_serializing_if` on the field.
        let skips_none = container.skip_none.is_some()
            && is_option
            && !inspect::has(&field.attrs, "serialize_always")
            && !ty.is_maybe();
        let skip_condition = match serde.skip_serializing_if {
            None if skips_none => Some(ident.span()),
            written => written,
        };
        if let Some(at) = skip_condition
            && serde_needs_key
        {
            let message = format!(
                "`{name}` may be omitted when serialized, but is required when deserialized"
            );
            let help = "add `#[serde(default)]` to the field";
            return self.refuse(module, at, message, Some(help.into()));
        }

        let presence = Presence {
            has_default: has_default || serde.implied_default,
            is_skipped: skip_condition.is_some() || serde.skip_serializing.is_some(),
        };
        self.check_three_states(&ty, &serde, presence);
        self.check_restrictions(module, &ty, &schema, &serde, presence)?;

        if let Some(at) = serde.flatten {
            if container.deny_unknown_fields.is_some() {
                let message = "serde doesn't support `flatten` together with `deny_unknown_fields`";
                let help = "remove `deny_unknown_fields`, or don't flatten";
                return self.refuse(module, at, message, Some(help.into()));
            }
            if ty.ty.without_option().is_built_in("Unit") {
                return None;
            }
            let span = self.modules.span(module, at);
            self.deferred.push(Deferred::Flatten(ty.ty.clone(), span));
        } else if !ty.is_declared
            && let Some(source) = self.default_source(module, &name, &serde, container, &ty.ty)
        {
            self.defaults.insert(span, source);
        }

        let renamed = container.rename_all.map_or_else(|| name.clone(), |rule| rule.field(&name));
        let rules = self.read_rules(module, &field.attrs, &ty.ty);
        self.check_maybe_rules(&ty, &rules);
        Some(Field {
            wire: serde.rename.unwrap_or(renamed),
            ident: ident.to_string(),
            docs: inspect::docs(&field.attrs),
            span,
            required: serde.flatten.is_none()
                && (serde_needs_key || schema.required.is_some() || rules.is_required()),
            write_only: serde.skip_serializing.is_some(),
            always_written: !presence.is_skipped,
            read_only: serde.skip_deserializing.is_some(),
            deprecated: inspect::is_deprecated(&field.attrs),
            flatten: serde.flatten.is_some(),
            has_default,
            defaults_to_null: is_option && matches!(serde.default, Some(Default::Type)),
            aliases: serde.aliases,
            default: None,
            example: self.read_example(module, &field.attrs),
            rules,
            name,
            ty,
        })
    }

    /// Returns the source of a field's default value.
    fn default_source(
        &mut self,
        module: ModuleId,
        name: &str,
        serde: &SerdeAttributes,
        container: &SerdeAttributes,
        ty: &Type,
    ) -> Option<DefaultSource> {
        match &serde.default {
            Some(Default::Type) => Some(DefaultSource::Type(ty.clone())),
            Some(Default::Function(function)) => {
                let (module, body) = self.function_body(module, function)?;
                Some(DefaultSource::Expression(ty.clone(), module, Box::new(body)))
            }
            None => self.container_default_source(module, name, container.default.as_ref()?, ty),
        }
    }

    /// Returns the source of the value that a struct's `#[serde(default)]` gives the field `name`.
    fn container_default_source(
        &mut self,
        module: ModuleId,
        name: &str,
        default: &Default,
        ty: &Type,
    ) -> Option<DefaultSource> {
        let (module, body) = match default {
            Default::Function(function) => self.function_body(module, function)?,
            Default::Type => {
                let owner = self.current?;
                if self.origins[owner.0].default == DefaultImpl::Derived {
                    return Some(DefaultSource::Type(ty.clone()));
                }
                (module, self.associated_body(module, "default")?)
            }
        };
        let value = self.field_value(module, body, name)?;

        // A known `None` or empty collection would change the field in existing `.proto` files.
        let is_empty = match &value {
            syn::Expr::Call(call) => call.args.is_empty(),
            syn::Expr::Macro(list) => list.mac.tokens.is_empty(),
            _ => matches!(ty, Type::Option(_)),
        };
        let is_scalar = matches!(ty, Type::Bool | Type::Integer(_) | Type::Float(_) | Type::String);
        if is_empty && !is_scalar {
            return None;
        }
        Some(DefaultSource::Expression(ty.clone(), module, Box::new(value)))
    }

    /// Returns the wire type of the only field of a newtype or variant.
    pub(crate) fn read_unnamed(
        &mut self,
        module: ModuleId,
        field: &syn::Field,
        serde: &SerdeAttributes,
    ) -> Option<TypeRef> {
        let schema = self.read_value_schema(module, &field.attrs)?;
        let ty = self.read_wire(module, field, serde, &schema)?;
        self.check_maybe(ty, 0)
    }

    /// Returns a field's wire type: its own type, or the one that `#[schema]` declares.
    pub(super) fn read_wire(
        &mut self,
        module: ModuleId,
        field: &syn::Field,
        serde: &SerdeAttributes,
        schema: &Schema,
    ) -> Option<TypeRef> {
        let ty = &field.ty;
        match (serde.custom_format(), &schema.wire) {
            (None, None) => self.read_field_type(module, ty),
            (None, Some((Wire::Keywords(_), span))) => {
                let message =
                    "these keys of `#[schema]` are only for fields with a custom serializer";
                let help = "remove them, or describe the type with `#[schema(as = \"…\")]`";
                let help =
                    if self.derives_to_schema() { Habit::named("#param").cure } else { help };
                self.refuse(module, *span, message, Some(help.into()))
            }
            (_, Some((wire, _))) => self.read_declared_field(module, ty, serde, wire),
            (Some(span), None) => match self.serde_module(module, serde).as_deref() {
                Some("doudou_rt::base64") => self.read_base64(module, ty),
                Some("time::serde::rfc3339" | "time::serde::rfc3339::option") => {
                    let time = ExternType { built_in: true, ..known("chrono::DateTime")? };
                    let wire = Some((Wire::Keywords(time), span));
                    let read = self.read_wire(module, field, serde, &Schema { wire, ..*schema })?;
                    Some(TypeRef { is_declared: false, ..read })
                }
                Some(path) if let Some(format) = path.strip_prefix("doudou_rt::jackson::") => {
                    self.read_jackson(module, ty, format)
                }
                Some(path) if PATCH_MODULES.contains(&path) => self.read_patch(module, ty),
                _ => self.read_custom_format(module, field, serde, schema, span),
            },
        }
    }

    /// Returns the wire type of a field whose Rust type is `ty`, and whose JSON `wire` describes.
    fn read_declared_field(
        &mut self,
        module: ModuleId,
        ty: &syn::Type,
        serde: &SerdeAttributes,
        wire: &Wire,
    ) -> Option<TypeRef> {
        let rust = quote::quote!(#ty).to_string();
        let mut read = self.read_declared(module, wire, rust, ty.span())?;

        let serde_type = json_type(ty);
        let declared_type = match wire {
            Wire::Keywords(declared) => declared.kind.or(Some("any")),
            Wire::As(declared) => json_type(declared),
        };
        if let (Some(declared_type), Some(serde_type)) = (declared_type, serde_type)
            && declared_type != serde_type
        {
            read.changes_type = Some([declared_type, serde_type]);
        }

        // A function that keeps the JSON type, such as trimming, needs no counterpart.
        let keeps_type = serde_type.is_some() && read.changes_type.is_none() && !is_time(ty);
        if !keeps_type {
            read.only_in = match (serde.serializer, serde.deserializer) {
                (Some(_), None) => Some(Direction::Response),
                (None, Some(_)) => Some(Direction::Request),
                _ => None,
            };
        }

        // An optional field stays optional, even if the declared type is no `Option`.
        read.wrappers = self.optional_layers(module, ty);
        if !read.wrappers.is_empty() && !matches!(read.ty, Type::Option(_)) {
            read.ty = Type::Option(Box::new(read.ty));
        }
        self.check_maybe(read, 1)
    }

    /// Returns the full path of the module in `with`, if it is in another crate.
    fn serde_module(&mut self, module: ModuleId, serde: &SerdeAttributes) -> Option<String> {
        let path = serde.with.as_ref()?.split("::").map(|part| part.trim().to_owned());
        match self.modules.resolve_across(module, &path.collect::<Vec<_>>())? {
            Resolved::Extern(full) => Some(self.modules.original(&full).join("::")),
            Resolved::Item(_) => None,
        }
    }
}

/// Whether serde uses a field's Rust name as a key, and lowerCamel would spell it differently.
fn is_snake_case_on_wire(field: &syn::Field) -> bool {
    let name = field.ident.as_ref().map_or_default(ident_text);
    let serde = serde::read(&field.attrs, On::Field, &mut Vec::new());
    lower_camel(&name) != name
        && serde.rename.is_none()
        && serde.flatten.is_none()
        && !serde.skips()
}

/// Returns the JSON type that serde uses for a well-known type or an `Option` of one.
pub(super) fn json_type(ty: &syn::Type) -> Option<&'static str> {
    let syn::Type::Path(ty) = ty else { return None };
    match &*last_name(&ty.path) {
        "Option" => json_type(types_of(&ty.path).first()?),
        "Vec" | "VecDeque" | "HashSet" | "BTreeSet" | "IndexSet" => Some("array"),
        "HashMap" | "BTreeMap" | "IndexMap" | "Duration" => Some("object"),
        "Uuid" | "Url" => Some("string"),
        name if TIMES.contains(&name) => Some("string"),
        name => scalar(name).map(|ty| match ty {
            Type::Bool => "boolean",
            Type::Integer(_) => "integer",
            Type::Float(_) => "number",
            _ => "string",
        }),
    }
}

fn is_time(ty: &syn::Type) -> bool {
    let syn::Type::Path(ty) = ty else { return false };
    match &*last_name(&ty.path) {
        "Option" => types_of(&ty.path).first().is_some_and(|inner| is_time(inner)),
        name => TIMES.contains(&name),
    }
}
