//! Checks that run after the bodies of all referenced types are parsed.

use std::collections::{BTreeSet, HashMap};

use crate::diagnostics::Span;
use crate::model::types::{is_json_number, is_text};
use crate::model::{
    Data, Fields, Tagging, Type, TypeDef, TypeId, TypeKind, TypeRef, graph, is_string_union,
};
use crate::parse::modules::ModuleId;
use crate::parse::state::{Deferred, Types};

/// Maximum number of fields in a struct, including flattened ones.
const MAX_FIELDS: usize = 2_000;

/// Maximum nesting depth of flattened structs.
const MAX_FLATTEN_DEPTH: usize = 16;

/// The size of a struct together with the structs that are flattened into it.
#[derive(Clone, Copy)]
struct FlattenedSize {
    fields: usize,
    /// The number of nested `flatten`s; 0 for a struct without any.
    depth: usize,
}

impl Types<'_> {
    /// Parses a type in a method signature and all types it contains. Returns `None` after
    /// reporting an error.
    pub(crate) fn read(&mut self, module: ModuleId, ty: &syn::Type) -> Option<TypeRef> {
        let read = self.read_any(module, ty);
        self.settle();
        self.check_maybe(read?, 0)
    }

    /// Parses all pending type bodies and checks the new types.
    pub(crate) fn settle(&mut self) {
        while let Some(pending) = self.pending.pop() {
            self.read_body(pending);
        }
        let new = self.settled..self.defs.len();
        if new.is_empty() && self.deferred.is_empty() {
            return;
        }
        self.settled = self.defs.len();

        // The passes below follow these parts, and would not terminate on a cycle.
        let inlined = graph::of(&self.defs, new.start, inlined_parts);
        for number in graph::cyclic(&inlined).into_iter().map(|at| new.start + at) {
            self.break_newtype_cycle(TypeId(number));
            self.break_flatten_cycle(TypeId(number));
            self.break_untagged_cycle(TypeId(number));
        }

        let mut sizes = HashMap::new();
        for number in new.clone() {
            self.limit_flattened(TypeId(number), &mut sizes);
        }
        for number in new.clone() {
            self.finish_fields(TypeId(number));
        }
        for deferred in std::mem::take(&mut self.deferred) {
            self.check_deferred(&deferred);
        }
        self.mark_new_types();
        for number in new {
            self.check_buffered(TypeId(number));
        }
    }

    /// Extends `unbuffered` and `ruled` to the new types.
    fn mark_new_types(&mut self) {
        let unbuffered = std::mem::take(&mut self.unbuffered);
        self.unbuffered = self.spread(unbuffered, |types, def| {
            def.kind.parts().iter().any(|part| types.is_unbufferable(&part.ty))
        });

        let ruled = std::mem::take(&mut self.ruled);
        self.ruled = self.spread(ruled, |types, def| {
            def.garde.has_rules || has_own_rules(def) || types.dives_into_unread(def)
        });
    }

    /// Whether a `dive` leads to a type whose rules aren't in the model.
    fn dives_into_unread(&self, def: &TypeDef) -> bool {
        let is_newtype_dive = matches!(&def.kind, TypeKind::Newtype(_, rules) if rules.dive);
        let values = def
            .kind
            .parts()
            .into_iter()
            .filter(|part| is_newtype_dive || self.dives.contains(&part.span));
        let fields = def.kind.fields().into_iter().filter(|field| field.rules.dive);
        values.chain(fields.map(|field| &field.ty)).any(|part| {
            let derives_validate = last_named(&part.ty).is_some_and(|id| self.defs[id.0].validates);
            part.is_declared || !derives_validate
        })
    }

    /// Whether a chain of newtypes leads from `start` back to it.
    fn is_in_newtype_cycle(&self, start: TypeId) -> bool {
        let mut current = start;
        // The bound ends cycles that do not include `start`.
        for _ in 0..self.defs.len() {
            let TypeKind::Newtype(inner, _) = &self.defs[current.0].kind else { return false };
            let Some(next) = last_named(&inner.ty) else { return false };
            if next == start {
                return true;
            }
            current = next;
        }
        false
    }

    /// Reports a cycle of newtypes and breaks it so that later passes terminate.
    fn break_newtype_cycle(&mut self, start: TypeId) {
        if !self.is_in_newtype_cycle(start) {
            return;
        }
        let TypeDef { name, span, .. } = &self.defs[start.0];
        let message = format!("`{name}` is a newtype that contains itself");
        let span = *span;
        self.report(span, message, "write a struct with a named field");
        self.defs[start.0].kind = TypeKind::Struct(Fields::default());
    }

    /// Reports and breaks a cycle of flattened structs.
    fn break_flatten_cycle(&mut self, start: TypeId) {
        let mut seen = BTreeSet::new();
        let mut next = vec![start];
        while let Some(id) = next.pop() {
            let TypeKind::Struct(fields) = &self.defs[id.0].kind else { continue };
            for field in fields.fields.iter().filter(|field| field.flatten) {
                let Some(inner) = flat_named(&field.ty.ty) else { continue };
                if seen.insert(*inner) {
                    next.push(*inner);
                }
            }
        }
        if !seen.contains(&start) {
            return;
        }
        let message = "a struct can't be flattened into itself";
        self.drop_flattened(start, message, "remove `flatten`");
    }

    /// Reports and breaks a cycle of untagged enums, on which serde would recurse forever.
    fn break_untagged_cycle(&mut self, start: TypeId) {
        let TypeKind::Enum(item) = &self.defs[start.0].kind else { return };
        if item.tagging != Tagging::Untagged {
            return;
        }
        let mut seen = BTreeSet::new();
        let mut next = vec![start];
        while let Some(id) = next.pop() {
            for inner in untagged_values(&self.defs[id.0].kind).into_iter().filter_map(flat_named) {
                if seen.insert(*inner) {
                    next.push(*inner);
                }
            }
        }
        if !seen.contains(&start) {
            return;
        }
        let TypeDef { name, span, .. } = &self.defs[start.0];
        let message = format!("`{name}` is one of its own variants");
        let span = *span;
        self.report(span, message, "name the value: `Variant { value: … }`, or add a tag");
        self.defs[start.0].kind = TypeKind::Struct(Fields::default());
    }

    /// Returns a struct's field count and flattening depth, and enforces their limits.
    fn limit_flattened(
        &mut self,
        id: TypeId,
        sizes: &mut HashMap<TypeId, FlattenedSize>,
    ) -> FlattenedSize {
        if let Some(known) = sizes.get(&id) {
            return *known;
        }
        let TypeKind::Struct(fields) = &self.defs[id.0].kind else {
            return FlattenedSize { fields: 1, depth: 0 };
        };
        let plain_fields = fields.fields.iter().filter(|field| !field.flatten).count();
        let flattened = fields.fields.iter().filter(|field| field.flatten);
        let flattened: Vec<TypeId> =
            flattened.filter_map(|field| flat_named(&field.ty.ty).copied()).collect();

        let mut size = FlattenedSize { fields: plain_fields, depth: 0 };
        for inner in flattened {
            let inner_size = self.limit_flattened(inner, sizes);
            size.fields += inner_size.fields;
            size.depth = size.depth.max(inner_size.depth + 1);
        }
        if size.fields > MAX_FIELDS || size.depth > MAX_FLATTEN_DEPTH {
            let message = "too many fields or levels are flattened into this struct";
            self.drop_flattened(id, message, "remove `flatten` from some of them");
            size = FlattenedSize { fields: plain_fields, depth: 0 };
        }
        sizes.insert(id, size);
        size
    }

    /// Removes the flattened fields of a struct, and reports an error at each.
    fn drop_flattened(&mut self, id: TypeId, message: &str, help: &str) {
        let TypeKind::Struct(fields) = &mut self.defs[id.0].kind else { return };
        let spans: Vec<Span> =
            fields.fields.extract_if(.., |field| field.flatten).map(|field| field.span).collect();
        for span in spans {
            self.report(span, message, help);
        }
    }

    /// Fills in the default values of a type's fields.
    fn finish_fields(&mut self, id: TypeId) {
        let kind =
            std::mem::replace(&mut self.defs[id.0].kind, TypeKind::Struct(Fields::default()));
        // Taking the kind out is safe: a type's default never depends on itself.
        let kind = match kind {
            TypeKind::Struct(fields) => TypeKind::Struct(self.finished(fields)),
            TypeKind::Enum(mut item) => {
                for variant in &mut item.variants {
                    if let Data::Fields(fields) = &mut variant.data {
                        *fields = self.finished(std::mem::take(fields));
                    }
                }
                TypeKind::Enum(item)
            }
            other => other,
        };
        self.defs[id.0].kind = kind;
    }

    /// Fills in the fields' default values, and makes those optional whose type is a transparent
    /// wrapper of an `Option`.
    pub(crate) fn finished(&mut self, mut fields: Fields) -> Fields {
        for field in &mut fields.fields {
            if let Some(source) = self.defaults.remove(&field.span) {
                // `null` is the implicit default of an `Option`.
                let default = self.default_value(&source);
                field.defaults_to_null = default == Some(serde_json::Value::Null);
                field.default = default.filter(|value| !value.is_null());
                // Other instantiations of a generic type share the field.
                self.defaults.insert(field.span, source);
            }
            if self.is_transparent_option(&field.ty.ty) && !field.rules.is_required() {
                field.required = false;
            }
        }
        fields
    }

    /// Whether serde reads a missing field of this type as `None`, through transparent types.
    fn is_transparent_option(&self, ty: &Type) -> bool {
        let Type::Named(mut id) = *ty else { return false };
        loop {
            let TypeKind::Newtype(inner, _) = &self.defs[id.0].kind else { return false };
            if !self.origins[id.0].transparent {
                return false;
            }
            match &inner.ty {
                Type::Option(_) => return true,
                Type::Named(next) => id = *next,
                _ => return false,
            }
        }
    }

    fn check_deferred(&mut self, deferred: &Deferred) {
        match deferred {
            Deferred::Key(ty, span) => {
                if !self.is_key(ty) {
                    self.report(
                        *span,
                        "map keys must be serializable as strings",
                        "use `String` keys, or a list of structs",
                    );
                }
            }
            Deferred::Flatten(ty, span) => {
                if let Some((message, help)) = self.flatten_error(ty) {
                    self.report(*span, message, help);
                }
            }
            Deferred::Tagged(ty, tag, span) => {
                if let Some((message, help)) = self.tag_error(ty, tag) {
                    self.report(*span, message, help);
                }
            }
            Deferred::Header(ty, span) => {
                let ty = match ty {
                    Type::Option(inner) | Type::List(inner, None) => inner,
                    ty => ty,
                };
                if is_json_number(ty, &self.defs) {
                    if self.options.client {
                        let message = "a client can't read a `serde_json::Number` from a header";
                        self.report(*span, message, "use an `f64`, an integer or a `Decimal`");
                    }
                } else if !is_text(ty, &self.defs) && !is_string_union(ty, &self.defs) {
                    self.report(
                        *span,
                        "a response header must be a scalar",
                        "use a scalar, an enum without data, or an `Option` or a `Vec` of one",
                    );
                }
            }
        }
    }

    /// Whether the type can be a JSON object key.
    fn is_key(&self, ty: &Type) -> bool {
        match ty {
            Type::String | Type::Char | Type::Integer(_) | Type::Bool => true,
            Type::Extern(ty) => matches!(ty.kind, Some("string" | "integer")),
            Type::Named(id) => match &self.defs[id.0].kind {
                TypeKind::Enum(item) => item.is_text() || is_string_union(ty, &self.defs),
                TypeKind::Newtype(inner, _) => self.is_key(&inner.ty),
                TypeKind::Struct(_) | TypeKind::Tuple(_) | TypeKind::Reply(_) => false,
            },
            _ => false,
        }
    }

    /// Returns a message and help if the type cannot be flattened.
    fn flatten_error(&self, ty: &Type) -> Option<(&'static str, &'static str)> {
        let (ty, optional) = match ty {
            Type::Option(inner) => (&**inner, true),
            ty => (ty, false),
        };
        let named = match ty {
            Type::Map(key, _) if !optional && matches!(**key, Type::String) => return None,
            Type::Map(..) if !optional => {
                return Some((
                    "the keys of a flattened map must be of type `String`",
                    "use `String` keys, or don't flatten the map",
                ));
            }
            Type::Extern(ty) if !optional && ty.kind == Some("object") && ty.schema.is_none() => {
                return None;
            }
            Type::Named(id) => &self.defs[id.0].kind,
            _ => {
                return Some((
                    "this type can't be flattened",
                    "flatten a struct, an `Option` of one, a map or an enum with a tag",
                ));
            }
        };
        match named {
            TypeKind::Struct(fields) if fields.closed => Some((
                "a struct that denies unknown fields can't be flattened",
                "remove its `deny_unknown_fields`, or don't flatten it",
            )),
            TypeKind::Struct(_) => None,
            TypeKind::Enum(item) if !optional && !item.closed && item.has_tag() => None,
            TypeKind::Enum(_) => Some((
                "a flattened enum must be tagged, required and without `deny_unknown_fields`",
                "put `#[serde(tag = \"type\")]` on the enum, or don't flatten it",
            )),
            TypeKind::Tuple(_) => Some(("this type can't be flattened", "name its fields")),
            TypeKind::Newtype(..) | TypeKind::Reply(_) => {
                Some(("this type can't be flattened", "flatten the inner type instead"))
            }
        }
    }

    /// Returns a message and help if the type cannot hold an internal tag.
    fn tag_error(&self, ty: &Type, tag: &str) -> Option<(String, &'static str)> {
        let not_an_object = || {
            Some((
                format!("the tag `{tag}` needs a value that is serialized as an object"),
                "name the value, `Variant { value: … }`, or add `content = \"…\"` to the tag",
            ))
        };
        let collision = || {
            Some((
                format!("the tag `{tag}` collides with a field of the same name"),
                "rename one of them",
            ))
        };
        let kind = match ty {
            Type::Map(key, _) if matches!(**key, Type::String) => return None,
            Type::Named(id) => &self.defs[id.0].kind,
            _ => return not_an_object(),
        };
        match kind {
            TypeKind::Struct(fields) if self.has_key(fields, tag) => collision(),
            TypeKind::Struct(_) => None,
            TypeKind::Enum(item) => {
                let uses_tag = match &item.tagging {
                    Tagging::Internal { tag: inner } => inner == tag,
                    Tagging::Adjacent { tag: inner, content } => inner == tag || content == tag,
                    _ => return not_an_object(),
                };
                if uses_tag || item.closed { collision() } else { None }
            }
            TypeKind::Newtype(inner, _) => self.tag_error(&inner.ty, tag),
            TypeKind::Tuple(_) | TypeKind::Reply(_) => not_an_object(),
        }
    }

    /// Whether a struct has this key in JSON: as its tag, as a field, or in a flattened struct.
    fn has_key(&self, fields: &Fields, key: &str) -> bool {
        if fields.tag.as_ref().is_some_and(|(tag, _)| tag == key) {
            return true;
        }
        fields.fields.iter().any(|field| {
            if !field.flatten {
                return field.wire == key;
            }
            let Some(id) = flat_named(&field.ty.ty) else { return false };
            matches!(&self.defs[id.0].kind, TypeKind::Struct(inner) if self.has_key(inner, key))
        })
    }

    /// Extends `marks` to the new types. A type is marked if it satisfies `seed` or contains a
    /// marked type.
    fn spread(&self, mut marks: Vec<bool>, seed: impl Fn(&Self, &TypeDef) -> bool) -> Vec<bool> {
        // The graph has only the new types, so `is_marked` looks up their older parts itself.
        let graph = graph::of(&self.defs, marks.len(), |def| def.kind.parts());
        let is_marked = |at: &usize| {
            let def = &self.defs[marks.len() + at];
            let mut marked = seed(self, def);
            for part in def.kind.parts() {
                part.ty.each_named(&mut |id| marked |= marks.get(id.0) == Some(&true));
            }
            marked
        };
        let reached = graph::first_reached(&graph, (0..graph.len()).filter(is_marked));
        marks.extend(reached.iter().map(Option::is_some));
        marks
    }

    /// Whether serde's internal buffer cannot hold the type: 128-bit integers, non-string keys and
    /// raw values.
    fn is_unbufferable(&self, ty: &Type) -> bool {
        match ty {
            Type::Integer(integer) => integer.bits == 128,
            Type::Extern(ty) => ty.name == "RawValue",
            Type::Option(inner) | Type::List(inner, _) => self.is_unbufferable(inner),
            Type::Map(key, value) => self.is_number_key(key) || self.is_unbufferable(value),
            _ => false,
        }
    }

    fn is_number_key(&self, ty: &Type) -> bool {
        match ty {
            Type::Integer(_) | Type::Bool => true,
            Type::Extern(ty) => ty.kind == Some("integer"),
            Type::Named(id) => match &self.defs[id.0].kind {
                TypeKind::Newtype(inner, _) => self.is_number_key(&inner.ty),
                TypeKind::Enum(item) => item.repr.is_some(),
                _ => false,
            },
            _ => false,
        }
    }

    /// Like [`is_unbufferable`](Self::is_unbufferable), but also looks inside declared types.
    fn contains_unbufferable(&self, ty: &Type) -> bool {
        let mut unbuffered = self.is_unbufferable(ty);
        ty.each_named(&mut |id| unbuffered |= self.unbuffered[id.0]);
        unbuffered
    }

    /// Rejects types that serde can't buffer in the places where it buffers values: flattened
    /// fields, and untagged or internally tagged enums.
    fn check_buffered(&mut self, id: TypeId) {
        let spans: Vec<Span> = buffered_parts(&self.defs[id.0].kind)
            .into_iter()
            .filter(|part| self.contains_unbufferable(&part.ty))
            .map(|part| part.span)
            .collect();
        for span in spans {
            self.report(
                span,
                "serde can't read 128-bit integers, non-string map keys or a `RawValue` in this position",
                "use `u64`, `String` or `serde_json::Value`; or don't flatten, and put `content = \"…\"` beside the tag of an enum",
            );
        }
    }
}

