//! Maps Rust types to the types and messages of protobuf.

use std::collections::{BTreeSet, HashMap};

use heck::{ToSnakeCase, ToUpperCamelCase};

use super::schema::{Definition, Field, Form, Kind, Label, Schema};
use crate::diagnostics::Span;
use crate::model::{
    self, Data, Enum, ExternType, Fields, Integer, Service, Tagging, Type, TypeId, TypeKind,
};

/// Maximum number of lists, maps and flattened structs within each other, without a message.
const MAX_NESTING: usize = 32;

/// The names that wrappers use for known kinds, and that a declared type is likely to have.
const WORDS: [&str; 9] =
    ["Base64", "Digits", "Double", "Duration", "Empty", "Float", "Json", "Octets", "Timestamp"];

/// The place and the reason of something that protobuf can't carry.
pub(super) type Refusal = (Span, String);
pub(super) type Result<T> = std::result::Result<T, Refusal>;

pub(super) struct Mapper<'a> {
    pub(super) service: &'a Service,
    pub(super) schema: Schema<'a>,
    /// The names of the service and of its methods' messages.
    pub(super) reserved: BTreeSet<String>,
    declared: HashMap<TypeId, usize>,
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
        let mut seen = BTreeSet::new();
        let mut pending = if self.refused.is_empty() { Vec::new() } else { messages.to_vec() };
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
            return Err((span, "this type contains itself; give it a named field".to_owned()));
        }
        let kind = match self.peel(ty) {
            (inner, 1..) => return Ok((Label::OrNull, self.single(inner, span, depth + 1)?)),
            (Type::List(item, _), _) if **item == Type::BYTE => Kind::Known("bytes", "Octets"),
            (Type::List(item, _), _) => {
                return Ok((Label::Repeated, self.single(item, span, depth + 1)?));
            }
            (Type::Map(key, value), _) => {
                let kinds = [self.key(key), self.single(value, span, depth + 1)?];
                let name = format!("MapOf{}To{}", self.word(kinds[0]), self.word(kinds[1]));
                let fields = ["key", "value"].into_iter().zip(kinds);
                let fields =
                    fields.map(|(name, kind)| Field::new(name, "", span, (Label::Plain, kind)));
                return Ok((
                    Label::Map,
                    Kind::Defined(self.add(name, Form::Entry, fields.collect())),
                ));
            }
            (Type::Named(id), _) if self.service.type_def(*id).is_json_text() => Kind::JSON,
            (Type::Named(id), _) => self.declare(*id),
            (ty, _) => scalar(ty).ok_or((span, "a file needs HTTP".to_owned()))?,
        };
        Ok((if kind == Kind::EMPTY { Label::OrNull } else { Label::Plain }, kind))
    }

    /// Maps the type of a field that may be absent.
    pub(super) fn optional(&mut self, ty: &'a Type, span: Span) -> Result<(Label, Kind)> {
        Ok((Label::Optional, self.single(self.peel(ty).0, span, 0)?))
    }

    /// Maps a type for a place that takes no label, such as the item of a list.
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

    /// protobuf allows only integers, booleans and strings as keys.
    fn key(&self, ty: &'a Type) -> Kind {
        let kind = match self.peel(ty).0 {
            Type::Named(id) if let TypeKind::Enum(own) = &self.service.type_def(*id).kind => {
                own.repr.map(integer)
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

    fn name(&self, written: &str) -> String {
        let name = written.to_upper_camel_case();
        if self.reserved.contains(&name) || WORDS.contains(&&*name) { name + "Data" } else { name }
    }

    fn declare(&mut self, id: TypeId) -> Kind {
        if !self.declared.contains_key(&id) {
            let index =
                self.add(self.name(&self.service.type_def(id).name), Form::Struct, Vec::new());
            self.declared.insert(id, index);
            self.pending.push(id);
        }
        Kind::Defined(self.declared[&id])
    }

    fn define(&mut self, id: TypeId) -> Result<()> {
        let def = self.service.type_def(id);
        let (form, fields) = match &def.kind {
            _ if !def.name.is_ascii() => return Err((def.span, "its name isn't ASCII".to_owned())),
            TypeKind::Struct(fields) => (Form::Struct, self.fields(fields, def.span, 0)?),
            TypeKind::Tuple(own) => {
                let item = |field: &'a model::Field| {
                    let ty = self.plain(&field.ty.ty, field.span, 0)?;
                    let name = format!("item{}", field.name);
                    Ok(Field::new(&field.name, &name, field.span, ty).described(&field.docs, &[]))
                };
                (Form::Tuple, own.fields.iter().map(item).collect::<Result<_>>()?)
            }
            TypeKind::Enum(own) => self.variants(own, &def.name)?,
            TypeKind::Newtype(..) | TypeKind::Reply(_) => {
                return Err((
                    def.span,
                    "this type contains itself; give it a named field".to_owned(),
                ));
            }
        };
        let definition = &mut self.schema.types[self.declared[&id]];
        definition.docs.clone_from(&def.docs);
        definition.form = form;
        definition.fields = distinct(fields)?;
        Ok(())
    }

    fn fields(&mut self, own: &'a Fields, span: Span, depth: usize) -> Result<Vec<Field>> {
        let tag = own
            .tag
            .iter()
            .map(|(key, _)| Field::new(key, "tag", span, (Label::Plain, Kind::STRING)));
        let mut all: Vec<_> = tag.map(|tag| Field { read_only: true, ..tag }).collect();
        for field in &own.fields {
            if field.flatten {
                let inner = self.struct_of(&field.ty.ty).filter(|_| depth < MAX_NESTING);
                let reason = "only a struct can be flattened into a message";
                let inner = inner.ok_or((field.span, reason.to_owned()))?;
                let inner = self.fields(inner, field.span, depth + 1)?.into_iter();
                all.extend(
                    inner.map(|own| Field { read_only: own.read_only || field.read_only, ..own }),
                );
                continue;
            }
            let ty = self.member(field)?;
            let mapped = Field {
                deprecated: field.deprecated,
                read_only: field.read_only,
                omitted: omitted_default(field, ty),
                ..Field::new(&field.wire, &field.name, field.span, ty)
            };
            let null = (mapped.label == Label::Nullable).then(|| {
                let ty = (Label::Null, Kind::Known("google.protobuf.NullValue", ""));
                let aliases: Vec<_> =
                    field.aliases.iter().map(|alias| format!("{alias}_null")).collect();
                Field::new("", &format!("{}_null", mapped.name), field.span, ty)
                    .described("", &aliases)
            });
            all.push(mapped.described(&field.docs, &field.aliases));
            all.extend(null);
        }
        Ok(all)
    }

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
        let default = default.as_ref().map(ToString::to_string);
        let is_empty = matches!(default.as_deref(), Some("[]" | "{}"));
        let hides_null = !ty.never_null && field.has_default && !field.defaults_to_null;
        match options {
            0 if is_empty && matches!(inner, Type::List(..) | Type::Map(..)) => {
                self.plain(inner, *span, 0)
            }
            _ if field.required || field.read_only => self.plain(&ty.ty, *span, 0),
            1.. if options > 1 || ty.is_maybe() || hides_null => {
                Ok((Label::Nullable, self.single(inner, *span, 0)?))
            }
            _ => self.optional(inner, *span),
        }
    }

    fn variants(&mut self, own: &'a Enum, name: &str) -> Result<(Form, Vec<Field>)> {
        let form = match own.tagging.clone() {
            _ if own.is_text() => {
                let other = own.variants.iter().find(|variant| variant.other);
                Form::Enum {
                    is_numeric: own.repr.is_some(),
                    other: other.map(|other| other.wire.clone()),
                }
            }
            // `plain` declares no untagged enum.
            Tagging::External | Tagging::Untagged => Form::External,
            Tagging::Internal { tag } => Form::Internal(tag),
            Tagging::Adjacent { tag, content } => Form::Adjacent(tag, content),
        };
        let mut all = Vec::new();
        for (variant, mut field) in own.variants.iter().zip(named_variants(own)) {
            let span = variant.span;
            match &variant.data {
                Data::None if own.is_text() && field.name == "unspecified" => {
                    field.name += "_value";
                }
                Data::None if own.is_text() => {}
                Data::None => {
                    field = Field { label: Label::UnitVariant, kind: Kind::EMPTY, ..field }
                }
                Data::Value(value) => {
                    if matches!(form, Form::Internal(_)) && self.struct_of(&value.ty).is_none() {
                        return Err((
                            span,
                            "beside a `tag`, a variant must hold a struct".to_owned(),
                        ));
                    }
                    field.kind = self.single(&value.ty, span, 0)?;
                }
                Data::Fields(fields) => {
                    let fields = distinct(self.fields(fields, span, 0)?)?;
                    let name = self.name(&format!("{name}_{}", field.name));
                    field.kind = Kind::Defined(self.add(name, Form::Struct, fields));
                }
            }
            all.push(field.described(&variant.docs, &variant.aliases));
        }
        Ok((form, all))
    }
}

