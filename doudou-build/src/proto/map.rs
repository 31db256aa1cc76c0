//! Maps Rust types to the types and messages of protobuf.

use std::collections::{BTreeSet, HashMap};

use heck::{ToSnakeCase, ToUpperCamelCase};

use super::schema::{Definition, Field, Form, Kind, Label, PossibleNames, Schema};
use crate::diagnostics::Span;
use crate::model::{
    self, Data, Enum, ExternType, Fields, Integer, Service, Tagging, Type, TypeId, TypeKind,
};

/// Maximum number of lists, maps and flattened structs within each other, without a message.
const MAX_NESTING: usize = 32;

/// The names that wrappers use for known kinds, and that a declared type is likely to have.
const WORDS: [&str; 9] =
    ["Base64", "Digits", "Double", "Duration", "Empty", "Float", "Json", "Octets", "Timestamp"];

const CONTAINS_ITSELF: &str = "this type contains itself; give it a named field";

/// The place and the reason of something that protobuf can't carry.
pub(super) type Refusal = (Span, String);
pub(super) type Result<T> = std::result::Result<T, Refusal>;

pub(super) struct Mapper<'a> {
    pub(super) service: &'a Service,
    pub(super) schema: Schema<'a>,
    /// The names of the service and of its methods' messages.
    pub(super) reserved: BTreeSet<String>,
    /// The index of each declared type in [`Schema::types`].
    declared: HashMap<TypeId, usize>,
    /// The index of each wrapper message, by its name.
    wrappers: HashMap<String, usize>,
    /// The declared types whose fields aren't mapped yet. Recursion could overflow the stack.
    pending: Vec<TypeId>,
    /// The refusal of each definition that couldn't be mapped, by its index.
    refused: HashMap<usize, Refusal>,
}

impl<'a> Mapper<'a> {
    pub(super) fn new(service: &'a Service, name: String) -> Self {
        Self {
            service,
            reserved: BTreeSet::from([name.clone()]),
            schema: Schema { service: name, rpcs: Vec::new(), types: Vec::new() },
            declared: HashMap::new(),
            wrappers: HashMap::new(),
            pending: Vec::new(),
            refused: HashMap::new(),
        }
    }

    /// Adds a message or an enum, and returns its index.
    pub(super) fn add(&mut self, name: String, form: Form, fields: Vec<Field>) -> usize {
        self.schema.types.push(Definition { name, form, fields, ..Definition::default() });
        self.schema.types.len() - 1
    }

    /// Renames the messages of variants and wrappers whose names a declared type or an earlier one
    /// of them has.
    pub(super) fn free_invented_names(&mut self) {
        let declared: BTreeSet<usize> = self.declared.values().copied().collect();
        let mut taken: BTreeSet<String> =
            declared.iter().map(|index| self.schema.types[*index].name.clone()).collect();
        for (index, definition) in self.schema.types.iter_mut().enumerate() {
            // protoc names the entry of a map by itself.
            if declared.contains(&index) || matches!(definition.form, Form::Entry) {
                continue;
            }
            while !taken.insert(definition.name.clone()) {
                definition.name += "Data";
            }
        }
    }

    /// Maps the declared types that were used since the last call. Fails if these messages contain
    /// one that can't be mapped, also if an earlier method has used it first.
    pub(super) fn complete(&mut self, messages: &[usize]) -> Result<()> {
        while let Some(id) = self.pending.pop() {
            if let Err(refusal) = self.define(id) {
                self.refused.insert(self.declared[&id], refusal);
            }
        }
        if self.refused.is_empty() {
            return Ok(());
        }

        let mut seen = BTreeSet::new();
        let mut pending = messages.to_vec();
        while let Some(index) = pending.pop() {
            if let Some(refusal) = self.refused.get(&index) {
                return Err(refusal.clone());
            }
            for field in &self.schema.types[index].fields {
                if let Kind::Defined(inner) = field.kind
                    && seen.insert(inner)
                {
                    pending.push(inner);
                }
            }
        }
        Ok(())
    }

