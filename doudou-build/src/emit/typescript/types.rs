//! The types of JSON values. They describe the wire exactly, so the client converts nothing.
//!
//! An integer becomes a `bigint` only beyond 2^53, whatever its Rust type, so decoding needs no
//! schema.

use super::names::presence;
use super::syntax::{self, Docs, array_of, key, literal, member, object_type, string};
use super::{Emitter, externs};
use crate::model::{
    Data, Direction, Enum, Field, Fields, Tagging, Type, TypeDef, TypeId, TypeKind, Variant,
    ident_text,
};

/// Maximum length of a Rust array that is written as a tuple.
const LONGEST_TUPLE: usize = 4;

/// An object type under construction.
#[derive(Debug, Default)]
struct Object {
    members: Vec<String>,
    /// The types that are flattened into the object.
    bases: Vec<String>,
}

impl Object {
    fn to_type(&self) -> String {
        let mut parts = Vec::new();
        if !self.members.is_empty() || self.bases.is_empty() {
            parts.push(object_type(&self.members));
        }
        parts.extend_from_slice(&self.bases);
        parts.join(" & ")
    }
}

impl Emitter<'_> {
    pub(super) fn type_of(&self, ty: &Type, direction: Direction) -> String {
        let inner = |ty| self.type_of(ty, direction);
        match ty {
            Type::Bool => "boolean".to_owned(),
            Type::Integer(integer) if integer.bits > 32 => "Int64".to_owned(),
            Type::Integer(_) | Type::Float(_) => "number".to_owned(),
            Type::Char | Type::String => "string".to_owned(),
            Type::Option(_) => inner(ty.without_option()) + " | null",
            Type::List(item, length) => match (inner(item), *length) {
                (item, Some(length @ ..=LONGEST_TUPLE)) if !item.contains(['[', '{']) => {
                    format!("[{}]", vec![item; length].join(", "))
                }
                (item, _) => array_of(&item),
            },
            // Unlike `Record`, these forms are allowed in a recursive alias.
            Type::Map(key, value) => object_type(&[match self.json_type(key) {
                "string" if self.kind_of(key).is_some() => {
                    format!("[key in {}]?: {}", inner(key), inner(value))
                }
                _ => format!("[key: string]: {}", inner(value)),
            }]),
            Type::Named(id) => self.names.of_type(*id, direction).to_owned(),
            Type::Extern(ty) => externs::type_of(ty),
            Type::Bytes | Type::Upload => "Blob".to_owned(),
            Type::Download => self.import("Download").to_owned(),
            Type::Events(event) => format!("{}<{}>", self.import("EventStream"), inner(event)),
        }
    }

    /// Returns the type inside any newtypes.
    pub(super) fn unwrapped<'a>(&'a self, ty: &'a Type) -> &'a Type {
        let Type::Named(id) = ty else { return ty };
        match &self.service.type_def(*id).kind {
            TypeKind::Newtype(inner, _) => self.unwrapped(&inner.ty),
            _ => ty,
        }
    }

    /// Returns the definition of the declared type inside any newtypes.
    pub(super) fn kind_of(&self, ty: &Type) -> Option<&TypeKind> {
        let Type::Named(id) = self.unwrapped(ty) else { return None };
        Some(&self.service.type_def(*id).kind)
    }

    pub(super) fn type_declarations(&self) -> Vec<String> {
        let mut blocks = Vec::new();
        for (id, def) in (0..).map(TypeId).zip(&self.service.types) {
            for direction in self.names.directions(id) {
                let text = self.declaration(self.names.of_type(id, *direction), def, *direction);
                blocks.push(Docs::of(&def.docs).deprecated(def.deprecated).on(&text));
            }
        }
        blocks
    }

    fn declaration(&self, name: &str, def: &TypeDef, direction: Direction) -> String {
        let alias = |ty: String| format!("export type {name} = {ty};");
        match &def.kind {
            TypeKind::Newtype(inner, _) => alias(self.type_of(&inner.ty, direction)),
            TypeKind::Struct(fields) => match self.object(Object::default(), fields, direction) {
                object if object.bases.is_empty() => syntax::interface(name, &object.members),
                object => alias(object.to_type()),
            },
            TypeKind::Tuple(items) => {
                let items = items.fields.iter().map(|item| self.type_of(&item.ty.ty, direction));
                alias(format!("[{}]", items.collect::<Vec<_>>().join(", ")))
            }
            TypeKind::Enum(item) if item.is_text() => constants(name, item),
            TypeKind::Enum(item) => {
                let variants = item.variants.iter();
                let all = variants.map(|variant| {
                    (Docs::of(&variant.docs), self.variant(item, variant, direction))
                });
                syntax::union(name, &all.collect::<Vec<_>>())
            }
            TypeKind::Reply(reply) => self.result_declaration(name, reply),
        }
    }

    /// Adds fields to an object.
    fn object(&self, mut object: Object, fields: &Fields, direction: Direction) -> Object {
        if let Some((tag, value)) = &fields.tag {
            let is_written = direction == Direction::Response;
            object.members.push(member(&Docs::default(), tag, is_written, &string(value)));
        }
        for field in &fields.fields {
            match presence(field, direction) {
                None => {}
                Some(_) if field.flatten => self.flatten(&mut object, &field.ty.ty, direction),
                Some(is_required) => object.members.push(self.field(field, is_required, direction)),
            }
        }
        object
    }

    pub(super) fn field(&self, field: &Field, is_required: bool, direction: Direction) -> String {
        let is_request = direction == Direction::Request;
        let never_null = field.ty.never_null || is_request && field.rules.is_required();
        let ty = if never_null { field.ty.ty.without_option() } else { &field.ty.ty };
        let default = if is_required { None } else { field.default.as_ref() };
        let docs = Docs::of(&field.docs).default_value(default).deprecated(field.deprecated);
        member(&docs, &field.wire, is_required, &self.type_of(ty, direction))
    }

    fn flatten(&self, object: &mut Object, ty: &Type, direction: Direction) {
        object.bases.push(match self.unwrapped(ty) {
            Type::Named(_) => self.type_of(ty, direction),
            Type::Option(inner) => format!("Partial<{}>", self.type_of(inner, direction)),
            // An index signature also applies to the named members, so it can't have the map's type.
            _ => "{ [key: string]: unknown }".to_owned(),
        });
    }

    /// Returns the type of one variant of an enum with data.
    fn variant(&self, item: &Enum, variant: &Variant, direction: Direction) -> String {
        let name = string(&variant.wire);
        let pair = |name: &str, ty: &str| format!("{}: {ty}", key(name));
        match &item.tagging {
            Tagging::External => match self.data_type(variant, direction) {
                Some(ty) => object_type(&[pair(&variant.wire, &ty)]),
                None => name,
            },
            Tagging::Untagged => {
                self.data_type(variant, direction).unwrap_or_else(|| "null".to_owned())
            }
            Tagging::Adjacent { tag, content } => {
                let mut members = vec![pair(tag, &name)];
                if let Some(ty) = self.data_type(variant, direction) {
                    members.push(pair(content, &ty));
                }
                object_type(&members)
            }
            Tagging::Internal { tag } => {
                let mut object = Object { members: vec![pair(tag, &name)], bases: Vec::new() };
                match &variant.data {
                    Data::None => {}
                    Data::Value(value) => self.flatten(&mut object, &value.ty, direction),
                    Data::Fields(fields) => object = self.object(object, fields, direction),
                }
                object.to_type()
            }
        }
    }

    /// Returns the type of a variant's data; `None` for a unit variant.
    fn data_type(&self, variant: &Variant, direction: Direction) -> Option<String> {
        match &variant.data {
            Data::None => None,
            Data::Value(value) => Some(self.type_of(&value.ty, direction)),
            Data::Fields(fields) => {
                Some(self.object(Object::default(), fields, direction).to_type())
            }
        }
    }
}

/// Declares an enum without data as a union of literals and an object with their names. A
/// TypeScript `enum` is not erasable syntax.
fn constants(name: &str, item: &Enum) -> String {
    let mut values = Vec::new();
    let mut properties = Vec::new();
    for variant in &item.variants {
        let value = literal(&item.value(variant));
        properties.push(member(
            &Docs::of(&variant.docs),
            &ident_text(&variant.ident),
            true,
            &value,
        ));
        values.push((Docs::default(), value));
    }
    let union = syntax::union(name, &values);
    let object = syntax::object(&properties);
    format!("{union}\nexport const {name} = {object} as const;")
}
