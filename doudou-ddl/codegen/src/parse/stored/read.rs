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
    let all = sqlx::arguments(attributes, "serde").into_iter();
    all.filter(|(own, ..)| own == name).map(|(_, value, _)| value.unwrap_or_default()).collect()
}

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
    let rule = serde(outer, "rename_all").concat();
    let rule = RenameRule::ALL.into_iter().find(|(name, _)| *name == rule);
    let name = rule.map_or_else(|| ident_text(ident), |(_, rule)| rule.apply(&ident_text(ident)));
    (hold(own) && !has_any(own, &["skip", "skip_deserializing"])).then(|| Member {
        names: [vec![serde(own, "rename").pop().unwrap_or(name)], serde(own, "alias")].concat(),
        shape: if has_any(own, &["with", "deserialize_with"]) && shape.optional().is_none() {
            Shape::Unknown
        } else {
            shape
        },
        is_lenient: has_any(own, &["default", "other"]) || has_any(outer, &["default"]),
    })
}

/// Returns the discriminants of a `repr` enum, if all are literals.
fn numbers(item: &ItemEnum) -> Option<BTreeSet<i128>> {
    fn literal(value: &Expr) -> Option<i128> {
        match value {
            Expr::Lit(ExprLit { lit: Lit::Int(number), .. }) => number.base10_parse().ok(),
            Expr::Unary(unary) if matches!(unary.op, UnOp::Neg(_)) => Some(-literal(&unary.expr)?),
            _ => None,
        }
    }
    types::representation(item)?;
    let mut last = -1;
    let variants = item.variants.iter().filter(|variant| hold(&variant.attrs));
    variants
        .map(|variant| {
            last = variant
                .discriminant
                .as_ref()
                .map_or(Some(last + 1), |(_, value)| literal(value))?;
            Some(last)
        })
        .collect()
}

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
            let is_own = |syntax: &&syn::Field| {
                hold(&syntax.attrs)
                    && syntax.ident.iter().any(|ident| ident_text(ident) == field.ident)
            };
            let shape = self.shape(id.0, &item.fields.iter().find(is_own)?.ty);
            let shape = match (&field.column.ty, shape.optional().unwrap_or(&shape)) {
                (declared::Type::Int { .. }, Shape::Item(id))
                    if let Item::Enum(item) = &*self.reader.modules.item(*id) =>
                {
                    numbers(item).map_or(Shape::Unknown, Shape::Numbers)
                }
                // A list has the labels of an enum, not its JSON.
                (declared::Type::List(element), _)
                    if matches!(**element, declared::Type::Enum { .. }) =>
                {
                    continue;
                }
                (
                    declared::Type::Int { .. } | declared::Type::Json | declared::Type::List(_),
                    shape,
                ) => shape.clone(),
                _ => continue,
            };
            self.found.columns.insert((table.full_name(), field.column.name.clone()), shape);
        }
        Some(())
    }

    fn shape(&mut self, module: ModuleId, ty: &Type) -> Shape {
        let path = match ty {
            Type::Path(path) => &path.path,
            Type::Tuple(tuple) => return self.tuple(module, tuple.elems.iter().collect()),
            _ => return Shape::Unknown,
        };
        if let Some(id) = self.reader.resolve(module, &segments_of(path)) {
            if !self.found.items.contains_key(&id) {
                // Inserted first, so that a recursive type ends the recursion.
                self.found.items.insert(id, Shape::Unknown);
                let shape = self.item(id);
                self.found.items.insert(id, shape);
            }
            let is_alias = matches!(*self.reader.modules.item(id), Item::Type(_));
            return if is_alias { self.found.items[&id].clone() } else { Shape::Item(id) };
        }
        let Some(last) = path.segments.last() else { return Shape::Unknown };
        let mut arguments = Vec::new();
        if let PathArguments::AngleBracketed(list) = &last.arguments {
            for argument in &list.args {
                if let GenericArgument::Type(ty) = argument {
                    arguments.push(self.shape(module, ty));
                }
            }
        }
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

    fn item(&mut self, id: ItemId) -> Shape {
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

    fn fields(&mut self, module: ModuleId, fields: &Fields, outer: &[Attribute]) -> Shape {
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
            if !has_any(&field.attrs, &["flatten"]) {
                members.extend(
                    field
                        .ident
                        .as_ref()
                        .and_then(|ident| member(ident, &field.attrs, outer, shape)),
                );
            } else if let Shape::Item(id) = shape
                && let Shape::Struct { members: inner, .. } = &self.found.items[&id]
            {
                members.extend_from_slice(inner);
            }
        }
        Shape::Struct { members, denies_others: has_any(outer, &["deny_unknown_fields"]) }
    }
}