    /// Removes the newtypes and options around a type, and counts the options.
    fn peel(&self, mut ty: &'a Type) -> (&'a Type, usize) {
        let mut options = 0;
        for _ in 0..MAX_NESTING {
            match ty {
                Type::Option(inner) => {
                    ty = inner;
                    options += 1;
                }
                Type::Named(id)
                    if let TypeKind::Newtype(inner, _) = &self.service.type_def(*id).kind =>
                {
                    ty = &inner.ty;
                }
                _ => break,
            }
        }
        (ty, options)
    }

    /// Maps the type of a field that has no default.
    pub(super) fn plain(
        &mut self,
        ty: &'a Type,
        span: Span,
        depth: usize,
    ) -> Result<(Label, Kind)> {
        if depth > MAX_NESTING {
            return Err((span, CONTAINS_ITSELF.to_owned()));
        }
        let (ty, options) = self.peel(ty);
        if options > 0 {
            return Ok((Label::OrNull, self.single(ty, span, depth + 1)?));
        }

        let kind = match ty {
            Type::List(item, _) if **item == Type::BYTE => Kind::Known("bytes", "Octets"),
            Type::List(item, _) => {
                return Ok((Label::Repeated, self.single(item, span, depth + 1)?));
            }
            Type::Map(key, value) => {
                let key = self.key(key);
                let value = self.single(value, span, depth + 1)?;
                return Ok((Label::Map, self.add_entry(key, value, span)));
            }
            Type::Named(id) if self.service.type_def(*id).is_json_text() => Kind::JSON,
            Type::Named(id) => self.declare(*id),
            ty => scalar(ty).ok_or((span, "a file needs HTTP".to_owned()))?,
        };
        let label = if kind == Kind::EMPTY { Label::OrNull } else { Label::Plain };
        Ok((label, kind))
    }

    /// Adds the message for the entries of a map.
    fn add_entry(&mut self, key: Kind, value: Kind, span: Span) -> Kind {
        let name = format!("MapOf{}To{}", self.word(key), self.word(value));
        let fields = vec![
            Field::new("key", "", span, (Label::Plain, key)),
            Field::new("value", "", span, (Label::Plain, value)),
        ];
        Kind::Defined(self.add(name, Form::Entry, fields))
    }

    /// Maps the type of a field that may be absent.
    pub(super) fn optional(&mut self, ty: &'a Type, span: Span) -> Result<(Label, Kind)> {
        let (inner, _) = self.peel(ty);
        Ok((Label::Optional, self.single(inner, span, 0)?))
    }

    /// Maps a type for a place that takes no label, such as the item of a list. A type that needs
    /// a label is wrapped in a message.
    pub(super) fn single(&mut self, ty: &'a Type, span: Span, depth: usize) -> Result<Kind> {
        let (label, kind) = self.plain(ty, span, depth)?;
        let (prefix, field) = match label {
            Label::Repeated => ("ListOf", "items"),
            Label::Map => ("", "entries"),
            Label::OrNull if kind != Kind::EMPTY => ("Optional", "value"),
            _ => return Ok(kind),
        };
        let name = format!("{prefix}{}", self.word(kind));
        if !self.wrappers.contains_key(&name) {
            let fields = vec![Field::new(field, "", span, (label, kind))];
            let index = self.add(name.clone(), Form::Wrapper, fields);
            self.wrappers.insert(name.clone(), index);
        }
        Ok(Kind::Defined(self.wrappers[&name]))
    }

    /// Returns a name that tells a kind from all others.
    fn word(&self, kind: Kind) -> &str {
        match kind {
            Kind::Known(name, variant) => name.strip_prefix("google.protobuf.").unwrap_or(variant),
            Kind::Defined(_) => self.schema.name_of(kind),
        }
    }

    /// Maps the key of a map. protobuf allows only integers, booleans and strings as keys.
    fn key(&self, ty: &'a Type) -> Kind {
        let (ty, _) = self.peel(ty);
        let kind = match ty {
            Type::Named(id) if let TypeKind::Enum(item) = &self.service.type_def(*id).kind => {
                item.repr.map(integer)
            }
            ty => scalar(ty),
        };
        match kind {
            Some(
                kind @ Kind::Known("bool" | "int32" | "int64" | "uint32" | "uint64" | "string", _),
            ) => kind,
            _ => Kind::STRING,
        }
    }

