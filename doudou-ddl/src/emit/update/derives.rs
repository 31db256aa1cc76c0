//! Keeps the derives of edited structs and of their fields' types consistent.
//!
//! A type of the domain gains the derives that its struct needs. If a type of another crate lacks
//! a trait, the struct loses that derive.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::Path;

use syn::{Attribute, Item as SynItem, Type};

use super::source::{SourceFile, bytes, name_of};
use super::types::{self, Place, Sources, Types};
use super::{attributes, imports, index};
use crate::emit::attribute::Item;

/// The derives that need the same trait from every field, each with the column types that lack it.
const TRAITS: [(&str, &[&str]); 18] = [
    ("Debug", &[]),
    ("Clone", &[]),
    ("Copy", &["String", "Vec", "Value", "BigDecimal"]),
    ("Default", &["IpAddr", "Date", "Time", "OffsetDateTime", "PrimitiveDateTime", "UtcDateTime"]),
    ("PartialEq", &[]),
    ("Eq", &["f32", "f64"]),
    ("PartialOrd", &["Value"]),
    ("Ord", &["f32", "f64", "Value"]),
    ("Hash", &["f32", "f64"]),
    ("Serialize", &[]),
    ("Deserialize", &[]),
    ("JsonSchema", &[]),
    ("ToSchema", &[]),
    ("TS", &[]),
    ("Arbitrary", &[]),
    ("Dummy", &[]),
    ("BorshSerialize", &[]),
    ("BorshDeserialize", &[]),
];

/// Types may be recursive.
const DEEPEST: usize = 8;

#[derive(Clone, PartialEq)]
struct Derive {
    /// The path, as any module can write it.
    path: String,
    /// The condition of its `cfg_attr`.
    condition: Option<String>,
}

fn last_name(path: &str) -> &str {
    path.rsplit(':').next().unwrap_or(path).trim()
}

/// The planned changes of one type.
#[derive(Default)]
struct Changes {
    add: Vec<Derive>,
    /// The names of the traits to remove, each with the field that lacks it.
    remove: BTreeMap<String, String>,
    /// The marked fields that become an `Option`, which has a default.
    wrap: Vec<syn::Field>,
}

struct Planner<'a> {
    sources: &'a Sources,
    types: &'a Types,
    /// The pairs of type and trait that have an `impl`.
    implemented: BTreeSet<(String, String)>,
    /// The structs that contain each type, with the field.
    users: HashMap<&'a Place, Vec<(&'a Place, &'a syn::Field)>>,
    changes: BTreeMap<Place, Changes>,
}

pub(super) fn fit(sources: &mut Sources) {
    let types = &Types::new(sources);
    let mut planner = Planner::new(sources, types);
    for (path, source) in &*sources {
        for edited in &source.edited {
            let place = (path.clone(), source.index.at_path(&edited.path).unwrap_or_default());
            let Some(SynItem::Struct(item)) = types::item(sources, &place) else { continue };
            for field in &item.fields {
                if edited.typed.contains(&name_of(field)) {
                    planner.fit_typed(&place, field);
                } else if edited.marked.contains(&name_of(field))
                    && !planner.give_default(path, field)
                {
                    planner.changes.entry(place.clone()).or_default().wrap.push(field.clone());
                }
            }
        }
        // An enum may have lost its default variant.
        for address in source.index.enums.iter().filter(|_| !source.changes.is_empty()) {
            planner.changes.entry((path.clone(), address.clone())).or_default();
        }
    }
    for (place, changes) in planner.changes {
        let present = derives(sources, &place);
        if let Some(item) = types::item(sources, &place).cloned()
            && let Some(source) = sources.get_mut(&place.0)
        {
            changes.write(source, &item, &present);
        }
    }
}

