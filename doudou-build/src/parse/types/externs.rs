//! Types from the standard library, the runtime and other crates.

use syn::spanned::Spanned;
use syn::{GenericArgument, PathArguments};

use super::built_in::{self, known};
use crate::diagnostics::{Reporter, Span};
use crate::model::{ExternType, Family, Integer, Type, TypeRef, Wrapper};
use crate::parse::finding::Finding;
use crate::parse::inspect::types_of;
use crate::parse::modules::{ModuleId, Resolved, segments_of};
use crate::parse::state::{Deferred, Types};

impl Types<'_> {
    /// Parses a type of another crate or of the prelude. `full` is `path` with imports resolved.
    pub(crate) fn read_extern(
        &mut self,
        module: ModuleId,
        full: &[String],
        path: &syn::Path,
        span: Span,
    ) -> Option<TypeRef> {
        let last = full.last().cloned().unwrap_or_default();
        let name = canonical(&self.modules.original(full));
        // `extern_type` may use the written path or the canonical one.
        let written = full.join("::");
        let externs = &self.options.externs;
        let declared = externs.get(&written).or_else(|| externs.get(&name));
        self.seen_paths.extend([written.clone(), name.clone()]);
        let built_in = || known(&name).map(|ty| ExternType { built_in: true, ..ty });
        if let Some(declared) = declared.cloned().or_else(built_in) {
            if declared.built_in {
                self.check_serde_format(module, path, &name)?;
            }
            let arguments = self.spell_arguments(module, path)?;
            let last = if declared.built_in { built_in::name_of(&name, &last) } else { &last };
            let ty = self.extern_type(module, path.span(), &declared, last)?;
            return Some(TypeRef::new(ty, self.modules.foreign_path(full) + &arguments, span));
        }

        let is_prelude = full.len() == 1;
        let rust = if is_prelude { written } else { format!("::{written}") };
        if let Some(scalar) = scalar(&name) {
            return Some(TypeRef::new(scalar, rust, span));
        }
        if let Some(binary) = binary_type(&name) {
            return Some(TypeRef::new(binary, self.modules.foreign_path(full), span));
        }
        if let Some(holder) = wrapper_of(&name) {
            return match holder {
                Wrapper::Map(_) => self.read_map(module, path, span, holder, &rust),
                _ => self.read_held(module, path, span, holder, &rust),
            };
        }
        match &*name {
            "std::num::NonZero" => self.read_nonzero(module, path, span, &rust),
            "doudou_rt::EventStream" => {
                let [event] = types_of(path)[..] else {
                    return self.unsupported(module, path, &name);
                };
                let event = self.read_part(module, event)?;
                let rust = format!("{rust}<{}>", event.rust);
                let stream = TypeRef::new(Type::Events(Box::new(event.ty)), rust, span);
                Some(stream.wrapping(Wrapper::Events(event.rust), event.wrappers))
            }
            _ => self.unsupported(module, path, &name),
        }
    }

    /// Reports a known type whose crate doesn't write it as a client expects.
    fn check_serde_format(&mut self, module: ModuleId, path: &syn::Path, name: &str) -> Option<()> {
        let mut missing = self.options.missing_features.iter();
        if let Some((package, feature)) =
            missing.find(|(package, _)| name.split("::").next() == Some(package))
        {
            let message = format!("`{name}` needs the feature `{feature}` to be sent as text");
            let help = format!("run `cargo add {package} --features {feature}`");
            return self.refuse(module, path.span(), message, Some(help));
        }
        if name == "time::OffsetDateTime" {
            let message = "an `OffsetDateTime` is sent as `2026-01-05 09:00:00.0 +00:00:00`, which few clients read";
            let help = "for RFC 3339, make it a field with `#[serde(with = \"time::serde::rfc3339\")]`; an `Option` needs `default` and `rfc3339::option`";
            self.warn(module, path.span(), message, help);
        }
        Some(())
    }

    /// Parses the type argument of an option, list or pointer.
    fn read_held(
        &mut self,
        module: ModuleId,
        path: &syn::Path,
        span: Span,
        holder: Wrapper,
        rust: &str,
    ) -> Option<TypeRef> {
        let [held] = types_of(path)[..] else {
            let message = format!("`{rust}` takes one type");
            return self.refuse(module, path.span(), message, Some(format!("write `{rust}<T>`")));
        };
        let lifetime = lifetime_of(path);
        if let Some(lifetime) = lifetime.filter(|lifetime| lifetime.ident != "static") {
            let message = format!("a deserialized value can't borrow for `{lifetime}`");
            let help = "write `Cow<'static, str>` or `String`";
            return self.refuse(module, lifetime.span(), message, Some(help.into()));
        }

        let inner = if holder.is_pointer() {
            self.read_pointee(module, held, span)?
        } else {
            self.read_held_item(module, held, &holder)?
        };
        self.check_element(rust, &inner)?;

        let lifetime = if lifetime.is_some() { "'static, " } else { "" };
        let rust = format!("{rust}<{lifetime}{}>", inner.rust);
        let ty = match holder {
            Wrapper::Option | Wrapper::Maybe => Type::Option(Box::new(inner.ty)),
            Wrapper::Vec | Wrapper::Collection(_) => Type::List(Box::new(inner.ty), None),
            _ => inner.ty,
        };
        let ty = self.nested(module, path.span(), ty)?;
        Some(TypeRef::new(ty, rust, span).wrapping(holder, inner.wrappers))
    }

    /// Parses the type behind a pointer, which may be unsized: `str`, a slice or `RawValue`.
    fn read_pointee(&mut self, module: ModuleId, ty: &syn::Type, span: Span) -> Option<TypeRef> {
        match ty {
            syn::Type::Path(text) if text.path.is_ident("str") => {
                let text = TypeRef::new(Type::String, "str".into(), span);
                Some(text.wrapping(Wrapper::Str, Vec::new()))
            }
            syn::Type::Slice(slice) => {
                let item = self.read_part(module, &slice.elem)?;
                let rust = format!("[{}]", item.rust);
                let list = TypeRef::new(Type::List(Box::new(item.ty), None), rust, span);
                Some(list.wrapping(Wrapper::Slice, item.wrappers))
            }
            syn::Type::Path(held) if let Some(rust) = self.raw_value(module, &held.path) => {
                let raw = ExternType { name: "RawValue".into(), ..ExternType::any() };
                Some(TypeRef::new(Type::Extern(raw), rust, span))
            }
            _ => self.read_part(module, ty),
        }
    }

    /// Parses the type inside an option or a list.
    fn read_held_item(
        &mut self,
        module: ModuleId,
        ty: &syn::Type,
        holder: &Wrapper,
    ) -> Option<TypeRef> {
        let read = self.read_any(module, ty)?;
        // `Upload` may be nested in these two containers, and a binary body may be optional.
        let is_allowed = read.ty == Type::Upload
            || (read.ty == Type::Bytes && (self.as_base64 || *holder == Wrapper::Option));
        if !is_allowed && let Some((message, help)) = self.nesting_error(&read.ty) {
            return self.refuse(module, ty.span(), message, Some(help));
        }
        Some(read)
    }

    /// Returns the path for generated code if the type is `RawValue`.
    fn raw_value(&mut self, module: ModuleId, path: &syn::Path) -> Option<String> {
        let Resolved::Extern(full) = self.modules.resolve_across(module, &segments_of(path))?
        else {
            return None;
        };
        if self.modules.original(&full) != ["serde_json", "value", "RawValue"] {
            return None;
        }
        Some(self.modules.foreign_path(&full))
    }

    fn read_map(
        &mut self,
        module: ModuleId,
        path: &syn::Path,
        span: Span,
        wrapper: Wrapper,
        rust: &str,
    ) -> Option<TypeRef> {
        let [key, value] = types_of(path)[..] else {
            let message = format!("`{rust}` takes the types of its keys and of its values");
            return self.refuse(
                module,
                path.span(),
                message,
                Some(format!("write `{rust}<K, V>`")),
            );
        };
        // Parse both before returning so that both errors are reported.
        let key = self.read_part(module, key);
        let value = self.read_part(module, value);
        let key = key?;
        let value = value?;
        self.deferred.push(Deferred::Key(key.ty.clone(), self.modules.span(module, path.span())));
        self.check_element(rust, &key)?;
        let rust = format!("{rust}<{}, {}>", key.rust, value.rust);
        let ty = Type::Map(Box::new(key.ty), Box::new(value.ty));
        let ty = self.nested(module, path.span(), ty)?;
        Some(TypeRef::new(ty, rust, span).wrapping(wrapper, value.wrappers))
    }

    fn read_nonzero(
        &mut self,
        module: ModuleId,
        path: &syn::Path,
        span: Span,
        rust: &str,
    ) -> Option<TypeRef> {
        let [held] = types_of(path)[..] else {
            return self.unsupported(module, path, "std::num::NonZero");
        };
        let held = self.read_part(module, held)?;
        let Type::Integer(integer) = held.ty else {
            let message = "`NonZero` needs an integer type";
            return self.refuse(module, path.span(), message, Some("write `NonZero<u32>`".into()));
        };
        let ty = Type::Integer(Integer { nonzero: true, ..integer });
        Some(TypeRef::new(ty, format!("{rust}<{}>", held.rust), span))
    }

    /// Names an external type and validates the schema that build.rs gave for it.
    pub(crate) fn extern_type(
        &mut self,
        module: ModuleId,
        span: proc_macro2::Span,
        declared: &ExternType,
        name: &str,
    ) -> Option<Type> {
        if let Some(Err(problem)) = declared.schema.as_deref() {
            let message =
                format!("the schema that build.rs gives for `{name}` isn't one: {problem}");
            let help =
                "write it as a JSON object: `ExternType::schema(r#\"{\"type\": \"string\"}\"#)`";
            return self.refuse(module, span, message, Some(help.into()));
        }
        if let Some((message, help)) = super::extern_check::problem(declared, name) {
            self.reject(module, span, message, help);
        }
        Some(Type::Extern(ExternType { name: name.to_owned(), ..declared.clone() }))
    }

    /// Returns the type arguments of an external type as Rust code. They need no schema: `Utc` in
    /// `DateTime<Utc>` is never serialized itself.
    pub(super) fn spell_arguments(&mut self, module: ModuleId, path: &syn::Path) -> Option<String> {
        let mut texts = Vec::new();
        for ty in types_of(path) {
            texts.push(match self.plain_foreign_path(module, ty) {
                Some(foreign) => foreign,
                None => self.read_part(module, ty)?.rust,
            });
        }
        Some(if texts.is_empty() { String::new() } else { format!("<{}>", texts.join(", ")) })
    }

    /// Returns the absolute path of a type, if it is in another crate and has no generic arguments.
    fn plain_foreign_path(&mut self, module: ModuleId, ty: &syn::Type) -> Option<String> {
        let syn::Type::Path(ty) = ty else { return None };
        let has_arguments = ty.path.segments.iter().any(|segment| !segment.arguments.is_none());
        if ty.qself.is_some() || has_arguments {
            return None;
        }
        match self.modules.resolve(module, &segments_of(&ty.path))? {
            // A single segment is a name of the prelude.
            Resolved::Extern(full) if full.len() > 1 => Some(format!("::{}", full.join("::"))),
            _ => None,
        }
    }

    /// Parses the type of a base64 field: bytes or optional bytes.
    pub(crate) fn read_base64(&mut self, module: ModuleId, ty: &syn::Type) -> Option<TypeRef> {
        let span = self.modules.span(module, ty.span());
        let bytes = Type::Extern(ExternType {
            name: "Base64".into(),
            ..ExternType::string().with_format("byte")
        });
        self.as_base64 = true;
        let read = self.read_any(module, ty);
        self.as_base64 = false;
        let read = self.check_maybe(read?, 0)?;

        let is_bytes = |ty: &Type| {
            *ty == Type::Bytes || matches!(ty, Type::List(item, None) if **item == Type::BYTE)
        };
        let ty = match &read.ty {
            ty if is_bytes(ty) => bytes,
            Type::Option(inner) if is_bytes(inner) => Type::Option(Box::new(bytes)),
            _ => {
                let finding = Finding::over(ty, "only bytes can be encoded as base64", "")
                    .with_help("write `Bytes`, `Vec<u8>` or an `Option` of them");
                self.modules.found(module, finding, Reporter::Build);
                return None;
            }
        };
        Some(TypeRef::new(ty, read.rust, span))
    }
}