    /// Returns the name of a type in the file. A reserved name gets the suffix `Data`.
    fn name(&self, written: &str) -> String {
        let name = written.to_upper_camel_case();
        if self.reserved.contains(&name) || WORDS.contains(&&*name) { name + "Data" } else { name }
    }

    /// Returns the kind of a declared type. At its first use, this adds an empty definition, which
    /// [`complete`](Self::complete) fills.
    fn declare(&mut self, id: TypeId) -> Kind {
        if !self.declared.contains_key(&id) {
            let index =
                self.add(self.name(&self.service.type_def(id).name), Form::Struct, Vec::new());
            self.declared.insert(id, index);
            self.pending.push(id);
        }
        Kind::Defined(self.declared[&id])
    }

    /// Fills the definition of a declared type.
    fn define(&mut self, id: TypeId) -> Result<()> {
        let def = self.service.type_def(id);
        if !def.name.is_ascii() {
            return Err((def.span, "its name isn't ASCII".to_owned()));
        }
        let (form, fields) = match &def.kind {
            TypeKind::Struct(fields) => (Form::Struct, self.fields(fields, def.span, 0)?),
            TypeKind::Tuple(items) => (Form::Tuple, self.tuple_items(items)?),
            TypeKind::Enum(item) => self.variants(item, &def.name)?,
            TypeKind::Newtype(..) | TypeKind::Reply(_) => {
                return Err((def.span, CONTAINS_ITSELF.to_owned()));
            }
        };
        let definition = &mut self.schema.types[self.declared[&id]];
        definition.docs.clone_from(&def.docs);
        definition.form = form;
        definition.fields = distinct(fields)?;
        Ok(())
    }

    /// Maps the fields of a tuple to `item0`, `item1` and so on.
    fn tuple_items(&mut self, items: &'a Fields) -> Result<Vec<Field>> {
        let mut fields = Vec::new();
        for item in &items.fields {
            let ty = self.plain(&item.ty.ty, item.span, 0)?;
            let name = format!("item{}", item.name);
            fields.push(Field::new(&item.name, &name, item.span, ty).described(&item.docs, &[]));
        }
        Ok(fields)
    }

    /// Maps the fields of a struct or a variant, including its tag and its flattened structs.
    fn fields(&mut self, declared: &'a Fields, span: Span, depth: usize) -> Result<Vec<Field>> {
        let mut fields = Vec::new();
        if let Some((key, _)) = &declared.tag {
            let tag = Field::new(key, "tag", span, (Label::Plain, Kind::STRING));
            fields.push(Field { read_only: true, ..tag });
        }
        for field in &declared.fields {
            if field.flatten {
                fields.extend(self.flattened(field, depth)?);
                continue;
            }
            let ty = self.member(field)?;
            let mapped = Field {
                deprecated: field.deprecated,
                read_only: field.read_only,
                omitted: omitted_default(field, ty),
                ..Field::new(&field.wire, &field.name, field.span, ty)
            };
            let mapped = mapped.described(&field.docs, &field.aliases);
            if mapped.label == Label::Nullable {
                let null = null_field(&mapped.name, field);
                fields.extend([mapped, null]);
            } else {
                fields.push(mapped);
            }
        }
        Ok(fields)
    }

    /// Maps the fields of the struct in a `#[serde(flatten)]` field.
    fn flattened(&mut self, field: &'a model::Field, depth: usize) -> Result<Vec<Field>> {
        let inner = match self.struct_of(&field.ty.ty) {
            Some(inner) if depth < MAX_NESTING => inner,
            _ => {
                let reason = "only a struct can be flattened into a message";
                return Err((field.span, reason.to_owned()));
            }
        };
        let mut fields = self.fields(inner, field.span, depth + 1)?;
        for mapped in &mut fields {
            mapped.read_only |= field.read_only;
        }
        Ok(fields)
    }

