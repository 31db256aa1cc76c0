//! Converts Rust types to model types.
//!
//! A declared type gets its id at first use, and its body is parsed later from a work list. This
//! allows recursive types and keeps the stack shallow.

use std::collections::{BTreeMap, BTreeSet};

use proc_macro2::Span as SynSpan;
use syn::spanned::Spanned;
use syn::{Ident, Item};

use super::finding::Finding;
use super::generics::{Arguments, Origin, Pending};
use super::modules::{ItemId, ModuleId, Modules, Resolved, segments_of};
use super::settle::Deferred;
use super::{Options, attributes, defaults, example, numeric, serde};
use crate::diagnostics::{Diagnostic, Reporter, Span};
use crate::model::{
    ErrorDef, Fields, Rules, Type, TypeDef, TypeId, TypeKind, TypeRef, Wrapper, ident_text,
};

/// Work limit for parsing all types. A thousand methods take about ten thousand steps, but nested
/// aliases can grow exponentially.
const MAX_STEPS: usize = 300_000;

/// Maximum depth of a type with its aliases expanded. It takes under 4 MiB of stack.
const MAX_DEPTH: usize = 256;

/// Length of the longest array for which serde implements its traits.
const MAX_ARRAY_LENGTH: usize = 32;

/// The state of type parsing.
pub(crate) struct Types<'a> {
    pub(crate) modules: Modules,
    pub(crate) defs: Vec<TypeDef>,
    pub(crate) errors: Vec<ErrorDef>,
    pub(super) options: &'a Options,
    /// Whether the current type is in a method signature, so generated code must be able to name
    /// it.
    pub(super) in_signature: bool,
    /// Whether the current type is reached from the result of a method.
    pub(super) in_result: bool,
    /// Whether the current field is base64-encoded and may therefore be `Bytes`.
    pub(super) as_base64: bool,
    /// Whether other code than serde's own reads and writes the current field.
    pub(super) is_adapted: bool,
    /// The aliases being expanded, for cycle detection.
    pub(super) aliases: BTreeSet<ItemId>,
    /// For each valid alias, the last alias of its chain `type A = B; type B = C; …`.
    pub(super) alias_ends: BTreeMap<ItemId, ItemId>,
    /// The type arguments of the current generic type, by parameter name.
    pub(super) bound: BTreeMap<String, TypeRef>,
    /// Type ids by declaration and type arguments.
    pub(super) known: BTreeMap<(ItemId, String), TypeId>,
    /// The origin of each entry in `defs`.
    pub(super) origins: Vec<Origin>,
    /// The declaration of each entry in `errors`.
    pub(super) error_items: Vec<ItemId>,
    /// The types whose bodies have not been parsed yet.
    pub(super) pending: Vec<Pending>,
    /// The type whose body is being read.
    pub(super) current: Option<TypeId>,
    /// Generic types already reported as growing without bound.
    pub(super) endless: BTreeSet<ItemId>,
    /// Checks that wait for pending types.
    pub(super) deferred: Vec<Deferred>,
    /// For each checked type, whether it or a nested type has rules.
    pub(super) ruled: Vec<bool>,
    /// Like `ruled`, but only for rules on serialized fields. The first release ignored the others,
    /// so a place where they can't be checked is only a warning.
    pub(super) field_ruled: Vec<bool>,
    /// For each checked type, whether serde's internal buffer cannot hold it.
    pub(super) unbuffered: Vec<bool>,
    /// The number of checked entries in `defs`.
    pub(super) settled: usize,
    /// The source of each field's default, by field span.
    pub(super) defaults: BTreeMap<Span, defaults::DefaultSource>,
    /// Indices into `errors`, by enum or alias.
    pub(super) known_errors: BTreeMap<ItemId, usize>,
    /// Spans of newtype variant values that have `#[garde(dive)]`.
    pub(super) dives: BTreeSet<Span>,
    /// The crate's trait implementations, once a check has needed them.
    pub(super) impls: Option<Impls>,
    /// The paths that `extern_type` could give for the types that were read.
    pub(super) seen_paths: BTreeSet<String>,
    /// Whether each used type is a reply. Finding that out reads all its fields or variants.
    replies: BTreeMap<ItemId, bool>,
    steps: usize,
    depth: usize,
}

/// The trait implementations found in the user's crate.
#[derive(Default)]
pub(super) struct Impls {
    /// Pairs of type and trait name.
    pub(super) traits: BTreeSet<(ItemId, String)>,
    /// The identifiers passed to macros, which may implement any trait.
    pub(super) macro_words: BTreeSet<String>,
    /// Whether an alias, or a file that a macro brings in, may hide an implementation.
    pub(super) is_incomplete: bool,
}

