//! Compares the Rust types that a column's SQL type doesn't show: JSON documents and `repr` enums.

mod read;

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::iter;

use doudou_build::syntax::ItemId;
use doudou_model::declared::{Column, Table, TableName, Type};

use super::types::integer;

/// The values that a type reads.
#[derive(Debug, Clone)]
enum Shape {
    /// A type whose values can't be known, for example because custom code deserializes it.
    Unknown,
    /// A type of the package.
    Item(ItemId),
    /// A type of another crate, with its arguments. Types with the same JSON share one name.
    Named(String, Vec<Self>),
    Struct {
        members: Vec<Member>,
        /// Whether it has `#[serde(deny_unknown_fields)]`.
        denies_others: bool,
    },
    /// An enum in a document, with serde's attributes for its tag.
    Enum { variants: Vec<Member>, tagging: Vec<Option<String>> },
    /// The discriminants of a `repr` enum.
    Numbers(BTreeSet<i128>),
}

/// A field or a variant.
#[derive(Debug, Clone)]
struct Member {
    /// The name that serde writes.
    name: String,
    /// The further names that serde reads.
    aliases: Vec<String>,
    shape: Shape,
    /// Whether it has a default or, for a variant, `#[serde(other)]`.
    is_lenient: bool,
}

impl Member {
    /// Whether this member reads a value that was written under `name`.
    fn accepts(&self, name: &str) -> bool {
        self.name == name || self.aliases.iter().any(|alias| alias == name)
    }
}

/// The types of a domain's JSON and integer columns.
#[derive(Debug, Default)]
pub struct StoredTypes {
    columns: BTreeMap<(TableName, String), Shape>,
    items: BTreeMap<ItemId, Shape>,
}

impl StoredTypes {
    /// Describes the values of the `old` domain that the fields of a table of this one can't read.
    #[must_use]
    pub fn unreadable(&self, table: &Table, old: &Self) -> Vec<String> {
        let mut problems = Vec::new();
        for column in &table.columns {
            let Some(is) = self.columns.get(&(table.full_name(), column.name.clone())) else {
                continue;
            };
            let Some(was) = old.former_shape(table, column) else { continue };
            // The comparison of the tables covers plain integers.
            if matches!(column.ty, Type::Int { .. }) && !matches!(is, Shape::Numbers(_)) {
                continue;
            }

            let mut comparison =
                Comparison { old, new: self, seen: HashSet::new(), problems: &mut problems };
            comparison.compare(&column.name, was, is);
        }
        problems
    }

    /// Returns the shape that a newer domain's column has in this domain. Here, the table and the
    /// column may still have the names from their `rename_from`.
    fn former_shape(&self, table: &Table, column: &Column) -> Option<&Shape> {
        for table_name in iter::once(&table.name).chain(&table.renamed_from) {
            let full_name = TableName { name: table_name.clone(), ..table.full_name() };
            for column_name in iter::once(&column.name).chain(&column.renamed_from) {
                if let Some(shape) = self.columns.get(&(full_name.clone(), column_name.clone())) {
                    return Some(shape);
                }
            }
        }
        None
    }
}

/// The comparison of one column's old type with its new one.
struct Comparison<'a> {
    old: &'a StoredTypes,
    new: &'a StoredTypes,
    /// The addresses of the pairs that were compared. Without them, a recursive type would loop.
    seen: HashSet<[*const Shape; 2]>,
    problems: &'a mut Vec<String>,
}

impl Comparison<'_> {
    /// Reports the values of the old shape `was` that the new shape `is` can't read. `path` names
    /// their position in the column, such as `address.city`.
    fn compare(&mut self, path: &str, was: &Shape, is: &Shape) {
        use Shape::{Enum, Item, Named, Numbers, Struct, Unknown};
        if !self.seen.insert([was, is].map(std::ptr::from_ref)) {
            return;
        }

        match (was, is) {
            (Item(id), _) => self.compare(path, &self.old.items[id], is),
            (_, Item(id)) => self.compare(path, was, &self.new.items[id]),
            (Unknown, _) | (_, Unknown) => {}
            // `serde_json::Value` reads every document.
            (_, Named(name, _)) if name == "Value" => {}

            // An `Option` reads `null` and the values of its content.
            _ if let Some(content) = is.optional() => {
                self.compare(path, was.optional().unwrap_or(was), content);
            }
            _ if was.optional().is_some() => {
                self.problems.push(format!("`{path}` is no longer optional"));
            }

            (Named(old, old_arguments), Named(new, new_arguments)) if reads(new, old) => {
                for (was, is) in old_arguments.iter().zip(new_arguments) {
                    self.compare(path, was, is);
                }
            }
            (Numbers(old), Numbers(new)) => {
                for number in old.difference(new) {
                    self.problems.push(format!("`{path}` has no variant for {number}"));
                }
            }
            (_, Numbers(_)) => {
                self.problems.push(format!("`{path}` reads only the numbers of its variants"));
            }
            (Struct { members: old, .. }, Struct { members: new, denies_others }) => {
                // Otherwise serde ignores the stored members that the struct lacks.
                let needed = if *denies_others { Some("member") } else { None };
                self.members(path, old, new, needed);
                self.new_members(path, old, new);
            }
            (Enum { variants: old, tagging: old_tagging }, Enum { variants: new, tagging })
                if old_tagging == tagging =>
            {
                // A variant with `#[serde(other)]` reads the removed ones.
                let has_fallback = new.iter().any(|variant| variant.is_lenient);
                let needed = if has_fallback { None } else { Some("variant") };
                self.members(path, old, new, needed);
            }
            _ => self.problems.push(format!("`{path}` has another type")),
        }
    }

    /// Compares the members that both types have. If `needed` is set, each removed member is
    /// reported too, with that noun.
    fn members(&mut self, path: &str, was: &[Member], is: &[Member], needed: Option<&str>) {
        for Member { name, shape, .. } in was {
            if let Some(new) = is.iter().find(|new| new.accepts(name)) {
                self.compare(&format!("{path}.{name}"), shape, &new.shape);
            } else if let Some(noun) = needed {
                self.problems.push(format!("`{path}` has no {noun} `{name}`"));
            }
        }
    }

    /// Reports the required members of a struct that the stored documents lack.
    fn new_members(&mut self, path: &str, was: &[Member], is: &[Member]) {
        for new in is {
            let is_required = !new.is_lenient && new.shape.optional().is_none();
            if is_required && !was.iter().any(|old| new.accepts(&old.name)) {
                self.problems.push(format!(
                    "`{path}.{}` is new, and neither an `Option` nor `#[serde(default)]`",
                    new.name
                ));
            }
        }
    }
}

impl Shape {
    /// Returns the content of an `Option`.
    fn optional(&self) -> Option<&Self> {
        match self {
            Self::Named(name, arguments) if name == "Option" => arguments.first(),
            _ => None,
        }
    }
}

/// Whether the type `new` reads all JSON of the type `old`.
fn reads(new: &str, old: &str) -> bool {
    if new == old {
        return true;
    }
    let Some(Type::Int { bits: old_bits, unsigned: was_unsigned }) = integer(old) else {
        // These types are written as JSON strings.
        return new == "String"
            && ["char", "Uuid", "DateTime", "NaiveDate", "IpAddr"].contains(&old);
    };
    match integer(new) {
        // A wider integer reads a narrower one, unless it loses the negative numbers.
        Some(Type::Int { bits, unsigned }) => bits > old_bits && (was_unsigned || !unsigned),
        _ => new == "f64",
    }
}