    /// Returns the fields of a struct, or of a newtype of one.
    fn struct_of(&self, ty: &'a Type) -> Option<&'a Fields> {
        let (Type::Named(id), 0) = self.peel(ty) else { return None };
        if let TypeKind::Struct(fields) = &self.service.type_def(*id).kind {
            Some(fields)
        } else {
            None
        }
    }

    /// Maps the type of a struct's field, so that a caller can send each value and get each default.
    fn member(&mut self, field: &'a model::Field) -> Result<(Label, Kind)> {
        let model::Field { ty, span, default, .. } = field;
        let (inner, options) = self.peel(&ty.ty);

        // protobuf reads an absent list or map as empty, so an empty default needs no `optional`.
        let is_collection = options == 0 && matches!(inner, Type::List(..) | Type::Map(..));
        let default = default.as_ref().map(ToString::to_string);
        if is_collection && matches!(default.as_deref(), Some("[]" | "{}")) {
            return self.plain(inner, *span, 0);
        }
        if field.required || field.read_only {
            return self.plain(&ty.ty, *span, 0);
        }

        // If an absent value isn't the same as `null`, a caller needs a way to send `null`.
        let hides_null = !ty.never_null && field.has_default && !field.defaults_to_null;
        let null_differs = options > 1 || ty.is_maybe() || hides_null;
        if options > 0 && null_differs {
            return Ok((Label::Nullable, self.single(inner, *span, 0)?));
        }
        self.optional(inner, *span)
    }

    /// Maps the variants of the enum `name` to the values of an enum or the fields of a message.
    fn variants(&mut self, item: &'a Enum, name: &str) -> Result<(Form, Vec<Field>)> {
        let form = enum_form(item);
        let mut fields = Vec::new();
        for (variant, mut field) in item.variants.iter().zip(named_variants(item)) {
            let span = variant.span;
            match &variant.data {
                // `UNSPECIFIED` is the name of the value 0.
                Data::None if item.is_text() && field.name == "unspecified" => {
                    field.name += "_value";
                }
                Data::None if item.is_text() => {}
                Data::None => {
                    field.label = Label::UnitVariant;
                    field.kind = Kind::EMPTY;
                }
                Data::Value(value) => {
                    if matches!(form, Form::Internal(_)) && self.struct_of(&value.ty).is_none() {
                        let reason = "beside a `tag`, a variant must hold a struct";
                        return Err((span, reason.to_owned()));
                    }
                    field.kind = self.single(&value.ty, span, 0)?;
                }
                Data::Fields(declared) => {
                    let members = distinct(self.fields(declared, span, 0)?)?;
                    let name = self.name(&format!("{name}_{}", field.name));
                    field.kind = Kind::Defined(self.add(name, Form::Struct, members));
                }
            }
            fields.push(field.described(&variant.docs, &variant.aliases));
        }
        Ok((form, fields))
    }
}

/// Returns the field that stands for `null` in a [`Label::Nullable`] field, whose name in the file
/// is `name`.
fn null_field(name: &str, field: &model::Field) -> Field {
    let ty = (Label::Null, Kind::Known("google.protobuf.NullValue", ""));
    let aliases: Vec<_> = field.aliases.iter().map(|alias| format!("{alias}_null")).collect();
    Field::new("", &format!("{name}_null"), field.span, ty).described("", &aliases)
}

fn enum_form(item: &Enum) -> Form {
    if item.is_text() {
        let other = item.variants.iter().find(|variant| variant.other);
        let other = other.map(|variant| variant.wire.clone());
        return Form::Enum { is_numeric: item.repr.is_some(), other };
    }
    match item.tagging.clone() {
        // `plain` declares no untagged enum.
        Tagging::External | Tagging::Untagged => Form::External,
        Tagging::Internal { tag } => Form::Internal(tag),
        Tagging::Adjacent { tag, content } => Form::Adjacent(tag, content),
    }
}

/// Returns a field for each variant. Keys that give the same name, such as `A` and `A-`, are
/// replaced with the names in Rust.
fn named_variants(item: &Enum) -> Vec<Field> {
    let mut fields = Vec::new();
    let mut uses = HashMap::<String, usize>::new();
    for variant in &item.variants {
        let ty = (Label::Variant, Kind::VALUE);
        let field = Field::new(&variant.wire, &variant.ident, variant.span, ty);
        // protoc compares names without their underscores.
        *uses.entry(field.name.replace('_', "")).or_default() += 1;
        fields.push(field);
    }

    for (field, variant) in fields.iter_mut().zip(&item.variants) {
        let rust = variant.ident.trim_start_matches("r#").to_snake_case();
        let ends_in_sign = field.key.ends_with(|last: char| !last.is_alphanumeric());
        if ends_in_sign && field.name != rust {
            field.possible_names =
                Some(PossibleNames { plain: field.name.clone(), rust: rust.clone() });
        }
        if uses[&field.name.replace('_', "")] > 1 {
            field.name = rust;
        }
    }
    fields
}

/// Returns the default that serde may omit, unless protobuf's callers read an absent field as that.
fn omitted_default(field: &model::Field, (label, kind): (Label, Kind)) -> Option<String> {
    if field.always_written || field.write_only || field.required {
        return None;
    }
    let json = field.default.as_ref()?.to_string();
    let is_zero = matches!(kind, Kind::Known(..))
        && kind != Kind::DIGITS
        && matches!(&*json, "false" | "0" | "0.0" | "\"\"" | "[]");
    match label {
        Label::Nullable => Some(json),
        Label::Optional | Label::Plain if !is_zero => Some(json),
        _ => None,
    }
}

/// Checks the names of a message's fields. protoc compares them without their underscores.
pub(super) fn distinct(fields: Vec<Field>) -> Result<Vec<Field>> {
    let mut names = BTreeSet::new();
    for Field { name, span, .. } in &fields {
        if !name.is_ascii() || !name.starts_with(char::is_alphabetic) {
            let reason = "a name must be ASCII, and begin with a letter; rename it";
            return Err((*span, reason.to_owned()));
        }
        if !names.insert(name.replace('_', "")) {
            return Err((*span, format!("the message would have `{name}` twice; rename one")));
        }
    }
    Ok(fields)
}

fn integer(Integer { bits, signed, .. }: Integer) -> Kind {
    match (bits, signed) {
        (..=32, true) => Kind::Known("int32", "Int32"),
        (..=32, false) => Kind::Known("uint32", "Uint32"),
        (64, true) => Kind::Known("int64", "Int64"),
        (64, false) => Kind::Known("uint64", "Uint64"),
        _ => Kind::DIGITS,
    }
}

fn scalar(ty: &Type) -> Option<Kind> {
    Some(match ty {
        Type::Bool => Kind::Known("bool", "Bool"),
        Type::Integer(ty) => integer(*ty),
        Type::Float(32) => Kind::Known("float", "Float"),
        Type::Float(_) => Kind::Known("double", "Double"),
        Type::Char | Type::String => Kind::STRING,
        Type::Bytes => Kind::BYTES,
        _ if ty.is_built_in("Unit") => Kind::EMPTY,
        _ if ty.is_built_in("Duration") => {
            Kind::Known("google.protobuf.Duration", "Message(&DURATION)")
        }
        Type::Extern(ty) => return foreign(ty),
        _ => return None,
    })
}

fn foreign(ty: &ExternType) -> Option<Kind> {
    if ty.is_json_text() {
        return Some(Kind::JSON);
    }
    match (ty.kind, ty.format.as_deref()) {
        (Some("boolean"), _) => scalar(&Type::Bool),
        (Some("number"), _) => scalar(&Type::Float(64)),
        (Some("integer"), format) => {
            Some(integer(Integer { bits: 64, signed: format != Some("uint64"), nonzero: false }))
        }
        (_, Some("date-time")) => Some(Kind::Known("google.protobuf.Timestamp", "Timestamp")),
        (_, Some("byte")) => Some(Kind::BYTES),
        _ => Some(Kind::STRING),
    }
}