impl<'a> Types<'a> {
    pub(crate) fn new(modules: Modules, options: &'a Options) -> Self {
        Self {
            modules,
            options,
            defs: Vec::new(),
            errors: Vec::new(),
            in_signature: true,
            in_result: false,
            as_base64: false,
            is_adapted: false,
            aliases: BTreeSet::new(),
            alias_ends: BTreeMap::new(),
            bound: BTreeMap::new(),
            known: BTreeMap::new(),
            origins: Vec::new(),
            error_items: Vec::new(),
            pending: Vec::new(),
            current: None,
            endless: BTreeSet::new(),
            deferred: Vec::new(),
            ruled: Vec::new(),
            field_ruled: Vec::new(),
            unbuffered: Vec::new(),
            settled: 0,
            defaults: BTreeMap::new(),
            known_errors: BTreeMap::new(),
            dives: BTreeSet::new(),
            impls: None,
            seen_paths: BTreeSet::new(),
            replies: BTreeMap::new(),
            steps: 0,
            depth: 0,
        }
    }

    /// Parses a type in a method signature and all types it contains. Returns `None` after
    /// reporting an error.
    pub(crate) fn read(&mut self, module: ModuleId, ty: &syn::Type) -> Option<TypeRef> {
        let read = self.read_any(module, ty);
        self.settle();
        self.check_maybe(read?, 0)
    }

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

    pub(super) fn read_any(&mut self, module: ModuleId, ty: &syn::Type) -> Option<TypeRef> {
        self.steps += 1;
        if self.steps <= MAX_STEPS && self.depth < MAX_DEPTH {
            self.depth += 1;
            let read = self.read_syntax(module, ty);
            self.depth -= 1;
            return read;
        }
        let message = match self.steps.saturating_sub(MAX_STEPS) {
            0 => format!("aliases and generics are nested more than {MAX_DEPTH} levels deep here"),
            1 => "this type expands to too many types".to_owned(),
            // The work limit is reported only once.
            _ => return None,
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
                self.nested(module, ty.span(), Type::List(Box::new(item.ty), Some(length)))
                    .map(|ty| TypeRef::new(ty, rust, span).wrapping(Wrapper::Array, item.wrappers))
            }
            syn::Type::Path(path) if path.qself.is_none() => {
                self.read_path(module, &path.path, span)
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
            syn::Type::Tuple(tuple) if !tuple.elems.is_empty() => self.refuse(
                module,
                ty.span(),
                "tuples aren't supported",
                Some("write a struct with named fields".into()),
            ),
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
        let value = self.constant(module, length).and_then(|value| value.as_u64());
        value.and_then(|length| usize::try_from(length).ok()).or_else(|| {
            self.refuse(
                module,
                length.span(),
                "the length of an array must be a literal, or a constant defined as one",
                Some("write the number itself, or use a `Vec`".into()),
            )
        })
    }

    fn read_path(&mut self, module: ModuleId, path: &syn::Path, span: Span) -> Option<TypeRef> {
        if let Some(bound) = path.get_ident().and_then(|name| self.bound.get(&ident_text(name))) {
            return Some(TypeRef { span, ..bound.clone() });
        }
        match self.modules.resolve(module, &segments_of(path)) {
            Some(Resolved::Item(item)) => self.read_item(module, item, path, span),
            Some(Resolved::Extern(full)) => self.read_extern(module, &full, path, span),
            None => self.unknown(module, path),
        }
    }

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
        let rust = match self.in_signature {
            true => self.reach(module, id, path.span(), name)?,
            false => {
                // The mock names the fields of results and the event types behind aliases.
                let in_reply = self
                    .current
                    .is_some_and(|id| matches!(self.defs[id.0].kind, TypeKind::Reply(_)));
                let public = (in_reply || !self.aliases.is_empty()).then(|| self.modules.reach(id));
                public.flatten().unwrap_or_else(|| self.modules.path_to(id.0, &ident_text(name)))
            }
        };
        let rust = rust + &arguments.text();
        let declared = self.modules.path_to(id.0, &ident_text(name));
        self.seen_paths.insert(declared.clone());
        if let Some(declared) = self.options.externs.get(&declared).cloned() {
            let ty = self.extern_type(module, path, &declared, &ident_text(name))?;
            return Some(TypeRef::new(ty, rust, span));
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
            let bound = std::mem::replace(&mut self.bound, arguments.bound);
            let previous = std::mem::replace(&mut self.in_signature, false);
            let target = self.read_alias(id);
            self.in_signature = previous;
            self.bound = bound;
            return target.map(|target| TypeRef { rust, span, ..target });
        }
        let ty = self.instance(module, id, path, &item, arguments, &rust)?;
        Some(TypeRef::new(Type::Named(ty), rust, span))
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
        let is_reply = *self.replies.entry(id).or_insert_with(|| super::reply::is_reply(item));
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
        let kind = match is_reply {
            true => TypeKind::Reply(Box::default()),
            false => TypeKind::Struct(Fields::default()),
        };
        self.known.insert(key, number);
        self.defs.push(TypeDef {
            name: self.instance_name(&name, &types),
            rust: rust.to_owned(),
            docs: attributes::docs(attrs),
            span: self.modules.span(id.0, ident.span()),
            deprecated: attributes::is_deprecated(attrs),
            example: None,
            ruled: false,
            missing_derives: Vec::new(),
            skipped_rc: None,
            openings: None,
            is_opaque: false,
            garde: super::garde::options(attrs),
            validates: derives(attrs).any(|name| name == "Validate"),
            kind,
        });
        self.origins.push(Origin {
            item: id,
            name,
            arguments: types,
            parent: self.current,
            transparent: false,
            default: defaults::of_item(item),
        });
        self.pending.push(Pending { number, bound: arguments.bound });
        Some(number)
    }

