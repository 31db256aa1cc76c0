//! Reads the shapes of stored types, with serde's attributes.

use std::collections::BTreeSet;
use std::path::Path;

use doudou_build::syntax::{ItemId, ModuleId, hold, ident_text, segments_of};
use doudou_model::declared::{self, Table};
use syn::{
    Attribute, Expr, ExprLit, Fields, GenericArgument, Item, ItemEnum, Lit, PathArguments, Type,
    UnOp,
};

use super::{Member, Shape, StoredTypes};
use crate::parse::names::RenameRule;
use crate::parse::reader::Reader;
use crate::parse::{ParseError, field, files, sqlx, table, types};

impl StoredTypes {
    /// Reads the types of a domain that has no errors.
    ///
    /// # Errors
    /// As [`parse`](crate::parse()).
    pub fn read(domain: &Path) -> Result<Self, ParseError> {
        let mut reader = Reader::new(domain, files::Syntax::Keep)?;
        let structs = reader.tables();
        let drafts = table::assemble(&mut reader, &structs, "");
        let mut shapes = Shapes { reader, found: Self::default() };
        for ((id, _), draft) in structs.iter().zip(&drafts) {
            shapes.columns(*id, &draft.table);
        }
        Ok(shapes.found)
    }
}

/// Returns the values of an argument of `#[serde(…)]`. That of a flag is empty.
fn serde(attributes: &[Attribute], name: &str) -> Vec<String> {
    sqlx::arguments(attributes, "serde")
        .into_iter()
        .filter(|argument| argument.name == name)
        .map(|argument| argument.value.unwrap_or_default())
        .collect()
}

/// Whether `#[serde(…)]` has one of these arguments.
fn has_any(attributes: &[Attribute], names: &[&str]) -> bool {
    names.iter().any(|name| !serde(attributes, name).is_empty())
}

/// Returns a field or a variant, unless it is never read. `outer` are the attributes of its type.
fn member(
    ident: &syn::Ident,
    own: &[Attribute],
    outer: &[Attribute],
    shape: Shape,
) -> Option<Member> {
    if !hold(own) || has_any(own, &["skip", "skip_deserializing"]) {
        return None;
    }

    let rule_name = serde(outer, "rename_all").concat();
    let default_name = match RenameRule::ALL.into_iter().find(|(name, _)| *name == rule_name) {
        Some((_, rule)) => rule.apply(&ident_text(ident)),
        None => ident_text(ident),
    };
    // The Rust type doesn't show what custom code reads. An `Option` keeps its shape all the same,
    // so that the member still counts as optional.
    let is_opaque = has_any(own, &["with", "deserialize_with"]) && shape.optional().is_none();

    Some(Member {
        name: serde(own, "rename").pop().unwrap_or(default_name),
        aliases: serde(own, "alias"),
        shape: if is_opaque { Shape::Unknown } else { shape },
        is_lenient: has_any(own, &["default", "other"]) || has_any(outer, &["default"]),
    })
}

/// Returns the discriminants of a `repr` enum, if all are literals.
fn numbers(item: &ItemEnum) -> Option<BTreeSet<i128>> {
    types::representation(item)?;
    let mut numbers = BTreeSet::new();
    let mut previous = -1;
    for variant in item.variants.iter().filter(|variant| hold(&variant.attrs)) {
        let number = match &variant.discriminant {
            Some((_, value)) => integer_literal(value)?,
            None => previous + 1,
        };
        numbers.insert(number);
        previous = number;
    }
    Some(numbers)
}

/// Returns the value of an integer literal, which may have a minus sign.
fn integer_literal(value: &Expr) -> Option<i128> {
    match value {
        Expr::Lit(ExprLit { lit: Lit::Int(number), .. }) => number.base10_parse().ok(),
        Expr::Unary(unary) if matches!(unary.op, UnOp::Neg(_)) => {
            Some(-integer_literal(&unary.expr)?)
        }
        _ => None,
    }
}

/// The state while the stored types of a domain are collected.
struct Shapes {
    reader: Reader,
    found: StoredTypes,
}

impl Shapes {
    /// Adds the columns of a table's struct, or of an embedded one.
    fn columns(&mut self, id: ItemId, table: &Table) -> Option<()> {
        let Item::Struct(item) = &*self.reader.modules.item(id) else { return None };
        for member in &self.reader.structure(id)?.members {
            let field = match member {
                field::Member::Column(field) => field,
                field::Member::Embed(inner, _) => {
                    self.columns(*inner, table);
                    continue;
                }
            };

            // The parsed field has only the column's type, so the Rust type comes from its syntax.
            let syntax = item.fields.iter().find(|syntax| {
                hold(&syntax.attrs)
                    && syntax.ident.as_ref().is_some_and(|ident| ident_text(ident) == field.ident)
            })?;
            let shape = self.shape(id.0, &syntax.ty);
            if let Some(shape) = self.stored_shape(&field.column.ty, &shape) {
                self.found.columns.insert((table.full_name(), field.column.name.clone()), shape);
            }
        }
        Some(())
    }