impl<'a> Planner<'a> {
    fn new(sources: &'a Sources, types: &'a Types) -> Self {
        let mut implemented = BTreeSet::new();
        let mut open: Vec<_> = sources.values().flat_map(|source| &source.syntax.items).collect();
        while let Some(item) = open.pop() {
            match item {
                SynItem::Mod(module) => {
                    open.extend(module.content.iter().flat_map(|(_, items)| items));
                }
                SynItem::Impl(block) => {
                    let name = block.trait_.as_ref().and_then(|(.., path, _)| path.segments.last());
                    let ty = types::split(&block.self_ty).map(|(name, _)| name);
                    implemented.extend(ty.zip(name.map(|name| name.ident.to_string())));
                }
                _ => {}
            }
        }
        let mut users = HashMap::<_, Vec<_>>::new();
        for place in types.places() {
            let Some(SynItem::Struct(item)) = types::item(sources, place) else { continue };
            for field in &item.fields {
                let nested = std::iter::successors(types::split(&field.ty), |(_, inner)| {
                    types::split((*inner)?)
                });
                for inner in nested.filter_map(|(name, _)| types.find(&name, &place.0)) {
                    users.entry(inner).or_default().push((place, field));
                }
            }
        }
        Self { sources, types, implemented, users, changes: BTreeMap::new() }
    }

    fn fit_typed(&mut self, place: &Place, field: &syn::Field) {
        for derive in derives(self.sources, place) {
            if !self.give(&place.0, &field.ty, &derive, 0) {
                self.remove(place, last_name(&derive.path), field);
            }
        }
        let has = |name, word| {
            attributes::find(&self.sources[&place.0], &field.attrs, name, word).is_some()
        };
        if has("serde", "default")
            || has("serde", "skip")
            || has("serde", "skip_deserializing")
            || has("sqlx", "default")
        {
            self.give_default(&place.0, field);
        }
    }

    fn give_default(&mut self, file: &Path, field: &syn::Field) -> bool {
        self.give(file, &field.ty, &Derive { path: "Default".to_owned(), condition: None }, 0)
    }

    /// Plans the derives that give a type a trait. Returns `false` if that is impossible.
    fn give(&mut self, file: &Path, ty: &Type, derive: &Derive, depth: usize) -> bool {
        let wanted = last_name(&derive.path);
        let Some((_, lacking)) = TRAITS.iter().find(|(name, _)| *name == wanted) else {
            return true;
        };
        let Some((name, argument)) = types::split(ty).filter(|_| depth < DEEPEST) else {
            return true;
        };
        let Some(place) = self.types.find(&name, file) else {
            let is_empty = wanted == "Default" && !matches!(&*name, "Box" | "Json");
            return !lacking.contains(&&*name)
                && argument
                    .is_none_or(|inner| is_empty || self.give(file, inner, derive, depth + 1));
        };
        let is_wanted =
            |present: &Derive| last_name(&present.path).split('_').next() == Some(wanted);
        if derives(self.sources, place).iter().any(is_wanted)
            || self.changes.get(place).is_some_and(|planned| planned.add.iter().any(is_wanted))
            || self.implemented.contains(&(name, wanted.to_owned()))
        {
            return true;
        }
        let is_possible = match types::item(self.sources, place) {
            Some(SynItem::Type(alias)) => return self.give(&place.0, &alias.ty, derive, depth + 1),
            Some(SynItem::Enum(item)) => {
                item.variants.iter().all(|variant| variant.fields.is_empty())
            }
            Some(SynItem::Struct(item)) => {
                item.fields.iter().all(|field| self.give(&place.0, &field.ty, derive, depth + 1))
            }
            _ => false,
        };
        if is_possible {
            self.changes.entry(place.clone()).or_default().add.push(derive.clone());
        }
        is_possible
    }

    /// Removes a derive from a struct, and from the structs that contain it.
    fn remove(&mut self, place: &Place, name: &str, field: &syn::Field) {
        let planned = &mut self.changes.entry(place.clone()).or_default().remove;
        if derives(self.sources, place).iter().any(|derive| last_name(&derive.path) == name)
            && planned.insert(name.to_owned(), name_of(field)).is_none()
        {
            for (user, field) in self.users.get(place).cloned().unwrap_or_default() {
                self.remove(user, name, field);
            }
        }
    }
}

/// Returns the name and the attributes of a struct or an enum.
fn head(item: &SynItem) -> Option<(&syn::Ident, &[Attribute])> {
    match item {
        SynItem::Struct(item) => Some((&item.ident, &item.attrs)),
        SynItem::Enum(item) => Some((&item.ident, &item.attrs)),
        _ => None,
    }
}