/// Returns the type of binary data that has this canonical path.
fn binary_type(name: &str) -> Option<Type> {
    match name {
        "bytes::Bytes" | "doudou_rt::codec::Bytes" => Some(Type::Bytes),
        "doudou_rt::Upload" => Some(Type::Upload),
        "doudou_rt::Download" => Some(Type::Download),
        _ => None,
    }
}

/// Returns the option, collection or pointer that has this canonical path.
fn wrapper_of(name: &str) -> Option<Wrapper> {
    Some(match name {
        "Option" | "std::option::Option" => Wrapper::Option,
        "doudou_rt::Maybe" => Wrapper::Maybe,
        "Vec" | "std::vec::Vec" => Wrapper::Vec,
        "std::collections::VecDeque"
        | "std::collections::LinkedList"
        | "std::collections::BTreeSet" => Wrapper::Collection(Family::Comparable),
        "std::collections::HashSet" | "std::collections::BinaryHeap" => {
            Wrapper::Collection(Family::Incomparable)
        }
        "indexmap::IndexSet" => Wrapper::Collection(Family::Indexed),
        "Box" | "std::boxed::Box" => Wrapper::Box,
        "std::rc::Rc" => Wrapper::Rc,
        "std::sync::Arc" => Wrapper::Arc,
        "std::borrow::Cow" => Wrapper::Cow,
        "std::collections::BTreeMap" => Wrapper::Map(Family::Comparable),
        "std::collections::HashMap" => Wrapper::Map(Family::Incomparable),
        "indexmap::IndexMap" => Wrapper::Map(Family::Indexed),
        _ => return None,
    })
}