    /// Returns the shape of the values in a column of the type `ty`, whose field has `field_shape`.
    /// Returns `None` unless the column holds integers or JSON.
    fn stored_shape(&self, ty: &declared::Type, field_shape: &Shape) -> Option<Shape> {
        // The outer `Option` is the column's `NULL`, and no part of a stored value.
        let shape = field_shape.optional().unwrap_or(field_shape);
        match (ty, shape) {
            (declared::Type::Int { .. }, Shape::Item(id))
                if let Item::Enum(item) = &*self.reader.modules.item(*id) =>
            {
                Some(numbers(item).map_or(Shape::Unknown, Shape::Numbers))
            }
            // A list has the labels of an enum, not its JSON.
            (declared::Type::List(element), _)
                if matches!(**element, declared::Type::Enum { .. }) =>
            {
                None
            }
            (declared::Type::Int { .. } | declared::Type::Json | declared::Type::List(_), _) => {
                Some(shape.clone())
            }
            _ => None,
        }
    }

    /// Returns the shape of a Rust type, and records the types of the package that it contains.
    fn shape(&mut self, module: ModuleId, ty: &Type) -> Shape {
        let path = match ty {
            Type::Path(path) => &path.path,
            Type::Tuple(tuple) => return self.tuple(module, tuple.elems.iter().collect()),
            _ => return Shape::Unknown,
        };
        match self.reader.resolve(module, &segments_of(path)) {
            Some(id) => self.own_type(id),
            None => self.foreign_type(module, path),
        }
    }

    /// Records a type of the package, and returns a reference to it. An alias is replaced by its
    /// target.
    fn own_type(&mut self, id: ItemId) -> Shape {
        if !self.found.items.contains_key(&id) {
            // Inserted first, so that a recursive type ends the recursion.
            self.found.items.insert(id, Shape::Unknown);
            let shape = self.item(id);
            self.found.items.insert(id, shape);
        }
        let is_alias = matches!(*self.reader.modules.item(id), Item::Type(_));
        if is_alias { self.found.items[&id].clone() } else { Shape::Item(id) }
    }

    /// Returns the shape of a primitive type, or of a type of another crate.
    fn foreign_type(&mut self, module: ModuleId, path: &syn::Path) -> Shape {
        let Some(last) = path.segments.last() else { return Shape::Unknown };
        let mut arguments = Vec::new();
        if let PathArguments::AngleBracketed(list) = &last.arguments {
            for argument in &list.args {
                if let GenericArgument::Type(ty) = argument {
                    arguments.push(self.shape(module, ty));
                }
            }
        }

        // Types with the same JSON get one name, and a wrapper has the JSON of its content.
        let name = ident_text(&last.ident);
        let name = match &*name {
            "Json" | "Box" | "Arc" | "Rc" | "Cow" => {
                return arguments.pop().unwrap_or(Shape::Unknown);
            }
            "VecDeque" | "HashSet" | "BTreeSet" | "IndexSet" => "Vec",
            "HashMap" | "BTreeMap" | "IndexMap" => "Map",
            "JsonValue" | "RawValue" => "Value",
            "str" => "String",
            "f32" => "f64",
            "usize" => "u64",
            name => name,
        };
        Shape::Named(name.to_owned(), arguments)
    }

    fn tuple(&mut self, module: ModuleId, types: Vec<&Type>) -> Shape {
        Shape::Named(
            format!("({})", types.len()),
            types.into_iter().map(|ty| self.shape(module, ty)).collect(),
        )
    }

    /// Reads the definition of a type of the package.
    fn item(&mut self, id: ItemId) -> Shape {
        // With these attributes of serde, the members don't show which documents a type reads.
        const CUSTOM: &[&str] = &["from", "try_from", "untagged"];
        match &*self.reader.modules.item(id) {
            Item::Type(alias) => self.shape(id.0, &alias.ty),
            Item::Struct(item) if !has_any(&item.attrs, CUSTOM) => {
                self.fields(id.0, &item.fields, &item.attrs)
            }
            Item::Enum(item) if !has_any(&item.attrs, CUSTOM) => {
                let variants = item.variants.iter().filter_map(|variant| {
                    let shape = self.fields(id.0, &variant.fields, &variant.attrs);
                    member(&variant.ident, &variant.attrs, &item.attrs, shape)
                });
                let tagging = ["tag", "content", "rename_all_fields"]
                    .map(|name| serde(&item.attrs, name).pop());
                Shape::Enum { variants: variants.collect(), tagging: tagging.into() }
            }
            _ => Shape::Unknown,
        }
    }

    /// Returns the shape of the fields of a struct or a variant, whose attributes are `outer`.
    fn fields(&mut self, module: ModuleId, fields: &Fields, outer: &[Attribute]) -> Shape {
        // serde writes unnamed fields as a tuple, and a single one as its value.
        if !matches!(fields, Fields::Named(_)) || has_any(outer, &["transparent"]) {
            let types: Vec<_> = fields.iter().map(|field| &field.ty).collect();
            return if let [only] = types[..] {
                self.shape(module, only)
            } else {
                self.tuple(module, types)
            };
        }

        let mut members = Vec::new();
        for field in fields {
            let shape = self.shape(module, &field.ty);
            if has_any(&field.attrs, &["flatten"]) {
                if let Shape::Item(id) = shape
                    && let Shape::Struct { members: inner, .. } = &self.found.items[&id]
                {
                    members.extend_from_slice(inner);
                }
            } else if let Some(ident) = &field.ident {
                members.extend(member(ident, &field.attrs, outer, shape));
            }
        }
        Shape::Struct { members, denies_others: has_any(outer, &["deny_unknown_fields"]) }
    }
}