    /// Parses the body of a pending type.
    pub(super) fn read_body(&mut self, pending: Pending) {
        let Pending { number, mut bound } = pending;
        let id = self.origins[number.0].item;
        let item = self.modules.item(id);
        let (ident, attrs) = match &*item {
            Item::Struct(item) => (&item.ident, &item.attrs),
            Item::Enum(item) => (&item.ident, &item.attrs),
            _ => return,
        };
        let def = &self.defs[number.0];
        let this = TypeRef::new(Type::Named(number), def.rust.clone(), def.span);
        bound.insert("Self".into(), this);
        let bound = std::mem::replace(&mut self.bound, bound);
        let previous = std::mem::replace(&mut self.in_signature, false);
        self.current = Some(number);
        let is_data = !matches!(self.defs[number.0].kind, TypeKind::Reply(_));
        let declared = is_data.then(|| self.read_value_schema(id.0, attrs)?.wire).flatten();
        let is_derived = declared.is_none() && !numeric::is_numeric(attrs);
        let serde_attrs = if is_derived { &attrs[..] } else { &[] };
        let container = self.read_serde(id.0, serde_attrs, serde::On::Container);
        self.defs[number.0].example = self.read_example(id.0, attrs);
        self.reject_attributes(id.0, attrs, &["header", "body"]);
        if !is_data {
            self.reject_attributes(id.0, attrs, &["schema"]);
        } else if is_derived {
            self.is_adapted = !self.check_derives(id, ident, attrs);
            self.defs[number.0].is_opaque = self.is_adapted;
            self.defs[number.0].missing_derives = self.missing_derives(number, attrs);
        }
        self.reject_status(id.0, &item, attrs);
        let kind = match &*item {
            item if super::reply::is_reply(item) => self.read_reply(id.0, item),
            _ if let Some((wire, _)) = &declared => {
                let def = &mut self.defs[number.0];
                def.garde.has_rules |= def.validates;
                let inner = self.read_declared(id.0, wire, ident.to_string(), ident.span());
                inner.map(|inner| TypeKind::Newtype(inner, Rules::default()))
            }
            Item::Enum(item) if !is_derived => self.read_numeric_enum(id.0, item),
            _ if container.from.is_some() || container.into.is_some() => {
                self.read_conversion(id.0, ident, &container, number)
            }
            Item::Struct(item) => self.read_struct(id.0, item, &container, number),
            Item::Enum(item) => self.read_enum(id.0, item, &container, number),
            _ => None,
        };
        self.current = None;
        self.is_adapted = false;
        self.in_signature = previous;
        self.bound = bound;
        if let Some(kind) = kind {
            self.defs[number.0].kind = kind;
        }
    }

    /// Parses a type with `#[serde(from, into)]`, which is serialized as the other type.
    fn read_conversion(
        &mut self,
        module: ModuleId,
        ident: &Ident,
        container: &serde::SerdeAttributes,
        number: TypeId,
    ) -> Option<TypeKind> {
        let (Some((from, tried)), Some(into)) = (&container.from, &container.into) else {
            let message = format!("`{ident}` is converted in only one direction");
            let help = "write both `from` (or `try_from`) and `into`, with one type";
            return self.refuse(module, ident.span(), message, Some(help.into()));
        };
        let (Ok(ty), Ok(other)) = (from.parse::<syn::Type>(), into.parse::<syn::Type>()) else {
            return None;
        };
        if quote::quote!(#ty).to_string() != quote::quote!(#other).to_string() {
            let message = "`from` and `into` name different types";
            let help = "write the same type for both directions";
            return self.refuse(module, into.span(), message, Some(help.into()));
        }
        let inner = self.read_part(module, &ty)?;
        // The fields are not serialized, but their rules still apply to the converted value.
        let def = &mut self.defs[number.0];
        def.garde.has_rules |= def.validates;
        if *tried {
            let docs = &mut self.defs[number.0].docs;
            let gap = if docs.is_empty() { "" } else { "\n\n" };
            docs.push_str(&format!(
                "{gap}The server may reject some values that match this schema."
            ));
        }
        Some(TypeKind::Newtype(inner, Rules::default()))
    }