/// Returns the declared type inside any `Option`s.
fn flat_named(ty: &Type) -> Option<&TypeId> {
    match ty {
        Type::Named(id) => Some(id),
        Type::Option(inner) => flat_named(inner),
        _ => None,
    }
}

/// Returns the declared type in a type. If a map has two, it returns that of the values.
fn last_named(ty: &Type) -> Option<TypeId> {
    let mut last = None;
    ty.each_named(&mut |id| last = Some(id));
    last
}

/// Lists the types that serde tries on the very same input: that of a newtype's field, or those of
/// an untagged enum's newtype variants.
fn untagged_values(kind: &TypeKind) -> Vec<&Type> {
    match kind {
        TypeKind::Newtype(inner, _) => vec![&inner.ty],
        TypeKind::Enum(item) if item.tagging == Tagging::Untagged => {
            let values = item.variants.iter().filter_map(|variant| match &variant.data {
                Data::Value(value) => Some(&value.ty),
                Data::None | Data::Fields(_) => None,
            });
            values.collect()
        }
        _ => Vec::new(),
    }
}

/// Lists the parts of a type that serde reads through its internal buffer.
fn buffered_parts(kind: &TypeKind) -> Vec<&TypeRef> {
    match kind {
        TypeKind::Struct(fields) => {
            fields.fields.iter().filter(|field| field.flatten).map(|field| &field.ty).collect()
        }
        TypeKind::Enum(item)
            if matches!(item.tagging, Tagging::Internal { .. } | Tagging::Untagged) =>
        {
            kind.parts()
        }
        _ => Vec::new(),
    }
}

/// Whether the type or one of its own fields has a rule.
fn has_own_rules(def: &TypeDef) -> bool {
    let any = |fields: &Fields| fields.fields.iter().any(|field| !field.rules.all.is_empty());
    match &def.kind {
        TypeKind::Struct(fields) | TypeKind::Tuple(fields) => any(fields),
        TypeKind::Newtype(_, rules) => !rules.all.is_empty(),
        TypeKind::Enum(item) => item
            .variants
            .iter()
            .any(|variant| matches!(&variant.data, Data::Fields(fields) if any(fields))),
        TypeKind::Reply(_) => false,
    }
}

/// Lists the parts of a type that must not lead back to it.
fn inlined_parts(def: &TypeDef) -> Vec<&TypeRef> {
    match &def.kind {
        TypeKind::Newtype(inner, _) => vec![inner],
        TypeKind::Enum(item) if item.tagging == Tagging::Untagged => {
            def.kind.parts().into_iter().filter(|part| flat_named(&part.ty).is_some()).collect()
        }
        kind => {
            kind.fields().into_iter().filter(|field| field.flatten).map(|field| &field.ty).collect()
        }
    }
}
