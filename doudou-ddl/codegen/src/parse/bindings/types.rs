//! Spells field types so that they resolve outside their module.

use doudou_build::syntax::{ItemId, ModuleId, Resolved, hold, segments_of};
use syn::spanned::Spanned as _;
use syn::{GenericArgument, Item, PathArguments, Type};

use super::Binder;
use crate::parse::problem::SourceSpan;
use crate::parse::{sqlx, types};
use doudou_model::declared;

/// The conversion between a field and the Rust type of its column.
#[derive(Clone)]
pub(crate) enum Conversion {
    /// The field already has the column's Rust type.
    None,
    /// The field is stored as JSON: `#[sqlx(json)]`.
    Json,
    /// The field is an `Option` whose content is stored as JSON.
    OptionalJson,
    /// The field is converted from this Rust type: `#[sqlx(try_from = "…")]`.
    TryFrom(String),
}

/// A domain type that a column holds.
pub(crate) struct ValueType {
    pub(crate) path: String,
    pub(crate) storage: Storage,
}

/// The stored form of a [`ValueType`].
pub(crate) enum Storage {
    /// An enum stored as text: each variant with its text.
    Text(Vec<(String, String)>),
    /// An enum stored as its discriminant. Holds the variant names.
    Integer(Vec<String>),
    /// A transparent struct: the name or index of its only field.
    Inner(String),
}

impl Binder {
    /// Returns the Rust type of a field's column.
    pub(super) fn field_type(
        &mut self,
        module: ModuleId,
        field: &syn::Field,
    ) -> (String, Conversion) {
        let attributes = sqlx::child(&field.attrs);
        let column_type = attributes.try_from.as_ref().unwrap_or(&field.ty);
        let ty = self.spell(module, column_type, !attributes.json);

        if attributes.json {
            // `None` is stored as `NULL`, so the `Option` stays outside. `rest` has its `>`.
            return match ty.strip_prefix("Option<") {
                Some(rest) => (format!("Option<db::Json<{rest}>"), Conversion::OptionalJson),
                None => (format!("db::Json<{ty}>"), Conversion::Json),
            };
        }
        match attributes.try_from {
            Some(_) => (ty.clone(), Conversion::TryFrom(ty)),
            None => (ty, Conversion::None),
        }
    }

    /// Writes a type so that it resolves anywhere in the crate. `stored` is false if no column
    /// stores the type directly, as inside JSON.
    fn spell(&mut self, module: ModuleId, ty: &Type, stored: bool) -> String {
        let path = match ty {
            Type::Path(path) if path.qself.is_none() => &path.path,
            Type::Paren(inner) => return self.spell(module, &inner.elem, stored),
            Type::Tuple(tuple) => {
                let parts = tuple.elems.iter().map(|part| self.spell(module, part, false) + ",");
                return format!("({})", parts.collect::<String>());
            }
            Type::Array(array) if matches!(array.len, syn::Expr::Lit(_)) => {
                let length = self.source(module, array.len.span());
                return format!("[{}; {length}]", self.spell(module, &array.elem, false));
            }
            _ => {
                self.error(
                    SourceSpan::new(module, ty.span()),
                    "the generated ORM cannot name this type".to_owned(),
                    "declare a `pub type` alias for it",
                );
                return String::new();
            }
        };

        let segments = segments_of(path);
        let mut text = match self.reader.modules.resolve(module, &segments) {
            Some(Resolved::Item(id)) => self.domain_type(id, stored),
            Some(Resolved::Extern(full)) => external(&full),
            None => segments.join("::"),
        };

        if let Some(last) = path.segments.last()
            && let PathArguments::AngleBracketed(arguments) = &last.arguments
        {
            // Only these wrappers leave their content to the column. Others, such as `Json`, encode it.
            let stored =
                stored && ["Option", "Box", "Vec"].iter().any(|wrapper| last.ident == wrapper);
            let arguments = arguments.args.iter().map(|argument| match argument {
                GenericArgument::Type(ty) => self.spell(module, ty, stored),
                other => self.source(module, other.span()),
            });
            text = format!("{text}<{}>", arguments.collect::<Vec<_>>().join(", "));
        }
        text
    }

    /// Returns the source text at a span.
    fn source(&self, module: ModuleId, span: proc_macro2::Span) -> String {
        let modules = &self.reader.modules;
        let text = modules.sources.text(modules.file(module));
        text.get(modules.span(module, span).range()).unwrap_or_default().to_owned()
    }

    /// Returns the path of a type of the crate, and records it if a column stores it.
    fn domain_type(&mut self, id: ItemId, stored: bool) -> String {
        let item = self.reader.modules.item(id);
        let path = match &*item {
            Item::Struct(item) => self.path(id, &item.ident),
            Item::Enum(item) => self.path(id, &item.ident),
            Item::Type(item) => self.path(id, &item.ident),
            _ => String::new(),
        };
        if stored && !self.values.contains_key(&id) {
            // Inserted first, so that a recursive type ends the recursion.
            self.values.insert(id, None);
            let storage = self.storage(id.0, &item);
            self.values
                .insert(id, storage.map(|storage| ValueType { path: path.clone(), storage }));
        }
        path
    }

    /// Returns the stored form of a type, or `None` if it gets no implementation of `Value`.
    ///
    /// The content of an alias or a transparent struct is spelled only to record the types in it.
    fn storage(&mut self, module: ModuleId, item: &Item) -> Option<Storage> {
        match item {
            Item::Type(alias) if matches!(*alias.ty, Type::Path(_)) => {
                self.spell(module, &alias.ty, true);
                None
            }
            Item::Struct(item) if item.generics.params.is_empty() => {
                self.spell(module, types::transparent(item)?, true);
                let field = item.fields.iter().next()?;
                self.require_visible(module, field);
                Some(Storage::Inner(field.ident.as_ref().map_or("0".into(), ToString::to_string)))
            }
            Item::Enum(item) => {
                let variants = item.variants.iter().filter(|variant| hold(&variant.attrs));
                let variants = variants.map(|variant| variant.ident.to_string());
                match types::read_enum(item).ok()? {
                    declared::Type::Enum { labels, .. } => {
                        Some(Storage::Text(variants.zip(labels).collect()))
                    }
                    _ => Some(Storage::Integer(variants.collect())),
                }
            }
            _ => None,
        }
    }
}

/// Spells a type of another crate or of the prelude.
fn external(path: &[String]) -> String {
    let [name] = path else { return format!("::{}", path.join("::")) };
    // A single name comes from the prelude or from a glob import. `Duration` and `Value` are not
    // listed, because several crates have them.
    match &**name {
        "DateTime" | "Utc" | "Local" | "NaiveDate" | "NaiveTime" | "NaiveDateTime"
        | "TimeDelta" => {
            format!("::chrono::{name}")
        }
        "Date" | "Time" | "OffsetDateTime" | "PrimitiveDateTime" | "UtcDateTime" => {
            format!("::time::{name}")
        }
        "BigDecimal" => "::bigdecimal::BigDecimal".to_owned(),
        "JsonValue" => "::serde_json::Value".to_owned(),
        "Json" => "db::Json".to_owned(),
        "IpAddr" => "::std::net::IpAddr".to_owned(),
        "Uuid" => "::uuid::Uuid".to_owned(),
        "Decimal" => "::rust_decimal::Decimal".to_owned(),
        _ => name.clone(),
    }
}