/// Returns a field for each variant. Keys that give the same name, such as `A` and `A-`, are
/// replaced with the names in Rust.
fn named_variants(own: &Enum) -> Vec<Field> {
    let mut fields: Vec<_> = own
        .variants
        .iter()
        .map(|variant| {
            Field::new(&variant.wire, &variant.ident, variant.span, (Label::Variant, Kind::VALUE))
        })
        .collect();
    let mut uses = HashMap::<String, usize>::new();
    for field in &fields {
        *uses.entry(field.name.replace('_', "")).or_default() += 1;
    }
    for (field, variant) in fields.iter_mut().zip(&own.variants) {
        let rust = variant.ident.trim_start_matches("r#").to_snake_case();
        if field.key.ends_with(|last: char| !last.is_alphanumeric()) && field.name != rust {
            field.rival_names = Some([field.name.clone(), rust.clone()]);
        }
        if uses[&field.name.replace('_', "")] > 1 {
            field.name = rust;
        }
    }
    fields
}

/// Returns the default that serde may omit, unless protobuf's callers read an absent field as that.
fn omitted_default(field: &model::Field, (label, kind): (Label, Kind)) -> Option<String> {
    let is_omitted = !field.always_written && !field.write_only && !field.required;
    let json = field.default.as_ref().filter(|_| is_omitted)?.to_string();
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
            return Err((
                *span,
                "a name must be ASCII, and begin with a letter; rename it".to_owned(),
            ));
        } else if !names.insert(name.replace('_', "")) {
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
        Type::Integer(own) => integer(*own),
        Type::Float(32) => Kind::Known("float", "Float"),
        Type::Float(_) => Kind::Known("double", "Double"),
        Type::Char | Type::String => Kind::STRING,
        Type::Bytes => Kind::BYTES,
        _ if ty.is_built_in("Unit") => Kind::EMPTY,
        _ if ty.is_built_in("Duration") => {
            Kind::Known("google.protobuf.Duration", "Message(&DURATION)")
        }
        Type::Extern(own) => return foreign(own),
        _ => return None,
    })
}

fn foreign(ty: &ExternType) -> Option<Kind> {
    match (ty.kind, ty.format.as_deref()) {
        _ if ty.is_json_text() => Some(Kind::JSON),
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
