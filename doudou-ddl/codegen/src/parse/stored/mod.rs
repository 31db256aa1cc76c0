//! Compares the Rust types that a column's SQL type doesn't show: JSON documents and `repr` enums.

mod read;

use std::collections::{BTreeMap, BTreeSet, HashSet};

use doudou_build::syntax::ItemId;
use doudou_model::declared::{Table, TableName, Type};

use super::types::integer;

/// The values that a type reads.
#[derive(Debug, Clone)]
enum Shape {
    /// Any value, or those that code decides about.
    Unknown,
    /// A type of the package.
    Item(ItemId),
    /// Another type, with its arguments. Types with the same JSON have one name.
    Named(String, Vec<Self>),
    Struct {
        members: Vec<Member>,
        denies_others: bool,
    },
    /// An enum in a document, with serde's attributes for its tag.
    Enum {
        variants: Vec<Member>,
        tagging: Vec<Option<String>>,
    },
    /// The discriminants of a `repr` enum.
    Numbers(BTreeSet<i128>),
}

/// A field or a variant.
#[derive(Debug, Clone)]
struct Member {
    /// The name that it writes, and then its aliases.
    names: Vec<String>,
    shape: Shape,
    /// Whether it has a default or, for a variant, stands for all others.
    is_lenient: bool,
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
            let tables = [&table.name]
                .into_iter()
                .chain(&table.renamed_from)
                .map(|name| TableName { name: name.clone(), ..table.full_name() });
            let mut keys = tables.flat_map(|table| {
                [&column.name]
                    .into_iter()
                    .chain(&column.renamed_from)
                    .map(move |name| (table.clone(), name.clone()))
            });
            if let Some(is) = self.columns.get(&(table.full_name(), column.name.clone()))
&& let Some(was) = keys.find_map(|key| old.columns.get(&key))
// The comparison of the tables covers plain integers.
&& (!matches!(column.ty, Type::Int { .. }) || matches!(is, Shape::Numbers(_)))
            {
                Comparison { old, new: self, seen: HashSet::new(), problems: &mut problems }
                    .compare(&column.name, was, is);
            }
        }
        problems
    }
}

struct Comparison<'a> {
    old: &'a StoredTypes,
    new: &'a StoredTypes,
    /// The addresses of the compared shapes, which end a recursive type.
    seen: HashSet<[*const Shape; 2]>,
    problems: &'a mut Vec<String>,
}

impl Comparison<'_> {
    fn compare(&mut self, path: &str, was: &Shape, is: &Shape) {
        use Shape::{Enum, Item, Named, Numbers, Struct, Unknown};
        if !self.seen.insert([was, is].map(std::ptr::from_ref)) {
            return;
        }
        match (was, is, was.optional(), is.optional()) {
            (Item(id), ..) => self.compare(path, &self.old.items[id], is),
            (_, Item(id), ..) => self.compare(path, was, &self.new.items[id]),
            (Unknown, ..) | (_, Unknown, ..) => {}
            (_, Named(name, _), ..) if name == "Value" => {}
            (.., inner, Some(is)) => self.compare(path, inner.unwrap_or(was), is),
            (.., Some(_), None) => self.problems.push(format!("`{path}` is no longer optional")),
            (Named(old, was), Named(new, is), ..) if reads(new, old) => {
                was.iter().zip(is).for_each(|(was, is)| self.compare(path, was, is));
            }
            (Numbers(was), Numbers(is), ..) => self.problems.extend(
                was.difference(is).map(|number| format!("`{path}` has no variant for {number}")),
            ),
            (_, Numbers(_), ..) => {
                self.problems.push(format!("`{path}` reads only the numbers of its variants"));
            }
            (Struct { members: was, .. }, Struct { members: is, denies_others }, ..) => {
                self.members(path, was, is, denies_others.then_some("member"));
                for new in is.iter().filter(|new| !new.is_lenient && new.shape.optional().is_none())
                {
                    if !was.iter().any(|old| new.names.contains(&old.names[0])) {
                        self.problems.push(format!(
                            "`{path}.{}` is new, and neither an `Option` nor `#[serde(default)]`",
                            new.names[0]
                        ));
                    }
                }
            }
            (Enum { variants: was, tagging }, Enum { variants: is, tagging: same }, ..)
                if tagging == same =>
            {
                self.members(
                    path,
                    was,
                    is,
                    is.iter().all(|new| !new.is_lenient).then_some("variant"),
                );
            }
            _ => self.problems.push(format!("`{path}` has another type")),
        }
    }

    /// Compares the members that both have. `needed` is their noun if none may be removed.
    fn members(&mut self, path: &str, was: &[Member], is: &[Member], needed: Option<&str>) {
        for Member { names, shape, .. } in was {
            let name = &names[0];
            match is.iter().find(|new| new.names.contains(name)) {
                Some(new) => self.compare(&format!("{path}.{name}"), shape, &new.shape),
                None => self
                    .problems
                    .extend(needed.map(|noun| format!("`{path}` has no {noun} `{name}`"))),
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
    match (integer(new), integer(old)) {
        (Some(Type::Int { bits, unsigned }), Some(Type::Int { bits: had, unsigned: was })) => {
            new == old || bits > had && (was || !unsigned)
        }
        (_, Some(_)) => new == "f64",
        _ => {
            new == old
                || new == "String"
                    && ["char", "Uuid", "DateTime", "NaiveDate", "IpAddr"].contains(&old)
        }
    }
}