fn derives(sources: &Sources, place: &Place) -> Vec<Derive> {
    let Some((_, written)) = types::item(sources, place).and_then(head) else { return Vec::new() };
    let source = &sources[&place.0];
    let plain = attributes::read_named(source, written, "derive").into_iter();
    let mut lists: Vec<_> = plain.map(|(_, paths)| (None, paths)).collect();
    for (_, items) in attributes::read_named(source, written, "cfg_attr") {
        lists.extend(items.iter().filter_map(|item| match item {
            Item::List(name, paths) if name == "derive" => {
                Some((Some(items[0].one_line()), paths.clone()))
            }
            _ => None,
        }));
    }
    let imported = |name: &str| {
        let address = source.index.named(place.1.split_last()?.1, name)?;
        let SynItem::Use(import) = index::item(&source.syntax, &address)? else { return None };
        Some(imports::leaves(import).into_iter().find(|(_, leaf)| leaf == name)?.0.join("::"))
    };
    let full = |path: String| match imported(&path) {
        Some(full) => full,
        None if matches!(&*path, "Serialize" | "Deserialize") => format!("serde::{path}"),
        None => path,
    };
    let derives = lists.iter().flat_map(|(condition, paths)| {
        paths
            .iter()
            .map(|path| Derive { path: full(path.one_line()), condition: condition.clone() })
    });
    derives.collect()
}

impl Changes {
    fn write(self, source: &mut SourceFile, item: &SynItem, present: &[Derive]) {
        let Some((name, written)) = head(item) else { return };
        let stays = |path: &Item| !self.remove.contains_key(last_name(&path.one_line()));
        let plain = self.add.iter().filter(|derive| derive.condition.is_none());
        let mut plain: Vec<_> = plain.map(|derive| Item::plain(&derive.path)).collect();
        for word in ["derive", "cfg_attr"] {
            for (attribute, before) in attributes::read_named(source, written, word) {
                let mut items: Vec<_> = before.iter().filter(|path| stays(path)).cloned().collect();
                for item in &mut items {
                    if let Item::List(_, paths) = item {
                        paths.retain(stays);
                    }
                }
                if word == "derive" {
                    items.append(&mut plain);
                }
                if items != before {
                    attributes::replace(source, attribute, word, &items);
                }
            }
        }
        let start = written.iter().find(|attribute| !attribute.path().is_ident("doc"));
        let start = start.map_or(bytes(item).start, |attribute| bytes(attribute).start);
        for Derive { path, condition } in &self.add {
            source.changes.push(format!("+ derive `{}` of `{name}`", last_name(path)));
            match condition {
                Some(condition) => {
                    above(source, start, &format!("cfg_attr({condition}, derive({path}))"));
                }
                None if !plain.is_empty() => above(source, start, &format!("derive({path})")),
                None => {}
            }
        }
        for (derive, field) in &self.remove {
            source
                .changes
                .push(format!("- derive `{derive}` of `{name}`: the type of `{field}` lacks it"));
        }
        for field in &self.wrap {
            let ty = bytes(&field.ty);
            source.replace(ty.clone(), format!("Option<{}>", source.snippet(ty)));
            source
                .changes
                .push(format!("~ field `{}`: an `Option`, for a default", name_of(field)));
        }
        if let SynItem::Enum(item) = item
            && let Some(derive) =
                present.iter().chain(&self.add).find(|derive| derive.path == "Default")
            && let Some(first) = item.variants.first()
            && !item.variants.iter().flat_map(|variant| &variant.attrs).any(|attribute| {
                source.snippet(bytes(attribute)).trim_end_matches([')', ']']).ends_with("default")
                    && !attribute.path().is_ident("doc")
            })
        {
            let conditional = derive
                .condition
                .as_ref()
                .map(|condition| format!("cfg_attr({condition}, default)"));
            above(source, bytes(&first.ident).start, conditional.as_deref().unwrap_or("default"));
        }
    }
}

/// Inserts an attribute on a line of its own.
fn above(source: &mut SourceFile, at: usize, content: &str) {
    source.insert(at, format!("#[{content}]\n{}", source.indent(at)));
}
