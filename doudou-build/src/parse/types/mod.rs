//! Converts the uses of Rust types to model types.
//!
//! A declared type gets its id at first use, and its body is parsed later from a work list. This
//! allows recursive types and keeps the stack shallow.

mod aliases;
mod anonymous;
pub(super) mod built_in;
pub(super) mod extern_check;
mod extern_paths;
pub(super) mod externs;
mod generics;
mod schema_names;
mod unknown;

use syn::Item;
use syn::spanned::Spanned;

use super::attributes::garde;
use super::inspect::{self, last_name};
use super::modules::{ItemId, ModuleId, Resolved, segments_of};
use super::state::{Origin, Pending, Types};
use super::{cfg, defaults};
use crate::diagnostics::Span;
use crate::model::{
    Fields, Form, MacroType, Type, TypeDef, TypeId, TypeKind, TypeRef, Wrapper, ident_text,
};
use generics::Arguments;

/// Work limit for parsing all types. A thousand methods take about ten thousand steps, but nested
/// aliases can grow exponentially.
const MAX_STEPS: usize = 300_000;

/// Maximum depth of a type with its aliases expanded. It takes under 4 MiB of stack.
const MAX_DEPTH: usize = 256;

/// Length of the longest array for which serde implements its traits.
const MAX_ARRAY_LENGTH: usize = 32;