/// Returns the canonical path of a type that has several, such as `core::` and `std::`.
fn canonical(full: &[String]) -> String {
    let mut full: Vec<&str> = full.iter().map(|part| &**part).collect();
    if let [first @ ("alloc" | "core"), ..] = &mut full[..] {
        *first = "std";
    }
    // `std::collections::hash_map::HashMap` is `std::collections::HashMap`.
    if let ["std", "collections", inner, _] = full[..]
        && inner.contains('_')
    {
        full.remove(2);
    }
    if let ["chrono" | "rust_decimal", "prelude", _] | ["indexmap", "map" | "set", _] = full[..] {
        full.remove(1);
    }
    match full[..] {
        ["doudou_rt", "db", "sqlx", ..] => {
            canonical(&full[2..].iter().map(|part| (*part).to_owned()).collect::<Vec<_>>())
        }
        ["sqlx", "types", "chrono" | "time" | "uuid", _] => full[2..].join("::"),
        ["chrono", "Duration"] => "chrono::TimeDelta".to_owned(),
        // Its name before jiff 1.
        ["jiff", "Zoned"] => "jiff::ZonedDateTime".to_owned(),
        ["sqlx", "types", "BigDecimal"] => "bigdecimal::BigDecimal".to_owned(),
        ["sqlx", "types", "Decimal"] => "rust_decimal::Decimal".to_owned(),
        ["sqlx", "types", "JsonValue"] => "serde_json::Value".to_owned(),
        ["sqlx", "types", "Uuid"] => "uuid::Uuid".to_owned(),
        ["actix_web" | "axum" | "hyper", "body" | "web", "Bytes"] => "bytes::Bytes".to_owned(),
        _ => full.join("::"),
    }
}