    /// Rejects the attributes in `unsupported`, which would have no effect on this item.
    pub(super) fn reject_attributes(
        &mut self,
        module: ModuleId,
        attrs: &[syn::Attribute],
        unsupported: &[&str],
    ) {
        for attribute in attrs {
            let name = attribute.path().get_ident().map(ToString::to_string);
            if let Some(name) = name.filter(|name| unsupported.contains(&&**name)) {
                let message = format!("`#[{name}]` has no meaning here");
                let help = match &*name {
                    "header" => {
                        "put it on a field of a result struct, or of a variant with `#[status]`"
                    }
                    "body" => {
                        "put it on the one field of a result or error that isn't a `#[header]`"
                    }
                    "schema" => "put it on a type that is serialized, or on one of its fields",
                    "garde" => "remove it: responses aren't validated",
                    _ => "put it on a type or on a named field",
                };
                self.refuse::<()>(module, attribute.span(), message, Some(help.into()));
            }
        }
    }

    /// Parses the value of `#[example(…)]`. Reports an invalid value and returns `None` for it.
    pub(super) fn read_example(
        &mut self,
        module: ModuleId,
        attrs: &[syn::Attribute],
    ) -> Option<serde_json::Value> {
        let read = example::read(attrs);
        match read {
            Ok(example) => example,
            Err(finding) => {
                self.modules.found(module, finding, Reporter::Build);
                None
            }
        }
    }

    /// Returns a path to the item that is visible to generated code, or reports that there is none.
    pub(crate) fn reach(
        &mut self,
        module: ModuleId,
        id: ItemId,
        span: SynSpan,
        name: &Ident,
    ) -> Option<String> {
        self.modules.reach(id).or_else(|| {
            let message = format!("`{name}` is private: the generated code can't name it");
            let help = format!("make `{name}` and the modules around it `pub`, or re-export it: `pub use …::{name};`");
            self.refuse(module, span, message, Some(help))
        })
    }

    pub(super) fn read_serde(
        &mut self,
        module: ModuleId,
        attrs: &[syn::Attribute],
        on: serde::On,
    ) -> serde::SerdeAttributes {
        let mut findings = Vec::new();
        let read = serde::read(attrs, on, &mut findings);
        for finding in findings {
            self.modules.found(module, finding, Reporter::Build);
        }
        read
    }

    pub(super) fn refuse<T>(
        &mut self,
        module: ModuleId,
        span: SynSpan,
        message: impl Into<String>,
        help: Option<String>,
    ) -> Option<T> {
        let finding = Finding { help, ..Finding::new(span, message, "") };
        self.modules.found(module, finding, Reporter::Build);
        None
    }

    /// Warns of a mistake that a released version accepted.
    pub(super) fn tolerate(
        &mut self,
        module: ModuleId,
        span: SynSpan,
        message: impl Into<String>,
        help: impl Into<String>,
    ) {
        let finding = Finding::new(span, message, "").with_help(help).tolerated();
        self.modules.found(module, finding, Reporter::Build);
    }

    /// Reports an error at a span from the model.
    pub(super) fn report(&mut self, span: Span, message: impl Into<String>, help: &str) {
        self.modules.diagnostics.push(Diagnostic::error(message, span, "").with_help(help));
    }
}

/// Returns the names of the derived traits, without their paths.
pub(super) fn derives(attrs: &[syn::Attribute]) -> impl Iterator<Item = String> {
    let mut names = Vec::new();
    for attribute in attrs.iter().filter(|attribute| attribute.path().is_ident("derive")) {
        // Rustc reports syntax errors itself.
        let _ = attribute.parse_nested_meta(|meta| {
            names.extend(meta.path.segments.last().map(|last| ident_text(&last.ident)));
            Ok(())
        });
    }
    names.into_iter()
}

pub(super) fn last_name(path: &syn::Path) -> String {
    path.segments.last().map(|segment| ident_text(&segment.ident)).unwrap_or_default()
}