impl Types<'_> {
    /// Parses a nested type, which must have a JSON representation.
    pub(super) fn read_part(&mut self, module: ModuleId, ty: &syn::Type) -> Option<TypeRef> {
        let read = self.read_field_type(module, ty)?;
        self.check_maybe(read, 0)
    }

    /// Parses the type of a field, which unlike other nested types may be a `Maybe`.
    pub(super) fn read_field_type(&mut self, module: ModuleId, ty: &syn::Type) -> Option<TypeRef> {
        let read = self.read_any(module, ty)?;
        match self.nesting_error(&read.ty) {
            None => self.check_maybe(read, 1),
            Some((message, help)) => self.refuse(module, ty.span(), message, Some(help)),
        }
    }

    /// Returns `ty`, unless it has a `Maybe` after its first `allowed` containers.
    pub(super) fn check_maybe(&mut self, ty: TypeRef, allowed: usize) -> Option<TypeRef> {
        if !ty.wrappers.iter().skip(allowed).any(|wrapper| *wrapper == Wrapper::Maybe) {
            return Some(ty);
        }
        let message = "`Maybe` must be the type of a named field in JSON, which can be absent";
        self.report(ty.span, message, "write `Option`");
        None
    }

    /// Returns a message and help if the type cannot be nested in another.
    pub(super) fn nesting_error(&self, ty: &Type) -> Option<(String, String)> {
        let error = |message: &str, help: &str| Some((message.to_owned(), help.to_owned()));
        match ty {
            Type::Upload => error(
                "an `Upload` can't be nested in another type",
                "take it as a parameter of its own: `Upload`, `Option<Upload>` or `Vec<Upload>`",
            ),
            Type::Download => error(
                "a `Download` can't be nested in another type",
                "return it as the whole result: `Result<Download>`",
            ),
            Type::Events(_) => error(
                "an `EventStream` can't be nested in another type",
                "return it as the whole result: `Result<EventStream<T>>`",
            ),
            Type::Bytes => error(
                "`Bytes` would be a list of numbers in JSON",
                "write `doudou_rt::Base64`, or put `#[serde(with = \"doudou_rt::base64\")]` on the field",
            ),
            Type::Option(inner) | Type::List(inner, _) => self.nesting_error(inner),
            Type::Named(id) => match &self.defs[id.0] {
                TypeDef { kind: TypeKind::Reply(_), name, .. } => Some((
                    format!("`{name}` is a whole response: it can't be nested in another type"),
                    format!("return it as the whole result: `Result<{name}>`"),
                )),
                _ => None,
            },
            _ => None,
        }
    }

    /// Parses a type, including those that can't be nested, such as `Download`. Enforces the limits
    /// on work and depth.
    pub(super) fn read_any(&mut self, module: ModuleId, ty: &syn::Type) -> Option<TypeRef> {
        self.steps += 1;
        if self.steps <= MAX_STEPS && self.depth < MAX_DEPTH {
            self.depth += 1;
            let read = self.read_syntax(module, ty);
            self.depth -= 1;
            return read;
        }

        // The work limit is reported only once.
        if self.steps > MAX_STEPS + 1 {
            return None;
        }
        let message = if self.steps > MAX_STEPS {
            "this type expands to too many types".to_owned()
        } else {
            format!("aliases and generics are nested more than {MAX_DEPTH} levels deep here")
        };
        let help = "reduce the nesting of aliases and generics";
        self.refuse(module, ty.span(), message, Some(help.into()))
    }

    fn read_syntax(&mut self, module: ModuleId, ty: &syn::Type) -> Option<TypeRef> {
        let span = self.modules.span(module, ty.span());
        match ty {
            syn::Type::Paren(inner) => self.read_any(module, &inner.elem),
            syn::Type::Group(inner) => self.read_any(module, &inner.elem),
            syn::Type::Array(array) => {
                // Parse both before returning so that both errors are reported.
                let item = self.read_part(module, &array.elem);
                let length = self.read_length(module, &array.len)?;
                let item = item?;
                if length > MAX_ARRAY_LENGTH && !self.is_adapted {
                    let message =
                        format!("serde supports arrays of up to {MAX_ARRAY_LENGTH} items");
                    let help = format!("use a `Vec` with `#[garde(length(equal = {length}))]`");
                    return self.refuse(module, ty.span(), message, Some(help));
                }
                let rust = format!("[{}; {length}]", item.rust);
                let list = Type::List(Box::new(item.ty), Some(length));
                let list = self.nested(module, ty.span(), list)?;
                Some(TypeRef::new(list, rust, span).wrapping(Wrapper::Array, item.wrappers))
            }
            syn::Type::Path(path) if path.qself.is_none() => {
                self.read_path(module, &path.path, span)
            }
            _ if inspect::is_static_str(ty) => {
                let text = TypeRef::new(Type::String, "&'static str".to_owned(), span);
                Some(text.wrapping(Wrapper::Reference, vec![Wrapper::Str]))
            }
            syn::Type::Reference(reference) => {
                let help = match &*reference.elem {
                    syn::Type::Slice(_) => "write a `Vec`",
                    syn::Type::Path(path) if path.path.is_ident("str") => "write `String`",
                    _ => "use an owned type",
                };
                let message = "a reference can't be serialized";
                self.refuse(module, ty.span(), message, Some(help.into()))
            }
            syn::Type::Tuple(tuple) if tuple.elems.is_empty() => {
                Some(TypeRef::new(Type::unit(), "()".to_owned(), span))
            }
            syn::Type::Tuple(tuple) => self.read_tuple_type(module, tuple),
            _ => self.refuse(
                module,
                ty.span(),
                "this type can't be serialized",
                Some("use a struct, an enum or a standard type".into()),
            ),
        }
    }

    /// Evaluates an array length, which must be a literal or a constant.
    fn read_length(&mut self, module: ModuleId, length: &syn::Expr) -> Option<usize> {
        if let Some(value) = self.constant(module, length).and_then(|value| value.as_u64())
            && let Ok(value) = usize::try_from(value)
        {
            return Some(value);
        }
        let message = "the length of an array must be a literal, or a constant defined as one";
        let help = "write the number itself, or use a `Vec`";
        self.refuse(module, length.span(), message, Some(help.into()))
    }

    fn read_path(&mut self, module: ModuleId, path: &syn::Path, span: Span) -> Option<TypeRef> {
        if let Some(bound) = path.get_ident().and_then(|name| self.bound.get(&ident_text(name))) {
            return Some(TypeRef { span, ..bound.clone() });
        }
        let segments = segments_of(path);
        let mut resolved = self.modules.resolve_across(module, &segments);
        // A macro may declare the type, in a module that hasn't been read yet.
        if self.is_undeclared(resolved.as_ref()) {
            self.load_crate();
            if self.modules.declare_generated(&last_name(path)) {
                resolved = self.modules.resolve_across(module, &segments);
            }
        }
        match resolved {
            Some(Resolved::Item(item)) => self.read_item(module, item, path, span),
            Some(Resolved::Extern(full)) => self.read_extern(module, &full, path, span),
            None => self.unknown(module, path),
        }
    }

    /// Whether a path leads to nothing in the source that is read, and isn't known otherwise.
    fn is_undeclared(&self, resolved: Option<&Resolved>) -> bool {
        match resolved {
            None => true,
            Some(Resolved::Item(_)) => false,
            Some(Resolved::Extern(full)) if self.options.externs.contains_key(&full.join("::")) => {
                false
            }
            Some(Resolved::Extern(full)) => match &full[..] {
                [name] => !externs::is_builtin(name) && name != "Result",
                _ => full.first().is_some_and(|name| self.modules.is_path_dependency(name)),
            },
        }
    }

    /// Parses a use of the item `id`, which is written as `path` in `module`.
    fn read_item(
        &mut self,
        module: ModuleId,
        id: ItemId,
        path: &syn::Path,
        span: Span,
    ) -> Option<TypeRef> {
        let item = self.modules.item(id);
        let (name, generics) = match &*item {
            Item::Struct(item) => (&item.ident, &item.generics),
            Item::Enum(item) => (&item.ident, &item.generics),
            Item::Type(item) => (&item.ident, &item.generics),
            other => {
                let kind = if matches!(other, Item::Trait(_)) { "a trait" } else { "a union" };
                let message = format!("`{}` is {kind}: it can't be serialized", last_name(path));
                return self.refuse(
                    module,
                    path.span(),
                    message,
                    Some("write a struct or an enum".into()),
                );
            }
        };
        let arguments = self.read_arguments(module, id, path, generics)?;
        let mut rust = self.item_path_in_code(module, id, path, name)?;
        let is_generated = self.modules.is_generated(id);
        if is_generated {
            rust.push_str(&self.spell_arguments(module, path)?);
        } else {
            rust.push_str(&arguments.text());
        }

        // build.rs may describe the type by its path, or by the macro that declares it.
        let extern_path = self.modules.described_as(id);
        let extern_path =
            extern_path.unwrap_or_else(|| self.modules.path_to(id.0, &ident_text(name)));
        self.seen_paths.insert(extern_path.clone());
        let macro_name = self.modules.macro_of(id).map(str::to_owned);
        let externs = &self.options.externs;
        let described = externs.get(&extern_path).or_else(|| externs.get(macro_name.as_ref()?));
        if let Some(described) = described {
            let ty = self.extern_type(module, path.span(), described, &ident_text(name))?;
            if is_generated {
                let is_generic = !inspect::types_of(path).is_empty();
                self.generated
                    .insert(extern_path, MacroType { json: described.clone(), is_generic });
            }
            return Some(TypeRef::new(ty, rust, span));
        }
        if let Some(macro_name) = macro_name {
            return self.declared_by_macro(module, path, &macro_name);
        }

        if matches!(*item, Item::Type(_)) {
            if self.aliases.contains(&id) {
                let message = format!("`{name}` is an alias of itself");
                return self.refuse(
                    module,
                    path.span(),
                    message,
                    Some("use a struct, an enum or a standard type".into()),
                );
            }
            let outer_bound = std::mem::replace(&mut self.bound, arguments.bound);
            let was_in_signature = std::mem::replace(&mut self.in_signature, false);
            let target = self.read_alias(id);
            self.in_signature = was_in_signature;
            self.bound = outer_bound;
            return target.map(|target| TypeRef { rust, span, ..target });
        }

        let ty = self.instance(module, id, path, &item, arguments, &rust)?;
        Some(TypeRef::new(Type::Named(ty), rust, span))
    }

    /// Returns the path of an item in generated code, without type arguments. Reports an item that
    /// is private although a signature uses it.
    fn item_path_in_code(
        &mut self,
        module: ModuleId,
        id: ItemId,
        path: &syn::Path,
        name: &syn::Ident,
    ) -> Option<String> {
        if self.in_signature {
            return self.reach(module, id, path.span(), name);
        }

        // The mock names the fields of results and the event types behind aliases.
        let in_reply =
            self.current.is_some_and(|id| matches!(self.defs[id.0].kind, TypeKind::Reply(_)));
        let in_alias = !self.aliases.is_empty();
        if (in_reply || in_alias)
            && let Some(public) = self.modules.reach(id)
        {
            return Some(public);
        }
        Some(self.modules.path_to(id.0, &ident_text(name)))
    }

    /// Returns the id of a declared type with these arguments, registering it at first use.
    fn instance(
        &mut self,
        module: ModuleId,
        id: ItemId,
        path: &syn::Path,
        item: &Item,
        arguments: Arguments,
        rust: &str,
    ) -> Option<TypeId> {
        // Generated code names the field types of a reply, so `Box<str>` and `String` differ there.
        let is_reply = *self.replies.entry(id).or_insert_with(|| inspect::is_reply(item));
        let key = (id, if is_reply { arguments.text() } else { arguments.key() });
        if let Some(known) = self.known.get(&key) {
            return Some(*known);
        }

        self.check_growth(module, id, path, &arguments, rust)?;
        let (ident, attrs) = match item {
            Item::Struct(item) => (&item.ident, &item.attrs),
            Item::Enum(item) => (&item.ident, &item.attrs),
            _ => return None,
        };
        let number = TypeId(self.defs.len());
        let types: Vec<Type> = arguments.types.iter().map(|argument| argument.ty.clone()).collect();
        let name = ident_text(ident);
        // Needed before the body is parsed, because it restricts where the type may be used.
        let kind = if is_reply {
            TypeKind::Reply(Box::default())
        } else {
            TypeKind::Struct(Fields::default())
        };
        let validates = self.derived_traits(id.0, attrs).iter().any(|name| name == "Validate");
        let mut garde = garde::options(attrs);
        garde.has_rules |= self.modules.is_validated_by_hand(id.0, &name);
        garde.is_uncertain = inspect::any_attributes(item, cfg::is_uncertain);

        self.known.insert(key, number);
        self.defs.push(TypeDef {
            name: self.instance_name(&name, &types),
            rust: rust.to_owned(),
            docs: inspect::docs(attrs),
            span: self.modules.span(id.0, ident.span()),
            deprecated: inspect::is_deprecated(attrs),
            example: None,
            ruled: false,
            missing_derives: Vec::new(),
            skipped_rc: None,
            openings: None,
            is_opaque: false,
            form: Form::Declared,
            converted_in: None,
            garde,
            validates,
            kind,
        });
        self.origins.push(Origin {
            item: id,
            name,
            renamed: None,
            arguments: types,
            parent: self.current,
            transparent: false,
            default: defaults::of_item(item),
        });
        self.pending.push(Pending { number, bound: arguments.bound });
        Some(number)
    }
}