fn lifetime_of(path: &syn::Path) -> Option<&syn::Lifetime> {
    let PathArguments::AngleBracketed(arguments) = &path.segments.last()?.arguments else {
        return None;
    };
    arguments.args.iter().find_map(|argument| match argument {
        GenericArgument::Lifetime(lifetime) => Some(lifetime),
        _ => None,
    })
}

/// Whether the name is a supported primitive or prelude type.
pub(crate) fn is_builtin(name: &str) -> bool {
    scalar(name).is_some() || ["Box", "Option", "Vec"].contains(&name)
}

/// Returns the primitive, string or `NonZero…` integer type that has this canonical path.
pub(crate) fn scalar(name: &str) -> Option<Type> {
    // The suffix is like `U8` or `Isize`.
    if let Some(suffix) = name.strip_prefix("std::num::NonZero") {
        let bits = match suffix.get(1..)? {
            "8" => 8,
            "16" => 16,
            "32" => 32,
            "64" | "size" => 64,
            "128" => 128,
            _ => return None,
        };
        let signed = suffix.starts_with('I');
        return Some(Type::Integer(Integer { bits, signed, nonzero: true }));
    }

    let unsigned = |bits| Some(Type::Integer(Integer { bits, signed: false, nonzero: false }));
    let signed = |bits| Some(Type::Integer(Integer { bits, signed: true, nonzero: false }));
    match name {
        "bool" => Some(Type::Bool),
        "char" => Some(Type::Char),
        "String" | "std::string::String" => Some(Type::String),
        "f32" => Some(Type::Float(32)),
        "f64" => Some(Type::Float(64)),
        "u8" => unsigned(8),
        "u16" => unsigned(16),
        "u32" => unsigned(32),
        "u64" | "usize" => unsigned(64),
        "u128" => unsigned(128),
        "i8" => signed(8),
        "i16" => signed(16),
        "i32" => signed(32),
        "i64" | "isize" => signed(64),
        "i128" => signed(128),
        _ => None,
    }
}
