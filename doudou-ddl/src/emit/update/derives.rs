//! Keeps the derives of edited structs and of their fields' types consistent.
//!
//! A type of the domain gains the derives that its struct needs. If a type of another crate lacks
//! a trait, the struct loses that derive.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::Path;

use syn::{Attribute, Item as SynItem, ItemEnum, Type};

use super::source::{Edited, SourceFile, bytes, name_of};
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

/// Maximum depth to which the types of fields are followed. Types may be recursive.
const DEEPEST: usize = 8;

#[derive(Clone, PartialEq)]
struct Derive {
    /// The path, as any module can write it.
    path: String,
    /// The condition of its `cfg_attr`.
    condition: Option<String>,
}

/// Returns the last segment of a path.
fn last_name(path: &str) -> &str {
    path.rsplit(':').next().unwrap_or(path).trim()
}

/// The structs and their fields that use each type.
type Users<'a> = HashMap<&'a Place, Vec<(&'a Place, &'a syn::Field)>>;

/// The planned changes of one type.
#[derive(Default)]
struct Changes {
    add: Vec<Derive>,
    /// The names of the traits to remove, each with the field that lacks it.
    remove: BTreeMap<String, String>,
    /// The marked fields that become an `Option`, which has a default.
    wrap: Vec<syn::Field>,
}

/// Plans the changes of all types. The files stay unchanged meanwhile.
struct Planner<'a> {
    sources: &'a Sources,
    types: &'a Types,
    /// The pairs of type and trait that have an `impl`.
    implemented: BTreeSet<(String, String)>,
    /// The structs that contain each type, with the field.
    users: Users<'a>,
    changes: BTreeMap<Place, Changes>,
}

/// Adds and removes derives, so that the edited structs compile with their changed fields.
pub(super) fn fit(sources: &mut Sources) {
    let types = &Types::new(sources);
    let mut planner = Planner::new(sources, types);
    for (path, source) in &*sources {
        for edited in &source.edited {
            let place = (path.clone(), source.index.at_path(&edited.path).unwrap_or_default());
            planner.fit_struct(&place, edited);
        }
        // An enum of a changed file may have lost its default variant. Even an empty entry makes
        // `Changes::write` check that.
        if !source.changes.is_empty() {
            for address in &source.index.enums {
                planner.changes.entry((path.clone(), address.clone())).or_default();
            }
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

/// Returns the names of the type and of the trait in each `impl` of the domain.
fn implemented_traits(sources: &Sources) -> BTreeSet<(String, String)> {
    let mut implemented = BTreeSet::new();
    let mut to_visit: Vec<_> = sources.values().flat_map(|source| &source.syntax.items).collect();
    while let Some(item) = to_visit.pop() {
        match item {
            SynItem::Mod(module) => {
                to_visit.extend(module.content.iter().flat_map(|(_, items)| items));
            }
            SynItem::Impl(block) => {
                let Some((.., path, _)) = &block.trait_ else { continue };
                let Some(of_trait) = path.segments.last() else { continue };
                let Some((type_name, _)) = types::split(&block.self_ty) else { continue };
                implemented.insert((type_name, of_trait.ident.to_string()));
            }
            _ => {}
        }
    }
    implemented
}

/// Finds the fields that use each type of the domain, also as in `Option<Vec<T>>`.
fn find_users<'a>(sources: &'a Sources, types: &'a Types) -> Users<'a> {
    let mut users = Users::new();
    for place in types.places() {
        let Some(SynItem::Struct(item)) = types::item(sources, place) else { continue };
        let (file, _) = place;
        for field in &item.fields {
            let mut next = Some(&field.ty);
            while let Some((name, argument)) = next.and_then(types::split) {
                if let Some(used) = types.find(&name, file) {
                    users.entry(used).or_default().push((place, field));
                }
                next = argument;
            }
        }
    }
    users
}

impl<'a> Planner<'a> {
    fn new(sources: &'a Sources, types: &'a Types) -> Self {
        Self {
            sources,
            types,
            implemented: implemented_traits(sources),
            users: find_users(sources, types),
            changes: BTreeMap::new(),
        }
    }

    /// Plans the changes that the edited fields of one struct need.
    fn fit_struct(&mut self, place: &Place, edited: &Edited) {
        let Some(SynItem::Struct(item)) = types::item(self.sources, place) else { return };
        let (file, _) = place;
        for field in &item.fields {
            let name = name_of(field);
            if edited.typed.contains(&name) {
                self.fit_typed(place, field);
            } else if edited.marked.contains(&name) {
                // A field without a column is filled with its type's default.
                let has_default = self.give_default(file, field);
                if !has_default {
                    self.changes.entry(place.clone()).or_default().wrap.push(field.clone());
                }
            }
        }
    }

    /// Gives the new type of a field the traits that its struct derives. If the type can't have one,
    /// the struct loses that derive.
    fn fit_typed(&mut self, place: &Place, field: &syn::Field) {
        let (file, _) = place;
        for derive in derives(self.sources, place) {
            if !self.give(file, &field.ty, &derive, 0) {
                self.remove(place, last_name(&derive.path), field);
            }
        }

        let has =
            |name, word| attributes::find(&self.sources[file], &field.attrs, name, word).is_some();
        let needs_default = has("serde", "default")
            || has("serde", "skip")
            || has("serde", "skip_deserializing")
            || has("sqlx", "default");
        if needs_default {
            self.give_default(file, field);
        }
    }

    fn give_default(&mut self, file: &Path, field: &syn::Field) -> bool {
        self.give(file, &field.ty, &Derive { path: "Default".to_owned(), condition: None }, 0)
    }

    /// Plans the derives that give a type a trait. Returns `false` if that is impossible.
    ///
    /// An unknown trait or type counts as possible, so that the struct keeps its derive.
    fn give(&mut self, file: &Path, ty: &Type, derive: &Derive, depth: usize) -> bool {
        if depth >= DEEPEST {
            return true;
        }
        let wanted = last_name(&derive.path);
        let Some((_, lacking)) = TRAITS.iter().find(|(name, _)| *name == wanted) else {
            return true;
        };
        let Some((name, argument)) = types::split(ty) else { return true };

        let Some(place) = self.types.find(&name, file) else {
            // The type belongs to another crate, so only its argument can gain the trait.
            if lacking.contains(&&*name) {
                return false;
            }
            let Some(inner) = argument else { return true };
            // The default of a container such as `Vec` is empty, and needs none from its content.
            let has_empty_default = wanted == "Default" && !matches!(&*name, "Box" | "Json");
            return has_empty_default || self.give(file, inner, derive, depth + 1);
        };

        // A derive such as `Serialize_repr` implements the trait before the underscore.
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

/// Returns the derives of a struct or an enum: first the plain ones, then those in a `cfg_attr`.
fn derives(sources: &Sources, place: &Place) -> Vec<Derive> {
    let Some((_, written)) = types::item(sources, place).and_then(head) else { return Vec::new() };
    let (file, address) = place;
    let source = &sources[file];

    let mut found = Vec::new();
    for (_, paths) in attributes::read_named(source, written, "derive") {
        for path in paths {
            found.push(Derive {
                path: full_path(source, address, path.one_line()),
                condition: None,
            });
        }
    }
    for (_, arguments) in attributes::read_named(source, written, "cfg_attr") {
        let Some(condition) = arguments.first() else { continue };
        for argument in &arguments {
            if let Item::List(name, paths) = argument
                && name == "derive"
            {
                found.extend(paths.iter().map(|path| Derive {
                    path: full_path(source, address, path.one_line()),
                    condition: Some(condition.one_line()),
                }));
            }
        }
    }
    found
}

/// Spells a derive of the item at `address` so that a type in another module can have it too.
fn full_path(source: &SourceFile, address: &[usize], written: String) -> String {
    match imported_path(source, address, &written) {
        Some(path) => path,
        None if matches!(&*written, "Serialize" | "Deserialize") => format!("serde::{written}"),
        None => written,
    }
}

/// Returns the path that the module of the item at `address` imports as `name`.
fn imported_path(source: &SourceFile, address: &[usize], name: &str) -> Option<String> {
    let (_, module) = address.split_last()?;
    let import_address = source.index.named(module, name)?;
    let SynItem::Use(import) = index::item(&source.syntax, &import_address)? else { return None };
    let leaf = imports::leaves(import).into_iter().find(|leaf| leaf.name == name)?;
    Some(leaf.path.join("::"))
}

impl Changes {
    /// Edits a type, and lists the changes for the user. `present` has its derives so far.
    fn write(self, source: &mut SourceFile, item: &SynItem, present: &[Derive]) {
        let Some((name, written)) = head(item) else { return };
        let needs_derive_attribute = self.edit_derive_lists(source, written);

        // New attributes follow the doc comment.
        let first_attribute = written.iter().find(|attribute| !attribute.path().is_ident("doc"));
        let start = first_attribute.map_or(bytes(item).start, |attribute| bytes(attribute).start);
        for Derive { path, condition } in &self.add {
            source.changes.push(format!("+ derive `{}` of `{name}`", last_name(path)));
            if let Some(condition) = condition {
                above(source, start, &format!("cfg_attr({condition}, derive({path}))"));
            } else if needs_derive_attribute {
                above(source, start, &format!("derive({path})"));
            }
        }
        for (derive, field) in &self.remove {
            let line = format!("- derive `{derive}` of `{name}`: the type of `{field}` lacks it");
            source.changes.push(line);
        }

        for field in &self.wrap {
            let ty = bytes(&field.ty);
            source.replace(ty.clone(), format!("Option<{}>", source.snippet(ty)));
            let line = format!("~ field `{}`: an `Option`, for a default", name_of(field));
            source.changes.push(line);
        }

        if let SynItem::Enum(item) = item
            && let Some(derive) =
                present.iter().chain(&self.add).find(|derive| derive.path == "Default")
        {
            ensure_default_variant(source, item, derive);
        }
    }

    /// Removes derives from the existing attributes, and adds the unconditional ones to the first
    /// `#[derive]`. Returns `true` if those need a new attribute, because the type has none.
    fn edit_derive_lists(&self, source: &mut SourceFile, written: &[Attribute]) -> bool {
        let stays = |path: &Item| !self.remove.contains_key(last_name(&path.one_line()));
        let unconditional = self.add.iter().filter(|derive| derive.condition.is_none());
        let mut to_add: Vec<_> = unconditional.map(|derive| Item::plain(&derive.path)).collect();

        for word in ["derive", "cfg_attr"] {
            for (attribute, before) in attributes::read_named(source, written, word) {
                let mut items: Vec<_> = before.iter().filter(|path| stays(path)).cloned().collect();
                // In a `cfg_attr`, the derives are in a nested list.
                for item in &mut items {
                    if let Item::List(_, paths) = item {
                        paths.retain(stays);
                    }
                }
                if word == "derive" {
                    items.append(&mut to_add);
                }
                if items != before {
                    attributes::replace(source, attribute, word, &items);
                }
            }
        }
        !to_add.is_empty()
    }
}

/// Marks the first variant of an enum with `#[default]`, unless a variant has that. `derive` is the
/// enum's `Default`, whose condition the mark needs too.
fn ensure_default_variant(source: &mut SourceFile, item: &ItemEnum, derive: &Derive) {
    let Some(first) = item.variants.first() else { return };
    // The text also matches `#[cfg_attr(…, default)]`.
    let has_default = item.variants.iter().flat_map(|variant| &variant.attrs).any(|attribute| {
        source.snippet(bytes(attribute)).trim_end_matches([')', ']']).ends_with("default")
            && !attribute.path().is_ident("doc")
    });
    if has_default {
        return;
    }

    let mark = match &derive.condition {
        Some(condition) => format!("cfg_attr({condition}, default)"),
        None => "default".to_owned(),
    };
    above(source, bytes(&first.ident).start, &mark);
}

/// Inserts an attribute on a line of its own.
fn above(source: &mut SourceFile, at: usize, content: &str) {
    source.insert(at, format!("#[{content}]\n{}", source.indent(at)));
}
